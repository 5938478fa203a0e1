package resources_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

var (
	allNodes = []any{"pve1", "pve2", "pve3"}
	members  = []any{20000, 20001, 20002}
	inTurns  = object{"rolling_update": object{"group": "web"}}
)

// haFleet is three guests on a shared storage.
type haFleet struct {
	lab     *protocol.Lab
	members []*protocol.Resource
	configs []object
}

// newFleet returns the guests of a resource type before their first apply. They are HA resources
// that start on the nodes and may run on any.
func newFleet(t *testing.T, version, resource string, nodes []string, more object) *haFleet {
	t.Helper()
	f := &haFleet{lab: protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 200}, provider.New("test")(), "full", object{
		"vmid_range": object{"first": 20000, "last": 20099}, "defaults": object{"storage": "shared-nfs"},
	})}
	for i, node := range nodes {
		config := object{"name": fmt.Sprint("web-", i), "template": 9000}
		if resource == "proxmox_container" {
			config = object{"hostname": fmt.Sprint("web-", i), "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": object{"size_gib": 2}}
		}
		maps.Copy(config, object{"vmid": 20000 + i, "node": node, "allowed_nodes": allNodes, "ha": object{}})
		f.members, f.configs = append(f.members, f.lab.Manage(t, resource)), append(f.configs, config)
	}
	f.set(more)
	return f
}

// running returns a fleet of the current PVE that an earlier run has created.
func running(t *testing.T, resource, nodes string, more object) *haFleet {
	t.Helper()
	f := newFleet(t, "9.2", resource, strings.Fields(nodes), more)
	f.apply(t, f.plan(t))
	f.await(t, nodes)
	return f
}

func (f *haFleet) set(more object) {
	for _, config := range f.configs {
		maps.Copy(config, more)
	}
}

// plan starts a run, and plans the members.
func (f *haFleet) plan(t *testing.T) (plans []*protocol.Saved) {
	t.Helper()
	f.lab.Restart(t)
	for i, member := range f.members {
		plans = append(plans, member.Save(t, protocol.Step{Config: f.configs[i]}))
	}
	return plans
}

// apply applies the members' plans at once, on another machine, and then the others in order.
func (f *haFleet) apply(t *testing.T, plans []*protocol.Saved, after ...*protocol.Saved) {
	t.Helper()
	wantNoErrors := func() {
		t.Helper()
		for _, plan := range slices.Concat(plans, after) {
			if errs := plan.Diagnostics().Errors(); len(errs) != 0 {
				t.Fatal(errs)
			}
		}
	}
	wantNoErrors()
	f.lab.Elsewhere(t)
	var all sync.WaitGroup
	for _, plan := range plans {
		all.Go(func() { plan.Apply(t) })
	}
	all.Wait()
	for _, plan := range after {
		plan.Apply(t)
	}
	wantNoErrors()
}

// nodes returns the node of each member, or its status if it does not run.
func (f *haFleet) nodes(t *testing.T) string {
	t.Helper()
	var nodes []string
	for i, config := range f.configs {
		kind := map[bool]string{true: "lxc", false: "qemu"}[config["hostname"] != nil]
		node, err := f.lab.Hand.Node(t.Context(), 20000+i)
		protocol.Must(t, err)
		data, _ := f.lab.Do("GET", fmt.Sprintf("/nodes/%s/%s/%d/status/current", node, kind, 20000+i), nil) // It may just have moved.
		if status, _ := data.(map[string]any); status["status"] != "running" {
			node = fmt.Sprint(status["status"])
		}
		nodes = append(nodes, node)
	}
	return strings.Join(nodes, " ")
}

// hasQueued reports whether the HA manager has yet to pick up a resource. Rules ignore it until then.
func (f *haFleet) hasQueued(t *testing.T) bool {
	t.Helper()
	type entry struct{ State string }
	var entries []entry
	protocol.Must(t, f.lab.Hand.Call(t.Context(), "GET", "/cluster/ha/status/current", nil, &entries))
	return slices.Contains(entries, entry{"queued"})
}

func (f *haFleet) await(t *testing.T, want string) {
	t.Helper()
	for range 3000 {
		if f.nodes(t) == want && !f.hasQueued(t) {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
	t.Fatalf("the members are on %s, want %s", f.nodes(t), want)
}

func (f *haFleet) send(t *testing.T, method, path string, params map[string]string) {
	t.Helper()
	_, err := f.lab.Do(method, path, params)
	protocol.Must(t, err)
}

func rule(more object) protocol.Step {
	config := object{"name": "web", "guests": members}
	maps.Copy(config, more)
	return protocol.Step{Config: config}
}

func TestRulePlanNamesTheGuestsThatMove(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		resource, from, to string
		more, rule         object
	}{
		"a preferred node":          {"proxmox_container", "pve1 pve1 pve3", "pve3 pve3 pve3", nil, object{"nodes": object{"pve3": 2, "pve1": 1}}},
		"strict without failback":   {"proxmox_vm", "pve1 pve2 pve3", "pve1 pve3 pve3", object{"ha": object{"failback": false}}, object{"nodes": object{"pve3": 2, "pve1": 1}, "strict": true}},
		"apart":                     {"proxmox_container", "pve1 pve1 pve1", "pve2 pve3 pve1", nil, object{"affinity": "negative"}},
		"together":                  {"proxmox_vm", "pve2 pve2 pve1", "pve1 pve1 pve1", inTurns, object{"affinity": "positive"}},
		"one member of a group":     {"proxmox_container", "pve1 pve1 pve2", "pve3 pve1 pve2", inTurns, object{"affinity": "negative"}},
		"a rule that is satisfied":  {"proxmox_container", "pve1 pve2 pve3", "pve1 pve2 pve3", inTurns, object{"affinity": "negative"}},
		"a rule that is turned off": {"proxmox_container", "pve1 pve1 pve1", "pve1 pve1 pve1", inTurns, object{"affinity": "negative", "enabled": false}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				f := running(t, test.resource, test.from, test.more)
				plans := f.plan(t)
				saved := f.lab.Manage(t, "proxmox_ha_rule").Save(t, rule(test.rule))
				from, to := strings.Fields(test.from), strings.Fields(test.to)
				for i := range from {
					_, line, named := strings.Cut(strings.ReplaceAll(saved.Planning.String(), "by this apply\n", ""), fmt.Sprint(" ", 20000+i))
					line, _, _ = strings.Cut(line, "\n")
					if _, nodes, _ := strings.Cut(line, " to "); named != (from[i] != to[i]) || named && !strings.Contains(nodes, to[i]) {
						t.Errorf("member %d goes from %s to %s, and the plan has: %s", i, from[i], to[i], saved.Planning)
					}
				}
				f.apply(t, plans, saved)
				f.await(t, test.to)
			})
		})
	}
}

func TestRuleDoesNotTakeAGroupDown(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := running(t, "proxmox_container", "pve1 pve1 pve1", inTurns)
		resource, prefer := f.lab.Manage(t, "proxmox_ha_rule"), rule(object{"nodes": object{"pve3": 2, "pve1": 1}})
		for _, step := range []protocol.Step{prefer, rule(object{"affinity": "negative"})} {
			resource.Run(t, step).Planning.Errors().Single(t, `group "web" down`, "20000", "20001", "node or allowed_nodes")
		}

		// The plan expects the members to move first. A rule that does not depend on them may not wait.
		f.set(object{"node": "pve3", "allowed_nodes": nil})
		f.plan(t)
		early := resource.Save(t, prefer)
		f.lab.Elsewhere(t)
		early.Apply(t).Errors().Single(t, "without taking turns")

		plans := f.plan(t)
		saved := resource.Save(t, prefer)
		if len(saved.Planning) != 0 {
			t.Errorf("for members that move in turns, the rule's plan has: %s", saved.Planning)
		}
		f.apply(t, plans, saved)
		resource.Run(t, rule(object{"nodes": object{"pve3": 1, "pve1": 2}})).Planning.Errors().Single(t, `group "web" down`, "enabled = false")
		f.await(t, "pve3 pve3 pve3")
	})
}

func TestGroupChangeDoesNotTakeAGroupDown(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newFleet(t, "8.4", "proxmox_container", []string{"pve1", "pve1"}, inTurns)
		group, config := f.lab.Manage(t, "proxmox_ha_group"), object{"name": "home", "nodes": object{"pve1": 1}}
		f.apply(t, nil, group.Save(t, protocol.Step{Config: config}))
		f.set(object{"ha": object{"group": "home"}})
		f.apply(t, f.plan(t))
		config = config.With(t, "nodes", object{"pve2": 1})
		group.Run(t, protocol.Step{Config: config}).Planning.Errors().Single(t, `group "web" down`)
		if said := group.Run(t, protocol.Step{Config: config.With(t, "failback", false)}).Diagnostics(); len(said) != 0 {
			t.Errorf("without failback: %s", said)
		}
	})
}

func TestRuleMayMoveGuestsOfTheSameApply(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newFleet(t, "9.2", "proxmox_container", []string{"pve1", "pve1", "pve1"}, inTurns)
		plans := f.plan(t)
		f.apply(t, plans, f.lab.Manage(t, "proxmox_ha_rule").Save(t, rule(object{"nodes": object{"pve3": 1}})))
		f.await(t, "pve3 pve3 pve3")
	})
}

func TestPositiveRuleDoesNotTakeAGroupDown(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := running(t, "proxmox_container", "pve1 pve1 pve1", inTurns)
		f.apply(t, nil, f.lab.Manage(t, "proxmox_ha_rule").Save(t, rule(object{"affinity": "positive"})))
		f.set(object{"node": "pve2", "allowed_nodes": []any{"pve2"}})
		for _, plan := range f.plan(t) {
			plan.Planning.Errors().Single(t, `members of the rolling update group "web", out of turn`, "enabled = false")
		}
		f.set(object{"rolling_update": object{"group": "web", "max_unavailable": 3}})
		f.apply(t, f.plan(t)[:1])
		if got := f.nodes(t); got != "pve2 pve2 pve2" {
			t.Errorf("if all may be down, the members end as %s", got)
		}
	})
}

func TestFirstNegativeRuleWaitsForTheManager(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := running(t, "proxmox_vm", "pve1 pve2 pve3", object{"ha": nil})
		f.lab.Faults().HangHA(true)
		for _, vmid := range members {
			f.send(t, "POST", "/cluster/ha/resources", map[string]string{"sid": fmt.Sprint("vm:", vmid)})
		}
		saved := f.lab.Manage(t, "proxmox_ha_rule").Save(t, rule(object{"affinity": "negative"}))
		release := time.AfterFunc(5*time.Second, func() { f.lab.Faults().HangHA(false) })
		f.apply(t, nil, saved)
		if release.Stop() {
			t.Error("the apply did not wait for the manager")
		}
	})
}

func TestHAContainerRunsWhenItsMigrationEnds(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := running(t, "proxmox_container", "pve1 pve1 pve1", nil)
		f.send(t, "PUT", "/cluster/options", map[string]string{"max_workers": "1"})
		f.set(object{"node": nil, "allowed_nodes": []any{"pve2"}, "placement": "spread"})
		f.apply(t, f.plan(t))
		for i, member := range f.members {
			if status := member.State["status"]; status != "running" {
				t.Errorf("the state of member %d has the status %v", i, status)
			}
		}
		if got := f.nodes(t); got != "pve2 pve2 pve2" {
			t.Errorf("after the apply the members are %s", got)
		}
	})
}

func TestMembersThatLeaveANodeAreSpread(t *testing.T) {
	t.Parallel()
	for resource, more := range map[string]object{
		"proxmox_container": inTurns,
		"proxmox_vm":        {"seed": object{"storage": "shared-nfs", "user_data": "#cloud-config\n"}},
	} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				f := newFleet(t, "9.2", resource, []string{"pve3", "pve3", "pve3", "pve1"}, more)
				f.set(object{"ha": nil, "anti_affinity": "web"})
				f.apply(t, f.plan(t))
				f.set(object{"node": nil, "placement": "spread", "allowed_nodes": []any{"pve1", "pve2"}})
				plans := f.plan(t)
				for _, plan := range plans[:3] {
					if said := plan.Planning.String(); strings.Count(said, "from pve3 to pve1 or pve2") != 1 || strings.Contains(said, "share a node") {
						t.Errorf("the plan has: %s", said)
					}
				}
				f.apply(t, plans)
				if got := f.nodes(t); strings.Count(got, "pve1") != 2 || strings.Count(got, "pve2") != 2 {
					t.Errorf("the members end on %s, want two on each node", got)
				}
				for i, member := range f.members {
					member.WantSettled(t, protocol.Step{Config: f.configs[i]})
				}
			})
		})
	}
}

func TestTiedGuestsLeaveForTheSameNode(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := running(t, "proxmox_vm", "pve3 pve3 pve3", nil)
		f.apply(t, nil, f.lab.Manage(t, "proxmox_ha_rule").Save(t, rule(object{"affinity": "positive"})))
		f.set(object{"node": nil, "placement": "spread", "allowed_nodes": []any{"pve1", "pve2"}})
		for _, plan := range f.plan(t) {
			if said := plan.Planning.String(); !strings.Contains(said, "from pve3 to pve1.") {
				t.Errorf("the plan has: %s", said)
			}
		}
	})
}
