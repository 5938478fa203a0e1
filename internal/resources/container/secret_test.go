package container_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The root password is in neither the plan nor the state.
func TestPasswordIsKeptNowhere(t *testing.T) {
	t.Parallel()
	const password = "correct-horse-7-battery"
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	for _, description := range []string{"", "another"} {
		plan, diagnostics := guest.Plan(t, placed(protocol.Object{"node": "pve1", "password_wo": password, "description": description}))
		if plan == nil {
			t.Fatal(diagnostics)
		}
		if diagnostics := plan.Apply(t); len(diagnostics.Errors()) != 0 {
			t.Fatal(diagnostics)
		}
		applied := guest.State
		guest.Refresh(t)
		for when, held := range map[string]protocol.Object{"planned": plan.After, "applied": applied, "refreshed": guest.State} {
			if held == nil || strings.Contains(fmt.Sprint(held), password) {
				t.Errorf("the %s state is %v, want one without the password", when, held)
			}
		}
	}
}

func TestNewerPasswordHashIsRejectedOnlyWhenItIsSet(t *testing.T) {
	t.Parallel()
	const rehashed = "would take the hash for the password"
	config := placed(object{"node": "pve1", "password_wo": "$y$j9T$salt$hash", "reinstall": object{"trigger": "1"}})
	lab, guest := labWithContainer(t, config.With(t, "password_wo", "$6$salt$hash"))
	wantPlans(t, lab, guest, planCases{
		"reinstall":    {config: config.With(t, "reinstall.trigger", "2"), verb: protocol.Refused, says: rehashed},
		"another edit": {config: config.With(t, "description", "new"), verb: protocol.Update, omits: rehashed},
	})
	wantPlans(t, lab, lab.Manage(t, "proxmox_container"), planCases{
		"new container": {config: config.With(t, "hostname", "web"), verb: protocol.Refused, says: rehashed},
	})
	lab.Destroys = true
	wantPlans(t, lab, lab.Manage(t, "proxmox_container"), planCases{
		"destroy": {config: config.With(t, "hostname", "web"), verb: protocol.Create, omits: rehashed},
	})
}
