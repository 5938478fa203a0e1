package server_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const rejected = "Unsupported attribute in a new or changed entry"

func checkKeys(t *testing.T, lab *protocol.Lab, isOn bool) {
	t.Helper()
	if failed := lab.Configure(t, lab.Block().With(t, "check_keys", isOn)).Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
}

func wantRejected(t *testing.T, r *protocol.Resource, step protocol.Step, key string) {
	t.Helper()
	r.Save(t, step).Planning.Errors().Single(t, rejected, key, "check_keys = false")
}

func TestDecoyFailsANewOrChangedEntry(t *testing.T) {
	t.Parallel()
	nics := object{"net0": object{"bridge": "vmbr0"}, "net1": object{"bridge": "vmbr0"}}
	for resource, plain := range map[string]object{
		"proxmox_vm":        {"name": "web", "template": 9000, "power": "stopped", "network": nics},
		"proxmox_template":  {"name": "web", "disks": object{"scsi0": object{"size_gib": 1}}, "network": nics},
		"proxmox_container": {"template": "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst", "power": "stopped", "network": nics},
	} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			const key = `network["net0"].tag`
			lab := newDecoysLab(t)
			guest, config := lab.Manage(t, resource), plain.With(t, key, "30")
			wantRejected(t, guest, protocol.Step{Config: config}, key)
			wantRejected(t, guest, protocol.Step{Config: config, Unknown: []string{key}}, key)
			checkKeys(t, lab, false)
			guest.Run(t, protocol.Step{Config: config})
			checkKeys(t, lab, true)

			guest.WantSettled(t, protocol.Step{Config: config})
			config = config.With(t, "description", "other").With(t, `network["net1"].bridge`, "vmbr1")
			guest.Run(t, protocol.Step{Config: config, Unknown: []string{`network["net0"].bridge`}}).Planning.Warnings().WantContains(t, key)
			guest.State.Want(t, object{"description": "other"})

			moved := config.With(t, `network["net0"].bridge`, "vmbr1")
			wantRejected(t, guest, protocol.Step{Config: moved}, key)
			wantRejected(t, guest, protocol.Step{Config: config.With(t, key, "31")}, key)
			wantRejected(t, guest, protocol.Step{Config: config.With(t, `network["net1"].vlan_id`, "31")}, `network["net1"].vlan_id`)
			wantRejected(t, guest, protocol.Step{Config: config, Replace: true}, key)
			late := guest.Save(t, protocol.Step{Config: moved, Unknown: []string{`network["net0"].bridge`}})
			if late.Verb != protocol.Update {
				t.Fatal(late.Planning)
			}
			late.Apply(t)
			late.Applying.Errors().Single(t, rejected)

			for _, way := range []object{moved.With(t, key, nil), moved.With(t, key, ""), moved.With(t, `network["net0"].vlan`, 30)} {
				if saved := guest.Save(t, protocol.Step{Config: way}); saved.Verb != protocol.Update {
					t.Errorf("%v is rejected: %s", way, saved.Planning)
				}
			}
			lab.Destroys = true
			lab.Restart(t)
			if saved := guest.Save(t, protocol.Step{Config: moved}); saved.Verb == protocol.Refused {
				t.Errorf("the destroy is blocked: %s", saved.Planning)
			}
		})
	}
}

func TestDecoyThatAnOldStateLacksOnlyWarns(t *testing.T) {
	t.Parallel()
	const key = `network["net0"].vlan_id`
	plain := object{"name": "web", "template": 9000, "power": "stopped", "network": object{"net0": object{"bridge": "vmbr0", "vlan": 20}}}
	vm := newDecoysLab(t).Manage(t, "proxmox_vm")
	vm.Run(t, protocol.Step{Config: plain.With(t, `network["net0"].vlan`, nil)})
	vm.SetPrivate(t, "decoys_recorded", nil)
	config := plain.With(t, `network["net0"].vlan`, nil).With(t, key, "20")
	vm.WantSettled(t, protocol.Step{Config: config})
	config = config.With(t, "description", "other")
	vm.Run(t, protocol.Step{Config: config})
	vm.WantSettled(t, protocol.Step{Config: config})

	vm.Run(t, protocol.Step{Config: plain})
	wantRejected(t, vm, protocol.Step{Config: config}, key)
}

func TestRuleWithADecoyMayGetAnotherIndex(t *testing.T) {
	t.Parallel()
	lab := newDecoysLab(t)
	group := func(rules ...any) protocol.Step {
		return protocol.Step{Config: object{"scope": object{"security_group": "web"}, "foreign": true, "rules": rules}}
	}
	drop, disabled := object{"direction": "in", "action": "DROP"}, object{"direction": "in", "action": "ACCEPT", "source": "10.0.0.1", "enable": "0"}
	firewall := lab.Manage(t, "proxmox_firewall")
	wantRejected(t, firewall, group(disabled), "rules[0].enable")
	checkKeys(t, lab, false)
	firewall.Run(t, group(disabled))
	checkKeys(t, lab, true)
	if saved := firewall.Save(t, group(drop, disabled)); saved.Verb != protocol.Update {
		t.Error(saved.Planning)
	}
	wantRejected(t, firewall, group(drop, disabled.With(t, "source", "10.0.0.2")), "rules[1].enable")
}
