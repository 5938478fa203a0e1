package lifecycle

import (
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// The next apply deletes what a [*LeftoverError] names, so it must name exactly what this one has detached.
func TestDeleteVolumesOfAContainer(t *testing.T) {
	t.Parallel()

	const mount = tankDisk1 + ",mp=/data,size=1G"
	one := []string{tankDisk1}
	// firstWrite replaces the response to the write that detaches the volume.
	firstWrite := func(hasEffect bool, response pvetest.Step, then func(*fakeNode)) func(*fakeNode) {
		return func(n *fakeNode) {
			n.replies[callWriteCT] = func(_ int, serve func() pvetest.Step) pvetest.Step {
				if hasEffect {
					serve()
				}
				n.setUpWith(then)
				return response
			}
		}
	}
	interrupts := func(n *fakeNode) { n.clock.atPause = func(int) { n.interrupt() } }
	failure, lost := pvetest.On("").Fail(500, "umount failed"), pvetest.On("").Fail(596, "Broken pipe")
	for name, test := range map[string]struct {
		setup           func(*fakeNode)
		writes          int
		kept, leftovers []string
		want            string
	}{
		"it is detached and deleted": {writes: 2},
		"another volume has its name": {
			setup: func(n *fakeNode) { n.config["mp0"] = tankDisk1 + ",mp=/data,size=8G" }, kept: one, want: "the plan did not show its deletion",
		},
		"it is still mounted after the write": {setup: firstWrite(false, replyData(nil), nil), writes: 1, kept: one},
		"the write fails":                     {setup: firstWrite(false, failure, nil), writes: 1, kept: one, want: "umount failed"},
		"the write fails after its effect":    {setup: firstWrite(true, failure, nil), writes: 1, kept: one, leftovers: one, want: "did not delete"},
		"the apply ends with a lost response": {setup: firstWrite(true, lost, interrupts), writes: 1, kept: one, leftovers: one, want: "could not check"},
		"the apply ends after a lock timeout": {setup: firstWrite(false, pvetest.On("").Fail(500, "can't lock file '/x' - got timeout"), interrupts), writes: 1, kept: one, want: "canceled"},
		"the deletion fails":                  {setup: func(n *fakeNode) { n.reject(callWriteCT, 500, "busy", 2) }, writes: 2, kept: one, leftovers: one, want: "did not delete"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withGuest(guestconfig.KindContainer, "mp0", mount)
			n.setUpWith(test.setup)
			err := DeleteVolumes(n.ctx, n.client(), n.guest(), nil, proxmox.Deletions{proxmox.DeletionOf("mp0", mount)})
			wantErrorWith(t, err, test.want)
			wantLeftovers(t, err, test.leftovers)
			n.wantWrites(test.writes)
			n.wantVolumes(test.kept...)
		})
	}
}

func TestVolumeThatSomebodyElseHasDetachedIsNoLeftover(t *testing.T) {
	t.Parallel()

	for name, cause := range map[string]error{
		"PVE has rejected our digest":  &apierrors.Error{Status: 500, Message: "detected modified configuration"},
		"the provider has not written": &proxmox.UnplannedDeletionError{Slot: "mp1", Device: tankDisk2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withGuest(guestconfig.KindContainer, "unused0", tankDisk1)
			wantLeftovers(t, withDetached(n.ctx, n.client(), n.guest(), []string{tankDisk1}, cause), nil)
		})
	}
}

func TestDeleteVolumesOfAVMReportsWhatIsLeft(t *testing.T) {
	t.Parallel()

	list := proxmox.Deletions{proxmox.DeletionOf("scsi0", tankDisk0), proxmox.DeletionOf("scsi1", tankDisk1)}
	n := newFakeNode(t).withVM("scsi0", tankDisk0)
	n.reject(callConfigTask, 403, "not allowed")
	err := DeleteVolumes(n.ctx, n.client(), n.guest(), nil, list)
	wantErrorWith(t, err, "not allowed")
	wantLeftovers(t, err, nil)

	// The pending disk is detached and deleted, and the attached one survives two deletions.
	n = newFakeNode(t).withVM("scsi0", tankDisk0)
	n.pending["scsi1"] = tankDisk1
	survives := taskEnd{leaves: []string{tankDisk0}}
	n.ends["qmconfig"] = []taskEnd{survives, survives, survives}
	wantLeftovers(t, DeleteVolumes(n.ctx, n.client(), n.guest(), nil, list), []string{tankDisk0})
}
