package releases

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

func revertCores(t *testing.T, s *stage) {
	s.apply(t)
	s.set(t, "cores", "0")
	s.apply(t)
}

// revertWithoutRecord checks that only an update starts a record, and that an earlier line still reads the template.
func revertWithoutRecord(t *testing.T, s *stage) {
	hasRecord := func() bool {
		return strings.Contains(recordsOf(t, s.state(t)), "\ninherited=")
	}
	if acctest.OutputContains(t, s.apply(t), "No changes"); hasRecord() {
		t.Error("a refresh has added a record")
	}
	s.set(t, "cores", "8")
	if s.apply(t); !hasRecord() {
		t.Error("an update has added no record")
	}

	s.byHand(t, http.MethodPut, "/nodes/pve1/qemu/9000/config", "memory=1024&cores=1")
	s.set(t, "cores", "0")
	s.set(t, "memory", "0")
	acctest.OutputContains(t, s.apply(t), "today's values of the template 9000: memory.mib = 1024")
	config, err := s.Hand.Config(t.Context(), oldVM)
	acctest.Must(t, err)
	if config["cores"] != "2" || config["memory"] != "1024" {
		t.Errorf("the VM has %s cores and %s MiB, want its former 2 and the template's 1024", config["cores"], config["memory"])
	}
}

const (
	systemDisks        = ":vm-20000-disk-"
	oldDisk, otherDisk = systemDisks + "0", systemDisks + "1"
)

func failReinstall(t *testing.T, s *stage) {
	s.apply(t)
	s.Lab.Faults().MuteAgent(oldVM, true)
	s.set(t, "trigger", "2")
	s.applyFails(t, "the guest agent", "-var=timeout=20s")
}

// failUnproven is failReinstall without a fingerprint of the old disk.
func failUnproven(t *testing.T, s *stage) {
	labtest.Inject(t, s.Lab, pvelab.Fault{Method: http.MethodGet, Path: ".*/local-zfs/content/.+", Times: -1, Status: http.StatusForbidden, Text: "Permission check failed"})
	failReinstall(t, s)
}

// endReinstall returns the second half that applies a trigger, after which one of the two disks stays.
func endReinstall(trigger, deleted, stays string) func(*testing.T, *stage) {
	return func(t *testing.T, s *stage) {
		s.set(t, "trigger", trigger)
		acctest.OutputContains(t, acctest.MustRun(t, s.workspace, "plan"), "volumes with their data", deleted)
		s.apply(t)
		storage := regexp.MustCompile(`local-\w+`).FindString(s.example.Configuration)
		if left := onlyVolume(t, s, storage+systemDisks); left.ID != storage+stays {
			t.Errorf("%s is left, want %s", left.ID, stays)
		}
	}
}

// revertWithRecord checks that a deleted line returns to the recorded value, whatever the template has now.
func revertWithRecord(t *testing.T, s *stage) {
	s.byHand(t, http.MethodPut, "/nodes/pve1/qemu/9000/config", "cores=1")
	s.set(t, "cores", "0")
	s.apply(t)
	config, err := s.Hand.Config(t.Context(), oldVM)
	acctest.Must(t, err)
	if config["cores"] != "2" {
		t.Errorf("the VM has %s cores, want its former 2", config["cores"])
	}
}

// failFirstWrite leaves a new VM whose settings were sent, but not written.
func failFirstWrite(t *testing.T, s *stage) {
	labtest.Inject(t, s.Lab, pvelab.Fault{Method: http.MethodPut, Path: ".*/20000/config", Times: -1, Status: http.StatusInternalServerError, Text: "cannot write"})
	s.applyFails(t, "cannot write")
}

// finishWithoutCores finishes that VM in place, after one of its lines was deleted.
func finishWithoutCores(t *testing.T, s *stage) {
	acctest.MustRun(t, s.workspace, "untaint", "proxmox_vm.web")
	s.set(t, "cores", "0")
	acctest.OutputContains(t, s.apply(t), "0 added, 1 changed, 0 destroyed")
	config, err := s.Hand.Config(t.Context(), oldVM)
	acctest.Must(t, err)
	if config["cores"] != "2" || config["memory"] != "4096" {
		t.Errorf("the VM has %s cores and %s MiB, want the template's 2 and the configured 4096", config["cores"], config["memory"])
	}
}

func snapshotMountPoint(t *testing.T, s *stage) {
	s.apply(t)
	s.byHand(t, http.MethodPost, "/nodes/pve1/lxc/20000/snapshot", "snapname=before")
	s.apply(t, "-refresh-only")
}

// removeMountPoint applies without a refresh, so that only the state tells that the volume cannot be deleted.
func removeMountPoint(t *testing.T, s *stage) {
	s.set(t, "mounted", "false")
	acctest.OutputContains(t, s.apply(t, "-refresh=false"), "as an unused disk", `delete the snapshot "before"`)
	wantVolumes(t, s, "local-zfs:subvol-20000-", 2)
	wantGuests(t, s, map[int]string{oldVM: running})
}
