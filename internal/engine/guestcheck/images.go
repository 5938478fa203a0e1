package guestcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// ReplacedImages warns if the run replaces an image that the guest refers to, and the guest's diff does not show
// what that means for it.
func ReplacedImages(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client == nil || !c.UpdatesInPlace() {
		return
	}
	warnOfReloadedMedia(c, f)
	if c.Decided.Rebuild.Runs() {
		return
	}
	warnReplacedSource(c, f, settings.At("template"), c.Config.Values["template"], c.State.Values["template"])
	for slot, disk := range c.Elements("disks") {
		prior := settings.Fields(c.State.Disks()[slot])
		warnReplacedSource(c, f, settings.At("disks").AtMapKey(slot).AtName("import_from"), disk["import_from"], prior["import_from"])
	}
}

// warnOfReloadedMedia announces the change of a running VM's medium that its diff does not show.
func warnOfReloadedMedia(c *guestplan.Change, f *guestplan.Findings) {
	if !c.KeepsRunning() || c.Kind.IsTemplate(c.State) {
		return
	}
	media := c.ReloadedMedia()
	maps.DeleteFunc(media, func(_, volid string) bool { return isBlocked(c, volid) })
	for _, slot := range slices.Sorted(maps.Keys(media)) {
		f.AddAttributeWarning(settings.At("cdrom").AtMapKey(slot).AtName("volume_id"), "A running VM gets another image in its drive",
			fmt.Sprintf("This plan replaces %s under the same name, so %s of %s is empty until the new file is complete.", media[slot], slot, c.Kind.Describe(c.State)))
	}
}

func warnReplacedSource(c *guestplan.Change, f *guestplan.Findings, at path.Path, configured, prior attr.Value) {
	volid, replaced := replacedImage(c, configured, prior)
	if !replaced {
		return
	}
	f.AddAttributeWarning(at, "The image is replaced, but guests that were created from it are not",
		fmt.Sprintf("This plan replaces %s under the same volume id, so %s keeps the operating system from the old image. "+
			`To roll out a new image, put its version into the image's file_name, and set reinstall or replace = "auto" on a VM or container. `+
			"Or name the image in the guest's lifecycle { replace_triggered_by }.", volid, c.Kind.Describe(c.State)))
}

// replacedImage returns the image that an unchanged attribute names, and whether this run replaces that image.
func replacedImage(c *guestplan.Change, configured, prior attr.Value) (volid string, replaced bool) {
	if settings.TextOf(configured) == "" || !configured.Equal(prior) { // A VM's template is a number.
		return "", false
	}
	volid, _ = codec.OVAOf(settings.TextOf(configured))
	file, _ := c.Client.View.PlannedFile(c.State.Node(), volid)
	return file.VolID, file.Replaces && !isBlocked(c, volid)
}

// isBlocked reports whether the resource of an image has warned that its file is in the way, so that it may replace nothing.
func isBlocked(c *guestplan.Change, volid string) bool {
	return slices.ContainsFunc(c.Data.Run().Obstacles(), func(each run.Obstacle) bool { return each.Image == volid })
}
