package provider

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// withAndWithout runs a test in a module with the blocks of always, and again with those of related too. The
// test's diagnostics must be one warning with the words both times, because the files silence nothing.
func withAndWithout(t *testing.T, always, related string, test func(*testing.T, *protocol.Lab) protocol.Diagnostics, words ...string) {
	t.Helper()
	for _, more := range []string{"", related} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			p := &proxmoxProvider{version: "test", env: environment(nil).get}
			serveIn(t.Context(), moduleWith(t, always+"\n"+more), p)
			block := protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "defaults": protocol.Object{"node": "pve1"}}
			test(t, protocol.NewLab(t, p, "full", block)).Single(t, append(words, "WARNING")...)
		})
	}
}

func createdIn(t *testing.T, lab *protocol.Lab, resourceType string, config protocol.Object) *protocol.Resource {
	t.Helper()
	r := lab.Manage(t, resourceType)
	if failed := r.Run(t, protocol.Step{Config: config}).Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	lab.NextRun(t)
	return r
}

func TestReplacementWarnsOfWhatATargetMayLeaveOut(t *testing.T) {
	t.Parallel()
	withAndWithout(t, `resource "proxmox_vm" "web" { name = "web" }`, `
resource "proxmox_firewall" "web" {
  scope = { vm = proxmox_vm.web.vmid }
  rules = []
}
resource "proxmox_acl" "web" {
  path      = "/vms/${proxmox_vm.web.vmid}"
  role      = "PVEAuditor"
  principal = "terraform@pve"
}
resource "proxmox_backup_job" "web" {
  id     = "nightly"
  guests = [proxmox_vm.web.vmid]
}`, func(t *testing.T, lab *protocol.Lab) protocol.Diagnostics {
		config := protocol.Object{"name": "web", "template": 9000, "power": "stopped"}
		vm := createdIn(t, lab, "proxmox_vm", config)
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/firewall/rules", byhand.Params{"type": "in", "action": "DROP"}, nil))
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/access/acl", byhand.Params{"path": "/vms/20000", "roles": "PVEAuditor", "users": "terraform@pve"}, nil))
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/backup", byhand.Params{"id": "nightly", "schedule": "daily", "vmid": 20000, "storage": "local"}, nil))
		return vm.Save(t, protocol.Step{Config: config.With(t, "template", 9001).With(t, "replace", "auto")}).Planning
	}, "may lose its firewall and its ACL entries and its place in backup jobs")
}

func TestFirewallWhoseOwnerIsForgotten(t *testing.T) {
	t.Parallel()
	removed := "removed {\n  from = proxmox_virtual_environment_firewall_rules.old\n  lifecycle { destroy = false }\n}"
	withAndWithout(t, "", removed, func(t *testing.T, lab *protocol.Lab) protocol.Diagnostics {
		config := protocol.Object{"scope": protocol.Object{"cluster": true}, "foreign": true, "rules": []any{protocol.Object{"direction": "in", "action": "ACCEPT", "macro": "SSH"}}}
		createdIn(t, lab, "proxmox_firewall", config)
		return lab.Manage(t, "proxmox_firewall").Save(t, protocol.Step{Config: config}).Planning
	}, "takes over an existing firewall")
}

func TestMoveOfAGroupWhoseACLEntriesAreImported(t *testing.T) {
	t.Parallel()
	withAndWithout(t, "", "import {\n  to = module.m.proxmox_acl.ops[each.key]\n  id = each.value\n}", func(t *testing.T, lab *protocol.Lab) protocol.Diagnostics {
		_, said := lab.Move(t, "proxmox_virtual_environment_group", "proxmox_group", `{"group_id": "ops", "acl": [{"path": "/", "role_id": "Look"}]}`)
		return said
	}, "are not moved")
}
