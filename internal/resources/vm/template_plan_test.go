package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func templateOfSize(size int, more block) block {
	return merged(block{"name": "base", "replace": "auto", "disks": block{"scsi0": block{"size_gib": size}}}, more)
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
