package firewall_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	clusterFirewall = "/cluster/firewall"
	// outOfOrder is the text of an error that is not worth a retry.
	outOfOrder = "out of order"
)

func failing(method, path string) pvelab.Fault {
	return pvelab.Fault{Method: method, Path: path, Status: http.StatusInternalServerError, Text: outOfOrder}
}

// failEachCall repeats an operation, and fails another of its firewall calls each time. The operation must report the
// failure, after which check runs. In the last round no call fails, and the operation must be quiet.
func failEachCall(t *testing.T, lab *protocol.Lab, operation func() protocol.Diagnostics, check func(said protocol.Diagnostics)) {
	t.Helper()
	for fault := failing("", ".*/firewall/.*"); !t.Failed(); fault.Skip++ {
		lab.NextRun(t)
		id, err := lab.Faults().Add(fault)
		protocol.Must(t, err)
		said := operation()
		hits := lab.Faults().Hits(id)
		lab.Faults().Remove(id)
		if hits == 0 {
			if fault.Skip == 0 || len(said) != 0 {
				t.Errorf("want some calls and no diagnostics, got %d calls and: %s", fault.Skip, said)
			}
			return
		}
		if len(said) != 1 || !said.Contains(outOfOrder) {
			t.Errorf("want only the failure of call %d, got: %s", fault.Skip+1, said)
		}
		check(said)
	}
}

// wantNoWriteWhicheverReadFails repeats an apply that must be refused, and fails another of its reads each time.
// In the last round no read fails, and the error must name the reason.
func wantNoWriteWhicheverReadFails(t *testing.T, lab *protocol.Lab, plan *protocol.Plan, reason string) {
	t.Helper()
	before := lab.Counters().Snapshot()
	for fault := failing(http.MethodGet, ".*"); ; fault.Skip++ {
		lab.NextRun(t)
		id, err := lab.Faults().Add(fault)
		protocol.Must(t, err)
		said := plan.Apply(t).Errors()
		hits := lab.Faults().Hits(id)
		lab.Faults().Remove(id)
		if writes := mutations(lab.Counters().Snapshot().Sub(before).Requests); writes > 0 || len(said) == 0 {
			t.Fatalf("want an error and no writes if read %d fails, got %d writes and: %s", fault.Skip+1, writes, said)
		}
		if hits == 0 {
			said.WantContains(t, reason)
			return
		}
	}
}

// contentOf describes all that the firewall of a guest or the cluster contains.
func contentOf(t *testing.T, lab *protocol.Lab, path string) string {
	t.Helper()
	lists := []string{"/aliases", "/ipset"}
	for _, set := range namesOf(t, lab.Hand, path+"/ipset", "name") {
		lists = append(lists, "/ipset/"+set)
	}
	var lines []string
	for _, list := range lists {
		var entries []struct {
			Name, CIDR, Comment string
			NoMatch             int
		}
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, path+list, nil, &entries))
		for _, each := range entries {
			lines = append(lines, fmt.Sprint(list, each))
		}
	}
	return fmt.Sprint(optionsOf(t, lab.Hand, path), rulesOf(t, lab.Hand, path), sorted(lines))
}

// applied returns a new firewall resource.
func applied(t *testing.T, lab *protocol.Lab, config object) *protocol.Resource {
	t.Helper()
	wall := lab.Manage(t, "proxmox_firewall")
	mustApply(t, wall, config)
	lab.NextRun(t)
	return wall
}

func mustPlan(t *testing.T, r *protocol.Resource, config object) *protocol.Plan {
	t.Helper()
	plan, said := r.Plan(t, config)
	if plan == nil {
		t.Fatal(said)
	}
	return plan
}

func webGroup(attributes object) object { return shares(object{"security_group": "web"}, attributes) }

func wantGroups(t *testing.T, lab *protocol.Lab, want ...string) {
	t.Helper()
	if got := namesOf(t, lab.Hand, clusterFirewall+"/groups", "group"); !slices.Equal(got, want) {
		t.Errorf("the security groups are %v, want %v", got, want)
	}
}

func TestUpdateIsRolledBackWhicheverCallFails(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	wall := applied(t, lab, of(20000, object{
		"options":  object{"enabled": true, "policy_in": "DROP", "radv": true},
		"rules":    []any{port("22", nil), port("80", nil)},
		"ip_sets":  object{"admins": []any{"10.0.0.1", "10.0.0.2"}},
		"aliases":  object{"lan": "10.1.0.0/16"},
		"comments": object{"+admins": "before", "+admins/10.0.0.2": "leaves with its member"},
	}))
	after := of(20000, object{
		"options":  object{"enabled": true, "policy_in": "REJECT", "ip_filter": true},
		"rules":    []any{port("22,23", nil)},
		"ip_sets":  object{"admins": []any{"!10.0.0.1"}},
		"aliases":  object{"lan": "10.2.0.0/16", "fresh": "10.0.0.5"},
		"comments": object{"+admins": "after"},
	})
	before, plan := contentOf(t, lab, at(20000)), mustPlan(t, wall, after)
	failEachCall(t, lab, func() protocol.Diagnostics { return plan.Apply(t) }, func(said protocol.Diagnostics) {
		said.Errors().Single(t, "update the firewall of vm/20000")
		if now := contentOf(t, lab, at(20000)); now != before {
			t.Errorf("the firewall is\n%s\nwant\n%s\nafter: %s", now, before, said)
		}
	})
	wantEmpty(t, lab, wall, after)
}

func TestLockoutIsPreventedWhicheverReadFails(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	disabled := ofCluster(object{"options": object{"enabled": false, "policy_in": "DROP"}})
	enabled := disabled.With(t, "options.enabled", true)
	wantNoWriteWhicheverReadFails(t, lab, mustPlan(t, lab.Manage(t, "proxmox_firewall"), enabled), "would lock the provider out")
	wantNoWriteWhicheverReadFails(t, lab, mustPlan(t, applied(t, lab, disabled), enabled), "would lock the provider out")
}

func TestLockoutSinceThePlanIsPreventedWhicheverReadFails(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	disabled := ofCluster(object{
		"options": object{"enabled": false, "policy_in": "DROP"},
		"rules":   []any{port("8006", nil), port("22", nil)},
	})
	plan := mustPlan(t, applied(t, lab, disabled), disabled.With(t, "options.enabled", true))
	byHand(t, lab.Hand, http.MethodDelete, clusterFirewall+"/rules/0", nil)
	wantNoWriteWhicheverReadFails(t, lab, plan, "would lock the provider out")
}

func TestNewOwnerOfAVMIDKeepsItsFirewallWhicheverReadFails(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	config := of(20000, object{"rules": []any{port("22", nil)}})
	plan := mustPlan(t, applied(t, lab, config), config.With(t, "rules", []any{port("80", nil)}))
	protocol.Must(t, lab.Hand.Destroy(t.Context(), 20000))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 20000, byhand.Params{"name": "theirs"}))
	wantNoWriteWhicheverReadFails(t, lab, plan, "marker")
}

func TestGroupStaysWhicheverCallFails(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	empty := webGroup(object{"rules": []any{}})
	group := applied(t, lab, empty)
	plan := mustPlan(t, group, webGroup(object{"comment": "public", "rules": []any{port("80", nil)}}))
	failEachCall(t, lab, func() protocol.Diagnostics { return plan.Apply(t) }, func(said protocol.Diagnostics) {
		said.Errors().Single(t, "update the firewall of security_group/web")
		wantEmpty(t, lab, group, empty)
	})

	apply(t, group, empty)
	destroy := func() protocol.Diagnostics {
		attempt := *group // If a possible user cannot be read, the group leaves the state with a warning.
		return attempt.Apply(t, nil)
	}
	failEachCall(t, lab, destroy, func(protocol.Diagnostics) { wantGroups(t, lab, "web") })
	wantGroups(t, lab)
}

func TestNameStaysWhicheverCallOfItsDestroyFails(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	empty := contentOf(t, lab, clusterFirewall)
	for _, names := range []object{{"ip_sets": object{"blocked": []any{"10.0.0.1"}}}, {"aliases": object{"lan": "10.0.0.0/8"}}} {
		wall := applied(t, lab, ofCluster(names))
		destroy := func() protocol.Diagnostics {
			attempt := *wall
			return attempt.Apply(t, nil)
		}
		failEachCall(t, lab, destroy, func(protocol.Diagnostics) { wantEmpty(t, lab, wall, ofCluster(names)) })
		if left := contentOf(t, lab, clusterFirewall); left != empty {
			t.Errorf("the destroy has left %s", left)
		}
	}
}

func TestImportFailsWhicheverCallFails(t *testing.T) {
	t.Parallel()
	lab := withPendingVNet(t)
	applySDN.Send(t, lab)
	applied(t, lab, office("10.0.0.0/8"))
	applied(t, lab, webGroup(nil))
	for _, id := range []string{"cluster", "security_group/web", "vnet/web"} {
		importIt := func() protocol.Diagnostics {
			_, said := lab.Import(t, "proxmox_firewall", id, nil)
			return said
		}
		failEachCall(t, lab, importIt, func(said protocol.Diagnostics) { said.Errors().Single(t, id) })
	}
}

func TestUnreadableNamesAreNotCalledMissing(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	applied(t, lab, office("10.0.0.0/8"))
	config := of(20000, object{"rules": []any{drops("lan")}})
	wall := applied(t, lab, config.With(t, "aliases", object{"lan": "10.1.0.0/16"}))

	fault := failing(http.MethodGet, ".*/firewall/refs")
	fault.Times = -1
	removeFault := lab.InjectFault(t, fault)
	said := wall.Apply(t, config)
	said.Warnings().Single(t, "still exist", outOfOrder)
	said.Errors().Single(t, "update the firewall", outOfOrder)
	removeFault()

	// If the token may not list the names, PVE checks them.
	fault.Status, fault.Text = http.StatusForbidden, "Permission check failed (/, Sys.Audit)"
	lab.InjectFault(t, fault)
	config = config.With(t, "aliases", object{"lan": "10.1.0.0/16"})
	apply(t, wall, config.With(t, "rules", []any{drops("+office")}))
	wantRules(t, lab.Hand, at(20000), "in DROP +office")
}

func TestWriteThatDidNotStartIsRetriedForAWhile(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		createManagedVM(t, lab, 20000, filtered)
		wall, config := lab.Manage(t, "proxmox_firewall"), of(20000, object{"rules": []any{port("22", nil)}})
		locked := pvelab.LockTimeout(http.MethodPost, ".*/firewall/rules", 20000)
		locked.Times = 14
		lab.InjectFault(t, locked)
		wall.Apply(t, config).Errors().Single(t, "got timeout")
		apply(t, wall, config)
		wantRules(t, lab.Hand, at(20000), "in ACCEPT tcp 22")

		lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: ".*/firewall/rules/0", Status: 595, Text: "Connection refused"})
		apply(t, wall, nil)
		wantRules(t, lab.Hand, at(20000))
	})
}

func TestWriteThatTimesOutIsRolledBack(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		createManagedVM(t, lab, 20000, filtered)
		lab.Reconfigure(t, object{"timeouts": object{"create": protocol.ShortTimeout}})
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: ".*/firewall/rules", Hold: true})
		said := lab.Manage(t, "proxmox_firewall").Apply(t, of(20000, object{"rules": []any{port("22", nil)}}))
		said.Single(t, "create the firewall")
		wantRules(t, lab.Hand, at(20000))
	})
}

func TestGroupThatSomebodyElseCreatedFirstIsNotDeleted(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	lab.InjectFault(t, pvelab.Fault{
		Method: http.MethodPost, Path: clusterFirewall + "/groups", After: true,
		Status: http.StatusInternalServerError, Text: "Security group 'web' already exists",
	})
	apply(t, applied(t, lab, webGroup(nil)), nil)
	wantGroups(t, lab, "web")
}
