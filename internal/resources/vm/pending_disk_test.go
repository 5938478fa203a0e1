package vm_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// withDisk returns a running VM without hotplug, and with a disk unless that is nil.
func withDisk(slot string, disk block) block {
	disks := block{}
	if disk != nil {
		disks[slot] = disk
	}
	return config(block{"power": "running", "hotplug": []any{}, "disks": disks})
}

// wantGrown expects a disk of 30 GiB in a slot, and nothing pending.
func (d *device) wantGrown(t *testing.T, slot string) {
	t.Helper()
	if disk, pending := d.real(t)[slot], fmt.Sprint(d.State["reboot_required"]); !strings.Contains(disk, "size=30G") || pending != "[]" {
		t.Errorf("%s is %s, with %s pending; want 30G and nothing pending", slot, disk, pending)
	}
}

// lastCall returns the position of the last request whose path has a suffix.
func (d *device) lastCall(suffix string) (last int) {
	for i, request := range d.lab.Requests() {
		if strings.HasSuffix(request.Path, suffix) {
			last = i
		}
	}
	return last
}

func TestPendingDiskGrowsOnlyWithARestart(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	small, large, imported := block{"size_gib": 1}, block{"size_gib": 30}, block{"size_gib": 30, "import_from": cloudImage}
	for name, c := range map[string]struct {
		slot    string
		hotplug []any
		before  []block
		disk    block
	}{
		"import":          {"scsi1", []any{}, []block{nil}, imported},
		"import sata":     {"sata1", []any{"disk"}, []block{nil}, imported},
		"import refilled": {"scsi1", []any{}, []block{merged(small, block{"on_removal": "destroy"}), nil}, imported},
		"grow":            {"scsi1", []any{}, []block{nil, small}, large},
	} {
		for attribute, value := range map[string]string{"reboot": "auto", "power": "stopped"} {
			t.Run(name+" "+attribute, func(t *testing.T) {
				t.Parallel()
				d := newDevice(t, "9.2")
				for _, disk := range c.before {
					d.run(t, protocol.Step{Config: withDisk(c.slot, disk).With(t, "hotplug", c.hotplug)})
				}
				wanted, boots := withDisk(c.slot, c.disk).With(t, "hotplug", c.hotplug), d.boots()
				d.Run(t, protocol.Step{Config: wanted}).Planning.Errors().WantContains(t, "Cannot resize "+c.slot, `reboot = "auto"`)
				d.run(t, protocol.Step{Config: wanted.With(t, attribute, value)})
				d.wantGrown(t, c.slot)
				if attribute == "reboot" && (d.boots() != boots+1 || d.State["status"] != "running") {
					t.Errorf("the VM is %v after %d restarts, want it running after one", d.State["status"], d.boots()-boots)
				}
				if attribute == "reboot" && d.lastCall("/resize") > d.lastCall("/status/start") {
					t.Error("the disk grew after the VM's start")
				}
			})
		}
	}
}

func TestPendingDiskThatNeedsNoRestart(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, withDisk("scsi1", block{"size_gib": 1}))
	d.apply(t, withDisk("scsi1", block{"size_gib": 1, "ssd": true}))
	grown := withDisk("scsi1", block{"size_gib": 2, "ssd": true})
	d.apply(t, grown)
	d.apply(t, grown.With(t, "disks.scsi2", block{"size_gib": 3, "import_from": cloudImage}))
}

func TestPendingDiskIsNotMoved(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, withDisk("scsi1", nil))
	pending := withDisk("scsi1", block{"size_gib": 1, "storage": "shared-nfs", "format": "raw"})
	d.apply(t, pending)
	for name, value := range map[string]string{"storage": "local-lvm", "format": "qcow2"} {
		d.Run(t, protocol.Step{Config: pending.With(t, "disks.scsi1."+name, value)}).Planning.Errors().Single(t, "its volume is pending")
	}
}

func TestPendingDiskThatThePlanDidNotForesee(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"power": "running"}))
	wanted := config(block{"power": "running", "disks": block{"scsi1": block{"size_gib": 30, "import_from": cloudImage}}})
	plan, _ := d.Plan(t, wanted)
	d.byHand(t, byhand.Params{"hotplug": "0"})
	plan.Apply(t).Errors().Single(t, "grow scsi1", "stays at 3 GiB", `reboot = "auto"`)

	wanted["reboot"] = "auto"
	repair := d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: ".*/resize", Status: http.StatusBadRequest})
	d.Run(t, protocol.Step{Config: wanted}).Applying.Errors().Single(t, "grow scsi1")
	d.Refresh(t)
	d.State.Want(t, block{"status": "running", "provisioned": true})
	repair()
	d.run(t, protocol.Step{Config: wanted})
	d.wantGrown(t, "scsi1")
}

func TestPendingDiskOfAStoppedVM(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(nil))
	// A write that fails halfway leaves its earlier disks pending.
	d.lab.Faults().FillStorage("local-zfs", true)
	if d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi1": "shared-nfs:1", "scsi2": "local-zfs:1"}) == nil {
		t.Fatal("a full storage took a disk")
	}
	d.lab.NextRun(t)
	d.Refresh(t)
	d.State.Want(t, block{"status": "stopped", "reboot_required": []any{"scsi1"}})
	d.run(t, protocol.Step{Config: config(block{"disks": block{"scsi1": block{"size_gib": 30, "storage": "local-lvm"}}})})
	d.wantGrown(t, "scsi1")
}

func TestPendingDiskGetsItsRealSizeOnlyWithItsOwnEdit(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	mustRun(t, d.Resource, withDisk("scsi0", nil))
	cached := withDisk("scsi0", block{"cache": "writeback"})
	mustRun(t, d.Resource, cached)
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPut, "/nodes/pve1/qemu/20000/resize", byhand.Params{"disk": "scsi0", "size": "30G"}))
	before := d.real(t)["scsi0"]

	mustRun(t, d.Resource, cached.With(t, "description", "new"))
	d.has(t, map[string]string{"scsi0": before})

	mustRun(t, d.Resource, cached.With(t, "disks.scsi0.ssd", true).With(t, "reboot", "auto"))
	d.wantGrown(t, "scsi0")
}
