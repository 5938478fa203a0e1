package destroying

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// swapIn puts a new volume into the first slot, and returns its ID. The former volume becomes an unused one.
func (d drives) swapIn(t *testing.T, lab *protocol.Lab, storage string) string {
	t.Helper()
	d.configure(t, lab, byhand.Params{"delete": d.first})
	d.configure(t, lab, byhand.Params{d.first: d.device(d.first, storage+":1")})
	lab.NextRun(t)
	return d.volumeIn(t, lab, d.first)
}

func TestRemovalKeepsAVolumeThatWasSwappedIn(t *testing.T) {
	t.Parallel()
	for _, storage := range []string{"local-zfs", "local-lvm"} {
		t.Run(storage, func(t *testing.T) {
			t.Parallel()
			eachKind(t, nil, func(t *testing.T, lab *protocol.Lab, d drives, r *protocol.Resource, former string) {
				swapped := d.swapIn(t, lab, storage)
				r.Refresh(t) // The swap is in the state before the plan's own refresh.
				said := run(t, r, step{Config: d.config}).Planning
				if !exists(t, lab, swapped) || !exists(t, lab, former) {
					t.Fatalf("%s or %s is deleted: %s", swapped, former, said)
				}
				said.Single(t, "keeps "+d.first+" ("+swapped+")")
				r.WantSettled(t, step{Config: d.config})
			})
		})
	}
}

func TestOnRemovalIsAppliedAgainForAVolumeThatWasSwappedIn(t *testing.T) {
	t.Parallel()
	eachKind(t, nil, func(t *testing.T, lab *protocol.Lab, d drives, r *protocol.Resource, _ string) {
		swapped, kept := d.swapIn(t, lab, "local-zfs"), step{Config: d.having(object{d.first: d.volume(d.first, 1, destroyed)})}
		if saved := run(t, r, kept); saved.Verb != protocol.Update {
			t.Errorf("the plan is %s, want it to show on_removal", saved.Verb)
		}
		r.WantSettled(t, kept)
		wantDeleted(t, lab, r, step{Config: d.config}, swapped)
	})
}
