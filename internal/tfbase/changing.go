package tfbase

import "terraform-provider-proxmox/internal/runfacts"

// applying is set once this process is known to apply. Nothing else tells it from a plan.
var applying runfacts.Flag

// RecordChanging records that a plan creates or changes a VM or runs a command in it, and whether it
// may reinstall the VM. The CLI plans and applies a VM before what refers to it, in the same provider process.
func (b *ResourceBase) RecordChanging(vmid int, reinstalls bool) {
	if !b.Ready() {
		return
	}
	b.Data.Facts.UpdateGuest(vmid, func(g *runfacts.Guest) { g.IsChanged, g.MayBeReinstalled = true, g.MayBeReinstalled || reinstalls })
}

// AnnounceApplying records that such a change is applied.
func (b *ResourceBase) AnnounceApplying() { applying.Set(b.Data.Facts) }

// IsChanging reports whether a plan creates or changes a VM, or runs a command in it. It is false
// during the apply.
func (d *ProviderData) IsChanging(vmid int) bool {
	return d.Facts.Guest(vmid).IsChanged && !applying.IsSet(d.Facts)
}

// LosesSystem reports whether this run may replace or reinstall a VM. It makes no API call.
func (d *ProviderData) LosesSystem(vmid int) bool {
	return d.Facts.Guest(vmid).MayBeReinstalled || d.IsReplaced(vmid)
}
