package provider

import (
	"os"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

func TestGuestNamesWhatAnotherBlockCreates(t *testing.T) {
	t.Parallel()
	type o = protocol.Object
	plain := o{"name": "web", "template": 9000, "node": "pve1", "power": "stopped"}
	for _, c := range []struct {
		kind       string
		object     o
		attribute  string
		name, typo string
	}{
		{"pool", o{"name": "web"}, "pool", "web", "wbe"},
		{"storage", o{"name": "nas", "content": []any{"images"}, "nfs": o{"server": "192.0.2.1", "export": "/srv/pve"}}, "storage", "nas", "nsa"},
		{"network_interface", o{"node": "pve1", "name": "vmbr9", "bridge": o{}}, `network["net0"].bridge`, "vmbr9", "vmbr8"},
	} {
		t.Run(c.kind, func(t *testing.T) {
			t.Parallel()
			lab := protocol.NewLab(t, New("test")(), "full", o{"vmid_range": o{"first": 20000, "last": 20099}})
			existing, added := lab.Manage(t, "proxmox_vm"), lab.Manage(t, "proxmox_vm")
			existing.Run(t, protocol.Step{Config: plain})
			// plan returns the errors of a command in which another block creates the object.
			plan := func(store notes.Store, vm *protocol.Resource, name string) protocol.Diagnostics {
				lab.Notes = store
				lab.Another(t, New("test")()).Manage(t, "proxmox_"+c.kind).Save(t, protocol.Step{Config: c.object})
				lab.Restart(t)
				return vm.Save(t, protocol.Step{Config: plain.With(t, "template", 9001).With(t, "replace", "auto").With(t, c.attribute, name)}).Planning.Errors()
			}
			usable, unusable := notes.Store{TempDir: t.TempDir(), Command: "plan"}, notes.Store{TempDir: os.DevNull, Command: "plan"}
			for _, failed := range []protocol.Diagnostics{plan(usable, added, c.name), plan(usable, existing, c.name), plan(unusable, added, c.name)} {
				if len(failed) != 0 {
					t.Error(failed)
				}
			}
			plan(usable, added, c.typo).WantContains(t, "There is no", c.typo)
			plan(usable, existing, c.typo).WantContains(t, "There is no", c.typo)
			plan(unusable, existing, c.typo).WantContains(t, "There is no", c.typo)
		})
	}
}
