package imagefile

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/textfile"
)

const sectorSize = 512

// CheckDisk reads the structure of an unpacked disk image. It returns an error if the image is
// incomplete, and otherwise a doubt, or "", that completes a sentence whose subject is the file.
func CheckDisk(file io.ReaderAt, size int64) (doubt string, err error) {
	head := make([]byte, min(size, headSize))
	if _, err := file.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return "", &ReadError{err}
	}
	switch detect(head) {
	case QCOW2:
		dataEnd, err := checkQCOW2(file, size, head)
		return doubtOfEnd(size, dataEnd), err
	case VMDK:
		dataEnd, err := checkVMDK(file, size, head)
		return cmp.Or(doubtOfEnd(size, dataEnd), doubtOfLineEnds(head), doubtOfSectors(size)), err
	case Raw:
		return checkRaw(file, size, head)
	default:
		return "", nil
	}
}

// checkRaw returns the doubt about a raw disk. None is an error: some firmware images end in the middle
// of their last sector, and boot.
func checkRaw(file io.ReaderAt, size int64, head []byte) (doubt string, _ error) {
	hasBootSector := len(head) == sectorSize && strings.HasSuffix(string(head), "\x55\xaa")
	switch {
	case hasBootSector:
		end, err := gptEnd(file)
		if err != nil {
			return "", err
		}
		if end = max(end, partitionsEnd(head)); end > size {
			return fmt.Sprintf("has %d bytes, but its partitions end at byte %d", size, end), nil
		}
		return doubtOfSectors(size), nil
	case strings.HasPrefix(string(head), "hsqs"):
		return "is a SquashFS file system without a partition table, from which no VM boots", nil
	case isSavedAsText(string(head)):
		return "seems to have been saved as text, as by an editor or by > in Windows PowerShell", nil
	case size%sectorSize != 0:
		return fmt.Sprintf("has no boot sector, and its %d bytes are no whole number of sectors", size), nil
	}
	return "", nil
}

// doubtOfSectors returns the doubt about a file that ends within a sector.
func doubtOfSectors(size int64) string {
	if size%sectorSize == 0 {
		return ""
	}
	return fmt.Sprintf("has %d bytes, which are no whole number of sectors, as after a cut or a transfer as text", size)
}

// doubtOfLineEnds checks the line endings that a VMDK's header has in order to show a transfer as text.
func doubtOfLineEnds(head []byte) string {
	const flagsAt, hasLineEnds, lineEndsAt = 8, 1, 73
	hasThem := len(head) == headSize && strings.HasPrefix(string(head), "KDMV") && head[flagsAt]&hasLineEnds != 0
	if !hasThem || strings.HasPrefix(string(head[lineEndsAt:]), "\n \r\n") {
		return ""
	}
	return "has other line endings in its header, as after a transfer as text"
}

// isSavedAsText recognizes a byte order mark, and what a conversion to ASCII leaves of a boot sector's signature.
func isSavedAsText(head string) bool {
	hasTextEncoding := strings.HasPrefix(head, textfile.BOM) || textfile.IsUTF16(head)
	hasConvertedSignature := strings.HasSuffix(head, "\x55?") || strings.HasSuffix(head, "\x55\x2a")
	return hasTextEncoding || hasConvertedSignature
}

// gptEnd returns where the backup of a disk's GPT header ends, or 0 if it has no GPT.
func gptEnd(file io.ReaderAt) (int64, error) {
	const backupAt, maxSectors = 32, 1 << 53
	header := make([]byte, backupAt+8)
	if _, err := file.ReadAt(header, sectorSize); err != nil && !errors.Is(err, io.EOF) {
		return 0, &ReadError{err}
	}
	backup := binary.LittleEndian.Uint64(header[backupAt:])
	if !strings.HasPrefix(string(header), "EFI PART") || backup > maxSectors {
		return 0, nil
	}
	return (int64(backup) + 1) * sectorSize, nil
}

// partitionsEnd returns where the last partition of a boot sector ends, or 0 if it has no partition
// table. A disk with GPT has one partition there that covers all of it, or has no size.
func partitionsEnd(bootSector []byte) (end int64) {
	const tableAt, entrySize, bootable, anySize = 446, 16, 0x80, 1<<32 - 1
	for entry := range slices.Chunk(bootSector[tableAt:tableAt+4*entrySize], entrySize) {
		if entry[0]&^bootable != 0 {
			return 0
		}
		first, count := binary.LittleEndian.Uint32(entry[8:]), binary.LittleEndian.Uint32(entry[12:])
		if isUsed := entry[4] != 0; isUsed && count != anySize {
			end = max(end, (int64(first)+int64(count))*sectorSize)
		}
	}
	return end
}

// doubtOfEnd returns the doubt about a file that ends within its last cluster. That is no error,
// because the formats let a writer omit zeros there.
func doubtOfEnd(size int64, dataEnd uint64) string {
	if dataEnd <= uint64(size) { //nolint:gosec // A size is not negative.
		return ""
	}
	return fmt.Sprintf("has %d bytes, but its data ends at byte %d", size, dataEnd)
}

var errCutDisk = errors.New("it is truncated: its tables refer to data beyond its end. Download or copy it again")

// checkQCOW2 checks that the file has each cluster that its tables refer to. PVE accepts a truncated
// one, and the guest reads zeros. An invalid header is left to PVE. It returns where the last whole
// cluster ends.
func checkQCOW2(file io.ReaderAt, size int64, head []byte) (dataEnd uint64, _ error) {
	var header struct {
		_            [4]byte
		Version      uint32
		_            [12]byte
		ClusterBits  uint32
		Size         uint64
		_            [4]byte
		Tables       uint32
		TablesAt     uint64
		_            [24]byte
		Incompatible uint64
	}
	const (
		externalData, subclusters = 1 << 2, 1 << 4
		offsetMask                = 1<<56 - sectorSize
		compressed, readsZeros    = 1 << 62, 1
		maxTables                 = 4 << 20
	)
	_, err := binary.Decode(head, binary.BigEndian, &header)
	if header.Version == 2 { // Its header ends earlier.
		header.Incompatible = 0
	}
	hasKnownVersion := header.Version == 2 || header.Version == 3
	hasValidClusterSize := header.ClusterBits >= 9 && header.ClusterBits <= 21
	isKnown := err == nil && hasKnownVersion && hasValidClusterSize
	if !isKnown || header.Tables > maxTables || header.Incompatible&externalData != 0 {
		return 0, nil
	}
	end, entrySize := uint64(size), 8 //nolint:gosec // A size is not negative.
	if header.Incompatible&subclusters != 0 {
		entrySize = 16
	}
	tables, table := make([]byte, 8*header.Tables), make([]byte, 1<<header.ClusterBits)
	hasWholeClusters := header.Incompatible&subclusters == 0 && header.Size%uint64(len(table)) == 0
	if err := readWithin(file, tables, header.TablesAt, end); err != nil {
		return 0, err
	}
	// No more tables are read than fit into the file.
	for room := end / uint64(len(table)); len(tables) > 0 && room > 0; tables = tables[8:] {
		tableAt := binary.BigEndian.Uint64(tables) & offsetMask
		if tableAt == 0 {
			continue
		}
		if err := readWithin(file, table, tableAt, end); err != nil {
			return 0, err
		}
		room--
		for entries := table; len(entries) > 0; entries = entries[entrySize:] {
			entry := binary.BigEndian.Uint64(entries)
			lastAt := entry & offsetMask
			if entry&compressed != 0 { // The upper bits count its further sectors.
				offsetBits := 70 - header.ClusterBits
				lastAt = entry&(1<<offsetBits-sectorSize) + entry&(compressed-1)>>offsetBits*sectorSize
			} else if entry&readsZeros != 0 {
				continue
			} else if lastAt != 0 && hasWholeClusters {
				dataEnd = max(dataEnd, lastAt+uint64(len(table)))
			}
			if lastAt >= end {
				return 0, errCutDisk
			}
		}
	}
	return dataEnd, nil
}

// checkVMDK checks the footer of a stream-optimized VMDK, as appliances have it. For another sparse one
// it returns where the last grain ends.
func checkVMDK(file io.ReaderAt, size int64, head []byte) (dataEnd uint64, _ error) {
	var header struct {
		Magic                  [4]byte
		_, Flags               uint32
		Sectors, GrainSectors  uint64
		_                      [16]byte
		TableEntries           uint32
		_, DirectoryAt, DataAt uint64
	}
	const directoryAtEnd, tableEntries, maxSectors, compressed = 1<<64 - 1, 512, 1 << 37, 1 << 16
	_, err := binary.Decode(head, binary.LittleEndian, &header)
	isKnown := err == nil && string(header.Magic[:]) == "KDMV" && header.TableEntries == tableEntries
	hasValidSizes := header.GrainSectors >= 8 && header.GrainSectors <= maxSectors && header.Sectors <= maxSectors
	if !isKnown || !hasValidSizes {
		return 0, nil
	}
	end := uint64(size) //nolint:gosec // A size is not negative.
	if header.DirectoryAt == directoryAtEnd {
		footer := make([]byte, len(header.Magic)) // A copy of the header, in the last sector but one.
		if err := readWithin(file, footer, end-2*sectorSize, end); err != nil || string(footer) == "KDMV" {
			return 0, err
		}
		return 0, errCutDisk
	}
	covered := header.GrainSectors * tableEntries
	directory, table := make([]byte, 4*((header.Sectors+covered-1)/covered)), make([]byte, 4*tableEntries)
	if err := readWithin(file, directory, header.DirectoryAt*sectorSize, end); err != nil {
		return 0, err
	}
	var lastAt uint64
	for room := end / uint64(len(table)); len(directory) > 0 && room > 0; directory = directory[4:] {
		tableAt := uint64(binary.LittleEndian.Uint32(directory)) * sectorSize
		if tableAt <= sectorSize { // The values 0 and 1 stand for zeros.
			continue
		}
		if err := readWithin(file, table, tableAt, end); err != nil {
			return 0, err
		}
		room--
		for entries := table; len(entries) > 0; entries = entries[4:] {
			lastAt = max(lastAt, uint64(binary.LittleEndian.Uint32(entries))*sectorSize)
		}
	}
	if lastAt <= sectorSize {
		return 0, nil
	}
	marker := make([]byte, 12) // A compressed grain begins with its sector on the disk and its size.
	if err := readWithin(file, marker, lastAt, end); err != nil {
		return 0, err
	}
	if header.Flags&compressed != 0 {
		return lastAt + uint64(len(marker)) + uint64(binary.LittleEndian.Uint32(marker[8:])), nil
	}
	return lastAt + header.GrainSectors*sectorSize, nil
}

// readWithin fills a buffer from a file of the size end.
func readWithin(file io.ReaderAt, into []byte, at, end uint64) error {
	if at > end || uint64(len(into)) > end-at {
		return errCutDisk
	}
	if n, err := file.ReadAt(into, int64(at)); n < len(into) { //nolint:gosec // It is below the file's size.
		return &ReadError{err}
	}
	return nil
}
