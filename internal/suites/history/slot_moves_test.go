package history

import (
	"fmt"
	"testing"
)

const movedDisks = "disks that have moved to another slot"

// slotMoveTheme has VMs whose data disks move between two slots.
var slotMoveTheme = theme{
	guests: oneVM, with: object{"reboot": "auto"},
	edits:  edits(slotMove, slotMove, slotMove, slotMove, disks, diskOptions, power, sizing),
	acts:   []string{"stop", "start", "detach", "add a disk", "replace a disk", "set an option"},
	danger: 0.4, drift: 0.2, meddle: 0.1, replace: 0.05,
}

// hasSlotMoveTheme reports whether a seed beyond the fixed ones has that theme.
func hasSlotMoveTheme(seed uint64) bool { return seed > fixedSeeds && seed%rarePeriod == 15 }

// slotMove moves the only data disk to the other slot, reverts such a move, or deletes its line.
func slotMove(e *editor) []edit {
	from, to := "scsi1", "scsi2"
	if e.has("disks." + to) {
		from, to = to, from
	}
	entry := members(e.block, "disks."+from)
	switch hasMoved := entry["moved_from"] != nil; {
	case entry == nil:
		return e.newDisk("disks.", from)
	case e.has("disks." + to):
		return e.set("disks."+to, nil)
	case hasMoved && e.chance(0.2):
		return e.set("disks."+from+".moved_from", nil)
	case hasMoved && e.chance(0.5):
		entry = with(entry, "moved_from", nil)
	default:
		entry = with(entry, "moved_from", from)
	}
	return append(e.set("disks."+from, nil), e.set("disks."+to, entry)...)
}

// checkSlotMoves checks that a disk which the configuration moves is never lost, and is in its new slot after a
// successful apply.
func (r *run) checkSlotMoves(s said, before, after *guest) {
	for to := range members(s.block, "disks") {
		from := s.formerSlot(to)
		disk := r.before.in(before, from)
		if disk.ID == "" || disk != s.shown(from) && r.drifted || before.config[to] != "" || get(s.block, "disks."+from) != nil {
			continue
		}
		switch {
		case !r.now.has(disk.Contents.Disk) && !r.drifted:
			r.failGravely("a disk is lost in its move to another slot", "%s", disk.ID)
		case !r.isSettled():
		case r.now.in(after, to).Contents.Disk != disk.Contents.Disk, after.config[from] != "":
			r.fail("a disk does not move to its new slot", "%s had %s in %s, and is %v", s.address, disk.ID, from, after.config)
		default:
			r.counts[movedDisks]++
		}
	}
}

// formerSlot returns the slot from which the configuration moves a disk into another, also by a revert, or "".
func (s said) formerSlot(to string) string {
	if from := text(s.block, "disks."+to+".moved_from"); from != "" {
		return from
	}
	for slot := range members(s.Before, "disks") {
		if text(s.Before, "disks."+slot+".moved_from") == to {
			return slot
		}
	}
	return ""
}

func TestHistoriesWithSlotMoves(t *testing.T) {
	counted := counts{}
	for seed := uint64(fixedSeeds + 1); seed <= 4*fixedSeeds; seed++ {
		isFailing := (seed-1)%fixedSeeds >= fixedSeeds-failingSeeds-inheritingSeeds
		if isFailing || !hasSlotMoveTheme(seed) {
			continue
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if r := playSeed(t, seed, counted); r.failure != nil {
				t.Errorf("TestHistories shrinks this with -seed=%d -histories=1: %s", seed, r)
			}
		})
	}
	if counted[movedDisks] < 30 {
		t.Errorf("the histories count %d %s, want at least 30", counted[movedDisks], movedDisks)
	}
}
