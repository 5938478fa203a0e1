package firewall_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// TestAccFirewall_ignoreChanges changes the policy while others add to the ignored rules and IP sets.
func TestAccFirewall_ignoreChanges(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	vmid, workspace := guest(t, target, filtered), target.Workspace(t)
	at := firewallPath(target, vmid)
	applyPolicy := func(policy string) {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_firewall" "test" {
  scope   = { vm = %d }
  options = { enabled = true, policy_in = %q }
  rules   = [{ direction = "in", action = "ACCEPT", macro = "HTTPS" }]
  ip_sets = { blocked = ["10.0.9.1"] }
  lifecycle { ignore_changes = [rules, ip_sets] }
}`, vmid, policy)))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
	}
	applyPolicy("DROP")
	byHand(t, target.Hand, http.MethodPost, at+"/rules", byhand.Params{"type": "in", "action": "DROP", "enable": 1, "source": "+blocked"})
	byHand(t, target.Hand, http.MethodPost, at+"/ipset/blocked", byhand.Params{"cidr": "10.0.9.2"})
	applyPolicy("REJECT")
	wantRules(t, target.Hand, at, "in DROP +blocked", "in ACCEPT HTTPS")
	wantOptions(t, target.Hand, at, map[string]string{"enable": "1", "policy_in": "REJECT"})
	if members := namesOf(t, target.Hand, at+"/ipset/blocked", "cidr"); !slices.Equal(members, []string{"10.0.9.1", "10.0.9.2"}) {
		t.Errorf("the members are %v", members)
	}
	acctest.EmptyPlan(t, workspace)
}
