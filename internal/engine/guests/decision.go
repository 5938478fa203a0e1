package guests

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// Decision is what a plan has decided beyond its planned state, such as which volumes to delete and whether to reboot.
// The apply carries it out, and decides nothing again, because the apply gets the configuration without ignore_changes
// applied.
type Decision struct {
	// Configured records which of the planned values are set in the Terraform configuration.
	Configured settings.Shape
	// Defaulted has the planned values that come from the provider's defaults, and WasDefaulted those of the prior state.
	Defaulted, WasDefaulted settings.Defaulted `json:",omitzero"`
	// Applied has the attribute paths that the apply records in the state as written by the provider.
	Applied settings.Applied
	// Removed has the attribute paths that are no longer in the Terraform configuration: the devices that the apply
	// removes, and the settings that it reverts.
	Removed settings.Applied
	// Baseline has the inherited values that the removed settings return to, and the devices that stay in the guest
	// although they were removed from the Terraform configuration.
	Baseline settings.Baseline `json:",omitzero"`
	// Touches lists the slots that the apply adds, changes or removes. The apply first checks that they still have the
	// devices of the prior state. NeedsUnprotected lists the drives whose change PVE rejects while the guest is
	// protected.
	Touches, NeedsUnprotected []string
	// Deletes lists all volumes that the apply may delete, apart from volumes that the apply itself creates. The plan's
	// warning shows this list. It is derived only from the prior state and the private state, so that the plan that the
	// CLI repeats during the apply gets the same list.
	Deletes proxmox.Deletions
	// DeletedSlots are the removed devices whose volumes are in Deletes because of on_removal.
	DeletedSlots []string
	// TakenBack has the devices that get their former volumes back, by slot. Such a volume is unused, or its removal is
	// still pending.
	TakenBack map[string]string `json:",omitempty"`
	// SlotMoves are the disks that move to other slots. All other fields have the new slots, and Touches has both.
	SlotMoves SlotMoves `json:",omitempty"`
	// Missing lists the volumes that the guest refers to although they do not exist, if a new volume could get one of
	// their names. The update then fails before its first change.
	Missing []string
	// Rebuild is set if the update reinstalls or restores the guest.
	Rebuild Rebuild `json:",omitzero"`
	// ClearsHAError is set if HA has given up on a VM that an unfinished rebuild has yet to start.
	ClearsHAError bool `json:",omitempty"`
	// Keeps lists the mount points that a container keeps while it is destroyed and created again.
	Keeps []string `json:",omitempty"`
	// UnsavedRebuild is the value for [settings.Bookkeeping.Rebuilt].
	UnsavedRebuild string `json:",omitempty"`
	// ChecksNewDisks is set if a running VM's reinstall has to see the VM ready on its new disks before it deletes the
	// old disks, and the plan does not change power. The apply then fails if somebody has stopped the VM since the
	// plan.
	ChecksNewDisks bool `json:",omitempty"`
	// CopiesEFIDisk is set if a reinstall turns a VM's linked EFI disk into a full copy.
	CopiesEFIDisk bool
	// Steps are the operations that the update is certain to run. Package gueststate checks them against the guest's
	// state, such as a lock or hibernation.
	Steps gueststate.Steps `json:",omitzero"`
	// Resumes is set if the VM is hibernated, and is resumed before any other change.
	Resumes bool `json:",omitempty"`
	// Restarts is set if the apply may reboot the guest to apply pending changes.
	Restarts bool
	// RestartsFor has the PVE keys whose pending changes may cause that reboot, so that a change which somebody else
	// makes after the plan causes none.
	RestartsFor []string
	// StandardBridges are those of a container's bridges that are known to have the MTU 1500.
	StandardBridges []string `json:",omitempty"`
	// DiskStorages is the value for [settings.Writer.Storages]. The defaults of a disk's options depend on its storage.
	DiskStorages map[string]settings.DiskStorage `json:",omitempty"`
	// ARMNodes are the ARM nodes of the cluster, on which a VM has other defaults.
	ARMNodes []string `json:",omitempty"`
	// FileStorages are the storages on which a VM's new volume is a qcow2 file, unless it configures a format.
	FileStorages []string `json:",omitempty"`
	// NeedsRawTPM is set if PVE is too old for a TPM state in that format.
	NeedsRawTPM bool `json:",omitempty"`
	// WarnsOfPending is set if the plan has warned of pending changes, so that the apply does not warn again.
	WarnsOfPending bool
	// NeedsRestart is set if the apply is certain to reboot a member of a rolling update group for pending changes.
	NeedsRestart bool
	// Disconnects is set if the guest is in a rolling update group, and the update removes or reconnects a network
	// device.
	Disconnects bool
	// OldDisks is the condition under which the apply finishes a VM's reinstall, and so deletes the old disks.
	OldDisks OldDisks
	// SparedDisks are the old disks that finishing the reinstall keeps as unused disks, instead of deleting them.
	SparedDisks []string `json:",omitempty"`
	// StopsToMove is set if a running guest is stopped while its volumes move, or a running container is stopped while
	// one of its volumes is deleted.
	StopsToMove bool
	// StorageMap maps source storages to target storages, for the volumes that the migration itself moves.
	StorageMap proxmox.StorageMap `json:",omitempty"`
	// Ejects lists the CD-ROM drives whose local images are ejected before a VM migrates. Unplugs lists the devices
	// that exist only on the current node, and are removed before the VM migrates. The update would change or remove
	// both after the migration anyway.
	Ejects, Unplugs []string
	// KeepsPassword is set if the configured password is treated as the one that an imported VM
	// already has.
	KeepsPassword bool
	// DeletedTags are the tags that the apply deletes although they were never configured. The plan has warned of them.
	DeletedTags []string `json:",omitempty"`
	// FollowsDestroy is set if this apply has already destroyed the guest that the new one replaces.
	FollowsDestroy bool `json:",omitempty"`
	// Home is what the apply records once a container is on its planned node. It is nil if the record stays.
	Home *Home `json:",omitempty"`
	// Nodes are the nodes among which the apply chooses one for a new guest.
	Nodes []string
	// Memory is the guest's memory in bytes, for choosing among the nodes.
	Memory int64
}

// OldDisks is what an apply does with the disks that a reinstall has replaced.
type OldDisks int

const (
	// DeleteOldDisks deletes the old disks once the apply's waits have ended, or at once if it waits for nothing.
	DeleteOldDisks OldDisks = iota
	// DeleteOldDisksOnceReady deletes the old disks only if the VM runs and passes all its ready checks.
	DeleteOldDisksOnceReady
	// KeepOldDisks deletes none of the old disks.
	KeepOldDisks
)

// Clone returns a decision that shares no list or map with this one.
func (d Decision) Clone() Decision {
	for _, list := range []*[]string{&d.Touches, &d.Keeps, &d.NeedsUnprotected, &d.DeletedSlots, &d.Missing, &d.Ejects, &d.Unplugs, &d.Nodes, &d.RestartsFor, &d.DeletedTags, &d.StandardBridges, &d.ARMNodes} {
		*list = slices.Clone(*list)
	}
	d.StorageMap, d.DiskStorages, d.SlotMoves = maps.Clone(d.StorageMap), maps.Clone(d.DiskStorages), maps.Clone(d.SlotMoves)
	d.Applied, d.Removed, d.Deletes = maps.Clone(d.Applied), maps.Clone(d.Removed), slices.Clone(d.Deletes)
	d.Baseline, d.Steps.Operations = d.Baseline.Clone(), slices.Clone(d.Steps.Operations)
	return d
}

// IsARMNode reports whether a node is one of [Decision.ARMNodes].
func (d Decision) IsARMNode(node string) bool { return slices.Contains(d.ARMNodes, node) }

// StaysProtected reports whether the guest stays protected although its protection attribute is removed, because the
// value that it inherits is also true.
func (d Decision) StaysProtected() bool { return d.Baseline.Values[ProtectionName].Text == "1" }
