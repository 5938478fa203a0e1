package guests

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// PrivateState is the private state of a read response.
type PrivateState interface {
	tfbase.PrivateReader
	tfbase.PrivateWriter
}

// Keys of private state.
const (
	// PrivateTask stores the creation task while it may still be running.
	PrivateTask = "task"
	// PrivateImported marks a guest that was imported and not changed since.
	PrivateImported = "imported"
	// PrivateAdopting stores the uid assigned to an unmarked guest, from its import until the
	// marker is written.
	PrivateAdopting = "adopting"
	// PrivateOwnership stores the guest's ownership state at the last refresh, unless it was ours.
	PrivateOwnership = "standing"
	// privateFallbackIdentity stores the fallback identity, which identifies the guest if its marker is lost.
	privateFallbackIdentity = "birth"
	// PrivateOfflineNodes stores the nodes that were offline at the last refresh, if any.
	PrivateOfflineNodes = "offline"
	// PrivateJobs stores the IDs of the jobs that replication stands for.
	PrivateJobs = "jobs"
	// PrivateVolumesKnown marks an unfinished guest whose state already lists the volumes from its creation.
	PrivateVolumesKnown = "volumes_known"
	// PrivateCreationSlots stores an unfinished guest's [CreationSlots] until then.
	PrivateCreationSlots = "creation_slots"
	// privateApplied and privateDisks are the legacy location of the applied settings and known
	// volumes, which are now in the state.
	privateApplied = "applied"
	privateDisks   = "disks"
)

// AppliedIn is like [settings.AppliedIn], but falls back to private state if the attribute is null.
func AppliedIn(ctx context.Context, state settings.Document, from tfbase.PrivateReader, diags *diag.Diagnostics) (settings.Applied, []string) {
	if !settings.IsNull(state.Values[settings.AppliedName]) {
		return settings.AppliedIn(state)
	}
	paths, _ := tfbase.GetPrivate[[]string](ctx, from, privateApplied, diags)
	applied := settings.Applied{}
	for _, each := range paths {
		applied[each] = true
	}
	volumes, _ := tfbase.GetPrivate[[]string](ctx, from, privateDisks, diags)
	return applied, volumes
}

// KnowsVolumes reports whether a state lists the volumes from the guest's creation. Until then, see [CreationSlots].
func KnowsVolumes(ctx context.Context, state settings.Document, from tfbase.PrivateReader, diags *diag.Diagnostics) bool {
	known, _ := tfbase.GetPrivate[bool](ctx, from, PrivateVolumesKnown, diags)
	return known || state.Provisioned()
}

func LoadCreationSlots(ctx context.Context, from tfbase.PrivateReader, diags *diag.Diagnostics) CreationSlots {
	slots, _ := tfbase.GetPrivate[CreationSlots](ctx, from, PrivateCreationSlots, diags)
	return slots
}

// fallbackIdentity is a guest's fallback identity: for a VM, values that PVE assigns at creation and never
// changes; for a container, its MAC addresses.
type fallbackIdentity struct {
	SMBIOSUUID string `json:"smbios_uuid,omitempty"`
	CTime      int64  `json:"ctime,omitempty"`
	MACs       string `json:"macs,omitempty"`
}

// saveIdentityOf saves the fallback identity of the guest that config belongs to.
func saveIdentityOf(ctx context.Context, to tfbase.PrivateWriter, config *guestconfig.Config, diags *diag.Diagnostics) {
	SaveFallbackIdentity(ctx, to, proxmox.Guest{SMBIOSUUID: config.SMBIOSUUID(), CTime: config.CTime(), MACs: config.MACs()}, diags)
}

func SaveFallbackIdentity(ctx context.Context, to tfbase.PrivateWriter, guest proxmox.Guest, diags *diag.Diagnostics) {
	known := fallbackIdentity{SMBIOSUUID: guest.SMBIOSUUID, CTime: guest.CTime, MACs: guest.MACs}
	if known.SMBIOSUUID != "" || known.MACs != "" {
		tfbase.SetPrivate(ctx, to, privateFallbackIdentity, known, diags)
	}
}

// GuestOf returns the guest as recorded in state and private state.
func (k *Kind) GuestOf(ctx context.Context, state settings.Document, private tfbase.PrivateReader, diags *diag.Diagnostics) proxmox.Guest {
	born, _ := tfbase.GetPrivate[fallbackIdentity](ctx, private, privateFallbackIdentity, diags)
	jobs, _ := tfbase.GetPrivate[proxmox.KnownJobs](ctx, private, PrivateJobs, diags)
	uid := state.UID()
	if uid == "" {
		uid, _ = tfbase.GetPrivate[string](ctx, private, PrivateAdopting, diags)
	}
	if uid == "" {
		uid = adoptedUID(state)
	}
	return proxmox.Guest{
		Kind: k.Kind, VMID: state.VMID(), Node: state.Node(), UID: uid,
		SMBIOSUUID: born.SMBIOSUUID, CTime: born.CTime, MACs: born.MACs, Jobs: jobs,
	}
}
