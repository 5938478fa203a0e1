// Package imagefile recognizes the formats in which images are published, and unpacks them.
//
// A new format, compression or archive needs a row in format.go, its decoder beside it, and its names
// in resources/image/format.go.
package imagefile

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

// Format is a kind of file, named like its usual extension. It is "" if it is not known.
type Format string

// The formats that need a treatment of their own. Raw is whatever is not recognized, and so
// includes ISO images.
const (
	Raw   Format = "raw"
	QCOW2 Format = "qcow2"
	VMDK  Format = "vmdk"
	Tar   Format = "tar"
	Zip   Format = "zip"
	Gzip  Format = "gz"
	XZ    Format = "xz"
	Zstd  Format = "zst"
	Bzip2 Format = "bz2"
	LZO   Format = "lzo"
	Empty Format = "empty"
	// Page is what a web server sends in place of a file: HTML, XML, JSON or a line of text.
	Page       Format = "page"
	LFSPointer Format = "lfs"
	// Companion is what a vendor publishes beside an image, under nearly the same name.
	Companion Format = "companion"
	// AndroidSparse is the format of fastboot, which qemu-img does not read.
	AndroidSparse Format = "simg"
)

// headSize is the number of bytes that detect needs.
const headSize = 512

type class int

const (
	other class = iota
	disk
	packed
)

// traits describe a format. A file has it if one of magics is at the offset at.
type traits struct {
	format  Format
	class   class
	phrase  string
	endings string
	at      int
	magics  []string
}

var formats = []traits{
	{Raw, disk, "a raw image or of an unknown format", ".raw", 0, nil},
	{QCOW2, disk, "a qcow2 image", ".qcow2", 0, []string{"QFI\xfb"}},
	{VMDK, disk, "a VMDK image", ".vmdk", 0, []string{"KDMV", "COWD"}},
	{"vmdk-descriptor", disk, "the descriptor of a VMDK image, without its data", "", 0, []string{"# Disk DescriptorFile"}},
	{"vhd", disk, "a VHD image", ".vhd", 0, []string{"conectix"}},
	{"vhdx", disk, "a VHDX image", ".vhdx", 0, []string{"vhdxfile"}},
	{"vdi", disk, "a VDI image", ".vdi", 64, []string{"\x7f\x10\xda\xbe"}},
	{"qed", disk, "a QED image", ".qed", 0, []string{"QED\x00"}},
	{"parallels", disk, "a Parallels image", "", 0, []string{"WithoutFreeSpace", "WithouFreSpacExt"}},
	{AndroidSparse, other, "an Android sparse image", "", 0, []string{"\x3a\xff\x26\xed"}},
	{"script", other, "a script", "", 0, []string{"#!/", "#! /"}},
	{"vma", other, "a backup of a VM (VMA)", ".vma", 0, []string{"VMA\x00"}},
	{Gzip, packed, "compressed with gzip", ".gz .gzip .tgz", 0, []string{gzipMagic}},
	{XZ, packed, "compressed with xz", ".xz .txz", 0, []string{"\xfd7zXZ\x00"}},
	{Zstd, packed, "compressed with zstd", ".zst .zstd .tzst", 0, zstdMagics()},
	{Bzip2, packed, "compressed with bzip2", ".bz2 .tbz .tbz2", 0, []string{"BZh"}},
	{LZO, packed, "compressed with lzo", ".lzo", 0, []string{"\x89LZO\x00"}},
	{"lz4", packed, "compressed with lz4", ".lz4", 0, []string{"\x04\x22\x4d\x18", "\x02\x21\x4c\x18"}},
	{"lz", packed, "compressed with lzip", ".lz", 0, []string{"LZIP"}},
	{"lzma", packed, "compressed with lzma", ".lzma", 0, []string{"\x5d\x00\x00\x80\x00"}},
	{Zip, packed, "a zip archive", ".zip", 0, []string{"PK\x03\x04", "PK\x05\x06", "PK\x07\x08"}},
	{"7z", packed, "a 7z archive", ".7z", 0, []string{"7z\xbc\xaf\x27\x1c"}},
	{"rar", packed, "a RAR archive", ".rar", 0, []string{"Rar!\x1a\x07"}},
	{Tar, packed, "a tar archive", ".tar .ova", 257, []string{"ustar"}},
	{LFSPointer, other, "a Git LFS pointer", "", 0, []string{"version https://git-lfs."}},
	{Page, other, "a web page or an error message (HTML, XML, JSON or text)", ".html .htm", 0, nil},
	{
		Companion, other, "an image's torrent, metalink, signature or checksum",
		".torrent .meta4 .metalink .mirrorlist .zsync .sig .asc .md5 .sha1 .sha256 .sha512 .md5sum .sha256sum .sha512sum",
		0,
		[]string{"d8:announce", "-----BEGIN PGP SIG"},
	},
	{Empty, other, "empty", "", 0, nil},
}

const gzipMagic = "\x1f\x8b\x08"

// zstdMagics includes those of skippable frames, with which pzstd begins a file.
func zstdMagics() []string {
	magics := []string{"\x28\xb5\x2f\xfd"}
	for i := range byte(16) {
		magics = append(magics, string([]byte{0x50 + i, 0x2a, 0x4d, 0x18}))
	}
	return magics
}

// httpError matches the plain text with which servers refuse a request, and which curl saves as the file.
const httpError = `(?i:(error:? )?([45]\d\d[ :-]+)?((file |page |entry )?not found|forbidden|unauthorized|access denied|bad request|bad gateway|` +
	`too many requests|service unavailable|internal server error)\b|error code: \d)`

// pageStart matches markup, JSON or an error, without the control characters that any boot sector has.
var pageStart = lazyregexp.New(`^\s*(<[!?a-zA-Z]|[{\[]\s*["{]|` + httpError + `)[^\x00-\x08]*$`)

// checksumStart matches a list of checksums, which may begin with comments.
var checksumStart = lazyregexp.New(`^\s*(#.*\s+)*([[:xdigit:]]{32,128}(\s|$)|[A-Z][\w-]+ ?\(.+\) ?= ?[[:xdigit:]]{32})[^\x00-\x08]*$`)

// isTarHeader checks the checksum of a tar header. The oldest format has no magic bytes, and all begin
// with a file's name, which may look like another format's.
func isTarHeader(head []byte) bool {
	const from, to = 148, 156
	if len(head) < headSize {
		return false
	}
	stated, err := strconv.ParseUint(strings.Trim(string(head[from:to]), " \x00"), 8, 32)
	sum := uint64(' ' * (to - from))
	for _, b := range slices.Concat(head[:from], head[to:headSize]) {
		sum += uint64(b)
	}
	return err == nil && sum == stated
}

// detect returns the format of the file that begins with head.
func detect(head []byte) Format {
	if len(head) == 0 {
		return Empty
	}
	if isTarHeader(head) {
		return Tar
	}
	for _, each := range formats {
		rest := string(head[min(each.at, len(head)):])
		if slices.ContainsFunc(each.magics, func(magic string) bool { return strings.HasPrefix(rest, magic) }) {
			return each.format
		}
	}
	switch text := textfile.Decode(string(head)); {
	case pageStart.MatchString(text):
		return Page
	case checksumStart.MatchString(text):
		return Companion
	}
	return Raw
}

// Named returns the format that the last extension of a file's name stands for. That of .img and
// .iso is not known, since they are used for all kinds of images.
func Named(name string) Format {
	ending := strings.ToLower(path.Ext(name))
	for _, each := range formats {
		if slices.Contains(strings.Fields(each.endings), ending) {
			return each.format
		}
	}
	return ""
}

var packedEnding = lazyregexp.New(`(?i)(?:(\.tar)?\.(?:gz|gzip|xz|zst|zstd|bz2|lzo)|(\.tar|\.tgz|\.txz|\.tzst|\.tbz2?)|(\.zip))$`)

// TrimPacking removes the extensions of a compression and of an archive from a file's name. It also
// returns the archive's format, if there is one.
func TrimPacking(name string) (stem string, archive Format) {
	match := packedEnding.FindStringSubmatch(name)
	switch {
	case match == nil:
		return name, ""
	case match[1] != "", match[2] != "":
		archive = Tar
	case match[3] != "":
		archive = Zip
	}
	return strings.TrimSuffix(name, match[0]), archive
}

func (f Format) traits() traits {
	if i := slices.IndexFunc(formats, func(each traits) bool { return each.format == f }); i >= 0 {
		return formats[i]
	}
	return traits{phrase: "of an unknown format"}
}

// Phrase describes the format in words that follow "it is".
func (f Format) Phrase() string { return f.traits().phrase }

// IsDisk reports whether the format is that of a disk image, even one that PVE cannot import.
func (f Format) IsDisk() bool { return f.traits().class == disk }

// IsPacked reports whether the format is a compression or an archive.
func (f Format) IsPacked() bool { return f.traits().class == packed }

// IsStream reports whether the format is a compression that both this package and tar unpack.
func (f Format) IsStream() bool { return f == Gzip || f == XZ || f == Zstd || f == Bzip2 }

// CanUnpack reports whether the format is valid as [Source.Compression].
func (f Format) CanUnpack() bool { return f.IsStream() || f == Zip || f == Tar }
