package volume_test

import (
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// The CLI applies a VM's snapshots in parallel. One is recorded and not yet taken while another is
// created and deleted.
func TestSnapshotsOfOneRunKeepEachOthersRecords(t *testing.T) {
	t.Parallel()
	s := snapshotted{lab: newLab(t, "9.2")}
	s.volume, s.volid = created(t, s.lab, s.lab.DiskStorage("dir"))
	s.vm = s.lab.Manage(t, "proxmox_vm")
	apply(t, s.lab, s.vm, s.config(true))
	held, err := s.lab.Faults().Add(pvelab.Fault{Method: "PUT", Path: holderPath + "/config", Hold: true})
	protocol.Must(t, err)
	slow := s.lab.Manage(t, "proxmox_snapshot").Save(t, protocol.Step{Config: s.named(snapshotName)})
	done := make(chan protocol.Diagnostics, 1)
	go func() { done <- slow.Apply(t) }()
	for s.lab.Faults().Hits(held) == 0 && len(done) == 0 {
		time.Sleep(time.Millisecond)
	}

	other := s.lab.Manage(t, "proxmox_snapshot")
	for _, config := range []object{s.named("other"), nil} {
		if diagnostics := other.Apply(t, config); len(diagnostics) != 0 {
			t.Error(diagnostics)
		}
		if notes := configOf(t, s.lab, 20000)["description"]; !strings.Contains(notes, snapshotName) {
			t.Errorf("the holder's notes lack the snapshot that is about to be taken: %s", notes)
		}
	}
	s.lab.Faults().Release(held)
	if diagnostics := <-done; len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
}
