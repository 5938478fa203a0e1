package server_test

import (
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestAdoptedVMKeepsItsSnippet follows a VM whose seed has replace_on_change through a move, a new
// address and new user data.
func TestAdoptedVMKeepsItsSnippet(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{
		"name": "web", "scsi0": "local-lvm:1", "net0": "virtio=" + macOf(100) + ",bridge=vmbr0", "boot": "order=scsi0",
		"ide2": "local-lvm:cloudinit", "ipconfig0": "ip=10.0.0.5/24", "cicustom": "user=local:snippets/user.yaml",
	}))
	protocol.Must(t, lab.Hand.Power(t.Context(), 100, "start"))
	lab.Restart(t)
	seeded := func(command, address string) protocol.Step {
		return protocol.Step{Config: object{"name": "web", "node": "pve1", "template": 9000, "reboot": "auto", "network": object{"net0": object{"bridge": "vmbr0"}}, "seed": object{
			"storage": "seeds", "user_data": "#cloud-config\nruncmd: [" + command + "]\n", "replace_on_change": true,
			"interfaces": object{"net0": object{"ipv4": object{"address": address}}},
		}}}
	}
	before, _ := settingsOf(t, lab.Hand, 100)
	r, _ := lab.Move(t, bpg+"vm", "proxmox_vm", bpgVM)
	saved := r.Run(t, seeded("a", "10.0.0.5/24"))
	wantNoErrors(t, saved.Diagnostics())
	r.WantSettled(t, seeded("a", "10.0.0.5/24"))
	if after, _ := settingsOf(t, lab.Hand, 100); !maps.Equal(before, after) || saved.Planning.Contains("seed") || saved.Planning.Contains("restart") {
		t.Errorf("the switch changed %v to %v, with %s", before, after, saved.Planning)
	}

	// Proxmox VE's own drive would get a new instance id for a new address too.
	saved = r.Run(t, seeded("a", "10.0.0.6/24"))
	wantNoErrors(t, saved.Diagnostics())
	r.WantSettled(t, seeded("a", "10.0.0.6/24"))
	if after, _ := settingsOf(t, lab.Hand, 100); !strings.Contains(after["ide2"], "seeds:iso/") || !saved.Planning.Contains("seed.instance_id to the current one") {
		t.Errorf("after a new address the drive is %s, with %s", after["ide2"], saved.Planning)
	}

	if saved = r.Run(t, seeded("b", "10.0.0.6/24")); saved.Verb != protocol.Replace {
		t.Errorf("new user data is planned as %s, with %s", saved.Verb, saved.Diagnostics())
	}
	wantNoErrors(t, saved.Diagnostics())
	r.WantSettled(t, seeded("b", "10.0.0.6/24"))
}

// TestVMThatKeepsItsSnippetIsReplacedWithASeed covers new user data before the VM had a seed.
func TestVMThatKeepsItsSnippetIsReplacedWithASeed(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{
		"name": "web", "net0": "virtio=" + macOf(100) + ",bridge=vmbr0", "ide2": "local-lvm:cloudinit", "cicustom": "user=local:snippets/user.yaml",
	}))
	lab.Restart(t)
	r, _ := lab.Move(t, bpg+"vm", "proxmox_vm", bpgVM)
	for i, want := range []protocol.Verb{protocol.Update, protocol.Replace} {
		seed := object{"storage": "seeds", "user_data": "#cloud-config\n" + strings.Repeat("runcmd: [a]\n", i), "replace_on_change": true}
		step := protocol.Step{Config: object{"name": "web", "template": 9000, "vmid": 100, "seed": seed}}
		saved := r.Run(t, step)
		wantNoErrors(t, saved.Diagnostics())
		r.WantSettled(t, step)
		if config, _ := settingsOf(t, lab.Hand, 100); saved.Verb != want || strings.Contains(config["ide2"], "seeds:iso/") != (i == 1) || (config["cicustom"] == "") != (i == 1) {
			t.Errorf("step %d is a %s, and leaves %v", i, saved.Verb, config)
		}
	}
}

// TestAdoptedVMWithoutASnippetKeepsItsDrive covers a module of which only other callers pass user data.
func TestAdoptedVMWithoutASnippetKeepsItsDrive(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{
		"name": "web", "net0": "virtio=" + macOf(100) + ",bridge=vmbr0", "ide2": "local-lvm:cloudinit", "ciuser": "ann",
	}))
	lab.Restart(t)
	before, _ := settingsOf(t, lab.Hand, 100)
	r, _ := lab.Move(t, bpg+"vm", "proxmox_vm", bpgVM)
	step := protocol.Step{Config: object{"name": "web", "seed": object{"storage": "seeds", "user": "ann", "replace_on_change": true}}}
	wantNoErrors(t, r.Run(t, step).Diagnostics())
	r.WantSettled(t, step)
	if after, _ := settingsOf(t, lab.Hand, 100); !maps.Equal(before, after) {
		t.Errorf("the switch changed %v to %v", before, after)
	}
}
