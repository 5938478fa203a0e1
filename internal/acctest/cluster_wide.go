package acctest

import (
	"context"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
)

// WithFirewall replaces t.Parallel and [New] in a test that changes the firewall of the cluster or of a node.
// The test is skipped unless these are unused, and they are put back afterwards.
func WithFirewall(t *testing.T) *Target {
	t.Helper()
	target := clusterWide(t)
	const cluster = "/cluster/firewall"
	scopes := []string{cluster}
	for _, node := range target.Nodes(t) {
		scopes = append(scopes, "/nodes/"+node+"/firewall")
	}
	target.needEmpty(t, nil, cluster+"/groups", cluster+"/ipset", cluster+"/aliases")
	options := map[string]map[string]scalar{}
	for _, scope := range scopes {
		target.needEmpty(t, nil, scope+"/rules")
		options[scope] = target.firewallOptions(t, scope)
	}
	if enable := options[cluster]["enable"]; enable != "" && enable != "0" {
		t.Skip("needs a cluster whose firewall is off")
	}

	t.Cleanup(func() {
		for _, scope := range scopes { // The firewall is off before it loses the rules that let the test in.
			target.restoreFirewallOptions(t, scope, options[scope])
			target.removeRules(t, scope+"/rules")
		}
		for _, group := range target.listed(t, cluster+"/groups", "group", nil) {
			target.removeRules(t, cluster+"/groups/"+group)
			target.remove(t, cluster+"/groups/"+group, nil)
		}
		for _, set := range target.listed(t, cluster+"/ipset", "name", nil) {
			target.remove(t, cluster+"/ipset/"+set, byhand.Params{"force": 1})
		}
	})

	return target
}

func (target *Target) firewallOptions(t *testing.T, scope string) (options map[string]scalar) {
	t.Helper()
	Must(t, target.Hand.Call(context.Background(), http.MethodGet, scope+"/options", nil, &options))
	delete(options, "digest")

	return options
}

func (target *Target) restoreFirewallOptions(t *testing.T, scope string, before map[string]scalar) {
	t.Helper()
	now := target.firewallOptions(t, scope)
	if maps.Equal(now, before) {
		return
	}
	params := byhand.Params{}
	for name, value := range before {
		params[name] = value
		delete(now, name)
	}
	if len(now) > 0 {
		params["delete"] = strings.Join(slices.Sorted(maps.Keys(now)), ",")
	}
	target.call(t, http.MethodPut, scope+"/options", params)
}

func (target *Target) removeRules(t *testing.T, list string) {
	t.Helper()
	for range target.listed(t, list, "pos", nil) {
		target.remove(t, list+"/0", nil)
	}
}

// WithSDN replaces t.Parallel and [New] in a test that changes zones, VNets or subnets, or applies the SDN.
// The test is skipped unless the SDN is unused, and it is emptied afterwards.
func WithSDN(t *testing.T) *Target {
	t.Helper()
	target := clusterWide(t)
	const zones, vnets = "/cluster/sdn/zones", "/cluster/sdn/vnets"
	target.needEmpty(t, byhand.Params{"pending": 1}, zones, "/cluster/sdn/controllers")
	if !strings.HasPrefix(target.Release(t), "8.") {
		target.needEmpty(t, byhand.Params{"pending": 1}, "/cluster/sdn/fabrics/fabric")
	}

	t.Cleanup(func() {
		for _, vnet := range target.listed(t, vnets, "vnet", nil) {
			subnets := vnets + "/" + vnet + "/subnets"
			for _, subnet := range target.listed(t, subnets, "subnet", nil) {
				target.remove(t, subnets+"/"+subnet, nil)
			}
			target.remove(t, vnets+"/"+vnet, nil)
		}
		for _, zone := range target.listed(t, zones, "zone", nil) {
			target.remove(t, zones+"/"+zone, nil)
		}
		if len(target.listed(t, zones, "zone", byhand.Params{"running": 1})) > 0 {
			Must(t, target.Hand.Task(context.Background(), http.MethodPut, "/cluster/sdn", nil))
		}
	})

	return target
}

// clusterWide makes a test parallel only on the lab. On a real node no other test then runs beside it, if
// its parent is not parallel either, because `make real` runs one package at a time.
func clusterWide(t *testing.T) *Target {
	t.Helper()
	if !onRealNode() {
		t.Parallel()
	} else if os.Getenv("PROXMOX_TEST_CLUSTER_WIDE") != "1" {
		t.Skip("changes the firewall or the SDN of the whole cluster: allow it with PROXMOX_TEST_CLUSTER_WIDE=1")
	}

	return New(t)
}

// needEmpty skips the test if a list has entries, which the clean-up would delete.
func (target *Target) needEmpty(t *testing.T, params byhand.Params, lists ...string) {
	t.Helper()
	for _, list := range lists {
		var entries []struct{}
		Must(t, target.Hand.List(t.Context(), list, params, &entries))
		if len(entries) > 0 {
			t.Skipf("needs a cluster in which %s is empty", list)
		}
	}
}
