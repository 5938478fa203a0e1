package server_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestTemplateThatIsGoneServesVMsThatExist covers the VMID 0 of a template that was not found.
func TestTemplateThatIsGoneServesVMsThatExist(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{"name": "web", "scsi0": "local-lvm:1", "net0": "virtio=" + macOf(100) + ",bridge=vmbr0"}))
	lab.Restart(t)
	r, _ := lab.Move(t, bpg+"vm", "proxmox_vm", bpgVM)
	for _, config := range []object{
		{"name": "web", "template": 0},
		{"name": "web", "template": 9000},
		{"name": "renamed", "template": 0},
		{"name": "renamed", "template": 9000, "reinstall": object{}},
	} {
		step := protocol.Step{Config: config}
		wantNoErrors(t, r.Run(t, step).Diagnostics())
		r.WantSettled(t, step)
		config["template"] = 0
		r.WantEmpty(t, config)
	}
	config, err := lab.Hand.Config(t.Context(), 100)
	if err != nil || config["net0"] != "virtio="+macOf(100)+",bridge=vmbr0" || config["name"] != "renamed" {
		t.Errorf("the VM is now %v, %v", config, err)
	}
	_, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, object{"name": "new", "template": 0})
	diagnostics.Errors().Single(t, "a template that was not found")
}

// TestNoReinstallFromATemplateThatIsGone covers a VMID that may since belong to another template.
func TestNoReinstallFromATemplateThatIsGone(t *testing.T) {
	t.Parallel()
	r := newMovesLab(t).Manage(t, "proxmox_vm")
	config := func(template int, trigger string) object {
		return object{"name": "web", "template": template, "reinstall": object{"trigger": trigger}}
	}
	wantNoErrors(t, r.Run(t, protocol.Step{Config: config(9000, "a")}).Diagnostics())
	r.WantEmpty(t, config(0, "a"))
	_, diagnostics := r.Plan(t, config(0, "b"))
	diagnostics.Errors().WantContains(t, "a template that was not found")
}

// TestUnknownTemplateThatMayBeGoneWarns covers a data source that is read only during the apply.
func TestUnknownTemplateThatMayBeGoneWarns(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{"name": "web", "scsi0": "local-lvm:1", "net0": "virtio=" + macOf(100) + ",bridge=vmbr0"}))
	lab.Restart(t)
	for template, warns := range map[int]bool{0: true, 9000: false, 9876: true} {
		protocol.Must(t, lab.Hand.Configure(t.Context(), 100, byhand.Params{"description": "unmarked"}))
		lab.Restart(t)
		r, _ := lab.Move(t, bpg+"vm", "proxmox_vm", bpgVM)
		config := object{"name": "web", "template": template, "disks": object{"scsi0": object{}}}
		wantNoErrors(t, r.Run(t, protocol.Step{Config: config}).Diagnostics())
		found := r.Save(t, protocol.Step{Config: config, Unknown: []string{"template"}, Replace: true}).Diagnostics()
		wantNoErrors(t, found)
		if found.Contains("A replacement may destroy the VM and then find no template") != warns {
			t.Errorf("template %d: want a warning: %t, got %s", template, warns, found)
		}
	}
}
