package sdnapply_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

type o = protocol.Object

// workspace has the resources of the manual's example, a bridge and a subnet, in the order of their dependencies.
type workspace struct {
	*protocol.Lab
	t         *testing.T
	resources []*protocol.Resource
}

// configuration has one entry for each resource of a workspace, which is nil for one that is left out.
type configuration [6]o

const (
	bridge = iota
	last
	zone
	vnet
	subnet
	networks
)

func newWorkspace(t *testing.T) *workspace {
	t.Helper()
	return workspaceIn(t, objecttest.NewLab(t))
}

func workspaceIn(t *testing.T, lab *protocol.Lab) *workspace {
	t.Helper()
	w := &workspace{Lab: lab, t: t}
	for kind := range strings.FieldsSeq("network_interface sdn_apply sdn_zone sdn_vnet sdn_subnet sdn_apply") {
		w.resources = append(w.resources, w.Manage(t, "proxmox_"+kind))
	}
	return w
}

func example() configuration {
	return configuration{
		last: {}, zone: {"name": "lab", "vlan": o{"bridge": "vmbr0"}}, vnet: {"name": "web", "zone": "lab", "tag": 20},
		subnet: {"vnet": "web", "cidr": "10.7.0.0/24"}, networks: {},
	}.triggered()
}

func (c configuration) triggered() configuration {
	c[networks] = o{"triggers": fmt.Sprint(c[zone], c[vnet], c[subnet])}
	return c
}

// accepting sets apply_waiting in both resources that apply the SDN, and gives one of them a further trigger.
func (c configuration) accepting(trigger string) configuration {
	c[last], c[networks] = waiting(nil), waiting(fmt.Sprint(c[networks]["triggers"], trigger))
	return c
}

func (c configuration) with(resource int, change o) configuration {
	c[resource] = objecttest.With(objecttest.With(o{}, c[resource]), change)
	return c.triggered()
}

// plan saves a plan, and returns its diagnostics and a function that applies it on another machine.
func (w *workspace) plan(config configuration) (planning protocol.Diagnostics, apply func() protocol.Diagnostics) {
	w.Restart(w.t)
	var deletions, others []*protocol.Saved
	order, plans := []int{bridge, last, zone, vnet, subnet, networks}, make([]*protocol.Saved, len(w.resources))
	if config[zone] == nil { // The CLI plans a destroy after those of its dependents.
		order[zone], order[vnet] = vnet, zone
	}
	if config[last] == nil && config[zone] == nil {
		order = []int{networks, subnet, vnet, zone, last, bridge}
	}
	for _, i := range order {
		plans[i] = w.resources[i].Save(w.t, protocol.Step{Config: config[i]})
	}
	for _, saved := range plans {
		planning = append(planning, saved.Planning...)
		if saved.Verb == protocol.Delete {
			deletions = slices.Insert(deletions, 0, saved)
		} else if saved.Verb != protocol.NoOp {
			others = append(others, saved)
		}
	}
	return planning, func() (applying protocol.Diagnostics) {
		if len(planning.Errors()) != 0 {
			w.t.Fatal(planning)
		}
		w.Elsewhere(w.t)
		for _, saved := range slices.Concat(deletions, others) {
			if applying = append(applying, saved.Apply(w.t)...); len(applying.Errors()) != 0 {
				break
			}
		}
		return applying
	}
}

// settle applies a configuration, expects an empty plan, and returns the diagnostics of the first plan.
func (w *workspace) settle(config configuration) protocol.Diagnostics {
	w.t.Helper()
	planning, apply := w.plan(config)
	if failed := apply().Errors(); len(failed) != 0 {
		w.t.Fatal(failed)
	}
	for i, each := range w.resources {
		each.WantSettled(w.t, protocol.Step{Config: config[i]})
	}
	return planning
}

func (w *workspace) settleQuietly(config configuration) {
	w.t.Helper()
	if planning := w.settle(config); len(planning) != 0 {
		w.t.Errorf("the plan is not quiet: %s", planning)
	}
}

func (w *workspace) applies() int { return w.Counters().Snapshot().Requests["PUT /cluster/sdn"] }

// running describes the SDN that is applied, and its status on pve1.
func (w *workspace) running() string {
	var text string
	for _, path := range []string{"/cluster/sdn/zones", "/cluster/sdn/vnets", "/nodes/pve1/sdn/zones"} {
		params := byhand.Params{"running": 1}
		if strings.HasPrefix(path, "/nodes") {
			params = nil
		}
		var all []o
		protocol.Must(w.t, w.Hand.Call(w.t.Context(), http.MethodGet, path, params, &all))
		text += fmt.Sprint(all)
	}
	return text
}

func (w *workspace) addTheirVNet() {
	objecttest.Post(w.t, w.Lab, "/cluster/sdn/zones", byhand.Params{"zone": "other", "type": "simple"})
	objecttest.Post(w.t, w.Lab, "/cluster/sdn/vnets", byhand.Params{"vnet": "other1", "zone": "other"})
	objecttest.Call{Method: http.MethodPut, Path: "/cluster/sdn"}.Send(w.t, w.Lab)
}

// theirChanges are pending changes of others, by the words that name them.
var theirChanges = map[string]objecttest.Call{
	"VNet other1: deleted":               {Method: http.MethodDelete, Path: "/cluster/sdn/vnets/other1"},
	"SDN zone late: new":                 objecttest.Creating("/cluster/sdn/zones", byhand.Params{"zone": "late", "type": "simple"}),
	"SDN zone other: mtu = 1400":         {Method: http.MethodPut, Path: "/cluster/sdn/zones/other", Params: byhand.Params{"mtu": 1400}},
	"SDN subnet other1/10.8.0.0/24: new": objecttest.Creating("/cluster/sdn/vnets/other1/subnets", byhand.Params{"subnet": "10.8.0.0/24", "type": "subnet"}),
	"SDN controller bgp: asn = 65000": objecttest.Creating("/cluster/sdn/controllers",
		byhand.Params{"controller": "bgp", "type": "evpn", "asn": 65000, "peers": "192.0.2.1"}),
	"SDN fabric late: new": objecttest.Creating(objecttest.FabricsPath, byhand.Params{"id": "late", "protocol": "ospf", "area": "1", "ip_prefix": "10.254.0.0/24"}),
	"iface vmbr9":          objecttest.PendingManualBridge,
}

func TestOwnChangesAreQuiet(t *testing.T) {
	t.Parallel()
	w, config := newWorkspace(t), example()
	w.settleQuietly(config)
	if pending := w.resources[networks].State["pending_at_creation"]; pending != nil {
		t.Errorf("pending_at_creation is %v", pending)
	}
	w.resources[last].Forget(t, "pending_at_creation")
	w.resources[last].WantSettled(t, protocol.Step{Config: config[last]})
	w.settleQuietly(config.with(zone, o{"mtu": 1400}).with(vnet, o{"alias": "Web", "tag": 30}).with(subnet, o{"gateway": "10.7.0.1"}))
	w.settleQuietly(config)
	w.settleQuietly(config.with(subnet, o{"cidr": "10.9.0.0/24"}))
	w.settleQuietly(configuration{})
	if running := w.running(); running != "[][][]" {
		t.Errorf("the destroy has left %s", running)
	}
}

// wantRefusal expects a plan whose errors have some words.
func (w *workspace) wantRefusal(config configuration, words ...string) protocol.Diagnostics {
	w.t.Helper()
	planning, _ := w.plan(config)
	planning.Errors().WantContains(w.t, words...)
	return planning
}

// wantStop expects that the plan names a problem, and that it or its apply fails before the SDN is applied.
func (w *workspace) wantStop(config configuration, words ...string) protocol.Diagnostics {
	w.t.Helper()
	before := w.applies()
	planning, apply := w.plan(config)
	failed := planning.Errors()
	if planning.WantContains(w.t, words...); len(failed) == 0 {
		failed = apply().Errors()
	}
	if failed.WantContains(w.t, words...); w.applies() != before {
		w.t.Error("the SDN was applied")
	}
	return failed
}

func (w *workspace) applyByHand() {
	w.t.Helper()
	protocol.Must(w.t, w.Hand.Task(w.t.Context(), http.MethodPut, "/cluster/sdn", nil))
}

func TestChangesOfOthersAreNotActivated(t *testing.T) {
	t.Parallel()
	for words, theirs := range theirChanges {
		for verb, each := range map[string]struct{ from, to configuration }{
			"create": {to: example()}, "update": {example(), example().with(vnet, o{"tag": 30})}, "destroy": {from: example()},
		} {
			t.Run(verb+"/"+words, func(t *testing.T) {
				if verb != "update" {
					tier.Long(t)
				}
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					w := newWorkspace(t)
					w.addTheirVNet()
					w.settleQuietly(each.from)
					theirs.Send(t, w.Lab)
					before := w.applies()
					if w.settleQuietly(each.from); w.applies() != before {
						t.Error("an unchanged configuration has applied the SDN")
					}
					if refusal := w.wantStop(each.to, words, "apply_waiting = true"); refusal.Contains("VNet web") {
						t.Errorf("the plan names its own change: %s", refusal)
					}
					if verb == "destroy" {
						w.applyByHand()
						w.settleQuietly(each.to)
						return
					}
					w.settle(each.to.accepting("")).WantContains(t, "Because of apply_waiting", words)
				})
			})
		}
	}
}

// TestChangesOfAnEarlierRunAreItsOwn applies each saved plan on another machine, which does not plan the objects again.
func TestChangesOfAnEarlierRunAreItsOwn(t *testing.T) {
	t.Parallel()
	w, config := newWorkspace(t), example()
	config[networks] = o{}
	w.settleQuietly(config)

	// The CLI deletes a deposed object after this resource has run, and a failed run does not get to it.
	w.resources[subnet].Run(t, protocol.Step{})
	w.resources[vnet].Run(t, protocol.Step{Config: config.with(vnet, o{"tag": 30})[vnet]})
	config[subnet], config[vnet] = nil, config.with(vnet, o{"tag": 30})[vnet]
	if w.settleQuietly(config); w.applies() != 2 || !strings.Contains(w.running(), "tag:30") {
		t.Errorf("the cluster runs %s after %d applies", w.running(), w.applies())
	}
}

func TestFailedDestroyKnowsItsDeletions(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	w.settleQuietly(example())
	w.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: "/cluster/sdn", Status: 500, Text: "failed on purpose"})
	_, apply := w.plan(configuration{})
	apply().Single(t, "failed on purpose")
	if w.settleQuietly(configuration{}); w.running() != "[][][]" {
		t.Errorf("the destroy has left %s", w.running())
	}
}

func TestChangeAfterThePlanIsRefused(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for words, theirs := range theirChanges {
		for verb, config := range map[string]configuration{"update": example().with(vnet, o{"tag": 30}), "destroy": {}} {
			t.Run(verb+"/"+words, func(t *testing.T) {
				t.Parallel()
				w := newWorkspace(t)
				w.addTheirVNet()
				w.settleQuietly(example())
				_, apply := w.plan(config)
				theirs.Send(t, w.Lab)
				before := w.applies()
				if apply().Errors().Single(t, "that the plan did not show", words); w.applies() != before {
					t.Error("the SDN was applied")
				}
				w.wantStop(config, words)
				w.applyByHand()
				w.settleQuietly(config)
			})
		}
	}
}

// TestLateChangeOfAnObjectOfTheRunIsRefused changes another key than the run does.
func TestLateChangeOfAnObjectOfTheRunIsRefused(t *testing.T) {
	t.Parallel()
	w, config := newWorkspace(t), example().with(zone, o{"mtu": 1400})
	w.settleQuietly(example())
	_, apply := w.plan(config)
	objecttest.Put(t, w.Lab, "/cluster/sdn/zones/lab", byhand.Params{"bridge-disable-mac-learning": 1})
	failed := apply()
	if failed.Single(t, "did not show", "SDN zone lab: bridge-disable-mac-learning = 1"); failed.Contains("mtu") {
		t.Errorf("the error names the run's own change: %s", failed)
	}
	w.wantRefusal(config, "bridge-disable-mac-learning")
	w.settle(config.accepting("")).WantContains(t, "bridge-disable-mac-learning")
}

func TestChangeAfterTheRepeatedPlanOfACreateIsRefused(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	plan, _ := w.resources[networks].Plan(t, waiting(nil))
	theirChanges["SDN zone late: new"].Send(t, w.Lab)
	if plan.Apply(t).Single(t, "did not show", "SDN zone late: new"); w.applies() != 0 {
		t.Error("the SDN was applied")
	}
	w.settle(configuration{networks: waiting(nil)}).Single(t, "SDN zone late: new")
}

func TestCreateAfterAnInterfaceHasActivatedTheChangesOfOthers(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	objecttest.PendingManualBridge.Send(t, w.Lab)
	w.settle(example().with(bridge, o{"node": "pve1", "name": "vmbr7", "bridge": o{}, "apply_waiting": true})).WantContains(t, "vmbr9")
}

func TestPlanWithoutARefreshShowsNoChangeOfOthers(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	w.settleQuietly(configuration{networks: {}})
	theirChanges["SDN zone late: new"].Send(t, w.Lab)
	config := waiting("another")
	w.resources[networks].Run(t, protocol.Step{Config: config, NoRefresh: true}).Diagnostics().Single(t, "without -refresh=false", "SDN zone late: new")
	w.settle(configuration{networks: config}).Single(t, "SDN zone late: new")
}

func TestReplacementActivatesWhatItsPlanShowed(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	w.settleQuietly(configuration{networks: {}})
	theirChanges["SDN zone late: new"].Send(t, w.Lab)
	run := w.resources[networks].Run(t, protocol.Step{Config: waiting(nil), Replace: true})
	if shown := fmt.Sprint(run.After["pending_at_creation"]); shown != "[SDN zone late: new]" || len(run.Applying.Errors()) != 0 {
		t.Errorf("the plan shows %s: %s", shown, run.Applying)
	}
	w.settleQuietly(configuration{networks: waiting(nil)})
}

func TestFailedZoneWarnsAtEachRefresh(t *testing.T) {
	t.Parallel()
	w, config := newWorkspace(t), example().with(zone, o{"vlan": o{"bridge": "vmbr77"}, "nodes": []any{"pve1"}})
	const words = "zone lab on node pve1 (error); VNet web: missing vmbr77"
	_, apply := w.plan(config)
	apply().Single(t, words)
	before := w.applies()
	for range 2 {
		w.settle(config).Single(t, "not available on all nodes", words)
	}
	if w.applies() != before {
		t.Error("the SDN was applied again")
	}
	config = config.with(bridge, o{"node": "pve1", "name": "vmbr77", "bridge": o{}})
	w.settle(config)
	w.settleQuietly(config)
	protocol.Must(t, w.Faults().RemoveVLANSupport("pve1"))
	w.settle(config).Single(t, "VNet web: error vmbr77v20")
}

// TestRevertAfterAFailedActivation fails the request, which leaves the changes pending, or its task, which does not.
func TestRevertAfterAFailedActivation(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	onlyZone := example()
	onlyZone[vnet], onlyZone[subnet] = nil, nil
	for verb, each := range map[string]struct{ from, to configuration }{
		"first apply": {to: example()}, "create": {onlyZone.triggered(), example()}, "delete": {example(), onlyZone.triggered()},
		"update": {example(), example().with(zone, o{"mtu": 1400}).with(vnet, o{"tag": 30})},
	} {
		for _, cause := range []string{"request", "task"} {
			t.Run(verb+"/"+cause, func(t *testing.T) {
				t.Parallel()
				w := newWorkspace(t)
				w.settleQuietly(each.from)
				before := w.running()
				if cause == "request" {
					w.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: "/cluster/sdn", Status: 500, Text: "failed on purpose"})
				} else {
					labtest.InjectTask(t, w.Lab.Lab, pvelab.TaskFault{Type: "reloadnetworkall", Exit: "failed on purpose"})
				}
				_, apply := w.plan(each.to)
				apply().Errors().Single(t, "failed on purpose")
				if w.settle(each.from); w.running() != before {
					t.Errorf("the cluster runs %s, want %s", w.running(), before)
				}
			})
		}
	}
}

// TestDestroyWithAPendingChangeOfItsVNet plans the resource after the VNet, and destroys it before.
func TestDestroyWithAPendingChangeOfItsVNet(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	w.settleQuietly(configuration{zone: example()[zone], vnet: example()[vnet], networks: {}})
	objecttest.Put(t, w.Lab, "/cluster/sdn/vnets/web", byhand.Params{"tag": 30})
	before := w.applies()
	w.Destroys = true
	if w.settleQuietly(configuration{}); w.applies() != before {
		t.Error("the destroy has activated the change")
	}
}
