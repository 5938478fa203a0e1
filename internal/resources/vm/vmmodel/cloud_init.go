package vmmodel

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

var (
	// ideDriveSlots are in PVE's order of preference.
	ideDriveSlots = []string{"ide2", "ide0", "ide1", "ide3"}
	// scsiDriveSlots are far from the slots in which clones add their disks.
	scsiDriveSlots = []string{"scsi30", "scsi29", "scsi28", "scsi27"}
)

// CloudInitSlots returns the slots for a seed or a cloud-init drive, the best first. An ARM VM lacks the IDE bus to which
// qemu-server's print_drivedevice_full attaches an IDE drive.
func CloudInitSlots(isARM bool) []string {
	if isARM {
		return scsiDriveSlots
	}
	return ideDriveSlots
}

// DriveLocation is the actual or configured location of a cloud-init drive. An empty field accepts any
// value. Both are empty for a VM without the drive.
type DriveLocation struct{ Slot, Storage string }

// DriveLocationIn returns the configured location of the cloud-init drive.
func DriveLocationIn(d settings.Document) DriveLocation {
	cloudInit := settings.Fields(d.Values[vmsettings.CloudInitGroup.Name])
	return DriveLocation{settings.TextOf(cloudInit[vmsettings.DriveSlotName]), settings.TextOf(cloudInit[vmsettings.DriveStorageName])}
}

// DriveLocationOf finds a VM's cloud-init drive, including a pending one, which also keeps Proxmox VE
// from adding a second.
func DriveLocationOf(config *guestconfig.Config) DriveLocation {
	for _, values := range []map[string]string{config.Current, config.Pending} {
		for slot, value := range values {
			if drive, err := codec.ParseDisk(value); guestconfig.DiskSlots.Has(slot) && err == nil && drive.IsCloudInit() {
				return DriveLocation{slot, drive.Storage()}
			}
		}
	}
	return DriveLocation{}
}

// DiffersFrom reports whether a drive is not where p requires it.
func (p DriveLocation) DiffersFrom(prior DriveLocation) bool {
	otherSlot := p.Slot != "" && p.Slot != prior.Slot
	otherStorage := p.Storage != "" && p.Storage != prior.Storage
	return otherSlot || otherStorage
}

// DriveInState returns the location of a VM's cloud-init drive according to its state.
func DriveInState(state settings.Document) DriveLocation {
	devices := state.Devices()
	slot := guests.CloudInitDrive(devices)
	return DriveLocation{slot, codec.Disk{Volume: codec.VolumeIn(settings.TextOf(devices[slot]))}.Storage()}
}

// MovesCloudInitDrive reports whether the drive of an existing VM is recreated elsewhere.
func MovesCloudInitDrive(config, state settings.Document) bool {
	prior := DriveInState(state)
	return prior.Slot != "" && DriveLocationIn(config).DiffersFrom(prior)
}

// HasDriveAgain reports whether a VM that has lost its seed has Proxmox VE's cloud-init drive, as after a rollback or a restore.
func HasDriveAgain(state settings.Document) bool {
	return settings.IsNull(state.Seed()["volume_id"]) && DriveInState(state).Slot != ""
}

// FallbackDevice returns the network device on which cloud-init uses DHCP because the seed configures
// no network, or "". The guest ties that to the MAC address until its next boot. A shared seed counts
// as one without a network, since the apply does not know its contents.
func FallbackDevice(plan, state settings.Document) string {
	slots := guestnet.SortedSlots(state.Addresses())
	hasSeed := HasSeedImage(plan) || len(SharedSeedSlots(plan)) > 0
	if !hasSeed || seedHasNetwork(plan) || len(slots) == 0 {
		return ""
	}
	return slots[0]
}

// seedHasNetwork reports whether the VM's own seed configures its network.
func seedHasNetwork(d settings.Document) bool {
	seed := d.Seed()
	return slices.ContainsFunc([]string{"interfaces", "network_config", "network_config_wo", "network_config_wo_version"}, func(name string) bool { return !settings.IsNull(seed[name]) })
}

// PrivateImportedPassword marks, for the plan, a VM that has the cloud-init password it was imported with.
// The refresh writes it.
const PrivateImportedPassword tfbase.PrivateKey[bool] = "imported_password"

// Windows needs its cloud-init password as it is. PVE stores a hash unless the OS type that is in
// effect before the request is Windows.
const (
	OsTypeKey   = "ostype"
	PasswordKey = "cipassword"
)

// ErrPasswordHashed is the error for a password that Windows could not use.
var ErrPasswordHashed = errors.New("the VM is running with an os_type that is not Windows, so Proxmox VE would store a hash of the password, " +
	`which Windows cannot use. Set power = "stopped" for this apply, or restart the VM with the new os_type first`)

// SlotForDrive returns the slot of a cloud-init drive that is created. former is the slot that it leaves, or "".
func SlotForDrive(config settings.Document, former string, values map[string]string, isARM bool) (string, error) {
	slots := DriveSlotsOf(config, isARM)
	if slot := cmp.Or(DriveLocationIn(config).Slot, former); slot != "" {
		slots = []string{slot}
	}
	i := slices.IndexFunc(slots, func(slot string) bool { return values[slot] == "" })
	if i < 0 {
		return "", fmt.Errorf("there is no free slot for the cloud-init drive among %s: set cloud_init.%s", strings.Join(slots, ", "), vmsettings.DriveSlotName)
	}
	return slots[i], nil
}
