package volume_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestEvacuatedHolderDoesNotBlockARestrictedToken(t *testing.T) {
	t.Parallel()
	block := object{"vmid_range": object{"first": 20000, "last": 20999}, "defaults": object{"pool": "terraform"}}
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: fast}, provider.New("test")(), "least", block)
	volume, step := lab.Manage(t, "proxmox_volume"), protocol.Step{Config: volumeOn("shared-nfs", object{"node": "pve1"})}
	wantVerb(t, volume, step, protocol.Create)
	evacuate(lab)
	wantVerb(t, volume, step, protocol.NoOp, "is on pve2", "lacks VM.Migrate", `Remove node or set it to "pve2"`)
	step.Config = step.Config.With(t, "name", "renamed")
	wantVerb(t, volume, step, protocol.Update, "is on pve2")
	wantHolder(t, lab, "pve2", "stopped")

	do(t, lab, "PUT", "/access/roles/TerraformGuests", "privs", "VM.Migrate", "append", "1")
	wantVerb(t, volume, step, protocol.Update)
	wantHolder(t, lab, "pve1", "stopped")
}
