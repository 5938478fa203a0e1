package image_test

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const kind = "proxmox_image"

func newLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{"defaults": protocol.Object{"node": "pve1"}})
}

// serve serves files by path from a local server.
func serve(t *testing.T, files map[string]string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		content, there := files[r.URL.Path]
		if !there {
			http.NotFound(w, r)
			return
		}
		_, _ = w.Write([]byte(content))
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func sha256of(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "sha256:" + hex.EncodeToString(sum[:])
}

// iso returns the configuration of an ISO image.
func iso(attributes protocol.Object) protocol.Object {
	config := protocol.Object{"storage": "local", "content": "iso"}
	maps.Copy(config, attributes)
	return config
}

// apply applies, and expects no diagnostics and an empty plan afterwards.
func apply(t *testing.T, image *protocol.Resource, config protocol.Object) {
	t.Helper()
	if diagnostics := image.Apply(t, config); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	if diagnostics := image.Refresh(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	if plan, diagnostics := image.Plan(t, config); plan == nil || !plan.Empty() || len(diagnostics) != 0 {
		t.Fatalf("the second plan is not empty: %s", diagnostics)
	}
}

// files returns the volume IDs on a storage that start with prefix.
func files(t *testing.T, lab *protocol.Lab, storage, prefix string) []string {
	t.Helper()
	var listed []struct {
		VolID string `json:"volid"`
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/"+storage+"/content", nil, &listed))
	var found []string
	for _, each := range listed {
		if strings.HasPrefix(each.VolID, storage+":"+prefix) {
			found = append(found, each.VolID)
		}
	}
	slices.Sort(found)
	return found
}

func wantFiles(t *testing.T, lab *protocol.Lab, prefix string, want ...string) {
	t.Helper()
	if found := files(t, lab, "local", prefix); !slices.Equal(found, want) {
		t.Errorf("the files are %v, want %v", found, want)
	}
}

// TestEachSourceCreatesAFile creates a file from each kind of source, checks its attributes, and deletes it.
func TestEachSourceCreatesAFile(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	server := serve(t, map[string]string{"/a.iso": "an image"})
	local := filepath.Join(t.TempDir(), "b.iso")
	protocol.Must(t, os.WriteFile(local, []byte("a local image"), 0o600))
	const appliance = "alpine-3.22-default_20250617_amd64.tar.xz"
	for name, test := range map[string]struct {
		config protocol.Object
		volid  string
		size   float64
		sha256 any
	}{
		"a URL": {iso(protocol.Object{"url": server + "/a.iso", "checksum": sha256of("an image")}), "local:iso/a.iso", 8, sha256of("an image")[7:]},
		"a URL without a checksum": {
			iso(protocol.Object{"url": server + "/a.iso", "file_name": "c.iso"}), "local:iso/c.iso", 8, nil,
		},
		"a local file": {iso(protocol.Object{"source_file": local}), "local:iso/b.iso", 13, sha256of("a local image")[7:]},
		"an appliance": {
			protocol.Object{"storage": "local", "content": "vztmpl", "appliance": appliance}, "local:vztmpl/" + appliance, 64 << 20, nil,
		},
		"a URL of an external server": {
			protocol.Object{
				"storage": "local", "content": "import", "url": "https://images.example.com/debian.img", "file_name": "d.qcow2", "checksum": "sha512:" + strings.Repeat("0a", 64),
			},
			"local:import/d.qcow2", 64 << 20, nil,
		},
	} {
		image := lab.Manage(t, kind)
		apply(t, image, test.config)
		if image.State["volume_id"] != test.volid || image.State["size_bytes"] != test.size || image.State["sha256"] != test.sha256 {
			t.Errorf("%s: %v", name, image.State)
		}
		if written, err := time.Parse(time.RFC3339, fmt.Sprint(image.State["created_at"])); err != nil || time.Since(written) > time.Hour {
			t.Errorf("%s: created_at is %v, want a time within the last hour", name, image.State["created_at"])
		}
		if identity := image.Identity(t); identity["volume_id"] != test.volid || identity["node"] != "pve1" {
			t.Errorf("%s: the identity is %v, want %s on pve1", name, identity, test.volid)
		}
		prefix := strings.TrimPrefix(test.volid, "local:")
		wantFiles(t, lab, prefix, test.volid)
		if diagnostics := image.Apply(t, nil); len(diagnostics) != 0 {
			t.Errorf("%s: %s", name, diagnostics)
		}
		wantFiles(t, lab, prefix)
	}
}

// TestWhichSourceChangesReplaceTheFile checks which source changes force replacement.
func TestWhichSourceChangesReplaceTheFile(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	server := serve(t, map[string]string{"/a.iso": "one", "/mirror/a.iso": "one", "/b.iso": "two"})
	local := filepath.Join(t.TempDir(), "a.iso")
	write := func(content string) { protocol.Must(t, os.WriteFile(local, []byte(content), 0o600)) }
	write("one")
	from := func(path, checksum string) protocol.Object {
		config := iso(protocol.Object{"url": server + path, "file_name": "a.iso"})
		if checksum != "" {
			config["checksum"] = checksum
		}
		return config
	}
	const md5one = "md5:f97c5d29941bfb1b2fdab0874906ab82"
	for name, test := range map[string]struct {
		before, after protocol.Object
		replaces      []string
	}{
		"a mirror":                   {from("/a.iso", sha256of("one")), from("/mirror/a.iso", sha256of("one")), nil},
		"another checksum":           {from("/a.iso", sha256of("one")), from("/a.iso", sha256of("two")), []string{"checksum"}},
		"another kind of checksum":   {from("/a.iso", sha256of("one")), from("/a.iso", md5one), nil},
		"a checksum added":           {from("/a.iso", ""), from("/a.iso", sha256of("one")), nil},
		"a URL without a checksum":   {from("/a.iso", ""), from("/b.iso", ""), []string{"url"}},
		"a URL, now with checksum":   {from("/a.iso", ""), from("/b.iso", sha256of("two")), []string{"url"}},
		"another name":               {from("/a.iso", ""), iso(protocol.Object{"url": server + "/a.iso", "file_name": "c.iso"}), []string{"file_name"}},
		"a local file, not compared": {iso(protocol.Object{"source_file": local}), from("/a.iso", ""), []string{"url"}},
		"a local file, the same":     {iso(protocol.Object{"source_file": local}), from("/a.iso", sha256of("one")), nil},
		"another node":               {from("/a.iso", ""), iso(protocol.Object{"url": server + "/a.iso", "node": "pve2"}), []string{"node"}},
	} {
		image := lab.Manage(t, kind)
		apply(t, image, test.before)
		plan, diagnostics := image.Plan(t, test.after)
		if plan == nil || len(diagnostics) != 0 {
			t.Fatalf("%s: %s", name, diagnostics)
		}
		if found := strings.Join(plan.Replace, " "); len(plan.Replace) != len(test.replaces) || len(test.replaces) > 0 && !strings.Contains(found, test.replaces[0]) {
			t.Errorf("%s: replacement is forced by %v, want %v", name, plan.Replace, test.replaces)
		}
		if len(test.replaces) == 0 {
			apply(t, image, test.after)
		}
		if diagnostics := image.Apply(t, nil); len(diagnostics) != 0 {
			t.Error(diagnostics)
		}
	}

	image := lab.Manage(t, kind)
	config := iso(protocol.Object{"source_file": local})
	apply(t, image, config)
	write("two")
	if plan, _ := image.Plan(t, config); plan == nil || len(plan.Replace) != 1 || !strings.Contains(plan.Replace[0], "sha256") {
		t.Errorf("changed local file: got %+v, want a replacement forced by sha256", plan)
	}
	protocol.Must(t, os.Remove(local))
	plan, diagnostics := image.Plan(t, config)
	diagnostics.Single(t, "cannot be compared with its source")
	if plan == nil || !plan.Empty() {
		t.Error("the plan is not empty after the source file was deleted")
	}
}

// TestMismatchedSourceIsRejected checks that an update fails if the existing file differs from its new source.
func TestMismatchedSourceIsRejected(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	server := serve(t, map[string]string{"/a.iso": "one"})
	image := lab.Manage(t, kind)
	config := iso(protocol.Object{"url": server + "/a.iso"})
	apply(t, image, config)
	config["checksum"] = sha256of("two")
	image.Apply(t, config).Single(t, "local:iso/a.iso differs from the configured source", "-replace")
	wantFiles(t, lab, "iso/a", "local:iso/a.iso")
	if image.State["checksum"] != nil {
		t.Errorf("the mismatched checksum was saved in the state: %v", image.State)
	}
}

// TestInvalidPlansAreRejected checks the errors that are reported before anything is downloaded.
func TestInvalidPlansAreRejected(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	const url = "http://images.example.com/a.iso"
	for name, test := range map[string]struct {
		config protocol.Object
		says   string
	}{
		"no source":                     {iso(nil), "No source is configured"},
		"two sources":                   {iso(protocol.Object{"url": url, "source_file": "a.iso"}), "cannot be specified"},
		"an FTP URL":                    {iso(protocol.Object{"url": "ftp://x/a.iso"}), "http or https"},
		"no checksum":                   {iso(protocol.Object{"url": url, "checksum": "latest"}), "an algorithm and its checksum"},
		"a short checksum":              {iso(protocol.Object{"url": url, "checksum": "sha512:" + strings.Repeat("0", 64)}), "64 hexadecimal digits, but sha512 has 128"},
		"a checksum without a URL":      {iso(protocol.Object{"source_file": "a.iso", "checksum": "md5:" + strings.Repeat("0", 32)}), "url"},
		"a name for another content":    {iso(protocol.Object{"url": url, "file_name": "a.qcow2"}), "a.qcow2 is not a valid file name for the content iso"},
		"an image that is called .img":  {protocol.Object{"storage": "local", "content": "import", "url": "https://x/a.img", "file_name": "a.img"}, "a.img is not a valid file name for the content import"},
		"a name that PVE would change":  {iso(protocol.Object{"url": "https://x/a%20b.iso"}), `"a b.iso" is not a valid file name`},
		"compression of a template":     {protocol.Object{"storage": "local", "content": "vztmpl", "url": "https://x/a.tar", "compression": "gz"}, "stay compressed"},
		"no such node":                  {iso(protocol.Object{"url": url, "node": "pve9"}), "There is no node pve9"},
		"no such storage":               {iso(protocol.Object{"url": url, "storage": "nowhere"}), `There is no storage "nowhere"`},
		"a storage without ISO content": {iso(protocol.Object{"url": url, "storage": "local-lvm"}), `does not allow ISO images`},
		"no such appliance":             {protocol.Object{"storage": "local", "content": "vztmpl", "appliance": "alpine-3.22-default_2020_amd64.tar.xz"}, "has no alpine-3.22-default_2020"},
		"an appliance as an ISO image":  {iso(protocol.Object{"appliance": "a.tar.xz"}), "An appliance is a container template"},
		"a directory as the local file": {iso(protocol.Object{"source_file": t.TempDir(), "file_name": "a.iso"}), "is not a regular file"},
	} {
		plan, diagnostics := lab.Manage(t, kind).Plan(t, test.config)
		if plan != nil || !strings.Contains(diagnostics.String(), test.says) {
			t.Errorf("%s: %s", name, diagnostics)
		}
	}
	lab.Restrict(t, map[string]string{"/storage/local": "Datastore.Audit"})
	_, diagnostics := lab.Manage(t, kind).Plan(t, iso(protocol.Object{"url": url}))
	diagnostics.Single(t, "the API token lacks privileges", "Datastore.AllocateTemplate on /storage/local", "Sys.AccessNetwork on /nodes/pve1")
}

// TestLimitsOfProxmoxVE8 checks that the plan reports features that PVE 8 lacks.
func TestLimitsOfProxmoxVE8(t *testing.T) {
	t.Parallel()
	config := protocol.Object{"storage": "local", "content": "vztmpl", "url": "https://images.example.com/a.tar", "node": "pve1"}
	for version, want := range map[string]string{"9.2": "", "8.4": "require Proxmox VE 9.1"} {
		lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 100}, provider.New("test")(), "full", nil)
		if _, diagnostics := lab.Manage(t, kind).Plan(t, config); (len(diagnostics) == 0) != (want == "") || !strings.Contains(diagnostics.String(), want) {
			t.Errorf("%s: %s", version, diagnostics)
		}
	}
}

// TestFailedDownloadLeavesNothing checks that a failed download leaves nothing behind, and that the next apply starts
// over.
func TestFailedDownloadLeavesNothing(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	content := map[string]string{"/a.iso": "one"}
	server := serve(t, content)
	for name, test := range map[string]struct {
		config protocol.Object
		says   []string
	}{
		"not found":      {iso(protocol.Object{"url": server + "/b.iso"}), []string{"create the image local:iso/b.iso", "404 Not Found"}},
		"wrong checksum": {iso(protocol.Object{"url": server + "/a.iso", "checksum": sha256of("two")}), []string{"Cannot create the image: checksum mismatch"}},
		"invalid image":  {protocol.Object{"storage": "local", "content": "import", "url": server + "/a.iso", "file_name": "b.qcow2"}, []string{"failed to verify file"}},
	} {
		image := lab.Manage(t, kind)
		image.Apply(t, test.config).Single(t, test.says...)
		if image.State != nil {
			t.Errorf("%s: the state is %v, want none", name, image.State)
		}
	}
	wantFiles(t, lab, "iso/a")
	apply(t, lab.Manage(t, kind), iso(protocol.Object{"url": server + "/a.iso", "checksum": sha256of("one")}))
}

// TestUnmanagedFileIsLeftAlone checks that an unmanaged file is left alone, whenever it appears.
func TestUnmanagedFileIsLeftAlone(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	server := serve(t, map[string]string{"/a.iso": "one"})
	config := iso(protocol.Object{"url": server + "/a.iso", "checksum": sha256of("one")})
	// An identical file appears between plan and apply.
	image := lab.Manage(t, kind)
	plan, _ := image.Plan(t, config)
	protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", "local:iso/a.iso", []byte("one")))
	lab.NextRun(t)
	plan.Apply(t).Single(t, "local:iso/a.iso already exists on node pve1", "import {")
	if image.State != nil {
		t.Errorf("the unmanaged file was adopted: %v", image.State)
	}
	// The managed file is replaced by a different one.
	config["file_name"] = "b.iso"
	apply(t, image, config)
	lab.Clock().Skew(time.Minute) // PVE's timestamps have a resolution of one second.
	protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", "local:iso/b.iso", []byte("two")))
	lab.NextRun(t)
	image.Refresh(t).Single(t, "local:iso/b.iso was changed outside Terraform")
	if plan, _ := image.Plan(t, config); plan == nil || !plan.Empty() {
		t.Error("the plan for a file replaced outside Terraform is not empty")
	}
	image.Apply(t, nil).Single(t, "the file was replaced outside Terraform")
	wantFiles(t, lab, "iso/b", "local:iso/b.iso")
	protocol.Must(t, lab.Hand.DeleteImage(t.Context(), "pve1", "local:iso/b.iso"))
	lab.NextRun(t)
	if said := image.Refresh(t); len(said) > 0 || image.State != nil {
		t.Errorf("the deleted image has the state %v: %s", image.State, said)
	}
	if image.State != nil {
		t.Error("the deleted file is still in the state, so it would not be downloaded again")
	}
}

// TestUnmanagedDownloadIsAwaited checks that another client's download is waited for and not stopped,
// and that its file is not adopted.
func TestUnmanagedDownloadIsAwaited(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	server := serve(t, map[string]string{"/a.iso": "one"})
	image := lab.Manage(t, kind)
	plan, _ := image.Plan(t, iso(protocol.Object{"url": server + "/a.iso"}))
	held, err := lab.Faults().AddTask(pvelab.TaskFault{Type: "download", Hold: true})
	protocol.Must(t, err)
	load := byhand.Params{"url": server + "/a.iso", "content": "iso", "filename": "a.iso"}
	var upid string
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/storage/local/download-url", load, &upid))
	protocol.Must(t, lab.Faults().Reached(t.Context(), held))
	asked, err := lab.Faults().Add(pvelab.Fault{Method: http.MethodGet, Path: "/nodes/pve1/tasks/[^/]+/status", Hold: true})
	protocol.Must(t, err)
	applied := make(chan protocol.Diagnostics)
	go func() { applied <- plan.Apply(t) }()
	protocol.Must(t, lab.Faults().Reached(t.Context(), asked))
	lab.Faults().Release(held)
	lab.Faults().Release(asked)
	(<-applied).Single(t, "local:iso/a.iso already exists on node pve1", "import {")
	var ended struct{ ExitStatus string }
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/tasks/"+upid+"/status", nil, &ended))
	if ended.ExitStatus != "OK" {
		t.Errorf("the other client's download ended with %q, want OK", ended.ExitStatus)
	}
	wantFiles(t, lab, "iso/a", "local:iso/a.iso")
}

// TestImageInUseIsKept checks that an image is kept while any VM has it in a drive.
func TestImageInUseIsKept(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	image := lab.Manage(t, kind)
	apply(t, image, iso(protocol.Object{"url": serve(t, map[string]string{"/a.iso": "one"}) + "/a.iso"}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 300, byhand.Params{"name": "theirs", "ide2": "local:iso/a.iso,media=cdrom"}))
	image.Apply(t, nil).Single(t, "local:iso/a.iso: it is in use", "Eject local:iso/a.iso", "300")
	wantFiles(t, lab, "iso/a", "local:iso/a.iso")
	protocol.Must(t, lab.Hand.Configure(t.Context(), 300, byhand.Params{"ide2": "none,media=cdrom"}))
	lab.NextRun(t)
	if diagnostics := image.Apply(t, nil); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
}

// TestSharedImage checks that changing the node of an image on a shared storage does not replace
// it.
func TestSharedImage(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	image := lab.Manage(t, kind)
	config := iso(protocol.Object{"storage": "shared-nfs", "url": serve(t, map[string]string{"/a.iso": "one"}) + "/a.iso"})
	apply(t, image, config)
	config["node"] = "pve2"
	if plan, diagnostics := image.Plan(t, config); plan == nil || len(plan.Replace) != 0 {
		t.Errorf("%+v: %s", plan, diagnostics)
	}
	apply(t, image, config)
	if found := files(t, lab, "shared-nfs", "iso/"); len(found) != 1 {
		t.Errorf("the files are %v, want exactly one", found)
	}
	if diagnostics := image.Apply(t, nil); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}

	// If each node is asked to download a copy, only one does.
	id, err := lab.Faults().AddTask(pvelab.TaskFault{Type: "download", Hold: true})
	protocol.Must(t, err)
	loading := make(chan protocol.Diagnostics)
	first, _ := image.Plan(t, config)
	config["node"] = "pve3"
	second, _ := lab.Manage(t, kind).Plan(t, config)
	go func() { loading <- first.Apply(t) }()
	protocol.Must(t, lab.Faults().Reached(t.Context(), id))
	second.Apply(t).Single(t, "another resource of this run also downloads or uploads shared-nfs:iso/a.iso")
	lab.Faults().Release(id)
	if diagnostics := <-loading; len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
}

// TestImportOfAnImage imports an existing file, and has PVE verify it against the source.
func TestImportOfAnImage(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	server := serve(t, map[string]string{"/a.iso": "one"})
	config := iso(protocol.Object{"url": server + "/a.iso", "checksum": sha256of("one"), "node": "pve2"})
	apply(t, lab.Manage(t, kind), config)
	for name, given := range map[string]struct {
		id       string
		identity protocol.Object
	}{
		"by its volume id": {"local:iso/a.iso", nil},
		"with its node":    {"pve2/local:iso/a.iso", nil},
		"by identity":      {"", protocol.Object{"volume_id": "local:iso/a.iso", "node": "pve2"}},
	} {
		lab.NextRun(t)
		found, diagnostics := lab.Import(t, kind, given.id, given.identity)
		if found == nil || len(diagnostics) != 0 || found.State["node"] != "pve2" || found.State["size_bytes"] != float64(3) {
			t.Errorf("%s: %v, %s", name, found, diagnostics)
			continue
		}
		plan, diagnostics := found.Plan(t, config)
		if plan == nil || len(plan.Replace) != 0 || len(diagnostics) != 0 {
			t.Errorf("%s: %+v, %s", name, plan, diagnostics)
		}
		apply(t, found, config)
	}
	found, _ := lab.Import(t, kind, "pve2/local:iso/a.iso", nil)
	config["checksum"] = sha256of("two")
	found.Apply(t, config).Single(t, "differs from the configured source")
	for id, want := range map[string]string{
		"local:snippets/user.yaml": "it is not an ISO image", "local-lvm:vm-100-disk-0": "it is not an ISO image", "local:iso/b.iso": "there is no such image on pve1, pve2, pve3",
	} {
		_, diagnostics := lab.Import(t, kind, id, nil)
		diagnostics.Single(t, "import", want)
	}
}
