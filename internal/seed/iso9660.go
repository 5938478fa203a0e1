package seed

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// The sectors before the files. The numbers in comments are sections of ECMA-119. A seed is uploaded
// again if its digest changes, so every byte stays as released.
const (
	primarySector    = 16
	terminatorSector = 17
	directorySector  = 18
	firstFileSector  = 19
)

// layOut returns the sectors before the files, which are in directory order.
func layOut(files []file) []byte {
	const isDirectory = 2
	root := record("\x00", directorySector, sector, isDirectory)
	directory := slices.Concat(root, record("\x01", directorySector, sector, isDirectory))
	next := firstFileSector
	for _, each := range files {
		directory = append(directory, record(each.name+";1", next, len(each.content), 0)...)
		next += (len(each.content) + sector - 1) / sector
	}
	head := make([]byte, firstFileSector*sector)
	describeVolume(head[primarySector*sector:], root, next)
	copy(head[terminatorSector*sector:], "\xffCD001\x01")
	copy(head[directorySector*sector:], directory)
	return head
}

// describeVolume writes the primary volume descriptor (8.4), without path tables.
func describeVolume(to, root []byte, sectors int) {
	const date, noDate = "2000010100000000\x00", "0000000000000000\x00"
	copy(to, fmt.Sprintf("\x01CD001\x01\x00%-32s%-32s", "LINUX", Label))
	copy(to[80:], both32(sectors))
	copy(to[120:], slices.Concat(both16(1), both16(1), both16(sector))) // The first volume of one, and its block size.
	copy(to[156:], root)
	// Only the application is named: not the volume set, the publisher, the preparer or the three files.
	copy(to[190:], fmt.Sprintf("%384s%-128s%111s", "", "github.com/kdomanski/iso9660", ""))
	copy(to[813:], date+date+noDate+date+"\x01") // Creation, modification, expiration, effect, and the version.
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
