package lifecycle

import (
	"fmt"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestDestroyLeavesNoVolumeOfTheGuestAndTakesNoOther(t *testing.T) {
	t.Parallel()

	const memory = "vg:vm-10000-state-before"
	ours, others := []string{tankDisk0}, []string{tankDisk1, tankDisk2}
	leavesMemory := taskEnd{log: []string{logNotDeleted(memory)}, leaves: []string{memory}}
	onPVE8 := func(n *fakeNode) { n.respond("GET /version", clienttest.Entry{"version": "8.4.1"}) }
	losesResponse := func(n *fakeNode) { n.grantThroughPool(); n.loseFirstResponse(destroy) }
	mayNotCreate := func(n *fakeNode) { n.reject(callCreateVM, 403, "Permission check failed (/vms/10000, VM.Allocate)") }
	for name, test := range map[string]struct {
		setup   func(*fakeNode)
		options DestroyOptions
		end     taskEnd
		// holders is the number of requests for a holder VM, and logs the number of task logs that are read.
		holders, logs   int
		kept, leftovers []string
		warning         string
	}{
		"all is deleted":                              {end: taskEnd{leaves: others}, kept: others},
		"a disk survives in silence":                  {end: taskEnd{leaves: ours}, holders: 1, logs: 1},
		"a warning names saved memory":                {end: taskEnd{exit: "WARNINGS: 1", log: leavesMemory.log, leaves: leavesMemory.leaves}, holders: 1, logs: 1},
		"only the log names the memory of a snapshot": {setup: func(n *fakeNode) { n.config["parent"] = "before" }, end: leavesMemory, holders: 1, logs: 1},
		"only the log names an unreferenced disk":     {options: DestroyOptions{DestroyUnreferencedDisks: true}, end: leavesMemory, holders: 1, logs: 1},
		"unreferenced disks are to be deleted":        {options: DestroyOptions{DestroyUnreferencedDisks: true}, end: taskEnd{leaves: others}, holders: 1, logs: 1},
		"an ISO and another guest's disk stay": {
			setup: func(n *fakeNode) {
				n.withVM("ide2", "tank:vm-10000-seed,media=cdrom,size=1M", "scsi1", "tank:vm-777-disk-0", "scsi0", tankDisk0)
			},
			kept: []string{"tank:vm-10000-seed", "tank:vm-777-disk-0"},
		},
		"only the first of two storages is hidden": {
			setup: func(n *fakeNode) { n.withVM("scsi0", tankDisk0, "scsi1", vgDisk0).hideVolumes("tank") },
			end:   taskEnd{log: []string{logNotDeleted(tankDisk0)}, leaves: ours}, holders: 1, logs: 1,
		},
		"PVE 8 does not find the volume group": {
			setup: func(n *fakeNode) {
				onPVE8(n.withVM("scsi0", tankDisk0, "scsi1", vgDisk0))
				n.storage("vg")["active"] = 0
			},
			end: taskEnd{log: []string{logNotDeleted(vgDisk0)}, leaves: []string{vgDisk0}}, holders: 1, logs: 1, kept: []string{vgDisk0}, leftovers: []string{vgDisk0},
		},
		"the list suffices on PVE 8 without LVM": {setup: onPVE8},
		"the list suffices on PVE 9 with LVM":    {setup: func(n *fakeNode) { n.withVM("scsi0", tankDisk0, "scsi1", vgDisk0) }},

		"a timeout is of one of two strange volumes": {
			end: taskEnd{exit: "WARNINGS: 1", log: []string{tankTimeout}, leaves: others}, logs: 1, kept: others, warning: "among " + tankDisk1 + ", " + tankDisk2,
		},
		"a timeout is of the only strange volume, which resists": {
			setup: func(n *fakeNode) { n.ends["qmconfig"] = []taskEnd{{exit: "dataset is busy"}} },
			end:   taskEnd{exit: "WARNINGS: 1", log: []string{tankTimeout}, leaves: others[:1]}, holders: 1, logs: 2, kept: others[:1], leftovers: others[:1],
		},
		"no holder can be created": {setup: mayNotCreate, end: taskEnd{leaves: ours}, holders: 1, logs: 1, kept: ours, leftovers: ours},
		"no holder can look for a possible leftover": {
			setup: func(n *fakeNode) { n.withVM("scsi0", tankDisk0, "scsi1", vgDisk0).hideVolumes("vg"); mayNotCreate(n) },
			end:   taskEnd{log: []string{tankTimeout}, leaves: others}, holders: 1, logs: 1, kept: others, warning: "among " + tankDisk1 + ", " + tankDisk2,
		},
		"a new guest has a volume of the same name": {end: taskEnd{leaves: ours, then: (*fakeNode).withStranger}, holders: 1, logs: 1, kept: ours},
		"a new guest has the VMID of a proven leftover": {
			end: taskEnd{log: []string{logNotDeleted(tankDisk0)}, leaves: ours, then: (*fakeNode).withStranger}, holders: 1, logs: 1, kept: ours, leftovers: ours,
		},

		"through a pool, a clean log suffices":      {setup: (*fakeNode).grantThroughPool, logs: 1},
		"through a pool, a holder follows an error": {setup: (*fakeNode).grantThroughPool, end: taskEnd{log: []string{"zfs error"}, leaves: ours}, holders: 1, logs: 1},
		"the response is lost, and the log clean":   {setup: losesResponse, logs: 1},
		"the response and the log are lost":         {setup: losesResponse, end: taskEnd{leaves: ours, hidesLog: true}, holders: 1, logs: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM("scsi0", tankDisk0)
			n.setUpWith(test.setup)
			n.ends["qmdestroy"] = []taskEnd{test.end}
			c := n.client()
			pvetest.NoError(t, c.CheckLogin(n.ctx))
			result, err := Destroy(n.ctx, c, n.guest(), test.options)
			if wantLeftovers(t, err, test.leftovers); test.leftovers == nil {
				pvetest.NoError(t, err)
			}
			wantWarningWith(t, result.Warnings, test.warning)
			n.wantVolumes(test.kept...)
			n.wantCalls("/log", test.logs)
			if got := n.count(callCreateVM) - n.count(callCreateVM+"/"); got != test.holders {
				t.Errorf("got %d requests for a holder, want %d", got, test.holders)
			}
		})
	}
}

// The destroy of a container fails if it cannot delete a volume, so neither its log nor a holder is needed.
func TestDestroyOfAContainerNeedsNoSearch(t *testing.T) {
	t.Parallel()

	for _, isLost := range []bool{false, true} {
		n := newFakeNode(t).withGuest(guestconfig.KindContainer, "rootfs", tankDisk0)
		if n.grantThroughPool(); isLost {
			n.loseFirstResponse(callDestroyCT)
		}
		_, err := Destroy(n.ctx, n.client(), n.guest(), DestroyOptions{})
		pvetest.NoError(t, err)
		n.wantWrites(1)
		n.wantCalls("/log", 0)
	}
}

func TestDestroyOfAContainerRecreatesOnlyAMissingVolume(t *testing.T) {
	t.Parallel()

	const recreate = "POST /nodes/pve1/storage/tank/content"
	for name, test := range map[string]struct {
		setup  func(*fakeNode)
		writes int
		want   string
	}{
		"it is missing":          {func(n *fakeNode) { n.volumes = nil }, 3, ""},
		"it exists":              {nil, 1, "cannot remove"},
		"it is only pending":     {func(n *fakeNode) { n.withGuest(n.kind).pending["mp0"], n.volumes = tankDisk0, nil }, 1, "cannot remove"},
		"it cannot be recreated": {func(n *fakeNode) { n.volumes = nil; n.reject(recreate, 500, "out of space") }, 2, "cannot remove"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withGuest(guestconfig.KindContainer, "rootfs", tankDisk0)
			n.ends["vzdestroy"] = []taskEnd{{exit: "cannot remove vm-10000-disk-0"}}
			n.setUpWith(test.setup)
			_, err := Destroy(n.ctx, n.client(), n.guest(), DestroyOptions{})
			wantErrorWith(t, err, test.want)
			n.wantWrites(test.writes)
		})
	}
}

func TestDestroyReportsEachLeftoverOnce(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t).withVM()
	var end taskEnd
	for i := range 12 {
		volid := fmt.Sprint([]string{"tank", "vg"}[i%2], ":vm-10000-disk-", i)
		n.config[fmt.Sprint("scsi", i)] = volid
		end.log, end.leaves = append(end.log, logNotDeleted(volid)), append(end.leaves, volid)
	}
	n.ends["qmdestroy"] = []taskEnd{end}
	n.grantThroughPool()
	n.reject(callCreateVM, 403, "not allowed")
	_, err := Destroy(n.ctx, n.client(), n.guest(), DestroyOptions{})
	wantLeftovers(t, err, slices.Sorted(slices.Values(end.leaves)))
}
