package imagefile

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"github.com/klauspost/compress/flate"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// inspectedBytes is how much of a tar archive a plan reads to find its disk.
const inspectedBytes = 16 << 20

var (
	// sideFile matches what archivers and vendors put beside a disk.
	sideFile = lazyregexp.New(`(?i)(^|/)(__MACOSX/.*|\._[^/]*|\.DS_Store|Thumbs\.db|desktop\.ini|README|LICEN[CS]E|COPYING|[^/]*SUMS)$` +
		`|\.(txt|md|pdf|html|json|xml|ya?ml|ovf|mf|vmx|nvram|cert|sig|asc|md5|sha\d+|sh|ps1|bat|cmd|py|exe|conf|cfg|ini|log)(sum)?$`)
	// systemFile matches a file that every root file system has.
	systemFile = lazyregexp.New(`^(\./|/)?([^/]+/)?etc/(passwd|os-release)$`)
	zipMethods = map[uint16]string{9: "Deflate64", 12: "bzip2", 14: "LZMA", 93: "zstd", 95: "xz", 98: "PPMd"}
)

// contents sorts the files of an archive. Its disk is the one file that is named like an image or,
// without such a file, the one that is not a side file.
type contents struct {
	disks, others []string
	// isSystem is set for a root file system, whose boot.img or initrd.img is no disk.
	isSystem bool
}

// add notes a file, and reports whether it is the archive's disk as far as can be known yet.
func (c *contents) add(name string) bool {
	name = strings.ReplaceAll(name, `\`, "/")
	c.isSystem = c.isSystem || systemFile.MatchString(name)
	stem, _ := TrimPacking(name)
	switch ending := strings.ToLower(path.Ext(stem)); {
	case sideFile.MatchString(name):
		return false
	case Named(stem).IsDisk(), ending == ".img", ending == ".iso", ending == ".ova":
		c.disks = append(c.disks, name)
		return len(c.disks) == 1
	}
	c.others = append(c.others, name)
	return len(c.others) == 1 && len(c.disks) == 0
}

// check returns an error unless the archive has exactly one disk.
func (c *contents) check() error {
	switch {
	case c.isSystem:
		return errors.New(`the archive contains a root file system, not a disk image. For a container template, set content = "vztmpl" and omit compression`)
	case len(c.disks) > 1:
		return fmt.Errorf("the archive contains %d disks (%s): extract the one that you need, set source_file to it, and omit compression", len(c.disks), list(c.disks))
	case len(c.disks) == 0 && len(c.others) != 1:
		return fmt.Errorf(`the archive contains no disk image or ISO image (it has %s). For a root file system, set content = "vztmpl" and omit compression`,
			cmp.Or(list(c.others), "no data files"))
	}
	return nil
}

func list(names []string) string {
	const shown = 10
	var quoted []string
	for _, name := range names[:min(len(names), shown)] {
		quoted = append(quoted, strconv.Quote(name))
	}
	if len(names) > shown {
		quoted = append(quoted, fmt.Sprintf("%d more", len(names)-shown))
	}
	return strings.Join(quoted, ", ")
}

// fromTar passes on the disk of a tar archive. The archive is read once, so a file that only seems to
// be the disk is passed on too, and then superseded.
func (u unpacking) fromTar(stream io.Reader) error {
	archive := tar.NewReader(untilMarker{stream})
	var found contents
	var result error
	for passed := int64(0); ; {
		file, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return cmp.Or(found.check(), result)
		}
		if err != nil {
			return archiveError(Tar, err)
		}
		isFile := file.Typeflag == tar.TypeReg || file.Typeflag == tar.TypeGNUSparse
		if isFile && found.add(file.Name) {
			result = u.useMember(Tar, archive, file.Size)
			if result != nil && len(found.disks) == 1 {
				return result
			}
		}
		passed += min(file.Size, inspectedBytes) + headSize
		if u.inspects && passed > inspectedBytes {
			if len(found.disks) == 0 && !found.isSystem {
				return ErrNotAtStart
			}
			return found.check()
		}
	}
}

// wrapsOVA reports whether the tar archive that begins with start contains an OVA, rather than being one.
func wrapsOVA(start []byte) bool {
	archive := tar.NewReader(bytes.NewReader(start))
	for {
		file, err := archive.Next()
		if err != nil {
			return false
		}
		if ending := strings.ToLower(path.Ext(file.Name)); file.Typeflag == tar.TypeReg && (ending == ".ova" || ending == ".ovf") {
			return ending == ".ova"
		}
	}
}

// untilMarker makes the end of its stream an error, because a tar archive ends with a marker. The tar
// reader accepts an archive that is cut between two files.
type untilMarker struct{ stream io.Reader }

func (u untilMarker) Read(p []byte) (int, error) {
	n, err := u.stream.Read(p)
	switch {
	case !errors.Is(err, io.EOF):
		return n, err
	case n > 0:
		return n, nil
	}
	return 0, errTruncated
}

// fromZip passes on the disk of a zip archive.
func (u unpacking) fromZip(file io.ReaderAt, size int64) error {
	archive, err := zip.NewReader(file, size)
	if err != nil {
		return fmt.Errorf("it is truncated or damaged, or one part of a split zip archive: %w", err)
	}
	archive.RegisterDecompressor(zip.Deflate, flate.NewReader)
	var found contents
	var member *zip.File
	for _, each := range archive.File {
		if each.Mode().IsRegular() && found.add(each.Name) {
			member = each
		}
	}
	const encrypted = 1
	switch err := found.check(); {
	case err != nil:
		return err
	case member.Flags&encrypted != 0:
		return errors.New("the archive is encrypted: " + UnpackYourself)
	case member.Method != zip.Store && member.Method != zip.Deflate:
		return fmt.Errorf("the archive uses the compression method %s, which the provider does not support: %s",
			cmp.Or(zipMethods[member.Method], strconv.Itoa(int(member.Method))), UnpackYourself)
	}
	image, err := member.Open()
	if err != nil {
		return archiveError(Zip, err)
	}
	defer func() { _ = image.Close() }()
	return u.useMember(Zip, image, member.FileInfo().Size())
}

// useMember passes on a file of an archive, unless its declared size is above the limit.
func (u unpacking) useMember(archive Format, file io.Reader, size int64) error {
	if size > u.MaxBytes {
		return u.tooLarge()
	}
	return archiveError(archive, u.use(file))
}

// archiveError explains an error of an archive's reader, and returns any other as it is.
func archiveError(archive Format, err error) error {
	_, corrupt := errors.AsType[flate.CorruptInputError](err)
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errTruncated
	case corrupt, errors.Is(err, tar.ErrHeader), errors.Is(err, zip.ErrChecksum), errors.Is(err, zip.ErrFormat):
		return fmt.Errorf("it is damaged, and cannot be unpacked as %s: %w", archive, err)
	}
	return err
}
