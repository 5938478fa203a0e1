package pvelab

import (
	"archive/tar"
	"bytes"
	"encoding/binary"
	"io"
	"path"
	"regexp"
)

// A qcow2 image stores its virtual size at byte 24, and a VMDK its sector count at byte 12.
const (
	qcow2Magic = "QFI\xfb"
	vmdkMagic  = "KDMV"
	imageHead  = 32
	sectorSize = 512
)

func hasMagic(data []byte, magic string) bool {
	return len(data) >= imageHead && bytes.HasPrefix(data, []byte(magic))
}

// virtualSizeOf returns the virtual size of a disk image.
func virtualSizeOf(format string, data []byte) int64 {
	switch {
	case format == "qcow2" && hasMagic(data, qcow2Magic):
		return int64(binary.BigEndian.Uint64(data[24:])) //nolint:gosec // No disk is that large.
	case format == "vmdk" && hasMagic(data, vmdkMagic):
		return int64(binary.LittleEndian.Uint64(data[12:])) * sectorSize //nolint:gosec // No disk is that large.
	}
	return (int64(len(data)) + sectorSize - 1) / sectorSize * sectorSize
}

// checkImage checks that a disk image has the format that its name implies, as PVE does for images
// that it did not create. Any data is a valid raw image, and a file without data is not checked.
func (t *task) checkImage(name volumeName, file string, data []byte) error {
	var problem string
	switch {
	case data == nil || name.content != "import":
	case name.format == "ova" && fromArchive(data, func(name string) bool { return path.Ext(name) == ".ovf" }) == nil:
		return fail("ova archive has no .ovf file inside")
	case name.format == "qcow2" && !hasMagic(data, qcow2Magic):
		problem = "Image is not in qcow2 format"
	case name.format == "vmdk" && !hasMagic(data, vmdkMagic):
		problem = "invalid VMDK image descriptor"
	}
	if problem == "" {
		return nil
	}
	t.logf("command '/usr/bin/qemu-img info '--output=json' %s -f %s' failed: exit code 1", file, name.format)
	return fail("qemu-img: Could not open '%s': %s", file, problem)
}

// fromArchive returns the first wanted file in a tar archive, or nil if there is none.
func fromArchive(archive []byte, wanted func(name string) bool) []byte {
	files := tar.NewReader(bytes.NewReader(archive))
	for {
		file, err := files.Next()
		if err != nil {
			return nil
		}
		if !wanted(file.Name) {
			continue
		}
		data, err := io.ReadAll(files)
		if err != nil {
			return nil
		}
		return data
	}
}

// archivedDiskRE matches the name of a disk inside an OVA.
var archivedDiskRE = regexp.MustCompile(`^(import/[^/]+\.ova)/([^/]+\.(qcow2|raw|vmdk))$`)
