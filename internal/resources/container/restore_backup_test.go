package container_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestBackupThatIsPrunedDuringTheRestoreCostsNothing(t *testing.T) {
	t.Parallel()
	for name, at := range map[string]pvelab.Fault{
		"after the trial":     {Method: http.MethodPut, Path: holderPath + "/config", Hold: true},
		"during the shutdown": {Method: http.MethodPost, Path: guestPath + "/status/shutdown", Hold: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			r := newRecovery(t, lab, recoverable(nil))
			step := r.step(t)
			held, err := lab.Faults().Add(at)
			protocol.Must(t, err)
			pruned := make(chan error, 1)
			go func() {
				for lab.Faults().Hits(held) == 0 && t.Context().Err() == nil {
					time.Sleep(5 * time.Millisecond)
				}
				pruned <- lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/storage/local/content/"+r.backup, nil)
				lab.Faults().Release(held)
			}()
			r.guest.Run(t, step).Applying.Errors().WantContains(t, "can no longer be read", "is as it was before the restore")
			protocol.Must(t, <-pruned)
			r.volumes = slices.DeleteFunc(r.volumes, func(v pvelab.Volume) bool { return v.ID == r.backup })
			r.wantUntouched(t)
			r.guest.WantSettled(t, protocol.Step{Config: r.config})
		})
	}
}

func TestTrialKeepsItsCopiesUntilTheSecondRestore(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		sizeGiB   int
		keepsCopy bool
	}{
		"with room":    {1, true},
		"without room": {20000, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			r := newRecovery(t, lab, recoverable(nil).With(t, "mount_points.mp0.size_gib", test.sizeGiB))
			at := creatingNew
			at.Status, at.Text = http.StatusInternalServerError, "not now"
			lab.InjectFault(t, at)
			failed := r.guest.Run(t, r.step(t)).Applying.Errors()
			failed.WantContains(t, "not now", "It also has the data of")
			if hasCopy := lab.Contents(20001)["mp0"] != ""; hasCopy != test.keepsCopy || failed.Contains("in rootfs, mp0") != test.keepsCopy {
				t.Errorf("the holder has %v after %s, want a copy of mp0: %t", lab.Contents(20001), failed, test.keepsCopy)
			}
			run(t, r.guest, r.step(t))
			r.wantRestored(t)
		})
	}
}
