package states

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestUpdateWithoutARefreshKeepsTheUnreadChangeOfAKilledOne(t *testing.T) {
	t.Parallel()
	for _, reboots := range []bool{false, true} {
		forBothKinds(t, o{"reboot": nil}, func(w *world) {
			key := "hostname"
			if w.kind == vm {
				key = "name"
			}
			w.set(o{key: "renamed"})
			w.killAfterWrite()
			if reboots {
				w.do("POST", w.path("status/reboot"), nil)
				time.Sleep(round)
			}
			w.set(o{"on_boot": true})
			if failed := w.guest.Run(w.t, protocol.Step{Config: w.config, NoRefresh: true}).Diagnostics().Errors(); len(failed) > 0 {
				w.t.Fatal(failed)
			}
			w.guest.Refresh(w.t)
			if pending := fmt.Sprint(w.guest.State["reboot_required"]); strings.Contains(pending, key) == reboots {
				w.t.Errorf("the guest has rebooted: %t, and reboot_required is %s", reboots, pending)
			}
		})
	}
}

func TestEditOfACrashedGuestWithAPendingRemovalListsItsDevices(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"reboot": "never", "power": nil, "on_boot": true}, func(w *world) {
		if w.kind == vm {
			w.set(o{"hotplug": []any{"network"}, "reboot": "auto"})
		}
		_, added := w.volumes(o{"size_gib": 1})
		w.set(added)
		w.apply()
		slot, removed := w.volumes(nil)
		w.set(removed)
		w.set(o{"reboot": "never"})
		w.apply()
		w.Faults().Crash(vmid)
		w.set(o{"on_boot": false})
		run := w.guest.Run(w.t, protocol.Step{Config: w.config})
		before, _ := run.Before["devices"].(o)
		planned, _ := run.After["devices"].(o)
		if before[slot+"_until_reboot"] == nil || planned["unused0"] == nil || planned[slot+"_until_reboot"] != nil {
			w.t.Errorf("devices was %v, and is planned as %v: %s", before, run.After["devices"], run.Diagnostics())
		}
		if w.current("unused0") == "" {
			w.t.Errorf("%s is not detached", slot)
		}
	})
}
