package guests_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/records"
)

func TestGuestWithoutMarkerAndPrivateStateIsRecognizedByItsMACs(t *testing.T) {
	t.Parallel()
	const mac = "BC:24:11:00:00:01"
	network := protocol.Object{"network": protocol.Object{"net0": protocol.Object{"bridge": "vmbr0", "mac_address": mac}}}
	onEachStoppedGuest(t, network, func(t *testing.T, g stoppedGuest) {
		g.edit(t, byhand.Params{"delete": "description"})
		g.LosePrivate()
		g.Refresh(t)
		g.State.Want(t, protocol.Object{"marked": false})

		device := string(configOf(t, g.lab, 20000)["net0"])
		g.edit(t, byhand.Params{"net0": strings.Replace(device, mac, "BC:24:11:00:00:02", 1)})
		g.LosePrivate()
		if said := g.Refresh(t); g.State != nil {
			t.Errorf("a namesake with another MAC address stays in the state: %s", said)
		}
	})
}

func TestUnrecognizableGuestStaysInTheStateOnlyWithItsName(t *testing.T) {
	t.Parallel()
	onEachStoppedGuest(t, nil, func(t *testing.T, g stoppedGuest) {
		marker := records.Marker{UID: g.State["uid"].(string), VMID: 20000}
		g.edit(t, byhand.Params{"delete": "description"})
		g.LosePrivate()
		g.Save(t, protocol.Step{Config: g.config}).Planning.Errors().Single(t, "no network device", marker.String())

		g.edit(t, byhand.Params{g.nameKey: "another"})
		if said := g.Refresh(t); g.State != nil {
			t.Errorf("a guest with another name stays in the state: %s", said)
		}
	})
}

func TestUnfinishedVMDoesNotClaimAnUnmarkedNamesake(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, vm, release := interruptedCreations(t)["VM"].begin(t)
		release()
		protocol.Must(t, lab.Hand.Destroy(t.Context(), 20000))
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20000, byhand.Params{"name": "one"}))
		vm.LosePrivate()
		if said := vm.Refresh(t); vm.State != nil || len(said.Errors()) > 0 {
			t.Errorf("the VM stays in the state: %s", said)
		}
	})
}

func TestRefreshKeepsTheStateWhileVolumesAreCopied(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, vm, release := interruptedCreations(t)["VM"].begin(t)
		release()
		protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"name": "read"}))
		for _, test := range []struct{ lock, name string }{{"clone", "one"}, {"create", "one"}, {"backup", "read"}} {
			lockGuest(t, lab, "proxmox_vm", test.lock)
			lab.NextRun(t)
			vm.Refresh(t)
			vm.State.Want(t, protocol.Object{"name": test.name})

			// An import has no state to keep.
			imported, said := lab.Import(t, "proxmox_vm", "20000", nil)
			if imported == nil {
				t.Fatal(said)
			}
			imported.State.Want(t, protocol.Object{"name": "read", "provisioned": false})
			lab.Faults().Unlock(20000)
		}
	})
}

func TestRefreshOfAPoolThatIsNotConfigured(t *testing.T) {
	t.Parallel()
	onEachStoppedGuest(t, nil, func(t *testing.T, g stoppedGuest) {
		wantPool := func(pool any) {
			t.Helper()
			g.lab.NextRun(t)
			if failed := g.Refresh(t).Errors(); len(failed) > 0 {
				t.Error(failed)
			}
			g.State.Want(t, protocol.Object{"pool": pool})
		}
		protocol.Must(t, g.lab.Hand.Call(t.Context(), http.MethodPost, "/pools", byhand.Params{"poolid": "web"}, nil))
		protocol.Must(t, g.lab.Hand.Call(t.Context(), http.MethodPut, "/pools/web", byhand.Params{"vms": 20000}, nil))
		wantPool(nil)
		g.lab.Reconfigure(t, protocol.Object{"report_inherited_values": true})
		wantPool("web")

		protocol.Must(t, g.lab.Hand.Call(t.Context(), http.MethodPut, "/pools/web", byhand.Params{"vms": 20000, "delete": 1}, nil))
		wantPool(nil)
	})
}
