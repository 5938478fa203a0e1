package seed

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kdomanski/iso9660"
)

// Label is the volume label by which cloud-init finds a seed.
const Label = "cidata"

// MaxContent is the maximum total size in bytes of a seed's configured files. It is this provider's
// own limit, because a seed passes through Terraform's state.
const MaxContent = 32 << 20

// Files are the contents of a seed. NoCloud requires user data and meta data, even if empty. The
// other files are omitted if empty.
type Files struct {
	UserData, MetaData, NetworkConfig, VendorData string
}

// CheckSize returns an error if the files total more than [MaxContent] bytes.
func (f Files) CheckSize() error {
	total := len(f.UserData) + len(f.MetaData) + len(f.NetworkConfig) + len(f.VendorData)
	if total > MaxContent {
		return fmt.Errorf("the files of the seed total %d bytes, more than the limit of %d", total, MaxContent)
	}
	return nil
}

// Image is a seed's ISO 9660 image. Its bytes depend only on its files. The files are not copied:
// the image is assembled as it is read.
type Image struct {
	head  []byte
	files []file
}

type file struct{ name, content string }

const sector = 2048

// padding returns the number of bytes that pad a file to a whole number of sectors.
func (f file) padding() int64 {
	rest := int64(len(f.content)) % sector
	if rest == 0 {
		return 0
	}
	return sector - rest
}

// NewImage lays out an image.
func NewImage(f Files) (*Image, error) {
	files := []file{{"user-data", f.UserData}, {"meta-data", f.MetaData}}
	for _, each := range []file{{"network-config", f.NetworkConfig}, {"vendor-data", f.VendorData}} {
		if each.content != "" {
			files = append(files, each)
		}
	}
	// The files are stored in directory order.
	slices.SortFunc(files, func(a, b file) int { return strings.Compare(a.name, b.name) })
	head, err := layOut(files)
	if err != nil {
		return nil, fmt.Errorf("cannot build the seed's ISO file system: %w", err)
	}
	return &Image{head: head, files: files}, nil
}

// Size returns the image's size in bytes.
func (i *Image) Size() int64 {
	size := int64(len(i.head))
	for _, each := range i.files {
		size += int64(len(each.content)) + each.padding()
	}
	return size
}

// Open returns a reader of the whole image.
func (i *Image) Open() io.Reader {
	parts := []io.Reader{bytes.NewReader(i.head)}
	for _, each := range i.files {
		parts = append(parts, strings.NewReader(each.content), io.LimitReader(zeros{}, each.padding()))
	}
	return io.MultiReader(parts...)
}

// SHA256 returns the image's digest in hex.
func (i *Image) SHA256() (string, error) {
	digest := sha256.New()
	if _, err := io.Copy(digest, i.Open()); err != nil {
		return "", err
	}
	return hex.EncodeToString(digest.Sum(nil)), nil
}

// zeros is an endless stream of zeros.
type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// descriptors is the number of sectors before the files: the system area, two volume descriptors
// and the root directory.
const descriptors = 16 + 2 + 1

// layOut returns the sectors before the files.
//
// The library builds an image from files on disk, where secrets must not be written. It is given
// zero-filled files of the right lengths instead, and their contents are dropped from its output.
func layOut(files []file) (head []byte, err error) {
	staging, err := os.MkdirTemp("", "seed-")
	if err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(err, os.RemoveAll(staging)) }()
	writer, err := iso9660.NewWriter()
	if err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(err, writer.Cleanup()) }()

	for _, each := range files {
		hollow := filepath.Join(staging, each.name)
		if err := os.WriteFile(hollow, nil, 0o600); err != nil {
			return nil, err
		}
		if err := os.Truncate(hollow, int64(len(each.content))); err != nil {
			return nil, err
		}
		if err := writer.AddLocalFile(hollow, each.name); err != nil {
			return nil, err
		}
	}
	first := &headWriter{limit: descriptors * sector}
	if err := writer.WriteTo(first, Label); err != nil {
		return nil, err
	}
	normalize(first.head)
	return first.head, nil
}

// headWriter keeps only the first limit bytes written to it.
type headWriter struct {
	head  []byte
	limit int
}

func (w *headWriter) Write(p []byte) (int, error) {
	w.head = append(w.head, p[:min(len(p), w.limit-len(w.head))]...)
	return len(p), nil
}

// Offsets of the ECMA-119 fields that vary with the date and the machine, in the primary volume
// descriptor (8.4) and in directory records (9.1).
const (
	primary       = 16 * sector
	systemAt      = primary + 8
	systemLength  = 32
	rootRecordAt  = primary + 156
	datesAt       = primary + 813
	dateLength    = 17
	directoryAt   = 18 * sector
	recordedAt    = 18
	noExpiryIndex = 2
)

// normalize makes the descriptors depend only on the files, by overwriting the time and operating
// system that the library writes.
func normalize(head []byte) {
	copy(head[systemAt:systemAt+systemLength], fmt.Sprintf("%-*s", systemLength, "LINUX"))
	for index := range 4 { // Creation, modification, expiration and effective dates.
		date := "2000010100000000\x00"
		if index == noExpiryIndex {
			date = "0000000000000000\x00"
		}
		copy(head[datesAt+index*dateLength:], date)
	}
	setRecorded(head[rootRecordAt:])
	for at := directoryAt; at < len(head) && head[at] != 0; at += int(head[at]) {
		setRecorded(head[at:])
	}
}

// setRecorded sets a fixed date in a directory record: years since 1900, month, day, and a time in
// UTC.
func setRecorded(record []byte) {
	copy(record[recordedAt:], []byte{100, 1, 1, 0, 0, 0, 0})
}
