package records

// Each constant of this file and of tags.go identifies a record. Its comment names the package that uses it.

// Lines in a guest's notes.
const (
	// markerKey starts the marker, which has the uid and the VMID. Package proxmox writes and checks it.
	markerKey = "terraform-proxmox-uid="
	// reinstallsKey has the number of reinstalls, by which lifecycle/agent knows that a guest command must run
	// again.
	reinstallsKey = "terraform-proxmox-reinstalls="
	// updateKey has what the guest's last update has changed and still owes, for engine/guestapply and engine/guests.
	updateKey = "terraform-proxmox-update="
	// restoresKey has the values that restore_trigger has had, for engine/guests.
	restoresKey = "terraform-proxmox-restores="
	// keepsKey has the container that a holder serves during a reinstall by lifecycle/ctreinstall.
	keepsKey = "terraform-proxmox-keeps="
	// oldConfigKey has that container's old configuration.
	oldConfigKey = "terraform-proxmox-had="
	// oldSourceKey has that container's old source.
	oldSourceKey = "terraform-proxmox-from="
	// replicaKey has one of that container's replication jobs.
	replicaKey = "terraform-proxmox-replica="
	// addressKey has one of that container's addresses in the SDN's IPAM.
	addressKey = "terraform-proxmox-address="
	// triedBackupKey has the backup that such a holder was restored from.
	triedBackupKey = "terraform-proxmox-backup="
	// volumeKey lists the volumes of a proxmox_volume's holder, for lifecycle/volumes.
	volumeKey = "terraform-proxmox-volume="
	// snapshotsKey lists the snapshots in those volumes, which no API call returns.
	snapshotsKey = "terraform-proxmox-snapshots="
	// moveKey has the last move of one of those volumes.
	moveKey = "terraform-proxmox-move="
)

// Words in the marker.
const (
	// markerCreating marks a guest whose creation by package lifecycle is unfinished.
	markerCreating = " creating"
	// markerStopped marks an unfinished guest that is not to be started.
	markerStopped = " stopped"
	// reopenedWord is the progress of a finished guest that package lifecycle restarts for a change.
	reopenedWord = "changing"
	// swapPrefix starts the progress of a VM's reinstall by lifecycle/vmreinstall.
	swapPrefix = "reinstall:"
	// containerRestorePrefix starts the progress of a container that lifecycle/ctreinstall has restored.
	containerRestorePrefix = "restored:"
	// customizePrefix starts the progress of a template's customization by package lifecycle.
	customizePrefix = "customize:"
	// inStateSuffix ends a [Customization] whose VM is in a state. It is no field of its own, because releases
	// count the fields.
	inStateSuffix = "+state"
	// setupPrefix starts the progress of a container's setup by lifecycle/ctsetup.
	setupPrefix = "setup:"
	// leftoversPrefix starts the progress of the holder with which package lifecycle deletes what PVE failed
	// to delete.
	leftoversPrefix = "leftovers:"
)

// Names of holders and temporary guests.
const (
	// containerHolderPrefix starts the name of the holder in a container's reinstall by lifecycle/ctreinstall.
	containerHolderPrefix = "keeps-"
	// volumeHolderPrefix starts the name of a proxmox_volume's holder, which lifecycle/volumes creates.
	volumeHolderPrefix = "volume-"
	// leftoversHolderPrefix starts the name of a holder of leftovers, which package lifecycle creates.
	leftoversHolderPrefix = "leftovers-"
	// templateCopyPrefix starts the name of a temporary clone, which lifecycle/vmreinstall creates.
	templateCopyPrefix = "reinstalls-"
)

// Settings of guests.
const (
	// stagedPrefix starts the serial number of a disk that lifecycle/vmreinstall has staged.
	stagedPrefix = "reinstall-"
	// setupCommandPrefix and setupCommandInfix surround the program in the entrypoint that lifecycle/ctsetup sets.
	setupCommandPrefix, setupCommandInfix = "/bin/sh -c '", "' terraform-setup "
	// GuardMachine is the machine type that lifecycle/volumes gives a volume's holder. No QEMU has it, so a
	// bulk action cannot start the holder.
	GuardMachine = "pc-i440fx-99.0"
	// GuardMapping is the USB mapping of a local volume's holder. It exists on no node, so a bulk action
	// cannot migrate the holder.
	GuardMapping = "terraform-volume-holder"
	// GuardMappingPath is the ACL path on which a token needs Mapping.Use to assign that mapping.
	GuardMappingPath = "/mapping/usb/" + GuardMapping
)

// Records outside of guests.
const (
	// reservationInfix is in the name of a nested pool by which proxmox/vmids reserves a VMID. Only one run
	// can create the pool.
	reservationInfix = "/id-"
	// firewallPrefix starts the tag that ends the comment of a tagged rule of resources/firewall.
	firewallPrefix = "[terraform:"
	// filesInfix comes before seedSuffix if the seed's label is not cloud-init's.
	filesInfix = "-files"
	// seedSuffix ends the file name of a seed of package seedconfig, after its uid and digest.
	seedSuffix = ".iso"
)
