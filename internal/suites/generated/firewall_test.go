package generated_test

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

var firewallTexts = textsOf(`
	action: ACCEPT DROP REJECT web
	source dest: 10.0.0.1 10.0.0.0/8 10.0.0.5/24 10.0.0.1-10.0.0.9 10.0.0.1,10.0.0.2 2001:DB8::1 ::/0 office dc/Office guest/office +office +dc/office +Office
	sport dport: 22 0 ssh 80,443 8000:8080 ssh,1:2 echo-request
	proto: tcp udp TCP 6 17 icmp ipv6-icmp icmpv6 1 gre
	icmp-type: echo-request any 8
	macro: SSH ssh Ping Web
	iface: net0 net31 vmbr0 eth0.5 eth0:1
	name: office Office a-1 ipfilter-net0 management
	cidr: 10.0.0.1 10.0.0.1/32 10.0.0.5/24 10.1.0.0/16 2001:DB8::1 2001:db8::/32 0.0.0.0/0 office dc/office
	rate: 1/second 10/day
	nf_conntrack_helpers: ftp ftp,sip
`)

// add creates a random entry of a list. It returns the parameters, or nil if the lab accepts none.
func add(lab *protocol.Lab, g *generator, path string) map[string]string {
	for range 30 {
		params := map[string]string{}
		for _, name := range slices.Sorted(maps.Keys(g.parameters)) {
			if d := g.parameters[name]; d.Optional != "1" || g.IntN(4) == 0 {
				params[name] = g.value(name, d)
			}
		}
		if _, err := lab.Do(http.MethodPost, path, params); err == nil {
			return params
		}
	}
	return nil
}

func TestFirewalls(t *testing.T) {
	t.Parallel()
	const all = "/options /aliases /ipset /ipset/{name} /rules"
	filled := strings.NewReplacer("{node}", "pve1", "qemu/{vmid}", "qemu/20000", "lxc/{vmid}", "lxc/20001", "{vnet}", "web", "{group}", "web", "{name}", "office")
	for id, scope := range map[string]struct{ base, parts string }{
		"cluster":            {"/cluster/firewall", all},
		"vm/20000":           {"/nodes/{node}/qemu/{vmid}/firewall", all},
		"container/20001":    {"/nodes/{node}/lxc/{vmid}/firewall", all},
		"node/pve1":          {"/nodes/{node}/firewall", "/options /rules"},
		"vnet/web":           {"/cluster/sdn/vnets/{vnet}/firewall", "/options /rules"},
		"security_group/web": {"/cluster/firewall/groups", "/{group}"},
	} {
		t.Run(id, func(t *testing.T) {
			t.Parallel()
			lab := newFirewallLab(t)
			for part := range strings.FieldsSeq(scope.parts) {
				method, path := http.MethodPost, filled.Replace(scope.base+part)
				if part == "/options" {
					method = http.MethodPut
				}
				g, accepted := newGenerator(t, *seed, method+" "+scope.base+part), 0
				g.own = firewallTexts
				for range *rounds {
					var set map[string]string
					if method == http.MethodPut {
						set = change(lab, g, path, 3)
					} else {
						set = add(lab, g, path)
					}
					accepted += len(set)
					if problem := problemOf(t, lab, "proxmox_firewall", id); problem != "" {
						t.Fatalf("-seed=%d: with %q in %s, %s", *seed, set, part, problem)
					}
				}
				if accepted == 0 {
					t.Errorf("the lab accepts nothing in %s", part)
				}
			}
		})
	}
}

// newFirewallLab has each scope of a firewall, and an IP set where there can be one.
func newFirewallLab(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := newLab(t)
	for _, config := range []string{create(t, lab, "qemu", 20000), create(t, lab, "lxc", 20001), "/cluster/"} {
		objecttest.Post(t, lab, strings.TrimSuffix(config, "config")+"firewall/ipset", byhand.Params{"name": "office"})
	}
	objecttest.After(
		objecttest.Creating("/cluster/firewall/groups", byhand.Params{"group": "web"}),
		objecttest.Creating("/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "simple"}),
		objecttest.Creating("/cluster/sdn/vnets", byhand.Params{"vnet": "web", "zone": "lab"}),
		objecttest.Call{Method: http.MethodPut, Path: "/cluster/sdn"},
	)(t, lab)
	return lab
}
