package remedies

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const appliance = "alpine-3.22-default_20250617_amd64.tar.xz"

// beginning returns a file with the given first bytes.
func beginning(magic string) []byte { return append([]byte(magic), make([]byte, 1<<16-len(magic))...) }

func rawDisk() []byte { return beginning(strings.Repeat("\x00", 510) + "\x55\xaa") }

// served sets url to a file on a server of the test.
func served(name string, content []byte) action {
	return func(u *user) {
		server := u.lab.Serve(u.t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(content) })
		set("url", server+"/"+name)(u)
	}
}

func TestImageFormats(t *testing.T) {
	t.Parallel()
	disk, qcow2 := rawDisk(), beginning("QFI\xfb\x00\x00\x00\x03")
	system := tarred(t, []byte("text"), "bin/sh", "etc/passwd")
	asTemplate := do(set("content", "vztmpl"), omit("compression"))
	follow(t, image, []remedy{
		{"convert it with `simg2img`", source("a.raw", beginning("\x3a\xff\x26\xed")), either(source("a.raw", disk))},
		{"qemu-img convert -O qcow2", source("a.raw", beginning("conectix")), either(source("a.qcow2", qcow2))},
		{"set a file_name that ends in .tar", do(source("a.tar.gz", system), asTemplate), either(set("file_name", "a.tar"))},
		{`set content = "import", and a file_name`, do(source("a.iso", qcow2), set("content", "iso")), either(set("content", "import", "file_name", "a.qcow2"))},
		{"set a file_name that ends in .qcow2", source("a.raw", qcow2), either(set("file_name", "a.qcow2"))},
		{
			"for an OVA, set a file_name",
			do(source("a.tar", tarred(t, tarred(t, disk, "a.ovf", "a.vmdk"), "a.ova")), set("compression", "tar", "file_name", "a.raw")),
			either(set("file_name", "a.ova")),
		},
		{"contains a root file system", do(source("a.tar", system), set("compression", "tar")), either(asTemplate)},
		{"contains no disk image", do(source("a.tar", tarred(t, []byte("text"), "app", "lib")), set("compression", "tar")), either(asTemplate)},
		{`set compression = "gz"`, do(source("a.raw.xz", gzipped(t, disk)), set("compression", "xz")), either(set("compression", "gz"))},
		{"is usually a qcow2", do(source("a.img", qcow2), set("file_name", "a.img")), either(set("file_name", "a.qcow2"))},
		{"An appliance is a container template", set("appliance", appliance), either(set("content", "vztmpl"))},
		{"pveam available", set("content", "vztmpl", "appliance", "alpine-3.22-default_2020_amd64.tar.xz"), either(set("appliance", appliance))},
		{"An OCI image is stored as", set("oci_reference", "localhost/app:1"), either(set("content", "vztmpl"))},
	})
}

// TestDownloads runs on the real clock, because the provider connects to the test's server.
func TestDownloads(t *testing.T) {
	t.Parallel()
	disk := rawDisk()
	packed := gzipped(t, disk)
	sum := func(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }
	download, checked := do(served("a.raw.gz", packed), set("compression", "gz")), set("checksum", "sha256:"+sum(packed))
	var isPublished atomic.Bool
	servedLater := func(u *user) {
		set("url", u.lab.Serve(u.t, func(w http.ResponseWriter, _ *http.Request) {
			if !isPublished.Load() {
				w.WriteHeader(http.StatusNotFound)
			}
			_, _ = w.Write(disk)
		})+"/a.img")(u)
	}
	for _, r := range []remedy{
		{"If the ending is misleading", do(served("a.qcow2", disk), set("file_name", "a.raw")), either(set("download_by", "provider"))},
		{"before it is unpacked", do(download, set("checksum", "sha256:"+sum(disk))), either(checked)},
		{"keep only the line of the file", do(download, set("checksum", sum(packed)+"  b.gz\n"+sum(disk)+"  c.gz")), either(set("checksum", sum(packed)+"  b.gz"))},
		{"Omit download_by", do(download, set("download_by", "node")), either(omit("download_by"))},
		{
			"so that the plan does not need to read",
			do(servedLater, set("download_by", "provider")),
			either(do(set("file_name", "a.raw"), isNotTold("Cannot read"), func(*user) { isPublished.Store(true) })),
		},
		{"To download and check it again", do(download, apply, checked), either(replace)},
		{
			"To replace it with the configured file",
			do(served("a.raw", bytes.Repeat(disk, 2)), apply, imports("pve1/local:import/a.raw"), served("a.raw", disk), set("checksum", "sha256:"+sum(disk))),
			either(replace),
		},
		{
			"the node does not extract archives",
			do(served("a.tar.gz", gzipped(t, tarred(t, disk, "a.iso"))), set("content", "iso", "compression", "gz", "file_name", "a.iso")),
			either(set("download_by", "provider")),
		},
	} {
		t.Run(r.says, func(t *testing.T) {
			lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", object{"defaults": object{"node": "pve1"}})
			do(r.situation, isTold(r.says), do(r.ways...), ends, isNotTold(r.says))(&user{t: t, subject: image, lab: lab, managed: lab.Manage(t, image.resource)})
		})
	}
}

func TestReplacedImages(t *testing.T) {
	t.Parallel()
	const volid = "local:import/a.raw"
	// Earlier releases did not extract archives.
	storedAsArchive := func(u *user) { u.managed.SetPrivate(u.t, "format", "tar") }
	old, longer := source("a.raw", rawDisk()), source("a.raw", bytes.Repeat(rawDisk(), 2))
	follow(t, image, []remedy{
		{"To download or upload it again", do(old, apply, later, freed(volid), beside(image, longer)), either(freed(volid), do(longer, imports("pve1/"+volid)))},
		{
			"to extract its image, run",
			do(source("a.tar.gz", gzipped(t, tarred(t, rawDisk(), "a.raw"))), applied("compression", "gz", "file_name", "a.raw"), storedAsArchive),
			either(replace),
		},
	})
	story(t, image, old, apply, longer, func(u *user) {
		guest := u.another(vm, omit("template"), set("storage", "local-lvm", "disks.scsi0.import_from", volid))
		before := guest.managed.State["uid"]
		guest.planAfter(u).Planning.WantContains(u.t, "put its version into the image's file_name", `replace = "auto"`)
		applied("file_name", "b.raw")(u)
		do(replaceable, set("disks.scsi0.import_from", "local:import/b.raw"), ends)(guest)
		if guest.managed.State["uid"] == before {
			u.t.Error("the VM still has the old image")
		}
	}, isSettled)
}

func TestAnImageThatIsInUse(t *testing.T) {
	t.Parallel()
	ejected := set("cdrom.ide0.volume_id", "none")
	for name, ejects := range map[string]action{
		"in Proxmox VE":        do(configured(params{"ide0": "none,media=cdrom"}), ejected),
		"in the configuration": ejected,
		"with its drive":       do(omit("cdrom"), set("reboot", "never")),
	} {
		t.Run(name, func(t *testing.T) {
			story(t, image, source("a.iso", rawDisk()), applied("content", "iso"), func(u *user) {
				guest, kept := u.another(vm, set("cdrom.ide0.volume_id", "local:iso/a.iso")), u.config
				do(remove, isTold("Remove the drive from cdrom"))(u)
				u.config = kept
				isSettled(u)
				do(ejects, ends)(guest)
			}, destroy, importIsTold("pve1/local:iso/a.iso", "a.iso"))
		})
	}
}

func TestAnImageAboveTheSizeLimit(t *testing.T) {
	t.Parallel()
	padded := func(u *user) { protocol.Must(u.t, os.Truncate(u.config["source_file"].(string), 1<<30+512)) }
	story(t, image, source("a.tar", tarred(t, rawDisk(), "a.raw")), padded, set("compression", "tar", "file_name", "a.raw", "max_size_gib", 1),
		isTold("raise max_size_gib"), set("max_size_gib", 2), ends)
}

func TestANewImageWhoseFileExists(t *testing.T) {
	t.Parallel()
	disk, system := source("a.raw", rawDisk()), set("content", "vztmpl", "appliance", appliance)
	for name, test := range map[string]struct {
		guest     subject
		attribute string
		file      action
	}{
		"VM":        {subject{vm.resource, vm.path, template.config}, "disks.scsi0.import_from", disk},
		"ISO image": {vm, "cdrom.ide0.volume_id", do(source("a.iso", rawDisk()), set("content", "iso"))},
		"template":  {template, "disks.scsi0.import_from", disk},
		"container": {container, "template", system},
	} {
		t.Run(name, func(t *testing.T) {
			story(t, image, test.file, func(u *user) {
				owner, guest := u.another(u.subject), u.another(test.guest)
				do(set(test.attribute, owner.managed.State["volume_id"]), replace)(guest)
				guest.planAfter(u).Planning.Errors().Single(u.t, "already exists", "If another workspace or resource owns the file")

				// The owner is in the same run, where it stays or has lost its address.
				planBeside := func(ofOwner object) protocol.Diagnostics {
					u.must(u.plan().Planning)
					u.must(owner.managed.Save(u.t, protocol.Step{Config: ofOwner}).Planning)
					return guest.managed.Save(u.t, protocol.Step{Config: guest.config, Replace: true}).Planning
				}
				planBeside(owner.config).Errors().Single(u.t, "already exists")
				u.must(planBeside(nil))
				taint(owner)
				u.must(guest.planAfter(owner).Planning)
				ends(guest)
			})
		})
	}
}

func TestAnExistingFileStopsNeitherAnApplyNorADestroy(t *testing.T) {
	t.Parallel()
	story(t, image, set("content", "vztmpl", "appliance", appliance), func(u *user) {
		owner, guest := u.another(u.subject, set("node", "pve2")), u.another(container, replaceable)
		set("template", owner.managed.State["volume_id"])(guest)
		planGuest := func() protocol.Diagnostics {
			u.must(u.lab.Manage(u.t, u.resource).Save(u.t, protocol.Step{Config: owner.config}).Planning)
			return guest.managed.Save(u.t, protocol.Step{Config: guest.config}).Planning
		}

		// The apply has created the image of the guest's node, and has not loaded the old address of the other node's image.
		apply(u)
		u.must(planGuest())

		u.lab.Restart(u.t)
		planGuest().Errors().Single(u.t, "already exists")

		inDestroy(u)
		u.lab.Restart(u.t)
		u.must(planGuest())
	})
}

// The image's old address may be in a module that the CLI loads only after the new guest's plan.
func TestAnExistingFileStopsOnlyARunThatDestroysAGuest(t *testing.T) {
	t.Parallel()
	story(t, image, set("content", "vztmpl", "appliance", appliance), func(u *user) {
		owner, removed := u.another(u.subject), u.another(vm)
		config := container.config.With(u.t, "template", owner.managed.State["volume_id"]).With(u.t, "vmid", nil)
		planNewGuest := func() protocol.Diagnostics {
			u.must(u.lab.Manage(u.t, u.resource).Save(u.t, protocol.Step{Config: owner.config}).Planning)
			return u.lab.Manage(u.t, container.resource).Save(u.t, protocol.Step{Config: config}).Planning
		}

		u.lab.Restart(u.t)
		if said := planNewGuest(); said.Contains("already exists") {
			u.t.Errorf("the guest repeats the image's warning: %s", said)
		}

		u.lab.Restart(u.t)
		u.must(removed.managed.Save(u.t, protocol.Step{}).Planning)
		planNewGuest().Errors().Single(u.t, "Cannot create an image")
	})
}

func TestEqualSeedsHaveFilesOfTheirOwn(t *testing.T) {
	t.Parallel()
	story(t, subject{"proxmox_seed_iso", "", object{"storage": "local", "instance_id": "one"}}, apply, func(u *user) {
		if other := u.another(u.subject); other.managed.State["volume_id"] == u.managed.State["volume_id"] {
			u.t.Error("both seeds have the same file")
		}
	}, isSettled)
}
