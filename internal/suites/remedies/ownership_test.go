package remedies

import (
	"net/http"
	"strings"
	"testing"
)

func TestProviderBlock(t *testing.T) {
	t.Parallel()
	noNode, placed := provide("defaults", nil), either(set("node", "pve1"), provide("defaults.node", "pve1"))
	widened := provide("vmid_range.last", 20099)
	follow(t, volume, []remedy{
		{"Set node to the node of the VM", noNode, placed},
	})
	follow(t, container, []remedy{
		{"needs a node to be created on", noNode, placed},
	})
	follow(t, vm, []remedy{
		{"widen it again", do(apply, provide("vmid_range.first", 20050), set("on_boot", true)), either(widened, loseState)},
		{"Add these lines to the provider block", provide("vmid_range", nil), either(widened)},
		{"Raise vmid_range.last", do(provide("vmid_range.last", 20000), beside(container)), either(widened)},
		{
			"pveum pool delete",
			do(post("/pools", params{"poolid": "ours"}), post("/pools", params{"poolid": "ours/id-20099"}), provide("defaults.pool", "ours")),
			either(inPVE(http.MethodDelete, "/pools", params{"poolid": "ours/id-20099"})),
		},
		{"or the provider's defaults.bridge", set("network.net1", object{}), either(set("network.net1.bridge", "vmbr0"), provide("defaults.bridge", "vmbr0"))},
	})
}

func TestIdentities(t *testing.T) {
	t.Parallel()
	story(t, vm, apply, importIsTold("web", "node/vmid such as"), imports("pve1/20000"), ends)
	story(t, vm, unmanagedVM(params{"vmid": 20099, "name": "web", "scsi0": "local-zfs:1"}), post("/nodes/pve1/qemu/20099/template", nil), importIsTold("adopt:20099", "take its VMID out of"),
		provide("vmid_range.last", 20098, "template_range", object{"first": 20099, "last": 20099}), turnsTo(template), imports("adopt:20099"), ends)
	story(t, vm, apply, loseState, apply, later, func(u *user) {
		u.lab.Restart(u.t)
		u.lab.WantDataSourceError(u.t, "proxmox_vm", object{"name": "web"}, "Set vmid instead of name")
		_, said := u.lab.ReadDataSource(u.t, "proxmox_vm", object{"vmid": 20001})
		u.must(said)
	})
	story(t, template, apply, configured(params{"template": 0}), remove, isTold("terraform state rm"), turnsTo(template), ends)
	addsLine := func(u *user) {
		_, rest, _ := strings.Cut(u.plan().Planning.String(), "add the line")
		line, _, _ := strings.Cut(rest, "to its notes")
		configured(params{"description": strings.TrimSpace(line)})(u)
	}
	follow(t, container, []remedy{
		{"no network device by which to recognize it", do(omit("network"), apply, unmarked), either(addsLine, loseState)},
	})
	follow(t, subject{"proxmox_snapshot", vm.path, object{"vmid": 20000, "name": "before"}}, []remedy{
		{"import it with the id adopt:20000", unmanagedVM(params{"vmid": 20000, "name": "web", "scsi0": "local-zfs:1"}), either(beside(vm, imports("adopt:20000")))},
		{"Check its VMID", do(), either(beside(vm, set("storage", "local-zfs")))},
	})
	story(t, vm, set("storage", "local-zfs"), apply, set("on_boot", true), func(u *user) {
		saved := u.plan()
		unmarked(u)
		u.finish(saved).WantContains(u.t, "in the guest's own resource")
	}, set("restore_marker", true), ends)
}
