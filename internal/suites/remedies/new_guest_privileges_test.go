package remedies

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// TestPrivilegeIsNeededWhereTheNewGuestWillBe grants VM.Audit on the template, which says nothing about a new guest.
func TestPrivilegeIsNeededWhereTheNewGuestWillBe(t *testing.T) {
	t.Parallel()
	const unread = "VM.Allocate VM.PowerMgmt VM.Config.Options VM.Config.Disk VM.Config.CPU VM.Config.Memory VM.Config.Network VM.Config.HWType VM.GuestAgent.Audit Pool.Audit"
	for kind, config := range map[string]object{
		"proxmox_vm":        {"name": "web", "template": 9000},
		"proxmox_template":  {"name": "base", "disks": object{"scsi0": object{"size_gib": 1}}},
		"proxmox_container": {"hostname": "web", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": object{"size_gib": 1}},
	} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := protocol.NewLabOf(t, pvelab.Options{}, provider.New("test")(), "full", object{
				"vmid_range": object{"first": 20000, "last": 20099}, "template_range": object{"first": 9100, "last": 9199},
				"defaults": object{"node": "pve1", "storage": "local-lvm"},
			})
			grant := func(privileges string, paths ...string) {
				rights := map[string]string{"/": "Sys.Audit SDN.Use Datastore.Audit Datastore.AllocateSpace", "/vms/9000": "VM.Audit VM.Clone"}
				for _, path := range paths {
					rights[path] = privileges
				}
				lab.Restrict(t, rights)
			}
			errorsOf := func(kind string, config object) protocol.Diagnostics {
				return lab.Manage(t, kind).Run(t, protocol.Step{Config: config}).Diagnostics().Errors()
			}
			inPool, connection := config.With(t, "pool", "terraform"), object{"capabilities": []any{"vm.create"}}

			grant(unread, "/pool/terraform")
			errorsOf(kind, inPool).WantContains(t, "These are missing:\n  VM.Audit on /pool/terraform")
			errorsOf("proxmox_connection", connection).WantContains(t, "missing: VM.Audit")

			grant(unread+" VM.Audit", "/vms/20000", "/vms/9100")
			failed := slices.Concat(errorsOf(kind, config), errorsOf("proxmox_connection", connection))

			grant(unread+" VM.Audit", "/pool/terraform")
			errorsOf(kind, config).WantContains(t, "These are missing", "defaults.pool")
			if failed = slices.Concat(failed, errorsOf(kind, inPool), errorsOf("proxmox_connection", connection)); len(failed) != 0 {
				t.Errorf("%s: %s", kind, failed)
			}
		})
	}
}
