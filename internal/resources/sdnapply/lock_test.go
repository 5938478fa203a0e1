package sdnapply_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestLockOfAnotherToolIsExplained(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.After(objecttest.VnetCourse.Before...)(t, lab)
	for kind, config := range map[string]protocol.Object{"proxmox_sdn_vnet": objecttest.VnetCourse.Config, "proxmox_sdn_apply": {"apply_waiting": true}} {
		objecttest.Post(t, lab, "/cluster/sdn/zones", byhand.Params{"zone": kind[len("proxmox_sdn_"):], "type": "simple"})
		objecttest.Post(t, lab, "/cluster/sdn/lock", byhand.Params{"allow-pending": 1})
		lab.NextRun(t)
		object, step := lab.Manage(t, kind), protocol.Step{Config: config}
		object.Run(t, step).Diagnostics().Errors().Single(t, "another tool has locked the SDN configuration", "pvesh delete /cluster/sdn/lock --force 1")
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodDelete, "/cluster/sdn/lock", byhand.Params{"force": 1}, nil))
		if errs := object.Run(t, step).Diagnostics().Errors(); len(errs) > 0 {
			t.Fatal(errs)
		}
		objecttest.WantSettled(t, lab, object, config)
	}
}
