package tfbase

import (
	"sync"
	"sync/atomic"

	"terraform-provider-proxmox/internal/runfacts"
)

// vmChanges are the VMs that a run changes, by VMID. The CLI plans and applies a VM before what
// refers to it, in the same provider process.
type vmChanges struct {
	planned, reinstalled sync.Map
	// applying is set once this process is known to apply. Nothing else tells it from a plan.
	applying atomic.Bool
}

// NoteChanging records that a plan creates or changes a VM or runs a command in it, and whether it
// may reinstall the VM.
func (b *ResourceBase) NoteChanging(vmid int, reinstalls bool) {
	if !b.Ready() {
		return
	}
	changes := runfacts.Of[vmChanges](b.Data.Facts)
	changes.planned.Store(vmid, true)
	if reinstalls {
		changes.reinstalled.Store(vmid, true)
	}
}

// NoteApplying records that such a change is applied.
func (b *ResourceBase) NoteApplying() { runfacts.Of[vmChanges](b.Data.Facts).applying.Store(true) }

// IsChanging reports whether a plan creates or changes a VM, or runs a command in it. It is false
// during the apply.
func (d *ProviderData) IsChanging(vmid int) bool {
	changes := runfacts.Of[vmChanges](d.Facts)
	_, planned := changes.planned.Load(vmid)
	return planned && !changes.applying.Load()
}

// LosesSystem reports whether this run may replace or reinstall a VM. It makes no API call.
func (d *ProviderData) LosesSystem(vmid int) bool {
	_, reinstalled := runfacts.Of[vmChanges](d.Facts).reinstalled.Load(vmid)
	return reinstalled || d.isReplaced(vmid)
}
