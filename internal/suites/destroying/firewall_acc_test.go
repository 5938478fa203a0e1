package destroying

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

func TestAccReplacementWarnsOnlyOfAFirewallThatIsNotRestored(t *testing.T) {
	t.Parallel()
	const (
		vm        = "name = \"db\"\ntemplate = 9000"
		container = `hostname = "db"
  template    = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
  root_volume = { storage = "local-lvm", size_gib = 1 }`
	)
	rule := byhand.Params{"type": "in", "action": "DROP"}
	for name, each := range map[string]struct {
		kind, guest, firewall string
		// An operator makes this call, whose effect is lost.
		method, path string
		params       byhand.Params
	}{
		"automatic VMID":       {kind: "vm", guest: vm},
		"fixed VMID":           {kind: "vm", guest: vm + "\nvmid = VMID"},
		"container":            {kind: "container", guest: container},
		"unmanaged option":     {"vm", vm, "", http.MethodPut, "options", byhand.Params{"policy_out": "DROP"}},
		"rule without the tag": {"vm", vm, "ownership = \"tagged\"\ntag = \"ours\"", http.MethodPost, "rules", rule},
		"unmanaged firewall":   {"vm", vm, "count = 0", http.MethodPost, "rules", rule},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := acctest.OnlyLab(t, "It leaves a guest.")
			want := min(1, len(each.params)) // A real loss is also shown by another firewall.
			workspace := asPlugin(t, target, strings.ReplaceAll(fmt.Sprintf(`
resource "proxmox_%[1]s" "db" {
  %[2]s
  node    = "pve1"
  power   = "stopped"
  network = { net0 = { bridge = "vmbr0", firewall = true } }
}
resource "proxmox_firewall" "db" {
  %[3]s
  scope   = { %[1]s = proxmox_%[1]s.db.vmid }
  options = { enabled = true }
  rules   = [{ direction = "in", action = "ACCEPT", macro = "SSH" }]
}
resource "proxmox_firewall" "other" {
  count      = %[4]d
  foreign    = true
  scope      = { security_group = "other${count.index}" }
  rules      = []
  depends_on = [proxmox_%[1]s.db]
}`, each.kind, each.guest, each.firewall, want), "VMID", fmt.Sprint(target.First)))
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			address := "proxmox_" + each.kind + ".db"
			if each.path != "" {
				path := fmt.Sprintf("/nodes/pve1/qemu/%v/firewall/%s", acctest.Resource(t, workspace, address).Values["vmid"], each.path)
				acctest.Must(t, target.Hand.Call(t.Context(), each.method, path, each.params, nil))
			}
			for _, command := range []string{"plan", "apply -auto-approve"} {
				output := acctest.MustRun(t, workspace, strings.Fields(command+" -json -replace="+address)...)
				if strings.Count(output, "Warning: A replaced guest may lose its firewall") != want {
					t.Errorf("%s: want the warning %d times:\n%s", command, want, output)
				}
			}
			acctest.EmptyPlan(t, workspace)
		})
	}
}
