package lifecycles_test

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The storage types under test.
const (
	dir  = "dir"
	thin = "lvmthin"
	zfs  = "zfspool"
	rbd  = "rbd"
)

// refusal lists the storage types on which the plan rejects a step, and a word from the error.
type refusal struct {
	vm, container []string
	says          string
}

// life lists the steps for a running guest with a system volume and a data volume. Each step must
// apply and then plan empty, unless the table expects the plan to reject it. On a directory, a VM's
// disks are qcow2, and a container's are raw and do not support snapshots.
var life = []struct {
	name    string
	do      func(*guest, *testing.T) outcome
	refused refusal
}{
	{name: "create", do: (*guest).create},
	{name: "grow to a size that LVM rounds", do: setData("size_gib", 2250.0/1024)},
	{name: "change an option of the grown volume", do: setData("replicate", false)},
	{name: "set the format to qcow2", do: onlyVM(setData("format", "qcow2")), refused: refusal{vm: []string{thin, zfs, rbd}, says: "qcow2"}},
	{name: "move to NFS", do: setData("storage", "shared-nfs")},
	{name: "move back", do: (*guest).moveHome},
	{name: "snapshot", do: takeSnapshot("first"), refused: refusal{container: []string{dir}, says: "snapshot"}},
	{
		name: "move with a snapshot", do: withSnapshot(setData("storage", "shared-nfs")),
		refused: refusal{vm: []string{dir, thin, zfs, rbd}, container: []string{thin, zfs, rbd}, says: "snapshot"},
	},
	{name: "grow after the snapshot", do: setData("size_gib", 4)},
	{name: "roll back", do: withSnapshot(rollBack("first"))},
	{name: "snapshot again", do: withSnapshot(takeSnapshot("second"))},
	{
		name: "roll back past a newer snapshot", do: withSnapshot(rollBack("first")),
		refused: refusal{vm: []string{zfs}, container: []string{zfs}, says: "second"},
	},
	{
		name: "migrate with snapshots", do: withSnapshot(migrate("pve2")),
		refused: refusal{vm: []string{dir, thin, zfs}, container: []string{thin}, says: "snapshot"},
	},
	{name: "delete the snapshots", do: withSnapshot((*guest).deleteSnapshots)},
	{name: "migrate", do: migrate("pve3")},
	{name: "back up", do: (*guest).backUp},
	{name: "restore", do: (*guest).restore},
	{name: "destroy", do: (*guest).destroy},
}

func TestGuestLifeOnEachStorage(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		for _, kind := range []kind{vm, container} {
			for _, storageType := range []string{dir, thin, zfs, rbd} {
				t.Run(kind.resource+"/"+storageType, func(t *testing.T) {
					t.Parallel()
					live(t, newGuest(t, version, kind, storageType))
				})
			}
		}
	})
}

func live(t *testing.T, g *guest) {
	t.Helper()

	for _, step := range life {
		on := step.refused.container
		if g.kind == vm {
			on = step.refused.vm
		}
		wantRefused := slices.Contains(on, g.storageType)
		g.lab.NextRun(t)
		got := step.do(g, t)
		switch errors := got.diagnostics.Errors(); {
		case got.refused && !wantRefused:
			t.Fatalf("%s: the plan fails, want success: %s", step.name, errors)
		case got.refused && !errors.Contains(step.refused.says):
			t.Errorf("%s: the plan's error does not contain %q: %s", step.name, step.refused.says, errors)
		case !got.refused && len(errors) > 0:
			t.Errorf("%s: the plan succeeds, but the apply fails: %s", step.name, errors)
		case !got.refused && wantRefused:
			t.Errorf("%s: the plan succeeds, want an error", step.name)
		}
		g.wantSettled(t, step.name)
	}
}

// outcome is the result of a step: rejected by the plan, or applied.
type outcome struct {
	refused     bool
	diagnostics protocol.Diagnostics
}
