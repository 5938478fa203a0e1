package remedies

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestARestoreLacksADisk(t *testing.T) {
	t.Parallel()
	const volid = "local-zfs:vm-20000-disk-0"
	story(t, vm, backedUp, func(u *user) {
		restore := post("/nodes/pve1/qemu", params{"vmid": 20000, "archive": u.config["restore_from"], "force": 1, "start": 1})
		do(omitsRestore, applied("disks.scsi1", object{"size_gib": 2, "storage": "local-zfs"}), restore)(u)
	}, later, has("status", "running"), planFails(unidentified, volid),
		set("disks.scsi1", object{"attach": volid}), ends, has("devices.scsi1", volid))
}

func TestRevertingAPendingChangeNeedsNoReboot(t *testing.T) {
	t.Parallel()
	const warning = "Changes are pending"
	story(t, vm, applied("memory.mib", 1024), later, configured(params{"memory": 2048}),
		set("memory.mib", 4096), planSays(warning), set("memory.mib", 1024), isNotTold(warning), ends, has("reboot_required", "[]"))
}

func TestANodeDoesNotReturn(t *testing.T) {
	t.Parallel()
	const advice = "pvecm delnode pve3"
	dies := func(u *user) { protocol.Must(u.t, u.lab.Faults().NodeOffline("pve3")) }
	isRemoved := func(u *user) { protocol.Must(u.t, u.lab.Faults().RemoveNode("pve3")) }
	losesDirectory := func(u *user) { protocol.Must(u.t, u.lab.Faults().DeleteNodeDirectory("pve3")) }
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, applied("node", "pve3"), dies, later, set("node", "pve2"), planSays(advice), replace, planSays(advice),
			isRemoved, later, planSays("delete /etc/pve/nodes/pve3"), losesDirectory, later, ends, has("node", "pve2"))
	})
}
