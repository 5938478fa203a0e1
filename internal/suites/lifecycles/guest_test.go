package lifecycles_test

import (
	"maps"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// kind holds the names that differ between a VM's and a container's configuration.
type kind struct{ resource, volumes, dataSlot string }

var (
	vm        = kind{resource: "proxmox_vm", volumes: "disks", dataSlot: "scsi1"}
	container = kind{resource: "proxmox_container", volumes: "mount_points", dataSlot: "mp0"}
)

const (
	vmid     = 20000
	copyVMID = 20001
)

// managed is a resource with its last applied configuration, which is nil if there is none.
type managed struct {
	*protocol.Resource

	config protocol.Object
}

// apply plans a configuration and applies it, unless the plan fails.
func (m *managed) apply(t *testing.T, config protocol.Object) outcome {
	t.Helper()

	plan, diagnostics := m.Plan(t, config)
	if plan == nil {
		return outcome{refused: true, diagnostics: diagnostics}
	}
	diagnostics = plan.Apply(t)
	if len(diagnostics.Errors()) == 0 {
		m.config = config
	}
	return outcome{diagnostics: diagnostics}
}

// guest is a VM or a container, with its snapshots and restored copy.
type guest struct {
	lab                  *protocol.Lab
	kind                 kind
	storageType, storage string

	original, restored *managed
	snapshots          []*managed
	// data identifies the content of the data volume, wherever it is stored.
	data string
}

func newGuest(t *testing.T, version string, k kind, storageType string) *guest {
	t.Helper()

	lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 500}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": vmid, "last": vmid + 99},
	})
	return &guest{
		lab: lab, kind: k, storageType: storageType, storage: lab.DiskStorage(storageType),
		original: &managed{Resource: lab.Manage(t, k.resource)}, restored: &managed{Resource: lab.Manage(t, k.resource)},
	}
}

// wantSettled checks that all existing resources plan empty, and that the guests still have their
// data.
func (g *guest) wantSettled(t *testing.T, after string) {
	t.Helper()

	g.lab.NextRun(t)
	for _, m := range append([]*managed{g.original, g.restored}, g.snapshots...) {
		if m.config == nil {
			continue
		}
		refreshed := m.Refresh(t)
		plan, diagnostics := m.Plan(t, m.config)
		if plan == nil || len(refreshed) > 0 {
			t.Fatalf("after %q: %s %s", after, refreshed, diagnostics)
		}
		if !plan.Empty() {
			t.Errorf("after %q the plan changes %v", after, plan.Changes(t))
		}
	}
	for id, m := range map[int]*managed{vmid: g.original, copyVMID: g.restored} {
		if got := g.lab.Contents(id)[g.kind.dataSlot]; m.config != nil && (got == "" || got != g.data) {
			t.Fatalf("after %q guest %d has lost its data", after, id)
		}
	}
}

func (g *guest) create(t *testing.T) outcome {
	t.Helper()

	system, data := protocol.Object{"storage": g.storage, "size_gib": 4}, protocol.Object{"storage": g.storage, "size_gib": 1}
	config := protocol.Object{"vmid": vmid, "node": "pve1", "reboot": "auto", g.kind.volumes: protocol.Object{g.kind.dataSlot: data}}
	if g.kind == vm {
		if g.storageType == dir {
			system["format"], data["format"] = "qcow2", "qcow2"
		}
		config["name"], config["template"], config["storage"] = "original", 9000, g.storage
		config.At(t, "disks")["scsi0"] = system
	} else {
		data["path"], data["backup"] = "/data", true
		config["hostname"], config["root_volume"] = "original", system
		config["template"] = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
	}
	result := g.original.apply(t, config)
	g.data = g.lab.Contents(vmid)[g.kind.dataSlot]
	return result
}

// step is an operation on a guest.
type step = func(*guest, *testing.T) outcome

func onlyVM(do step) step {
	return func(g *guest, t *testing.T) outcome {
		if g.kind != vm {
			return outcome{}
		}
		return do(g, t)
	}
}

// withSnapshot restricts a step to guests whose snapshot succeeded.
func withSnapshot(do step) step {
	return func(g *guest, t *testing.T) outcome {
		if len(g.snapshots) == 0 {
			return outcome{}
		}
		return do(g, t)
	}
}

// with returns a copy of an object with one attribute changed.
func with(o protocol.Object, name string, value any) protocol.Object {
	o = maps.Clone(o)
	o[name] = value
	return o
}

// setData changes an attribute of the data volume.
func setData(name string, value any) step {
	return func(g *guest, t *testing.T) outcome {
		volumes := g.original.config.At(t, g.kind.volumes)
		volumes = with(volumes, g.kind.dataSlot, with(volumes.At(t, g.kind.dataSlot), name, value))
		return g.original.apply(t, with(g.original.config, g.kind.volumes, volumes))
	}
}

func (g *guest) moveHome(t *testing.T) outcome { return setData("storage", g.storage)(g, t) }

func migrate(node string) step {
	return func(g *guest, t *testing.T) outcome {
		result := g.original.apply(t, with(g.original.config, "node", node))
		if at, err := g.lab.Hand.Node(t.Context(), vmid); err != nil || (at == node) == result.refused {
			t.Errorf("the guest is on %s after the migration to %s (rejected: %t): %v", at, node, result.refused, err)
		}
		return result
	}
}

func takeSnapshot(name string) step {
	return func(g *guest, t *testing.T) outcome {
		snapshot := &managed{Resource: g.lab.Manage(t, "proxmox_snapshot")}
		result := snapshot.apply(t, protocol.Object{"vmid": vmid, "name": name})
		if snapshot.config != nil {
			g.snapshots = append(g.snapshots, snapshot)
		}
		return result
	}
}

func (g *guest) deleteSnapshots(t *testing.T) outcome {
	return destroyAll(t, g.snapshots...)
}

func destroyAll(t *testing.T, all ...*managed) outcome {
	t.Helper()

	for _, m := range all {
		if result := m.apply(t, nil); len(result.diagnostics.Errors()) > 0 {
			return result
		}
	}
	return outcome{}
}

// invoke plans an action and invokes it, unless the plan fails.
func (g *guest) invoke(t *testing.T, action string, block protocol.Object) outcome {
	t.Helper()

	if diagnostics := g.lab.PlanAction(t, action, block); len(diagnostics.Errors()) > 0 {
		return outcome{refused: true, diagnostics: diagnostics}
	}
	_, diagnostics := g.lab.InvokeAction(t, action, block)
	return outcome{diagnostics: diagnostics}
}

// rollBack rolls the guest back to a smaller data volume, which a single apply grows again.
func rollBack(name string) step {
	return func(g *guest, t *testing.T) outcome {
		result := g.invoke(t, "proxmox_rollback", protocol.Object{"vmid": vmid, "snapshot": name})
		if len(result.diagnostics.Errors()) > 0 {
			return result
		}
		g.lab.NextRun(t)
		g.original.Refresh(t)
		if plan, _ := g.original.Plan(t, g.original.config); plan != nil && plan.Empty() {
			t.Error("the plan is empty, want it to grow the data volume that the rollback shrank")
		}
		return g.original.apply(t, g.original.config)
	}
}

func (g *guest) backUp(t *testing.T) outcome {
	return g.invoke(t, "proxmox_backup", protocol.Object{"vmid": vmid, "storage": "local"})
}

// volumes returns the IDs of the guests' volumes on a node's storage.
func (g *guest) volumes(t *testing.T, node, storage string) (ids []string) {
	t.Helper()

	var all []struct {
		Volid string
		VMID  int
	}
	protocol.Must(t, g.lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/"+node+"/storage/"+storage+"/content", nil, &all))
	for _, v := range all {
		if v.VMID >= vmid {
			ids = append(ids, v.Volid)
		}
	}
	return ids
}

// restore restores a copy next to the original, with the same configuration.
func (g *guest) restore(t *testing.T) outcome {
	backups := g.volumes(t, "pve3", "local")
	if len(backups) != 1 {
		t.Fatalf("the backups are %v, want one", backups)
	}
	config := with(with(g.original.config, "restore_from", backups[0]), "vmid", copyVMID)
	if g.kind == vm {
		config["name"] = "copy"
	} else {
		config["hostname"] = "copy"
	}
	return g.restored.apply(t, config)
}

// destroy destroys the guests and checks that no volume remains on any node.
func (g *guest) destroy(t *testing.T) outcome {
	result := destroyAll(t, g.original, g.restored)
	for _, node := range g.lab.Nodes() {
		for _, storage := range []string{g.storage, "shared-nfs"} {
			if left := g.volumes(t, node, storage); len(left) > 0 {
				t.Errorf("%s still has %v", node, left)
			}
		}
	}
	return result
}
