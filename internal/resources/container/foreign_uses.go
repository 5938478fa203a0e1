package container

import (
	"maps"
	"slices"
)

// renamedSlots returns the slots whose volumes do not keep their IDs in the update. A reinstall
// renames even those that it keeps.
func (d *containerDraft) renamedSlots() []string {
	if d.RunsReinstall {
		return slices.Collect(maps.Keys(d.effects()))
	}
	return slices.Collect(maps.Keys(d.moves()))
}
