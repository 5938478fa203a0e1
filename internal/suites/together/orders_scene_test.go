package together

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// scene builds the cluster and the state of a run.
type scene struct {
	*protocol.Lab
	t *testing.T
}

func newScene(t *testing.T, ignoredChecks ...any) scene {
	t.Helper()
	block := o{"vmid_range": o{"first": 20000, "last": 20099}, "template_range": o{"first": 21000, "last": 21009}, "defaults": o{"node": "pve1"}}
	if len(ignoredChecks) > 0 {
		block["ignore_checks"] = ignoredChecks
	}
	return scene{protocol.NewLab(t, provider.New("test")(), "full", block), t}
}

func (s scene) new(kind string, config o) change { return change{s.Manage(s.t, kind), config} }

// existing returns a resource that the run leaves as it is.
func (s scene) existing(kind string, config o) change {
	s.t.Helper()
	kept := s.new(kind, config)
	mustApply(s.t, s.Lab, kept.resource, protocol.Step{Config: config})
	return kept
}

func (c change) to(config o) change { return change{c.resource, config} }

func (s scene) withForeignBridge() { objecttest.PendingManualBridge.Send(s.t, s.Lab) }

// vnetOnVLAN returns a VNet that has taken eth0.20.
func (s scene) vnetOnVLAN() change {
	objecttest.Post(s.t, s.Lab, "/cluster/sdn/zones", byhand.Params{"zone": "lan", "type": "vlan", "bridge": "vmbr0"})
	vnet := s.existing("proxmox_sdn_vnet", o{"name": "web", "zone": "lan", "tag": 20})
	protocol.Must(s.t, s.Hand.Task(s.t.Context(), http.MethodPut, "/cluster/sdn", nil))
	return vnet
}

// poolWithVM returns the destroy of a ZFS pool, and a VM with a disk on it.
func (s scene) poolWithVM() (pool, vm change) {
	objecttest.AddDisks(s.t, s.Lab)
	pool = s.existing("proxmox_zfs_pool", o{"node": "pve1", "name": "tank", "raid_level": "mirror", "disks": []any{"/dev/sdb", "S2"}, "on_destroy": "wipe"})
	objecttest.Post(s.t, s.Lab, "/storage", byhand.Params{"storage": "data", "type": "dir", "path": "/tank/data", "content": "images"})
	return pool.to(nil), s.existing("proxmox_vm", stoppedVM(o{"disks": o{"scsi0": volume("data")}}))
}

// chainsUnderVM returns the replacement of a storage that turns volume chains on, and a VM with a snapshot on it.
func (s scene) chainsUnderVM() (storage, vm change) {
	nas := o{"name": "nas", "content": []any{"images"}, "nfs": o{"server": "192.0.2.1", "export": "/a", "snapshot_as_volume_chain": false}}
	storage = s.existing("proxmox_storage", nas)
	vm = s.existing("proxmox_vm", stoppedVM(o{"disks": o{"scsi0": o{"storage": "nas", "size_gib": 1, "format": "qcow2"}}}))
	protocol.Must(s.t, s.Hand.Task(s.t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/snapshot", byhand.Params{"snapname": "first"}))
	return storage.to(nas.With(s.t, "nfs.snapshot_as_volume_chain", true)), vm
}

// bridgeUnderUnmarkedVM returns the destroy of a bridge, on which VM 20050 is.
func (s scene) bridgeUnderUnmarkedVM() change {
	removed := s.existing(bridgeKind, bridge("vmbr7")).to(nil)
	protocol.Must(s.t, s.Hand.CreateVM(s.t.Context(), "pve1", 20050, byhand.Params{"name": "user", "net0": "virtio,bridge=vmbr7"}))
	return removed
}

func (s scene) importedVM(config o) change {
	s.NextRun(s.t)
	vm, said := s.Import(s.t, "proxmox_vm", "adopt:20050", nil)
	if len(said.Errors()) > 0 {
		s.t.Fatal(said)
	}
	return change{vm, config}
}

// vnetUnderVM returns the activation of a deleted VNet, which takes the devices of its VLAN along, and a VM in that VLAN.
func (s scene) vnetUnderVM() (apply, vm change) {
	objecttest.Port.Send(s.t, s.Lab)
	objecttest.Reload.Send(s.t, s.Lab)
	s.existing(bridgeKind, bridge("vmbr5", "eth1"))
	vm = s.existing("proxmox_vm", o{"name": "user", "template": 9000, "network": o{"net0": o{"bridge": "vmbr5", "vlan": 20}}})
	objecttest.Post(s.t, s.Lab, "/cluster/sdn/zones", byhand.Params{"zone": "lan", "type": "vlan", "bridge": "vmbr5"})
	objecttest.Post(s.t, s.Lab, "/cluster/sdn/vnets", byhand.Params{"vnet": "web", "zone": "lan", "tag": 20})
	protocol.Must(s.t, s.Hand.Task(s.t.Context(), http.MethodPut, "/cluster/sdn", nil))
	objecttest.Call{Method: http.MethodDelete, Path: "/cluster/sdn/vnets/web"}.Send(s.t, s.Lab)
	return s.new(sdnApplyKind, waiting(o{})), vm
}

// lentDisk returns a VM, and another one that has its disk attached.
func (s scene) lentDisk() (owner, user change) {
	owner = s.existing("proxmox_vm", stoppedVM(o{"name": "owner", "vmid": 20000, "disks": o{"scsi0": volume("local-lvm")}}))
	user = s.existing("proxmox_vm", stoppedVM(o{"vmid": 20001}))
	protocol.Must(s.t, s.Hand.Configure(s.t.Context(), 20001, byhand.Params{"scsi1": "local-lvm:vm-20000-disk-0"}))
	return owner, user
}

// vnetBesideBridge returns a bridge on eth0.20, and the changes that give that VLAN to a new VNet.
func (s scene) vnetBesideBridge() (old, vnet, apply change) {
	objecttest.Post(s.t, s.Lab, "/cluster/sdn/zones", byhand.Params{"zone": "lan", "type": "vlan", "bridge": "vmbr0"})
	protocol.Must(s.t, s.Hand.Task(s.t.Context(), http.MethodPut, "/cluster/sdn", nil))
	old = s.existing(bridgeKind, bridge("vmbr7", "eth0.20"))
	return old, s.new("proxmox_sdn_vnet", o{"name": "web", "zone": "lan", "tag": 20}), s.new(sdnApplyKind, o{})
}

// replacedOn93 returns a tainted VM on a cluster that can enforce next-id.
func (s scene) replacedOn93(config o) change {
	protocol.Must(s.t, s.Faults().UpgradeTo93())
	vm := s.existing("proxmox_vm", stoppedVM(config))
	vm.resource.Tainted = true
	return vm
}

func (s scene) nextID(option o) change { return s.new("proxmox_cluster_options", o{"next_id": option}) }
