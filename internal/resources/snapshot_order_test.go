package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestSnapshotAfterAnUpdateWarns(t *testing.T) {
	t.Parallel()
	const late = "A snapshot is taken after its guest is changed"
	for resource, config := range map[string]protocol.Object{
		"proxmox_vm": {"name": "one", "template": 9000, "storage": "local-lvm"},
		"proxmox_container": {
			"hostname": "one", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": protocol.Object{"storage": "local-lvm", "size_gib": 1},
		},
	} {
		lab := newSnapshotLab(t, "9.2")
		guest, existing := lab.Manage(t, resource), lab.Manage(t, snapshotKind)
		config = config.With(t, "vmid", 20005).With(t, "node", "pve1").With(t, "power", "stopped")
		if d := guest.Apply(t, config).Errors(); len(d) != 0 {
			t.Fatal(d)
		}
		first, second := snapshotWith(protocol.Object{"vmid": 20005}), snapshotWith(protocol.Object{"vmid": 20005, "name": "second"})
		apply(t, lab, existing, first)
		edited := config.With(t, "memory.mib", 3072)
		for name, test := range map[string]struct {
			guest, snapshot protocol.Object
			isNew, warns    bool
		}{
			"a new snapshot":         {guest: edited, snapshot: second, isNew: true, warns: true},
			"a renamed snapshot":     {guest: edited, snapshot: second, warns: true},
			"the snapshot exists":    {guest: edited, snapshot: first},
			"the guest is unchanged": {guest: config, snapshot: second, isNew: true},
			"only a timeout changes": {guest: config.With(t, "timeouts.update", "1h"), snapshot: second, isNew: true},
		} {
			lab.Restart(t)
			guest.Refresh(t)
			if plan, d := guest.Plan(t, test.guest); plan == nil {
				t.Fatal(d)
			}
			snapshot := existing
			if test.isNew {
				snapshot = lab.Manage(t, snapshotKind)
			}
			if plan, d := snapshot.Plan(t, test.snapshot); plan == nil || d.Contains(late) != test.warns {
				t.Errorf("%s, %s: got %s, want the warning: %t", resource, name, d, test.warns)
			}
		}
	}
}
