package seediso_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestUnchangedPasswordKeepsInstanceID checks that an unchanged password causes no diff, and that the replacement for a
// lost image keeps the instance ID although its salt differs.
func TestUnchangedPasswordKeepsInstanceID(t *testing.T) {
	t.Parallel()
	const password = "correct-horse-7-battery"
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	login := func(version int) protocol.Object {
		return wanted("x", protocol.Object{"user": "ops", "password_wo": password, "password_wo_version": version})
	}
	first := apply(t, seed, login(1))
	instance := seed.State["instance_id"]
	protocol.Must(t, lab.Hand.DeleteImage(t.Context(), "pve1", first))
	lab.NextRun(t)
	seed.Refresh(t)
	again := apply(t, seed, login(1))
	if again == first || seed.State["instance_id"] != instance {
		t.Errorf("the new image is %s, instance %v; it was %s, %v", again, seed.State["instance_id"], first, instance)
	}
	if next := apply(t, seed, login(2)); next == again || seed.State["instance_id"] == instance {
		t.Errorf("a new version was not applied: %s after %s, instance %v after %v", next, again, seed.State["instance_id"], instance)
	}
	if strings.Contains(fmt.Sprint(seed.State), password) {
		t.Errorf("the state contains the password: %v", seed.State)
	}
}
