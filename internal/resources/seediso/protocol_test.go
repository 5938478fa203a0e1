package seediso_test

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const (
	uploads  = "/nodes/pve1/storage/seeds/upload"
	contents = "/nodes/pve1/storage/seeds/content"
	deletion = contents + "/.+"
)

// newLab returns a lab whose provider has a default node and a VMID range.
func newLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099},
		"defaults":   protocol.Object{"node": "pve1"},
	})
}

// wanted returns the configuration of a seed with a script that echoes text.
func wanted(text string, attributes protocol.Object) protocol.Object {
	config := protocol.Object{"storage": "seeds", "user_data": "#!/bin/sh\necho " + text + "\n"}
	maps.Copy(config, attributes)
	return config
}

// apply applies, expects no diagnostics and an empty plan afterwards, and returns the volume ID.
func apply(t *testing.T, seed *protocol.Resource, config protocol.Object) string {
	t.Helper()
	if diagnostics := seed.Apply(t, config).Without("new SSH host keys"); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	if diagnostics := seed.Refresh(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	if plan, diagnostics := seed.Plan(t, config); plan == nil || !plan.Empty() {
		t.Fatalf("the second plan is not empty: %s", diagnostics)
	}
	return volume(seed)
}

func volume(seed *protocol.Resource) string {
	volid, _ := seed.State["volume_id"].(string)
	return volid
}

// wantImages checks that the seeds storage has exactly these images.
func wantImages(t *testing.T, lab *protocol.Lab, want ...string) {
	t.Helper()
	images, err := lab.Hand.Images(t.Context(), "pve1", "seeds")
	protocol.Must(t, err)
	found := make([]string, 0, len(images))
	for _, each := range images {
		found = append(found, each.VolID)
	}
	slices.Sort(found)
	slices.Sort(want)
	if !slices.Equal(found, want) {
		t.Errorf("the images are %v, want %v", found, want)
	}
}

// TestOldImageIsDeletedAtNextUpdate checks that a new image is uploaded next to the one in use, that the next
// update deletes the old one, and that destroy leaves none.
func TestOldImageIsDeletedAtNextUpdate(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	first := apply(t, seed, wanted("one", nil))
	wantImages(t, lab, first)
	second := apply(t, seed, wanted("two", nil))
	wantImages(t, lab, first, second)
	if seed.Identity(t)["volume_id"] != second {
		t.Errorf("the identity is %v, want the volume id %s", seed.Identity(t), second)
	}
	third := apply(t, seed, wanted("three", nil))
	wantImages(t, lab, second, third)
	if diagnostics := seed.Apply(t, nil); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	wantImages(t, lab)
}

// TestManuallyReplacedImageIsDetected checks that a manually replaced image is detected, even if its size is
// the same.
func TestManuallyReplacedImageIsDetected(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	for i, text := range []string{"one", "two"} {
		volid, size := apply(t, seed, wanted(text, nil)), int(seed.State["size"].(float64))
		lab.Clock().Skew(time.Duration(i+1) * time.Minute) // PVE's timestamps have a resolution of one second.
		protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", volid, make([]byte, size)))
		lab.NextRun(t)
		if said := seed.Refresh(t).Warnings(); len(said) > 0 {
			t.Fatalf("the refresh warns of what the plan shows: %s", said)
		}
		if apply(t, seed, wanted(text, nil)) == volid {
			t.Error("the manually replaced image was kept")
		}
	}
}

// TestImageOfAKilledUpdate checks that destroy deletes the seed's orphaned image, but not another
// seed's.
func TestImageOfAKilledUpdate(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	apply(t, seed, wanted("one", nil))
	uid, _ := seed.State["uid"].(string)
	digest := strings.Repeat("0", 64)
	theirs := "seeds:iso/11111111-2222-4333-8444-555555555555-" + digest + ".iso"
	for _, volid := range []string{"seeds:iso/" + uid + "-" + digest + ".iso", theirs} {
		protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", volid, []byte("left")))
	}
	lab.NextRun(t)
	if diagnostics := seed.Apply(t, nil); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	wantImages(t, lab, theirs)
}

// TestDriftOfASeed checks that a missing or changed image is reported and uploaded again under a
// new name, and that the changed file is deleted.
func TestDriftOfASeed(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	first := apply(t, seed, wanted("one", nil))
	protocol.Must(t, lab.Hand.DeleteImage(t.Context(), "pve1", first))
	lab.NextRun(t)
	seed.Refresh(t)
	second := apply(t, seed, wanted("one", nil))
	if second == first {
		t.Error("the new image has the name of the deleted one")
	}
	wantImages(t, lab, second)

	protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", second, []byte("another")))
	lab.NextRun(t)
	seed.Refresh(t)
	third := apply(t, seed, wanted("one", nil))
	wantImages(t, lab, third)
}

// TestUnreadableSeedKeepsState checks that a seed that cannot be read keeps its state.
func TestUnreadableSeedKeepsState(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		status int
		fails  bool
		says   string
	}{
		"no response":  {596, false, "its last known state is kept"},
		"server error": {http.StatusInternalServerError, true, "read the seed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := newLab(t)
				seed := lab.Manage(t, "proxmox_seed_iso")
				if diagnostics := seed.Apply(t, wanted("one", nil)); len(diagnostics) != 0 {
					t.Fatal(diagnostics)
				}
				before := volume(seed)
				lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: contents, Status: test.status, Text: "no list", Times: -1})
				diagnostics := seed.Refresh(t)
				diagnostics.Single(t, test.says, "no list")
				if fails := len(diagnostics.Errors()) != 0; fails != test.fails || volume(seed) != before {
					t.Errorf("%s; the state is %v", diagnostics, seed.State)
				}
			})
		})
	}
}

// TestUploadFails checks that a rejected upload leaves nothing in the state, while one that may
// have started is recorded so that its image is deleted.
func TestUploadFails(t *testing.T) {
	t.Parallel()
	refuse := pvelab.Fault{Method: http.MethodPost, Path: uploads, Status: http.StatusForbidden, Text: "not now", Times: -1}
	unlisted := pvelab.Fault{Method: http.MethodGet, Path: contents, Status: http.StatusInternalServerError, Text: "no list", Times: -1}
	t.Run("create, rejected", func(t *testing.T) {
		t.Parallel()
		lab := newLab(t)
		seed := lab.Manage(t, "proxmox_seed_iso")
		lab.InjectFault(t, refuse)
		seed.Apply(t, wanted("one", nil)).Single(t, "upload the seed", "not now")
		if seed.State != nil {
			t.Errorf("the state is %v, want none", seed.State)
		}
	})
	t.Run("create, started", func(t *testing.T) {
		t.Parallel()
		lab := newLab(t)
		seed := lab.Manage(t, "proxmox_seed_iso")
		removeFault := lab.InjectFault(t, unlisted)
		seed.Apply(t, wanted("one", nil)).Single(t, "upload the seed", "no list")
		removeFault()
		if volume(seed) == "" {
			t.Fatalf("the state has no volume id: %v", seed.State)
		}
		wantImages(t, lab, volume(seed))
		if diagnostics := seed.Apply(t, nil); len(diagnostics) != 0 {
			t.Error(diagnostics)
		}
		wantImages(t, lab)
	})
	t.Run("update, rejected", func(t *testing.T) {
		t.Parallel()
		lab := newLab(t)
		seed := lab.Manage(t, "proxmox_seed_iso")
		before := apply(t, seed, wanted("one", nil))
		removeFault := lab.InjectFault(t, refuse)
		seed.Apply(t, wanted("two", nil)).Errors().Single(t, "upload the seed", "not now")
		removeFault()
		if volume(seed) != before {
			t.Errorf("the state is %v, want an unchanged volume id", seed.State)
		}
		lab.Counters().Reset()
		apply(t, seed, wanted("one", nil))
		if n := lab.Counters().Snapshot().Requests["DELETE /nodes/{node}/storage/{storage}/content/{volume}"]; n != 0 {
			t.Errorf("%d images were deleted, want none", n)
		}
	})
	t.Run("update, started", func(t *testing.T) {
		t.Parallel()
		lab := newLab(t)
		seed := lab.Manage(t, "proxmox_seed_iso")
		before := apply(t, seed, wanted("one", nil))
		removeFault := lab.InjectFault(t, unlisted)
		seed.Apply(t, wanted("two", nil)).Errors().Single(t, "upload the seed", "no list")
		removeFault()
		if volume(seed) != before {
			t.Errorf("the state is %v, want an unchanged volume id", seed.State)
		}
		if diagnostics := seed.Apply(t, nil); len(diagnostics) != 0 {
			t.Error(diagnostics)
		}
		wantImages(t, lab)
	})
}

// TestOutdatedImageDeletionIsRetried checks that a failed deletion is reported and retried.
func TestOutdatedImageDeletionIsRetried(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	first := apply(t, seed, wanted("one", nil))
	second := apply(t, seed, wanted("two", nil))
	removeFault := lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: deletion, Status: http.StatusInternalServerError, Text: "not now", Times: -1})
	diagnostics := seed.Apply(t, wanted("three", nil))
	diagnostics.Without("new SSH host keys").Single(t, "delete the outdated seed "+first, "not now")
	if len(diagnostics.Errors()) != 0 {
		t.Error("the failed deletion is an error, want a warning")
	}
	wantImages(t, lab, first, second, volume(seed))
	seed.Apply(t, nil).Errors()[:1].Single(t, "delete the seed "+first, "not now")
	removeFault()
	if diagnostics := seed.Apply(t, nil); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	wantImages(t, lab)
}

// TestSeedInUse checks that a destroy changes no VM that the run does not take off the image.
func TestSeedInUse(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	image := apply(t, seed, wanted("one", nil))
	const uid = "5f0c1f3e-6a7b-4c8d-9e0f-000000020001"
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20001, byhand.Params{
		"name": "ours", "ide2": image + ",media=cdrom", "description": "terraform-proxmox-uid=" + uid + "/20001",
	}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 300, byhand.Params{"name": "theirs", "ide2": image + ",media=cdrom"}))
	seed.Apply(t, nil).Single(t, "The seed "+image+" is in use", "300")
	wantImages(t, lab, image)
	if seed.State == nil {
		t.Fatal("the seed was removed from the state")
	}
	theirs, err := lab.Hand.Config(t.Context(), 300)
	protocol.Must(t, err)
	if !strings.HasPrefix(theirs["ide2"], image) {
		t.Errorf("the unmanaged VM's drive was changed: %s", theirs["ide2"])
	}

	protocol.Must(t, lab.Hand.Destroy(t.Context(), 300))
	lab.NextRun(t)
	seed.Apply(t, nil).Single(t, "The seed "+image+" is in use", "20001", `volume_id = "none"`)
	ours, err := lab.Hand.Config(t.Context(), 20001)
	protocol.Must(t, err)
	if !strings.HasPrefix(ours["ide2"], image) {
		t.Errorf("the drive of another configuration's VM was changed: %s", ours["ide2"])
	}

	protocol.Must(t, lab.Hand.Configure(t.Context(), 20001, byhand.Params{"ide2": "none,media=cdrom"}))
	lab.NextRun(t)
	if diagnostics := seed.Apply(t, nil); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	wantImages(t, lab)
}

// TestSeedIsKeptIfEjectFails checks that the image and the resource are kept if ejecting fails or the
// image's users cannot be read.
func TestSeedIsKeptIfEjectFails(t *testing.T) {
	t.Parallel()
	const uid = "5f0c1f3e-6a7b-4c8d-9e0f-000000020001"
	for name, test := range map[string]struct {
		fault pvelab.Fault
		says  []string
	}{
		"eject fails": {
			pvelab.Fault{Method: http.MethodPut, Path: "/nodes/pve1/qemu/20001/config", Status: http.StatusInternalServerError, Text: "not now"},
			[]string{"eject the seed", "from VM 20001", "not now"},
		},
		"no response": {
			pvelab.Fault{Method: http.MethodGet, Path: "/nodes/pve1/qemu/20001/pending", Delay: protocol.ProxyTimeout, Status: 596, Text: "Connection timed out"},
			[]string{"delete the seed", "the request for the guest timed out", "VM 20001", "may use"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := newLab(t)
				seed := lab.Manage(t, "proxmox_seed_iso")
				image := apply(t, seed, wanted("one", nil))
				protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20001, byhand.Params{
					"ide2": image + ",media=cdrom", "description": "terraform-proxmox-uid=" + uid + "/20001", "start": 1,
				}))
				protocol.Must(t, lab.Hand.Configure(t.Context(), 20001, byhand.Params{"delete": "ide2"})) // That stays pending.
				test.fault.Times = -1
				lab.InjectFault(t, test.fault)
				seed.Apply(t, nil).Single(t, test.says...)
				wantImages(t, lab, image)
				if volume(seed) != image {
					t.Errorf("the state is %v, want an unchanged volume id", seed.State)
				}
			})
		})
	}
}

// TestImportOfASharedSeed checks that importing from a shared storage uses the provider's default
// node.
func TestImportOfASharedSeed(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{"defaults": protocol.Object{"node": "pve2"}})
	image := apply(t, lab.Manage(t, "proxmox_seed_iso"), wanted("one", protocol.Object{"node": "pve3", "storage": "shared-nfs"}))
	found, diagnostics := lab.Import(t, "proxmox_seed_iso", image, nil)
	if found == nil || found.State["node"] != "pve2" {
		t.Errorf("%v: %s", found, diagnostics)
	}
}

// TestImportOfASeed imports by volume ID, with or without a node, and by identity. An unchanged
// configuration uploads nothing.
func TestImportOfASeed(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	config := wanted("one", protocol.Object{"node": "pve2"})
	image := apply(t, lab.Manage(t, "proxmox_seed_iso"), config)
	for name, given := range map[string]struct {
		id       string
		identity protocol.Object
	}{
		"by its volume id":   {image, nil},
		"with its node":      {"pve2/" + image, nil},
		"by identity":        {"", protocol.Object{"volume_id": image, "node": "pve2"}},
		"identity, any node": {"", protocol.Object{"volume_id": image}},
	} {
		found, diagnostics := lab.Import(t, "proxmox_seed_iso", given.id, given.identity)
		if found == nil || len(diagnostics) != 0 || found.State["node"] != "pve2" || volume(found) != image {
			t.Errorf("%s: %v, %s", name, found, diagnostics)
			continue
		}
		before := lab.Counters().Snapshot().Requests["POST /nodes/{node}/storage/{storage}/upload"]
		apply(t, found, config)
		if n := lab.Counters().Snapshot().Requests["POST /nodes/{node}/storage/{storage}/upload"]; n != before {
			t.Errorf("%s: the image was uploaded again", name)
		}
	}
	other := strings.Replace(image, "seeds:", "local:", 1)
	for id, want := range map[string]string{
		"seeds:iso/debian.iso": "it is not a seed of this provider",
		"pve1/" + image:        "there is no such image on pve1",
		other:                  "there is no such image on pve1, pve2, pve3",
		"pve9/" + image:        "pve9",
	} {
		found, diagnostics := lab.Import(t, "proxmox_seed_iso", id, nil)
		if found != nil {
			t.Errorf("%s was imported, want an error: %v", id, found.State)
		}
		diagnostics.Single(t, "import", want)
	}
}

// TestSeedLocationIsChecked checks that a missing or nonexistent node or an unsuitable storage is rejected
// at its attribute, and that a check that cannot run yet is left to the apply.
func TestSeedLocationIsChecked(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", nil)
	for at, config := range map[string]protocol.Object{
		"node":    wanted("one", nil),
		"storage": wanted("one", protocol.Object{"node": "pve1", "storage": "local-lvm"}),
	} {
		plan, diagnostics := lab.Manage(t, "proxmox_seed_iso").Plan(t, config)
		if plan != nil || len(diagnostics) != 1 || protocol.Attribute(diagnostics[0]) != at {
			t.Errorf("at %s: %s", at, diagnostics)
		}
	}
	plan, diagnostics := lab.Manage(t, "proxmox_seed_iso").Plan(t, wanted("one", protocol.Object{"node": "pve9"}))
	if plan != nil || !strings.Contains(diagnostics.String(), "There is no node pve9") {
		t.Errorf("nonexistent node: got %s, want an error that names pve9", diagnostics)
	}
	unready := protocol.New(t, provider.New("test")())
	plan, diagnostics = unready.Manage(t, "proxmox_seed_iso").Plan(t, wanted("one", nil))
	if plan == nil || len(diagnostics) != 0 || plan.After["node"] != protocol.Unknown {
		t.Errorf("before the provider is configured: %s", diagnostics)
	}
}

// TestListOfSeedsFails checks that read errors are reported alongside the results.
func TestListOfSeedsFails(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	image := apply(t, lab.Manage(t, "proxmox_seed_iso"), wanted("one", nil))
	for path, listed := range map[string]int{"/nodes": 0, "/nodes/pve2/storage": 1, contents: 0} {
		removeFault := lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: path, Status: http.StatusInternalServerError, Text: "no answer", Times: -1})
		lab.NextRun(t)
		found, diagnostics := lab.List(t, "proxmox_seed_iso", protocol.Object{}, 10, false)
		if len(found) != listed {
			t.Errorf("%s: got %v, want %d seeds", path, found, listed)
		}
		diagnostics.Single(t, "list seeds", "no answer")
		removeFault()
	}
	lab.NextRun(t)
	if found, diagnostics := lab.List(t, "proxmox_seed_iso", protocol.Object{"node": "pve1", "storage": "seeds"}, 10, false); len(found) != 1 || found[0].Name != image+" on pve1" {
		t.Errorf("%v: %s", found, diagnostics)
	}
}

// TestUploadRetriesMissingDirectory covers PVE removing the upload directory when the storage's last image is deleted.
// With create-subdirs off, the directory is not recreated.
func TestUploadRetriesMissingDirectory(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	gone := pvelab.TaskFault{
		Type: "imgcopy", Exit: "import failed: cp: cannot create regular file '/var/lib/seeds/template/iso/a.iso': No such file or directory",
	}
	once, err := lab.Faults().AddTask(gone)
	protocol.Must(t, err)
	apply(t, lab.Manage(t, "proxmox_seed_iso"), wanted("one", nil))

	gone.Times = 6
	lasting, err := lab.Faults().AddTask(gone)
	protocol.Must(t, err)
	lab.Manage(t, "proxmox_seed_iso").Apply(t, wanted("two", nil)).Single(t, "cannot create regular file")
	if first, second := lab.Faults().Hits(once), lab.Faults().Hits(lasting); first != 1 || second != 5 {
		t.Errorf("%d and %d uploads failed, want 1 and 5", first, second)
	}
}
