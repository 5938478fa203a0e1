package together

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestSnapshotIsCheckedAgainstTheUpdatedGuest(t *testing.T) {
	t.Parallel()
	rawFiles := layout{"vm", func(first, second string) o {
		return o{"name": "user", "disks": o{"scsi0": o{"storage": first, "size_gib": 2, "format": "raw"}, "scsi1": o{"storage": second, "size_gib": 2, "format": "raw"}}}
	}}
	for _, each := range []layout{rawFiles, twoMounts.with(o{"reboot": "auto"})} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab, before := twoNodes(t), protocol.Step{Config: o{"vmid": 20000, "name": "before"}}
			guest, snapshot := lab.Manage(t, "proxmox_"+each.kind), lab.Manage(t, "proxmox_snapshot")
			plan := func(step protocol.Step) (update, create *protocol.Saved) {
				lab.NextRun(t)
				return guest.Save(t, step), snapshot.Save(t, before)
			}
			settle(t, lab, guest, each.at("pve1 sata sata"))
			for _, step := range []protocol.Step{each.with(o{"description": "new"}).at("pve1 sata sata"), each.at("pve1 local-lvm sata")} {
				_, create := plan(step)
				create.Planning.Errors().Single(t, "does not support snapshots")
			}

			update, create := plan(each.at("pve1 local-lvm local-lvm"))
			create.Planning.Warnings().Single(t, "is taken after its guest is changed")
			lab.NextRun(t)
			if failed := slices.Concat(update.Apply(t), create.Apply(t)).Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			snapshot.WantSettled(t, before)

			mustApply(t, lab, snapshot, protocol.Step{})
			_, create = plan(each.at("pve1 local-lvm sata"))
			create.Planning.Errors().Single(t, "does not support snapshots", "on storage sata")
		})
	}
}

// TestSnapshotOfANewGuest checks what only the apply can know, because the plan lacks the VMID.
func TestSnapshotOfANewGuest(t *testing.T) {
	t.Parallel()
	for says, test := range map[string]struct {
		storages string
		snapshot o
	}{
		"Cannot include RAM":    {"pve1 local-lvm local-lvm", o{"vmid": 20000, "name": "first", "include_ram": true}},
		"not support snapshots": {"pve1 sata sata", o{"vmid": 20000, "name": "first"}},
	} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := twoNodes(t)
			guest := lab.Manage(t, "proxmox_container").Save(t, twoMounts.at(test.storages))
			snapshot := lab.Manage(t, "proxmox_snapshot").Save(t, protocol.Step{Config: test.snapshot, Unknown: []string{"vmid"}})
			lab.NextRun(t)
			if failed := slices.Concat(snapshot.Planning, guest.Apply(t)).Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			snapshot.Apply(t).Errors().Single(t, says)
		})
	}
}
