package vm

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// emptyDrive is a CD-ROM drive without a medium.
const emptyDrive = "none,media=cdrom"

// noMedium is the volume of an empty drive.
const noMedium = "none"

var imageForm = regexp.MustCompile(`^(none|[A-Za-z][A-Za-z0-9._-]*:iso/[^/,]+\.(?i:iso|img))$`)

// cdromGroup holds configured drives only: a seed's and the template's own are
// not in it.
var cdromGroup = &settings.Group{
	Name: "cdrom", Slots: &settings.Slots{Names: guestconfig.DiskSlots, Holds: isDrive}, InDevices: true, Uses: []settings.Use{images},
	Doc: "CD-ROM drives, by slot (`ide2`, `sata0`, `scsi2` …). The image can change while the VM runs; adding or removing a drive needs a reboot. " +
		"A drive configured in the slot of PVE's cloud-init drive replaces that, unless `cloud_init` is set.",
	Settings: []settings.Setting{{
		Name: "volume_id", Source: settings.Required, Place: medium{}, Live: settings.AtOnce,
		Form: settings.Text{Validators: []validator.String{stringvalidator.RegexMatches(imageForm, "is the volume id of an ISO image, such as local:iso/debian.iso, or none")}},
		Doc:  "The image, such as `local:iso/debian.iso` or the `volume_id` of a `proxmox_seed_iso`; `none` leaves the drive empty.",
	}},
}

// isDrive reports whether a value is a CD-ROM drive that is not PVE's own for cloud-init.
func isDrive(value string) bool {
	drive, err := codec.ParseDisk(value)
	return err == nil && drive.IsCDROM() && !drive.IsCloudInit()
}

// medium is the volume in a CD-ROM drive.
type medium struct{}

func (medium) Get(value string) (string, bool) {
	drive, err := codec.ParseDisk(value)
	return drive.Volume, err == nil && drive.Volume != ""
}

// Put forgets the size, which is the old medium's.
func (medium) Put(_, text string) (string, error) {
	return settings.Prop{Name: "file", Bare: true}.Put("media=cdrom", text)
}

func (medium) Drop(string) (string, error) { return emptyDrive, nil }

func (medium) Properties() []string { return []string{"file"} }

// checkDrives refuses drives in slots that are something else.
func (d *vmDraft) checkDrives() {
	if slot := settings.TextOf(settings.Fields(d.Config.Values["seed"])["slot"]); !settings.IsNull(settings.Entries(d.Config.Values["cdrom"])[slot]) {
		d.Diags.AddAttributeError(settings.At("seed").AtName("slot"), slot+" is configured for both a CD-ROM drive and the seed", "Remove it from cdrom, or give the seed another slot.")
	}
	if seed := d.Config.Values["seed"]; settings.IsKnown(seed) && settings.IsNull(settings.Fields(seed)["slot"]) && !slices.ContainsFunc(cloudInitSlots, d.isUnclaimed) {
		d.Diags.AddAttributeError(settings.At("seed"), "There is no free drive for the seed",
			"Drives or disks are configured in all of "+strings.Join(cloudInitSlots, ", ")+". Leave one of them free, or set seed.slot.")
	}
	for _, slot := range d.drives() {
		if _, isDisk := settings.Entries(d.Config.Values["disks"])[slot]; isDisk {
			d.Diags.AddAttributeError(d.driveAt(slot), "Cannot add a CD-ROM drive: "+slot+" is a disk", "The slot is configured in disks, too. A drive needs another slot.")
			continue
		}
		device, exists := d.diskInState(slot)
		switch {
		case !exists || len(d.Replaces) > 0:
		case device.IsCloudInit():
			d.keepCloudInitDrive(slot)
		case !device.IsCDROM():
			d.Diags.AddAttributeError(d.driveAt(slot), "Cannot add a CD-ROM drive: "+slot+" is a disk", "The VM has "+slot+"="+device.Text()+". A drive needs another slot.")
		}
	}
}

// isUnclaimed reports whether neither a drive nor a disk is configured in a slot.
func (d *vmDraft) isUnclaimed(slot string) bool {
	return settings.Entries(d.Config.Values["cdrom"])[slot] == nil && settings.Entries(d.Config.Values["disks"])[slot] == nil
}

// keepCloudInitDrive refuses a drive in the place of the one that brings what is
// configured in cloud_init.
func (d *vmDraft) keepCloudInitDrive(slot string) {
	if settings.IsNull(d.Config.Values["cloud_init"]) || drivePlaceIn(d.Config).slot != "" {
		return
	}
	d.Diags.AddAttributeError(d.driveAt(slot), slot+" is the cloud-init drive and cannot be removed",
		"PVE uses it to pass cloud_init to the VM. Give the image another slot, or use seed instead of cloud_init.")
}

// drives are the slots of configured drives, the seed's included, sorted.
func (d *vmDraft) drives() []string {
	slots := slices.Collect(maps.Keys(settings.Entries(d.Config.Values["cdrom"])))
	if slot := settings.TextOf(settings.Fields(d.Config.Values["seed"])["slot"]); slot != "" {
		slots = append(slots, slot)
	}
	slices.Sort(slots)
	return slots
}

func (d *vmDraft) driveAt(slot string) path.Path {
	if _, isDrive := settings.Entries(d.Config.Values["cdrom"])[slot]; isDrive {
		return settings.At("cdrom").AtMapKey(slot)
	}
	return settings.At("seed").AtName("slot")
}

// checkTemplateDrives refuses drives in slots that are disks of the template.
func (d *vmDraft) checkTemplateDrives(template *guestconfig.Config) {
	disks, drives := template.Disks(), template.CDROMs()
	for _, slot := range d.drives() {
		if drives[slot].IsCloudInit() {
			d.keepCloudInitDrive(slot)
		}
		if _, isDisk := disks[slot]; isDisk {
			d.Diags.AddAttributeError(d.driveAt(slot), "Cannot add a CD-ROM drive: "+slot+" is a disk",
				fmt.Sprintf("In %s it is %s=%s. A drive needs another slot.", origin(template), slot, template.Get(slot)))
		}
	}
}

// checkImages checks that images which come into a drive are on the VM's node.
func (d *vmDraft) checkImages(ctx context.Context, c *guests.Checker) {
	for slot, drive := range d.Elements("cdrom") {
		volume := drive["volume_id"]
		held := settings.Fields(settings.Entries(d.State.Values["cdrom"])[slot])["volume_id"]
		if !settings.IsKnown(volume) || settings.TextOf(volume) == noMedium || volume.Equal(held) {
			continue
		}
		d.checkImage(ctx, c, settings.At("cdrom").AtMapKey(slot).AtName("volume_id"), settings.TextOf(volume))
	}
}

func (d *vmDraft) checkImage(ctx context.Context, c *guests.Checker, here path.Path, volid string) {
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		explain.AddAttributeError(d.Diags, here, "use the image "+volid, err)
		return
	}
	found, ok := d.findStorage(ctx, c, storage, "iso", here)
	if !ok {
		return
	}
	if _, planned := c.Client.View.PlannedFile(c.Node, volid); planned {
		return
	}
	images, err := c.Client.View.Images(ctx, c.Node, storage)
	if err != nil {
		explain.AddAttributeError(d.Diags, here, fmt.Sprintf("list the images of storage %q on node %s", storage, c.Node), err)
		return
	}
	if slices.ContainsFunc(images, func(v proxmox.Volume) bool { return v.VolID == volid }) {
		return
	}
	d.refuseAbsent(here, volid, c.Node, bool(found.Shared))
}
