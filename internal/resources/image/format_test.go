package image_test

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const uploads = "POST /nodes/{node}/storage/{storage}/upload"

func localFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	protocol.Must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// ova returns an appliance with one disk of 1 GiB.
func ova(t *testing.T) string {
	t.Helper()
	var packed bytes.Buffer
	writer := tar.NewWriter(&packed)
	for _, file := range [][2]string{{"app.ovf", "<Envelope/>"}, {"disk.vmdk", "KDMV" + strings.Repeat("\x00", 10) + "\x20" + strings.Repeat("\x00", 497)}} {
		protocol.Must(t, writer.WriteHeader(&tar.Header{Name: file[0], Size: int64(len(file[1]))}))
		_, err := io.WriteString(writer, file[1])
		protocol.Must(t, err)
	}
	protocol.Must(t, writer.Close())
	return packed.String()
}

func wantPlanError(t *testing.T, lab *protocol.Lab, config protocol.Object, words ...string) {
	t.Helper()
	plan, diagnostics := lab.Manage(t, kind).Plan(t, config)
	if plan != nil {
		t.Errorf("%v is planned, want an error", config)
		return
	}
	diagnostics.Single(t, words...)
}

// TestFirstBytesMustMatchTheName tries each file as a local one, as a download, and inside gzip.
func TestFirstBytesMustMatchTheName(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	xz := fixture(t, "disk.raw.xz")
	for _, test := range []struct{ content, name, file, is, remedy string }{
		{"import", "a.raw", xz, "compressed with xz", `compression = "xz"`},
		{"import", "a.raw", fixture(t, "pzstd.zst"), "compressed with zstd", `compression = "zst"`},
		{"import", "a.raw", fixture(t, "zip64.zip"), "a zip archive", `compression = "zip"`},
		{"import", "a.raw", ova(t), "a tar archive", "ends in .ova"},
		{"import", "a.raw", "7z\xbc\xaf\x27\x1c", "a 7z archive", "unpack it yourself"},
		{"import", "a.raw", qcow2Disk, "a qcow2 image", "ends in .qcow2"},
		{"import", "a.raw", "conectix", "a VHD image", "qemu-img convert"},
		{"import", "a.raw", "vhdxfile", "a VHDX image", "qemu-img convert"},
		{"import", "a.raw", fmt.Sprintf("%-64s\x7f\x10\xda\xbe", "<<< Oracle VM VirtualBox Disk Image >>>"), "a VDI image", "qemu-img convert"},
		{"import", "a.raw", "\ufeff\n<!doctype html><title>Log in</title>", "a web page", "without a login"},
		{"import", "a.raw", `{"error": "expired"}`, "an error message", "without a login"},
		{"import", "a.raw", "Not Found", "an error message", "without a login"},
		{"iso", "a.iso", "404 page not found\n", "an error message", "without a login"},
		{"iso", "a.iso", "d8:announce41:", "torrent", "the image itself"},
		{"import", "a.raw", sha256of("a")[7:] + "  README\n", "checksum", "the image itself"},
		{"iso", "a.iso", "# a.iso: 12 bytes\nSHA256 (a.iso) = " + sha256of("a")[7:], "checksum", "the image itself"},
		{"import", "a.raw", "#!/bin/sh\necho hi\n", "a script", "the image itself"},
		{"import", "a.raw", "\x3a\xff\x26\xed\x01\x00", "an Android sparse image", "simg2img"},
		{"import", "a.raw", "", "empty", "the image itself"},
		{"import", "a.qcow2", "version https://git-lfs.github.com/spec/v1\n", "a Git LFS pointer", "git lfs pull"},
		{"import", "a.qcow2", "a raw disk", "a raw image", "ends in .raw"},
		{"import", "a.ova", qcow2Disk, "a qcow2 image", "ends in .qcow2"},
		{"iso", "a.iso", xz, "compressed with xz", `compression = "xz"`},
		{"iso", "a.img", xz, "compressed with xz", `compression = "xz"`},
		{"iso", "a.iso", qcow2Disk, "a qcow2 image", `content = "import"`},
		{"vztmpl", "a.tar.gz", xz, "compressed with xz", "ends in .tar.xz"},
	} {
		server := serve(t, map[string]string{"/file": test.file})
		config := protocol.Object{"storage": "local", "content": test.content, "file_name": test.name}
		wantPlanError(t, lab, config.With(t, "source_file", localFile(t, "file", test.file)), "first bytes", test.is, test.remedy)
		wantPlanError(t, lab, config.With(t, "url", server+"/file").With(t, "download_by", "provider"), "first bytes", test.is, test.remedy)
		if test.content != "vztmpl" && test.is != "a tar archive" {
			wantPlanError(t, lab, config.With(t, "source_file", localFile(t, "file", gzipped(test.file))).With(t, "compression", "gz"), test.is)
		}
	}
	wantPlanError(t, lab, forImport(protocol.Object{"source_file": localFile(t, "zipped.img", fixture(t, "zip64.zip"))}), "a zip archive")
}

func TestEndingOfAURLMustMatchTheName(t *testing.T) {
	t.Parallel()
	lab, server := newLab(t), serve(t, nil)
	for _, test := range []struct {
		path   string
		config protocol.Object
		says   string
	}{
		{"a.raw.xz", protocol.Object{"file_name": "a.raw"}, `compression = "xz"`},
		{"a.raw.XZ?sig=1", protocol.Object{"file_name": "a.raw"}, `compression = "xz"`},
		{"a.zip/download", protocol.Object{"file_name": "a.raw"}, `compression = "zip"`},
		{"download?f=a.qcow2", protocol.Object{"file_name": "a.raw"}, "ends in .qcow2"},
		{"a.qcow2", protocol.Object{"file_name": "a.raw"}, "ends in .qcow2"},
		{"a.iso.xz", protocol.Object{"file_name": "a.iso", "content": "iso"}, `compression = "xz"`},
		{"a.qcow2.gz", protocol.Object{"file_name": "a.iso", "content": "iso", "compression": "gz"}, `content = "import"`},
		{"a.tar.gz", protocol.Object{"content": "iso", "compression": "gz"}, `download_by = "provider"`},
		{"a.tar.xz", protocol.Object{"file_name": "a.tar.gz", "content": "vztmpl"}, "ends in .tar.xz"},
		{"a.iso.torrent", protocol.Object{"file_name": "a.iso", "content": "iso"}, "torrent"},
		{"index.html", protocol.Object{"file_name": "a.raw"}, "a web page"},
		{"a.vhd", nil, "qemu-img convert"},
		{"a.zip", nil, `compression = "zip"`},
		{"a.tar", nil, `compression = "tar"`},
		{"a.raw.XZ", nil, `compression = "xz"`},
		{"download?f=a.qcow2", nil, "ends in .qcow2"},
		{"download?id=1", nil, "the extension of the file's format"},
		{"a.img", protocol.Object{"file_name": "a.img"}, "usually a qcow2"},
	} {
		wantPlanError(t, lab, forImport(test.config).With(t, "url", server+"/"+test.path), test.says)
	}
	for path, config := range map[string]protocol.Object{
		"a.img":           {"file_name": "a.qcow2"},
		"hybrid.iso":      {"file_name": "a.raw"},
		"a.QCOW2":         nil,
		"a.qcow2":         {"file_name": "a.img", "content": "iso"},
		"a.raw.xz":        {"file_name": "a.img", "content": "iso", "compression": "zst"}, // The node's zstd reads xz too.
		"a.ova.gz":        {"file_name": "a.ova"},
		"a.tgz":           {"file_name": "a.tar.gz", "content": "vztmpl"},
		"a.html?f=a.img":  {"file_name": "a.raw"},
		"get?back=a.html": {"file_name": "a.raw"},
		"a.img?x=b.gz":    {"file_name": "a.raw"},
	} {
		if _, diagnostics := lab.Manage(t, kind).Plan(t, forImport(config).With(t, "url", server+"/"+path)); len(diagnostics) != 0 {
			t.Errorf("%s: %s", path, diagnostics)
		}
	}
}

func TestSourceThatChangesAfterThePlanIsChecked(t *testing.T) {
	t.Parallel()
	lab, path := newLab(t), localFile(t, "a.raw", "a disk")
	plan, _ := mustPlan(t, lab.Manage(t, kind), forImport(protocol.Object{"source_file": path}))
	protocol.Must(t, os.WriteFile(path, []byte(qcow2Disk), 0o600))
	plan.Apply(t).Single(t, "a qcow2 image", "Nothing was uploaded")
	wantFiles(t, lab, "import/a")
}

func TestVendorsFilesAreStoredUnpacked(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	files := map[string]string{
		"/openwrt.img.gz": fixture(t, "disk.raw.gz") + "# signature\n", "/bcj.raw.XZ": fixture(t, "x86.xz"), "/debian-13.1.tar.xz": fixture(t, "sparse.tar.xz"),
		"/chr.img.zip": fixture(t, "zip64.zip"), "/lying.qcow2": rawDisk,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(files[r.URL.Path]))
	}))
	defer server.Close()
	for volid, config := range map[string]protocol.Object{
		"import/openwrt.raw":     {"url": server.URL + "/openwrt.img.gz", "compression": "gz"},
		"import/bcj.raw":         {"url": server.URL + "/bcj.raw.XZ", "compression": "xz"},
		"import/debian-13.1.raw": {"url": server.URL + "/debian-13.1.tar.xz", "compression": "xz"},
		"import/chr.raw":         {"url": server.URL + "/chr.img.zip", "compression": "zip"},
		"import/honest.raw":      {"url": server.URL + "/lying.qcow2", "download_by": "provider", "file_name": "honest.raw"},
		"iso/memtest.iso":        {"source_file": localFile(t, "memtest.zip", files["/chr.img.zip"]), "compression": "zip", "content": "iso"},
	} {
		image := lab.Manage(t, kind)
		apply(t, image, forImport(config))
		image.State.Want(t, protocol.Object{"volume_id": "local:" + volid, "sha256": sha256of(rawDisk)[7:]})
	}
	for name, volid := range map[string]string{"app.ova.gz": "local:import/app.ova", "app.tgz": "local:import/app.vmdk"} {
		image := lab.Manage(t, kind)
		apply(t, image, forImport(protocol.Object{"source_file": localFile(t, name, gzipped(ova(t))), "compression": "gz"}))
		image.State.Want(t, protocol.Object{"volume_id": volid})
	}
}

// TestWrongImageInAStateIsKept opens the states that earlier releases wrote for xz under an ISO image's name.
func TestWrongImageInAStateIsKept(t *testing.T) {
	t.Parallel()
	lab, xz := newLab(t), fixture(t, "disk.raw.xz")
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = io.WriteString(w, xz)
	}))
	defer server.Close()
	for name, source := range map[string]protocol.Object{
		"local.iso":    {"source_file": localFile(t, "a.iso", xz)},
		"node.iso":     {"url": server.URL + "/a.iso.xz"},
		"provider.iso": {"url": server.URL + "/a.img", "download_by": "provider"},
	} {
		volid, config := "local:iso/"+name, iso(source).With(t, "file_name", name)
		protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", volid, []byte(xz)))
		lab.NextRun(t)
		image, _ := lab.Import(t, kind, "pve1/"+volid, nil)
		maps.Copy(image.State, config)
		image.State["sha256"] = sha256of(xz)[7:]
		image.Forget(t)
		requests.Store(0)
		for range 2 {
			if diagnostics := image.Refresh(t); len(diagnostics) != 0 {
				t.Fatal(diagnostics)
			}
			plan, diagnostics := mustPlan(t, image, config)
			diagnostics.Warnings().Single(t, volid+" is kept", "compressed with xz", `compression = "xz"`)
			if !plan.Empty() {
				t.Errorf("%s: the plan changes %v", name, plan.Changes(t))
			}
		}
		if requests.Load() > 1 {
			t.Errorf("%s: the server got %d requests, want at most one", name, requests.Load())
		}
		fixed := protocol.Step{Config: config.With(t, "compression", "xz")}
		if saved := image.Run(t, fixed); saved.Verb != protocol.Replace || len(saved.Diagnostics()) != 0 || image.State["sha256"] != sha256of(rawDisk)[7:] {
			t.Errorf("%s: with the remedy, the plan is %s: %s", name, saved.Verb, saved.Diagnostics())
		}
		image.WantSettled(t, fixed)
	}
}

// TestUnextractedTarInAStateIsKept opens the states of earlier releases, which only decompressed a .tar.gz.
func TestUnextractedTarInAStateIsKept(t *testing.T) {
	t.Parallel()
	lab, archive := newLab(t), ova(t)
	for name, source := range map[string]protocol.Object{
		"local.iso":  {"source_file": localFile(t, "a.tar.gz", gzipped(archive))},
		"remote.iso": {"url": serve(t, map[string]string{"/a.tar.gz": gzipped(archive)}) + "/a.tar.gz", "download_by": "provider"},
	} {
		volid, config := "local:iso/"+name, iso(source).With(t, "file_name", name).With(t, "compression", "gz")
		protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", volid, []byte(archive)))
		lab.NextRun(t)
		image, _ := lab.Import(t, kind, "pve1/"+volid, nil)
		maps.Copy(image.State, config)
		image.State["sha256"] = sha256of(archive)[7:]
		image.Forget(t)
		image.Refresh(t)
		plan, diagnostics := mustPlan(t, image, config)
		diagnostics.Warnings().Single(t, volid+" is kept", "a tar archive", "-replace")
		if !plan.Empty() {
			t.Errorf("%s: the plan changes %v", name, plan.Changes(t))
		}
	}
}

func TestRespelledChecksumChangesNothing(t *testing.T) {
	t.Parallel()
	lab, server, sum := newLab(t), serve(t, map[string]string{"/a.iso": "one"}), sha256of("one")[7:]
	list := func(other string) string { return sha256of(other)[7:] + "  b.iso\n" + sum + " *a.iso\n" }
	spellings := []string{"sha256:" + sum + "\n", strings.ToUpper("sha256:" + sum), "\ufeff" + sum + "  a.iso\r\n", "SHA256 (a.iso) = " + sum, list("two")}
	for i, first := range spellings {
		image := lab.Manage(t, kind)
		config := iso(protocol.Object{"url": server + "/a.iso", "file_name": fmt.Sprintf("a%d.iso", i), "download_by": []string{"node", "provider"}[i%2]})
		apply(t, image, config.With(t, "checksum", first))
		image.State.Want(t, protocol.Object{"sha256": sum})
		if first != list("two") {
			image.WantEmpty(t, config.With(t, "checksum", "sha256:"+sum))
		}
		before := lab.Counters().Snapshot()
		apply(t, image, config.With(t, "checksum", list("three")))
		if calls := lab.Counters().Snapshot().Sub(before).Requests; calls[uploads]+calls["POST /nodes/{node}/storage/{storage}/download-url"] != 0 {
			t.Errorf("%q: a list with the same value causes %v", first, calls)
		}
		if plan, _ := mustPlan(t, image, config.With(t, "checksum", sha256of("two")[7:])); len(plan.Replace) != 1 {
			t.Errorf("%q: another value is replaced by %v", first, plan.Replace)
		}
	}
	wantPlanError(t, lab, iso(protocol.Object{"url": server + "/c.iso", "checksum": list("two")}), "none for c.iso")
	mustPlan(t, lab.Manage(t, kind), iso(protocol.Object{"url": protocol.Unknown, "checksum": list("two")}))
}

func TestChecksumOfADownloadScriptIsFoundInAList(t *testing.T) {
	t.Parallel()
	lab, server := newLab(t), serve(t, map[string]string{"/a.raw/download": rawDisk, "/get": rawDisk})
	list := sha256of("another")[7:] + "  b.raw\n" + sha256of(rawDisk)[7:] + "  a.raw\n"
	for name, path := range map[string]string{"path.raw": "/a.raw/download", "query.raw": "/get?file=images/a.raw"} {
		image := lab.Manage(t, kind)
		apply(t, image, forImport(protocol.Object{"url": server + path, "file_name": name, "checksum": list, "download_by": "provider"}))
		image.State.Want(t, protocol.Object{"sha256": sha256of(rawDisk)[7:]})
	}
}

func TestOVAOnANewStorage(t *testing.T) {
	t.Parallel()
	const disk = "appliances:import/app.ova/disk.vmdk"
	for _, version := range []string{"8.4", "9.2"} {
		lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 100}, provider.New("test")(), "full", forGuests)
		image, vm := lab.Manage(t, kind), lab.Manage(t, "proxmox_vm")
		config := protocol.Object{"storage": "appliances", "content": "import", "source_file": localFile(t, "app.ova", ova(t))}
		storage, _ := mustPlan(t, lab.Manage(t, "proxmox_storage"), protocol.Object{
			"name": "appliances", "content": []any{"import", "images"}, "dir": protocol.Object{"path": "/srv/appliances"},
		})
		upload, _ := mustPlan(t, image, config)
		create, _ := mustPlan(t, vm, vmFrom(disk, nil))
		for _, plan := range []*protocol.Plan{storage, upload, create} {
			if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
				t.Fatal(diagnostics)
			}
		}
		if devices := fmt.Sprint(vm.State["devices"]); !strings.Contains(devices, "size=1G") {
			t.Errorf("the VM has %s, want the OVA's disk of 1 GiB", devices)
		}
		vm.WantEmpty(t, vmFrom(disk, nil))

		second := vmFrom(disk, nil).With(t, "disks.scsi1", protocol.Object{"import_from": disk})
		if diagnostics := vm.Apply(t, second); diagnostics.Contains("requires Proxmox VE 9.2") != (version == "8.4") || len(diagnostics) > 0 && version != "8.4" {
			t.Errorf("a second disk on %s: %s", version, diagnostics)
		}
		_, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, vmFrom("appliances:import/app.ova", nil))
		diagnostics.Single(t, "app.ova/disk1.vmdk")

		config["source_file"] = localFile(t, "app.ova", ova(t)+"\x00")
		replace, _ := mustPlan(t, image, config)
		replace.Successor(t, config)
		_, diagnostics = vm.Plan(t, vmFrom(disk, nil))
		diagnostics.WantContains(t, "The image is replaced, but guests")

		lab.Restrict(t, map[string]string{"/": "Datastore.Audit Sys.Audit VM.Audit VM.Allocate VM.Config.Disk VM.Config.Options VM.Config.HWType VM.PowerMgmt", "/storage/local-lvm": "Datastore.AllocateSpace"})
		_, diagnostics = lab.Manage(t, "proxmox_vm").Plan(t, vmFrom(disk, nil))
		diagnostics.WantContains(t, "Datastore.AllocateSpace on /storage/appliances")
	}
}
