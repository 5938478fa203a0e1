package recovery_test

import (
	"fmt"
	"maps"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const ipamPath = "/cluster/sdn/vnets/guests/ips"

// withDHCP adds the VNet guests, whose addresses come from the IPAM.
func withDHCP(t *testing.T, lab *protocol.Lab) *protocol.Lab {
	t.Helper()
	do(t, lab, "POST", "/cluster/sdn/zones", "zone", "lan", "type", "simple", "ipam", "pve", "dhcp", "dnsmasq")
	do(t, lab, "POST", "/cluster/sdn/vnets", "vnet", "guests", "zone", "lan")
	for _, prefix := range [][2]string{{"10.9.0.", "/24"}, {"fd00::", "/64"}} {
		do(t, lab, "POST", "/cluster/sdn/vnets/guests/subnets", "type", "subnet", "subnet", prefix[0]+"0"+prefix[1],
			"dhcp-range", fmt.Sprintf("start-address=%s10,end-address=%[1]s19", prefix[0]))
	}
	do(t, lab, "PUT", "/cluster/sdn")
	return lab
}

func onDHCP(t *testing.T, vmid int) object {
	t.Helper()
	return containerOn("local-lvm").With(t, "vmid", vmid).With(t, "hostname", fmt.Sprint("ct", vmid)).With(t, "power", "running").
		With(t, "network.net0.bridge", "guests").With(t, "reinstall.trigger", "1")
}

// aboveAFreeAddress creates container 20010 with the second address of each range, and frees the first.
func aboveAFreeAddress(t *testing.T, lab *protocol.Lab) (*protocol.Resource, object) {
	t.Helper()
	first := create(t, lab, "container", onDHCP(t, 20009))
	r := create(t, lab, "container", onDHCP(t, 20010))
	settle(t, first, protocol.Delete, nil)
	wantAddresses(t, lab, secondAddresses)
	return r, onDHCP(t, 20010)
}

var (
	firstAddresses  = map[string]string{"10.9.0.10": "20010", "fd00::10": "20010"}
	secondAddresses = map[string]string{"10.9.0.11": "20010", "fd00::11": "20010"}
)

// wantAddresses compares the IPAM with the VMIDs by address.
func wantAddresses(t *testing.T, lab *protocol.Lab, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	for _, each := range do(t, lab, "GET", "/cluster/sdn/ipams/pve/status").([]any) {
		entry := each.(map[string]any)
		got[fmt.Sprint(entry["ip"])] = fmt.Sprint(entry["vmid"])
	}
	if !maps.Equal(got, want) {
		t.Errorf("the IPAM has %v, want %v", got, want)
	}
}

// failAt is an apply that ends at the first request to a path.
func failAt(t *testing.T, lab *protocol.Lab, r *protocol.Resource, config object, method, path string, skip int) {
	t.Helper()
	labtest.Inject(t, lab.Lab, pvelab.Fault{Method: method, Path: path, Skip: skip, Status: http.StatusBadRequest, Text: "not now"})
	r.Run(t, step{Config: config}).Diagnostics().Errors().WantContains(t, "not now")
}

func TestAContainerKeepsItsAddressesInTheIPAM(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"reinstall", "restore", "resumed reinstall", "resumed restore", "lost response"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := withDHCP(t, newLab(t, "full"))
				r, config := aboveAFreeAddress(t, lab)
				changed := config.With(t, "reinstall.trigger", "2")
				if name == "restore" || name == "resumed restore" {
					changed = restoring(t, config, backUp(t, lab))
				}
				switch name {
				case "resumed reinstall", "resumed restore":
					failAt(t, lab, r, changed, "POST", "/nodes/pve1/lxc", 1)
				case "lost response":
					labtest.Inject(t, lab.Lab, pvelab.Fault{Path: ipamPath, Drop: pvelab.DropAfter})
				}
				if said := settle(t, r, protocol.Update, changed).Diagnostics(); said.Contains("IPAM") {
					t.Errorf("a needless warning: %s", said)
				}
				wantAddresses(t, lab, secondAddresses)
			})
		})
	}
}

func TestReinstalledContainersSwapTheirAddressesBack(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := withDHCP(t, newLab(t, "full"))
		a, b := create(t, lab, "container", onDHCP(t, 20009)), create(t, lab, "container", onDHCP(t, 20010))
		newA, newB := onDHCP(t, 20009).With(t, "reinstall.trigger", "2"), onDHCP(t, 20010).With(t, "reinstall.trigger", "2")
		failAt(t, lab, a, newA, "POST", "/nodes/pve1/lxc", 1)
		labtest.Inject(t, lab.Lab, pvelab.Fault{Path: ipamPath, Times: 6, Status: http.StatusBadRequest, Text: "not now"})
		failAt(t, lab, b, newB, "DELETE", "/nodes/pve1/lxc/2001[2-9]", 0)
		wantAddresses(t, lab, firstAddresses)

		settle(t, a, protocol.Update, newA)
		settle(t, b, protocol.Update, newB)
		wantAddresses(t, lab, map[string]string{"10.9.0.10": "20009", "fd00::10": "20009", "10.9.0.11": "20010", "fd00::11": "20010"})
	})
}

func TestAReinstallTakesNoAddressFromAnotherGuest(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, changed := withDHCP(t, newLab(t, "full")), onDHCP(t, 20010).With(t, "reinstall.trigger", "2")
		r := create(t, lab, "container", onDHCP(t, 20010))
		failAt(t, lab, r, changed, "POST", "/nodes/pve1/lxc", 1)
		create(t, lab, "container", onDHCP(t, 20009))
		settle(t, r, protocol.Update, changed).Diagnostics().Warnings().WantContains(t, "could not keep its address 10.9.0.10")
		wantAddresses(t, lab, map[string]string{"10.9.0.10": "20009", "fd00::10": "20009", "10.9.0.11": "20010", "fd00::11": "20010"})
	})
}

func TestKeepingAnAddressNeedsAPrivilege(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		const warning, vnet = "may get another address from the IPAM", "/sdn/zones/lan/guests"
		lab := withDHCP(t, newLab(t, "least"))
		grant(t, lab, vnet, "PVESDNUser")
		r, config := aboveAFreeAddress(t, lab)
		changed := config.With(t, "reinstall.trigger", "2")
		lab.NextRun(t)
		r.Save(t, step{Config: changed}).Planning.Warnings().WantContains(t, warning, "SDN.Allocate on "+vnet, "10.9.0.11")
		grant(t, lab, vnet, "PVESDNAdmin")
		if said := settle(t, r, protocol.Update, changed).Diagnostics(); said.Contains(warning) {
			t.Errorf("a needless warning: %s", said)
		}
		wantAddresses(t, lab, secondAddresses)
	})
}
