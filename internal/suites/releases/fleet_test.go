package releases

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/pvelab"
)

const (
	wholeFleet, haltedFleet = "configurations/fleet.tf", "configurations/fleet-halted.tf"
	// firstMember is the VM that does not become ready.
	firstMember = 20000
)

// beforeFleets are the releases that have no rolling_update.
var beforeFleets = []string{"7bb6825", "0bfcfaf", "31ca24fe"}

// haltRollout has the release that is being recorded reinstall a member whose agent never responds.
func haltRollout(t *testing.T, target *acctest.Target, workspace *cli.Workspace) {
	t.Helper()

	target.Lab.Faults().MuteAgent(firstMember, true)
	_, err := workspace.Run(t.Context(), "apply", "-auto-approve", "-var=generation=2", "-var=timeout=30s", "-target=proxmox_vm.etcd[0]")
	if err == nil || !isTaggedNotReady(t, target) {
		t.Fatalf("the rollout has not halted at its first member: %v", err)
	}
}

func isTaggedNotReady(t *testing.T, target *acctest.Target) bool {
	t.Helper()

	config, err := target.Hand.Config(t.Context(), firstMember)
	acctest.Must(t, err)
	return strings.Contains(config["tags"], "tf-rolling-not-ready")
}

// TestAccReleasedFleetsRollOn continues from the tags, notes and states that each release wrote.
func TestAccReleasedFleetsRollOn(t *testing.T) {
	t.Parallel()

	eachRelease(t, func(t *testing.T, release string) {
		if slices.Contains(beforeFleets, release) || testing.Short() && release != latest {
			return
		}
		for name, groups := range map[string][][]int{wholeFleet: {{20000, 20001, 20002}, {20010, 20011}}, haltedFleet: {{20001, 20002}}} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()

				target, workspace := exampleOf(t, release, name).open(t)
				if tagged := isTaggedNotReady(t, target); tagged != (name == haltedFleet) {
					t.Fatalf("the first member is tagged as not ready: %t", tagged)
				}
				writeFile(t, workspace.Dir(), "next.auto.tfvars", []byte(`generation = "2"`))
				seen := len(target.Lab.PowerChanges())

				// Only its tags show which checks a member has that is not in the apply.
				target.Lab.Faults().MuteAgent(firstMember, true)
				output, err := workspace.Run(t.Context(), "apply", "-auto-approve", "-target=proxmox_vm.etcd[1]")
				if err == nil || !strings.Contains(acctest.Unwrap(output), "the guest agent does not respond") || len(target.Lab.PowerChanges()) != seen {
					t.Fatalf("a member that fails its checks does not halt the group:\n%s", output)
				}

				target.Lab.Faults().MuteAgent(firstMember, false)
				acctest.MustRun(t, workspace, "apply", "-auto-approve")
				for _, group := range groups {
					wantTurns(t, target.Lab.PowerChanges()[seen:], group)
				}
				if isTaggedNotReady(t, target) {
					t.Error("the first member is still tagged as not ready")
				}
				acctest.EmptyPlan(t, workspace)
			})
		}
	})
}

// wantTurns checks that the members were down one at a time, each once, and run again.
func wantTurns(t *testing.T, changes []pvelab.PowerChange, members []int) {
	t.Helper()

	var stopped []int
	down := map[int]bool{}
	for _, change := range changes {
		switch {
		case !slices.Contains(members, change.VMID):
		case change.Running:
			delete(down, change.VMID)
		default:
			if stopped, down[change.VMID] = append(stopped, change.VMID), true; len(down) > 1 {
				t.Errorf("%v are down at once", slices.Sorted(maps.Keys(down)))
			}
		}
	}
	if slices.Sort(stopped); !slices.Equal(stopped, members) || len(down) != 0 {
		t.Errorf("%v were stopped and %d stay down, want a restart of %v", stopped, len(down), members)
	}
}
