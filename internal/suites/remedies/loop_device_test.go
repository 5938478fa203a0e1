package remedies

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// fileStorage keeps a container's volume in an image file, which PVE writes through a loop device.
const fileStorage = "files"

func hasFileStorage(storageType string, settings params) action {
	settings["storage"], settings["type"], settings["content"] = fileStorage, storageType, "images,rootdir"
	return inPVE(http.MethodPost, "/storage", settings)
}

func hasDirectory(u *user) { hasFileStorage("dir", params{"path": "/mnt/files"})(u) }

// filesHaveFree fills the storage up to a rest, and waits until the cluster's resource list shows that.
func filesHaveFree(mib int64) action {
	return do(inPVE(http.MethodPost, "/nodes/pve1/qemu", params{"vmid": "500", "scsi0": fileStorage + ":5000"}), func(u *user) {
		var status struct{ Avail int64 }
		protocol.Must(u.t, u.lab.Hand.Call(u.t.Context(), http.MethodGet, "/nodes/pve1/storage/"+fileStorage+"/status", nil, &status))
		for _, v := range u.lab.Volumes() {
			if v.VMID == ballastVMID && strings.HasPrefix(v.ID, fileStorage) {
				protocol.Must(u.t, u.lab.FillVolume("pve1", v.ID, status.Avail-mib<<20))
			}
		}
	}, later)
}

var movedMount = do(applied("power", "stopped", "mount_points.mp0", object{"storage": "local-zfs", "size_gib": 2, "path": "/data", "backup": true}),
	hasData("-20000-"), set("mount_points.mp0.storage", fileStorage))

func TestDamagedCopyThroughALoopDeviceReplacesNothing(t *testing.T) {
	t.Parallel()
	onFiles := set("root_volume.storage", fileStorage)
	cloned := do(inPVE(http.MethodPost, "/nodes/pve1/lxc", params{"vmid": "600", "ostemplate": osTemplate, "rootfs": "local-zfs:2", "unprivileged": "1"}),
		hasData("-600-"), omit("template"), set("clone_from", 600), onFiles)
	for name, c := range map[string]struct{ storage, copies action }{
		"moved mount point": {hasDirectory, movedMount},
		"moved to NFS":      {hasFileStorage("nfs", params{"server": "192.0.2.9", "export": "/files"}), movedMount},
		"moved to SMB":      {hasFileStorage("cifs", params{"server": "192.0.2.9", "share": "files"}), movedMount},
		"moved to Btrfs":    {hasFileStorage("btrfs", params{"path": "/mnt/files"}), movedMount},
		"moved root volume": {hasDirectory, do(applied("reboot", "auto"), hasData("-20000-"), onFiles)},
		"new container":     {hasDirectory, onFiles},
		"clone":             {hasDirectory, cloned},
		"restore":           {hasDirectory, do(onFiles, restoredFromBackup)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, container, c.storage, c.copies, filesHaveFree(tooFewMiB), failsWithoutTrace(mayBeDamaged, "Free space on storage files"),
				freeSpace, apply, isSettled, hasNoDamagedVolume)
		})
	}
}

func TestPlanWarnsOfAMoveWhoseDataDoesNotFit(t *testing.T) {
	t.Parallel()
	const warning = "too little free space"
	movedDisk := do(stoppedVM, set("disks.scsi0.storage", fileStorage))
	converted := do(applied("power", "stopped", "disks.scsi0", object{"storage": fileStorage, "format": "qcow2"}), hasData("-20000-"), set("disks.scsi0.format", "raw"))
	story(t, container, hasDirectory, movedMount, filesHaveFree(tooFewMiB), planSays(warning, "mp0"))
	story(t, vm, hasDirectory, movedDisk, filesHaveFree(tooFewMiB), planSays(warning, "scsi0"))
	story(t, vm, hasDirectory, converted, filesHaveFree(tooFewMiB), planSays(warning, "scsi0"))
	story(t, container, hasDirectory, movedMount, filesHaveFree(2*dataMiB), isNotTold(warning), apply, isSettled, guestHas("mp0", fileStorage), hasNoDamagedVolume)
	story(t, vm, hasDirectory, movedDisk, filesHaveFree(2*dataMiB), isNotTold(warning), apply, isSettled, guestHas("scsi0", fileStorage))
}

// PVE writes a VM's image file itself, and so notices a full local storage.
func TestCloneOfAVMMayNearlyFillADirectory(t *testing.T) {
	t.Parallel()
	story(t, vm, hasDirectory, hasData("-9000-"), set("storage", fileStorage), filesHaveFree(dataMiB+32), apply, isSettled, hasNoDamagedVolume)
}

func TestCloneThatFillsAServerIsDiscarded(t *testing.T) {
	t.Parallel()
	story(t, vm, hasFileStorage("nfs", params{"server": "192.0.2.9", "export": "/files"}), hasData("-9000-"), set("storage", fileStorage),
		filesHaveFree(tooFewMiB), failsWithoutTrace(mayBeDamaged, "Free space on storage files"), freeSpace, apply, isSettled, hasNoDamagedVolume)
}
