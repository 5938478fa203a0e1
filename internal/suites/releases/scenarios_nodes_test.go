package releases

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

const nodeNetwork = "/nodes/pve1/network"

func createNetwork(t *testing.T, s *stage) {
	s.byHand(t, http.MethodPost, nodeNetwork, "iface=eno2&type=eth")
	s.byHand(t, http.MethodPost, nodeNetwork, "iface=eno3&type=eth")
	s.byHand(t, http.MethodPut, nodeNetwork, "")
	s.apply(t)
}

// editNetwork changes the bond and exchanges the VLAN in one reload, which leaves the node's other interfaces alone.
func editNetwork(t *testing.T, s *stage) {
	const bridge = "vmbr5 bridge bond0 Guests active"
	acctest.EmptyPlan(t, s.workspace)
	others := wantInterfaces(t, s, "bond0 bond eno2 eno3 802.3ad active", bridge, "vmbr5.30 vlan 10.30.0.11/24 active")
	reloads := func() int { return len(read[[]struct{}](t, s.Target, "/nodes/pve1/tasks?typefilter=srvreload")) }
	earlier := reloads()

	s.set(t, "mode", "active-backup")
	s.set(t, "vlan", "40")
	acctest.OutputContains(t, s.apply(t), "0 added, 1 changed, 0 destroyed")
	left := wantInterfaces(t, s, "bond0 bond eno2 eno3 active-backup active", bridge, "vmbr5.40 vlan 10.40.0.11/24 active")
	if !slices.Equal(left, others) {
		t.Errorf("the other interfaces are %q, want %q", left, others)
	}
	if count := reloads() - earlier; count != 1 {
		t.Errorf("the network was reloaded %d times, want once", count)
	}
}

// wantInterfaces checks the summaries of the node's interfaces, and returns those of the interfaces that it does not name.
func wantInterfaces(t *testing.T, s *stage, want ...string) (others []string) {
	t.Helper()

	type nodeInterface struct {
		Iface, Type, Slaves, CIDR, Comments string
		Mode                                string `json:"bond_mode"`
		Ports                               string `json:"bridge_ports"`
		Active                              int
	}
	var all []string
	for _, each := range read[[]nodeInterface](t, s.Target, nodeNetwork) {
		summary := fmt.Sprintln(each.Iface, each.Type, each.Slaves, each.Mode, each.Ports, each.CIDR, each.Comments, strings.Repeat("active", each.Active))
		all = append(all, acctest.Unwrap(summary))
	}
	slices.Sort(all)
	others = slices.DeleteFunc(slices.Clone(all), func(each string) bool { return slices.Contains(want, each) })
	if len(all)-len(others) != len(want) {
		t.Fatalf("the node has the interfaces %q, want %q among them", all, want)
	}
	return others
}

// destroyCephFS checks that the destroy removes the file system with its pools and servers, and no other pool.
func destroyCephFS(t *testing.T, s *stage) {
	names := func(list string) (all []string) {
		type entry struct {
			Name string
			Pool string `json:"pool_name"`
		}
		for _, each := range read[[]entry](t, s.Target, "/nodes/pve1/ceph/"+list) {
			all = append(all, list+"/"+each.Name+each.Pool)
		}
		return all
	}
	objects := func() []string {
		return slices.Sorted(slices.Values(slices.Concat(names("fs"), names("mds"), names("pool"))))
	}
	own, before := []string{"fs/files", "mds/pve1", "mds/pve2", "pool/files_data", "pool/files_metadata"}, objects()
	others := slices.DeleteFunc(slices.Clone(before), func(each string) bool { return slices.Contains(own, each) })
	if len(before)-len(others) != len(own) {
		t.Fatalf("Ceph has %v, want %v among them", before, own)
	}
	acctest.EmptyPlan(t, s.workspace)

	acctest.OutputContains(t, acctest.MustRun(t, s.workspace, "destroy", "-auto-approve"), "3 destroyed")
	if left := objects(); !slices.Equal(left, others) {
		t.Errorf("Ceph has %v, want %v", left, others)
	}
	s.set(t, "exists", "false")
}
