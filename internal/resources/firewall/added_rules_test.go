package firewall_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const (
	addedRulesStay = "not in the configuration stay in effect"
	addedHTTP      = "added outside Terraform: rule `in ACCEPT macro HTTP`."
)

func allowing(macros ...string) object {
	rules := []any{}
	for _, macro := range macros {
		rules = append(rules, allow(object{"macro": macro}))
	}
	return ofCluster(object{"rules": rules})
}

// withAddedRule returns a firewall that allows SSH and DNS, and to which an operator has added HTTP.
func withAddedRule(t *testing.T) (*protocol.Lab, *protocol.Resource) {
	t.Helper()
	lab := newLab(t)
	wall := applied(t, lab, allowing("SSH", "DNS"))
	byHand(t, lab.Hand, http.MethodPost, clusterFirewall+"/rules", byhand.Params{"type": "in", "action": "ACCEPT", "macro": "HTTP", "enable": 1})
	wall.Refresh(t) // The rule is in the state before the plan's own refresh.
	return lab, wall
}

// settle runs a configuration quietly, and expects an empty plan after it.
func settle(t *testing.T, wall *protocol.Resource, config object) {
	t.Helper()
	if said := wall.Run(t, protocol.Step{Config: config}).Diagnostics().Without(withoutEffect); len(said) > 0 {
		t.Fatal(said)
	}
	wall.WantSettled(t, protocol.Step{Config: config})
}

func TestAddedRuleStaysUntilTheUserDecides(t *testing.T) {
	t.Parallel()
	lab, wall := withAddedRule(t)
	unedited := allowing("SSH", "DNS")
	withAlias := unedited.With(t, "aliases", object{"lan": "10.0.0.0/8"})
	for _, each := range []struct {
		config object
		verb   protocol.Verb
	}{{unedited, protocol.NoOp}, {withAlias, protocol.Update}, {withAlias, protocol.NoOp}} {
		saved := wall.Run(t, protocol.Step{Config: each.config})
		if saved.Diagnostics().Without(withoutEffect).WantContains(t, addedRulesStay, addedHTTP); saved.Verb != each.verb || len(saved.Diagnostics().Errors()) > 0 {
			t.Errorf("the plan is %s, want %s: %s", saved.Verb, each.verb, saved.Diagnostics())
		}
		wantRules(t, lab.Hand, clusterFirewall, "in ACCEPT HTTP", "in ACCEPT SSH", "in ACCEPT DNS")
	}
	wantRefused(t, lab, wall, allowing("SSH"), addedHTTP, `ownership = "exclusive"`)
	wantRefused(t, lab, wall, unedited.With(t, "ownership", "tagged").With(t, "tag", "mine"), addedHTTP, "deletes the whole list")
	settle(t, wall, allowing("SSH").With(t, "ownership", "exclusive"))
	wantRules(t, lab.Hand, clusterFirewall, "in ACCEPT SSH")
}

func TestAddedRuleIsManagedOnceItIsConfigured(t *testing.T) {
	t.Parallel()
	for _, adopting := range []object{allowing("HTTP", "SSH", "DNS"), allowing("SSH", "HTTP")} {
		lab, wall := withAddedRule(t)
		settle(t, wall, adopting)
		settle(t, wall, allowing("SSH", "DNS"))
		wantRules(t, lab.Hand, clusterFirewall, "in ACCEPT SSH", "in ACCEPT DNS")
	}
}

func TestAddedRuleBlocksNothingOnceItIsDeleted(t *testing.T) {
	t.Parallel()
	lab, wall := withAddedRule(t)
	byHand(t, lab.Hand, http.MethodDelete, clusterFirewall+"/rules/0", nil)
	settle(t, wall, allowing("SSH"))
}

func TestEditedRuleIsReverted(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	wall := applied(t, lab, allowing("SSH", "DNS"))
	byHand(t, lab.Hand, http.MethodPut, clusterFirewall+"/rules/1", byhand.Params{"macro": "HTTP"})
	settle(t, wall, allowing("SSH", "DNS"))
	wantRules(t, lab.Hand, clusterFirewall, "in ACCEPT SSH", "in ACCEPT DNS")
}
