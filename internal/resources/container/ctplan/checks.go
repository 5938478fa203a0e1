package ctplan

import (
	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
)

// Checks returns the checks of a container.
func (*containerDraft) Checks() guestplan.Checks { return checks }

var checks = guestplan.Checks{
	Always: []guestplan.Check{
		guestcheck.PowerDrift,
		guestcheck.RefilledSlots,
		guestcheck.ReplacedImages,
		guestcheck.SharedAddresses,
		guestcheck.Groups,
		guestcheck.FailoverProblemsFromRefresh,
	},
	Settings: []guestplan.Check{
		guestcheck.ProviderSettings,
		guestcheck.Texts,
		guestcheck.BlockedImages,
		guestcheck.Dropped,
		checkCloned,
		checkAsTemplate,
		checkSystemSource,
		warnOfRehashedPassword,
		checkMounts,
		guestcheck.IfUnconnected(checkStart),
		checkSizes,
		checkMoves,
		guestcheck.Protection,
		checkAddresses,
		checkDescription,
		checkBackups,
		checkCreateOnly,
		checkSetup,
		checkScript,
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
		guestcheck.Reverts,
		guestcheck.Backups,
		guestcheck.Namesake,
		guestcheck.EnoughVMIDsInRange,
		guestcheck.EnoughAllowedVMIDs,
	},
}
