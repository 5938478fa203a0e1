package guests_test

import (
	"regexp"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// wantInPVE expects a key of a guest's configuration to match a pattern as a whole.
func wantInPVE(t *testing.T, lab *protocol.Lab, guest, key, pattern string) {
	t.Helper()
	var config protocol.Object
	protocol.Must(t, lab.Hand.Call(t.Context(), "GET", "/nodes/pve1/"+guest+"/config", byhand.Params{"current": 1}, &config))
	if got, _ := config[key].(string); !regexp.MustCompile("^(?:" + pattern + ")$").MatchString(got) {
		t.Errorf("%s of %s is %q, want %s", key, guest, got, pattern)
	}
}

func wantSilent(t *testing.T, guest *protocol.Resource, config protocol.Object, want protocol.Verb) {
	t.Helper()
	if said := settleWith(t, guest, config, want); len(said) > 0 {
		t.Errorf("the plan reports %s, want nothing", said)
	}
}

func TestMachineVersionIsPinned(t *testing.T) {
	t.Parallel()
	lab := cloneLab(t)
	pinned, plain := protocol.Object{"machine": protocol.Object{"type": "pc-q35-9.2"}}, protocol.Object{"machine": protocol.Object{"type": "q35"}}
	template, base := lab.Manage(t, "proxmox_template"), protocol.Object{"name": "base", "vmid": 9100}
	vm, clone := lab.Manage(t, "proxmox_vm"), protocol.Object{"name": "app", "vmid": 20000, "template": 9100, "power": "stopped"}
	settleWith(t, template, extended(base, plain), protocol.Create)
	settleWith(t, vm, extended(clone, pinned), protocol.Create)
	wantInPVE(t, lab, "qemu/20000", "machine", "pc-q35-9.2")
	wantSilent(t, template, extended(base, pinned), protocol.Update)
	wantInPVE(t, lab, "qemu/9100", "machine", "pc-q35-9.2")

	settleWith(t, template, extended(base, plain), protocol.NoOp).Single(t, "keeps its pinned machine version")
	settleWith(t, vm, extended(clone, plain), protocol.NoOp).Single(t, "keeps its pinned machine version", "Latest")
	protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"machine": "q35"}))
	wantSilent(t, vm, extended(clone, plain), protocol.NoOp)
}

// An earlier release left a VM in this way: pinned in the configuration and the state, but not in PVE.
func TestRestartForAnIgnoredMachineVersionIsAnnounced(t *testing.T) {
	t.Parallel()
	for reboot, want := range map[string][2]string{"never": {"pending", "pc"}, "auto": {"is restarted by this apply", "pc-i440fx-9.2"}} {
		lab := cloneLab(t)
		vm, config := lab.Manage(t, "proxmox_vm"), protocol.Object{"name": "app", "vmid": 20000, "template": 9000, "reboot": reboot, "machine": protocol.Object{"type": "pc-i440fx-9.2"}, "stop": protocol.Object{"shutdown_timeout": "0s"}}
		settleWith(t, vm, config, protocol.Create)
		protocol.Must(t, lab.Hand.Power(t.Context(), 20000, "stop"))
		protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"machine": "pc"}))
		protocol.Must(t, lab.Hand.Power(t.Context(), 20000, "start"))
		settleWith(t, vm, config, protocol.Update).Single(t, want[0], "machine")
		wantInPVE(t, lab, "qemu/20000", "machine", want[1])
	}
}

func TestNewDisksFollowTheVMsStorage(t *testing.T) {
	t.Parallel()
	lab, empty := cloneLab(t), protocol.Object{"size_gib": 1}
	vm, config := lab.Manage(t, "proxmox_vm"), protocol.Object{"name": "app", "vmid": 20000, "template": 9000, "storage": "local-lvm", "reboot": "auto"}
	settleWith(t, vm, config, protocol.Create)
	protocol.Must(t, lab.Hand.Task(t.Context(), "POST", "/nodes/pve1/qemu/20000/move_disk", byhand.Params{"disk": "scsi0", "storage": "local-zfs", "delete": 1}))
	config = config.With(t, "storage", "local-zfs")
	settleWith(t, vm, config, protocol.Update).Single(t, "keeps its cloud-init drive ide2 on local-lvm.")

	config = extended(config, protocol.Object{"storage": "shared-nfs", "reboot": nil, "disks": protocol.Object{"scsi1": empty}})
	settleWith(t, vm, config, protocol.Update).Single(t, "keeps scsi0 on local-zfs", "set its own storage")
	wantInPVE(t, lab, "qemu/20000", "scsi1", "shared-nfs:.*")
	wantSilent(t, vm, config, protocol.NoOp)

	config = config.With(t, "storage", nil).With(t, `disks["scsi2"]`, empty)
	wantSilent(t, vm, config, protocol.Update)
	wantInPVE(t, lab, "qemu/20000", "scsi2", "local-zfs:.*")
}

func TestTemplatesStorageCountsWhereItsVolumesAre(t *testing.T) {
	t.Parallel()
	template := cloneLab(t).Manage(t, "proxmox_template")
	config := protocol.Object{"name": "base", "replace": "auto", "disks": protocol.Object{"scsi0": protocol.Object{"size_gib": 1}}}
	settleWith(t, template, config, protocol.Create)
	settleWith(t, template, config.With(t, "storage", "local-zfs"), protocol.Update).Single(t, "keeps scsi0 on local-lvm", "-replace")
	wantSilent(t, template, config.With(t, "storage", "local-lvm"), protocol.Update)
	settleWith(t, template, config.With(t, "storage", "local-zfs"), protocol.Replace)
}

func TestSettingsOfAnOCIImageReturnWithAReinstall(t *testing.T) {
	t.Parallel()
	lab := cloneLab(t)
	image, container := lab.Manage(t, "proxmox_image"), lab.Manage(t, "proxmox_container")
	settleWith(t, image, protocol.Object{"storage": "local", "content": "vztmpl", "oci_reference": "localhost/app:1"}, protocol.Create)
	config := protocol.Object{"hostname": "app", "vmid": 20000, "template": image.State["volume_id"], "power": "stopped", "reinstall": protocol.Object{"trigger": "a"}}
	settleWith(t, container, extended(config, protocol.Object{"entrypoint": "/bin/sh", "environment": []any{"PATH=/bin"}, "console": protocol.Object{"mode": "shell"}}), protocol.Create)
	container.Save(t, protocol.Step{Config: config}).Planning.WantContains(t, "Removing entrypoint", "Removing environment", "Removing console.mode", "reinstall.trigger")
	settleWith(t, container, config.With(t, "reinstall.trigger", "b"), protocol.Update)
	wantInPVE(t, lab, "lxc/20000", "entrypoint", "/usr/bin/app")
	wantInPVE(t, lab, "lxc/20000", "env", "PATH=/usr/local/bin.*")
	wantInPVE(t, lab, "lxc/20000", "cmode", "console")
}

func TestEditThatCountsOnlyAtCreationIsNamedOnce(t *testing.T) {
	t.Parallel()
	vm, config := cloneLab(t).Manage(t, "proxmox_vm"), vmWithDataDisk(protocol.Object{"size_gib": 8})
	settleWith(t, vm, config.With(t, "drop_inherited", []any{"cloud_init"}), protocol.Create)
	settleWith(t, vm, config, protocol.Update).Single(t, "no longer lists cloud_init")
	config = config.With(t, `disks["scsi1"].import_from`, "local:import/debian-13-genericcloud-amd64.qcow2")
	settleWith(t, vm, config, protocol.Update).Single(t, "keeps its contents")
	wantSilent(t, vm, config, protocol.NoOp)
}

func TestNewTemplateOfARestoredGuestIsNamed(t *testing.T) {
	t.Parallel()
	for resource, config := range map[string]protocol.Object{
		"proxmox_vm": {"name": "app", "template": 9000, "power": "stopped"}, "proxmox_container": {"hostname": "app", "template": cloneOSTemplate, "power": "stopped"},
	} {
		lab := cloneLab(t)
		settleWith(t, lab.Manage(t, resource), config.With(t, "vmid", 20000), protocol.Create)
		protocol.Must(t, lab.Hand.Task(t.Context(), "POST", "/nodes/pve1/vzdump", byhand.Params{"vmid": 20000, "storage": "local"}))
		var backups []protocol.Object
		protocol.Must(t, lab.Hand.Call(t.Context(), "GET", "/nodes/pve1/storage/local/content", byhand.Params{"content": "backup", "vmid": 20000}, &backups))
		guest, restored := lab.Manage(t, resource), config.With(t, "restore_from", backups[0]["volid"])
		settleWith(t, guest, restored.With(t, "template", nil), protocol.Create)
		settleWith(t, guest, restored, protocol.Update).Single(t, "does not change a restored guest", "use -replace without restore_from")
		wantVerb(t, guest, protocol.Step{Config: config, Replace: true}, protocol.Replace)
		wantSilent(t, guest, config, protocol.NoOp)
	}
}

func TestCloneCannotChangeHowAnInheritedVolumeWasCreated(t *testing.T) {
	t.Parallel()
	lab := cloneLab(t)
	settleWith(t, lab.Manage(t, "proxmox_template"), protocol.Object{"name": "base", "vmid": 9100, "bios": "ovmf", "efi_disk": protocol.Object{"type": "4m"}}, protocol.Create)
	clone := protocol.Object{"name": "app", "vmid": 20000, "template": 9100, "power": "stopped", "efi_disk": protocol.Object{"pre_enrolled_keys": true}}
	settleWith(t, lab.Manage(t, "proxmox_vm"), clone, protocol.Create).Single(t, "pre_enrolled_keys", "template 9100")
}

func TestChangeThatIsNotListedAsPendingAsksForAManualReboot(t *testing.T) {
	t.Parallel()
	vm := cloneLab(t).Manage(t, "proxmox_vm")
	config := protocol.Object{"name": "app", "template": 9000, "reboot": "auto", "disks": protocol.Object{"scsi1": protocol.Object{"size_gib": 1, "serial": "one"}}}
	settleWith(t, vm, config, protocol.Create)
	settleWith(t, vm, config.With(t, "disks.scsi1.serial", "two"), protocol.Update).Single(t, "Reboot it from Proxmox VE.", "does not restart the guest")
}
