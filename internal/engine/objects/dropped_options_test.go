package objects_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestReplacementNamesDroppedOptions(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	for _, each := range []struct {
		kind, id, path, key, value, shown string
		config                            protocol.Object
	}{
		{"storage", "name", "/storage", "bwlimit", "move=100", "bwlimit: move=100", o{"zfspool": o{"pool": "tank"}}},
		{"backup_job", "id", "/cluster/backup", "bwlimit", "100", "bwlimit: 100 (the attribute bandwidth_kib)", o{"all": true, "schedule": "02:00", "storage": "local"}},
		{"sdn_zone", "name", "/cluster/sdn/zones", "bridge-disable-mac-learning", "1", "bridge-disable-mac-learning: 1", o{"vlan": o{"bridge": "vmbr0"}}},
		{"realm", "name", "/access/domains", "tfa", "type=yubico,id=1,key=private", "tfa", o{"ad": o{"domain": "example.com", "server": "192.0.2.1"}}},
	} {
		object := objecttest.Created(t, lab, "proxmox_"+each.kind, each.config.With(t, each.id, "first"))
		renamed := each.config.With(t, each.id, "second")
		if said := objecttest.PlanOf(t, lab, object, renamed); said.Contains("drops options") {
			t.Errorf("%s has no other options: %s", each.kind, said)
		}
		objecttest.Put(t, lab, each.path+"/first", byhand.Params{each.key: each.value})
		objecttest.PlanOf(t, lab, object, renamed).Warnings().WantContains(t, "without them:\n  "+each.shown+"\n\n")
		if said := objecttest.PlanOf(t, lab, object, nil); said.Contains("drops options") {
			t.Errorf("%s is not replaced: %s", each.kind, said)
		}
	}
}
