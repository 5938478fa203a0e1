package fleet_test

import (
	"maps"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

func TestBadSettingTakesOneMemberDownOnce(t *testing.T) {
	t.Parallel()
	f := newVMs(t, 3, nil)
	before := []map[string]string{f.config(t, 0), f.config(t, 1), f.config(t, 2)}
	changes := len(f.lab.PowerChanges())
	labtest.InjectTask(t, f.lab.Lab, pvelab.TaskFault{Type: "qmstart", Exit: "cannot allocate memory", Times: 2})
	down := f.watch()
	plans := f.apply(t, 10, object{"cpu": object{"cores": 3}})
	if failures(plans, "so the update was rolled back") != 1 || failures(plans, "") != 3 {
		t.Errorf("want one rollback, and two members that are left alone: %s", said(plans))
	}
	if down().want(t, 1, 1); len(f.lab.PowerChanges()) != changes+2 {
		t.Errorf("the power changes are %v, want one stop and one start", f.lab.PowerChanges()[changes:])
	}
	for i, config := range before {
		if now := f.config(t, i); !maps.Equal(now, config) {
			t.Errorf("member %d has %v instead of %v", i, now, config)
		}
	}
	f.mustApply(t, nil)
	down().want(t, 1, 1)
}
