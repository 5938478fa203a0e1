package seediso_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestSeedGetsTheNameServerOfItsOwnNode covers a seed of its own and that of a VM, whose template is on the default node.
func TestSeedGetsTheNameServerOfItsOwnNode(t *testing.T) {
	t.Parallel()

	type o = protocol.Object
	lab, servers := newLab(t), map[string]string{"pve1": "10.0.1.53", "pve2": "10.0.2.53", "pve3": "10.0.3.53"}
	for node, server := range servers {
		_, err := lab.Do(http.MethodPut, "/nodes/"+node+"/dns", map[string]string{"search": "node.test", "dns1": server})
		protocol.Must(t, err)
	}
	wantServerOf := func(node, volid string) {
		t.Helper()
		if image, err := lab.ReadVolume(node, volid); !strings.Contains(string(image), servers[node]) {
			t.Errorf("the seed %q on %s lacks the name server %s (%v)", volid, node, servers[node], err)
		}
	}
	for i, node := range []string{"pve1", "pve2"} {
		lan := o{"mac_address": fmt.Sprint("BC:24:11:00:00:0", i), "ipv4": o{"address": fmt.Sprintf("10.0.0.1%d/24", i), "gateway": "10.0.0.1"}}
		wantServerOf(node, apply(t, lab.Manage(t, "proxmox_seed_iso"), wanted(node, o{"node": node, "interfaces": o{"lan": lan}})))
	}
	vm := lab.Manage(t, "proxmox_vm")
	if failed := vm.Apply(t, o{
		"name": "web", "node": "pve3", "template": 9000, "power": "stopped", "network": o{"net0": o{"bridge": "vmbr0"}},
		"seed": o{"storage": "seeds", "interfaces": o{"net0": o{"ipv4": o{"address": "10.0.0.20/24", "gateway": "10.0.0.1"}}}},
	}).Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	var attached string
	for _, device := range vm.State.At(t, "devices") {
		if volid, _, _ := strings.Cut(fmt.Sprint(device), ","); strings.HasSuffix(volid, ".iso") {
			attached = volid
		}
	}
	wantServerOf("pve3", attached)
}
