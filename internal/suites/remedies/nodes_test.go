package remedies

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestALUNWhileANodeIsOffline(t *testing.T) {
	t.Parallel()
	const advice = "Plan again when they can be read"
	offline := func(u *user) { protocol.Must(u.t, u.lab.Faults().NodeOffline("pve3")) }
	online := func(u *user) { protocol.Must(u.t, u.lab.Faults().NodeOnline("pve3")) }
	story(t, vm, san, apply, post("/nodes/pve3/qemu", params{"vmid": 500}), offline, later, set("disks.scsi1.lun", lun), planSays(advice),
		online, later, isNotTold(advice), ends)
}
