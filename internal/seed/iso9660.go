package seed

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// This file lays out an image itself. The libraries kdomanski/iso9660 and diskfs/go-diskfs both stage the files on
// disk, and a seed contains secrets. The former also writes the current time into an image, and lacks the Joliet names
// that Windows needs. The lab and the tests read the images with it, as an independent check.
//
// The numbers in comments are sections of ECMA-119.

const (
	primarySector = 16
	terminator    = "\xffCD001\x01"
	isDirectory   = 2
)

// volume is one view of an image's files. Joliet is the second view, from which Linux and Windows
// get names with their case.
type volume struct {
	joliet bool
	label  string
	// paths is the sector of the first of two path tables.
	paths int
	// root is the first sector of the root directory, and rootSize its size in bytes.
	root, rootSize int
}

// layOut returns the sectors before the files, which are in directory order.
func layOut(files []file, label string) []byte {
	volumes := []volume{{label: label}, {label: label, joliet: true}}
	next := primarySector + len(volumes) + 1
	for i := range volumes {
		v := &volumes[i]
		v.paths, v.root, v.rootSize = next, next+2, len(v.directory(files, 0))
		next = v.root + v.rootSize/sector
	}
	return writeHead(volumes, files, next)
}

func writeHead(volumes []volume, files []file, firstFile int) []byte {
	head, total := make([]byte, firstFile*sector), firstFile
	for _, each := range files {
		total += sectorsOf(len(each.content))
	}
	for i, v := range volumes {
		descriptor := head[(primarySector+i)*sector:]
		v.describe(descriptor, total)
		v.writePathTables(head, descriptor)
		copy(head[v.root*sector:], v.directory(files, firstFile))
	}
	copy(head[(primarySector+len(volumes))*sector:], terminator)
	return head
}

func sectorsOf(size int) int { return (size + sector - 1) / sector }

// text encodes ASCII text, padded with spaces to at least size bytes.
func (v volume) text(text string, size int) string {
	if !v.joliet {
		return fmt.Sprintf("%-*s", size, text)
	}
	var wide []byte
	for _, character := range fmt.Appendf(nil, "%-*s", size/2, text) {
		wide = append(wide, 0, character)
	}
	return string(wide)
}

// directory returns the sectors of the root directory. No record crosses the end of a sector (6.8.1.1).
func (v volume) directory(files []file, next int) []byte {
	all := slices.Concat(record("\x00", v.root, v.rootSize, isDirectory), record("\x01", v.root, v.rootSize, isDirectory))
	rest := func() int { return sectorsOf(len(all))*sector - len(all) }
	for _, each := range files {
		name := each.name + ";1"
		if v.joliet {
			name = v.text(each.name, 0)
		}
		entry := record(name, next, len(each.content), 0)
		if len(entry) > rest() {
			all = append(all, make([]byte, rest())...)
		}
		all = append(all, entry...)
		next += sectorsOf(len(each.content))
	}
	return append(all, make([]byte, rest())...)
}

// describe writes the primary (8.4) or supplementary (8.5) volume descriptor.
func (v volume) describe(to []byte, sectors int) {
	const date, noDate = "2000010100000000\x00", "0000000000000000\x00"
	copy(to, "\x01CD001\x01\x00"+v.text("LINUX", 32)+v.text(v.label, 32))
	if v.joliet {
		to[0] = 2
		copy(to[88:], "%/E") // Names are in UCS-2.
	}
	copy(to[80:], both32(sectors))
	copy(to[120:], slices.Concat(both16(1), both16(1), both16(sector))) // The first volume of one, and its block size.
	copy(to[156:], record("\x00", v.root, v.rootSize, isDirectory))
	copy(to[190:], v.text("", 512)) // The volume set, the publisher, the preparer and the application have no names.
	for _, at := range []int{702, 739, 776} {
		copy(to[at:], v.text("", 37)) // There is no copyright, abstract or bibliographic file.
	}
	copy(to[813:], date+date+noDate+date+"\x01") // Creation, modification, expiration, effect, and the version.
}

// writePathTables writes the list of directories in both byte orders (9.4). It has only the root.
func (v volume) writePathTables(head, descriptor []byte) {
	const size = 10
	root := both32(v.root)
	copy(head[v.paths*sector:], slices.Concat([]byte{1, 0}, root[:4], []byte{1, 0}))
	copy(head[(v.paths+1)*sector:], slices.Concat([]byte{1, 0}, root[4:], []byte{0, 1}))
	copy(descriptor[132:], both32(size))
	copy(descriptor[140:], both32(v.paths)[:4])
	copy(descriptor[148:], both32(v.paths + 1)[4:])
}

// record returns a directory record (9.1).
func record(name string, firstSector, size int, flags byte) []byte {
	recorded := []byte{100, 1, 1, 0, 0, 0, 0} // The start of the year 2000.
	all := slices.Concat([]byte{0, 0}, both32(firstSector), both32(size), recorded, []byte{flags, 0, 0}, both16(1), []byte{0}, []byte(name))
	if len(all)%2 == 1 {
		all = append(all, 0)
	}
	all[0], all[32] = byte(len(all)), byte(len(name)) //nolint:gosec // The names are short.
	return all
}

// both16 encodes a number in both byte orders (7.2.3).
func both16(n uint16) []byte {
	return binary.BigEndian.AppendUint16(binary.LittleEndian.AppendUint16(nil, n), n)
}

// both32 encodes a number in both byte orders (7.3.3).
func both32(n int) []byte {
	value := uint32(n) //nolint:gosec // A seed is limited to MaxContent.
	return binary.BigEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, value), value)
}
