package guests_test

import (
	"maps"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// replicatedGuest is a stopped guest on ZFS, whose data volume and replication a test changes.
type replicatedGuest struct {
	backedUpGuest

	// volumes is the attribute that has the data volume in slot. attach and hostPath are attributes of that.
	volumes, slot, attach, hostPath string
	route                           string
}

var (
	excluded     = protocol.Object{"replicate": false}
	unreplicated = protocol.Object{"replication": nil}
)

const dataOnLVM = "local-lvm:vm-20000-disk-0"

func eachReplicatedKind(t *testing.T, test func(*testing.T, replicatedGuest)) {
	t.Helper()
	for kind, g := range map[string]replicatedGuest{
		"proxmox_vm":        {volumes: "disks", slot: "scsi1", attach: "attach", hostPath: "host_device", route: "/nodes/pve1/qemu/20000/config"},
		"proxmox_container": {volumes: "mount_points", slot: "mp0", attach: "volume", hostPath: "volume", route: "/nodes/pve1/lxc/20000/config"},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20099}})
			g.backedUpGuest = backedUpGuest{lab.Manage(t, kind), lab, kind}
			test(t, g)
		})
	}
}

func (g replicatedGuest) isVM() bool { return g.kind == "proxmox_vm" }

// data configures the data volume, by default on LVM.
func (g replicatedGuest) data(more ...protocol.Object) protocol.Object {
	volume := protocol.Object{"storage": "local-lvm", "size_gib": 1}
	if !g.isVM() {
		volume["path"] = "/data"
	}
	for _, each := range more {
		maps.Copy(volume, each)
	}
	return protocol.Object{g.volumes: protocol.Object{g.slot: volume}}
}

func (g replicatedGuest) step(more ...protocol.Object) protocol.Step {
	config := g.config(protocol.Object{"power": "stopped", "replication": protocol.Object{"pve2": protocol.Object{}}})
	if g.isVM() {
		config["storage"] = "local-zfs"
	} else {
		config["root_volume"] = protocol.Object{"storage": "local-zfs", "size_gib": 1}
	}
	for _, each := range more {
		maps.Copy(config, each)
	}
	return protocol.Step{Config: config}
}

func (g replicatedGuest) converge(t *testing.T, more ...protocol.Object) protocol.Diagnostics {
	t.Helper()
	d := g.Run(t, g.step(more...)).Diagnostics()
	if len(d.Errors()) != 0 {
		t.Fatal(d)
	}
	g.WantSettled(t, g.step(more...))
	return d
}

// refusal returns the errors of a plan.
func (g replicatedGuest) refusal(t *testing.T, more ...protocol.Object) protocol.Diagnostics {
	t.Helper()
	g.lab.NextRun(t)
	return g.Save(t, g.step(more...)).Diagnostics().Errors()
}

func TestDetachThatWouldFailReplication(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		g.converge(t, g.data(excluded))
		g.refusal(t).Single(t, "unused", g.slot, dataOnLVM, `on_removal = "destroy"`)
		if d := g.refusal(t, protocol.Object{g.volumes: protocol.Unknown}); len(d) != 0 {
			t.Errorf("a volume that may stay is refused: %s", d)
		}
		g.converge(t, g.data(excluded, protocol.Object{"on_removal": "destroy"}))
		g.converge(t)
		for number, storage := range map[string]string{"2": "local-zfs", "3": "shared-nfs"} {
			g.slot = g.slot[:len(g.slot)-1] + number // An entry that is put back would get its former volume.
			g.converge(t, g.data(excluded, protocol.Object{"storage": storage}))
			g.converge(t)
		}
	})
}

func TestDetachUnderAnotherReplicationJob(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		g.converge(t, g.data(excluded), unreplicated)
		protocol.Must(t, g.lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/replication", byhand.Params{"id": "20000-0", "type": "local", "target": "pve2"}, nil))
		g.refusal(t, unreplicated).Single(t, "unused", dataOnLVM)
	})
}

func TestRemovalFromRunningGuestWithReplication(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		running := protocol.Object{"power": "running"}
		g.converge(t, running, g.data(excluded, protocol.Object{"on_removal": "destroy"}))
		if g.isVM() {
			g.converge(t, running)
			return
		}
		g.refusal(t, running).Single(t, "unused", `power = "stopped"`)
		g.converge(t)
	})
}

func TestPendingDetachThatWouldFailReplication(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		if g.isVM() {
			g.slot = "sata1" // It cannot be unplugged.
		}
		running := protocol.Object{"power": "running"}
		g.converge(t, running, g.data(excluded))
		protocol.Must(t, g.lab.Hand.Call(t.Context(), http.MethodPut, g.route, byhand.Params{"delete": g.slot}, nil))
		g.converge(t, running)
		g.refusal(t, running, protocol.Object{"replication": protocol.Object{"pve3": protocol.Object{}}}).Single(t, dataOnLVM, "pending")
		g.converge(t, running, g.data(excluded)) // The entry takes back the removal.
	})
}

func TestReplicationOfGuestWithUnusedVolume(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		g.converge(t, g.data(excluded))
		g.converge(t, unreplicated)
		g.refusal(t).Single(t, "unused0", "Delete it")
		attached := protocol.Object{g.attach: dataOnLVM, "storage": nil, "size_gib": nil}
		g.refusal(t, g.data(attached)).Single(t, "cannot be replicated", g.slot)
		g.converge(t, g.data(attached, excluded))
	})
}

func TestReplicationThatAlreadyFailsBlocksNoUpdate(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		g.converge(t, g.data(excluded))
		protocol.Must(t, g.lab.Hand.Call(t.Context(), http.MethodPut, g.route, byhand.Params{"delete": g.slot}, nil))
		d := g.converge(t, protocol.Object{"description": "new"})
		d.WantContains(t, "unused0", "fails its whole replication job")
		if d.Contains("deleted disk") {
			t.Errorf("an unused volume counts as deleted: %s", d)
		}
	})
}

func TestReinstallOfVolumeThatReplicationSkips(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		trigger := func(value string) protocol.Object {
			if g.isVM() {
				return protocol.Object{"reinstall": protocol.Object{"trigger": value, "erase": []any{g.slot}}}
			}
			return protocol.Object{"reinstall": protocol.Object{"trigger": value}}
		}
		data := g.data(excluded)
		g.converge(t, data, trigger("1"), unreplicated)
		if g.isVM() { // Its old disks are still there when the job is created.
			g.refusal(t, data, trigger("2")).Single(t, dataOnLVM, "Finish the reinstall")
			g.converge(t, data, trigger("1"))
		}
		g.converge(t, data, trigger("2"))
		g.refusal(t, g.data(), trigger("3")).Single(t, "cannot be replicated", g.slot)
	})
}

func TestRemovedExclusionFromReplication(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		g.converge(t, g.data(excluded))
		g.refusal(t, g.data()).Single(t, "cannot be replicated", g.slot)
		g.converge(t, g.data(protocol.Object{"storage": "local-zfs"}))
	})
}

func TestManualExclusionFromReplicationStays(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		g.converge(t, g.data(), unreplicated)
		device, _ := g.State.At(t, "devices")[g.slot].(string)
		protocol.Must(t, g.lab.Hand.Call(t.Context(), http.MethodPut, g.route, byhand.Params{g.slot: device + ",replicate=0"}, nil))
		g.converge(t, g.data())
	})
}

func TestDisplacedVolumeThatWouldFailReplication(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		g.lab.LoginAsRoot(t)
		g.converge(t, g.data(excluded))
		g.refusal(t, g.data(excluded, protocol.Object{g.hostPath: "/dev/sdb", "storage": nil, "size_gib": nil})).Single(t, dataOnLVM)
	})
}
