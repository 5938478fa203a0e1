package container_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
)

// TestAccContainer_reinstallKeepsDependants reinstalls a container whose firewall and ACL entry are
// resources: in one apply, and with the provider killed before and after the new container exists.
func TestAccContainer_reinstallKeepsDependants(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	workspace := target.Workspace(t)
	write := func(generation int) {
		acctest.Must(t, workspace.Write(block(target, oldTemplate, fmt.Sprintf(`
  network   = { net0 = { bridge = "vmbr0", firewall = true } }
  stop      = { shutdown_timeout = "0s" }
  reinstall = { trigger = "%d" }`, generation))+`
resource "proxmox_firewall" "app" {
  scope   = { container = proxmox_container.test.vmid }
  options = { enabled = true, policy_in = "DROP" }
  rules   = [{ direction = "in", action = "ACCEPT", macro = "HTTPS" }]
}

resource "proxmox_group" "app" {
  name = "acc-appteam"
}

resource "proxmox_acl" "app" {
  principal = "@${proxmox_group.app.name}"
  role      = "PVEVMUser"
  path      = "/vms/${proxmox_container.test.vmid}"
}
`))
	}
	write(0)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	for i, killedAt := range []string{"", "vzdestroy:FIRST", "vzcreate:FIRST"} {
		write(i + 1)
		if killedAt != "" {
			stopAt(t, target, workspace, ids(target, killedAt), (*cli.Process).Kill)
		}
		acctest.MustRun(t, workspace, "apply", "-auto-approve", "-lock=false")
		var rules, entries []map[string]any
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, fmt.Sprintf("/nodes/%s/lxc/%d/firewall/rules", target.Node, only(t, target)), nil, &rules))
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/access/acl", nil, &entries))
		if len(rules) != 1 || strings.Count(fmt.Sprint(entries), "acc-appteam") != 1 {
			t.Errorf("killed at %q: the rules are %v, the ACL %v, want one rule and one entry for acc-appteam", killedAt, rules, entries)
		}
		acctest.EmptyPlan(t, workspace)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
