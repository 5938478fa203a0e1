package fleet_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func refused(plans []*protocol.Saved) int {
	return len(slices.DeleteFunc(slices.Clone(plans), func(plan *protocol.Saved) bool { return plan.Verb != protocol.Refused }))
}

func TestPlanOfAGroup(t *testing.T) {
	t.Parallel()
	f := newVMs(t, 3, object{"reinstall": nil})
	for _, plan := range f.plan(t, moreCores) {
		plan.Planning.WantContains(t, `Members of the group "etcd" go down 1 at a time`)
	}
	group := func(more object) object { return object{"rolling_update": merged(object{"group": "etcd"}, more)} }
	for name, test := range map[string]struct {
		more    object
		refused int
		words   string
	}{
		"replacement":             {object{"template": 9001, "replace": "auto"}, 2, "Set reinstall"},
		"replacement within max":  {merged(group(object{"max_unavailable": 3}), object{"template": 9001, "replace": "auto"}), 0, ""},
		"allowed replacement":     {merged(group(object{"allow_replace": true}), object{"template": 9001}), 0, ""},
		"command without agent":   {merged(group(object{"ready_command": []any{"true"}}), object{"agent": object{"enabled": false}, "wait_for": nil}), 3, "needs the guest agent"},
		"command outside ASCII":   {group(object{"ready_command": []any{"test", "-e", "/srv/büro"}}), 3, "ready_command[2] contains NUL or a character outside ASCII"},
		"name that is not a tag":  {group(object{"group": "Control Plane"}), 3, "lowercase letters"},
		"URL without a scheme":    {group(object{"ready_url": "10.0.0.11:2379/health"}), 3, "HTTP or HTTPS URL"},
		"CA that is no PEM block": {group(object{"ready_url": "https://10.0.0.11", "ready_ca_pem": "ca.pem"}), 3, "ready_ca_pem"},
	} {
		if plans := f.plan(t, test.more); refused(plans) != test.refused || !strings.Contains(said(plans), test.words) {
			t.Errorf("%s: want %d refusals with %q, got:\n%s", name, test.refused, test.words, said(plans))
		}
	}

	f.lab.Restart(t)
	f.members[0].Save(t, protocol.Step{Config: f.base(0)})
	f.members[1].Save(t, protocol.Step{Config: merged(f.base(1), group(object{"max_unavailable": 2}))}).Planning.WantContains(t, "disagree on max_unavailable", "etcd-0", "etcd-1")

	f.lab.Restart(t)
	if one := f.members[0].Save(t, protocol.Step{Config: f.base(0), Replace: true}); one.Verb != protocol.Replace {
		t.Errorf("-replace of one member is %s: %s", one.Verb, one.Planning)
	}
	f.members[1].Save(t, protocol.Step{Config: merged(f.base(1), moreCores)}).Planning.WantContains(t, "while it takes others down")
	f.members[2].Save(t, protocol.Step{Config: f.base(2), Replace: true}).Planning.WantContains(t, "replaces too many members")

	for _, member := range f.members {
		if saved := member.Run(t, protocol.Step{}); len(saved.Diagnostics().Errors()) != 0 {
			t.Errorf("the destroy is held up: %s", saved.Diagnostics())
		}
	}
}

func spread(more object) func(int) object {
	return func(i int) object {
		return merged(object{
			"name": fmt.Sprint("control-", i), "vmid": firstVMID + i, "template": 9000, "placement": "spread", "allowed_nodes": []any{"pve1", "pve2", "pve3"}, "anti_affinity": "control",
		}, more)
	}
}

func (f *fleet) nodes() map[string]int {
	counts := map[string]int{}
	for _, member := range f.members {
		counts[member.State["node"].(string)]++
	}
	return counts
}

func TestAntiAffinity(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	for i, node := range []string{"pve1", "pve2"} {
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), node, 500+i, byhand.Params{"memory": 40000}))
	}
	f := newFleet(t, lab, "proxmox_vm", 2, spread(object{"power": "stopped"}))
	f.members = append(f.members, lab.Manage(t, "proxmox_vm"))
	f.mustApply(t, nil)
	if want := map[string]int{"pve1": 1, "pve2": 1, "pve3": 1}; !maps.Equal(f.nodes(), want) || strings.Contains(said(f.plan(t, nil)), "WARNING") {
		t.Fatalf("the members are on %v, want %v without a warning", f.nodes(), want)
	}

	from, to := f.members[0].State["node"].(string), f.members[1].State["node"].(string)
	protocol.Must(t, lab.Hand.Task(t.Context(), "POST", fmt.Sprintf("/nodes/%s/qemu/%d/migrate", from, firstVMID), byhand.Params{"target": to}))
	plans := f.plan(t, nil)
	if plans[1].Planning.Single(t, "share a node", "both on "+to, from+" has no member"); plans[0].Verb != protocol.NoOp || plans[1].Verb != protocol.NoOp {
		t.Error("the plan moves a member")
	}
}

// wantNoCopies expects that the range has only the members.
func (f *fleet) wantNoCopies(t *testing.T) {
	t.Helper()
	guests, err := f.lab.Hand.Guests(t.Context())
	protocol.Must(t, err)
	for _, guest := range guests {
		if guest.VMID >= firstVMID+len(f.members) {
			t.Errorf("VM %d %q is left", guest.VMID, guest.Name)
		}
	}
}

func TestSpreadFleetIsReinstalled(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]object{"shared": {"template": 9000}, "local": {"template": 9001, "storage": "local-lvm"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, newLab(t), "proxmox_vm", 3, spread(merged(test, object{"reinstall": object{"trigger": "1"}, "rolling_update": object{"group": "control"}})))
			template := test["template"].(int)
			slot := map[int]string{9000: "scsi0", 9001: "virtio0"}[template]
			before := []string{f.config(t, 0)[slot], f.config(t, 1)[slot], f.config(t, 2)[slot]}
			f.mustApply(t, object{"reinstall": object{"trigger": "2"}})
			for i := range f.members {
				if now := f.config(t, i); now[slot] == before[i] || f.lab.Contents(firstVMID + i)[slot] != f.lab.Contents(template)[slot] || now["unused0"] != "" {
					t.Errorf("member %d is %v, want a new copy of the template's disk", i, now)
				}
			}
			if f.wantNoCopies(t); len(f.nodes()) != 3 {
				t.Errorf("the members are on %v, want one on each node", f.nodes())
			}
		})
	}
}

func TestTemporaryCloneIsFoundAgain(t *testing.T) {
	t.Parallel()
	for name, next := range map[string]object{"resumed": {"reinstall": object{"trigger": "2"}}, "reverted": {}, "destroyed": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, newLab(t), "proxmox_vm", 1, func(int) object {
				return object{"name": "a", "vmid": firstVMID, "template": 9000, "node": "pve2", "reinstall": object{"trigger": "1"}}
			})
			labtest.InjectTask(t, f.lab.Lab, pvelab.TaskFault{Type: "qmconfig", Exit: "no space left"})
			heal := f.lab.InjectFault(t, pvelab.Fault{Method: "DELETE", Path: ".*/qemu/20001", Status: 400, Text: "refused", Times: -1})
			f.apply(t, 1, object{"reinstall": object{"trigger": "2"}})[0].Applying.WantContains(t, "temporary clone, VM 20001")
			heal()
			if next != nil {
				f.mustApply(t, next)
			} else if saved := f.members[0].Run(t, protocol.Step{}); len(saved.Diagnostics().Errors()) != 0 {
				t.Fatal(saved.Diagnostics())
			}
			f.wantNoCopies(t)
		})
	}
}

func TestCopyDoesNotCountForPlacement(t *testing.T) {
	t.Parallel()
	f := newFleet(t, newLab(t), "proxmox_vm", 1, spread(object{"allowed_nodes": []any{"pve1", "pve2"}}))
	free := map[any]string{"pve1": "pve2", "pve2": "pve1"}[f.members[0].State["node"]]
	for vmid := firstVMID + 50; vmid < firstVMID+52; vmid++ {
		protocol.Must(t, f.lab.Hand.Clone(t.Context(), firstVMID, vmid, "copy", byhand.Params{"full": 1, "target": free}))
	}
	f.members = append(f.members, f.lab.Manage(t, "proxmox_vm"))
	f.mustApply(t, nil)
	f.members[1].State.Want(t, object{"node": free})
}
