package network_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// vlansOnNewBridge returns VLANs whose names sort before that of the bridge that they need.
func vlansOnNewBridge(size, mtu int) o {
	all := o{"vmbr5": o{"bridge": o{"vlan_aware": true}, "mtu": mtu}}
	for i := range size {
		all[fmt.Sprint("lan", 10+i)] = o{"vlan": o{"interface": "vmbr5", "id": 10 + i}, "mtu": mtu}
	}
	return networkOf(all)
}

func checkCostOfVLANs(t *testing.T, size int) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		fleet := objecttest.NewFleet(t, objecttest.FleetLab(t), nodeNetwork, 1)
		withMTU := func(mtu int) func(int) o { return func(int) o { return vlansOnNewBridge(size, mtu) } }
		// The bridge comes first in the creation, and last in the others.
		for step, config := range []func(int) o{withMTU(1500), withMTU(1400), nil} {
			planning, applying := fleet.Apply(t, config)
			reads := planning.Reads("/network") + applying.Reads("/network")
			t.Logf("step %d: %d requests, of which %d read the network", step, planning.Total+applying.Total, reads)
			if reads > 16 || applying.Writes != size+2 {
				t.Errorf("step %d: %d reads of the network and %d writes, want at most 16, and one write for each interface and the reload", step, reads, applying.Writes)
			}
		}
	})
}

func TestCostOfSomeVLANs(t *testing.T) { checkCostOfVLANs(t, 30) }

func TestCostOfManyVLANs(t *testing.T) {
	tier.Long(t)
	checkCostOfVLANs(t, 300)
}

// TestForeignWriteWithinABatch has somebody else write between two writes that no read separates.
func TestForeignWriteWithinABatch(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	second, err := lab.Faults().Add(pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/network", Skip: 1, Times: 1, Hold: true})
	protocol.Must(t, err)
	written := make(chan error, 1)
	go func() {
		defer lab.Faults().Release(second)
		if err := lab.Faults().Reached(t.Context(), second); err != nil {
			written <- err
			return
		}
		written <- lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve1/network/eth0", byhand.Params{"type": "eth", "comments": "theirs"}, nil)
	}()
	reloads := reloadsDuring(lab, func() {
		lab.Manage(t, nodeNetwork).Apply(t, vlansOnNewBridge(30, 1500)).Errors().Single(t, "someone else has changed eth0", "taken out of the pending configuration")
	})
	protocol.Must(t, <-written)
	var left []struct{ Iface, Comments string }
	protocol.Must(t, lab.Hand.List(t.Context(), "/nodes/pve1/network", nil, &left))
	if text := fmt.Sprint(left); reloads != 0 || !strings.Contains(text, "theirs") || strings.Contains(text, "lan1") {
		t.Errorf("got %d reloads and the interfaces %s, want none, their change and no VLAN", reloads, text)
	}
}
