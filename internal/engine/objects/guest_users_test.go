package objects_test

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const osTemplate = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"

var (
	loneBridge   = configured{"network_interface", o{"node": "pve1", "name": "vmbr7", "bridge": o{}}}
	listedBridge = configured{"node_network", o{"node": "pve1", "interfaces": o{"vmbr7": o{"bridge": o{}}}}}
	stick        = configured{"usb_mapping", o{"name": "stick", "devices": []any{o{"node": "pve1", "id": "0627:0001"}}}}

	stoppedVM = o{"name": "web", "node": "pve1", "template": 9000, "power": "stopped"}
)

func onBridge(name any) o { return o{"network": o{"net0": o{"bridge": name}}} }

// tie is an object, and a guest with the attributes that put it on the object and take it off.
type tie struct {
	object, guest configured
	on, off       o
	// without is the object's configuration that deletes it.
	without o
}

func (u tie) with(more o) protocol.Step {
	return protocol.Step{Config: objecttest.With(u.guest.config, more)}
}

func (u tie) create(t *testing.T) (lab *protocol.Lab, object, guest *protocol.Resource) {
	t.Helper()
	lab = objecttest.GuestLab(t)
	lab.Reconfigure(t, o{"template_range": o{"first": 21000, "last": 21099}})
	object = objecttest.Created(t, lab, "proxmox_"+u.object.kind, u.object.config)
	guest = objecttest.Created(t, lab, "proxmox_"+u.guest.kind, u.with(u.on).Config)
	lab.NextRun(t)
	return lab, object, guest
}

func eachTie(t *testing.T, test func(*testing.T, tie)) {
	t.Helper()
	vm, on, off := configured{"vm", stoppedVM}, onBridge("vmbr7"), onBridge("vmbr0")
	container := configured{"container", o{"hostname": "web", "node": "pve1", "template": osTemplate, "root_volume": o{"storage": "local-lvm", "size_gib": 2}}}
	template := configured{"template", o{"name": "web", "node": "pve1", "disks": o{"scsi0": o{"storage": "local-lvm", "size_gib": 1}}}}
	for name, each := range map[string]tie{
		"bridge of a VM":        {loneBridge, vm, on, off, nil},
		"bridge of a container": {loneBridge, container, on, off, nil},
		"bridge of a template":  {loneBridge, template, on, off, nil},
		"node network":          {listedBridge, vm, on, off, nil},
		"entry of a network":    {listedBridge, vm, on, off, o{"node": "pve1", "interfaces": o{}}},
		"mapping":               {stick, vm, o{"usb": o{"usb0": o{"mapping": "stick"}}}, nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) { test(t, each) })
		})
	}
}

func TestGuestThatStaysKeepsItsObject(t *testing.T) {
	t.Parallel()
	eachTie(t, func(t *testing.T, u tie) {
		lab, object, guest := u.create(t)
		deletes := protocol.Step{Config: u.without}
		guest.Save(t, u.with(u.on))
		object.Save(t, deletes).Planning.Single(t, "it is in use", "leaves guests on it", "(web)")

		lab.NextRun(t)
		object.Save(t, deletes)
		guest.Save(t, u.with(objecttest.With(u.on, o{"description": "Edited"}))).Planning.Single(t, "it is in use", "leaves guests on it", "(web)")

		lab.NextRun(t) // The guest belongs to another state, or -target leaves it out.
		object.Run(t, deletes).Applying.Single(t, "it is in use", "two applies")
		objecttest.WantSettled(t, lab, object, u.object.config)

		lab.NextRun(t)
		wantApplied(t, lab, guest.Save(t, u.with(u.off)))
		wantApplied(t, lab, object.Save(t, deletes))
	})
}

func TestGuestThatLeavesDoesNotKeepItsObject(t *testing.T) {
	t.Parallel()
	eachTie(t, func(t *testing.T, u tie) {
		replaced := u.with(u.off)
		replaced.Replace = true
		for _, leaves := range []protocol.Step{u.with(u.off), replaced, {}} {
			lab, object, guest := u.create(t)
			wantApplied(t, lab, object.Save(t, protocol.Step{Config: u.without}), guest.Save(t, leaves))
		}
	})
}

func TestObjectIsKeptIfItsGuestMayNotLeave(t *testing.T) {
	t.Parallel()
	u := tie{object: loneBridge, guest: configured{"vm", stoppedVM}, on: onBridge("vmbr7")}
	for name, prepare := range map[string]func(*testing.T, *protocol.Lab, *protocol.Resource){
		"unknown bridge": func(t *testing.T, _ *protocol.Lab, guest *protocol.Resource) {
			if failed := guest.Save(t, u.with(onBridge(protocol.Unknown))).Planning.Errors(); len(failed) > 0 {
				t.Error(failed)
			}
		},
		"failed update": func(t *testing.T, lab *protocol.Lab, guest *protocol.Resource) {
			saved := guest.Save(t, u.with(onBridge("vmbr0")))
			lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: "/nodes/pve1/qemu/20000/config", Status: http.StatusInternalServerError, Text: "not now", Times: -1})
			saved.Apply(t).Errors().WantContains(t, "not now")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab, object, guest := u.create(t)
				saved := object.Save(t, protocol.Step{})
				prepare(t, lab, guest)
				saved.Apply(t).Single(t, "it is in use", "guest 20000", "two applies")
			})
		})
	}
}

func TestObjectWaitsForADestroyThatFails(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, object, guest := tie{object: loneBridge, guest: configured{"vm", stoppedVM}, on: onBridge("vmbr7")}.create(t)
		deletion, destroy := object.Save(t, protocol.Step{}), guest.Save(t, protocol.Step{})
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: "/nodes/pve1/qemu/20000", Delay: time.Minute, Status: http.StatusInternalServerError, Text: "not now", Times: -1})
		var applies sync.WaitGroup
		applies.Go(func() { destroy.Apply(t).Errors().WantContains(t, "not now") })
		deletion.Apply(t).Single(t, "it is in use", "guest 20000")
		applies.Wait()
	})
}

func TestPendingChangeKeepsTheMapping(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		running := o{"name": "web", "node": "pve1", "template": 9000, "wait_for": "none"}
		shared := configured{"directory_mapping", o{"name": "data", "directories": []any{o{"node": "pve1", "path": "/srv"}}}}
		u := tie{object: shared, guest: configured{"vm", running}, on: o{"virtiofs": o{"virtiofs0": o{"mapping": "data"}}}}
		lab, object, guest := u.create(t)
		object.Save(t, protocol.Step{})
		guest.Save(t, u.with(nil)).Planning.Errors().Single(t, "it is in use", "after the guest's restart")
		lab.NextRun(t)
		wantApplied(t, lab, object.Save(t, protocol.Step{}), guest.Save(t, u.with(o{"reboot": "auto"})))
	})
}

func TestReplacementUnderAGuest(t *testing.T) {
	t.Parallel()
	for _, each := range []configured{loneBridge, listedBridge, stick} {
		t.Run(each.kind, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := objecttest.GuestLab(t)
				object, replace := objecttest.Created(t, lab, "proxmox_"+each.kind, each.config), protocol.Step{Config: each.config, Replace: true}
				device, isBridge := byhand.Params{"net0": "virtio,bridge=vmbr7"}, each.kind != stick.kind
				if !isBridge {
					device = byhand.Params{"usb0": "mapping=stick"}
				}
				protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 110, device))
				lab.NextRun(t)
				wantApplied(t, lab, object.Save(t, replace))
				if !isBridge {
					return
				}

				lab.NextRun(t)
				object.Tainted = true
				saved := object.Save(t, protocol.Step{Config: each.config})
				protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/110/status/start", nil))
				lab.NextRun(t)
				saved.Apply(t).Single(t, "it is in use", "guest 110", "stop them")
				lab.NextRun(t)
				object.Tainted = false
				object.Save(t, replace).Planning.Single(t, "it is in use", "110", "stop them")
			})
		})
	}
}

// A guest that names its storage by a literal is destroyed at the same time.
func TestStorageWaitsForTheDestroyOfItsGuest(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		storage := configured{"storage", o{"name": "ops", "content": []any{"images"}, "dir": o{"path": "/srv/ops"}}}
		running := o{"name": "web", "node": "pve1", "template": 9000, "wait_for": "none"}
		lab, object, guest := tie{object: storage, guest: configured{"vm", running}, on: o{"disks": o{"scsi1": o{"storage": "ops", "size_gib": 1}}}}.create(t)
		plans := []*protocol.Saved{object.Save(t, protocol.Step{}), guest.Save(t, protocol.Step{})}
		lab.NextRun(t)
		var applies sync.WaitGroup
		for _, saved := range plans {
			applies.Go(func() {
				if said := saved.Apply(t); len(said) > 0 {
					t.Error(said)
				}
			})
		}
		applies.Wait()
	})
}
