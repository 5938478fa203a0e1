package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

// The tests of this file are about situations in which the provider takes the step itself.

func TestAGrownVolumeBlocksNothing(t *testing.T) {
	t.Parallel()
	story(t, volume, apply, grown("scsi0"), isSettled, applied("name", "other"), has("size_gib", "20"), destroy)
	story(t, container, applied("root_volume.size_gib", 4), grown("rootfs"), destroy)
	eachGuest(t, func(t *testing.T, g guest) {
		size := g.disk + ".size_gib"
		outgrown := do(applied(g.disk, g.data), grown(g.slot))
		story(t, g.subject, outgrown, isSettled, applied("on_boot", true), has("devices."+g.slot, "size=20G"), unknown(size), apply, destroy)
		story(t, g.subject, outgrown, planSays("unless it is replaced"), replace, apply, has("devices."+g.slot, "size=2G"))
		story(t, g.subject, outgrown, set(size, 10), planSays("configure at least size_gib = 20"), applied(size, 30), has(size, "30"))
	})
}

func TestAReinstallKeepsAGrownDataDisk(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, applied(g.disk, g.data, "reinstall.trigger", "1"), grown(g.slot), applied("reinstall.trigger", "2"), has("devices."+g.slot, "size=20G"), isSettled)
	})
}

func TestAReinstallGivesAGrownDiskItsConfiguredSize(t *testing.T) {
	t.Parallel()
	for _, g := range []guest{{subject: vm, slot: "scsi0", disk: "disks.scsi0"}, {subject: container, slot: "rootfs", disk: "root_volume"}} {
		story(t, g.subject, applied(g.disk+".size_gib", 10, "reinstall.trigger", "1"), grown(g.slot),
			unknown("reinstall.trigger"), apply, has("devices."+g.slot, "size=20G"),
			applied("reinstall.trigger", "2"), has("devices."+g.slot, "size=10G"), isSettled, isNotTold("has grown"))
	}
}

func TestAMigrationFirstReleasesWhatTheUpdateTakesAway(t *testing.T) {
	t.Parallel()
	inserted := applied("cdrom.ide0.volume_id", installer, "boot_order", list{"scsi0"})
	migrates := do(applied("node", "pve2"), has("node", "pve2"), isSettled)
	story(t, template, inserted, set("cdrom.ide0.volume_id", "none"), migrates)
	for name, change := range map[string]action{
		"ejected image": do(inserted, set("cdrom.ide0.volume_id", "none")),
		"unknown image": do(inserted, set("cdrom.ide0.volume_id", "none"), unknown("cdrom.ide0.volume_id")),
		"removed drive": do(inserted, omit("cdrom")),
		"PCI device":    do(gpu, apply, omit("pci")),
		"mapped device": do(stickMapping, stopped, applied("usb.usb0.mapping", "stick"), omit("usb")),
	} {
		t.Run(name, func(t *testing.T) { story(t, vm, change, migrates) })
	}
	story(t, vm, set("cdrom.ide1.volume_id", installer), inserted, set("cdrom.ide0.volume_id", "none", "node", "pve2"), planSays("have to be ejected first"))
}

func TestAFailedMigrationKeepsTheBootOrder(t *testing.T) {
	t.Parallel()
	failsToMigrate := func(u *user) {
		u.lab.InjectFault(u.t, pvelab.Fault{Method: http.MethodPost, Path: ".*/migrate", Status: http.StatusBadRequest, Text: "refused"})
	}
	story(t, vm, applied("cdrom.ide0.volume_id", installer, "boot_order", list{"scsi0"}),
		set("cdrom.ide0.volume_id", "none", "node", "pve2"), failsToMigrate, isTold("migrate: refused"),
		set("node", "pve1"), isSettled, applied("node", "pve2"), isSettled)
}

func TestOnlyADriveThatIsRemovedByHandNeedsARebootBeforeAMigration(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("cdrom.ide0.volume_id", installer), omit("cdrom"), apply, applied("node", "pve2"), has("node", "pve2"))
	story(t, vm, applied("cdrom.ide0.volume_id", installer), configured(params{"delete": "ide0"}), omit("cdrom"), apply,
		set("node", "pve2"), planSays("reboot it from Proxmox VE, and apply again"),
		later, inPVE(http.MethodPost, "status/reboot", nil), apply, has("node", "pve2"), isSettled)
}

func TestADestroyWaitsForTheRemovalOfAReplicationJob(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, g.onZFS(), apply,
			inPVE(http.MethodPost, "/cluster/replication", params{"id": "20000-0", "type": "local", "target": "pve2"}), later,
			inPVE(http.MethodDelete, "/cluster/replication/20000-0", nil), destroy)
	})
}

func TestAGeneratedConfigurationOmitsTheAddressOfARemovedDevice(t *testing.T) {
	t.Parallel()
	create := inPVE(http.MethodPost, "/nodes/pve1/qemu", params{
		"vmid": 20000, "name": "web", "net0": "virtio,bridge=vmbr0", "ide2": "local-lvm:cloudinit", "ipconfig0": "ip=dhcp", "ipconfig1": "ip=dhcp",
	})
	generate := func(u *user) { u.config = u.managed.Generated(u.t) }
	story(t, vm, create, imports("adopt:20000"), generate, apply, isSettled, has("cloud_init.interfaces.net0.ipv4.method", "dhcp"))
}

func TestAGrownAndMovedVolumeBlocksNothing(t *testing.T) {
	t.Parallel()
	moved := func(g guest) action {
		if g.resource == container.resource {
			return post("move_volume", params{"volume": g.slot, "storage": "local-lvm", "delete": 1})
		}
		return post("move_disk", params{"disk": g.slot, "storage": "local-lvm", "delete": 1})
	}
	eachGuest(t, func(t *testing.T, g guest) {
		changed := do(stopped, applied(g.disk, g.data), grown(g.slot), moved(g))
		story(t, g.subject, changed, destroy)
		story(t, g.subject, changed, planSays("has grown"), ends, has("devices."+g.slot, "local-zfs:"), has("devices."+g.slot, "size=20G"))
	})
	base := subject{container.resource, "/nodes/pve1/lxc/9100", container.config}
	t.Run("container template", func(t *testing.T) {
		story(t, base, containerTemplate, applied("root_volume.size_gib", 2), grown("rootfs"), moved(guest{subject: base, slot: "rootfs"}), planSays("has grown"), destroy)
	})
	t.Run("template", func(t *testing.T) {
		story(t, template, apply, grown("scsi0"), moved(guest{slot: "scsi0"}), planSays("has grown"), isSettled, destroy)
	})
}
