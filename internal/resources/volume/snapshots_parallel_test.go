package volume_test

import (
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The CLI applies a VM's snapshots in parallel.
func TestSnapshotsOfOneRunKeepEachOthersRecords(t *testing.T) {
	t.Parallel()
	s := snapshotted{lab: newLab(t, "9.2")}
	s.volume, s.volid = created(t, s.lab, s.lab.DiskStorage("dir"))
	s.vm = s.lab.Manage(t, "proxmox_vm")
	apply(t, s.lab, s.vm, s.config(true))
	old := s.lab.Manage(t, "proxmox_snapshot")
	apply(t, s.lab, old, s.named("outdated"))

	plans := []*protocol.Saved{old.Save(t, protocol.Step{})}
	for _, name := range []string{"first", "second"} {
		plans = append(plans, s.lab.Manage(t, "proxmox_snapshot").Save(t, protocol.Step{Config: s.named(name)}))
	}
	var applies sync.WaitGroup
	for _, plan := range plans {
		applies.Go(func() {
			if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
				t.Error(diagnostics)
			}
		})
	}
	applies.Wait()
	notes := configOf(t, s.lab, 20000)["description"]
	for name, isKept := range map[string]bool{"first": true, "second": true, "outdated": false} {
		if strings.Contains(notes, name) != isKept {
			t.Errorf("the holder's notes are wrong about the snapshot %s: %s", name, notes)
		}
	}
}
