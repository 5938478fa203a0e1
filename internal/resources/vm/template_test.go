package vm_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// newTemplate returns a template with its own lab, and a template_range separate from the range for
// VMs.
func newTemplate(t *testing.T, version string) *device {
	t.Helper()
	ranges := block{"vmid_range": idRange["vmid_range"], "template_range": block{"first": 9100, "last": 9109}, "defaults": block{"node": "pve1", "storage": "shared-nfs"}}
	lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 1000}, provider.New("test")(), "full", ranges)
	return &device{lab.Manage(t, "proxmox_template"), lab}
}

// TestTemplateFromImage checks that a template is created in one call, is updated in place except
// for its disks, and can be cloned.
func TestTemplateFromImage(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		d := newTemplate(t, version)
		template := block{
			"name": "debian", "disks": block{"scsi0": block{"import_from": image, "discard": true}}, "network": block{"net0": block{"bridge": "vmbr0"}},
			"cloud_init": block{}, "agent": block{"enabled": true}, "serial": block{"serial0": block{}}, "tags": []any{"golden"}, "description": "words",
		}
		before := d.lab.Counters().Snapshot()
		d.apply(t, template)
		if made := d.lab.Counters().Snapshot().Sub(before).Requests["POST /nodes/{node}/qemu"]; made != 1 {
			t.Errorf("got %d create calls, want 1", made)
		}
		d.State.Want(t, block{"vmid": float64(9100), "node": "pve1"})
		real, err := d.lab.Hand.Config(t.Context(), 9100)
		protocol.Must(t, err)
		if real["template"] != "1" || !strings.HasPrefix(real["scsi0"], "shared-nfs:9100/base-9100-disk-") || real["agent"] != "1" || real["scsihw"] != "virtio-scsi-single" ||
			!strings.Contains(real["description"], "uid="+d.State["uid"].(string)) || strings.Contains(real["description"], "creating") {
			t.Errorf("the configuration is %v, want a finished, marked template with the configured settings", real)
		}

		template["memory"], template["tags"] = block{"mib": 1024}, []any{"golden", "new"}
		delete(template, "description")
		d.apply(t, template)
		protocol.Must(t, d.lab.Hand.Configure(t.Context(), 9100, byhand.Params{"memory": 2048}))
		d.Refresh(t)
		if plan, _ := d.Plan(t, template); plan.Empty() {
			t.Error("the plan is empty after a manual change, want a diff")
		}

		vm := d.lab.Manage(t, "proxmox_vm")
		if plan, diagnostics := vm.Plan(t, block{"name": "web", "template": 9105}); plan == nil {
			t.Errorf("the plan rejects a template that the same run may create: %s", diagnostics)
		}
		vm.Apply(t, block{"name": "web", "template": 9100, "power": "stopped", "linked_clone": true})
		if len(d.Apply(t, nil).Errors()) == 0 {
			t.Error("the template was destroyed although it has a linked clone")
		}
		vm.Apply(t, nil)
		if diagnostics := d.Apply(t, nil); len(diagnostics) != 0 {
			t.Error(diagnostics)
		}
	})
}

// TestTemplateIsReplaced checks that a different image or disk forces replacement.
func TestTemplateIsReplaced(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	of := func(disk block) block { return block{"name": "debian", "disks": block{"scsi0": disk}} }
	d.apply(t, of(block{"import_from": image}))
	for name, disk := range map[string]block{
		"another image": {"import_from": "local:import/other.qcow2"}, "another storage": {"import_from": image, "storage": "local-lvm"},
	} {
		if plan, diagnostics := d.Plan(t, of(disk)); plan == nil || len(plan.Replace) == 0 {
			t.Errorf("%s: the template is not replaced: %s", name, diagnostics)
		}
	}
	d.wantPlanError(t, of(block{"size_gib": 1.0}), "without replacing it", "no source for the template's volume scsi0")
}

// TestTemplateDisks checks that a disk is grown before the conversion to a template, and that its
// options can be changed afterwards.
func TestTemplateDisks(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		d := newTemplate(t, version)
		of := func(disk block) block {
			disk["import_from"] = image
			return block{"name": "debian", "bios": "ovmf", "efi_disk": block{"type": "4m"}, "disks": block{"scsi0": disk}}
		}
		d.wantPlanError(t, of(block{"size_gib": 2.0}), "size_gib = 3")
		d.apply(t, of(block{"size_gib": 8.0, "discard": true}))
		if disk := d.configOf(t)["scsi0"]; disk != "shared-nfs:9100/base-9100-disk-1.qcow2,discard=on,iothread=1,size=8G" {
			t.Errorf("scsi0 is %s", disk)
		}
		for _, disk := range []block{{"size_gib": 8.0, "ssd": true, "backup": false}, {"storage": "shared-nfs", "ssd": true}, {}} {
			if plan, diagnostics := d.Plan(t, of(disk)); plan == nil || len(plan.Replace) != 0 {
				t.Fatalf("%v forces replacement, want an update in place: %s", disk, diagnostics)
			}
			d.apply(t, of(disk))
		}
		if disk := d.configOf(t)["scsi0"]; disk != "shared-nfs:9100/base-9100-disk-1.qcow2,iothread=1,size=8G" {
			t.Errorf("scsi0 is %s", disk)
		}
		if plan, diagnostics := d.Plan(t, of(block{"size_gib": 9.0})); plan == nil || len(plan.Replace) == 0 {
			t.Errorf("a larger disk does not force replacement: %s", diagnostics)
		}
	})
}

// TestTemplateRejectsUnmanagedOrOutOfRangeVMID checks that an unmanaged template is never taken over, and that none is
// created outside the range.
func TestTemplateRejectsUnmanagedOrOutOfRangeVMID(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	blank := func(vmid int) block {
		return block{"name": "x", "vmid": vmid, "disks": block{"scsi0": block{"size_gib": 1.0}}}
	}
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", 9101, byhand.Params{"name": "foreign", "template": 1}))
	d.wantPlanError(t, blank(9101), "vmid 9101 is taken")
	d.wantPlanError(t, blank(20000), "outside the provider's VMID range")
	if _, diagnostics := d.lab.Import(t, "proxmox_template", "9101", nil); !strings.Contains(diagnostics.String(), "no marker") {
		t.Errorf("importing an unmanaged template reported %s, want an error about its missing marker", diagnostics)
	}

	d.apply(t, blank(9102))
	imported, diagnostics := d.lab.Import(t, "proxmox_template", "9102", nil)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	imported.Refresh(t)
	if plan, diagnostics := imported.Plan(t, blank(9102)); plan == nil || len(plan.Replace) != 0 {
		t.Errorf("the imported template is replaced because of %v: %s", plan.Replace, diagnostics)
	}
	if diagnostics := imported.Apply(t, nil); len(diagnostics) != 0 {
		t.Errorf("destroying the imported template reported %s, want no diagnostics", diagnostics)
	}
	d.Refresh(t)
	d.apply(t, blank(9102))

	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/qemu/9102", nil))
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", 9102, byhand.Params{"name": "foreign", "template": 1}))
	if d.Refresh(t); d.State != nil {
		t.Error("an unmanaged template with the same VMID is treated as the managed one")
	}
}

// TestTemplateInPool checks that a template in a pool gets its tags in a later write. It is not
// destroyed if someone added a disk or converted it to a VM.
func TestTemplateInPool(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/pools", byhand.Params{"poolid": "lab"}, nil))
	d.apply(t, block{"name": "debian", "pool": "lab", "tags": []any{"golden"}, "disks": block{"scsi0": block{"import_from": image}}})
	if tags := d.configOf(t)["tags"]; tags != "golden" {
		t.Errorf("the tags are %q, want golden", tags)
	}
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 9100, byhand.Params{"scsi5": "shared-nfs:1"}))
	d.Refresh(t)
	d.Apply(t, nil).WantContains(t, "scsi5")
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 9100, byhand.Params{"delete": "scsi5", "force": 1}))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 9100, byhand.Params{"template": 0}))
	d.Refresh(t).WantContains(t, "no longer a template")
	d.Apply(t, nil).WantContains(t, "no longer a template")
}

func (d *device) configOf(t *testing.T) map[string]string {
	t.Helper()
	config, err := d.lab.Hand.Config(t.Context(), 9100)
	protocol.Must(t, err)
	return config
}

// TestTemplatePassword checks that a template's password is written at creation and when its
// version changes, and deleted when it is no longer configured.
func TestTemplatePassword(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	digest := ""
	for _, cloudInit := range []block{{"password_wo": "first", "password_wo_version": 1}, {"password_wo": "second", "password_wo_version": 2}, {}} {
		d.apply(t, block{"name": "debian", "disks": block{"scsi0": block{"import_from": image}}, "cloud_init": cloudInit})
		real, err := d.lab.Hand.Config(t.Context(), 9100)
		protocol.Must(t, err)
		if _, has := real["cipassword"]; has != (len(cloudInit) > 0) || real["digest"] == digest {
			t.Errorf("with password_wo_version %v the configuration is %v, want the password written or deleted", cloudInit["password_wo_version"], real)
		}
		digest = real["digest"]
	}
}
