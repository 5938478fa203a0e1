package history

import (
	"slices"
	"strings"
	"testing"
)

// excuse names an accepted limit of the provider, for which a judge lets a broken rule pass.
type excuse string

// These are limits of Proxmox VE's API.
const (
	// Only the task's log tells that a volume was not deleted, and without it the volume may be anybody's. A refresh names
	// the source of a move only if it sees the move end, and the state has the source.
	killedInMove excuse = "a deletion failed in a creation that was killed, or in a move whose end no refresh has seen"
	// A token deletes a volume through its guest, which has left that node. The error names the volume.
	migrationSource excuse = "a migration could not delete its source"
	// A token deletes a volume only through a guest with its VMID. The error names the volume.
	noTemporaryVM excuse = "a failed creation left a volume, and its temporary VM could not be created"
	// A job has no marker, and each migration may rewrite its source and target.
	reroutedJob excuse = "a replicated guest went over two other nodes and back between two refreshes"
	// The list of volumes has nothing that tells the two apart.
	restoredTwin excuse = "a restore or an operator gave, after the plan, a volume the name and size of the one shown"
	// The restore keeps the disk's line unchanged, so the configuration does not show the other contents.
	staleEFIDisk excuse = "a restore gave the name of an omitted EFI disk to another disk"
	// No call lists the snapshots inside a volume.
	outlivedSnapshot excuse = "a snapshot's name was reused after its VM was deleted or restored manually"
	// A pending option names the old volume, so it is withdrawn for the move, which locks the guest until it ends.
	// A later apply writes only the configured options. The error names the others.
	lostPendingOption excuse = "a failed move lost an operator's pending option"
	// A running VM cannot give up an IDE drive, so the drive stays after any update, also one that succeeds.
	addedDrive excuse = "a failed update added a drive for cloud_init or a seed"
)

// These are limits of the CLI.
const (
	// It does not call the provider for a resource that is in neither the state nor the configuration.
	outlivingTemporaryVM excuse = "a failed creation left a temporary VM, and its guest was no longer wanted"
	// It gives the destroy of a tainted resource no private state, and stores none after its failure.
	diskOfTaintedGuest excuse = "an operator added a disk to a tainted guest, whose destroy failed, and the next plan named the disk"
)

// These are faults of reinstalls and restores.
const (
	slotsOfRevert           excuse = "devices is unknown in a revert that keeps a disk that it detaches"
	slotsOfResumedReinstall excuse = "devices is unknown for a container whose reinstall may be unfinished"
)

// limit is a row of [excuses].
type limit struct {
	// atMost is how many of the fixed seeds may fail without the excuse.
	atMost int
	// history passes with the excuse. Without it, the history fails with a kind that begins with failure.
	failure string
	history history
}

func (e excuse) counter() string { return "excuses: " + string(e) }

// accepts reports whether the judge may use an excuse. Call it last, once its situation is certain.
func (w *world) accepts(e excuse) bool {
	if _, isListed := excuses[e]; !isListed || e == w.history.Without {
		return false
	}
	if !slices.Contains(w.met, e) {
		w.met = append(w.met, e)
	}
	return true
}

// countExcuses counts the excuses without which a history fails. Most situations of an excuse break no rule.
func countExcuses(t *testing.T, r result, counted counts) {
	t.Helper()
	for _, e := range r.met {
		r.history.Without = e
		if failure := playAgain(t, r.history).failure; failure != nil {
			t.Logf("the excuse %q suppresses the failure %q: %s", e, failure.kind, failure.detail)
			counted[e.counter()]++
		}
	}
}

func TestEachExcuseIsNeeded(t *testing.T) {
	for e, known := range excuses {
		t.Run(string(e), func(t *testing.T) {
			replay(t, known.history)
			known.history.Without = e
			switch r := playAgain(t, known.history); {
			case r.failure == nil:
				t.Error("the history passes without the excuse: delete the excuse, and keep the history as a regression test")
			case !strings.HasPrefix(r.failure.kind, known.failure):
				t.Errorf("without the excuse, want the failure %q, but got %s", known.failure, r)
			}
		})
	}
}

// checkExcuseCounts fails if an excuse covers more than it used to.
func checkExcuseCounts(t *testing.T, counted counts) {
	t.Helper()
	for e, known := range excuses {
		if got := counted[e.counter()]; got > known.atMost {
			t.Errorf("%d fixed seeds need the excuse %q, want at most %d", got, e, known.atMost)
		}
	}
}
