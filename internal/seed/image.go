package seed

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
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
	return &Image{head: layOut(files), files: files}, nil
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
