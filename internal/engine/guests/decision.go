package guests

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// Decision is what a plan decided beyond its planned state. The apply carries it out, and decides
// nothing again: its configuration differs from the plan's, which has ignore_changes applied.
type Decision struct {
	// Configured tells which planned values the configuration sets.
	Configured settings.Shape
	// Applied is the set of paths that the apply records as applied.
	Applied settings.Applied
	// Removed is the set of devices that the apply removes, and of settings that it reverts. Baseline has what they
	// return to, and the devices that stay.
	Removed  settings.Applied
	Baseline settings.Baseline `json:",omitzero"`
	// Touches lists the slots whose devices the apply compares with the prior state, because it adds,
	// changes or removes them. NeedsUnprotected lists the drives whose change protection prevents.
	Touches, NeedsUnprotected []string
	// Deletes is the one list of the volumes that the apply may delete, apart from those that it creates
	// itself. The plan's warning shows it. It follows from the prior state and private state alone, so
	// that the plan that the apply repeats has the same.
	Deletes proxmox.Deletions
	// DeletedSlots are the removed devices whose volumes are in Deletes because of on_removal.
	DeletedSlots []string
	// TakenBack has, by slot, the mount points that a container keeps because the update takes back their pending removal.
	TakenBack map[string]string `json:",omitempty"`
	// Missing lists the volumes that the guest refers to although they do not exist, if a new volume
	// could get the name of one. The update then fails before its first change.
	Missing []string
	// RunsReinstall is set if the update reinstalls the guest, or finishes an earlier reinstall.
	RunsReinstall bool `json:"Rebuilds"`
	// ReplacesVolumes is set if that reinstall replaces volumes.
	ReplacesVolumes bool `json:"Reinstalls"`
	// UndoesReinstall is set if the apply restores a container as it was before an unfinished
	// reinstall.
	UndoesReinstall bool
	// ChecksNewDisks is set if a running VM has to become ready before the disks that it has now are deleted, and
	// no change of power would start it if somebody stopped it after the plan.
	ChecksNewDisks bool `json:",omitempty"`
	// CopiesEFIDisk is set if a reinstall turns a VM's linked EFI disk into a full copy.
	CopiesEFIDisk bool
	// Steps are the operations that the update is certain to run, for the table of states.
	Steps gueststate.Steps `json:",omitzero"`
	// Resumes is set if the VM is hibernated, and is resumed before any other change.
	Resumes bool `json:",omitempty"`
	// Restarts is set if the apply may reboot the guest for changes that are pending. RestartsFor has their keys, so
	// that a change which somebody makes after the plan causes no reboot.
	Restarts    bool
	RestartsFor []string
	// StandardBridges are those of a container's bridges that are known to have the MTU 1500.
	StandardBridges []string `json:",omitempty"`
	// DiskStorages is [settings.Writer.Storages].
	DiskStorages map[string]settings.DiskStorage `json:",omitempty"`
	// ARMNodes are the ARM nodes of the cluster, on which a VM has other defaults.
	ARMNodes []string `json:",omitempty"`
	// WarnsOfPending is set if the plan has warned of pending changes, so that the apply does not.
	WarnsOfPending bool
	// NeedsRestart is set if a change is certain to be pending, and Restarts too.
	NeedsRestart bool
	// Disconnects is set if the update of a member removes or reconnects a network device.
	Disconnects bool
	// SourceDigest identifies what a VM is reinstalled from.
	SourceDigest string `json:"Source"`
	// RestoresOldDisks is set if it gets its old disks back instead, because they are from that source.
	RestoresOldDisks bool `json:"Returns"`
	// OldDisks is when a VM's reinstall may be finished, which deletes its old disks.
	OldDisks OldDisks
	// SparedDisks are the volumes that it then leaves unused instead.
	SparedDisks []string `json:",omitempty"`
	// StopsToMove is set if a running guest is stopped while its volumes move, or a container while one is deleted.
	StopsToMove bool
	// StorageMap has the changes of storage that the migration makes itself.
	StorageMap proxmox.StorageMap `json:",omitempty"`
	// Ejects are the drives whose local images a VM gives up before its migration, and Unplugs the devices of its
	// node that it does. The update would change or remove them afterwards anyway.
	Ejects, Unplugs []string
	// KeepsPassword is set if the configured password is treated as the one that an imported VM
	// already has.
	KeepsPassword bool
	// DeletedTags are the tags that were not configured, and of whose deletion the plan has warned.
	DeletedTags []string `json:",omitempty"`
	// FollowsDestroy is set if this apply has already destroyed the guest that the new one replaces.
	FollowsDestroy bool `json:",omitempty"`
	// Nodes are the candidates for a new guest with placement, and Memory is its memory in bytes.
	Nodes  []string
	Memory int64
}

// OldDisks is what an apply does with the disks that a reinstall has replaced.
type OldDisks int

const (
	// DeleteOldDisks deletes them after whatever the apply waits for, which may be nothing.
	DeleteOldDisks OldDisks = iota
	// DeleteOldDisksOnceReady deletes them only if the VM runs and passes all its checks.
	DeleteOldDisksOnceReady
	// KeepOldDisks deletes none.
	KeepOldDisks
)

// Clone returns a decision that shares no list or map with this one.
func (d Decision) Clone() Decision {
	for _, list := range []*[]string{&d.Touches, &d.NeedsUnprotected, &d.DeletedSlots, &d.Missing, &d.Ejects, &d.Unplugs, &d.Nodes, &d.RestartsFor, &d.DeletedTags, &d.StandardBridges, &d.ARMNodes} {
		*list = slices.Clone(*list)
	}
	d.StorageMap, d.DiskStorages = maps.Clone(d.StorageMap), maps.Clone(d.DiskStorages)
	d.Applied, d.Removed, d.Deletes = maps.Clone(d.Applied), maps.Clone(d.Removed), slices.Clone(d.Deletes)
	d.Baseline, d.Steps.Operations = d.Baseline.Clone(), slices.Clone(d.Steps.Operations)
	return d
}

// IsARMNode reports whether a node is one of [Decision.ARMNodes].
func (d Decision) IsARMNode(node string) bool { return slices.Contains(d.ARMNodes, node) }

// StaysProtected reports whether a guest whose protection attribute is removed inherits protection.
func (d Decision) StaysProtected() bool { return d.Baseline.Values[ProtectionName].Text == "1" }
