package vm_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const publicKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJvTMTGwmHcyJPmcUbnWeYn7NcGVRmVOSeXCLyZAfKXy me@example"

// TestSeedLogin checks that a seed's password is not in the state, that the same inputs produce the
// same image, and that the guest gets the password when its version changes.
func TestSeedLogin(t *testing.T) {
	t.Parallel()
	const password = "correct-horse-7-battery"
	d := newDevice(t, "9.2")
	login := func(password string, version int, more block) block {
		return seeded(block{
			"user_data": "#cloud-config\npackages: [nginx]\n", "user": "ops", "ssh_keys": []any{publicKey + "\n"},
			"password_wo": password, "password_wo_version": version,
		}, more)
	}
	d.apply(t, login(password, 1, nil))
	if strings.Contains(fmt.Sprint(d.State), password) {
		t.Errorf("the state contains the password: %v", d.State)
	}
	first, instance := d.image(t), d.State.At(t, "seed")["instance_id"]

	// A deleted image is recreated byte for byte.
	protocol.Must(t, d.lab.Hand.DeleteImage(t.Context(), "pve1", first))
	d.Refresh(t)
	d.apply(t, login(password, 1, nil))
	if again := d.image(t); again != first || d.State.At(t, "seed")["instance_id"] != instance {
		t.Errorf("the same inputs produced %s, want %s and the same instance_id", again, first)
	}
	// An imported guest's seed is recognized.
	imported, diagnostics := d.lab.Import(t, "proxmox_vm", "", block{"vmid": 20000})
	if imported == nil {
		t.Fatal(diagnostics)
	}
	other := &device{imported, d.lab}
	other.apply(t, login(password, 1, block{"description": "imported"}))
	if again := other.image(t); again != first {
		t.Errorf("after an import the image is %s, want %s", again, first)
	}

	d.apply(t, login("another", 2, nil))
	if d.image(t) == first || d.State.At(t, "seed")["instance_id"] == instance {
		t.Errorf("after a password change the seed is %v, want a new image and instance_id", d.State.At(t, "seed"))
	}
}

// TestSeedsOfOtherSystems checks that user data for systems other than cloud-init is accepted, but
// not together with settings that only cloud-init reads.
func TestSeedsOfOtherSystems(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	const talos = "version: v1alpha1\nmachine: {type: worker}\n"
	d.apply(t, seeded(block{"user_data": talos}, nil))
	first := d.image(t)
	d.apply(t, seeded(block{"user_data": nil, "user_data_base64": base64.StdEncoding.EncodeToString([]byte(talos))}, nil))
	if again := d.image(t); again != first {
		t.Errorf("the same user data in base64 produced %s, want %s", again, first)
	}
	d.apply(t, seeded(block{"user_data": nil, "user_data_base64": "H4sIAAAA/w=="}, nil))

	for name, test := range map[string]struct {
		seed block
		says string
	}{
		"ssh_keys with Talos": {block{"user_data": talos, "ssh_keys": []any{publicKey}}, "not in a cloud-init format"},
		"user with Ignition":  {block{"user_data": nil, "user_data_base64": base64.StdEncoding.EncodeToString([]byte(`{"ignition": {}}`)), "user": "ops"}, "not in a cloud-init format"},
		"user set twice":      {block{"user_data": "#cloud-config\nuser: bob\n", "user": "ops"}, "also sets user, which would override"},
		"invalid base64":      {block{"user_data": nil, "user_data_base64": "#!"}, "not in base64"},
	} {
		t.Run(name, func(t *testing.T) {
			_, diagnostics := d.Plan(t, seeded(test.seed, nil))
			diagnostics.Errors().Single(t, test.says)
		})
	}
}
