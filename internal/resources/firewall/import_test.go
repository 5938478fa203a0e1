package firewall_test

import (
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
)

// TestImportKeepsUnconfiguredValues checks that imported values can be turned into a configuration, and stay unchanged
// if they are not configured.
func TestImportKeepsUnconfiguredValues(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	byHand(t, lab.Hand, http.MethodPut, at(20000)+"/options", byhand.Params{"enable": 1, "policy_in": "ACCEPT", "radv": 1})
	byHand(t, lab.Hand, http.MethodPost, at(20000)+"/aliases", byhand.Params{"name": "Lan", "cidr": "10.0.0.1/32"})
	byHand(t, lab.Hand, http.MethodPost, at(20000)+"/ipset", byhand.Params{"name": "admins"})
	byHand(t, lab.Hand, http.MethodPost, at(20000)+"/ipset/admins", byhand.Params{"cidr": "lan"})
	add := func(source string) {
		byHand(t, lab.Hand, http.MethodPost, at(20000)+"/rules", byhand.Params{"type": "in", "action": "DROP", "enable": 1, "log": "nolog", "source": source})
	}
	add("10.0.0.9/32")
	wall, diagnostics := lab.Import(t, "proxmox_firewall", "vm/20000", nil)
	if wall == nil {
		t.Fatal(diagnostics)
	}
	generated := wall.Generated(t)
	generated.Want(t, object{"ownership": nil, "foreign": nil, "comment": nil, "spoof_protection": nil, "aliases": object{"Lan": "10.0.0.1"}})
	generated.At(t, "options").Want(t, object{"enabled": true, "policy_in": "ACCEPT", "radv": true, "dhcp": nil})
	generated["rules"].([]any)[0].(object).Want(t, object{"enabled": nil, "log_level": nil, "source": "10.0.0.9"})
	wantEmpty(t, lab, wall, generated)
	wantEmpty(t, lab, wall, of(20000, nil))

	// An unrelated change leaves imported values and manual additions alone.
	dhcp := func(policy any) object {
		return of(20000, object{"options": object{"dhcp": true, "policy_in": policy}})
	}
	plan, diagnostics := wall.Plan(t, dhcp(nil))
	if plan == nil || !slices.Equal(plan.Changes(t), []string{"options"}) {
		t.Fatalf("%v: %s", plan, diagnostics)
	}
	add("10.0.0.8")
	if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	wantRules(t, lab.Hand, at(20000), "in DROP 10.0.0.8", "in DROP 10.0.0.9/32")
	wantOptions(t, lab.Hand, at(20000), map[string]string{"enable": "1", "policy_in": "ACCEPT", "radv": "1", "dhcp": "1"})
	wantEmpty(t, lab, wall, dhcp(nil))

	// Once a value has been configured, removing it from the configuration resets it.
	apply(t, wall, dhcp("REJECT"))
	apply(t, wall, dhcp(nil))
	wantOptions(t, lab.Hand, at(20000), map[string]string{"enable": "1", "radv": "1", "dhcp": "1"})
	wantEmpty(t, lab, wall, dhcp(nil))
}
