package pvelab

import (
	"path"
	"regexp"

	"terraform-provider-proxmox/pvelab/internal/diskimage"
)

// checkImage checks that a disk image has the format that its name implies, as PVE does for images
// that it did not create. Any data is a valid raw image, and a file without data is not checked.
func (t *task) checkImage(name volumeName, file string, data []byte) error {
	var problem string
	switch {
	case data == nil || name.content != "import":
	case name.format == "ova" && diskimage.FromArchive(data, func(name string) bool { return path.Ext(name) == ".ovf" }) == nil:
		return fail("ova archive has no .ovf file inside")
	case name.format == "qcow2" && !diskimage.HasMagic(data, diskimage.QCOW2Magic):
		problem = "Image is not in qcow2 format"
	case name.format == "qcow2":
		if version, isOverlay := diskimage.QCOW2Header(data); version == 1 {
			problem = "Unsupported qcow2 version 1"
		} else if isOverlay {
			return fail("backing file not allowed for untrusted image '%s'!", file)
		}
	case name.format == "vmdk" && !diskimage.HasMagic(data, diskimage.VMDKMagic):
		problem = "invalid VMDK image descriptor"
	}
	if problem == "" {
		return nil
	}
	t.logf("command '/usr/bin/qemu-img info '--output=json' %s -f %s' failed: exit code 1", file, name.format)
	return fail("qemu-img: Could not open '%s': %s", file, problem)
}

// archivedDiskRE matches the name of a disk inside an OVA.
var archivedDiskRE = regexp.MustCompile(`^(import/[^/]+\.ova)/([^/]+\.(qcow2|raw|vmdk))$`)
