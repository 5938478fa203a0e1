package container_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestMigrationChecksEachVolume(t *testing.T) {
	t.Parallel()
	given := stoppedWith("local-zfs", 1, nil).With(t, "mount_points.mp0.shared", true)
	lab, guest := labWithContainer(t, given)
	do(t, lab, "PUT", "/storage/local-zfs", "nodes", "pve1,pve2")
	wantPlans(t, lab, guest, planCases{
		"unreadable storages":       {config: given.With(t, "node", "pve2"), unreadable: "/nodes/pve2/storage", verb: protocol.Refused, says: "not now", omits: "has no storage"},
		"a volume marked as shared": {config: given.With(t, "node", "pve3"), verb: protocol.Refused, says: "the target node has no storage local-zfs"},
	})
}

func TestMigrationNeedsTheStorageOfASnapshot(t *testing.T) {
	t.Parallel()
	given := placed(object{"node": "pve1", "power": "stopped"}).With(t, "root_volume.storage", "local-zfs")
	lab, guest := labWithContainer(t, given)
	do(t, lab, "PUT", guestPath+"/config", "mp0", "local-lvm:1,mp=/a")
	do(t, lab, "POST", guestPath+"/snapshot", "snapname", "both")
	do(t, lab, "PUT", guestPath+"/config", "delete", "mp0")
	do(t, lab, "PUT", guestPath+"/config", "delete", "unused0")
	do(t, lab, "DELETE", "/storage/local-lvm")
	refresh(t, lab, guest)
	wantRefused(t, guest, given.With(t, "node", "pve2"), "node", "no storage local-lvm, which a snapshot uses")
}

func TestVolumeWithAnUnknownStorage(t *testing.T) {
	t.Parallel()
	given := placed(object{"node": "pve1", "reboot": "auto"})
	lab, guest := labWithContainer(t, given)
	lab.Reconfigure(t, object{"defaults": object{"storage": "seeds"}})
	wantPlans(t, lab, guest, planCases{
		"the default is unfit": {config: given.With(t, "mount_points.mp0", data(object{"storage": nil})), verb: protocol.Refused, says: "rootdir"},
		"a new volume":         {config: given.With(t, "mount_points.mp0", data(object{"storage": protocol.Unknown})), verb: protocol.Update, omits: "may be restarted"},
		"an existing volume":   {config: given.With(t, "root_volume.storage", protocol.Unknown), verb: protocol.Update, says: "may be restarted"},
		"all of root_volume":   {config: given.With(t, "root_volume", protocol.Unknown), verb: protocol.Update, says: "may be restarted"},
	})
}

func TestBindMountDoesNotBecomeAVolume(t *testing.T) {
	t.Parallel()
	given := placed(object{"node": "pve1", "power": "stopped"})
	lab, guest := labWithContainer(t, given)
	lab.LoginAsRoot(t)
	do(t, lab, "PUT", guestPath+"/config", "mp0", "/srv,mp=/data")
	given = given.With(t, "mount_points.mp0.path", "/data")
	stored := given.With(t, "mount_points.mp0.storage", "local-lvm")
	wantPlans(t, lab, guest, planCases{
		"only its path":     {config: given, verb: protocol.Update},
		"a storage":         {config: stored, verb: protocol.Refused, says: "mp0 cannot become a volume"},
		"an unknown volume": {config: stored.With(t, "mount_points.mp0.volume", protocol.Unknown), verb: protocol.Update},
	})
}

func TestRebuiltSubvolumeMayGetASize(t *testing.T) {
	t.Parallel()
	given := stoppedWith("shared-nfs", 0, object{"reinstall": object{"erase": []any{"mp0"}}})
	lab, guest := labWithContainer(t, given)
	const size, cannot = "mount_points.mp0.size_gib", "Cannot give mp0 a size"
	sized := given.With(t, size, 1)
	wantPlans(t, lab, guest, planCases{
		"in place":            {config: sized, verb: protocol.Refused, says: cannot},
		"rebuilt":             {config: sized.With(t, "template", newTemplate), verb: protocol.Update},
		"unknown size":        {config: given.With(t, size, protocol.Unknown), verb: protocol.Update},
		"unreadable storages": {config: sized, unreadable: "/nodes/pve1/storage", verb: protocol.Update, omits: cannot},
	})
}

func TestPendingVolumeKeepsItsOwnSizeAndStorage(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, stoppedWith("local-lvm", 2, object{"power": "running"}))
	incoming := foreignVolumes(t, lab, "local-zfs")[0]
	do(t, lab, "PUT", guestPath+"/config", "mp0", incoming+",mp=/data,backup=1,size=1G")
	before := configOf(t, lab, 20000)["mp0"]
	run(t, guest, protocol.Step{Config: stoppedWith("local-zfs", 1, object{"power": "running", "description": "edited"})})
	if after := configOf(t, lab, 20000)["mp0"]; after != before {
		t.Errorf("mp0 has changed from %s to %s", before, after)
	}
}
