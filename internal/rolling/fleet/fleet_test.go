// Package fleet_test tests rolling updates through the provider. It is apart from package rolling, whose own tests would
// make Go compile the provider once more.
package fleet_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) {
	tier.LongPackage(
		TestBrokenImageAffectsOneMember, TestSeveralMembersGoDownTogether, TestMembersThatAreDownCount, TestMemberOnANodeThatIsDownCounts,
		TestNodeDiesDuringATurn, TestPlanWarnsOfABlockedGroup, TestAntiAffinity, TestIllnessAfterItsTurnKeepsTheNextMembersOldDisks,
	)
	acctest.Main(m)
}

type object = protocol.Object

const (
	firstVMID = 20000
	speed     = 200
	// boot is how long a guest of the lab takes from its start until its agent responds.
	boot = 11500 * time.Millisecond / speed
)

// fleet is a group of guests that are planned and applied together, as the CLI does.
type fleet struct {
	// isReadyAtOnce is set if a member passes its checks as soon as it runs.
	isReadyAtOnce bool

	lab     *protocol.Lab
	members []*protocol.Resource
	// base returns a member's configuration.
	base func(i int) object
}

func newLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: speed}, provider.New("test")(), "full", object{
		"template_range": object{"first": 9100, "last": 9199},
		"vmid_range":     object{"first": firstVMID, "last": firstVMID + 99}, "defaults": object{"node": "pve1", "storage": "shared-nfs"},
	})
}

// newFleet creates running guests with the VMIDs from firstVMID.
func newFleet(t *testing.T, lab *protocol.Lab, resource string, size int, base func(i int) object) *fleet {
	t.Helper()
	f := &fleet{lab: lab, base: base}
	for range size {
		f.members = append(f.members, lab.Manage(t, resource))
	}
	f.mustApply(t, nil)
	return f
}

// newVMs creates VMs of the group "etcd" that wait for their agents.
func newVMs(t *testing.T, size int, more object) *fleet {
	t.Helper()
	return newFleet(t, newLab(t), "proxmox_vm", size, func(i int) object {
		return merged(object{
			"name": fmt.Sprint("etcd-", i), "vmid": firstVMID + i, "template": 9000, "agent": object{"enabled": true}, "wait_for": "agent",
			"reboot": "auto", "reinstall": object{}, "rolling_update": object{"group": "etcd"},
		}, more)
	})
}

func merged(base, more object) object {
	all := maps.Clone(base)
	maps.Copy(all, more)
	return all
}

// plan plans all members in one provider, each with more attributes.
func (f *fleet) plan(t *testing.T, more object) []*protocol.Saved {
	t.Helper()
	f.lab.Restart(t)
	plans := make([]*protocol.Saved, len(f.members))
	for i, member := range f.members {
		plans[i] = member.Save(t, protocol.Step{Config: merged(f.base(i), more)})
	}
	return plans
}

// apply plans, and applies in another provider with at most parallelism members at once, in order.
func (f *fleet) apply(t *testing.T, parallelism int, more object) []*protocol.Saved {
	t.Helper()
	plans := f.plan(t, more)
	for _, plan := range plans {
		if plan.Verb == protocol.Refused {
			t.Fatal(plan.Planning)
		}
	}
	f.lab.Restart(t)
	var all sync.WaitGroup
	slots := make(chan struct{}, parallelism)
	for _, plan := range plans {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			plan.Apply(t)
		})
	}
	all.Wait()
	return plans
}

// mustApply applies without errors, and expects an empty plan afterwards.
func (f *fleet) mustApply(t *testing.T, more object) {
	t.Helper()
	for _, plan := range f.apply(t, 10, more) {
		if len(plan.Applying.Errors()) != 0 {
			t.Fatal(plan.Applying)
		}
	}
	for i, plan := range f.plan(t, more) {
		if plan.Verb != protocol.NoOp {
			t.Fatalf("the next plan of member %d is %s %v %s", i, plan.Verb, protocol.Differences(plan.Before, plan.After), plan.Planning)
		}
	}
}

// failures counts the members whose apply failed with the words.
func failures(plans []*protocol.Saved, words string) int {
	return len(slices.DeleteFunc(slices.Clone(plans), func(plan *protocol.Saved) bool { return !plan.Applying.Errors().Contains(words) }))
}

func said(plans []*protocol.Saved) string {
	var all []string
	for _, plan := range plans {
		all = append(all, cmp.Or(plan.Applying.String(), plan.Planning.String()))
	}
	return strings.Join(all, "\n---\n")
}

// downtime is what the lab's record of power changes shows of a rollout.
type downtime struct {
	// stopped lists the guests that were stopped, sorted.
	stopped []int
	// most is the largest number of guests that were stopped or still booting at a time.
	most int
}

// watch returns a function that evaluates the power changes since the call, of the VMIDs from first
// to last.
func watch(lab *pvelab.Lab) func(first, last int) downtime { return watchWith(lab, boot) }

// watchWith is [watch] for guests that are unavailable for the given time after their start.
func watchWith(lab *pvelab.Lab, boot time.Duration) func(first, last int) downtime {
	seen := len(lab.PowerChanges())
	return func(first, last int) downtime {
		var found downtime
		upAt := map[int]time.Time{}
		for _, change := range lab.PowerChanges()[seen:] {
			switch {
			case change.VMID < first || change.VMID > last:
			case change.Running:
				upAt[change.VMID] = change.Time.Add(boot)
			default:
				upAt[change.VMID] = change.Time.Add(time.Hour)
				maps.DeleteFunc(upAt, func(_ int, at time.Time) bool { return at.Before(change.Time) })
				found.stopped, found.most = append(found.stopped, change.VMID), max(found.most, len(upAt))
			}
		}
		found.stopped = slices.Compact(slices.Sorted(slices.Values(found.stopped)))
		return found
	}
}

func (f *fleet) watch() func() downtime {
	since := watch(f.lab.Lab)
	if f.isReadyAtOnce {
		since = watchWith(f.lab.Lab, 0)
	}
	return func() downtime { return since(firstVMID, firstVMID+len(f.members)-1) }
}

func (d downtime) want(t *testing.T, guests, most int) {
	t.Helper()
	if len(d.stopped) != guests || d.most > most {
		t.Errorf("%v were stopped, %d at a time; want %d guests, at most %d at a time", d.stopped, d.most, guests, most)
	}
}

func (f *fleet) config(t *testing.T, i int) map[string]string {
	t.Helper()
	config, err := f.lab.Hand.Config(t.Context(), firstVMID+i)
	protocol.Must(t, err)
	delete(config, "digest")
	config["description"] = byhand.WithoutRecord(config["description"])
	return config
}
