package firewall_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestRemovalOfARuleFromTheWebInterfaceIsWarnedOf(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	allowing := func(macros ...string) protocol.Step {
		rules := []any{}
		for _, macro := range macros {
			rules = append(rules, object{"direction": "in", "action": "ACCEPT", "macro": macro})
		}
		return protocol.Step{Config: object{"scope": object{"cluster": true}, "foreign": true, "rules": rules}}
	}
	firewall := lab.Manage(t, "proxmox_firewall")
	wantQuiet := func(step protocol.Step) {
		t.Helper()
		if saved := firewall.Run(t, step); len(saved.Diagnostics()) > 0 {
			t.Errorf("want no diagnostics, got: %s", saved.Diagnostics())
		}
	}
	add := func() {
		byHand(t, lab.Hand, http.MethodPost, "/cluster/firewall/rules", byhand.Params{"type": "in", "action": "ACCEPT", "macro": "HTTP", "enable": 1})
	}
	wantQuiet(allowing("SSH", "DNS"))
	add()
	lab.NextRun(t)
	firewall.Refresh(t) // The rule is in the state before the plan's own refresh.
	firewall.Run(t, allowing("SSH")).Planning.Single(t, "1 rule of cluster will be removed: in ACCEPT macro HTTP.", "tagged")

	add()
	wantQuiet(allowing("HTTP", "SSH", "DNS"))
	wantQuiet(allowing("SSH"))
}
