package vm

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// leaveOpen tells what becomes of the old disks after a rebuild has failed in a phase, and was not aborted.
func (r *reinstallWork) leaveOpen(failed guestapply.Phase) {
	switch rebuild := r.Decided.Rebuild; {
	case failed != guestapply.Starting && failed != guestapply.Proving:
	case rebuild.Restores():
		r.Diags.AddWarning("The VM's restore is unfinished",
			fmt.Sprintf("No old disk of VM %d was deleted. Apply again to finish the restore. ", r.Guest.VMID)+
				"To get the VM back as it was, give restore_from and restore_trigger their former values, or remove them, and apply.")
	case rebuild.Returns(), r.isPastReturn():
		r.Diags.AddWarning("The VM's replaced disks are kept as unused disks",
			fmt.Sprintf("The replaced disks of VM %d are kept as unused disks. They are deleted once a later apply finishes the reinstall.", r.Guest.VMID))
	default:
		summary, detail := describeKeptDisks(r.Guest.VMID, r.Latest)
		r.Diags.AddWarning(summary, detail)
	}
}

// isPastReturn reports whether the record no longer names the slots of the old disks.
func (r *reinstallWork) isPastReturn() bool {
	begun, isResumed := vmreinstall.SwapOf(r.found)
	if r.Latest != nil {
		begun, isResumed = vmreinstall.SwapOf(r.Latest)
	}
	return isResumed && begun.From == ""
}

// describeKeptDisks tells what becomes of the old disks of a VM that is not ready. config may be nil.
func describeKeptDisks(vmid int, config *guestconfig.Config) (summary, detail string) {
	summary = "The VM's old disks are kept as unused disks"
	detail = fmt.Sprintf("The old disks of VM %d are kept as unused disks. To get them back, revert the configuration and apply. ", vmid)
	if config != nil {
		swap, _ := vmreinstall.SwapOf(config)
		if lacking := swap.WithoutFingerprint(config); len(lacking) > 0 {
			return summary + ", and may have to be deleted by hand", detail + "The provider could not take the fingerprint of " + strings.Join(lacking, ", ") +
				", as of a full volume on Ceph RBD, or without Datastore.Audit. An apply that finishes the reinstall does not delete such a disk."
		}
	}
	return summary, detail + "They are deleted once a later apply finishes the reinstall."
}

// warnOfKeptByRollback names the disks that a finished rollback has left unused. before precedes the rollback.
func (r *reinstallWork) warnOfKeptByRollback(before *guestconfig.Config) {
	swap, _ := vmreinstall.SwapOf(before)
	kept := slices.DeleteFunc(swap.Irreplaceable(before), func(volid string) bool { return len(lifecycle.UnusedSlotsOf(volid)(r.Latest)) == 0 })
	if len(kept) > 0 {
		r.Diags.AddWarning("The rollback has kept disks that the reinstall did not create",
			fmt.Sprintf("VM %d has %s as unused disks. In Proxmox VE, attach one if you need its data, and otherwise remove it.", r.Guest.VMID, strings.Join(kept, ", ")))
	}
}
