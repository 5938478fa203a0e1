package destroying

import (
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// planAll plans new resources in one run.
func planAll(t *testing.T, lab *protocol.Lab, all ...subject) ([]*protocol.Saved, protocol.Diagnostics) {
	t.Helper()
	lab.Restart(t)
	var plans []*protocol.Saved
	var diagnostics protocol.Diagnostics
	for _, s := range all {
		saved := lab.Manage(t, s.resource).Save(t, step{Config: s.config})
		if saved.Verb != protocol.Create {
			t.Fatal(saved.Planning)
		}
		plans, diagnostics = append(plans, saved), append(diagnostics, saved.Planning...)
	}
	return plans, diagnostics
}

// applyAll applies saved plans in another run.
func applyAll(t *testing.T, lab *protocol.Lab, plans ...*protocol.Saved) {
	t.Helper()
	lab.Restart(t)
	for _, saved := range plans {
		if problems := saved.Apply(t).Errors(); len(problems) != 0 {
			t.Fatal(problems)
		}
	}
}

func (s subject) at(vmid int) subject {
	s.vmid, s.config = vmid, with(s.config, object{"vmid": vmid})
	return s
}

var volume = subject{resource: "proxmox_volume", config: object{"name": "data", "storage": "local-zfs", "size_gib": 1}}

func TestAutomaticVMIDsSkipConfiguredOnes(t *testing.T) {
	t.Parallel()
	for name, pair := range map[string][2]subject{
		"VM": {vm, vm.at(20000)}, "container": {container, vm.at(20000)}, "holder": {volume, container.at(20000)},
		"template": {template, containerAsTemplate.at(9100)},
	} {
		for _, pool := range []any{nil, "ids"} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				lab := newLab(t, object{"pool": pool})
				applied(t, lab, "proxmox_pool", object{"name": "ids"})
				order := map[any][2]int{nil: {0, 1}, "ids": {1, 0}}[pool]
				plans, _ := planAll(t, lab, pair[order[0]], pair[order[1]])
				applyAll(t, lab, plans[order[0]], plans[order[1]])
			})
		}
	}
}

// elsewhere moves the test to a machine with an empty temporary directory.
func elsewhere(t *testing.T) {
	t.Helper()
	t.Setenv("TMPDIR", t.TempDir())
}

func TestSavedPlanTakesItsVMIDsToAnotherMachine(t *testing.T) {
	data := filepath.Join(t.TempDir(), ".terraform")
	protocol.Must(t, os.Mkdir(data, 0o700))
	t.Setenv("TF_DATA_DIR", data)
	lab := newLab(t, nil)
	plans, _ := planAll(t, lab, vm, vm.at(20000))
	elsewhere(t)
	applyAll(t, lab, plans...)
	if left, _ := filepath.Glob(filepath.Join(data, "*", "*")); len(left) != 0 {
		t.Errorf("notes are left: %v", left)
	}
}

// TestRolloutKeepsTheVMIDOfAReplacedGuest creates a guest between the destroy and the create of a
// replacement, without the plan's notes.
func TestRolloutKeepsTheVMIDOfAReplacedGuest(t *testing.T) {
	lab := newLab(t, nil)
	fixed := applied(t, lab, vm.resource, vm.at(20000).config)
	lab.Restart(t)
	first, _ := fixed.Plan(t, vm.at(20000).config)
	second, diagnostics := first.Successor(t, vm.at(20000).config)
	if second == nil {
		t.Fatal(diagnostics)
	}
	elsewhere(t)
	lab.Restart(t)
	if problems := fixed.DestroyFor(t, second); len(problems) != 0 {
		t.Fatal(problems)
	}
	automatic := lab.Manage(t, container.resource)
	automatic.Apply(t, container.config)
	automatic.State.Want(t, object{"vmid": 20001.0})
}

func TestAbandonedPlanDoesNotExhaustTheRange(t *testing.T) {
	t.Parallel()
	for want, defaults := range map[float64]object{20099: {"pool": "terraform"}, 20000: nil} { // Without a pool, the lower VMIDs are free.
		lab := newLab(t, defaults)
		applied(t, lab, vm.resource, vm.at(20098).config)
		planAll(t, lab, vm.at(20099))
		applied(t, lab, container.resource, container.config).State.Want(t, object{"vmid": want})
	}
}

func TestWarningsOfVMIDs(t *testing.T) {
	t.Parallel()
	const few = "Few VMIDs are left"
	lab := newLab(t, object{"pool": "ids"})
	applied(t, lab, "proxmox_pool", object{"name": "ids"})
	for want, runs := range map[string][][]subject{
		"":  {{vm.at(20060), vm.at(20070), vm.at(20095)}, {vm, container, vm.at(20002)}, {vm, volume}, {vm, container, vm.at(20001)}},
		few: {{vm, vm.at(20095), container}, {vm.at(20095), volume}},
	} {
		for _, all := range runs {
			switch _, diagnostics := planAll(t, lab, all...); {
			case want != "":
				diagnostics.Single(t, want)
			case len(diagnostics) != 0:
				t.Errorf("got %s, want no warning", diagnostics)
			}
		}
	}
}

func TestPlanRejectsAGuestOutsideANarrowedRange(t *testing.T) {
	t.Parallel()
	for name, s := range subjects {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			r := applied(t, lab, s.resource, s.config)
			lab.Configure(t, with(lab.Block(), object{"vmid_range": object{"first": 20001, "last": 20099}, "template_range": object{"first": 9101, "last": 9109}}))
			defer unchanged(t, lab)()
			run(t, r, step{Config: s.config})
			for _, change := range []step{{Config: with(s.config, object{"description": "new"})}, {Config: s.config, Replace: true}, {}} {
				r.Run(t, change).Planning.Errors().WantContains(t, "widen it again")
			}
		})
	}
}
