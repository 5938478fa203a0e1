// Package diskimage reads the headers of disk images, and the files of an OVA.
package diskimage

import (
	"archive/tar"
	"bytes"
	"encoding/binary"
	"io"
)

// A qcow2 image stores its virtual size at byte 24, and a VMDK its sector count at byte 12.
const (
	QCOW2Magic = "QFI\xfb"
	VMDKMagic  = "KDMV"
	imageHead  = 32
	SectorSize = 512
)

// HasMagic reports whether data has a whole header that starts with magic.
func HasMagic(data []byte, magic string) bool {
	return len(data) >= imageHead && bytes.HasPrefix(data, []byte(magic))
}

// QCOW2Header returns the version of a qcow2 image, and whether it names a backing file. data must
// have its magic.
func QCOW2Header(data []byte) (version uint32, isOverlay bool) {
	return binary.BigEndian.Uint32(data[4:]), binary.BigEndian.Uint64(data[8:]) != 0
}

// VirtualSize returns the virtual size of a disk image.
func VirtualSize(format string, data []byte) int64 {
	switch {
	case format == "qcow2" && HasMagic(data, QCOW2Magic):
		return int64(binary.BigEndian.Uint64(data[24:])) //nolint:gosec // No disk is that large.
	case format == "vmdk" && HasMagic(data, VMDKMagic):
		return int64(binary.LittleEndian.Uint64(data[12:])) * SectorSize //nolint:gosec // No disk is that large.
	}
	return (int64(len(data)) + SectorSize - 1) / SectorSize * SectorSize
}

// FromArchive returns the first wanted file in a tar archive, or nil if there is none.
func FromArchive(archive []byte, wanted func(name string) bool) []byte {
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
