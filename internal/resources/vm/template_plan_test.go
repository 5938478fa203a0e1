package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func templateOfSize(size int, more block) block {
	return merged(block{"name": "base", "disks": block{"scsi0": block{"size_gib": size}}}, more)
}

func TestTemplateWithUnmanagedLinkedClone(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	d.apply(t, templateOfSize(1, nil))
	protocol.Must(t, d.lab.Hand.Clone(t.Context(), 9100, 100, "theirs", byhand.Params{"full": 0}))
	for _, next := range []block{templateOfSize(2, nil), nil} {
		d.lab.NextRun(t)
		d.wantPlanError(t, next, "Cannot destroy template 9100: it has linked clones", `VM 100 "theirs" on pve1`)
	}
}

func TestTemplateReplacedUnderAFixedID(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	d.apply(t, templateOfSize(1, block{"vmid": 9105}))
	_, diagnostics := d.Plan(t, templateOfSize(2, block{"vmid": 9105}))
	diagnostics.Single(t, "replaced under the same VMID, so its clones keep their disks")
}

func TestUnknownTemplateReplacesOnlyWhereOneIsCreated(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	vm := &device{d.lab.Manage(t, "proxmox_vm"), d.lab}
	vm.apply(t, config(nil))
	plan, diagnostics := vm.Plan(t, config(block{"template": protocol.Unknown}))
	if diagnostics.Single(t, "template or disk image is unknown until apply"); len(plan.Replace) != 0 {
		t.Errorf("the VM is replaced because of %v, want no replacement", plan.Replace)
	}
	d.Plan(t, templateOfSize(1, nil))
	if plan, diagnostics = vm.Plan(t, config(block{"template": protocol.Unknown})); plan == nil || len(plan.Replace) != 1 {
		t.Errorf("the VM is not replaced although the run creates a template: %s", diagnostics)
	}
}
