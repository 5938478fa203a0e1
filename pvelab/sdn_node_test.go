package pvelab

import (
	"fmt"
	"testing"
)

func TestZoneFailsWithoutItsBridge(t *testing.T) {
	t.Parallel()
	_, c := guestLab(t)
	c.must("POST", "/cluster/sdn/zones", "zone=vl", "type=vlan", "bridge=vmbr77")
	c.must("POST", "/cluster/sdn/vnets", "vnet=webvl", "zone=vl", "tag=20")
	want := func(zones, vnets string) {
		t.Helper()
		c.must("PUT", "/cluster/sdn")
		if got := fmt.Sprint(c.must("GET", "/nodes/pve1/sdn/zones"), c.must("GET", "/nodes/pve1/sdn/zones/vl/content")); got != zones+" "+vnets {
			t.Errorf("got %s, want %s %s", got, zones, vnets)
		}
	}
	want("[map[status:error zone:vl]]", "[map[status:error statusmsg:missing vmbr77 vnet:webvl]]")
	c.must("PUT", "/cluster/sdn/zones/vl", "bridge=vmbr0")
	want("[map[status:available zone:vl]]", "[map[status:available statusmsg:<nil> vnet:webvl]]")
}
