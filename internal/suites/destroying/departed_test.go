package destroying

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// Each update makes the repeated plan read the guest on the node of its state.
func TestRepeatedPlanNamesAGuestThatHasLeftItsNode(t *testing.T) {
	t.Parallel()
	first, second := object{"reinstall": object{"trigger": "a"}}, object{"reinstall": object{"trigger": "b"}}
	disk := func(storage string) object {
		return object{"disks": object{"scsi1": object{"size_gib": 1, "storage": storage}}}
	}
	for name, test := range map[string]struct {
		subject
		before, after object
		destroyed     bool
	}{
		"reinstall of a migrated VM":         {vm, first, second, false},
		"reinstall of a destroyed VM":        {vm, first, second, true},
		"reinstall of a migrated container":  {container, first, second, false},
		"reinstall of a destroyed container": {container, first, second, true},
		"move of a disk":                     {vm, disk("shared-nfs"), disk("local-zfs"), false},
		"removal of a disk":                  {vm, disk("shared-nfs"), nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			r := applied(t, lab, test.resource, with(test.config, test.before))
			saved := planned(t, lab, r, step{Config: with(test.config, test.after)})
			if test.destroyed {
				protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, test.path(""), nil))
			} else {
				protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, test.path("/migrate"), byhand.Params{"target": "pve3"}))
			}
			wantChangedSincePlan(t, lab, saved, "no longer on pve1")
		})
	}
}
