package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestGuestsAreReleasedBeforeTheyAreSeparated(t *testing.T) {
	t.Parallel()
	pair := []any{20000, 20001}
	for name, edit := range map[string]object{
		"negative":     {"guests": pair, "affinity": "negative"},
		"disabled":     {"guests": pair, "affinity": "positive", "enabled": false},
		"other guests": {"guests": []any{20001, 20002}, "affinity": "positive"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				f := running(t, "proxmox_container", "pve3 pve3 pve3", object{"allowed_nodes": nil})
				managed := f.lab.Manage(t, "proxmox_ha_rule")
				f.apply(t, nil, managed.Save(t, rule(object{"guests": pair, "affinity": "positive"})))
				f.configs[0]["node"] = "pve1"
				f.plan(t)
				managed.Save(t, rule(edit)).Planning.Errors().Single(t, "still keeps its guests together", "enabled = false")

				f.lab.Restart(t)
				f.apply(t, nil, managed.Save(t, rule(object{"guests": pair, "affinity": "positive", "enabled": false})))
				stops := len(f.lab.PowerChanges())
				f.apply(t, f.plan(t)[:1], managed.Save(t, rule(edit)))
				if got, changes := f.nodes(t), f.lab.PowerChanges()[stops:]; got != "pve1 pve3 pve3" || len(changes) != 2 {
					t.Errorf("the containers are on %s after %v, want one restart", got, changes)
				}
				managed.WantSettled(t, rule(edit))
			})
		})
	}
}
