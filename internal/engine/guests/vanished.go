package guests

import (
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/runfacts"
)

// Vanished has the VMIDs of the guests that this run's refresh has found deleted outside Terraform, and that may have had
// data. The CLI plans such a guest as a new one, without its state.
var Vanished runfacts.Set[int]

func (f *Refresh) recordVanished() {
	hasNeverRun := settings.BookkeepingIn(f.State).IsAsCopied() && !WasSeenUp(f.State)
	if !hasNeverRun && !f.kind.IsTemplate(f.State) {
		Vanished.Add(f.Client.Facts, f.State.VMID())
	}
}
