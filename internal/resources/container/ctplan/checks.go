package ctplan

import (
	"slices"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
)

// Checks returns the checks of a container.
func (d *containerDraft) Checks() guestplan.Checks {
	all := checks
	all.Settings = append(slices.Clip(all.Settings), d.checkSSHKeys)
	return all
}

var checks = guestplan.Checks{
	Always: []guestplan.Check{
		guestcheck.PowerDrift,
		guestcheck.RefilledSlots,
		guestcheck.ReplacedImages,
		guestcheck.SharedAddresses,
		guestcheck.KeptVLANs,
		guestcheck.Groups,
		guestcheck.FailoverProblemsFromRefresh,
		warnOfMountsWithoutBackup,
	},
	Settings: []guestplan.Check{
		guestcheck.ProviderSettings,
		guestcheck.Texts,
		guestcheck.BlockedNeeds,
		guestcheck.Dropped,
		checkCloned,
		checkAsTemplate,
		checkSystemSource,
		rejectRehashedPassword,
		checkMounts,
		guestcheck.IfUnconnected(checkStart),
		checkSizes,
		checkMoves,
		guestcheck.Protection,
		checkAddresses,
		rejectCutOff,
		checkDescription,
		checkSetup,
		checkScript,
		checkPrivateScript,
		warnOfUnusedSource,
		warnOfLostImageSettings,
		guestcheck.KeptSettings,
	},
	Cluster: []guestplan.Check{
		guestcheck.NewGuest,
		checkSource,
		guestcheck.DroppedBootDisk,
		guestcheck.RecordVolumes,
		checkWaitHasAddress,
		guestcheck.SourceStorages,
		guestcheck.Migration(describeMigration),
		checkHolderMigration,
		guestcheck.Pool,
		checkMovedVolumes,
		checkRestore,
		checkReinstall,
		checkReinstallVMIDs,
		checkStart,
		guestcheck.RootOnlySettings,
		guestcheck.SnapshottedRemovals,
		guestcheck.SnapshottedOutgoing,
		guestcheck.IncomingVolumes,
		guestcheck.VolumesInTwoSlots,
		guestcheck.Version,
		checkSetupInCluster,
		guestcheck.Privileges(usesOf),
		guestcheck.InheritedAccess,
		guestcheck.Services,
		guestcheck.Bridges,
	},
	Node: []guestplan.Check{
		guestcheck.Storages,
		checkArchitecture,
		checkNamedVolumes,
		checkSystem,
		checkUnlimited,
		guestcheck.ReplicatedVolumes,
		guestcheck.ReplicaNames,
		guestcheck.Failover,
		checkTemplateStorages,
		guestcheck.RoomForVolumes,
	},
	Last: []guestplan.Check{
		guestcheck.ConnectedVLANs,
		guestcheck.Reverts,
		guestcheck.Backups,
		guestcheck.Namesake,
		guestcheck.EnoughVMIDsInRange,
		guestcheck.EnoughAllowedVMIDs,
	},
}
