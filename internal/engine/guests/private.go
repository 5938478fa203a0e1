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

// PrivateState is the private state of a response to a refresh.
type PrivateState interface {
	tfbase.PrivateReader
	tfbase.PrivateWriter
}

// Keys of private state.
const (
	// privateTask holds the task that makes the guest, while it may still run.
	privateTask = "task"
	// privateImported marks a guest that was imported and not changed since.
	privateImported = "imported"
	// privateAdopting holds the uid for a guest without a marker, from its import
	// until the marker is written.
	privateAdopting = "adopting"
	// privateOwnership holds how the guest stood at the last refresh.
	privateOwnership = "standing"
	// privateBirth holds what tells the guest apart when its marker is gone.
	privateBirth = "birth"
	// privateApplied and privateDisks hold what the first builds noted there of their
	// last run, and the state of today holds itself.
	privateApplied = "applied"
	privateDisks   = "disks"
)

// appliedIn is [settings.AppliedIn], also for a state that has no such attribute yet.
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

// birth is what tells a guest apart: of a VM what PVE gave it when it was made and
// never changes, of a container the addresses of its network interfaces.
type birth struct {
	SMBIOSUUID string `json:"smbios_uuid,omitempty"`
	CTime      int64  `json:"ctime,omitempty"`
	MACs       string `json:"macs,omitempty"`
}

// SaveBirth keeps what tells the guest of a configuration apart when its marker is gone.
func SaveBirth(ctx context.Context, to tfbase.PrivateWriter, config *guestconfig.Config, diags *diag.Diagnostics) {
	saveBirth(ctx, to, proxmox.Guest{SMBIOSUUID: config.SMBIOSUUID(), CTime: config.CTime(), MACs: config.MACs()}, diags)
}

func saveBirth(ctx context.Context, to tfbase.PrivateWriter, guest proxmox.Guest, diags *diag.Diagnostics) {
	known := birth{SMBIOSUUID: guest.SMBIOSUUID, CTime: guest.CTime, MACs: guest.MACs}
	if known.SMBIOSUUID != "" || known.MACs != "" {
		tfbase.SetPrivate(ctx, to, privateBirth, known, diags)
	}
}

// loadTask is the task that makes the guest; zero when none is known.
func loadTask(ctx context.Context, from tfbase.PrivateReader, diags *diag.Diagnostics) codec.UPID {
	text, ok := tfbase.GetPrivate[string](ctx, from, privateTask, diags)
	if !ok {
		return codec.UPID{}
	}
	upid, err := codec.ParseUPID(text)
	explain.AddWarning(diags, "read the task that created the guest", err)
	return upid
}

// GuestOf is what state knows of the guest.
func (k *Kind) GuestOf(ctx context.Context, state settings.Document, private tfbase.PrivateReader, diags *diag.Diagnostics) proxmox.Guest {
	born, _ := tfbase.GetPrivate[birth](ctx, private, privateBirth, diags)
	uid := state.Text("uid")
	if uid == "" {
		uid, _ = tfbase.GetPrivate[string](ctx, private, privateAdopting, diags)
	}
	return proxmox.Guest{
		Kind: k.Kind, VMID: state.Integer("vmid"), Node: state.Text("node"), UID: uid,
		SMBIOSUUID: born.SMBIOSUUID, CTime: born.CTime, MACs: born.MACs,
	}
}
