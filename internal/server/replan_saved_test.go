package server_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const sshKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJ"

var (
	vm        = object{"name": "web", "template": 9000, "power": "stopped"}
	container = object{"hostname": "web", "template": "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst", "power": "stopped"}
	template  = object{"name": "web", "disks": object{"scsi0": object{"size_gib": 1}}}
	volume    = object{"name": "data", "storage": "local-lvm", "size_gib": 1}
)

func newReplanLab(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", object{
		"vmid_range": object{"first": 20000, "last": 20099}, "template_range": object{"first": 9100, "last": 9109},
		"defaults": object{"node": "pve1", "storage": "shared-nfs"},
	})
	lab.Elsewhere(t)
	return lab
}

func createWithoutErrors(t *testing.T, lab *protocol.Lab, resource string, config object) *protocol.Resource {
	t.Helper()
	r := lab.Manage(t, resource)
	if failed := r.Run(t, step{Config: config}).Diagnostics().Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	return r
}

// save plans in a new run, and moves on to another machine.
func save(t *testing.T, lab *protocol.Lab, r *protocol.Resource, s step) *protocol.Saved {
	t.Helper()
	lab.Restart(t)
	saved := r.Save(t, s)
	if saved.Verb != protocol.Update {
		t.Fatalf("got %s, want an update: %s", saved.Verb, saved.Planning)
	}
	lab.Elsewhere(t)
	return saved
}

// applyElsewhere applies a saved update on another machine, after which nothing is left to do.
func applyElsewhere(t *testing.T, lab *protocol.Lab, r *protocol.Resource, s step) *protocol.Saved {
	t.Helper()
	saved := save(t, lab, r, s)
	if failed := saved.Apply(t).Errors(); len(failed) != 0 {
		t.Error(failed)
	}
	r.WantSettled(t, s)
	return saved
}

func list(items ...any) []any { return items }

func TestOtherSpellingBesideAnUnknownElementAppliesElsewhere(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	firewall := object{"scope": object{"security_group": "web"}, "foreign": true}
	cluster := object{"scope": object{"cluster": true}, "foreign": true}
	rule := func(source, enabled any) object {
		return object{"direction": "in", "action": "DROP", "source": source, "enabled": enabled}
	}
	unknown, one, two := protocol.Unknown, sshKey+"l a", sshKey+"m b"
	losesKeys := vm.With(t, "on_ssh_key_removal", "warn")
	for name, each := range map[string]struct {
		resource  string
		config    object
		attribute string
		// The value is first before, then early in the plan, and either same or other in the apply.
		before, early, same, other any
	}{
		"VM tags":        {"proxmox_vm", vm, "tags", list("Web", "db"), list("web", unknown), list("web", "db"), list("web", "new")},
		"container tags": {"proxmox_container", container, "tags", list("web", "db"), list("WEB", unknown), list("WEB", "db"), list("WEB", "new")},
		"template tags":  {"proxmox_template", template, "tags", list("web", "db"), list("WEB", unknown), list("WEB", "db"), list("WEB", "new")},
		"SSH keys":       {"proxmox_vm", losesKeys, "cloud_init.ssh_keys", list(one, two), list(one+"\n", unknown), list(one+"\n", two), list(one+"\n", two+"c")},
		"a key file":     {"proxmox_vm", losesKeys, "cloud_init.ssh_keys", list(one, two), list(unknown), list(one + "\n" + two), list(two)},
		"privileges": {
			"proxmox_role",
			object{"name": "ops"},
			"privileges", list("VM.Audit", "VM.Clone"), list("VM.Audit", "VM.Clone", unknown),
			list("VM.Audit", "VM.Clone"), list("VM.Audit", "VM.Clone", "VM.Backup"),
		},
		"an IP set": {
			"proxmox_firewall", cluster, "ip_sets",
			object{"lan": list("10.0.0.1", "10.0.0.2")},
			object{"lan": list("10.0.0.1/32", unknown)},
			object{"lan": list("10.0.0.1/32", "10.0.0.2")},
			object{"lan": list("10.0.0.1/32", "10.0.0.3")},
		},
		"rules": {
			"proxmox_firewall", firewall, "rules", list(rule("10.0.0.1", true), rule("10.0.0.2", true)), list(rule("10.0.0.1", nil), rule(unknown, nil)),
			list(rule("10.0.0.1", nil), rule("10.0.0.2", nil)), list(rule("10.0.0.1", nil), rule("10.0.0.3", nil)),
		},
		"a moved rule": {
			"proxmox_firewall", firewall, "rules", list(rule("10.0.0.1", true), rule("10.0.0.2", true)), list(rule(unknown, nil)),
			list(rule("10.0.0.2", nil)), list(rule("10.0.0.3", nil)),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newReplanLab(t)
			with := func(value any) object { return each.config.With(t, each.attribute, value) }
			r := createWithoutErrors(t, lab, each.resource, with(each.before))
			for _, final := range list(each.same, each.other) {
				outcome := *r
				applyElsewhere(t, lab, &outcome, step{Early: with(each.early), Config: with(final)})
			}
		})
	}
}

func TestKnownElementsStayInThePlanUnlessTheyMayBeRespelled(t *testing.T) {
	t.Parallel()
	lab := newReplanLab(t)
	keys := func(all ...any) object { return vm.With(t, "cloud_init.ssh_keys", all) }
	r := createWithoutErrors(t, lab, "proxmox_vm", keys(sshKey+"l a", sshKey+"m b"))
	for first, want := range map[string]any{sshKey + "l a": sshKey + "l a", sshKey + "n c": sshKey + "n c", sshKey + "l a\n": protocol.Unknown} {
		if got := save(t, lab, r, step{Config: keys(first, protocol.Unknown)}).After.Get(t, "cloud_init.ssh_keys[0]"); got != want {
			t.Errorf("%q is planned as %q, want %q", first, got, want)
		}
	}
}

func TestUnknownAllowedNodesDecideElsewhere(t *testing.T) {
	t.Parallel()
	for resource, guest := range map[string]object{"proxmox_vm": vm, "proxmox_container": container} {
		lab := newReplanLab(t)
		guest = guest.With(t, "power", "running").With(t, "wait_for", "none")
		r := createWithoutErrors(t, lab, resource, guest)
		for _, allowed := range [][]any{{"pve1", "pve2"}, {"pve2"}} {
			config := guest.With(t, "node", "pve2").With(t, "allowed_nodes", allowed)
			applyElsewhere(t, lab, r, step{Config: config, Unknown: []string{"allowed_nodes"}}).Planning.Single(t, "may be migrated")
			r.State.Want(t, object{"node": allowed[0]})
		}
	}
}

func TestImportWithAnUnknownValueAppliesElsewhere(t *testing.T) {
	t.Parallel()
	config := vm.With(t, "network", object{"net0": object{"bridge": "vmbr0"}})
	for _, id := range []string{"20000", "adopt:20001"} {
		for _, vlan := range list(nil, 5) {
			lab := newReplanLab(t)
			createWithoutErrors(t, lab, "proxmox_vm", config.With(t, `network["net1"]`, object{"bridge": "vmbr0"}))
			protocol.Must(t, lab.Hand.Clone(t.Context(), 9000, 20001, "web", byhand.Params{}))
			protocol.Must(t, lab.Hand.Configure(t.Context(), 20001, byhand.Params{"net1": "virtio,bridge=vmbr0"}))
			lab.Restart(t)
			r, diagnostics := lab.Import(t, "proxmox_vm", id, nil)
			if len(diagnostics.Errors()) != 0 {
				t.Fatal(diagnostics)
			}
			const at = `network["net0"].vlan`
			applyElsewhere(t, lab, r, step{Config: config.With(t, at, vlan), Unknown: []string{at}, NoRefresh: true})
			if r.State.Get(t, `devices["net1"]`) == nil {
				t.Errorf("%s has lost net1", id)
			}
		}
	}
}

func TestNodeThatComesBackAfterThePlanGetsNoGuest(t *testing.T) {
	t.Parallel()
	for resource, guest := range map[string]object{"proxmox_vm": vm, "proxmox_container": container} {
		lab := newReplanLab(t)
		r := createWithoutErrors(t, lab, resource, guest)
		moved := step{Config: guest.With(t, "node", "pve3").With(t, "description", "two")}
		protocol.Must(t, lab.Faults().NodeOffline("pve3"))
		saved := save(t, lab, r, moved)
		protocol.Must(t, lab.Faults().NodeOnline("pve3"))
		saved.Apply(t)
		r.State.Want(t, object{"node": "pve1", "description": "two"})

		saved = save(t, lab, r, moved)
		protocol.Must(t, lab.Faults().NodeOffline("pve3"))
		saved.Apply(t).Errors().Single(t, "pve3", "offline")
		r.State.Want(t, object{"node": "pve1"})
	}
}

func TestDiskAddedAfterThePlanOfAReinstallIsKept(t *testing.T) {
	t.Parallel()
	lab := newReplanLab(t)
	r := createWithoutErrors(t, lab, "proxmox_vm", vm.With(t, "reinstall.trigger", "a"))
	saved := save(t, lab, r, step{Config: vm.With(t, "reinstall.trigger", "b")})
	protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi3": "local-lvm:1"}))
	failed := saved.Apply(t).Errors()
	config, err := lab.Hand.Config(t.Context(), 20000)
	if len(failed) != 0 || err != nil || config["scsi3"] == "" {
		t.Errorf("scsi3 is %q: %v %s", config["scsi3"], err, failed)
	}
}

func TestVolumeThatVanishesAfterThePlanIsReported(t *testing.T) {
	t.Parallel()
	lab := newReplanLab(t)
	r := createWithoutErrors(t, lab, "proxmox_volume", volume)
	grown := step{Config: volume.With(t, "size_gib", 2)}
	saved := save(t, lab, r, grown)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/storage/local-lvm/content/"+r.State["volume_id"].(string), nil))
	saved.Apply(t).Errors().Single(t, "changed since the plan", "no longer has")
	if next := r.Run(t, grown); next.Verb != protocol.Replace {
		t.Errorf("the next plan is %s, want a replacement: %s", next.Verb, next.Planning)
	}
}

func TestDiscardedPlanFailsNoLaterOne(t *testing.T) {
	t.Parallel()
	lab := newReplanLab(t)
	r := createWithoutErrors(t, lab, "proxmox_vm", vm)
	run := func(s step) *protocol.Saved {
		lab.Restart(t)
		return r.Save(t, s)
	}
	moved := vm.With(t, "node", "pve2").With(t, "allowed_nodes", list("pve2"))
	saved := run(step{Config: moved})
	run(step{Config: moved, Unknown: []string{"allowed_nodes"}})
	lab.Restart(t)
	saved.Apply(t)
	r.State.Want(t, object{"node": "pve2"})
}

// TestSeedNeedsNoTemporaryDirectory is not parallel, because TMPDIR is process-wide.
func TestSeedNeedsNoTemporaryDirectory(t *testing.T) {
	lab := newReplanLab(t)
	lab.Notes.TempDir = ""
	t.Setenv("TMPDIR", "/dev/null/missing")
	config := vm.With(t, "seed", object{"storage": "seeds", "user_data": "#cloud-config\n{}\n"})
	createWithoutErrors(t, lab, "proxmox_vm", config).WantSettled(t, step{Config: config})
}
