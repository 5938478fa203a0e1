package states

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestMigrationWaitsForTheNextManager(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"ha": o{}}, func(w *world) {
		w.Faults().HangHA(true)
		time.AfterFunc(130*time.Second, func() { w.Faults().HangHA(false) })
		w.set(o{"node": target, "allowed_nodes": nil})
		if w.apply(); w.listed("node") != target || !w.isUp() {
			w.t.Errorf("the guest is on %s, or down", w.listed("node"))
		}
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestMigrationNamesAManagerThatStaysAway(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"ha": o{}}, func(w *world) {
		w.Faults().HangHA(true)
		w.set(o{"node": target, "allowed_nodes": nil})
		w.try().Single(w.t, "systemctl restart pve-ha-crm", "may then still carry out this request")
	})
}
