package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// planImports plans each disk's import_from like the template. No image is copied into a disk that was created blank or
// found by an import.
func (d *vmDraft) planImports(ctx context.Context) {
	for _, slot := range slices.Sorted(maps.Keys(d.State.Disks())) {
		hasImages := !settings.IsNull(vmmodel.ImageOf(d.Config, slot)) && !settings.IsNull(vmmodel.ImageOf(d.State, slot))
		if hasImages && !inPlace(d.Change) {
			d.PlanSource(ctx, settings.At("disks").AtMapKey(slot).AtName("import_from"))
		}
	}
}

// freshImages returns the images that new disks are created from, by slot. Disks from the template
// do not count as new.
func freshImages(c *guestplan.Change) map[string]string {
	images := map[string]string{}
	for slot, disk := range c.Elements("disks") {
		image := settings.TextOf(disk["import_from"])
		if image == "" || c.DeviceOrTakenBack(slot) != "" || c.Unfinished() {
			continue
		}
		if c.Inherited == nil || c.Inherited.Get(slot) == "" {
			images[slot] = image
		}
	}
	return images
}

// usesOfNew returns the capabilities needed to create disks from images, and to set the hardware
// of a VM without a template.
func usesOfNew(c *guestplan.Change) []tfbase.Use {
	var uses []tfbase.Use
	if c.Creates() && !inherits(c.Plan) {
		uses = append(uses, tfbase.Use{Capability: "vm.create-without-template", Action: "set the new VM's CPU type, memory and SCSI controller"})
	}
	for _, image := range slices.Concat(slices.Collect(maps.Values(freshImages(c))), slices.Collect(maps.Values(c.NewDisks))) {
		isOldDisk := c.Decided.Rebuild.Returns() && codec.VolumeOwner(image) == c.State.VMID()
		if image == "" || isOldDisk {
			continue
		}
		storage, _, _ := codec.SplitVolID(image)
		use := tfbase.Use{Capability: "vm.import", Action: "create a disk from " + image, Scope: privileges.Scope{"import": {storage}}}
		if owner := codec.VolumeOwner(image); owner != 0 {
			use.Capability, use.Scope = "vm.copy-disk", privileges.Scope{"source": {strconv.Itoa(owner)}}
		}
		uses = append(uses, use)
		if archive, inOVA := codec.OVAOf(image); inOVA {
			uses = append(uses, tfbase.Use{
				Capability: "vm.import", Action: "extract a disk from " + archive, Scope: privileges.Scope{"import": {storage}, "images": {storage}},
			})
		}
	}
	return uses
}

// checkImports checks that images exist on the VM's node, and are no larger than the disks created
// from them.
func checkImports(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	images := freshImages(c)
	for slot, disk := range c.Elements("disks") {
		if image := images[slot]; image != "" {
			checkImport(ctx, c, f, settings.At("disks").AtMapKey(slot), slot, image, disk["size_gib"])
		}
	}
}

func checkImport(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, slot, image string, size attr.Value) {
	here := at.AtName("import_from")
	storage, _, err := codec.SplitVolID(image)
	if err != nil {
		explain.AddAttributeError(&f.Diagnostics, here, "use the image "+image, err)
		return
	}
	if strings.HasPrefix(image, storage+":iso/") {
		f.AddAttributeError(here, "Cannot import "+image,
			`A file of the content type iso cannot be imported: store it with content = "import" and a file_name that ends in .qcow2 or .raw.`)
		return
	}
	var found proxmox.NodeStorage
	var ok bool
	copies := codec.VolumeOwner(image) != 0
	if copies {
		ok = checkOwnerOfSource(ctx, c, f, here, image)
	} else {
		found, ok = findStorage(ctx, c, f, storage, "import", here)
	}
	if !ok {
		return
	}
	if archive, inOVA := codec.OVAOf(image); inOVA {
		checkOVA(ctx, c, f, here, archive, found)
		checkVersionForOVA(ctx, c, f, here)
		return
	}
	volume, exists, err := c.Client.View.Importable(ctx, c.Node, image)
	isListed := err == nil && exists
	switch {
	case !isListed && (copies || found.Awaits("import")): // Copying another VM's disk does not require the privilege to list it.
	case err != nil:
		f.Forecast(forecast.File.CannotRead(here, fmt.Sprintf("look up %s on node %s", image, c.Node), err))
	case !exists:
		rejectMissingImage(c, f, here, image, bool(found.Shared))
	case volume.Size > 0:
		checkGrowth(c, f, at, slot, size, codec.Size(volume.Size), "of the image is")
	}
}

// checkOwnerOfSource checks the VM whose disk is copied, and reports whether the copy is allowed.
func checkOwnerOfSource(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, volid string) bool {
	interrupts, err := lifecycle.CheckImportSource(ctx, c.Client, c.Node, volid)
	explain.AddAttributeError(&f.Diagnostics, at, "import a disk", err)
	if owner := c.Data.Run().Guest(codec.VolumeOwner(volid)).Update; interrupts && (owner == nil || !owner.Stops) {
		f.AddAttributeWarning(at, "Copying a disk interrupts the running VM that owns it",
			fmt.Sprintf("VM %d cannot be stopped, changed or backed up while %s is copied. At the end Proxmox VE freezes its file systems, "+
				"or suspends and resumes it, even if it was paused. Stop that VM first to avoid this.", codec.VolumeOwner(volid), volid))
	}
	return err == nil
}

// checkOVA checks the OVA that a disk is extracted from. Storages list the archive, not its disks.
func checkOVA(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, archive string, storage proxmox.NodeStorage) {
	var err error
	_, exists := c.Client.View.PlannedFile(c.Node, archive)
	if exists = exists || storage.Awaits("import"); !exists {
		_, exists, err = c.Client.View.File(ctx, c.Node, archive)
	}
	switch {
	case err != nil:
		f.Forecast(forecast.File.CannotRead(at, fmt.Sprintf("look up %s on node %s", archive, c.Node), err))
	case !exists:
		rejectMissingImage(c, f, at, archive, bool(storage.Shared))
	case storage.Type != "" && !storage.Allows(vmmodel.Kind.Content):
		f.Forecast(forecast.Storage.Finds(at, fmt.Sprintf("Cannot extract a disk from %s", archive),
			fmt.Sprintf("Proxmox VE extracts the disk on the OVA's storage, and %s does not allow the content type images. "+
				"Allow that content type, or put the OVA on a storage that allows it.", storage.Storage)))
	}
}

// checkVersionForOVA rejects a disk from an OVA for an existing VM, if PVE would wait for the VM's lock
// while it holds it. The fix came with an update of 9.1.
func checkVersionForOVA(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path) {
	if c.Creates() {
		return
	}
	version, err := c.Client.Cluster.Version(ctx)
	if err != nil {
		f.Forecast(forecast.Settings.CannotRead(path.Empty(), "read the version of Proxmox VE", err))
	} else if !version.AtLeast(9, 1) {
		f.Forecast(forecast.Settings.Finds(at, "Importing from an OVA into an existing VM requires Proxmox VE 9.2",
			"The cluster runs "+version.String()+", which imports an OVA's disk only into a new VM. Upgrade it, or import the disk into a proxmox_template, "+
				"or store the disk alone: a proxmox_image with compression = \"tar\" and a file_name that ends in .vmdk extracts it from the OVA."))
	}
}

// findStorage finds a storage that the VM's node can use for a content type.
func findStorage(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, name, content string, at path.Path) (proxmox.NodeStorage, bool) {
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		guestcheck.ExplainNode(ctx, c, f, forecast.Storage, err)
		return proxmox.NodeStorage{}, false
	}
	return clustercheck.FindStorage(ctx, c.Client, storages, c.Node, name, content, at, &f.Diagnostics)
}

// rejectMissingImage reports an image that is missing on the VM's node.
func rejectMissingImage(c *guestplan.Change, f *guestplan.Findings, at path.Path, volid string, shared bool) {
	storage, _, _ := strings.Cut(volid, ":")
	detail := "Upload the image, or choose another image."
	if !shared {
		detail = fmt.Sprintf("Storage %q is not shared: an image has to be on the VM's own node. Put it on %s, or on a shared storage. "+
			"For VMs on several nodes, give proxmox_image a for_each over those nodes.", storage, c.Node)
	}
	detail += " If a proxmox_image creates the image, refer to its volume_id." + c.Client.Facts.WhyNoPeers()
	f.Forecast(forecast.File.Finds(at, fmt.Sprintf("There is no image %s on node %s", volid, c.Node), detail))
}
