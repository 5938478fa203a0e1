package lifecycle

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

const restoredArchive = "backups:backup/vzdump-qemu-100-2026_11_01-02_00_00.vma.zst"

func TestOnlyTheEmptyVMOfOurFailedRestoreIsRemoved(t *testing.T) {
	t.Parallel()

	const vm, container = guestconfig.KindVM, guestconfig.KindContainer
	empty := func(n *fakeNode) { n.config = map[string]string{} }
	hidden := func(n *fakeNode) {
		n.config, n.kind = map[string]string{}, container
		n.respond("GET /cluster/resources", nil)
		n.reject(ctConfigCall, 403, pvetest.NoAudit)
	}
	for name, test := range map[string]struct {
		// Without a kind, the guest is cloned.
		kind    guestconfig.Kind
		end     taskEnd
		isKept  bool
		writes  int
		warning string
	}{
		"an empty VM":          {kind: vm, end: taskEnd{exit: "bad archive", then: empty}, writes: 3},
		"nothing is left":      {kind: vm, end: taskEnd{exit: "bad archive"}, writes: 1},
		"a clone leaves none":  {end: taskEnd{exit: "no space", then: empty}, isKept: true, writes: 1},
		"nor does a container": {kind: container, end: taskEnd{exit: "bad archive", then: hidden}, isKept: true, writes: 1},
		"the task's end is unknown": {
			kind: vm, end: taskEnd{then: func(n *fakeNode) { empty(n); n.reject(n.lastTask(), 403, "no") }}, isKept: true, writes: 1,
		},
		"a locked stub": {
			kind: vm, end: taskEnd{exit: "bad archive", then: func(n *fakeNode) { n.config = map[string]string{"lock": "create"} }},
			isKept: true, writes: 1, warning: "qm unlock 10000",
		},
		"it cannot be marked": {
			kind: vm, end: taskEnd{exit: "bad archive", then: func(n *fakeNode) { empty(n); n.reject(pvetest.WriteGuest, 403, "no") }},
			isKept: true, writes: 2, warning: "qm destroy 10000",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t)
			n.ends["qmcreate"] = []taskEnd{test.end}
			var created Created
			var err error
			if test.kind == "" {
				created, err = CreateClone(n.ctx, n.client(), tankSpec())
			} else {
				created, err = Restore(n.ctx, n.client(), RestoreSpec{Kind: test.kind, Node: "pve1", Archive: restoredArchive, Name: "web", UID: pvetest.UIDA})
			}
			if err == nil || (n.config != nil) != test.isKept {
				t.Errorf("got %v, and the guest %v", err, n.config)
			}
			wantWarningWith(t, created.Warnings, test.warning)
			n.wantWrites(test.writes)
		})
	}
}

func TestDeniedRestoreNamesThePrivilegesOnItsStorages(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t)
	n.reject("POST /nodes/pve1/lxc", 403, "Permission check failed")
	n.granted = clienttest.Entry{"/": privilegesNamed("VM.Audit")}
	_, err := Restore(n.ctx, n.client(), RestoreSpec{Kind: guestconfig.KindContainer, Node: "pve1", Archive: restoredArchive, Storage: "tank", UID: pvetest.UIDA})
	missing, found := errors.AsType[*privileges.MissingError](err)
	if !found {
		t.Fatalf("got %v", err)
	}
	for _, words := range []string{"/storage/tank", "/storage/backups", "VM.Config.Network"} {
		if !strings.Contains(fmt.Sprint(missing.Lacks), words) {
			t.Errorf("got %v, want %s among them", missing.Lacks, words)
		}
	}
}

// A restore adds the older volumes with its VMID as unused ones, which a destroy would delete.
func TestDamagedRestoreIsKeptIfItHasOlderVolumes(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t)
	n.storage("thin")["avail"] = 0
	n.ends["qmcreate"] = []taskEnd{{then: func(n *fakeNode) { n.withVM("scsi0", thinDisk0, "unused0", tankDisk1) }}}
	created, err := Restore(n.ctx, n.client(), RestoreSpec{Kind: guestconfig.KindVM, Node: "pve1", Archive: restoredArchive, UID: pvetest.UIDA})
	if wantErrorWith(t, err, "was kept, because it also has volumes that are older than it (unused0)"); created.Guest.VMID != 10000 {
		t.Errorf("got %+v, want the guest", created.Guest)
	}
	n.wantVolumes(tankDisk1, thinDisk0)
}
