package tfbase

import "terraform-provider-proxmox/internal/runfacts"

// The CLI plans and applies a VM before what refers to it, in the same provider process.
var (
	// changedVM has the VMIDs that a run changes, and reinstalledVM those that it may reinstall.
	changedVM, reinstalledVM runfacts.Set[int]
	// applying is set once this process is known to apply. Nothing else tells it from a plan.
	applying runfacts.Flag
)

// RecordChanging records that a plan creates or changes a VM or runs a command in it, and whether it
// may reinstall the VM.
func (b *ResourceBase) RecordChanging(vmid int, reinstalls bool) {
	if !b.Ready() {
		return
	}
	changedVM.Add(b.Data.Facts, vmid)
	if reinstalls {
		reinstalledVM.Add(b.Data.Facts, vmid)
	}
}

// AnnounceApplying records that such a change is applied.
func (b *ResourceBase) AnnounceApplying() { applying.Set(b.Data.Facts) }

// IsChanging reports whether a plan creates or changes a VM, or runs a command in it. It is false
// during the apply.
func (d *ProviderData) IsChanging(vmid int) bool {
	return changedVM.Has(d.Facts, vmid) && !applying.IsSet(d.Facts)
}

// LosesSystem reports whether this run may replace or reinstall a VM. It makes no API call.
func (d *ProviderData) LosesSystem(vmid int) bool {
	return reinstalledVM.Has(d.Facts, vmid) || d.IsReplaced(vmid)
}
