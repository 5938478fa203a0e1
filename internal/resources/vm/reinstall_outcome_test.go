package vm_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

func TestPlanOfAReinstall(t *testing.T) {
	t.Parallel()
	d := withSAN(t)
	base := awaitedVM("1", block{"disks": block{"scsi1": block{"lun": firstLUN}}})
	mustRun(t, d.Resource, base)
	next := base.With(t, "reinstall.trigger", "2")
	unknownTemplate := next.With(t, "template", protocol.Unknown)
	keepsScsi2 := next.With(t, "reinstall.keep", []any{"scsi2"}).With(t, "reinstall.erase", protocol.Omitted)
	d.wantOutcomes(t, planOutcomes{
		"LUN": {config: unknownTemplate, verb: protocol.Update, says: "scsi1: kept"},
		"unknown slot to keep": {
			config: next.With(t, "reinstall.keep", []any{protocol.Unknown}),
			verb:   protocol.Update, after: block{"reinstallation": protocol.Unknown},
		},
		"missing disk to keep": {config: keepsScsi2, verb: protocol.Refused, says: "there is no disk scsi2 to keep"},
		"new disk to keep":     {config: keepsScsi2.With(t, "disks.scsi2.size_gib", 1), verb: protocol.Update},
		"unknown EFI disk": {
			config: next.With(t, "efi_disk.storage", protocol.Unknown),
			verb:   protocol.Update, after: block{"reinstallation.scsi0": "replaced"},
		},
		"unknown node": {config: next.With(t, "node", protocol.Unknown), verb: protocol.Update},
		"replacement":  {config: next.With(t, "vmid", 20001).With(t, "replace", "auto"), verb: protocol.Replace, omits: "reinstall"},
	})
	d.byHand(t, byhand.Params{"scsi5": "local-lvm:1"})
	d.wantOutcomes(t, planOutcomes{
		"unmanaged disk": {config: unknownTemplate, verb: protocol.Update, says: "scsi5: kept"},
	})
	d.makeEndpointUnknown(t)
	d.wantOutcomes(t, planOutcomes{
		"no cluster": {config: next, noRefresh: true, verb: protocol.Update, after: block{"reinstallation": protocol.Unknown}},
	})
}

func TestPlanOfAReinstallThatCannotFinish(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	disks := block{"disks": block{"sata1": block{"size_gib": 1}}, "erase": []any{"sata1"}}
	mustRun(t, d.Resource, awaitedVM("1", disks))
	d.snapshot(t, "before")
	d.wantOutcomes(t, planOutcomes{
		"snapshot without a refresh": {
			config: awaitedVM("2", disks), noRefresh: true,
			verb: protocol.Refused, says: "it has snapshots",
		},
	})
	d.byHand(t, byhand.Params{"sata1": "local-lvm:1"})
	d.wantOutcomes(t, planOutcomes{
		"pending volume": {config: awaitedVM("2", disks), verb: protocol.Refused, says: "sata1 has a pending volume change"},
	})
}

func TestPlanOfAReinstallFromAMissingTemplate(t *testing.T) {
	t.Parallel()
	const missing = "There is no template 9105 to reinstall VM 20000 from"
	template := newTemplate(t, "9.2")
	d := template.besideInLab(t, "proxmox_vm")
	mustRun(t, d.Resource, fromTemplate(9000, nil))
	next := fromTemplate(9105, nil)
	create := template.plannedFirst(templateOfSize(3, block{"vmid": 9105}))
	d.wantOutcomes(t, planOutcomes{
		"first plan":         {config: next, verb: protocol.Update, omits: missing},
		"repeated plan":      {config: next, noRefresh: true, verb: protocol.Update, says: missing},
		"the run creates it": {config: next, noRefresh: true, first: create, verb: protocol.Update, omits: missing},
	})
}

func TestPlanOfATriggerOfAnUnfinishedVM(t *testing.T) {
	t.Parallel()
	const ignored = "The VM is not reinstalled by this apply"
	createUntilWrite := func(config block) *device {
		d := newDevice(t, "9.2")
		fix := d.lab.InjectFault(t, pvelab.Fault{Method: "PUT", Path: ".*/20000/resize", Status: 400, Text: "injected"})
		d.Apply(t, config).WantContains(t, "injected")
		fix()
		return d
	}
	grown := func(trigger string, more block) block {
		return awaitedVM(trigger, more).With(t, "disks", block{"scsi0": block{"size_gib": 20}})
	}
	createUntilWrite(grown("1", nil)).wantOutcomes(t, planOutcomes{
		"other trigger": {config: grown("2", nil), verb: protocol.Update, says: ignored},
		"same trigger":  {config: grown("1", nil), verb: protocol.Update, omits: ignored},
		"no trigger":    {config: grown("1", block{"reinstall": nil}), verb: protocol.Update, omits: ignored},
		"replacement":   {config: grown("2", block{"vmid": 20001, "replace": "auto"}), verb: protocol.Replace, omits: ignored},
	})
	createUntilWrite(grown("1", block{"reinstall": nil})).wantOutcomes(t, planOutcomes{
		"first trigger": {config: grown("1", nil), verb: protocol.Update, omits: ignored},
	})
}

func TestPlanOfAReinstallThatKeepsALinkedDisk(t *testing.T) {
	t.Parallel()
	const linked = "keeps scsi1, which is a linked clone of template 9500"
	d := newDevice(t, "9.2")
	d.template(t, 9500, byhand.Params{"scsi0": "shared-nfs:1", "scsi1": "shared-nfs:1"})
	base := config(block{"template": 9500, "linked_clone": true, "reinstall": block{"trigger": "1", "keep": []any{"scsi1"}}})
	mustRun(t, d.Resource, base)
	next := base.With(t, "reinstall.trigger", "2")
	d.wantOutcomes(t, planOutcomes{
		"same format":  {config: next.With(t, "disks.scsi1.format", "qcow2"), verb: protocol.Update, says: linked},
		"other format": {config: next.With(t, "disks.scsi1.format", "raw"), verb: protocol.Update, omits: linked},
	})
}

func TestPlanOfAPossibleReinstallThatWouldAddADisk(t *testing.T) {
	t.Parallel()
	d := newVMBeforeExtraDisk(t, "scsi1", block{"template": 9500})
	d.byHand(t, byhand.Params{"delete": "scsi1", "force": 1})
	d.runAsPredicted(t, protocol.Step{Config: awaitedVM("2", block{"template": 9500}), Unknown: []string{"reinstall.trigger"}})
	d.wantDisks(t, "scsi0", "scsi1")
}

func TestPlanOfAReinstallWhoseOldDiskIsDeleted(t *testing.T) {
	t.Parallel()
	const mayReturn = "unless the VM gets its old disks back"
	d := newDevice(t, "9.2")
	disks := withScratchDisk("local-lvm")
	mustRun(t, d.Resource, awaitedVM("1", disks))
	d.applyUnready(t, awaitedVM("2", disks))
	unknown := awaitedVM("2", disks).With(t, "reinstall", block{"trigger": protocol.Unknown, "keep": []any{"scsi2"}})
	d.wantOutcomes(t, planOutcomes{
		"before": {config: unknown, verb: protocol.Update, says: mayReturn},
	})
	d.byHand(t, byhand.Params{"delete": d.slotOf(t, firstDisk)})
	d.wantOutcomes(t, planOutcomes{
		"afterwards": {config: unknown, verb: protocol.Update, omits: mayReturn},
		"saved revert": {
			config: awaitedVM("1", disks), noRefresh: true,
			verb: protocol.Refused, says: "Cannot give VM 20000 its old disks back",
		},
	})
}

func TestPlanOfAnUnfinishedReinstall(t *testing.T) {
	t.Parallel()
	const rollback = "unless a rollback gives the slot its old disk back"
	d := newDevice(t, "9.2")
	base := awaitedVM("1", block{"disks": block{"scsi1": block{"size_gib": 1}, "scsi2": block{"size_gib": 1}}})
	base = base.With(t, "reinstall.keep", []any{"scsi1"}).With(t, "reinstall.erase", []any{"scsi2"})
	mustRun(t, d.Resource, base)
	next := base.With(t, "reinstall.trigger", "2")
	d.applyUnready(t, next)
	keepsLate := base.With(t, "reinstall", block{"trigger": "3", "keep": []any{"scsi1", "scsi2"}, "rollback": true})
	d.wantOutcomes(t, planOutcomes{
		"revert": {config: base, verb: protocol.Update, after: block{"reinstallation": block{"scsi0": "replaced", "scsi1": "kept", "scsi2": "replaced"}}},
		"revert without a replaced disk": {
			config: base.With(t, "disks.scsi2", protocol.Omitted),
			verb:   protocol.Refused, says: "Cannot remove scsi2",
		},
		"revert without a kept disk": {
			config: base.With(t, "disks.scsi1", protocol.Omitted),
			verb:   protocol.Update, says: "scsi0: replaced by its old disk",
		},
		"late keep with a rollback": {config: keepsLate, verb: protocol.Update, says: rollback},
		"late keep of a VM that stops": {
			config: keepsLate.With(t, "power", "stopped"),
			verb:   protocol.Update, says: "scsi2: kept", omits: rollback,
		},
		"protected with its old disks": {
			config: merged(next, block{"power": "stopped", "protection": true}),
			verb:   protocol.Update, says: "are kept",
		},
	})
	d.byHand(t, byhand.Params{"protection": 1})
	d.wantOutcomes(t, planOutcomes{
		"revert of a protected VM": {config: base, verb: protocol.Refused, says: "it would be protected"},
	})
}

func TestPlanOfARevertKnowsTheStorageOfTheOldDisk(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newDevice(t, "9.2")
	base := awaitedVM("1", block{"storage": "local-zfs", "disks": block{"scsi1": block{"size_gib": 1}}})
	mustRun(t, d.Resource, base)
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/move_disk",
		byhand.Params{"disk": "scsi0", "storage": "local-lvm", "delete": 1}))
	next := base.With(t, "reinstall.trigger", "2").With(t, "disks.scsi0.storage", "local-zfs")
	d.applyUnready(t, next)
	replicated := base.With(t, "replication.pve2", block{})
	d.wantOutcomes(t, planOutcomes{
		"the old disk stays there": {config: replicated, verb: protocol.Refused, says: "Volumes on local-lvm cannot be replicated"},
		"the old disk moves":       {config: replicated.With(t, "disks.scsi0.storage", "local-zfs"), verb: protocol.Update},
	})
}

func TestPlanOfAReinstallThatHasKeptItsOldDisks(t *testing.T) {
	t.Parallel()
	const lateKeep = "scsi2: kept. This is the new disk"
	d := newDevice(t, "9.2")
	disks := withScratchDisk("local-lvm")
	mustRun(t, d.Resource, awaitedVM("1", disks))
	d.applyUnready(t, awaitedVM("2", disks))
	stopped := awaitedVM("2", disks).With(t, "power", "stopped")
	mustRun(t, d.Resource, stopped)
	keepsLate := stopped.With(t, "power", "running").With(t, "reinstall.keep", []any{"scsi2"}).With(t, "reinstall.erase", protocol.Omitted)
	d.wantOutcomes(t, planOutcomes{
		"unknown trigger": {
			config: stopped.With(t, "reinstall.trigger", protocol.Unknown),
			verb:   protocol.Update, after: block{"reinstallation": protocol.Unknown},
		},
		"late keep":                   {config: keepsLate, verb: protocol.Update, says: lateKeep},
		"late keep of a removed disk": {config: keepsLate.With(t, "disks", block{}), verb: protocol.Update, omits: lateKeep},
	})
}

func TestPlanOfOldDisksThatAnUnknownValueKeeps(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for unknown, unchecked := range map[string]block{
		"power":          {"power": "stopped"},
		"wait_for":       {"wait_for": nil},
		"rolling_update": {"wait_for": nil},
	} {
		t.Run(unknown, func(t *testing.T) {
			t.Parallel()
			d, old := newUnreadyVM(t)
			d.runAsPredicted(t, protocol.Step{Config: awaitedVM("2", unchecked), Unknown: []string{unknown}})
			d.wantContents(t, d.unusedSlot(t), old)
		})
	}
}

func TestPlanOfAnUnfinishedReinstallOfAStoppedVM(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	stopped := block{"power": "stopped", "wait_for": nil}
	mustRun(t, d.Resource, awaitedVM("1", stopped))
	d.failReinstall(t, awaitedVM("2", block{"power": "running"}), http.MethodPost, "/status/start")
	d.wantOutcomes(t, planOutcomes{
		"the new system has never run": {config: awaitedVM("2", stopped), verb: protocol.Update, says: "deletes " + firstDisk},
	})
	protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "start"))
	d.wantOutcomes(t, planOutcomes{
		"it runs, and HA stops it": {config: awaitedVM("2", block{"power": "stopped", "ha": block{"state": "stopped"}}), verb: protocol.Update, says: "keeps " + firstDisk},
	})
}

func TestPlanOfAVMWhoseRollbackHasFailed(t *testing.T) {
	t.Parallel()
	const failedDisk = "local-lvm:vm-20000-disk-1"
	d := newDevice(t, "9.2")
	mustRun(t, d.Resource, awaitedVM("1", nil))
	fix := d.lab.InjectFault(t, pvelab.Fault{Path: ".*/status/start", Times: -1, Status: http.StatusBadRequest, Text: "injected"})
	d.Apply(t, awaitedVM("2", nil).With(t, "reinstall.rollback", true)).WantContains(t, "and so did its rollback")
	fix()
	d.wantOutcomes(t, planOutcomes{
		"checked reinstall": {config: awaitedVM("3", nil), verb: protocol.Update, says: "has left unused, once the VM is ready"},
		"unchecked reinstall": {
			config: awaitedVM("3", block{"power": "stopped"}),
			verb:   protocol.Update, says: "keeps " + failedDisk,
		},
	})
	d.byHand(t, byhand.Params{"delete": d.slotOf(t, failedDisk)})
	d.wantOutcomes(t, planOutcomes{
		"nothing is left": {config: awaitedVM("1", nil), verb: protocol.Update, says: "deletes no disk that the VM has used"},
	})
}

func TestPlanOfAnOldDiskWithoutAFingerprint(t *testing.T) {
	t.Parallel()
	const spared = "without a fingerprint is not deleted"
	d := newDevice(t, "9.2")
	onZFS := block{"storage": "local-zfs"}
	mustRun(t, d.Resource, awaitedVM("1", onZFS))
	d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: ".*/local-zfs/content/.+", Times: -1, Status: http.StatusBadRequest, Text: "injected"})
	next := awaitedVM("2", onZFS)
	d.applyUnready(t, next)
	d.wantOutcomes(t, planOutcomes{
		"the reinstall ends":     {config: next, verb: protocol.Update, says: spared},
		"all old disks are kept": {config: next.With(t, "power", "stopped"), verb: protocol.Update, says: "are kept", omits: spared},
	})
}

func TestPlanOfAnUnknownRevertBesideAnOperatorsDisk(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newDevice(t, "9.2")
	disks := withScratchDisk("local-lvm")
	mustRun(t, d.Resource, awaitedVM("1", disks))
	d.failReinstall(t, awaitedVM("2", disks), http.MethodPost, "/status/start")
	d.byHand(t, byhand.Params{"scsi2": "local-lvm:1"})
	operators := volumeIn(d.real(t)["scsi2"])
	contents := d.lab.Contents(20000)["scsi2"]
	d.runAsPredicted(t, protocol.Step{Config: awaitedVM("1", disks), Unknown: []string{"reinstall.trigger"}})
	d.wantContents(t, d.slotOf(t, operators), contents)
}

func TestPlanOfAnImportedUnfinishedReinstall(t *testing.T) {
	t.Parallel()
	d, _ := newUnreadyVM(t)
	d.stateFromImport(t, "proxmox_vm", "20000")
	d.wantOutcomes(t, planOutcomes{
		"no edit": {config: block{"name": "device"}, verb: protocol.Update, says: "has an unfinished reinstall"},
	})
}

func TestPlanOfAReinstallFromAnUnknownImage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	base := fresh(block{"storage": "local-lvm", "reinstall": block{}, "disks": block{"scsi0": block{"import_from": image, "size_gib": 4}}})
	mustRun(t, d.Resource, base)
	d.wantOutcomes(t, planOutcomes{
		"unknown image": {
			config: base.With(t, "disks.scsi0.import_from", protocol.Unknown),
			verb:   protocol.Update, says: "scsi0: replaced", omits: "by an empty disk",
		},
	})
}

// The temporary clone of a template on another node lands on the storage of the VM's system disk.
func TestPlanOfAReinstallThroughASmallStorage(t *testing.T) {
	t.Parallel()
	const noRoom = "Cannot reinstall VM 20000: a storage has no room for a copy of template 9500"
	d := newDevice(t, "9.2")
	small, free := d.thickStorage(t, "lvm")
	d.template(t, 9500, byhand.Params{"scsi0": "local-lvm:3", "scsi1": "local-lvm:50"})
	base := config(block{"node": "pve2", "storage": small, "reinstall": block{"erase": []any{"scsi1"}}, "disks": block{"scsi1": block{"size_gib": 1, "storage": "shared-nfs"}}})
	mustRun(t, d.Resource, base)
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve2", 100, byhand.Params{"scsi0": fmt.Sprintf("%s:%d", small, free-20)}))
	next := base.With(t, "template", 9500).With(t, "disks.scsi1", block{})
	d.wantOutcomes(t, planOutcomes{
		"disk is elsewhere": {config: next, verb: protocol.Refused, says: noRoom},
	})
	mustRun(t, d.Resource, base.With(t, "disks.scsi1.storage", small))
	d.wantOutcomes(t, planOutcomes{
		"disk stays there": {config: next, verb: protocol.Update, omits: noRoom},
		"disk moves away":  {config: next.With(t, "disks.scsi1.storage", "shared-nfs"), verb: protocol.Refused, says: noRoom},
	})
}
