package remedies

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestVolume(t *testing.T) {
	t.Parallel()
	follow(t, volume, []remedy{
		{"Remove the format attribute, or choose another storage", set("format", "qcow2"), either(omit("format"), set("storage", "shared-nfs"))},
		{"Set size_gib to at least", do(apply, set("size_gib", 1)), either(set("size_gib", 2))},
		{"or list size_gib in lifecycle", do(apply, grown("scsi0")), either(set("size_gib", 20), ignore("size_gib"))},
		{"Its data is on storage", do(apply, set("node", "pve2")), either(set("node", "pve1"))},
		{"or move the volume to a shared storage", do(apply, set("node", "pve2")), either(set("storage", "shared-nfs"))},
		{
			"To leave the volume where it is",
			do(apply, inPVE(http.MethodPost, "snapshot", params{"snapname": "own"}), set("storage", "local-lvm")),
			either(set("storage", "local-zfs", "format", "raw"), inPVE(http.MethodDelete, "snapshot/own", nil)),
		},
	})
}

func TestImage(t *testing.T) {
	t.Parallel()
	disk := make([]byte, 1<<16)
	copy(disk[510:], "\x55\xaa")
	unpacked := do(source("a.raw", disk), omit("compression"))
	packed, archive := gzipped(t, disk), tarred(t, disk, "a.raw")
	follow(t, image, []remedy{
		{"Set url, source_file, appliance or oci_reference", set("file_name", "a.raw"), either(source("a.raw", disk))},
		{"if it is a raw disk, set a file_name that ends in .raw", source("a.qcow2", disk), either(set("file_name", "a.raw"))},
		{"to a name of letters", source("a (1).raw", disk), either(set("file_name", "a.raw"))},
		{
			"Set file_name to a name with the extension of the file's format",
			do(source("a.bin", disk), set("file_name", "a.bin")),
			either(set("file_name", "a.raw")),
		},
		{"The source is a raw image", do(source("a.raw", disk), set("file_name", "a.img")), either(set("file_name", "a.raw"))},
		{`set compression = "gz"`, source("a.raw", packed), either(set("compression", "gz"))},
		{
			"To unpack the file, set compression",
			do(source("a.raw.gz", packed), set("file_name", "a.raw.gz")),
			either(set("compression", "gz", "file_name", "a.raw")),
		},
		{
			"omit the extension of its compression",
			do(source("a.raw.gz", packed), set("compression", "gz", "file_name", "a.raw.gz")),
			either(set("file_name", "a.raw")),
		},
		{"to extract its disk or, for an OVA", source("a.raw", archive), either(set("compression", "tar"))},
		{
			"extract the one that you need",
			do(source("a.tar", tarred(t, disk, "a.raw", "b.raw")), set("compression", "tar", "file_name", "a.raw")),
			either(unpacked),
		},
		{"unpack it yourself, set source_file", do(source("a.raw.gz", gzipped(t, packed)), set("compression", "gz")), either(unpacked)},
		{
			"if it is a container template, set a file_name that ends in .tar.",
			do(source("a.tar.xz", gzipped(t, archive)), set("content", "vztmpl")),
			either(set("file_name", "a.tar.gz")),
		},
		{"use a tar archive of a root file system", do(source("a.raw", disk), set("content", "vztmpl")), either(set("content", "import"))},
		{"otherwise correct the path before you apply", set("source_file", filepath.Join(t.TempDir(), "a.raw")), either(source("a.raw", disk))},
		{
			"An existing file is never overwritten or adopted",
			do(source("a.raw", disk), apply, loseState),
			either(imports("pve1/local:import/a.raw"), set("file_name", "b.raw")),
		},
		{
			"To replace the file now, use -replace",
			do(source("a.raw", disk), applied("file_name", "a.raw"), unknown("source_file")),
			either(do(unknown("source_file"), replace)),
		},
	})
}

// source writes a file, and sets source_file to it.
func source(name string, content []byte) action {
	return func(u *user) {
		path := filepath.Join(u.t.TempDir(), name)
		protocol.Must(u.t, os.WriteFile(path, content, 0o600))
		set("source_file", path)(u)
	}
}

func gzipped(t *testing.T, content []byte) []byte {
	t.Helper()
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(content)
	protocol.Must(t, errors.Join(err, w.Close()))
	return packed.Bytes()
}

func tarred(t *testing.T, content []byte, names ...string) []byte {
	t.Helper()
	files := fstest.MapFS{}
	for _, name := range names {
		files[name] = &fstest.MapFile{Data: content}
	}
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	protocol.Must(t, errors.Join(w.AddFS(files), w.Close()))
	return archive.Bytes()
}
