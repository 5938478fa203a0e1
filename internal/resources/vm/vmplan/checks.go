package vmplan

import (
	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
)

// Checks returns the checks of a VM.
//
//nolint:funlen // It is a table.
func (p vmPlanner) Checks() guestplan.Checks {
	v := p.vmFacts
	return guestplan.Checks{
		Always: []guestplan.Check{
			warnTemplateMayBeGone,
			v.warnOfKeptMachineVersion,
			v.noteCloudInitChanges,
			guestcheck.PowerDrift,
			v.warnNextBoot,
			guestcheck.RefilledSlots,
			guestcheck.ReplacedImages,
			checkHeldInRun,
			v.warnOfUnsentSeed,
			warnOfSecondDrive,
			guestcheck.SharedAddresses,
			guestcheck.Groups,
			guestcheck.StandingFailover,
		},
		Settings: []guestplan.Check{
			guestcheck.ProviderSettings,
			checkLinkedStorage,
			guestcheck.Texts,
			guestcheck.Dropped,
			v.checkDisks,
			checkStayingBootDisk,
			checkAddresses,
			checkLUNSlots,
			checkMedia,
			warnOfEjectedVolumes,
			checkFixedSettings,
			checkDeviceOptions,
			checkBootOrder,
			guestcheck.IfUnconnected(checkStart),
			guestcheck.Protection,
			checkDrives,
			v.checkRoomForSeed,
			checkCloudInitDrive,
			noteStoppedOnly,
			checkDescription,
			checkWait,
			warnOfEditsWithoutEffect,
			warnOfDetachedDisks,
			guestcheck.KeptSettings,
		},
		Cluster: []guestplan.Check{
			guestcheck.NewGuest,
			v.checkSource,
			v.checkArchitecture,
			guestcheck.DroppedBootDisk,
			guestcheck.RecordVolumes,
			checkAddressConfigured,
			checkHeld,
			guestcheck.SourceStorages,
			guestcheck.Migration(v.describeMigration),
			guestcheck.Pool,
			checkMovesOfPending,
			checkHostDeviceOptions,
			checkInterfaces,
			checkStart,
			warnOfIgnoredIOThreads,
			guestcheck.RootOnlySettings,
			guestcheck.SnapshottedRemovals,
			guestcheck.SnapshottedOutgoing,
			guestcheck.IncomingVolumes,
			guestcheck.VolumesInTwoSlots,
			guestcheck.Version,
			guestcheck.Privileges(v.usesOf),
			guestcheck.InheritedAccess,
			guestcheck.Services,
			guestcheck.Bridges,
			checkLUNs,
		},
		Node: []guestplan.Check{
			guestcheck.Storages,
			guestcheck.ReplicatedVolumes,
			guestcheck.ReplicaNames,
			guestcheck.Failover,
			v.checkReinstall,
			v.checkRoomForCopy,
			checkVolumes,
			checkImages,
			checkImports,
			checkSeed,
			v.warnOfInheritedDrive,
			checkInheritedImages,
			warnOfInheritedSnippets,
			v.checkWindowsPassword,
			v.warnOfMisreadLogin,
			warnOfLostLogin,
			checkCertificates,
			warnOfChainsOnOldMachine,
			checkNode,
		},
		Last: []guestplan.Check{
			guestcheck.Reverts,
			v.warnOfOtherFirmware,
			v.warnOfRollbackHardware,
			guestcheck.Backups,
			guestcheck.TakenVMID,
			warnOfTakenVolumes,
			guestcheck.Namesake,
		},
	}
}

// Checks returns the checks of a template.
func (p templatePlanner) Checks() guestplan.Checks {
	v := p.vmFacts
	return guestplan.Checks{
		Always: []guestplan.Check{
			v.warnOfKeptMachineVersion,
			guestcheck.ReplacedImages,
		},
		Settings: []guestplan.Check{
			guestcheck.Texts,
			checkMedia,
			warnOfEjectedVolumes,
			checkFixedSettings,
			checkDeviceOptions,
			checkBootOrder,
			guestcheck.IfUnconnected(checkStart),
			guestcheck.Protection,
			checkCloudInitDrive,
			guestcheck.KeptSettings,
			guestcheck.ProviderSettings,
		},
		Cluster: []guestplan.Check{
			guestcheck.NewGuest,
			checkNewTemplate,
			v.checkArchitecture,
			guestcheck.RecordVolumes,
			guestcheck.Migration(v.describeMigration),
			guestcheck.Pool,
			checkStart,
			warnOfIgnoredIOThreads,
			guestcheck.RootOnlySettings,
			guestcheck.Version,
			guestcheck.Privileges(v.usesOf),
			guestcheck.InheritedAccess,
			guestcheck.Bridges,
		},
		Node: []guestplan.Check{
			guestcheck.Storages,
			guestcheck.IfNew(checkVolumes),
			guestcheck.IfNew(checkImages),
			guestcheck.IfNew(checkImports),
		},
		Last: []guestplan.Check{
			guestcheck.Reverts,
			guestcheck.Namesake,
		},
	}
}
