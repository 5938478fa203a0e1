package scans_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

type object = protocol.Object

const (
	firstVMID = 20000
	// parallelism is the CLI's default.
	parallelism = 10

	containerTemplate = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"

	guestList    = "GET /cluster/resources"
	vmConfig     = "GET /nodes/{node}/qemu/{vmid}/pending"
	snapshotList = "GET /nodes/{node}/qemu/{vmid}/snapshot"
)

// cluster is a lab on the fake clock, in which a test manages size things beside unrelated VMs.
type cluster struct {
	*protocol.Lab
	size, unrelated int
}

// atEachSize runs a test at a usual size and at ten times that, alone and beside unrelated VMs on all three nodes.
func atEachSize(t *testing.T, usual int, test func(*testing.T, cluster)) {
	t.Parallel()
	for _, size := range []int{usual, 10 * usual} {
		for _, unrelated := range []int{0, 90} {
			t.Run(fmt.Sprintf("%d beside %d", size, unrelated), func(t *testing.T) {
				if size != usual {
					tier.Long(t)
				}
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) { test(t, newCluster(t, size, unrelated)) })
			})
		}
	}
}

func newCluster(t *testing.T, size, unrelated int) cluster {
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 10}, provider.New("test")(), "full", object{
		"vmid_range": object{"first": firstVMID, "last": firstVMID + 999}, "defaults": object{"node": "pve1"},
	})
	lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { return slowNodes{nodes} })
	for i := range unrelated {
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), lab.Nodes()[i%3], 30000+i, byhand.Params{"name": fmt.Sprint("other-", i)}))
	}
	return cluster{lab, size, unrelated}
}

// slowNodes makes each request take time, so that concurrent ones overlap on the fake clock.
type slowNodes struct{ next http.RoundTripper }

const roundTrip = 10 * time.Millisecond

// RoundTrip implements [http.RoundTripper].
func (n slowNodes) RoundTrip(req *http.Request) (*http.Response, error) {
	time.Sleep(roundTrip)
	return n.next.RoundTrip(req)
}

// addManagedVMs creates stopped VMs on pve1 that have a marker and a disk on a storage.
func (c cluster) addManagedVMs(t *testing.T, number int, storage string) {
	for vmid := firstVMID; vmid < firstVMID+number; vmid++ {
		protocol.Must(t, c.Hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{
			"description": fmt.Sprintf("terraform-proxmox-uid=5f0c1f3e-6a7b-4c8d-9e0f-1122334%d/%[1]d", vmid), "scsi0": storage + ":1",
		}))
	}
}

// guestsOn counts the guests of a node, or of all nodes for "".
func (c cluster) guestsOn(t *testing.T, node string) int {
	guests, err := c.Hand.Guests(t.Context())
	protocol.Must(t, err)
	return len(slices.DeleteFunc(guests, func(guest byhand.Guest) bool { return node != "" && guest.Node != node }))
}

// waves is how often the CLI's parallelism fits into the size.
func (c cluster) waves() int { return (c.size + parallelism - 1) / parallelism }

// cost has the requests of one process of the provider.
type cost struct {
	what string
	pvelab.Count
}

// command calls each for all things in a new process of the provider, as many at once as the CLI does.
func (c cluster) command(t *testing.T, what string, each func(i int)) cost {
	t.Helper()
	time.Sleep(time.Minute) // The cluster's list has the names of new guests by then.
	before, began := c.Counters().Snapshot(), time.Now()
	c.NextRun(t)
	var group errgroup.Group
	group.SetLimit(parallelism)
	for i := range c.size {
		group.Go(func() error { each(i); return nil })
	}
	protocol.Must(t, group.Wait())
	spent := cost{what, c.Counters().Snapshot().Sub(before)}
	var lines strings.Builder
	for _, call := range slices.Sorted(maps.Keys(spent.Requests)) {
		if spent.Requests[call] > 0 {
			fmt.Fprintf(&lines, "\n%5d %s", spent.Requests[call], call)
		}
	}
	t.Logf("%s: %d requests in %s%s", what, spent.Total, time.Since(began), &lines)
	return spent
}

// manage returns a resource for each thing.
func (c cluster) manage(t *testing.T, name string) []*protocol.Resource {
	all := make([]*protocol.Resource, c.size)
	for i := range all {
		all[i] = c.Manage(t, name)
	}
	return all
}

// run plans all resources, and applies that plan. A nil config destroys them.
func (c cluster) run(t *testing.T, all []*protocol.Resource, verb protocol.Verb, config func(i int) object) (plan, apply cost) {
	t.Helper()
	saved := make([]*protocol.Saved, len(all))
	plan = c.command(t, "plan of "+string(verb), func(i int) {
		var step protocol.Step
		if config != nil {
			step.Config = config(i)
		}
		if saved[i] = all[i].Save(t, step); saved[i].Verb != verb {
			t.Errorf("the plan of %d is %s, want %s: %s", i, saved[i].Verb, verb, saved[i].Planning)
		}
	})
	if t.Failed() && slices.ContainsFunc(saved, func(s *protocol.Saved) bool { return s.Verb != verb }) {
		t.FailNow()
	}
	if verb == protocol.NoOp {
		return plan, cost{}
	}
	return plan, c.command(t, "apply of "+string(verb), func(i int) {
		if failed := saved[i].Apply(t).Errors(); len(failed) > 0 {
			t.Errorf("the apply of %d: %s", i, failed)
		}
	})
}

// wantAtMost checks the sum of some calls, or of all if none is named.
func (c cost) wantAtMost(t *testing.T, budget int, calls ...string) {
	t.Helper()
	sum := 0
	for _, call := range calls {
		sum += c.Requests[call]
	}
	if len(calls) == 0 {
		sum, calls = c.Total, []string{"all calls"}
	}
	if sum > budget {
		t.Errorf("%s: %d requests of %s, want at most %d", c.what, sum, strings.Join(calls, " and "), budget)
	}
}
