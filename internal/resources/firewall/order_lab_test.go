package firewall_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/traffic"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox"
)

// scope is a kind of firewall, with what Proxmox VE lets it have.
type scope struct {
	config object
	// path is that of the firewall in the API.
	path    string
	prepare func(*testing.T, *protocol.Lab)
	// direction is the one that the scope's rules have in place of "in".
	direction                    string
	isGuest, hasPolicy, hasNames bool
	isGroup, isEnabledByDefault  bool
	filters                      []filter
}

// filter is an option that decides about some packets in addition to the rules.
type filter struct {
	attribute, key            string
	blocksIf, blocksByDefault bool
}

var guestFilters = []filter{{"mac_filter", "macfilter", true, true}, {"ip_filter", "ipfilter", true, false}, {"radv", "radv", false, true}}

var scopes = map[string]scope{
	"cluster": {
		config: shares(object{"cluster": true}, object{"accept_lockout_risk": true}), path: "/cluster/firewall",
		direction: "in", hasPolicy: true, hasNames: true, filters: []filter{{"ebtables", "ebtables", true, true}},
	},
	"node": {
		config: shares(object{"node": "pve2"}, object{"accept_lockout_risk": true}), path: "/nodes/pve2/firewall", direction: "in", isEnabledByDefault: true,
		filters: []filter{
			{"no_smurfs", "nosmurfs", true, true},
			{"tcp_flags", "tcpflags", true, false},
			{"synflood_protection", "protection_synflood", true, false},
			{"conntrack_allow_invalid", "nf_conntrack_allow_invalid", false, true},
		},
	},
	"security group": {
		config: shares(object{"security_group": "web"}, nil), path: "/cluster/firewall/groups/web", direction: "in", isGroup: true, isEnabledByDefault: true,
	},
	"VNet": {
		config: shares(object{"vnet": "web"}, nil), path: vnetFirewall, direction: "forward", hasPolicy: true,
		prepare: func(t *testing.T, lab *protocol.Lab) {
			objecttest.Call{Method: http.MethodPost, Path: "/cluster/sdn/zones", Params: byhand.Params{"zone": "lab", "type": "simple"}}.Send(t, lab)
			objecttest.Call{Method: http.MethodPost, Path: "/cluster/sdn/vnets", Params: byhand.Params{"vnet": "web", "zone": "lab"}}.Send(t, lab)
			applySDN.Send(t, lab)
		},
	},
	"VM": {
		config: of(20000, nil), path: at(20000), direction: "in", isGuest: true, hasPolicy: true, hasNames: true, filters: guestFilters,
		prepare: func(t *testing.T, lab *protocol.Lab) { createManagedVM(t, lab, 20000, filtered) },
	},
	"container": {
		config: object{"scope": object{"container": 20000}}, path: "/nodes/pve1/lxc/20000/firewall",
		direction: "in", isGuest: true, hasPolicy: true, hasNames: true, filters: guestFilters,
		prepare: func(t *testing.T, lab *protocol.Lab) {
			protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
				"vmid": 20000, "ostemplate": "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst", "rootfs": "local-lvm:1", "unprivileged": 1,
				"net0": "name=eth0,bridge=vmbr0,firewall=1", "description": "terraform-proxmox-uid=" + uidOf(20000) + "/20000",
			}))
		},
	},
}

// settings are a firewall's configuration in a form that fits several scopes.
type settings struct {
	// rules are written as for [traffic.Rule].
	rules      []string
	isDisabled bool
	// policy is the action for incoming traffic that no rule matches. It defaults to DROP.
	policy                 string
	options, sets, aliases object
	// sources are the addresses of net0 in spoof_protection.
	sources []any
}

func (s scope) supports(c settings) bool {
	return (s.hasPolicy || c.policy == "") && (s.hasNames || c.sets == nil && c.aliases == nil) && (s.isGuest || c.sources == nil) && (!s.isGroup || !c.isDisabled)
}

func (s scope) configure(c settings) object {
	config, options, rules := maps.Clone(s.config), object{}, []any{}
	for _, text := range c.rules {
		parsed := traffic.Rule(text)
		rule := object{"direction": strings.Replace(parsed.Type, "in", s.direction, 1), "action": parsed.Action, "enabled": parsed.Enabled}
		for name, value := range map[string]string{"protocol": parsed.Protocol, "destination_port": parsed.DestinationPort, "source": parsed.Source} {
			if value != "" {
				rule[name] = value
			}
		}
		rules = append(rules, rule)
	}
	config["rules"] = rules
	maps.Copy(options, c.options)
	if c.isDisabled == s.isEnabledByDefault {
		options["enabled"] = !c.isDisabled
	}
	if s.hasPolicy {
		options["policy_"+s.direction] = cmp.Or(c.policy, "DROP")
	}
	for name, value := range map[string]object{"options": options, "ip_sets": c.sets, "aliases": c.aliases} {
		if len(value) > 0 {
			config[name] = value
		}
	}
	if c.sources != nil {
		config["spoof_protection"] = object{"net0": c.sources}
	}
	return config
}

// watched is a firewall resource whose lab is read after each write.
type watched struct {
	scope
	lab      *protocol.Lab
	resource *protocol.Resource
	// afterWrite is nil between updates.
	afterWrite func(call string)
}

// RoundTrip carries the provider's requests to the lab.
func (w *watched) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := w.lab.Shortcut().RoundTrip(req)
	if req.Method != http.MethodGet && w.afterWrite != nil {
		w.afterWrite(req.Method + " " + req.URL.Path)
	}
	return resp, err
}

// eachScope runs a test for the firewall of each scope, in a lab of its own.
func eachScope(t *testing.T, test func(*testing.T, *watched)) {
	t.Helper()
	for name, s := range scopes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := provider.New("test")()
			w := &watched{scope: s, lab: protocol.NewLab(t, p, "full", object{"vmid_range": object{"first": 20000, "last": 20099}})}
			if s.prepare != nil {
				s.prepare(t, w.lab)
			}
			p.(interface{ SetTransport(http.RoundTripper) }).SetTransport(w)
			w.lab.Restart(t)
			w.resource = w.lab.Manage(t, "proxmox_firewall")
			test(t, w)
		})
	}
}

func (w *watched) apply(t *testing.T, c settings) {
	t.Helper()
	if failed := w.resource.Apply(t, w.configure(c)).Errors(); len(failed) != 0 {
		t.Fatalf("%+v: %s", c, failed)
	}
}

// moment is the lab's firewall after a call.
type moment struct {
	traffic.Firewall
	call string
	// blocking has the attributes of the filters that block their packets.
	blocking []string
}

// update applies the settings, and returns the firewall before the first write and after each.
func (w *watched) update(t *testing.T, c settings) []moment {
	t.Helper()
	moments := []moment{w.read(t, "")}
	w.afterWrite = func(call string) { moments = append(moments, w.read(t, call)) }
	w.apply(t, c)
	w.afterWrite = nil
	return moments
}

// entry is a rule, an IP set, a member or an alias as PVE lists it.
type entry struct {
	Type, Action, Proto, Dport, Source, Name, CIDR string
	Enable, NoMatch                                int
}

// get may run on the provider's goroutine, so it does not end the test.
func (w *watched) get(t *testing.T, below string, out any) {
	data, err := w.lab.Do(http.MethodGet, w.path+below, nil)
	if err != nil {
		t.Error(err)
	}
	encoded, err := json.Marshal(data)
	if err = cmp.Or(err, json.Unmarshal(encoded, out)); err != nil {
		t.Error(err)
	}
}

func (w *watched) list(t *testing.T, below string) (entries []entry) {
	w.get(t, below, &entries)
	return entries
}

// read does not use the provider's client or its defaults, which would share their mistakes with the update.
func (w *watched) read(t *testing.T, call string) moment {
	m := moment{
		call: call,
		Sets: map[string]map[string]bool{}, Filters: map[string]map[string]bool{}, Aliases: map[string]string{},
	}
	rules, options := "", map[string]any{}
	if !w.isGroup {
		rules = "/rules"
		w.get(t, "/options", &options)
	}
	for _, r := range w.list(t, rules) {
		m.Rules = append(m.Rules, proxmox.FirewallRule{
			Type: strings.Replace(r.Type, w.direction, "in", 1), Action: r.Action, Enabled: r.Enable == 1, Protocol: r.Proto, DestinationPort: r.Dport, Source: r.Source,
		})
	}
	isSetTo := func(key string, value, byDefault bool) bool {
		if options[key] == nil {
			return byDefault
		}
		return (fmt.Sprint(options[key]) != "0") == value
	}
	m.Off = !isSetTo("enable", true, w.isEnabledByDefault)
	policy, _ := options["policy_"+w.direction].(string)
	m.Policy = map[string]string{"in": policy, "out": "ACCEPT"}
	for _, f := range w.filters {
		if !m.Off && isSetTo(f.key, f.blocksIf, f.blocksByDefault) {
			m.blocking = append(m.blocking, f.attribute)
		}
	}
	if !w.hasNames {
		return m
	}
	for _, alias := range w.list(t, "/aliases") {
		m.Aliases[alias.Name] = alias.CIDR
	}
	for _, set := range w.list(t, "/ipset") {
		m.Sets[set.Name] = map[string]bool{}
		for _, member := range w.list(t, "/ipset/"+set.Name) {
			m.Sets[set.Name][member.CIDR] = member.NoMatch == 1
		}
		if slot, isFilter := strings.CutPrefix(set.Name, "ipfilter-"); isFilter {
			m.Filters[slot] = m.Sets[set.Name]
		}
	}
	return m
}

// probe is a packet, and the circumstances in which it arrives.
type probe struct {
	traffic.Packet
	// filter is the attribute of the filter that applies to the packet, or "".
	filter string
	// otherwise is what the rules after those of a node or a security group do with the packet.
	otherwise string
}

func (s scope) probes() (all []probe) {
	for _, packet := range traffic.Packets("10.0.0.5", "10.0.7.5", "10.9.0.5") {
		if packet.Interface != "net0" || packet.Protocol != "tcp" {
			continue
		}
		for _, f := range append([]filter{{}}, s.filters...) {
			all = append(all, probe{packet, f.attribute, "DROP"})
			if !s.hasPolicy {
				all = append(all, probe{packet, f.attribute, "ACCEPT"})
			}
		}
	}
	return all
}

func (m moment) allows(p probe) bool {
	m.Policy = map[string]string{p.Direction: cmp.Or(m.Policy[p.Direction], p.otherwise)}
	return !slices.Contains(m.blocking, p.filter) && m.Allows(p.Packet)
}
