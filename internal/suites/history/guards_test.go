package history

import (
	"regexp"
	"testing"
)

// guards has the message by which each of the provider's guards shows that it has fired. A guard that no
// fixed seed reaches could be removed without a history failing.
var guards = map[string]*regexp.Regexp{
	"guard: a slot has another device":              regexp.MustCompile(`Cannot update .* changed since the plan.*\s+- \w+ contained`),
	"guard: a destroy finds another volume":         regexp.MustCompile(`Cannot destroy .* changed since the plan`),
	"guard: a guest has a new tag":                  regexp.MustCompile(`it has got the tags`),
	"guard: a guest has another power state":        regexp.MustCompile(`it was \w+, and is \w+ now`),
	"guard: a write has an outdated digest":         regexp.MustCompile(`by other user`),
	"guard: a guest has another marker":             regexp.MustCompile(`it has another guest's marker`),
	"guard: a guest has no marker":                  regexp.MustCompile(`it has no marker`),
	"guard: an edit would replace a guest":          regexp.MustCompile(`without replacing it`),
	"guard: a guest keeps its source":               regexp.MustCompile(`A new source does not change an existing guest`),
	"guard: a backup has no trigger":                regexp.MustCompile(`without a new restore_trigger`),
	"guard: a guest is protected":                   regexp.MustCompile(`is protected`),
	"guard: a guest has unknown disks":              regexp.MustCompile(`it has disks that are not configured`),
	"guard: a volume has another owner":             regexp.MustCompile(`the volume belongs to another guest`),
	"guard: another guest uses a volume":            regexp.MustCompile(`another guest uses its volumes`),
	"guard: a snapshot uses a proxmox_volume":       regexp.MustCompile(`is in use by .* \(snapshot `),
	"guard: an earlier VM had a snapshot's name":    regexp.MustCompile(`may still contain the snapshot`),
	"guard: a rollback includes a detached volume":  regexp.MustCompile(`the guest no longer has that volume`),
	"guard: a reinstall that is not ready ends":     regexp.MustCompile(`old disks are kept as unused disks`),
	"guard: a later apply cannot see the VM ready":  regexp.MustCompile(`The old disks of an unfinished reinstall are kept`),
	"guard: an old disk has another fingerprint":    regexp.MustCompile(unprovenOldDisk),
	"guard: a leftover has no proof":                regexp.MustCompile(unprovenLeftover),
	"guard: a deletion was not seen":                regexp.MustCompile(`A removed disk is no longer managed`),
	"guard: a successor is not ready":               regexp.MustCompile(`its successor is not ready`),
	"guard: another member of the group is stopped": regexp.MustCompile(`on pve\d: it is stopped`),
}

// otherSize is the guard that tells two volumes of one name apart, and changedVolume its message.
const otherSize = "guard: a volume has another size"

var changedVolume = regexp.MustCompile(`contained (\S+) \(.*\), and now contains (\S+) \(`)

func (w *world) countGuards(output string) {
	for name, message := range guards {
		if message.MatchString(output) {
			w.counts[name]++
		}
	}
	if m := changedVolume.FindStringSubmatch(output); m != nil && m[1] == m[2] {
		w.counts[otherSize]++
	}
}

const (
	updates    = "updates of a guest that succeeded"
	reinstalls = "reinstalls that succeeded"
	meddled    = "acts during an apply"
	// succeededActs is followed by a key of [operations].
	succeededActs = "acts that succeeded: "
)

// checkReach fails if the fixed seeds no longer reach what they are meant to test.
func checkReach(t *testing.T, counted counts) {
	t.Helper()
	least := counts{updates: 1300, reinstalls: 190, meddled: 120, turnsWithURL: 80, succeededGuests: 20, failedUpdates: 100, reverts: 45, undoneUpdates: 10, otherSize: 1, trueForecasts: 20, withoutForecasts: 20}
	for name := range guards {
		least[name] = 1
	}
	for do := range operations {
		least[succeededActs+do] = 1
	}
	for _, name := range keys(least) {
		if counted[name] < least[name] {
			t.Errorf("the fixed seeds count %d for %q, want at least %d: the provider refuses too much, or the generator no longer gets there", counted[name], name, least[name])
		}
	}
}
