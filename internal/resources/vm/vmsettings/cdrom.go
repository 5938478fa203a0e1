package vmsettings

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// EmptyDrive is a CD-ROM drive without a medium.
const EmptyDrive = "none,media=cdrom"

// NoMedium is the volume of an empty drive.
const NoMedium = "none"

// hostDrive is the volume of a drive that passes the node's optical drive through.
const hostDrive = "cdrom"

// IsImage reports whether a drive's volume is an ISO image on a storage.
func IsImage(volume string) bool { return imageForm.MatchString(volume) }

// IsInsertable reports whether the provider puts a volume into a drive. Any other may be a guest's
// disk, or make PVE allocate one.
func IsInsertable(volume string) bool {
	return volume == NoMedium || volume == hostDrive || isHostPath(volume) || IsImage(volume)
}

func isHostPath(volume string) bool { return strings.HasPrefix(volume, "/") }

var (
	imageForm  = lazyregexp.New(`^[A-Za-z][A-Za-z0-9._-]*:iso/[^/,]+\.(?i:iso|img)$`)
	mediumForm = lazyregexp.New(`^(none|cdrom|/[^,]+|[A-Za-z][A-Za-z0-9._-]*:[^,]+)$`)
)

// CDROMGroup contains only the configured drives, not the seed's or the template's own.
var CDROMGroup = &settings.Group{
	Name: "cdrom", Slots: &settings.Slots{Names: guestconfig.DiskSlots, Holds: IsDrive}, InDevices: true, Uses: []settings.Use{images, hostCDROM},
	Doc: "CD-ROM drives, by slot (`ide2`, `sata0`, `scsi2` …). The image can change while the VM runs; adding or removing a drive needs a reboot, but a removed drive is emptied at once. " +
		"If you configure the slot of PVE's cloud-init drive, your drive replaces the cloud-init drive, unless `cloud_init` is set.",
	Settings: []settings.Setting{{
		Name: "volume_id", Source: settings.Required, Place: Medium{},
		Form: settings.Text{Validators: []validator.String{validators.RegexMatches(mediumForm, "must be the volume id of an ISO image, such as local:iso/debian.iso, or none, cdrom or a path on the node")}},
		Live: settings.Immediate, Root: isHostPath,
		Doc: "The image, such as `local:iso/debian.iso` or the `volume_id` of a `proxmox_seed_iso`; `none` leaves the drive empty. " +
			"`cdrom` passes the node's optical drive through, and a path such as `/dev/sr1` another device. " +
			"A volume that is not an ISO image can stay in the drive of an imported VM, but cannot be inserted.",
	}},
}

// IsDrive reports whether a value is a CD-ROM drive other than PVE's cloud-init drive.
func IsDrive(value string) bool {
	drive, err := codec.ParseDisk(value)
	return err == nil && drive.IsCDROM() && !drive.IsCloudInit()
}

// Medium is the volume in a CD-ROM drive.
type Medium struct{}

// Get implements [settings.Place].
func (Medium) Get(value string) (string, bool) {
	drive, err := codec.ParseDisk(value)
	return drive.Volume, err == nil && drive.Volume != ""
}

// Put implements [settings.Place]. It drops the size, which belongs to the old medium.
func (Medium) Put(_, text string) (string, error) {
	return settings.Prop{Name: "file", Bare: true}.Put("media=cdrom", text)
}

// Drop implements [settings.Place].
func (Medium) Drop(string) (string, error) { return EmptyDrive, nil }

// Properties implements [settings.Place].
func (Medium) Properties() []string { return []string{"file"} }
