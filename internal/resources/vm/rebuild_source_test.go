package vm_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// configureAsRoot writes what only root@pam can.
func (d *device) configureAsRoot(t *testing.T, vmid string, params map[string]string) {
	t.Helper()
	_, err := d.lab.Do(http.MethodPut, "/nodes/pve1/qemu/"+vmid+"/config", params)
	protocol.Must(t, err)
	d.lab.NextRun(t)
	d.Refresh(t)
}

func TestBackupWithAHostDeviceIsRejectedForEachRestore(t *testing.T) {
	t.Parallel()
	d, base := newDevice(t, "9.2"), database(block{"power": "stopped", "wait_for": nil})
	d.apply(t, base)
	d.configureAsRoot(t, "20000", map[string]string{"usb0": "host=0403:6001"})
	restoring := base.With(t, "restore_from", d.backUp(t, 20000)).With(t, "restore_trigger", "1")
	const summary = "Only root@pam can restore the backup: it has a host device"
	d.wantPlanError(t, restoring, summary, "usb0")
	_, said := d.lab.Manage(t, "proxmox_vm").Plan(t, restoring.With(t, "name", "copy"))
	said.Errors().WantContains(t, summary)
	d.converge(t, base)
}

func TestTemplateOfATemporaryCloneIsCheckedLikeThatOfANewVM(t *testing.T) {
	t.Parallel()
	for summary, test := range map[string]struct{ flaw, fix map[string]string }{
		"it has a host device":              {map[string]string{"usb0": "host=0403:6001"}, map[string]string{"delete": "usb0"}},
		"it has a passed-through host disk": {map[string]string{"scsi5": "/dev/sdb"}, map[string]string{"delete": "scsi5"}},
		"has a stale lock":                  {map[string]string{"lock": "backup"}, map[string]string{"delete": "lock", "skiplock": "1"}},
	} {
		t.Run(summary, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/9000/clone", byhand.Params{"newid": 9500, "full": 1, "storage": "shared-nfs"}))
			protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/9500/template", nil))
			base := fromTemplate(9500, block{"node": "pve2"})
			d.apply(t, base)
			d.configureAsRoot(t, "9500", test.flaw)
			next := base.With(t, "reinstall.trigger", "2")
			_, said := d.Plan(t, next)
			said.WantContains(t, summary)
			d.configureAsRoot(t, "9500", test.fix)
			d.converge(t, next)
		})
	}
}

func TestReinstallDoesNotTakeADataDiskFromTheBootOrder(t *testing.T) {
	t.Parallel()
	for name, base := range map[string]block{
		"image":    fresh(block{"disks": imageBeside("scsi0", "sata2"), "reinstall": block{"trigger": "1"}}),
		"template": awaitedVM("1", block{"disks": block{"sata2": block{"size_gib": 9}}}),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, base := newDevice(t, "9.2"), base.With(t, "boot_order", []any{"sata2", "scsi0"})
			d.apply(t, base)
			before, next := d.writeData(t), base.With(t, "reinstall.trigger", "2")
			d.wantPlanError(t, next, "its system disk may be sata2 or scsi0", "boot_order", "reinstall.keep")
			d.wantPlanError(t, next.With(t, "reinstall.erase", []any{"scsi0"}), "its system disk may be sata2 or scsi0")
			d.converge(t, next.With(t, "boot_order", []any{"scsi0", "sata2"}))
			d.wantReplaced(t, before, "scsi0")
		})
	}
}

func TestReinstallEmptiesTheBootDiskOnceTheDiskWithTheImageIsListed(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	base := fresh(block{"disks": imageBeside("scsi1", "scsi0"), "boot_order": []any{"scsi0"}, "reinstall": block{"trigger": "1"}})
	d.apply(t, base)
	before := d.writeData(t)
	d.wantPlanError(t, base.With(t, "reinstall.trigger", "2"), "its system disk may be scsi0 or scsi1")
	d.converge(t, base.With(t, "reinstall", block{"trigger": "2", "keep": []any{"scsi1"}}))
	d.wantReplaced(t, before, "scsi0")

	before = d.writeData(t)
	d.converge(t, base.With(t, "reinstall", block{"trigger": "3", "erase": []any{"scsi0", "scsi1"}}))
	d.wantReplaced(t, before, "scsi0", "scsi1")
}

func TestRestoredDiskKeepsTheStorageAndFormatOfTheOneThatItReplaces(t *testing.T) {
	t.Parallel()
	on := func(storage string) block {
		return database(block{
			"power": "stopped", "wait_for": nil, "bios": "ovmf", "efi_disk": block{"storage": storage}, "tpm": block{"storage": storage},
			"disks": block{"scsi0": block{"storage": storage}, "scsi1": block{"size_gib": 1, "storage": storage}},
		})
	}
	raw := on("shared-nfs").With(t, "disks.scsi1.format", "raw")
	for name, test := range map[string]struct {
		backedUp block
		since    []block
	}{
		"moved to files":   {on("local-lvm"), []block{on("shared-nfs")}},
		"moved from files": {on("shared-nfs"), []block{on("local-lvm")}},
		"converted to raw": {on("shared-nfs"), []block{raw, on("shared-nfs")}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newRecoverable(t, newDevice(t, "9.2"), test.backedUp, nil)
			for _, b.base = range test.since {
				b.converge(t, b.base)
			}
			b.before = b.real(t)
			b.converge(t, merged(b.restoring, b.base))
			b.wantRestored(t, "stopped")
			b.wantPlacesAsBefore(t, "scsi0", "scsi1", "efidisk0", "tpmstate0")
		})
	}
}

func TestDiskThatARestoreMovesToAFileStorageBecomesQcow2(t *testing.T) {
	t.Parallel()
	b := newRecoverable(t, newDevice(t, "9.2"), database(nil), nil)
	b.converge(t, b.restoring.With(t, "disks.scsi1.storage", "shared-nfs"))
	if volume := volumeIn(b.real(t)["scsi1"]); !strings.HasPrefix(volume, "shared-nfs:") || !strings.HasSuffix(volume, ".qcow2") {
		t.Errorf("scsi1 is %s, want a qcow2 file on shared-nfs", volume)
	}
}

func TestReplicatedVMIsRestoredWithDisksOutsideZFS(t *testing.T) {
	t.Parallel()
	base := database(block{"storage": "local-zfs", "disks": block{
		"scsi1": block{"size_gib": 1, "storage": "shared-nfs"}, "scsi3": block{"size_gib": 1, "storage": "local-lvm"},
	}})
	b := newRecoverable(t, newDevice(t, "9.2"), base, nil)
	b.byHand(t, byhand.Params{"scsi3": b.before["scsi3"] + ",replicate=0"})
	replicated := block{"replication": block{"pve2": block{}}}
	b.converge(t, merged(b.base, replicated))
	b.before = b.real(t)
	b.converge(t, merged(b.restoring, replicated))
	b.wantRestored(t, "running")
	b.wantPlacesAsBefore(t, "scsi0", "scsi1", "scsi3")
}

// wantPlacesAsBefore checks that the volumes in the slots have the storages and formats of those from before the restore.
func (b *recoverable) wantPlacesAsBefore(t *testing.T, slots ...string) {
	t.Helper()
	place := func(drive string) string {
		storage, name, _ := strings.Cut(volumeIn(drive), ":")
		_, format, _ := strings.Cut(name, ".")
		return storage + " " + format
	}
	for _, slot := range slots {
		if got := b.real(t)[slot]; place(got) != place(b.before[slot]) {
			t.Errorf("%s was %s, and is %s", slot, b.before[slot], got)
		}
	}
}

func TestTemporaryVMOfARestoreHoldsUpNoOtherCreation(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		d, network := newBreakable(t, "9.2")
		b := newRecoverable(t, d, database(nil), nil)
		slow := labtest.InjectTask(t, b.lab.Lab, pvelab.TaskFault{Type: "qmrestore", Hold: true})
		network.applyUntil(t, d, b.restoring, 2, true)
		for name, vmid := range map[string]any{"any": nil, "fixed": 20010} {
			b.lab.Restart(t)
			mustRun(t, b.lab.Manage(t, "proxmox_vm"), config(block{"name": name, "vmid": vmid, "timeouts": block{"create": "5m"}}))
		}
		if temporary, err := b.lab.Hand.Config(t.Context(), 20001); err != nil || temporary["name"] != "" {
			t.Errorf("the temporary VM has %v (%v), want it still without a name", temporary, err)
		}
		b.lab.Faults().Release(slow)
	})
}
