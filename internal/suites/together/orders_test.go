package together

import (
	"iter"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// change is one resource of a run. A nil config destroys it.
type change struct {
	resource *protocol.Resource
	config   o
}

// unordered is a run whose resources the CLI may plan in any order.
type unordered struct {
	// changes are applied in this order. dependents are planned and applied after them.
	changes, dependents []change
	// planFails or applyFails has words of the error, if the run has one.
	planFails, applyFails string
	// applyAdvises has words of the way out of applyFails.
	applyAdvises string
	// takesTwoApplies is set if the way out of planFails is to apply all but the last resource first.
	takesTwoApplies bool
}

const (
	bridgeKind, sdnApplyKind = "proxmox_network_interface", "proxmox_sdn_apply"
	ofSomeoneElse            = "pending network changes that someone else made"
)

func bridge(name string, ports ...any) o {
	if len(ports) == 0 {
		return o{"node": "pve1", "name": name, "bridge": o{}}
	}
	return o{"node": "pve1", "name": name, "bridge": o{"ports": ports}}
}

func waiting(config o) o { return objecttest.With(config, o{"apply_waiting": true}) }

func stoppedVM(config o) o { return objecttest.With(o{"name": "user", "power": "stopped"}, config) }

func onBridge(name string) o { return stoppedVM(o{"network": o{"net0": o{"bridge": name}}}) }

const usedElsewhere = "another guest uses its volumes"

var unorderedRuns = map[string]func(scene) unordered{
	"a bridge beside one that activates a pending change": func(s scene) unordered {
		s.withForeignBridge()
		return unordered{changes: []change{s.new(bridgeKind, bridge("vmbr7")), s.new(bridgeKind, waiting(bridge("vmbr8")))}}
	},
	"a bridge beside an SDN that activates a pending change": func(s scene) unordered {
		s.withForeignBridge()
		return unordered{changes: []change{s.new(bridgeKind, bridge("vmbr7")), s.new(sdnApplyKind, waiting(o{}))}}
	},
	"two bridges and a pending change": func(s scene) unordered {
		s.withForeignBridge()
		return unordered{changes: []change{s.new(bridgeKind, bridge("vmbr7")), s.new(bridgeKind, bridge("vmbr8"))}, applyFails: ofSomeoneElse}
	},
	"a replaced VM that needs a bridge with a pending change": func(s scene) unordered {
		vm := s.existing("proxmox_vm", onBridge("vmbr0"))
		vm.resource.Tainted = true
		s.withForeignBridge()
		return unordered{
			changes:    []change{s.new(bridgeKind, bridge("vmbr7")), s.new(bridgeKind, bridge("vmbr8"))},
			dependents: []change{vm.to(onBridge("vmbr7"))}, planFails: ofSomeoneElse,
		}
	},
	"a replaced VM that depends on another bridge with a pending change": func(s scene) unordered {
		vm := s.existing("proxmox_vm", onBridge("vmbr0"))
		vm.resource.Tainted = true
		s.withForeignBridge()
		return unordered{changes: []change{s.new(bridgeKind, bridge("vmbr7"))}, dependents: []change{vm}, planFails: ofSomeoneElse}
	},
	"a replaced VM that the CLI plans before the bridge that activates a pending change": func(s scene) unordered {
		vm := s.existing("proxmox_vm", onBridge("vmbr0"))
		vm.resource.Tainted = true
		s.withForeignBridge()
		late := []change{s.new(bridgeKind, bridge("vmbr7")), vm, s.new(bridgeKind, waiting(bridge("vmbr8")))}
		_, said := unordered{dependents: late}.plan(s, nil)
		said.Errors().Single(s.t, "apply that resource first, with -target")
		s.applyInTwoRuns([]change{late[2], late[0], vm})
		return unordered{changes: []change{late[0], vm, late[2].to(bridge("vmbr8"))}}
	},
	"a replaced VM that depends on a storage which an unmanaged VM keeps": func(s scene) unordered {
		nas := o{"name": "nas", "content": []any{"images", "iso"}, "nfs": o{"server": "192.0.2.1", "export": "/a"}}
		storage, vm := s.existing("proxmox_storage", nas), s.existing("proxmox_vm", onBridge("vmbr0"))
		vm.resource.Tainted = true
		protocol.Must(s.t, s.Hand.CreateVM(s.t.Context(), "pve1", 20050, byhand.Params{"scsi0": "nas:1"}))
		return unordered{changes: []change{storage.to(nas.With(s.t, "content", []any{"iso"}))}, dependents: []change{vm}, planFails: "does not manage them"}
	},
	"a subnet that leaves the bridge of a running VM": func(s scene) unordered {
		gateway := o{"ipv4": o{"address": "10.9.0.1/24"}}
		old, running := s.existing(bridgeKind, objecttest.With(bridge("vmbr7"), gateway)), o{"template": 9000, "power": "running"}
		vm := s.existing("proxmox_vm", objecttest.With(onBridge("vmbr7"), running))
		return unordered{
			changes:    []change{old.to(nil), s.new(bridgeKind, objecttest.With(bridge("vmbr8"), gateway))},
			dependents: []change{vm.to(objecttest.With(onBridge("vmbr8"), running))}, planFails: "would lose their gateway",
		}
	},
	"a ZFS pool with a volume that no guest has": func(s scene) unordered {
		pool, vm := s.poolWithVM()
		objecttest.Post(s.t, s.Lab, "/nodes/pve1/storage/data/content", byhand.Params{"vmid": 20077, "filename": "vm-20077-disk-0.raw", "size": "100M"})
		return unordered{changes: []change{vm.to(nil), pool}, planFails: "vm-20077-disk-0"}
	},
	"the SDN beside a bridge that activates a pending change": func(s scene) unordered {
		s.withForeignBridge()
		return unordered{changes: []change{s.new("proxmox_sdn_zone", o{"name": "lab", "simple": o{}}), s.new(sdnApplyKind, o{}), s.new(bridgeKind, waiting(bridge("vmbr8")))}}
	},
	"the SDN and a pending change of a node": func(s scene) unordered {
		s.withForeignBridge()
		return unordered{changes: []change{s.new("proxmox_sdn_zone", o{"name": "lab", "simple": o{}}), s.new(sdnApplyKind, o{})}, applyFails: "pending changes of others"}
	},
	"the removal of the SDN and a pending zone": func(s scene) unordered {
		zone, apply := s.existing("proxmox_sdn_zone", o{"name": "lab", "simple": o{}}), s.existing(sdnApplyKind, waiting(o{}))
		mustApply(s.t, s.Lab, apply.resource, protocol.Step{Config: o{}})
		objecttest.Post(s.t, s.Lab, "/cluster/sdn/zones", byhand.Params{"zone": "theirs", "type": "simple"})
		return unordered{changes: []change{zone.to(nil), apply.to(nil)}, applyFails: "pending changes of others"}
	},
	"a node's network on the bond of another resource": func(s scene) unordered {
		objecttest.Port.Send(s.t, s.Lab)
		objecttest.Reload.Send(s.t, s.Lab)
		return unordered{changes: []change{
			s.new(bridgeKind, o{"node": "pve1", "name": "bond0", "bond": o{"slaves": []any{"eth1"}}}),
			s.new("proxmox_node_network", o{"node": "pve1", "interfaces": o{"vmbr7": o{"bridge": o{"ports": []any{"bond0"}}}}}),
		}}
	},
	"a node's network on a bond that nothing creates": func(s scene) unordered {
		network := s.new("proxmox_node_network", o{"node": "pve1", "interfaces": o{"vmbr7": o{"bridge": o{"ports": []any{"bond0"}}}}})
		return unordered{changes: []change{network, s.new(bridgeKind, bridge("vmbr8"))}, applyFails: "vmbr7 needs the interface bond0"}
	},
	"a bridge on the VLAN of a removed VNet": func(s scene) unordered {
		return unordered{changes: []change{s.vnetOnVLAN().to(nil), s.new(sdnApplyKind, o{}), s.new(bridgeKind, bridge("vmbr7", "eth0.20"))}}
	},
	"a bridge on the VLAN of a VNet that stays": func(s scene) unordered {
		return unordered{changes: []change{s.vnetOnVLAN(), s.new(bridgeKind, bridge("vmbr7", "eth0.20"))}, applyFails: "both need eth0.20"}
	},
	"an SDN that cuts off a removed VM": func(s scene) unordered {
		apply, vm := s.vnetUnderVM()
		return unordered{changes: []change{vm.to(nil), apply}}
	},
	"an SDN that cuts off a VM that stays": func(s scene) unordered {
		apply, vm := s.vnetUnderVM()
		return unordered{changes: []change{vm, apply}, planFails: "would cut guests"}
	},
	"an SDN that cuts off the VM of another state": func(s scene) unordered {
		apply, _ := s.vnetUnderVM()
		return unordered{changes: []change{apply}, applyFails: "would cut guests"}
	},
	"a metadata server with the name of a removed one": func(s scene) unordered {
		old := s.existing("proxmox_ceph_mds", o{"node": "pve1", "name": "a"})
		return unordered{changes: []change{old.to(nil), s.new("proxmox_ceph_mds", o{"node": "pve2", "name": "a"})}}
	},
	"a metadata server with the name of one that stays": func(s scene) unordered {
		old := s.existing("proxmox_ceph_mds", o{"node": "pve1", "name": "a"})
		return unordered{changes: []change{old, s.new("proxmox_ceph_mds", o{"node": "pve2", "name": "a"})}, applyFails: "must be unique"}
	},
	"a metadata server that is renamed to one that stays": func(s scene) unordered {
		old, renamed := s.existing("proxmox_ceph_mds", o{"node": "pve1", "name": "a"}), s.existing("proxmox_ceph_mds", o{"node": "pve2", "name": "b"})
		return unordered{changes: []change{old, renamed.to(o{"node": "pve2", "name": "a"})}, planFails: "must be unique"}
	},
	"a ZFS pool and its removed VM": func(s scene) unordered {
		pool, vm := s.poolWithVM()
		return unordered{changes: []change{vm.to(nil), pool}}
	},
	"a ZFS pool and its VM that stays": func(s scene) unordered {
		pool, vm := s.poolWithVM()
		return unordered{changes: []change{vm, pool}, planFails: "these volumes are on it"}
	},
	"a ZFS pool and the VM of another state": func(s scene) unordered {
		pool, _ := s.poolWithVM()
		return unordered{changes: []change{pool}, applyFails: "these volumes are on it"}
	},
	"volume chains and a removed VM": func(s scene) unordered {
		storage, vm := s.chainsUnderVM()
		return unordered{changes: []change{storage, vm.to(nil)}}
	},
	"volume chains and a VM that stays": func(s scene) unordered {
		storage, vm := s.chainsUnderVM()
		return unordered{changes: []change{storage, vm}, planFails: "neither roll back nor delete"}
	},
	"volume chains and the VM of another state": func(s scene) unordered {
		storage, _ := s.chainsUnderVM()
		return unordered{changes: []change{storage}, applyFails: "neither roll back nor delete"}
	},
	"a removed bridge that an imported VM leaves": func(s scene) unordered {
		return unordered{changes: []change{s.bridgeUnderUnmarkedVM(), s.importedVM(onBridge("vmbr0"))}}
	},
	"a removed bridge on which an imported VM stays": func(s scene) unordered {
		return unordered{changes: []change{s.bridgeUnderUnmarkedVM(), s.importedVM(onBridge("vmbr7"))}, planFails: "leaves guests on it"}
	},
	"a removed bridge under an unmanaged VM in the range": func(s scene) unordered {
		return unordered{changes: []change{s.bridgeUnderUnmarkedVM()}, applyFails: "it is in use"}
	},
	"a removed VM whose disk another removed VM has": func(s scene) unordered {
		owner, user := s.lentDisk()
		return unordered{changes: []change{user.to(nil), owner.to(nil)}, planFails: usedElsewhere, takesTwoApplies: true}
	},
	"a removed VM whose disk a VM that stays has": func(s scene) unordered {
		owner, user := s.lentDisk()
		return unordered{changes: []change{owner.to(nil), user}, planFails: usedElsewhere}
	},
	"a moved disk that a removed VM has": func(s scene) unordered {
		owner, user := s.lentDisk()
		moved := owner.to(owner.config.With(s.t, "disks.scsi0.storage", "shared-nfs"))
		return unordered{changes: []change{user.to(nil), moved}, planFails: usedElsewhere, takesTwoApplies: true}
	},
	"a migrated disk that a removed VM has": func(s scene) unordered {
		owner, user := s.lentDisk()
		moved := owner.to(objecttest.With(owner.config, o{"node": "pve2"}))
		return unordered{changes: []change{user.to(nil), moved}, planFails: "would lose a local volume", takesTwoApplies: true}
	},
	"a removed template and its removed clone without a marker": func(s scene) unordered {
		template := s.existing("proxmox_template", o{"name": "base", "vmid": 21000, "disks": o{"scsi0": volume("shared-nfs")}})
		clone := s.existing("proxmox_vm", stoppedVM(o{"vmid": 20000, "template": 21000, "linked_clone": true, "restore_marker": true}))
		protocol.Must(s.t, s.Hand.Configure(s.t.Context(), 20000, byhand.Params{"delete": "description"}))
		return unordered{changes: []change{clone.to(nil), template.to(nil)}, planFails: "it has linked clones", takesTwoApplies: true}
	},
	"a VNet on the VLAN of a removed bridge": func(s scene) unordered {
		old, vnet, apply := s.vnetBesideBridge()
		return unordered{changes: []change{old.to(nil), vnet, apply}}
	},
	"a VNet on the VLAN of a bridge that stays": func(s scene) unordered {
		_, vnet, apply := s.vnetBesideBridge()
		return unordered{changes: []change{vnet}, dependents: []change{apply}, applyFails: "both need eth0.20", applyAdvises: "If this apply deletes or changes vmbr7, apply again."}
	},
	"a bridge that is replaced onto the VLAN of a removed VNet": func(s scene) unordered {
		vnet, old := s.vnetOnVLAN(), s.existing(bridgeKind, bridge("vmbr7"))
		changes := []change{vnet.to(nil), s.new(sdnApplyKind, o{}), old.to(bridge("vmbr8", "eth0.20"))}
		return unordered{changes: changes, planFails: "in an earlier apply", takesTwoApplies: true}
	},
	"unique VMIDs and a VM that is replaced under its VMID": func(s scene) unordered {
		changes := []change{s.replacedOn93(o{"vmid": 20007}), s.nextID(o{"unique": true, "enforce": true})}
		return unordered{changes: changes, planFails: "used only once", takesTwoApplies: true}
	},
	"enforced VMIDs that are unique already, and a VM that is replaced under its VMID": func(s scene) unordered {
		vm := s.replacedOn93(o{"vmid": 20007})
		protocol.Must(s.t, s.Hand.Call(s.t.Context(), http.MethodPut, "/cluster/options", byhand.Params{"next-id": "unique=1"}, nil))
		return unordered{changes: []change{vm, s.nextID(o{"enforce": true})}, planFails: "used only once", takesTwoApplies: true}
	},
	"unique VMIDs and a replaced VM that gets another": func(s scene) unordered {
		changes := []change{s.replacedOn93(nil), s.nextID(o{"unique": true, "enforce": true})}
		return unordered{changes: changes, planFails: "used only once", takesTwoApplies: true}
	},
	"wider bounds of unique VMIDs and a replaced VM": func(s scene) unordered {
		vm, options := s.replacedOn93(nil), s.existing("proxmox_cluster_options", o{"next_id": o{"upper": 20010, "unique": true, "enforce": true}})
		return unordered{changes: []change{options.to(options.config.With(s.t, "next_id.upper", 20020)), vm}}
	},
	"enforced bounds around the range of a replaced VM": func(s scene) unordered {
		return unordered{changes: []change{s.nextID(o{"lower": 20000, "upper": 20100, "enforce": true}), s.replacedOn93(nil)}}
	},
	"enforced bounds and a VM that is replaced under a VMID above them": func(s scene) unordered {
		vm := s.replacedOn93(o{"vmid": 20007, "replace": "auto"})
		vm.resource.Tainted = false
		changes := []change{vm.to(vm.config.With(s.t, "vmid", 20050)), s.nextID(o{"upper": 20010, "enforce": true})}
		return unordered{changes: changes, planFails: "only the VMIDs 100 to 20009", takesTwoApplies: true}
	},
	"an unknown enforced bound and a replaced VM": func(s scene) unordered {
		changes := []change{s.replacedOn93(o{"vmid": 20007}), s.nextID(o{"lower": protocol.Unknown, "enforce": true})}
		return unordered{changes: changes, planFails: "bounds are unknown"}
	},
	"enforced bounds and a new VM": func(s scene) unordered {
		protocol.Must(s.t, s.Faults().UpgradeTo93())
		return unordered{changes: []change{s.nextID(o{"upper": 20010, "enforce": true}), s.new("proxmox_vm", stoppedVM(nil))}}
	},
	"enforced bounds around a replaced VM": func(s scene) unordered {
		return unordered{changes: []change{s.nextID(o{"upper": 20008, "enforce": true}), s.replacedOn93(o{"vmid": 20007})}}
	},
	"enforced bounds inside the range of a replaced VM": func(s scene) unordered {
		changes := []change{s.replacedOn93(nil), s.nextID(o{"upper": 20001, "enforce": true})}
		return unordered{changes: changes, planFails: "only the VMIDs 100 to 20000", takesTwoApplies: true}
	},
	"unique VMIDs and a template that is replaced under its VMID": func(s scene) unordered {
		protocol.Must(s.t, s.Faults().UpgradeTo93())
		template := s.existing("proxmox_template", o{"name": "base", "vmid": 21000, "disks": o{"scsi0": volume("shared-nfs")}})
		template.resource.Tainted = true
		return unordered{changes: []change{template, s.nextID(o{"unique": true, "enforce": true})}, planFails: "used only once", takesTwoApplies: true}
	},
	"unique VMIDs and a reinstalled container": func(s scene) unordered {
		protocol.Must(s.t, s.Faults().UpgradeTo93())
		container := s.existing("proxmox_container", o{"template": osTemplate, "root_volume": volume("local-lvm"), "reinstall": o{"trigger": "1"}})
		changes := []change{container.to(container.config.With(s.t, "reinstall.trigger", "2")), s.nextID(o{"unique": true, "enforce": true})}
		return unordered{changes: changes, planFails: "used only once", takesTwoApplies: true}
	},
	"an ISO image in a drive that gets another address": func(s scene) unordered {
		source := filepath.Join(s.t.TempDir(), "a.iso")
		protocol.Must(s.t, os.WriteFile(source, make([]byte, 1<<16), 0o600))
		config := o{"node": "pve1", "storage": "local", "content": "iso", "source_file": source}
		old := s.existing("proxmox_image", config)
		vm := s.existing("proxmox_vm", stoppedVM(o{"cdrom": o{"ide0": o{"volume_id": "local:iso/a.iso"}}}))
		return unordered{changes: []change{old.to(nil), s.new("proxmox_image", config)}, dependents: []change{vm}}
	},
}

// orders yields every order of the numbers below n.
func orders(n int) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		if n == 0 {
			yield(nil)
			return
		}
		for rest := range orders(n - 1) {
			for at := range n {
				if !yield(slices.Insert(slices.Clone(rest), at, n-1)) {
					return
				}
			}
		}
	}
}

// plan plans one resource at a time, as -parallelism=1 does, and returns the plans in the order of the apply.
func (u unordered) plan(s scene, order []int) (plans []*protocol.Saved, said protocol.Diagnostics) {
	s.Elsewhere(s.t)
	plans = make([]*protocol.Saved, len(u.changes)+len(u.dependents))
	for _, i := range order {
		plans[i] = u.changes[i].resource.Save(s.t, protocol.Step{Config: u.changes[i].config})
	}
	for i, each := range u.dependents {
		plans[len(u.changes)+i] = each.resource.Save(s.t, protocol.Step{Config: each.config})
	}
	for _, each := range plans {
		said = append(said, each.Planning...)
	}
	return plans, said
}

// apply returns the first errors, and the number of writes that their resource has sent.
func (s scene) apply(plans []*protocol.Saved) (failed protocol.Diagnostics, writes int) {
	s.Restart(s.t)
	for _, each := range plans {
		if each.Verb == protocol.NoOp {
			continue
		}
		before := s.Counters().Snapshot()
		if failed = each.Apply(s.t).Errors(); len(failed) == 0 {
			continue
		}
		for request, count := range s.Counters().Snapshot().Sub(before).Requests {
			if !strings.HasPrefix(request, http.MethodGet) {
				writes += count
			}
		}
		break
	}
	return failed, writes
}

// applyInTwoRuns applies all but the last change, as -target does, and then the last one, which must leave an empty plan.
func (s scene) applyInTwoRuns(changes []change) {
	last := changes[len(changes)-1]
	for _, part := range [][]change{changes[:len(changes)-1], {last}} {
		plans, said := unordered{dependents: part}.plan(s, nil)
		if len(said.Errors()) > 0 {
			s.t.Fatal(said)
		}
		if failed, _ := s.apply(plans); len(failed) > 0 {
			s.t.Fatal(failed)
		}
	}
	if last.config == nil {
		return
	}
	if plans, said := (unordered{dependents: []change{last}}).plan(s, nil); plans[0].Verb != protocol.NoOp {
		s.t.Errorf("the next plan is %v: %s", plans[0].Verb, said)
	}
}

func hasVerdict(failed protocol.Diagnostics, words string) bool {
	return (len(failed) == 0) == (words == "") && failed.Contains(words)
}

func TestEveryOrderHasTheSameVerdict(t *testing.T) {
	t.Parallel()
	for name, arrange := range unorderedRuns {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				s := newScene(t)
				run := arrange(s)
				var plans []*protocol.Saved
				for order := range orders(len(run.changes)) {
					var said protocol.Diagnostics
					if plans, said = run.plan(s, order); !hasVerdict(said.Errors(), run.planFails) {
						t.Fatalf("in the order %v, want the error %q, got: %s", order, run.planFails, said)
					}
					if run.applyFails != "" && !said.Contains("apply fails") {
						t.Errorf("in the order %v, the plan does not warn: %s", order, said)
					}
				}
				if run.takesTwoApplies {
					s.applyInTwoRuns(slices.Concat(run.changes, run.dependents))
				}
				if run.planFails != "" {
					return
				}
				failed, writes := s.apply(plans)
				if !hasVerdict(failed, run.applyFails) || writes > 0 {
					t.Errorf("want the error %q before any write, got after %d: %s", run.applyFails, writes, failed)
				}
				if run.applyAdvises != "" {
					failed.WantContains(t, run.applyAdvises)
				}
			})
		})
	}
}

// TestKnownAnswerNeedsNoWarning plans each run in the order in which the CLI would with depends_on.
func TestKnownAnswerNeedsNoWarning(t *testing.T) {
	t.Parallel()
	for name, order := range map[string][]int{
		"a bridge beside one that activates a pending change":     {1, 0},
		"the SDN beside a bridge that activates a pending change": {2, 0, 1},
		"a node's network on the bond of another resource":        {0, 1},
		"a bridge on the VLAN of a removed VNet":                  {0, 1, 2},
		"a metadata server with the name of a removed one":        {0, 1},
		"a ZFS pool and its removed VM":                           {0, 1},
		"a VNet on the VLAN of a removed bridge":                  {0, 1, 2},
		"volume chains and a removed VM":                          {1, 0},
		"a removed bridge that an imported VM leaves":             {1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				s := newScene(t)
				if _, said := unorderedRuns[name](s).plan(s, order); said.Contains("apply fails") {
					t.Error(said)
				}
			})
		})
	}
}

func TestIgnoredCheckOverrulesAStricterNextID(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		s := newScene(t, "cluster")
		run := unorderedRuns["unique VMIDs and a VM that is replaced under its VMID"](s)
		for order := range orders(len(run.changes)) {
			if _, said := run.plan(s, order); len(said.Errors()) > 0 || !said.Contains(run.planFails) {
				t.Errorf("in the order %v, want only a warning, got: %s", order, said)
			}
		}
	})
}
