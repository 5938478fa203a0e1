package firewall_test

import (
	"maps"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	wouldDelete   = "Existing firewall entries would be deleted"
	existsAlready = "Configured firewall rules already exist"
	deletesAnyway = "Existing firewall entries are deleted by this apply"
)

func clusterWith(attributes ...object) object {
	config := shares(object{"cluster": true}, nil)
	for _, each := range attributes {
		maps.Copy(config, each)
	}
	return config
}

func addRuleByHand(t *testing.T, lab *protocol.Lab, firewall, ports string) {
	t.Helper()
	byHand(t, lab.Hand, http.MethodPost, firewall+"/rules", byhand.Params{"type": "in", "action": "ACCEPT", "proto": "tcp", "dport": ports, "enable": 1})
}

func rulesFor(ports ...string) object {
	var rules []any
	for _, each := range ports {
		rules = append(rules, port(each, nil))
	}
	return object{"rules": rules}
}

func TestEachWayOutOfARefusedTakeover(t *testing.T) {
	t.Parallel()
	for name, way := range map[string]struct {
		change object
		want   []string
	}{
		"configure": {rulesFor("9100", "22"), []string{"in ACCEPT tcp 9100", "in ACCEPT tcp 22"}},
		"remove":    {rulesFor("80"), []string{"in ACCEPT tcp 80", "in ACCEPT tcp 9100", "in ACCEPT tcp 22"}},
		"delete":    {nil, []string{"in ACCEPT tcp 9100", "in ACCEPT tcp 22"}},
		"tagged":    {object{"ownership": "tagged", "tag": "mine"}, []string{"in ACCEPT tcp 9100 # [terraform:mine]", "in ACCEPT tcp 9100", "in ACCEPT tcp 22"}},
		"exclusive": {object{"ownership": "exclusive"}, []string{"in ACCEPT tcp 9100"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t)
			addRuleByHand(t, lab, clusterFirewall, "22")
			addRuleByHand(t, lab, clusterFirewall, "9100")
			firewall := lab.Manage(t, "proxmox_firewall")
			_, diagnostics := firewall.Plan(t, clusterWith(rulesFor("9100")))
			diagnostics.Errors().Single(t, existsAlready, "port 9100", `ownership = "tagged"`, `ownership = "exclusive"`)
			lab.NextRun(t)
			if name == "delete" {
				byHand(t, lab.Hand, http.MethodDelete, clusterFirewall+"/rules/0", nil)
			}
			config := clusterWith(rulesFor("9100"), way.change)
			if diagnostics = firewall.Apply(t, config); len(diagnostics.Errors()) > 0 {
				t.Fatal(diagnostics)
			}
			if name == "exclusive" {
				diagnostics.WantContains(t, deletesAnyway, "port 22")
			}
			wantRules(t, lab.Hand, clusterFirewall, way.want...)
			wantEmpty(t, lab, firewall, config)
		})
	}
}

func TestTakeoverOfNamesIsRefusedUnlessExclusive(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	byHand(t, lab.Hand, http.MethodPost, clusterFirewall+"/ipset", byhand.Params{"name": "blocked"})
	byHand(t, lab.Hand, http.MethodPost, clusterFirewall+"/ipset/blocked", byhand.Params{"cidr": "192.0.2.1"})
	byHand(t, lab.Hand, http.MethodPost, clusterFirewall+"/aliases", byhand.Params{"name": "Office", "cidr": "192.0.2.2"})
	set, alias := object{"ip_sets": object{"blocked": []any{"192.0.2.9"}}}, object{"aliases": object{"office": "192.0.2.8"}}
	firewall := lab.Manage(t, "proxmox_firewall")
	wantRefused(t, lab, firewall, clusterWith(set), wouldDelete, "192.0.2.1 in IP set blocked")
	wantRefused(t, lab, firewall, clusterWith(alias, object{"ownership": "tagged", "tag": "mine"}), wouldDelete, "192.0.2.2 of alias office")

	apply(t, firewall, clusterWith(object{"aliases": object{"other": "192.0.2.3"}}))
	addRuleByHand(t, lab, clusterFirewall, "22")
	lab.NextRun(t)
	wantRefused(t, lab, firewall, clusterWith(set, alias, rulesFor("80")), wouldDelete, "2 entries")

	config := clusterWith(set, alias, object{"ownership": "exclusive"})
	firewall.Apply(t, config).Warnings().WantContains(t, deletesAnyway)
	wantRules(t, lab.Hand, clusterFirewall, "in ACCEPT tcp 22")
	wantEmpty(t, lab, firewall, config)
}

func TestTakeoverWithUnknownValues(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	addRuleByHand(t, lab, clusterFirewall, "22")
	for name, change := range map[string]object{
		"scope":                     {"scope": protocol.Unknown},
		"ownership":                 {"ownership": protocol.Unknown},
		"rules":                     {"rules": protocol.Unknown},
		"a rule":                    {"rules": []any{protocol.Unknown}},
		"a port":                    {"rules": []any{port("", object{"destination_port": protocol.Unknown})}},
		"the source of another one": {"rules": []any{port("80", object{"source": protocol.Unknown})}},
	} {
		if plan, diagnostics := lab.Manage(t, "proxmox_firewall").Plan(t, clusterWith(rulesFor("80"), change)); plan == nil {
			t.Errorf("with unknown %s: got %s, want a plan", name, diagnostics)
		}
	}
}

func TestRulesThatThePlanDidNotFindAreKept(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	firewall := lab.Manage(t, "proxmox_firewall")
	saved := firewall.Save(t, protocol.Step{Config: clusterWith(rulesFor("80"))})
	addRuleByHand(t, lab, clusterFirewall, "22")
	addRuleByHand(t, lab, clusterFirewall, "80")
	lab.Restart(t)
	saved.Apply(t).Errors().Single(t, existsAlready)

	lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: clusterFirewall + "/rules", Status: http.StatusInternalServerError, Text: "no response", Times: 1})
	plan, diagnostics := firewall.Plan(t, clusterWith(rulesFor("80")))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	plan.Apply(t).Errors().Single(t, existsAlready)
	wantRules(t, lab.Hand, clusterFirewall, "in ACCEPT tcp 80", "in ACCEPT tcp 22")
}

func TestRepeatedCreateAcceptsWhatAKillLeft(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	addRuleByHand(t, lab, clusterFirewall, "443")
	byHand(t, lab.Hand, http.MethodPost, clusterFirewall+"/rules", byhand.Params{"type": "in", "action": "ACCEPT", "proto": "tcp", "dport": "80", "enable": 0})
	firewall, config := lab.Manage(t, "proxmox_firewall"), clusterWith(rulesFor("22", "443", "80"))
	if diagnostics := firewall.Apply(t, config); len(diagnostics.Errors()) > 0 {
		t.Fatal(diagnostics)
	}
	wantEmpty(t, lab, firewall, config)
}

func TestInheritedRulesAreNoTakeover(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ isSameRun, hasOwnRule bool }{
		"the guest's run": {isSameRun: true}, "after a kill": {}, "with a rule added by hand": {hasOwnRule: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t)
			addRuleByHand(t, lab, "/nodes/pve1/qemu/9000/firewall", "22")
			clone := object{"name": "web", "vmid": 20000, "node": "pve1", "template": 9000, "power": "stopped"}
			if diagnostics := lab.Manage(t, "proxmox_vm").Apply(t, clone); len(diagnostics.Errors()) > 0 {
				t.Fatal(diagnostics)
			}
			const ofClone = "/nodes/pve1/qemu/20000/firewall"
			wantRules(t, lab.Hand, ofClone, "in ACCEPT tcp 22")
			firewall, config := lab.Manage(t, "proxmox_firewall"), of(20000, rulesFor("80"))
			switch {
			case test.isSameRun:
				apply(t, firewall, config)
			case test.hasOwnRule:
				addRuleByHand(t, lab, ofClone, "23")
				lab.Restart(t)
				apply(t, firewall, config)
				wantRules(t, lab.Hand, ofClone, "in ACCEPT tcp 80", "in ACCEPT tcp 23", "in ACCEPT tcp 22")
				return
			default:
				lab.Restart(t)
				firewall.Apply(t, config).WantContains(t, deletesAnyway)
			}
			wantRules(t, lab.Hand, ofClone, "in ACCEPT tcp 80")
		})
	}
}

func TestReplacementOfAGroupInUseMayChangeItsRules(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	scope := object{"security_group": "web"}
	group := lab.Manage(t, "proxmox_firewall")
	apply(t, group, shares(scope, rulesFor("80")))
	byHand(t, lab.Hand, http.MethodPost, clusterFirewall+"/rules", byhand.Params{"type": "group", "action": "web"})
	lab.NextRun(t)
	config := shares(scope, rulesFor("443"))
	group.Run(t, protocol.Step{Config: config, Replace: true})
	wantEmpty(t, lab, group, config)
}
