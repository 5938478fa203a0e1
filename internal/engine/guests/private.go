package guests

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// PrivateState is the private state of a response.
type PrivateState = tfbase.PrivateWriter

// These are the keys of a guest's private state.
const (
	// PrivateTask contains the UPID of the creation task while it may still be running. The apply writes it
	// for the steps that follow an unfinished creation.
	PrivateTask tfbase.PrivateKey[string] = "task"
	// PrivateImported marks, for the plan, a guest that was imported and not changed since. The import sets
	// it, and the first apply drops it.
	PrivateImported tfbase.PrivateKey[bool] = "imported"
	// PrivateAdopting contains the uid assigned to an unmarked guest, from its import until the ownership marker is
	// written. The plan and [Kind.GuestOf] read it.
	PrivateAdopting tfbase.PrivateKey[string] = "adopting"
	// PrivateOwnership passes the result of the last ownership check to the plan. It is absent if the provider owned
	// the guest. See [SaveOwnership].
	PrivateOwnership tfbase.PrivateKey[string] = "standing"
	// privateFallbackIdentity identifies the guest if its ownership marker is lost. [SaveFallbackIdentity] writes it,
	// and [Kind.GuestOf] reads it.
	privateFallbackIdentity tfbase.PrivateKey[fallbackIdentity] = "birth"
	// PrivateOfflineNodes passes the nodes that were offline at the last refresh, if any, to the plan.
	PrivateOfflineNodes tfbase.PrivateKey[[]string] = "offline"
	// PrivateJobs contains the IDs of the jobs that the replication attribute manages. The refresh and the
	// apply write it, and the plan and [Kind.GuestOf] read it.
	PrivateJobs tfbase.PrivateKey[proxmox.KnownJobs] = "jobs"
	// PrivateVolumesKnown marks an unfinished guest whose state already lists the volumes from its creation.
	// The apply writes it, and [KnowsVolumes] reads it.
	PrivateVolumesKnown tfbase.PrivateKey[bool] = "volumes_known"
	// PrivateCreationSlots lists the slots that have a volume in the template, container or backup that an unfinished
	// guest is copied from. Earlier releases also included the configured slots. The apply writes it for later runs,
	// which use it until [PrivateVolumesKnown] is set.
	PrivateCreationSlots tfbase.PrivateKey[CreationSlots] = "creation_slots"
	// PrivateReturns is set if the last apply has configured a setting, such as a bridge, that returns to its inherited
	// value when it is removed from the Terraform configuration. Without this flag the state is not trusted on that:
	// early releases ignored such a removal, so their states may list a bridge as applied that was removed long ago.
	PrivateReturns tfbase.PrivateKey[bool] = "returns"
	// PrivateDiskStorages contains [Decision.DiskStorages] of the last apply. From it, the refresh and the plan know
	// without an API call which configured disk options the apply did not write because they are the defaults.
	PrivateDiskStorages tfbase.PrivateKey[map[string]settings.DiskStorage] = "disk_storages"
	// PrivateInheritance has the values that the guest had before its settings were configured. The plan reverts a
	// removed setting to its value here. An import and each apply write this key. No other refresh does, because the
	// CLI would report that as drift. Without this key, the plan reads the guest's [Source].
	PrivateInheritance tfbase.PrivateKey[*settings.Inheritance] = "inherited"
)

// KnowsVolumes reports whether a state already lists the volumes that the guest got at its creation. Until it does,
// [CreationSlots] identifies them.
func KnowsVolumes(ctx context.Context, state settings.Document, from tfbase.PrivateReader, diags *diag.Diagnostics) bool {
	known := PrivateVolumesKnown.Get(ctx, from, diags)
	return known || state.Provisioned()
}

// fallbackIdentity identifies a guest that has no ownership marker. For a VM, it has values that PVE assigns at
// creation and never changes. For a container, it has the MAC addresses.
type fallbackIdentity struct {
	SMBIOSUUID string `json:"smbios_uuid,omitempty"`
	CTime      int64  `json:"ctime,omitempty"`
	MACs       string `json:"macs,omitempty"`
}

// saveIdentityOf saves the fallback identity of the guest that config belongs to.
func saveIdentityOf(ctx context.Context, to tfbase.PrivateWriter, config *guestconfig.Config, diags *diag.Diagnostics) {
	SaveFallbackIdentity(ctx, to, proxmox.Guest{SMBIOSUUID: config.SMBIOSUUID(), CTime: config.CTime(), MACs: config.MACs()}, diags)
}

// SaveFallbackIdentity writes what identifies a guest that loses its ownership marker.
func SaveFallbackIdentity(ctx context.Context, to tfbase.PrivateWriter, guest proxmox.Guest, diags *diag.Diagnostics) {
	known := fallbackIdentity{SMBIOSUUID: guest.SMBIOSUUID, CTime: guest.CTime, MACs: guest.MACs}
	if known.SMBIOSUUID != "" || known.MACs != "" {
		privateFallbackIdentity.Set(ctx, to, known, diags)
	}
}

// GuestOf returns the guest as recorded in state and private state.
func (k *Kind) GuestOf(ctx context.Context, state settings.Document, private tfbase.PrivateReader, diags *diag.Diagnostics) proxmox.Guest {
	born := privateFallbackIdentity.Get(ctx, private, diags)
	jobs := PrivateJobs.Get(ctx, private, diags)
	uid := state.UID()
	if uid == "" {
		uid = PrivateAdopting.Get(ctx, private, diags)
	}
	if uid == "" {
		uid = settings.BookkeepingIn(state).AdoptedUID
	}
	return proxmox.Guest{
		Kind: k.Kind, VMID: state.VMID(), Node: state.Node(), UID: uid,
		SMBIOSUUID: born.SMBIOSUUID, CTime: born.CTime, MACs: born.MACs, Jobs: jobs,
	}
}

// PrivateReopened is set while the guest is unprovisioned only because an apply has not ended its restart.
// It outlives the record of the update, which a fence closes without an apply, and then shows the refresh that nothing else is owed.
const PrivateReopened tfbase.PrivateKey[bool] = "reopened"
