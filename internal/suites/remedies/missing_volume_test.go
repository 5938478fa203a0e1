package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

func TestAMissingVolumeIsGrownOrMoved(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		volid := map[string]string{"scsi1": "local-zfs:vm-20000-disk-0", "mp0": "local-zfs:subvol-20000-disk-1"}[g.slot]
		isMissing := do(stopped, applied(g.disk, g.data), freed(volid))
		isDetached := do(configured(params{"delete": g.slot}), configured(params{"delete": "unused0"}))
		if g.resource == container.resource {
			isDetached = do(isDetached, isTold("remove the mount point from the configuration"), omit("mount_points"))
		}
		advice, grows := "If "+volid+" is lost", set(g.disk+".size_gib", 3)
		follow(t, g.subject, []remedy{
			{advice, do(isMissing, grows), either(replace, isDetached)},
			{advice, do(isMissing, set(g.disk+".storage", "local-lvm")), either(replace, isDetached)},
		})

		failsInOtherWords := func(u *user) {
			u.lab.InjectFault(u.t, pvelab.Fault{Path: ".*/resize", Status: http.StatusInternalServerError, Text: "cannot activate"})
		}
		story(t, g.subject, isMissing, grows, failsInOtherWords, isTold(advice), failsInOtherWords, isTold("cannot activate"))
		story(t, g.subject, applied(g.disk, g.data), grows, failsInOtherWords, func(u *user) {
			if output := u.finish(u.plan()); !output.Contains("cannot activate") || output.Contains(advice) {
				u.t.Errorf("the volume exists, so want only the error of Proxmox VE: %s", output)
			}
		})
	})
}

func TestAMissingVolumeOnLVMIsRemovedThroughAPlaceholder(t *testing.T) {
	t.Parallel()
	thick := post("/storage", params{"storage": "thick", "type": "lvm", "vgname": "vg0", "content": "images"})
	placeholder := post("/nodes/pve1/storage/thick/content", params{"vmid": 20000, "filename": "vm-20000-disk-0", "size": "4M"})
	follow(t, vm, []remedy{{
		"If a volume is missing",
		do(thick, stopped, applied("disks.scsi1", object{"size_gib": 1, "storage": "thick"}), freed("thick:vm-20000-disk-0"), set("disks.scsi1.size_gib", 2)),
		either(do(configured(params{"delete": "scsi1"}), placeholder, configured(params{"delete": "unused0"}))),
	}})
}

func TestAReinstallReplacesAMissingSystemVolume(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		system := map[string]string{"scsi1": "disks.scsi0", "mp0": "root_volume"}[g.slot]
		follow(t, g.subject, []remedy{{
			"If a volume is missing",
			do(stopped, applied(g.disk, g.data, system+".storage", "local-lvm", "reinstall.trigger", "1", "reinstall.keep", []any{g.slot}),
				freed("local-lvm:vm-20000-disk-0"), set(system+".size_gib", 40)),
			either(do(applied("reinstall.trigger", "2"), hasVolumes("disk-0"))),
		}})
	})
}

func TestAReinstallDoesNotReuseTheNameOfAMissingDataVolume(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		system := map[string]string{"scsi1": "storage", "mp0": "root_volume.storage"}[g.slot]
		isRefused := do(stopped, applied(g.disk, g.data, g.disk+".storage", "local-lvm", system, "local-lvm", "reinstall.trigger", "1", "reinstall.keep", []any{g.slot}),
			freed("local-lvm:vm-20000-disk-1"), set("reinstall.trigger", "2"), planSays("does not exist"), isTold("Nothing was changed"), hasVolumes("disk-0"))
		story(t, g.subject, isRefused, allocated("pve1", "vm-20000-disk-1"), apply, isSettled)
		if g.resource == vm.resource {
			story(t, vm, isRefused, omit("reinstall.keep"), set("reinstall.erase", []any{g.slot}), apply, hasVolumes("disk-1", "disk-2"), isSettled)
		}
	})
}

func TestAReinstallDoesNotReuseTheNameOfAMissingVolumeThatItKeepsAndMayDelete(t *testing.T) {
	t.Parallel()
	isRefusedWithout := func(name string) action {
		return do(freed("local-lvm:"+name), planSays("does not exist"), isTold("Nothing was changed"), allocated("pve1", name), apply, isSettled)
	}
	t.Run("a rollback would replace it", func(t *testing.T) {
		t.Parallel()
		story(t, vm, set("disks.scsi1", object{"size_gib": 1, "storage": "local-lvm"}, "reinstall.erase", []any{"scsi1"}), needsCheckedReinstall,
			isInterruptedAtTheStart, omit("reinstall.erase"), set("reinstall.trigger", "3", "reinstall.rollback", true, "reinstall.keep", []any{"scsi1"}), planSays("scsi1: kept, unless a rollback"),
			isRefusedWithout("vm-20000-disk-2"))
	})
	t.Run("it is mounted twice", func(t *testing.T) {
		t.Parallel()
		story(t, container, stopped, set("reinstall.trigger", "1", "reinstall.keep", []any{"mp0"}, "root_volume.storage", "local-lvm"),
			applied("mount_points.mp0", object{"path": "/a", "size_gib": 1, "storage": "local-lvm"}),
			applied("mount_points.mp1", object{"path": "/b", "volume": "local-lvm:vm-20000-disk-1"}),
			set("reinstall.trigger", "2"), omit("mount_points.mp1"), isRefusedWithout("vm-20000-disk-1"))
	})
}
