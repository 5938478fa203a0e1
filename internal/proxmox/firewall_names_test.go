package proxmox_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

var (
	clusterFirewall = proxmox.FirewallScope{Kind: proxmox.FirewallCluster}
	office          = proxmox.AliasName("office", proxmox.NameOfCluster)
	spare           = proxmox.AliasName("spare", proxmox.NameOfCluster)
	admins          = proxmox.SetName("admins", proxmox.NameOfCluster)
	web             = proxmox.GroupName("web")
)

// withNames returns a cluster with the four names above, and firewalls that refer to all but spare.
// VMs 501 and 502 have their own alias office.
func withNames(t *testing.T, version string) cluster {
	t.Helper()
	c := newCluster(t, version)
	accept := func(path, source string) {
		c.post(t, path, byhand.Params{"type": "in", "action": "ACCEPT", "source": source})
	}
	for _, alias := range []string{"office", "spare"} {
		c.post(t, "/cluster/firewall/aliases", byhand.Params{"name": alias, "cidr": "192.0.2.0/24"})
	}
	c.post(t, "/cluster/firewall/ipset", byhand.Params{"name": "admins"})
	c.post(t, "/cluster/firewall/ipset/admins", byhand.Params{"cidr": "dc/office"})
	c.post(t, "/cluster/firewall/groups", byhand.Params{"group": "web"})
	accept("/cluster/firewall/groups/web", "+dc/admins")
	c.post(t, "/nodes/pve2/firewall/rules", byhand.Params{"type": "group", "action": "web"})
	for vmid, source := range map[int]string{500: "Office", 501: "office", 502: "guest/office"} {
		pvetest.NoError(t, c.hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{}))
		if vmid != 500 {
			c.post(t, pvetest.VMPath("pve1", vmid)+"/firewall/aliases", byhand.Params{"name": "office", "cidr": "198.51.100.0/24"})
		}
		accept(pvetest.VMPath("pve1", vmid)+"/firewall/rules", source)
	}
	return c
}

// TestFirewallNameReferences finds the firewalls whose rules depend on a name.
func TestFirewallNameReferences(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		c := withNames(t, version)
		found, err := c.Firewall.ReferencedBy(t.Context(), clusterFirewall, []proxmox.FirewallName{office, spare, admins, web})
		const want = "map[the alias office:[cluster vm/500] the security group web:[node/pve2] the IP set admins:[security_group/web]]"
		if err != nil || fmt.Sprint(found) != want {
			t.Errorf("found %v, %v", found, err)
		}

		// Without its own alias, the rule of VM 501 would refer to the cluster's.
		own := proxmox.AliasName("office", proxmox.NameOfGuest)
		for vmid, want := range map[int][]string{501: nil, 502: {"vm/502"}} {
			found, err := c.Firewall.ReferencedBy(t.Context(), proxmox.FirewallScope{Kind: proxmox.FirewallVM, Node: "pve1", VMID: vmid}, []proxmox.FirewallName{own})
			if err != nil || !slices.Equal(found[own], want) {
				t.Errorf("of %d: found %v, %v", vmid, found, err)
			}
		}
	})
}

// TestUnreadableFirewallCountsAsReference checks that a name never counts as unused while a firewall cannot be read.
func TestUnreadableFirewallCountsAsReference(t *testing.T) {
	t.Parallel()
	names := []proxmox.FirewallName{spare, office}
	for path, who := range map[string]string{
		"/nodes/pve2/firewall/rules":     "node/pve2",
		"/cluster/firewall/ipset":        "cluster",
		"/cluster/firewall/ipset/admins": "cluster",
		".*/qemu/500/firewall/refs":      "vm/500",
	} {
		c := withNames(t, "9.2") // A client would share its earlier scan.
		allow := c.forbid(t, path)
		found, err := c.Firewall.ReferencedBy(t.Context(), clusterFirewall, names)
		allow()
		if err != nil || len(found[spare]) != 1 || !strings.HasPrefix(found[spare][0], "possibly "+who+",") {
			t.Errorf("without %s: found %v, %v", path, found, err)
		}
	}
	for _, list := range []string{"/cluster/firewall/groups", "/cluster/resources"} {
		c := withNames(t, "9.2")
		allow := c.forbid(t, list)
		found, err := c.Firewall.ReferencedBy(t.Context(), clusterFirewall, names)
		if allow(); !apierrors.IsPermission(err) {
			t.Errorf("without %s: found %v, %v", list, found, err)
		}
	}
}

// TestNodeUsesClusterFirewallNames checks that a node has no names of its own, and can use the cluster's.
func TestNodeUsesClusterFirewallNames(t *testing.T) {
	t.Parallel()
	names, err := withNames(t, "9.2").Firewall.Names(t.Context(), proxmox.FirewallScope{Kind: proxmox.FirewallNode, Node: "pve1"})
	pvetest.NoError(t, err)
	for text, want := range map[string]bool{"office": true, "+dc/admins": true, "+office": false, "guest/office": false, "192.0.2.1": false} {
		if name, ok := proxmox.ParseFirewallName(text); (ok && proxmox.IndexNames(names).Has(name)) != want {
			t.Errorf("%s among %v: want %t", text, names, want)
		}
	}
}
