package releases

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/pvelab"
)

// These scenarios leave the records of a restart, a detached disk, a restore in place and a volume's move.

func configOf(t *testing.T, s *stage) map[string]string {
	t.Helper()
	config, err := s.Hand.Config(t.Context(), oldVM)
	acctest.Must(t, err)
	return config
}

// killRestart kills an update while it waits for the VM that it has restarted with more cores.
func killRestart(t *testing.T, s *stage) {
	s.apply(t)
	s.set(t, "cores", "4")
	killWhileWaiting(t, s)
	acctest.OutputContains(t, configOf(t, s)["description"], "cores=2")
}

// killWhileWaiting kills an apply while it waits for the agent of the VM that it has restarted.
func killWhileWaiting(t *testing.T, s *stage) {
	acctest.MustRun(t, s.workspace, "plan", "-out=saved")
	faults, earlier := s.Lab.Faults(), len(s.Lab.PowerChanges())
	faults.MuteAgent(oldVM, true)
	process, err := s.workspace.Start(t.Context(), "apply", "-lock=false", "saved")
	acctest.Must(t, err)
	acctest.Eventually(t, "the VM restarts", func() bool { return len(s.Lab.PowerChanges()) >= earlier+2 })
	poll, err := faults.Add(pvelab.Fault{Path: ".*/20000/agent/.*", Delay: time.Second})
	acctest.Must(t, err)
	acctest.Eventually(t, "the provider waits for the agent", func() bool { return faults.Hits(poll) > 0 })
	acctest.Must(t, process.Kill())
	_, _ = process.Wait() // It was killed.
}

// endRestart returns the second half that applies a number of cores.
func endRestart(cores string) func(*testing.T, *stage) {
	return func(t *testing.T, s *stage) {
		s.set(t, "cores", cores)
		acctest.OutputContains(t, s.apply(t), "0 added, 1 changed, 0 destroyed")
		if config := configOf(t, s); config["cores"] != cores || strings.Contains(config["description"], "cores") {
			t.Errorf("the VM has %s cores and the notes %q, want %s cores and a closed marker", config["cores"], config["description"], cores)
		}
		wantGuests(t, s, map[int]string{oldVM: running})
	}
}

func detachDisk(t *testing.T, s *stage) {
	s.apply(t)
	s.set(t, "has_data", "false")
	s.apply(t)
}

func takeDiskBack(t *testing.T, s *stage) {
	detached := configOf(t, s)["unused0"]
	acctest.OutputContains(t, s.apply(t), "No changes")
	s.set(t, "has_data", "true")
	s.apply(t)
	if disk := configOf(t, s)["scsi1"]; detached == "" || !strings.HasPrefix(disk, detached+",") {
		t.Errorf("scsi1 is %q, want the detached volume %q", disk, detached)
	}
}

func restoreInPlace(t *testing.T, s *stage) {
	s.apply(t)
	s.byHand(t, http.MethodPost, "/nodes/pve1/vzdump", "vmid=20000&storage=local")
	s.set(t, "backup", onlyVolume(t, s, "local:backup/").ID)
	acctest.OutputContains(t, s.apply(t), "0 added, 1 changed, 0 destroyed")
}

func removeRestoreFrom(t *testing.T, s *stage) {
	restoreInPlace(t, s)
	s.set(t, "backup", "")
	s.apply(t)
}

// keepRestoredDisks checks that neither the upgrade nor an edit restores the VM again.
func keepRestoredDisks(t *testing.T, s *stage) {
	before := configOf(t, s)
	acctest.OutputContains(t, s.apply(t), "No changes")
	s.set(t, "cores", "4")
	s.apply(t)
	if after := configOf(t, s); after["cores"] != "4" || after["scsi0"] != before["scsi0"] || after["scsi1"] != before["scsi1"] {
		t.Errorf("the VM has %v, want 4 cores and the disks of %v", after, before)
	}
}

func moveVolume(t *testing.T, s *stage) {
	s.apply(t)
	s.set(t, "storage", "local-zfs")
	s.apply(t)
}

func moveVolumeBack(t *testing.T, s *stage) {
	acctest.OutputContains(t, s.apply(t), "No changes")
	s.set(t, "storage", "local-lvm")
	s.apply(t)
	if disk := configOf(t, s)["scsi1"]; !strings.HasPrefix(disk, "local-lvm:") {
		t.Errorf("scsi1 is %q, want the volume on local-lvm", disk)
	}
}
