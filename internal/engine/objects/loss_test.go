package objects_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// narrowing is an object on the nodes pve1 and pve2, whose edit takes it from pve1.
type narrowing struct {
	object configured
	edit   o
	// on puts a VM on the object, and byHand does so in PVE's keys.
	on     o
	byHand byhand.Params
}

var sdnZone = configured{"sdn_zone", o{"name": "lab", "simple": o{}}}

func eachNarrowing(t *testing.T, test func(*testing.T, narrowing, *protocol.Lab, *protocol.Resource)) {
	t.Helper()
	mapping := func(kind, attribute string, entry, on o, params byhand.Params) narrowing {
		first, second := objecttest.With(entry, o{"node": "pve1"}), objecttest.With(entry, o{"node": "pve2"})
		return narrowing{configured{kind, o{"name": "it", attribute: []any{first, second}}}, o{attribute: []any{second}}, on, params}
	}
	vnet, onVNet := configured{"sdn_vnet", o{"name": "web", "zone": "lab"}}, byhand.Params{"net0": "virtio,bridge=web"}
	for name, each := range map[string]narrowing{
		"USB":       mapping("usb_mapping", "devices", o{"id": "0627:0001"}, o{"usb": o{"usb0": o{"mapping": "it"}}}, byhand.Params{"usb0": "mapping=it"}),
		"directory": mapping("directory_mapping", "directories", o{"path": "/srv"}, o{"virtiofs": o{"virtiofs0": o{"mapping": "it"}}}, byhand.Params{"virtiofs0": "it"}),
		"zone":      {sdnZone, o{"nodes": []any{"pve2"}}, onBridge("web"), onVNet},
		"VNet":      {vnet, o{"zone": "far"}, onBridge("web"), onVNet},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := objecttest.GuestLab(t)
				objecttest.Post(t, lab, "/cluster/sdn/zones", byhand.Params{"zone": "far", "type": "simple", "nodes": "pve2"})
				created := map[string]*protocol.Resource{}
				for _, object := range []configured{sdnZone, vnet, each.object} {
					if created[object.kind] == nil {
						created[object.kind] = objecttest.Created(t, lab, "proxmox_"+object.kind, object.config)
					}
				}
				protocol.Must(t, lab.Hand.Task(t.Context(), "PUT", "/cluster/sdn", nil))
				test(t, each, lab, created[each.object.kind])
			})
		})
	}
}

func (n narrowing) step() protocol.Step {
	return protocol.Step{Config: objecttest.With(n.object.config, n.edit)}
}

func TestObjectStaysOnTheNodeOfAnUnmanagedGuest(t *testing.T) {
	t.Parallel()
	eachNarrowing(t, func(t *testing.T, n narrowing, lab *protocol.Lab, object *protocol.Resource) {
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 102, n.byHand))
		lab.NextRun(t)
		saved := object.Save(t, n.step())
		if len(saved.Planning) > 0 {
			t.Errorf("a guest on the other node is in the way: %s", saved.Planning)
		}
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, n.byHand))
		lab.NextRun(t)
		saved.Apply(t).Single(t, "it is in use", "removes it from pve1", "101")
		objecttest.WantSettled(t, lab, object, n.object.config)

		replaced := n.step()
		if replaced.Replace = true; n.object.kind != sdnZone.kind { // PVE deletes no zone that has a VNet.
			object.Run(t, replaced).Planning.Errors().Single(t, "it is in use", "101")
		}
	})
}

func TestObjectLeavesANodeOnlyWithItsGuest(t *testing.T) {
	t.Parallel()
	eachNarrowing(t, func(t *testing.T, n narrowing, lab *protocol.Lab, object *protocol.Resource) {
		config := objecttest.With(objecttest.With(stoppedVM, o{"storage": "shared-nfs"}), n.on)
		guest := objecttest.Created(t, lab, "proxmox_vm", config)
		lab.NextRun(t)
		saved := object.Save(t, n.step())
		saved.Planning.Single(t, "WARNING", "The apply fails unless", "20000 (web)")
		guest.Save(t, protocol.Step{Config: config}).Planning.Errors().Single(t, "it is in use", "20000 (web)")
		lab.NextRun(t)
		saved.Apply(t).Errors().Single(t, "it is in use", "two applies")

		lab.NextRun(t)
		moves := protocol.Step{Config: config.With(t, "node", "pve2")}
		wantApplied(t, lab, object.Save(t, n.step()), guest.Save(t, moves))
		object.WantSettled(t, n.step())
		guest.WantSettled(t, moves)
	})
}
