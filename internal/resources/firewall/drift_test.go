package firewall_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestRefreshReadsAGroupCommentOnlyIfItIsManaged(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	commented := applied(t, lab, webGroup(object{"comment": "before"}))
	group := applied(t, lab, webGroup(object{"rules": []any{port("80", nil)}}))
	byHand(t, lab.Hand, http.MethodDelete, clusterFirewall+"/groups/web/0", nil)
	byHand(t, lab.Hand, http.MethodPost, clusterFirewall+"/groups", byhand.Params{"group": "web", "rename": "web", "comment": "after"})
	commented.Refresh(t)
	commented.State.Want(t, object{"rules": nil, "comment": "after"})
	group.Refresh(t)
	group.State.Want(t, object{"rules": []any{}, "comment": nil})
}

func TestUpdateRestoresWhatWasDeletedAfterThePlan(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	for name, each := range map[string]struct {
		before    object
		attribute string
		value     any
		deleted   []string
	}{
		"a group":  {webGroup(object{"rules": []any{port("80", nil)}}), "comment", "public", []string{"/groups/web/0", "/groups/web"}},
		"an alias": {ofCluster(object{"aliases": object{"lan": "10.0.0.0/8"}}), "rules", []any{drops("lan")}, []string{"/aliases/lan"}},
	} {
		t.Run(name, func(t *testing.T) {
			wall := applied(t, lab, each.before)
			for _, path := range each.deleted {
				byHand(t, lab.Hand, http.MethodDelete, clusterFirewall+path, nil)
			}
			after := each.before.With(t, each.attribute, each.value)
			apply(t, wall, after)
			wantEmpty(t, lab, wall, after)
		})
	}
}

func TestDestroySkipsNamesThatAreGone(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	wall := applied(t, lab, ofCluster(object{"ip_sets": object{"lan": []any{}}, "aliases": object{"lan": "10.0.0.0/8", "gone": "10.0.0.1"}}))
	byHand(t, lab.Hand, http.MethodDelete, clusterFirewall+"/ipset/lan", nil)
	byHand(t, lab.Hand, http.MethodDelete, clusterFirewall+"/aliases/gone", nil)
	lab.Counters().Reset()
	apply(t, wall, nil)
	if n := mutations(lab.Counters().Snapshot().Requests); n != 1 {
		t.Errorf("the destroy makes %d changes, want one for the alias lan", n)
	}
}

func TestExceptionMadeAfterThePlanIsNotOverwritten(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	wall := applied(t, lab, ofCluster(object{"ip_sets": object{"admins": []any{"10.0.0.1"}}}))
	byHand(t, lab.Hand, http.MethodPut, clusterFirewall+"/ipset/admins/10.0.0.1", byhand.Params{"nomatch": 1})
	after := ofCluster(object{"ip_sets": object{"admins": []any{"10.0.0.1", "10.0.0.2"}}})
	wantRefused(t, lab, wall, after, "changed since the plan", "10.0.0.1 in IP set admins")
}

func TestLockoutByANameThatChangedAfterThePlan(t *testing.T) {
	t.Parallel()
	for path, change := range map[string]byhand.Params{"/aliases/lan": {"cidr": "192.0.2.0/24"}, "/ipset/management/lan": {"nomatch": 1}} {
		lab := newLab(t)
		config := ofCluster(object{"aliases": object{"lan": "127.0.0.0/8"}, "ip_sets": object{"management": []any{"lan"}}})
		wall := applied(t, lab, config)
		byHand(t, lab.Hand, http.MethodPut, clusterFirewall+path, change)
		wantRefused(t, lab, wall, config.With(t, "options", object{"enabled": true}), "would lock the provider out")
	}
}

func TestEmptyListTakesOverTheRules(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	wall := applied(t, lab, ofCluster(nil))
	byHand(t, lab.Hand, http.MethodPost, clusterFirewall+"/rules", byhand.Params{"type": "in", "action": "DROP"})
	wall.Apply(t, ofCluster(object{"rules": []any{}, "ownership": "exclusive"})).Single(t, deletesAnyway, "in DROP")
	wantRules(t, lab.Hand, clusterFirewall)
}

func TestRuleThatWasTaggedManuallyCanBeDestroyed(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	wall := applied(t, lab, ofCluster(object{"rules": []any{}, "ownership": "tagged", "tag": "mine"}))
	byHand(t, lab.Hand, http.MethodPost, clusterFirewall+"/rules", byhand.Params{"type": "in", "action": "DROP", "comment": "two spaces  [terraform:mine]"})
	wall.Refresh(t)
	apply(t, wall, nil)
	wantRules(t, lab.Hand, clusterFirewall)
}

func TestUpdateKeepsImportedCommentsAndSourceFilters(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	for id, each := range map[string]struct{ existing, configured object }{
		"security_group/web": {webGroup(object{"comment": "public"}), webGroup(nil)},
		"vm/20000": {
			of(20000, object{"spoof_protection": object{"net0": []any{"10.0.0.1"}}, "comments": object{"+ipfilter-net0": "assigned"}}),
			of(20000, nil),
		},
	} {
		witness := applied(t, lab, each.existing)
		wall, said := lab.Import(t, "proxmox_firewall", id, nil)
		if wall == nil {
			t.Fatal(said)
		}
		config := each.configured.With(t, "rules", []any{port("80", nil)})
		apply(t, wall, config)
		wantEmpty(t, lab, wall, config)
		wantEmpty(t, lab, witness, each.existing)
	}
}

func TestGroupIsNotDeletedByAResourceThatJoinedIt(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	tagged := func(tag string) object { return webGroup(object{"ownership": "tagged", "tag": tag, "rules": []any{}}) }
	owner := applied(t, lab, tagged("one"))
	wantEmpty(t, lab, owner, tagged("one"))
	apply(t, applied(t, lab, tagged("two")), nil)
	wantGroups(t, lab, "web")
	apply(t, owner, nil)
	wantGroups(t, lab)
}

func TestGuestThatIsNotReplacedAfterAllGetsAnOrdinaryUpdate(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	vm := lab.Manage(t, "proxmox_vm")
	mustApply(t, vm, fixedVM(nil))
	wall := applied(t, lab, of(20000, object{"options": object{"radv": true}}))
	if saved := vm.Save(t, protocol.Step{Config: fixedVM(nil), Replace: true}); saved.Verb != protocol.Replace {
		t.Fatalf("the VM's plan is %s: %s", saved.Verb, saved.Planning)
	}
	mustApply(t, wall, of(20000, object{"options": object{"dhcp": false}}))
	wantOptions(t, lab.Hand, "/nodes/pve1/qemu/20000/firewall", map[string]string{"dhcp": "0"})

	protocol.Must(t, lab.Hand.Destroy(t.Context(), 20000))
	wantRefused(t, lab, wall, of(20000, nil), "update the firewall of vm/20000", "does not exist")
}
