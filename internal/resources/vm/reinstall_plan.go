package vm

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// saveReinstallPrivate saves a [vmmodel.ReinstallPrivate] for the plan, which does not read the VM again. The
// unproven volumes do not count as old disks.
func saveReinstallPrivate(ctx context.Context, to tfbase.PrivateWriter, config *guestconfig.Config, state settings.Document, diags *diag.Diagnostics, unproven ...string) {
	swap, inProgress := vmreinstall.SwapOf(config)
	swap.Forget(config, unproven...)
	if !inProgress && !vmreinstall.HasStaged(config) {
		vmmodel.PrivateReinstall.Drop(ctx, to, diags)
		return
	}
	saved := vmmodel.ReinstallPrivate{Source: swap.Source, Swapped: swap.Swapped(config), Again: swap.Again, Copies: swap.Copies}
	saved.Detached, saved.Stopped, saved.Kept = swap.Detached(config), swap.Stopped, swap.Phase == records.SwapKept
	saved.Replaced, saved.Unused = swap.Originals, map[string]string{}
	saved.Unproven, saved.Irreplaceable, saved.Former, saved.Returned = swap.WithoutFingerprint(config), swap.Irreplaceable(config), swap.FormerSources(vmmodel.SourceDigest(state)), swap.Returned
	for _, slot := range lifecycle.UnusedSlotsOf(saved.Detached...)(config) {
		saved.Unused[slot] = codec.VolumeIn(config.Get(slot))
	}
	known := settings.BookkeepingIn(state).Known
	isBeingDeleted := slices.ContainsFunc(guests.DeletableLeftovers(known), func(volid string) bool { return slices.Contains(saved.Detached, volid) })
	if swap.CanUndo(config) && !isBeingDeleted {
		saved.From, saved.Originals = swap.From, slices.Sorted(maps.Values(swap.Originals))
	}
	vmmodel.PrivateReinstall.Set(ctx, to, saved, diags)
}
