package seed

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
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
	// More has further files by name: see [CheckFileNames]. With OnlyMore the image has no others.
	More     map[string]string
	OnlyMore bool
	// Label defaults to [Label].
	Label string
}

// The limits of further files and of the label. Joliet has no longer names.
const (
	MaxFiles       = 100
	MaxNameLength  = 64
	MaxLabelLength = 16
)

// IsLabel reports whether cloud-init reads an image with this label. "" is the default.
func IsLabel(label string) bool {
	return label == "" || label == Label || label == strings.ToUpper(Label)
}

var portableName = lazyregexp.New(`^[\w.+$-]*[\w+$-]$`)

// CheckFileNames checks the names of further files.
func CheckFileNames(names []string) error {
	if len(names) > MaxFiles {
		return fmt.Errorf("there are %d files, more than the limit of %d: put some of them into a second image", len(names), MaxFiles)
	}
	seen := map[string]string{}
	for _, name := range slices.Sorted(slices.Values(names)) {
		lower := strings.ToLower(name)
		switch {
		case len(name) > MaxNameLength:
			return fmt.Errorf("the name that begins with %.20q is longer than %d characters: shorten it", name, MaxNameLength)
		case strings.ContainsAny(name, `/\`):
			return fmt.Errorf("%q is a path, but the image has no directories: use the file's name alone", name)
		case !portableName.MatchString(name):
			return fmt.Errorf("%q is not a valid name: use ASCII letters, digits and the characters . _ - + $, and do not end it with a dot", name)
		case slices.Contains([]string{"user-data", "meta-data", "vendor-data", "network-config"}, lower):
			return fmt.Errorf("%q is one of cloud-init's files: set the attribute %s instead", name, strings.ReplaceAll(lower, "-", "_"))
		case seen[lower] == name:
			return fmt.Errorf("%q is given twice: remove one", name)
		case seen[lower] != "":
			return fmt.Errorf("%q and %q name the same file, because Windows ignores case: rename or remove one", seen[lower], name)
		}
		seen[lower] = name
	}
	return nil
}

// CheckSize returns an error if the files total more than [MaxContent] bytes.
func (f Files) CheckSize() error {
	total := len(f.UserData) + len(f.MetaData) + len(f.NetworkConfig) + len(f.VendorData)
	for _, content := range f.More {
		total += len(content)
	}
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
	if err := CheckFileNames(slices.Collect(maps.Keys(f.More))); err != nil {
		return nil, err
	}
	files := f.list()
	return &Image{head: layOut(files, cmp.Or(f.Label, Label)), files: files}, nil
}

// list returns the files in directory order.
func (f Files) list() []file {
	var files []file
	if !f.OnlyMore {
		files = []file{{"user-data", f.UserData}, {"meta-data", f.MetaData}}
	}
	for _, each := range []file{{"network-config", f.NetworkConfig}, {"vendor-data", f.VendorData}} {
		if each.content != "" {
			files = append(files, each)
		}
	}
	for name, content := range f.More {
		files = append(files, file{name, content})
	}
	slices.SortFunc(files, func(a, b file) int { return strings.Compare(a.name, b.name) })
	return files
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
