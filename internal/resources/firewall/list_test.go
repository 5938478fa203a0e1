package firewall_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// withFirewalls returns a lab that has firewalls with rules, with options and with neither.
func withFirewalls(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := withPendingVNet(t)
	applySDN.Send(t, lab)
	container := scopes["container"]
	container.prepare(t, lab)
	createManagedVM(t, lab, 20001, filtered)
	createManagedVM(t, lab, 20002, filtered)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 20003, byhand.Params{"name": "unmanaged"}))
	for _, path := range []string{at(20001), at(20003), clusterFirewall} {
		byHand(t, lab.Hand, http.MethodPost, path+"/rules", byhand.Params{"type": "in", "action": "DROP"})
	}
	for _, path := range []string{container.path, vnetFirewall, "/nodes/pve3/firewall"} {
		byHand(t, lab.Hand, http.MethodPut, path+"/options", byhand.Params{"enable": 1})
	}
	byHand(t, lab.Hand, http.MethodPost, clusterFirewall+"/groups", byhand.Params{"group": "empty"})
	return lab
}

func TestListHasTheFirewallsWithContent(t *testing.T) {
	t.Parallel()
	lab := withFirewalls(t)
	for foreign, want := range map[bool][]string{
		false: {"container/20000", "vm/20001"},
		true:  {"cluster", "container/20000", "node/pve3", "security_group/empty", "vm/20001", "vnet/web"},
	} {
		found, said := lab.List(t, "proxmox_firewall", object{"foreign": foreign}, 0, false)
		var ids []string
		for _, each := range found {
			ids = append(ids, fmt.Sprint(each.Identity["id"]))
			imported, said := lab.Import(t, "proxmox_firewall", "", each.Identity)
			if len(said) != 0 {
				t.Fatalf("%v cannot be imported: %s", each.Identity, said)
			}
			imported.Identity(t).Want(t, each.Identity)
		}
		if len(said) != 0 || !slices.Equal(sorted(ids), want) {
			t.Errorf("foreign = %t lists %v, want %v: %s", foreign, ids, want, said)
		}
	}
}

func TestListReportsWhatItCannotRead(t *testing.T) {
	t.Parallel()
	lab := withFirewalls(t)
	for _, path := range []string{
		"/cluster/resources", "/nodes", "/cluster/sdn/vnets", clusterFirewall + "/groups", at(20001) + "/rules", vnetFirewall + "/options",
	} {
		lab.NextRun(t)
		fault := failing(http.MethodGet, path)
		fault.Times = -1
		removeFault := lab.InjectFault(t, fault)
		_, said := lab.List(t, "proxmox_firewall", object{"foreign": true}, 0, false)
		said.Single(t, "list firewalls", outOfOrder)
		removeFault()
	}
}

func TestImportByIdentityRejectsAnotherGuest(t *testing.T) {
	t.Parallel()
	lab := withFirewalls(t)
	for id, want := range map[string]string{
		"vm/20002": "its ownership marker has the uid " + uidOf(20002),
		"vm/20003": "not managed by this provider",
		"vm/20004": "does not exist",
	} {
		_, said := lab.Import(t, "proxmox_firewall", "", object{"id": id, "uid": uidOf(20001)})
		said.Errors().Single(t, fmt.Sprintf("import %q", id), want)
	}
}
