package server_test

import (
	"maps"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// TestUnknownSeedDataKeepsTheVM covers replace_on_change for a VM with a seed, and for one that
// keeps its snippet.
func TestUnknownSeedDataKeepsTheVM(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	seeded := func(command string, unknown ...string) protocol.Step {
		seed := object{"storage": "seeds", "user_data": "#cloud-config\nruncmd: [" + command + "]\n", "replace_on_change": true}
		return protocol.Step{Config: object{"name": "web", "template": 9000, "vmid": 100, "seed": seed}, Unknown: unknown}
	}
	for _, c := range []struct {
		name, unknown string
		isMoved       bool
	}{{"snippet", "seed.user_data", true}, {"seed", "seed.user_data", false}, {"whole seed", "seed", false}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			lab := newMovesLab(t)
			r := lab.Manage(t, "proxmox_vm")
			if c.isMoved {
				protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{
					"name": "web", "net0": "virtio=" + macOf(100) + ",bridge=vmbr0", "ide2": "local-lvm:cloudinit", "cicustom": "user=local:snippets/user.yaml",
				}))
				lab.Restart(t)
				r, _ = lab.Move(t, bpg+"vm", "proxmox_vm", bpgVM)
			}
			wantNoErrors(t, r.Run(t, seeded("a")).Diagnostics())
			before, _ := settingsOf(t, lab.Hand, 100)

			for _, command := range []string{"a", "b"} {
				saved := r.Run(t, seeded(command, c.unknown))
				if saved.Verb == protocol.Replace || !saved.Planning.Contains("may force replacement") || saved.Planning.Contains("seed.instance_id to the current one") {
					t.Fatalf("unknown data is planned as %s, with %s", saved.Verb, saved.Planning)
				}
				if saved.Planning.WantContains(t, "this apply fails without changing the guest"); c.unknown != "seed" && saved.Planning.Contains("next boot") {
					t.Errorf("data that stays or replaces the VM is planned with %s", saved.Planning)
				}
				if failed := len(saved.Diagnostics().Errors()) > 0; failed != (command == "b") {
					t.Fatalf("the data turns out as %q, with %s", command, saved.Diagnostics())
				}
				if after, _ := settingsOf(t, lab.Hand, 100); !maps.Equal(before, after) {
					t.Fatalf("data that turns out as %q changed %v to %v", command, before, after)
				}
				r.WantSettled(t, seeded("a"))
			}
			if saved := r.Run(t, seeded("b")); saved.Verb != protocol.Replace {
				t.Errorf("the next plan is a %s, with %s", saved.Verb, saved.Diagnostics())
			}
		})
	}
}

// A VM that has kept its drive gets the seed only if the unknown value turns out to differ.
func TestUnknownDNSMayRunTheUserData(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{
		"name": "web", "net0": "virtio=" + macOf(100) + ",bridge=vmbr0", "ide2": "local-lvm:cloudinit", "cicustom": "user=local:snippets/user.yaml",
	}))
	lab.Restart(t)
	r, _ := lab.Move(t, bpg+"vm", "proxmox_vm", bpgVM)
	config := object{"name": "web", "seed": object{
		"storage": "seeds", "user_data": "#cloud-config\n", "replace_on_change": true,
		"interfaces": object{"net0": object{"ipv4": object{"address": "10.0.0.5/24"}}}, "dns": object{"domain": "a.test"},
	}}
	wantNoErrors(t, r.Run(t, protocol.Step{Config: config}).Diagnostics())
	unknown := []string{"seed.dns.domain"}
	r.Run(t, protocol.Step{Config: config, Unknown: unknown}).Planning.WantContains(t, "The next boot may run the user data again")
	r.Run(t, protocol.Step{Config: config.With(t, "seed.user", "ann"), Unknown: unknown}).Planning.WantContains(t, "The next boot runs the user data again")
}
