package pvelab

import (
	"archive/tar"
	"bytes"
	"encoding/binary"
	"io"
	"path"
	"regexp"
)

// A qcow2 image has the size of its disk at byte 24, a VMDK its sectors at byte 12.
const (
	qcow2Magic = "QFI\xfb"
	vmdkMagic  = "KDMV"
	imageHead  = 32
	sectorSize = 512
)

func hasMagic(data []byte, magic string) bool {
	return len(data) >= imageHead && bytes.HasPrefix(data, []byte(magic))
}

// virtualSizeOf is the size of the disk that an image holds.
func virtualSizeOf(format string, data []byte) int64 {
	switch {
	case format == "qcow2" && hasMagic(data, qcow2Magic):
		return int64(binary.BigEndian.Uint64(data[24:])) //nolint:gosec // No disk is that large.
	case format == "vmdk" && hasMagic(data, vmdkMagic):
		return int64(binary.LittleEndian.Uint64(data[12:])) * sectorSize //nolint:gosec // No disk is that large.
	}
	return (int64(len(data)) + sectorSize - 1) / sectorSize * sectorSize
}

// checkImage holds a disk image against its name, as PVE does with what it did not make
// itself. Anything is a raw image, and without data there is nothing to look at.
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

// fromArchive is the first wanted file of a tar archive, nil where it has none.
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

// archivedDiskRE is the name of a disk inside an OVA.
var archivedDiskRE = regexp.MustCompile(`^(import/[^/]+\.ova)/([^/]+\.(qcow2|raw|vmdk))$`)
