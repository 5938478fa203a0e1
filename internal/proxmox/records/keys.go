// Package records parses and prints all that the provider writes into PVE for its own later use:
// the marker and its words, lines in notes, tags, serial numbers, pools and names. A record survives
// a kill and the loss of a state. The package calls nothing and decides nothing.
//
// Records are a stored format. What a release wrote must keep its meaning, and an earlier release
// must still recognize the marker, so a new fact gets a line of its own. released_test.go has the
// releases' strings.
package records

// Each constant of this file and of tags.go identifies a record, and is in the table of ARCHITECTURE.md.

// Lines in a guest's notes.
const (
	markerKey     = "terraform-proxmox-uid="
	reinstallsKey = "terraform-proxmox-reinstalls="
	keepsKey      = "terraform-proxmox-keeps="
	oldConfigKey  = "terraform-proxmox-had="
	oldSourceKey  = "terraform-proxmox-from="
	replicaKey    = "terraform-proxmox-replica="
	volumeKey     = "terraform-proxmox-volume="
	snapshotsKey  = "terraform-proxmox-snapshots="
)

// Words in the marker.
const (
	markerCreating = " creating"
	markerStopped  = " stopped"
	// Reopened is the [Marker.Progress] of a finished guest that has been stopped for a change.
	Reopened        = "changing"
	swapPrefix      = "reinstall:"
	customizePrefix = "customize:"
	// inStateSuffix ends a [Customization]. It is no field of its own, because releases count the fields.
	inStateSuffix   = "+state"
	leftoversPrefix = "leftovers:"
)

// Names of holders and temporary guests.
const (
	containerHolderPrefix = "keeps-"
	volumeHolderPrefix    = "volume-"
	leftoversHolderPrefix = "leftovers-"
	templateCopyPrefix    = "reinstalls-"
)

// Settings of guests.
const (
	stagedPrefix = "reinstall-"
	// GuardMachine is the machine type of a volume's holder. No QEMU can start it.
	GuardMachine = "pc-i440fx-99.0"
	// GuardMapping is the USB mapping of a local volume's holder. It exists on no node.
	GuardMapping = "terraform-volume-holder"
)

// Records outside of guests.
const (
	reservationInfix = "/id-"
	firewallPrefix   = "[terraform:"
	filesInfix       = "-files"
	seedSuffix       = ".iso"
)
