package firewall_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestNamesAreAddedToAnEnabledFirewall(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	config := of(20000, object{"options": object{"enabled": true}})
	wall := applied(t, lab, config)
	for attribute, value := range map[string]object{"ip_sets": {"admins": []any{"10.0.0.1", nil}}, "aliases": {"lan": "10.0.0.0/8"}} {
		config[attribute] = value
		apply(t, wall, config)
		wantEmpty(t, lab, wall, config)
	}
}

func TestAliasIsDeletedAfterTheSetOfItsName(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	empty := contentOf(t, lab, clusterFirewall)
	config := ofCluster(object{"ip_sets": object{"lan": []any{"lan"}}, "aliases": object{"lan": "10.0.0.0/8"}})
	config["comments"] = object{"+lan": "leaves with its set"}
	apply(t, applied(t, lab, config), nil)
	if left := contentOf(t, lab, clusterFirewall); left != empty {
		t.Errorf("the destroy has left %s", left)
	}
}

func TestSourceFilterInUseStaysInSpoofProtection(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	sources := object{"net0": []any{"10.0.0.1/32"}}
	wall := applied(t, lab, of(20000, object{"spoof_protection": sources}))
	byHand(t, lab.Hand, http.MethodPost, at(20000)+"/rules", byhand.Params{"type": "in", "action": "DROP", "source": "+ipfilter-net0"})
	wall.Apply(t, of(20000, object{"spoof_protection": object{"net0": nil}})).Single(t, "ipfilter-net0 of vm/20000 was not deleted")
	for range 2 {
		wall.Refresh(t)
		wall.State.Want(t, object{"spoof_protection": object{"net0": []any{"10.0.0.1"}}, "ip_sets": nil})
	}
}

func TestEmptySetInUseStaysInTheState(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	sets := object{"blocked": []any{}}
	wall := applied(t, lab, ofCluster(object{"ip_sets": sets}))
	applied(t, lab, ofCluster(object{"rules": []any{drops("+blocked")}}))
	wall.Apply(t, ofCluster(nil)).Single(t, "blocked of cluster was not deleted")
	wall.Refresh(t)
	wall.State.Want(t, object{"ip_sets": sets, "rules": nil})
}

func TestUnknownMembersAndRules(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	wall := applied(t, lab, ofCluster(object{"ip_sets": object{"admins": []any{"10.0.0.1", "10.0.0.2"}}}))
	config := func(address any) object {
		return ofCluster(object{
			"ip_sets": object{"admins": []any{"10.0.0.1", address}, "fresh": []any{address}},
			"rules":   []any{port("22", object{"source": address})},
		})
	}
	step := protocol.Step{Early: config(protocol.Unknown), Config: config("10.0.0.2")}
	if said := wall.Run(t, step).Diagnostics(); len(said) != 0 {
		t.Error(said)
	}
	wall.WantSettled(t, step)
}

// A node's status is unknown after a boot, and five minutes after pvestatd's last report.
func TestSetIsDeletedWhilePvestatdIsDown(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLabOf(t, pvelab.Options{Nodes: []string{"pve1"}}, provider.New("test")(), "full", object{})
	wall := applied(t, lab, ofCluster(object{"ip_sets": object{"blocked": []any{}}}))
	lab.Faults().DelayStatd(true)
	protocol.Must(t, lab.Faults().NodeOffline("pve1"))
	protocol.Must(t, lab.Faults().NodeOnline("pve1"))
	if found := wall.Apply(t, ofCluster(nil)); len(found) != 0 {
		t.Error(found)
	}
}
