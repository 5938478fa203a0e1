package guests

import (
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
)

// WarnReplacedImages warns of images that this run replaces under the volume id which the
// guest refers to. The guest's configuration does not change, so its plan shows nothing.
func (d *Draft) WarnReplacedImages() {
	if d.Client == nil || d.Creates() || d.Rebuilds || len(d.Replaces) > 0 {
		return
	}
	d.warnReplacedSource(settings.At("template"), d.Config.Values["template"], d.State.Values["template"])
	for slot, disk := range d.Elements("disks") {
		held := settings.Fields(settings.Entries(d.State.Values["disks"])[slot])
		d.warnReplacedSource(settings.At("disks").AtMapKey(slot).AtName("import_from"), disk["import_from"], held["import_from"])
	}
	for slot, drive := range d.Elements("cdrom") {
		held := settings.Fields(settings.Entries(d.State.Values["cdrom"])[slot])
		if volid, replaced := d.replacedImage(drive["volume_id"], held["volume_id"]); replaced {
			d.Diags.AddAttributeWarning(settings.At("cdrom").AtMapKey(slot).AtName("volume_id"), "An ISO image cannot be replaced while it is in a drive",
				fmt.Sprintf("This plan replaces %s under the same volume id, and %s has it in %s, so deleting the old file will fail. "+
					"Give the new image its own file_name, and set lifecycle { create_before_destroy = true } on it.", volid, d.Kind.Describe(d.State), slot))
		}
	}
}

func (d *Draft) warnReplacedSource(at path.Path, configured, held attr.Value) {
	volid, replaced := d.replacedImage(configured, held)
	if !replaced {
		return
	}
	d.Diags.AddAttributeWarning(at, "The image is replaced, but guests that were created from it are not",
		fmt.Sprintf("This plan replaces %s under the same volume id, so %s keeps the system of the old image. "+
			"To roll out a new image, put its version into file_name, or name the image in the guest's lifecycle { replace_triggered_by }.", volid, d.Kind.Describe(d.State)))
}

// replacedImage is the volume that an unchanged attribute names, if this run replaces it.
func (d *Draft) replacedImage(configured, held attr.Value) (volid string, replaced bool) {
	if !settings.IsKnown(configured) || !configured.Equal(held) {
		return "", false
	}
	file, _ := d.Client.View.PlannedFile(d.State.Text("node"), settings.TextOf(configured))
	return file.VolID, file.Replaces
}
