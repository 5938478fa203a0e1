package guests_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const cloneOSTemplate = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"

// cloneLab has the default storage local-lvm. Its VM template 9000 is on shared-nfs.
func cloneLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "template_range": protocol.Object{"first": 9100, "last": 9199},
		"defaults": protocol.Object{"node": "pve1", "storage": "local-lvm"},
	})
}

func extended(config, more protocol.Object) protocol.Object {
	config = maps.Clone(config)
	maps.Copy(config, more)
	return config
}

// wantVerb plans and applies a step, which must succeed.
func wantVerb(t *testing.T, guest *protocol.Resource, step protocol.Step, want protocol.Verb) *protocol.Saved {
	t.Helper()
	saved := guest.Run(t, step)
	if saved.Verb != want || len(saved.Diagnostics().Errors()) != 0 {
		t.Fatalf("the plan is %s, want %s: %s", saved.Verb, want, saved.Diagnostics())
	}
	return saved
}

func containerTemplate(storage string, size int) protocol.Object {
	return protocol.Object{
		"hostname": "base", "vmid": 9160, "as_template": true, "template": cloneOSTemplate, "root_volume": protocol.Object{"storage": storage, "size_gib": size},
	}
}

func TestOnlyAnotherValueOfLinkedCloneReplaces(t *testing.T) {
	t.Parallel()
	for kind, unset := range map[string]protocol.Object{
		"proxmox_vm":        {"name": "linked", "template": 9000, "power": "stopped", "replace": "auto"},
		"proxmox_container": {"hostname": "linked", "clone_from": 9160, "power": "stopped", "replace": "auto"},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := cloneLab(t)
			if kind == "proxmox_container" {
				wantVerb(t, lab.Manage(t, kind), protocol.Step{Config: containerTemplate("local-lvm", 1)}, protocol.Create)
			}
			guest, linked := lab.Manage(t, kind), extended(unset, protocol.Object{"linked_clone": true})
			wantVerb(t, guest, protocol.Step{Config: linked}, protocol.Create)

			wantVerb(t, guest, protocol.Step{Config: unset}, protocol.NoOp)
			wantVerb(t, guest, protocol.Step{Config: linked}, protocol.NoOp)
			undecided := wantVerb(t, guest, protocol.Step{Config: linked, Unknown: []string{"linked_clone"}}, protocol.NoOp)
			undecided.Planning.WantContains(t, "linked_clone of", "may force replacement")

			full := wantVerb(t, guest, protocol.Step{Config: extended(unset, protocol.Object{"linked_clone": false})}, protocol.Replace)
			if !slices.Equal(full.Forcing, []string{"linked_clone"}) {
				t.Errorf("%v force replacement, want linked_clone", full.Forcing)
			}
		})
	}
}

func TestTemplateReplacedUnderItsVMIDWarnsOfItsClones(t *testing.T) {
	t.Parallel()
	for kind, ofSize := range map[string]func(size int) protocol.Object{
		"proxmox_template": func(size int) protocol.Object {
			return protocol.Object{"name": "base", "vmid": 9160, "replace": "auto", "disks": protocol.Object{"scsi0": protocol.Object{"size_gib": size}}}
		},
		"proxmox_container": func(size int) protocol.Object { return containerTemplate("local-lvm", size) },
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			const warning = "replaced under the same VMID, so its clones keep their disks"
			template := cloneLab(t).Manage(t, kind)
			wantVerb(t, template, protocol.Step{Config: ofSize(1)}, protocol.Create)
			wantVerb(t, template, protocol.Step{Config: ofSize(2)}, protocol.Replace).Planning.Warnings().WantContains(t, warning, "Template 9160")

			moved := wantVerb(t, template, protocol.Step{Config: extended(ofSize(3), protocol.Object{"vmid": 9161})}, protocol.Replace)
			if moved.Planning.Contains(warning) {
				t.Errorf("a template with another VMID has the warning: %s", moved.Planning)
			}
		})
	}
}

// TestPlanAndApplyAgreeOnStorageOfNewVolume finds the plan's storage by a format that only
// shared-nfs has.
func TestPlanAndApplyAgreeOnStorageOfNewVolume(t *testing.T) {
	t.Parallel()
	type o = protocol.Object
	clone, onNFS := o{"name": "a", "template": 9000, "power": "stopped"}, o{"storage": "shared-nfs"}
	for name, c := range map[string]struct {
		kind          string
		before, after o
		boot          o
		image         string
		want          string
	}{
		"linked clone":                {kind: "proxmox_vm", after: extended(clone, o{"linked_clone": true}), want: "shared-nfs"},
		"full clone":                  {kind: "proxmox_vm", after: clone, want: "local-lvm"},
		"clone whose boot disk moves": {kind: "proxmox_vm", after: clone, boot: onNFS, want: "shared-nfs"},
		"clone with its own storage":  {kind: "proxmox_vm", after: extended(clone, o{"storage": "local-zfs"}), boot: onNFS, want: "local-zfs"},
		"VM whose boot disk moves":    {kind: "proxmox_vm", before: clone, after: clone, boot: onNFS, want: "shared-nfs"},
		"import while the boot disk moves": {
			kind: "proxmox_vm", before: clone, after: clone, boot: onNFS, image: "local:import/debian-13-genericcloud-amd64.qcow2", want: "shared-nfs",
		},
		"template": {kind: "proxmox_template", after: o{"name": "a"}, boot: o{"storage": "shared-nfs", "size_gib": 1}, want: "local-lvm"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := cloneLab(t)
			guest := lab.Manage(t, c.kind)
			if c.before != nil {
				wantVerb(t, guest, protocol.Step{Config: c.before}, protocol.Create)
			}
			withDisk := func(format any) protocol.Step {
				disks := o{"scsi0": extended(o{}, c.boot), "scsi1": o{"size_gib": 1, "format": format}}
				if c.image != "" {
					disks["scsi1"] = o{"import_from": c.image, "format": format}
				}
				return protocol.Step{Config: extended(c.after, o{"disks": disks})}
			}
			lab.Restart(t)
			switch planning := guest.Save(t, withDisk("qcow2")).Planning; {
			case c.want != "shared-nfs":
				planning.Errors().WantContains(t, "Storage "+c.want+" does not support the format qcow2")
			case len(planning.Errors()) != 0:
				t.Errorf("the plan expects another storage: %s", planning)
			}
			if failed := guest.Run(t, withDisk(nil)).Diagnostics().Errors(); len(failed) != 0 {
				t.Fatal(failed)
			}
			wantOnStorage(t, lab, guest, "scsi1", c.want)
		})
	}
}

func TestNewMountPointOfLinkedCloneGoesToDefaultStorage(t *testing.T) {
	t.Parallel()
	lab := cloneLab(t)
	wantVerb(t, lab.Manage(t, "proxmox_container"), protocol.Step{Config: containerTemplate("local-zfs", 1)}, protocol.Create)
	guest := lab.Manage(t, "proxmox_container")
	withSize := func(size int) protocol.Step {
		return protocol.Step{Config: protocol.Object{
			"hostname": "linked", "clone_from": 9160, "linked_clone": true, "power": "stopped",
			"mount_points": protocol.Object{"mp0": protocol.Object{"path": "/data", "size_gib": size}},
		}}
	}
	guest.Run(t, withSize(0)).Planning.Errors().WantContains(t, "local-lvm is lvmthin")
	wantVerb(t, guest, withSize(1), protocol.Create)
	wantOnStorage(t, lab, guest, "rootfs", "local-zfs")
	wantOnStorage(t, lab, guest, "mp0", "local-lvm")
}

func wantOnStorage(t *testing.T, lab *protocol.Lab, guest *protocol.Resource, slot, storage string) {
	t.Helper()
	kind := "qemu"
	if guest.State["hostname"] != nil {
		kind = "lxc"
	}
	var config protocol.Object
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, fmt.Sprintf("/nodes/pve1/%s/%v/config", kind, guest.State["vmid"]), nil, &config))
	if !strings.HasPrefix(fmt.Sprint(config[slot]), storage+":") {
		t.Errorf("%s is %v, want a volume on %s", slot, config[slot], storage)
	}
}
