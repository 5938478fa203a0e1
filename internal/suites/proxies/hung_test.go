package proxies

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// The durations in these tests are those of the fake clock, and so the same on every machine.

// oneWait is how long PVE's proxy waits for a node.
const oneWait = 30 * time.Second

// route is a way to the cluster, in which pve3 hangs.
type route struct {
	name      string
	endpoints []string
	// balanced are the nodes behind the endpoint "balancer".
	balanced []string
	// perCall is how long a call may be delayed because the balancer passes it to the hung node.
	perCall time.Duration
}

// waits returns what the hung node may cost a command: the timeouts of a request and of a probe, and that of a
// connection if it is behind the first endpoint.
func (r route) waits() time.Duration {
	if r.endpoints[0] == "pve3" || slices.Contains(r.balanced, "pve3") {
		return 2*oneWait + 10*time.Second
	}
	return 2 * oneWait
}

var routes = []route{
	{name: "single", endpoints: []string{"pve1"}},
	{name: "fallbacks", endpoints: []string{"pve1", "pve2", "pve3"}},
	{name: "hung first", endpoints: []string{"pve3", "pve1", "pve2"}},
	{name: "balancer without the node", endpoints: []string{"balancer"}, balanced: []string{"pve1", "pve2"}},
	{name: "balancer with fallback", endpoints: []string{"balancer", "pve2"}, balanced: allNodes},
	{name: "balancer", endpoints: []string{"balancer"}, balanced: allNodes, perCall: time.Second / 2},
}

func eachRoute(t *testing.T, test func(*testing.T, route)) {
	t.Helper()
	for _, each := range routes {
		t.Run(each.name, func(t *testing.T) {
			t.Parallel()
			test(t, each)
		})
	}
}

// hang is a lab in one command, during which pve3 hangs.
type hang struct {
	*protocol.Lab
	route route
}

// hangAfter runs a test on the fake clock, with unmanaged VMs in the provider's range on pve3, which hangs after prepare.
func (r route) hangAfter(t *testing.T, unmanaged int, prepare func(*testing.T, *protocol.Lab), test func(*testing.T, hang)) {
	t.Helper()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t, pvelab.Options{})
		lab.Intercept((&protocol.Balancer{Host: "balancer", Nodes: r.balanced}).Before)
		for i := range unmanaged {
			_, err := lab.Do(http.MethodPost, "/nodes/pve3/qemu", map[string]string{"vmid": strconv.Itoa(20000 + i), "name": fmt.Sprint("other", i)})
			protocol.Must(t, err)
		}
		if prepare != nil {
			prepare(t, lab)
		}
		time.Sleep(time.Minute)
		lab.Through(t, r.endpoints[0], r.endpoints[1:]...)
		protocol.Must(t, lab.Faults().NodeFreeze("pve3"))
		lab.Notes.Command = "first"
		test(t, hang{lab, r})
	})
}

// process returns how long a new process of the command takes for some work, without the delays of single calls.
func (h hang) process(t *testing.T, work func()) time.Duration {
	t.Helper()
	began, calls := time.Now(), h.Counters().Snapshot().Total
	h.Restart(t)
	work()
	return time.Since(began) - time.Duration(h.Counters().Snapshot().Total-calls)*h.route.perCall
}

func wantAtMost(t *testing.T, what string, took, most time.Duration) {
	t.Helper()
	if t.Logf("%s: %s", what, took); took > most {
		t.Errorf("%s took %s, want at most %s", what, took, most)
	}
}

// manyOnPVE3 creates managed VMs on pve3.
func manyOnPVE3(t *testing.T, lab *protocol.Lab, count int) (vms []*protocol.Resource) {
	for i := range count {
		vm := lab.Manage(t, "proxmox_vm")
		vm.Apply(t, onPVE3(t, i))
		vms = append(vms, vm)
	}
	return vms
}

func onPVE3(t *testing.T, i int) o {
	return web.With(t, "name", fmt.Sprint("web", i)).With(t, "node", "pve3")
}

func TestPlanWaitsTwiceForAHungNode(t *testing.T) {
	t.Parallel()
	eachRoute(t, func(t *testing.T, r route) {
		tier.Long(t)
		took := map[int]time.Duration{}
		for _, count := range []int{2, 50} {
			var vms []*protocol.Resource
			r.hangAfter(t, 0, func(t *testing.T, lab *protocol.Lab) { vms = manyOnPVE3(t, lab, count) }, func(t *testing.T, h hang) {
				var said protocol.Diagnostics
				began := time.Now()
				wantAtMost(t, "the plan", h.process(t, func() {
					for i, vm := range vms {
						plan := vm.Save(t, step{Config: onPVE3(t, i)})
						if said = append(said, plan.Planning...); plan.Verb != protocol.NoOp {
							t.Fatalf("the plan is %s: %s", plan.Verb, plan.Planning)
						}
					}
				}), h.route.waits()+time.Second)
				took[count] = time.Since(began).Round(time.Second)
				said.Single(t, "Node pve3 cannot be reached")
			})
		}
		if took[2] != took[50] {
			t.Errorf("a plan takes %s with two guests, and %s with 50", took[2], took[50])
		}
	})
}

func TestLookupWaitsTwiceForAHungNode(t *testing.T) {
	t.Parallel()
	eachRoute(t, func(t *testing.T, r route) {
		r.hangAfter(t, 5, nil, func(t *testing.T, h hang) {
			lookUp := func() {
				found, said := h.ReadDataSource(t, "proxmox_template", o{"name": "debian-13", "allow_missing": true})
				if len(said) != 0 {
					t.Fatal(said)
				}
				found.Want(t, o{"vmid": 9000.0})
			}
			wantAtMost(t, "the lookup", h.process(t, lookUp), h.route.waits()+time.Second)
			wantAtMost(t, "the lookup of the next process", h.process(t, lookUp), 4*time.Second)
		})
	})
}

func TestCreationDoesNotWaitForAHungNodeAgain(t *testing.T) {
	t.Parallel()
	eachRoute(t, func(t *testing.T, r route) {
		var vms []*protocol.Resource
		r.hangAfter(t, 5, func(t *testing.T, lab *protocol.Lab) { vms = manyOnPVE3(t, lab, 1) }, func(t *testing.T, h hang) {
			create := func(name string) (took time.Duration) {
				var plan *protocol.Saved
				took = h.process(t, func() {
					vms[0].Refresh(t)
					plan = h.Manage(t, "proxmox_vm").Save(t, step{Config: web.With(t, "name", name).With(t, "node", "pve2")})
				})
				if plan.Verb != protocol.Create {
					t.Fatal(plan.Planning)
				}
				took += h.process(t, func() { plan.Apply(t) })
				if failed := plan.Diagnostics().Errors(); len(failed) != 0 {
					t.Fatal(failed)
				}
				return took
			}
			during := create("during")
			protocol.Must(t, h.Faults().NodeThaw("pve3"))
			h.Notes.Command, h.route.perCall = "second", 0
			wantAtMost(t, "the delay of the creation", during-create("after"), h.route.waits()+5*time.Second)
		})
	})
}

func TestRecoveredNodeIsUsedAgain(t *testing.T) {
	t.Parallel()
	eachRoute(t, func(t *testing.T, r route) {
		var vms []*protocol.Resource
		r.hangAfter(t, 0, func(t *testing.T, lab *protocol.Lab) { vms = manyOnPVE3(t, lab, 1) }, func(t *testing.T, h hang) {
			for when, goOn := range map[string]func(){
				"later in the process":    func() { time.Sleep(time.Minute) },
				"in the next process":     func() { h.Restart(t) },
				"in the next command too": func() { h.Notes.Command += " and another"; h.Restart(t) },
			} {
				protocol.Must(t, h.Faults().NodeFreeze("pve3"))
				h.Restart(t)
				vms[0].Refresh(t).WantContains(t, "Node pve3 cannot be reached")
				protocol.Must(t, h.Faults().NodeThaw("pve3"))
				goOn()
				if said := vms[0].Refresh(t); len(said) != 0 {
					t.Errorf("%s: %s", when, said)
				}
			}
		})
	})
}

// TestHungNodeIsRecognizedByAnyOfItsStorages covers reads that could also time out because of the storage itself.
func TestHungNodeIsRecognizedByAnyOfItsStorages(t *testing.T) {
	t.Parallel()
	routes[1].hangAfter(t, 0, nil, func(t *testing.T, h hang) {
		wantAtMost(t, "the reads", h.process(t, func() {
			for _, storage := range []string{"local", "local-lvm", "local-zfs"} {
				_, said := h.ReadDataSource(t, "proxmox_storage", o{"name": storage, "node": "pve3"})
				said.WantContains(t, "pve3", "the node cannot be reached")
				time.Sleep(time.Second)
			}
		}), h.route.waits()+7*time.Second)
	})
}

func TestSeedOnASharedStorageIsDeletedThroughAnotherNode(t *testing.T) {
	t.Parallel()
	var seed *protocol.Resource
	prepare := func(t *testing.T, lab *protocol.Lab) {
		seed = apply(t, lab.Manage(t, "proxmox_seed_iso"), o{"node": "pve3", "storage": "shared-nfs"})
	}
	routes[0].hangAfter(t, 0, prepare, func(t *testing.T, h hang) {
		wantAtMost(t, "the destroy", h.process(t, func() { apply(t, seed, nil) }), h.route.waits()+10*time.Second)
		wantListed(t, h.Lab, "/nodes/pve1/storage/shared-nfs/content", ":iso/", false)
	})
}
