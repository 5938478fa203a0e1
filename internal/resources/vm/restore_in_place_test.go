package vm_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// recoverable is a VM whose data and settings have changed since its backup.
type recoverable struct {
	*device
	base, restoring block
	// inBackup and present are the contents of its volumes then and now.
	inBackup, present map[string]pvelab.VolumeContents
	// origins has the [pvelab.Lab.Contents] of its volumes, which their copies have too.
	origins map[string]string
	// before is its configuration in PVE now.
	before map[string]string
}

// database configures a running VM with a disk that its backups have, and one that they lack.
func database(more block) block {
	return awaitedVM("1", merged(block{
		"reinstall": nil, "cpu": block{"cores": 3},
		"disks": block{"scsi1": block{"size_gib": 1}, "scsi2": block{"size_gib": 1, "backup": false}},
	}, more))
}

var withFirmwareState = block{"bios": "ovmf", "efi_disk": block{"type": "4m"}, "tpm": block{"version": "v2.0"}}

// newRecoverable creates the VM, and backs it up. An operator then changes its memory, and the other keys in changes.
func newRecoverable(t *testing.T, d *device, base block, changes byhand.Params) *recoverable {
	t.Helper()
	mustRun(t, d.Resource, base)
	b := &recoverable{device: d, base: base, inBackup: d.writeData(t), origins: d.lab.Contents(20000)}
	b.restoring = base.With(t, "restore_from", d.backUp(t, 20000)).With(t, "restore_trigger", "1")
	command := func(power, status string) {
		if base["power"] == "stopped" {
			return
		}
		protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, power))
		for now := ""; now != status; time.Sleep(time.Millisecond) { // HA acts after the task has ended.
			var err error
			now, err = d.lab.Hand.Status(t.Context(), 20000)
			protocol.Must(t, err)
		}
	}
	command("stop", "stopped")
	d.byHand(t, byhand.Params{"memory": 3072, "keyboard": "de"})
	if changes != nil {
		d.byHand(t, changes)
	}
	command("start", "running")
	b.present, b.before = d.writeData(t), d.real(t)
	d.lab.NextRun(t)
	d.Refresh(t)
	return b
}

// wantNothingLeft checks that there is no temporary VM, no record, and no volume that the VM does not use.
func (b *recoverable) wantNothingLeft(t *testing.T, status string) {
	t.Helper()
	guests, err := b.lab.Hand.Guests(t.Context())
	protocol.Must(t, err)
	if i := slices.IndexFunc(guests, func(g byhand.Guest) bool { return g.VMID > 20000 }); i >= 0 {
		t.Errorf("VM %d is left", guests[i].VMID)
	}
	config := b.real(t)
	for _, volume := range b.lab.Volumes() {
		isUsed := slices.ContainsFunc(slices.Collect(maps.Keys(config)), func(key string) bool {
			return volumeIn(config[key]) == volume.ID && !strings.HasPrefix(key, "unused") && !strings.Contains(config[key], "serial=reinstall-")
		})
		if strings.Contains(volume.ID, "vm-200") && !isUsed {
			t.Errorf("%s is left: %v", volume.ID, config)
		}
	}
	if now, _ := b.lab.Hand.Status(t.Context(), 20000); now != status || strings.Contains(config["description"], "creating") {
		t.Errorf("the VM is %s with the notes %q, want it %s and finished", now, config["description"], status)
	}
}

// wantAsBefore checks that the VM has its data and settings from before the restore.
func (b *recoverable) wantAsBefore(t *testing.T, status string) {
	t.Helper()
	b.wantReplaced(t, b.present)
	after := b.real(t)
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(after)), slices.Sorted(maps.Keys(b.before))) {
		if key != "digest" && key != "meta" && after[key] != b.before[key] {
			t.Errorf("%s was %q, and is %q", key, b.before[key], after[key])
		}
	}
	b.wantNothingLeft(t, status)
}

// wantRestored checks that the VM has the backup's data and settings, and its own identity and scsi2.
func (b *recoverable) wantRestored(t *testing.T, status string) {
	t.Helper()
	want := maps.Clone(b.inBackup)
	if kept, exists := b.present["scsi2"]; exists {
		want["scsi2"] = kept
	}
	got := b.data(t)
	for slot, contents := range got { // The lab gives a copy another identity, which nobody has written to.
		if contents.Write == 0 && b.lab.Contents(20000)[slot] == b.origins[slot] {
			got[slot] = want[slot]
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("the VM has the data %v, want %v", got, want)
	}
	b.has(t, map[string]string{"memory": "2048", "keyboard": "", "cores": "3", "net0": b.before["net0"]})
	marker := func(notes string) string {
		_, line, _ := strings.Cut(notes, "terraform-proxmox-uid=")
		return line
	}
	if after := b.real(t); after["smbios1"] != b.before["smbios1"] || marker(after["description"]) != marker(b.before["description"]) {
		t.Errorf("the VM has another identity: %v", after)
	}
	b.wantNothingLeft(t, status)
}

func TestRestoreInPlace(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		b := newRecoverable(t, newDevice(t, version), database(withFirmwareState), nil)
		plan, said := b.Plan(t, b.restoring)
		said.Single(t, "is restored from a backup by this apply", "scsi1: restored", "scsi2: kept with its current data", "keyboard, memory", "It deletes these volumes")
		plan.After.Want(t, block{"reinstallation": block{"scsi0": "restored", "scsi1": "restored", "scsi2": "kept", "efidisk0": "restored", "tpmstate0": "restored"}})
		b.runAsPredicted(t, protocol.Step{Config: b.restoring})
		b.wantRestored(t, "running")
		b.State.Want(t, block{"restore_from": b.restoring["restore_from"]})
	})
}

func TestRestoreInPlaceOfOtherVMs(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		more    block
		changes byhand.Params
		says    string
	}{
		"stopped":            {more: block{"power": "stopped", "wait_for": nil}},
		"with HA":            {more: block{"storage": "shared-nfs", "ha": block{}}},
		"replicated":         {more: block{"storage": "local-zfs", "replication": block{"pve2": block{}}}},
		"with a seed":        {more: block{"seed": block{"storage": "local", "user_data": "#cloud-config\n"}}},
		"in a group":         {more: block{"rolling_update": block{"group": "db"}}},
		"reinstallable":      {more: block{"reinstall": block{"trigger": "1", "keep": []any{"scsi1"}}}},
		"on two storages":    {more: block{"disks": block{"scsi1": block{"size_gib": 1, "storage": "shared-nfs"}}}},
		"with a new address": {changes: byhand.Params{"net0": "virtio=BC:24:11:00:00:07,bridge=vmbr0", "net1": "virtio,bridge=vmbr0"}},
		"without a disk":     {changes: byhand.Params{"delete": "scsi1", "force": 1}, says: "scsi1: added from the backup"},
		"without any disk":   {changes: byhand.Params{"delete": "scsi0,scsi1", "force": 1}, says: "scsi0: added from the backup"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newRecoverable(t, newDevice(t, "9.2"), database(test.more), test.changes)
			_, said := b.Plan(t, b.restoring)
			said.WantContains(t, "is restored from a backup", "Unless the plan shows its replacement", test.says)
			b.runAsPredicted(t, protocol.Step{Config: b.restoring})
			b.wantRestored(t, fmt.Sprint(b.State["status"]))
			b.State.Want(t, block{"status": map[bool]string{true: "stopped", false: "running"}[name == "stopped"]})
			b.has(t, map[string]string{"net1": b.before["net1"]})
			b.wantDestroyed(t)
		})
	}
}

func TestRestoreInPlacePutsTheConfigurationOnTop(t *testing.T) {
	t.Parallel()
	b := newRecoverable(t, newDevice(t, "9.2"), database(nil), nil)
	edited := b.base.With(t, "cpu.cores", 4).With(t, "disks.scsi1", block{"size_gib": 2, "storage": "shared-nfs", "ssd": true})
	mustRun(t, b.Resource, edited)
	b.runAsPredicted(t, protocol.Step{Config: edited.With(t, "restore_from", b.restoring["restore_from"]).With(t, "restore_trigger", "1")})
	b.has(t, map[string]string{"cores": "4", "memory": "2048"})
	if disk := b.real(t)["scsi1"]; !strings.HasPrefix(disk, "shared-nfs:") || !strings.HasSuffix(disk, "size=2G,ssd=1") || b.data(t)["scsi1"].Disk == 0 {
		t.Errorf("scsi1 is %s, want it grown on shared-nfs", disk)
	}
	b.wantNothingLeft(t, "running")
}

func TestRestoreInPlaceWithReportedValues(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.lab.Reconfigure(t, block{"report_inherited_values": true})
	b := newRecoverable(t, d, database(nil), byhand.Params{"serial1": "socket", "scsi0": "file=local-lvm:vm-20000-disk-0,ssd=1"})
	b.runAsPredicted(t, protocol.Step{Config: b.restoring})
	b.State.At(t, "memory").Want(t, block{"mib": 2048.0})
	b.has(t, map[string]string{"serial1": ""})
}

func TestRestoreInPlaceCanBeRepeated(t *testing.T) {
	t.Parallel()
	b := newRecoverable(t, newDevice(t, "9.2"), database(nil), nil)
	b.converge(t, b.restoring)
	b.converge(t, b.base)
	b.restoring["restore_trigger"] = "2"
	b.present, b.before = b.writeData(t), b.real(t)
	labtest.InjectTask(t, b.lab.Lab, pvelab.TaskFault{Type: "qmstart", Exit: "start failed: QEMU exited with code 1"})
	b.Apply(t, b.restoring).Errors().WantContains(t, "start failed")
	b.wantAsBefore(t, "running")
	b.converge(t, b.restoring).WantContains(t, "is restored from a backup")
	b.wantRestored(t, "running")
}

func TestFailedRestoreInPlaceLeavesTheVMAsItWas(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*testing.T, *device){
		"checksum error": func(t *testing.T, d *device) {
			labtest.InjectTask(t, d.lab.Lab, pvelab.TaskFault{Type: "qmrestore", Exit: "checksum error"})
		},
		"start failed": func(t *testing.T, d *device) {
			labtest.InjectTask(t, d.lab.Lab, pvelab.TaskFault{Type: "qmstart", Exit: "start failed: QEMU exited with code 1"})
		},
		"did not become ready": func(t *testing.T, d *device) {
			d.lab.InjectFault(t, pvelab.Fault{Path: ".*/20000/agent/ping", Status: http.StatusForbidden, Text: "Permission check failed (/vms/20000, VM.GuestAgent.Audit)"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			labtest.EachVersion(t, func(t *testing.T, version string) {
				b := newRecoverable(t, newDevice(t, version), database(withFirmwareState), byhand.Params{"delete": "tpmstate0", "force": 1})
				b.base, b.restoring = b.base.With(t, "tpm", protocol.Omitted), b.restoring.With(t, "tpm", protocol.Omitted)
				b.converge(t, b.base)
				fail(t, b.device)
				said := b.Apply(t, b.restoring)
				said.Errors().Single(t, name)
				if !said.Contains("The VM is as it was before the restore") {
					said.WantContains(t, "the restore failed, and was rolled back")
				}
				b.State.Want(t, block{"restore_from": nil, "restore_trigger": nil, "restore_history": nil})
				b.wantAsBefore(t, "running")
				b.WantEmpty(t, b.base)
			})
		})
	}
}

func TestRestoreInPlaceIsRejectedInThePlan(t *testing.T) {
	t.Parallel()
	b := newRecoverable(t, newDevice(t, "9.2"), database(block{"reinstall": block{"trigger": "1"}}), nil)
	b.snapshot(t, "before")
	b.Refresh(t)
	b.wantPlanError(t, b.restoring, "Cannot restore VM 20000: it has snapshots", "before", "terraform taint")
	protocol.Must(t, b.lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/qemu/20000/snapshot/before", nil))
	b.byHand(t, byhand.Params{"protection": 1})
	b.Refresh(t)
	b.wantPlanError(t, b.restoring, "Cannot restore VM 20000: it is protected")
	b.byHand(t, byhand.Params{"delete": "protection"})
	b.Refresh(t)
	b.wantPlanError(t, b.restoring.With(t, "disks.scsi0", block{"size_gib": 1}), "scsi0 is larger than configured", "of the backup")
	b.wantPlanError(t, b.restoring.With(t, "description", strings.Repeat("x", 7900)), "its notes have no room for the way back")
	b.applyUnready(t, b.base.With(t, "reinstall.trigger", "2"))
	b.wantPlanError(t, b.restoring, "an earlier reinstall or restore is unfinished")
	b.converge(t, b.base)
	b.converge(t, b.restoring)
	b.wantRestored(t, "running")
}

func TestRestoreInPlaceNeedsRoomForBoth(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	small, free := d.thickStorage(t, "lvm")
	b := newRecoverable(t, d, database(block{"disks": block{"scsi1": block{"size_gib": free * 2 / 3, "storage": small}}}), nil)
	plan, said := b.Plan(t, b.restoring)
	said.Warnings().WantContains(t, "A restore in place has no room", "-replace")
	plan.Apply(t).Errors().WantContains(t, "has no room for scsi1", "-replace")
	b.wantAsBefore(t, "running")
	step := protocol.Step{Config: b.restoring, Replace: true}
	if failed := b.Run(t, step).Diagnostics().Errors(); len(failed) > 0 || b.data(t)["scsi1"] != b.inBackup["scsi1"] {
		t.Errorf("-replace has not restored scsi1: %s", failed)
	}
}

func TestRestoreInPlaceLeavesWhatItCannotChange(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	b := newRecoverable(t, d, database(block{"power": "stopped", "wait_for": nil}), nil)
	b.byHand(t, byhand.Params{"delete": "scsi1"})
	unused := volumeIn(b.before["scsi1"])
	attached := b.restoring.With(t, "disks.scsi1", block{"attach": unused})
	b.converge(t, attached.With(t, "restore_from", protocol.Omitted).With(t, "restore_trigger", protocol.Omitted))
	_, err := b.lab.Do(http.MethodPut, "/nodes/pve1/qemu/20000/config", map[string]string{"args": "-name x", "serial1": "/dev/ttyS0"})
	protocol.Must(t, err)
	b.converge(t, attached).WantContains(t, "scsi1: kept with its current data, although the backup has it", "contain a secret: args, serial1.")
	b.has(t, map[string]string{"args": "-name x", "serial1": "/dev/ttyS0", "keyboard": ""})
	b.wantReplaced(t, b.present, "scsi0")
}

func TestRestoreInPlaceOfAVMThatIsNotProvisioned(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.createUntilWait(t, database(nil))
	inBackup, backup := d.writeData(t), d.backUp(t, 20000)
	b := &recoverable{device: d, inBackup: inBackup, present: d.writeData(t), before: d.real(t)}
	b.runAsPredicted(t, protocol.Step{Config: database(block{"restore_from": backup, "restore_trigger": "1"})})
	b.wantRestored(t, "running")
}

func TestRestoreInPlaceWithUnknownValues(t *testing.T) {
	t.Parallel()
	for _, unknown := range []string{"disks", "disks.scsi1.size_gib", "cpu", "description"} {
		t.Run(unknown, func(t *testing.T) {
			t.Parallel()
			b := newRecoverable(t, newDevice(t, "9.2"), database(block{"description": "db"}), nil)
			b.runAsPredicted(t, protocol.Step{Config: b.restoring, Unknown: []string{unknown}})
			b.wantRestored(t, "running")
		})
	}
}

func TestRestoreInPlaceBesideOtherEdits(t *testing.T) {
	t.Parallel()
	b := newRecoverable(t, newDevice(t, "9.2"), database(nil).With(t, "disks.scsi1.on_removal", "destroy"), nil)
	edited := b.restoring.With(t, "disks.scsi1", protocol.Omitted).With(t, "disks.scsi4", block{"size_gib": 1}).With(t, "cpu", protocol.Omitted)
	b.runAsPredicted(t, protocol.Step{Config: edited})
	b.wantDisks(t, "scsi0", "scsi2", "scsi4")
	b.wantReplaced(t, b.present, "scsi0", "scsi1")
	b.has(t, map[string]string{"cores": "2", "memory": "2048"})
}
