package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestOnlyAFinishedTemplateCountsAsConvertedToAVM(t *testing.T) {
	t.Parallel()
	withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
		template := block{"name": "debian", "disks": blankDisk}
		d.reject(t, "POST .*/9100/template")
		d.wantFailure(t, template, "injected")
		wantUndisturbed(t, d.refreshAnew(t))
		d.State.Want(t, block{"provisioned": false})

		d.Tainted = false
		d.settle(t, template)
		d.operate(t, "PUT /nodes/pve1/qemu/9100/config", "template=0")
		d.refreshAnew(t).Single(t, "A template was converted to a VM")
	})
}

func TestTemplateOnAnOfflineNodeIsNotTakenForOneOfARemovedNode(t *testing.T) {
	t.Parallel()
	withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, block{"name": "debian", "node": "pve2", "disks": blankDisk})
		protocol.Must(t, d.lab.Faults().NodeOffline("pve2"))
		diagnostics := d.refreshAnew(t)
		diagnostics.Warnings().Single(t, "pve2")
		if diagnostics.Contains("/etc/pve/nodes") {
			t.Errorf("got %s, want no advice for a removed node", diagnostics)
		}
		d.State.Want(t, block{"provisioned": true, "node": "pve2"})
	})
}
