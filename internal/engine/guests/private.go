package guests

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// PrivateState is the private state of a read response.
type PrivateState interface {
	tfbase.PrivateReader
	tfbase.PrivateWriter
}

// Keys of private state.
const (
	// privateTask stores the creation task while it may still be running.
	privateTask = "task"
	// privateImported marks a guest that was imported and not changed since.
	privateImported = "imported"
	// privateAdopting stores the uid assigned to an unmarked guest, from its import until the
	// marker is written.
	privateAdopting = "adopting"
	// privateOwnership stores the guest's ownership state at the last refresh, unless it was ours.
	privateOwnership = "standing"
	// privateFallbackIdentity stores the fallback identity, which identifies the guest if its marker is lost.
	privateFallbackIdentity = "birth"
	// privateOfflineNodes stores the nodes that were offline at the last refresh, if any.
	privateOfflineNodes = "offline"
	// privateJobs stores the IDs of the jobs that replication stands for.
	privateJobs = "jobs"
	// privateVolumesKnown marks an unfinished guest whose state already lists the volumes from its creation.
	privateVolumesKnown = "volumes_known"
	// privateCreationSlots stores an unfinished guest's [creationSlots] until then.
	privateCreationSlots = "creation_slots"
	// privateApplied and privateDisks are the legacy location of the applied settings and known
	// volumes, which are now in the state.
	privateApplied = "applied"
	privateDisks   = "disks"
)

// appliedIn is like [settings.AppliedIn], but falls back to private state if the attribute is null.
func appliedIn(ctx context.Context, state settings.Document, from tfbase.PrivateReader, diags *diag.Diagnostics) (settings.Applied, []string) {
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

// knowsVolumes reports whether a state lists the volumes from the guest's creation. Until then, see [creationSlots].
func knowsVolumes(ctx context.Context, state settings.Document, from tfbase.PrivateReader, diags *diag.Diagnostics) bool {
	known, _ := tfbase.GetPrivate[bool](ctx, from, privateVolumesKnown, diags)
	return known || state.Provisioned()
}

func loadCreationSlots(ctx context.Context, from tfbase.PrivateReader, diags *diag.Diagnostics) creationSlots {
	slots, _ := tfbase.GetPrivate[creationSlots](ctx, from, privateCreationSlots, diags)
	return slots
}

// fallbackIdentity is a guest's fallback identity: for a VM, values that PVE assigns at creation and never
// changes; for a container, its MAC addresses.
type fallbackIdentity struct {
	SMBIOSUUID string `json:"smbios_uuid,omitempty"`
	CTime      int64  `json:"ctime,omitempty"`
	MACs       string `json:"macs,omitempty"`
}

// SaveFallbackIdentity saves the fallback identity of the guest that config belongs to.
func SaveFallbackIdentity(ctx context.Context, to tfbase.PrivateWriter, config *guestconfig.Config, diags *diag.Diagnostics) {
	saveFallbackIdentity(ctx, to, proxmox.Guest{SMBIOSUUID: config.SMBIOSUUID(), CTime: config.CTime(), MACs: config.MACs()}, diags)
}

func saveFallbackIdentity(ctx context.Context, to tfbase.PrivateWriter, guest proxmox.Guest, diags *diag.Diagnostics) {
	known := fallbackIdentity{SMBIOSUUID: guest.SMBIOSUUID, CTime: guest.CTime, MACs: guest.MACs}
	if known.SMBIOSUUID != "" || known.MACs != "" {
		tfbase.SetPrivate(ctx, to, privateFallbackIdentity, known, diags)
	}
}

// loadTask returns the creation task, or zero if none is known.
func loadTask(ctx context.Context, from tfbase.PrivateReader, diags *diag.Diagnostics) codec.UPID {
	text, ok := tfbase.GetPrivate[string](ctx, from, privateTask, diags)
	if !ok {
		return codec.UPID{}
	}
	upid, err := codec.ParseUPID(text)
	explain.AddWarning(diags, "read the task that created the guest", err)
	return upid
}

// GuestOf returns the guest as recorded in state and private state.
func (k *Kind) GuestOf(ctx context.Context, state settings.Document, private tfbase.PrivateReader, diags *diag.Diagnostics) proxmox.Guest {
	born, _ := tfbase.GetPrivate[fallbackIdentity](ctx, private, privateFallbackIdentity, diags)
	jobs, _ := tfbase.GetPrivate[proxmox.KnownJobs](ctx, private, privateJobs, diags)
	uid := state.UID()
	if uid == "" {
		uid, _ = tfbase.GetPrivate[string](ctx, private, privateAdopting, diags)
	}
	if uid == "" {
		uid = adoptedUID(state)
	}
	return proxmox.Guest{
		Kind: k.Kind, VMID: state.VMID(), Node: state.Node(), UID: uid,
		SMBIOSUUID: born.SMBIOSUUID, CTime: born.CTime, MACs: born.MACs, Jobs: jobs,
	}
}
