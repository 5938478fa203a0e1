package image_test

import (
	"bytes"
	"compress/gzip"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// rawDisk is the unpacked content of the files in imagefile/testdata, which were created with the
// command-line tools.
var rawDisk = strings.Repeat("boot", 128) + strings.Repeat("\x00", 600<<10) + strings.Repeat("data", 128) + strings.Repeat("\x00", 600<<10)

// qcow2Disk is the header of a qcow2 of 1 GiB.
var qcow2Disk = "QFI\xfb" + strings.Repeat("\x00", 24) + "\x40\x00\x00\x00"

func fixture(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile("imagefile/testdata/" + name)
	protocol.Must(t, err)
	return string(content)
}

func gzipped(content string) string {
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)
	_, _ = writer.Write([]byte(content))
	_ = writer.Close()
	return packed.String()
}

func forImport(attributes protocol.Object) protocol.Object {
	config := protocol.Object{"storage": "local", "content": "import"}
	maps.Copy(config, attributes)
	return config
}

// TestCompressedImages uses a token without the privilege to download on the node.
func TestCompressedImages(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	lab.Restrict(t, map[string]string{"/storage/local": "Datastore.Audit Datastore.AllocateTemplate Datastore.Allocate"})
	xz := fixture(t, "disk.raw.xz")
	server := serve(t, map[string]string{"/a.raw.xz": xz, "/b.img.gz": gzipped(qcow2Disk), "/c.img": rawDisk, "/d.img.xz": xz})
	for _, test := range []struct {
		config         protocol.Object
		volid, content string
	}{
		{protocol.Object{"source_file": "imagefile/testdata/disk.raw.gz", "compression": "gz"}, "import/disk.raw", rawDisk},
		{protocol.Object{"source_file": "imagefile/testdata/disk.raw.zst", "compression": "zst"}, "import/disk.raw", rawDisk},
		{protocol.Object{"source_file": "imagefile/testdata/disk.raw.bz2", "compression": "bz2"}, "import/disk.raw", rawDisk},
		{protocol.Object{"url": server + "/a.raw.xz", "compression": "xz", "checksum": sha256of(xz)}, "import/a.raw", rawDisk},
		{protocol.Object{"url": server + "/b.img.gz", "compression": "gz"}, "import/b.qcow2", qcow2Disk},
		{protocol.Object{"url": server + "/c.img", "download_by": "provider", "checksum": sha256of(rawDisk)}, "import/c.raw", rawDisk},
		{protocol.Object{"url": server + "/d.img.xz", "compression": "xz", "content": "iso"}, "iso/d.img", rawDisk},
	} {
		image, config := lab.Manage(t, kind), forImport(test.config)
		if plan, _ := mustPlan(t, image, config); plan.After["volume_id"] != "local:"+test.volid {
			t.Errorf("%s is planned as %v", test.volid, plan.After["volume_id"])
		}
		apply(t, image, config)
		image.State.Want(t, protocol.Object{"sha256": sha256of(test.content)[7:], "size_bytes": float64(len(test.content))})
		wantFiles(t, lab, test.volid, "local:"+test.volid)
		if said := image.Apply(t, nil); len(said) != 0 {
			t.Fatal(said)
		}
	}
}

func TestChangedCompressedFileForcesReplacement(t *testing.T) {
	t.Parallel()
	local := filepath.Join(t.TempDir(), "a.img.gz")
	protocol.Must(t, os.WriteFile(local, []byte(gzipped(rawDisk)), 0o600))
	image, config := newLab(t).Manage(t, kind), forImport(protocol.Object{"source_file": local, "compression": "gz"})
	apply(t, image, config)
	config["max_size_gib"] = 2
	apply(t, image, config)
	protocol.Must(t, os.WriteFile(local, []byte(gzipped("another")), 0o600))
	if plan, _ := mustPlan(t, image, config); len(plan.Replace) != 1 {
		t.Errorf("replacement is forced by %v, want exactly one attribute", plan.Replace)
	}
}

func TestBadArchivesLeaveNothing(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	xz := fixture(t, "disk.raw.xz")
	server := serve(t, map[string]string{
		"/cut": xz[:len(xz)-20], "/damaged": xz[:80] + "!" + xz[81:], "/xz": xz, "/qcow2": gzipped(qcow2Disk), "/page": "<html>Please log in</html>",
	})
	for want, config := range map[string]protocol.Object{
		"truncated":                        {"url": server + "/cut"},
		"it is damaged":                    {"url": server + "/damaged"},
		"a web page":                       {"url": server + "/page"},
		"404":                              {"url": server + "/none"},
		"checksum mismatch":                {"url": server + "/xz", "checksum": sha256of(rawDisk)},
		`set compression = "xz"`:           {"url": server + "/xz", "compression": "gz"},
		"ends in .qcow2":                   {"url": server + "/qcow2", "compression": "gz"},
		"it is compressed with xz: set":    {"url": server + "/xz", "compression": nil, "download_by": "provider"},
		"Omit download_by":                 {"url": server + "/xz", "download_by": "node"},
		"Only the node unpacks lzo":        {"url": server + "/xz", "compression": "lzo"},
		"To unpack the file, set compress": {"url": server + "/a.raw.xz", "compression": nil, "file_name": nil},
	} {
		all := forImport(protocol.Object{"compression": "xz", "file_name": "bad.raw"})
		maps.Copy(all, config)
		image := lab.Manage(t, kind)
		image.Apply(t, all).Single(t, want)
		if image.State != nil {
			t.Errorf("%s: the image is in the state, want no state", want)
		}
	}
	if n := lab.Counters().Snapshot().Requests[uploads]; n != 0 {
		t.Errorf("got %d uploads, want none", n)
	}
	wantFiles(t, lab, "import/bad")
}

func TestDefaultNameOfAnISOThatTheNodeUnpacks(t *testing.T) {
	t.Parallel()
	plan, _ := mustPlan(t, newLab(t).Manage(t, kind), iso(protocol.Object{"url": "https://images.example.com/fw.img.bz2", "compression": "bz2"}))
	plan.After.Want(t, protocol.Object{"file_name": "fw.img"})
}

func TestChecksumAddedToAnUnpackedImageIsNamed(t *testing.T) {
	t.Parallel()
	lab, packed := newLab(t), gzipped(rawDisk)
	server := lab.Serve(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(packed)) })
	image, config := lab.Manage(t, kind), forImport(protocol.Object{"url": server + "/a.raw.gz", "compression": "gz"})
	run(t, image, config, protocol.Create)
	checked := protocol.Step{Config: config.With(t, "checksum", sha256of(packed))}
	image.Run(t, checked).Diagnostics().WantContains(t, "not compared with the existing image", "-replace")
	image.WantSettled(t, checked)
}

func TestAnIMGThatTheNodeDownloadsIsNamedQCOW2(t *testing.T) {
	t.Parallel()
	lab, server := newLab(t), serve(t, map[string]string{"/noble.img": qcow2Disk, "/router.img": rawDisk})
	apply(t, lab.Manage(t, kind), forImport(protocol.Object{"url": server + "/noble.img"}))
	wantFiles(t, lab, "import/noble", "local:import/noble.qcow2")

	image, raw := lab.Manage(t, kind), forImport(protocol.Object{"url": server + "/router.img"})
	image.Apply(t, raw).Single(t, "is not a qcow2 image", `file_name = "router.raw"`)
	apply(t, image, raw.With(t, "file_name", "router.raw"))
	image.WantEmpty(t, raw)
}
