package firewall_test

import (
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

type object = protocol.Object

// ruled returns a VM firewall with one rule that accepts incoming traffic.
func ruled(rule object) object {
	all := object{"direction": "in", "action": "ACCEPT"}
	maps.Copy(all, rule)
	return object{"rules": []any{all}}
}

// TestInvalidConfigIsRejected checks that values PVE would reject or alter are rejected at their attribute, before
// any API call.
func TestInvalidConfigIsRejected(t *testing.T) {
	t.Parallel()
	server := protocol.New(t, provider.New("test")())
	vm, cluster, group := object{"vm": 20000}, object{"cluster": true}, object{"security_group": "web"}
	for name, test := range map[string]struct {
		scope, config object
		at, says      string
	}{
		"no scope":                        {object{}, nil, "scope", "must set exactly one"},
		"two scopes":                      {object{"vm": 20000, "cluster": true}, nil, "scope", "must set exactly one"},
		"cluster is false":                {object{"cluster": false}, nil, "scope", "must set exactly one"},
		"foreign is false":                {cluster, object{"foreign": false}, "foreign", "must be true"},
		"tagged without a tag":            {vm, object{"ownership": "tagged"}, "tag", "is required with"},
		"tag without tagged":              {vm, object{"tag": "mine"}, "tag", "is only valid with ownership"},
		"a guest's comment":               {vm, object{"comment": "x"}, "comment", "is only valid for security groups"},
		"a comment of two lines":          {group, object{"comment": "two\nlines"}, "comment", "must be one line"},
		"trailing space":                  {group, object{"comment": "one "}, "comment", "trailing whitespace"},
		"node option on a guest":          {vm, object{"options": object{"conntrack_max": 40000}}, "options.conntrack_max", "is only valid for nodes"},
		"comment on unknown name":         {vm, object{"comments": object{"office": "ours"}}, "comments.office", "does not match an alias"},
		"spoof_protection on the cluster": {cluster, object{"foreign": true, "spoof_protection": object{"net0": []any{"10.0.0.1"}}}, "spoof_protection", "is only valid for guests"},
		"sets of a group":                 {group, object{"foreign": true, "ip_sets": object{"a1": []any{}}}, "ip_sets", "are only valid for guests and the cluster"},
		"a set of one letter":             {vm, object{"ip_sets": object{"a": []any{}}}, "ip_sets.a", "use 2 to 64"},
		"an alias of one letter":          {vm, object{"aliases": object{"a": "10.0.0.1"}}, "aliases.a", "use two or more"},
		"a set in capitals":               {vm, object{"ip_sets": object{"Big": []any{}}}, "ip_sets.Big", "is not a valid IP set name"},
		"reserved set name":               {vm, object{"ip_sets": object{"ipfilter-net0": []any{}}}, "ip_sets.ipfilter-net0", "is managed by spoof_protection"},
		"invalid set member":              {vm, object{"ip_sets": object{"a1": []any{"10.0.0.300"}}}, "ip_sets.a1", "neither an address nor a network"},
		"all addresses in a set":          {vm, object{"ip_sets": object{"a1": []any{"0.0.0.0/0"}}}, "ip_sets.a1", "a network of all addresses"},
		"spoof_protection, invalid slot":  {vm, object{"spoof_protection": object{"eth0": []any{"10.0.0.1"}}}, "spoof_protection.eth0", "is not the slot"},
		"alias with leading digit":        {vm, object{"aliases": object{"1a": "10.0.0.1"}}, "aliases.1a", "is not a valid alias name"},
		"aliases differ in case":          {vm, object{"aliases": object{"a1": "10.0.0.1", "A1": "10.0.0.1"}}, "aliases", "more than once: PVE ignores the case"},
		"member and exception":            {vm, object{"ip_sets": object{"a1": []any{"10.0.0.1", "!10.0.0.1/32"}}}, "ip_sets.a1", "both as a member and as an exception"},
		"VMID too low":                    {object{"vm": 1}, nil, "scope.vm", "between"},
		"invalid ownership":               {vm, object{"ownership": "mine"}, "ownership", "one of"},
		"conntrack_max too low":           {object{"node": "pve1"}, object{"foreign": true, "options": object{"conntrack_max": 4}}, "options.conntrack_max", "at least 32768"},
		"invalid policy":                  {vm, object{"options": object{"policy_in": "LOG"}}, "options.policy_in", "one of"},
		"invalid direction":               {vm, ruled(object{"direction": "up"}), "rules.0.direction", "one of"},
		"no direction":                    {vm, ruled(object{"direction": nil}), "rules.0.direction", "is required"},
		"an alias with host bits":         {vm, object{"aliases": object{"a1": "10.0.0.1/8"}}, "aliases.a1", "stores as 10.0.0.0/8"},
		"forward on a guest":              {vm, ruled(object{"direction": "forward"}), "rules.0.direction", "must be in, out or group for a guest"},
		"a group in a group":              {group, ruled(object{"direction": "group", "action": "other"}), "rules.0.direction", "cannot contain another"},
		"interface in a group":            {group, ruled(object{"interface": "net0"}), "rules.0.interface", "cannot be set in the rules of a security group"},
		"interface is not a slot":         {vm, ruled(object{"interface": "eth0"}), "rules.0.interface", "such as net0"},
		"invalid group name":              {vm, ruled(object{"direction": "group", "action": "!"}), "rules.0.action", "must be the name of the security group"},
		"a group with a protocol":         {vm, ruled(object{"direction": "group", "action": "web", "protocol": "tcp"}), "rules.0.direction", "has its own rules"},
		"two-line rule comment":           {vm, ruled(object{"direction": "group", "action": "web", "comment": "a\nb"}), "rules.0.comment", "must be one line"},
		"invalid action":                  {vm, ruled(object{"action": "LOG"}), "rules.0.action", "must be ACCEPT, DROP or REJECT"},
		"forward with REJECT":             {cluster, ruled(object{"direction": "forward", "action": "REJECT"}), "rules.0.action", "cannot be rejected"},
		"a macro of two words":            {vm, ruled(object{"macro": "a b"}), "rules.0.macro", "is not a valid macro name"},
		"port without protocol":           {vm, ruled(object{"destination_port": "22"}), "rules.0.destination_port", "needs a protocol that has ports"},
		"a port too high":                 {vm, ruled(object{"protocol": "tcp", "destination_port": "70000"}), "rules.0.destination_port", `"70000" is not a port`},
		"reversed port range":             {vm, ruled(object{"protocol": "tcp", "source_port": "9:1"}), "rules.0.source_port", "the first port is greater than the last"},
		"too many ports":                  {vm, ruled(object{"protocol": "tcp", "source_port": "1:2,3:4,5:6,7:8,9:10,11:12,13:14,15:16"}), "rules.0.source_port", "more than 15"},
		"ICMP type and port":              {vm, ruled(object{"protocol": "icmp", "icmp_type": "any", "destination_port": "8"}), "rules.0.destination_port", "has ports"},
		"ICMP type with TCP":              {vm, ruled(object{"protocol": "tcp", "icmp_type": "echo-request"}), "rules.0.icmp_type", "needs protocol icmp"},
		"host bits":                       {vm, ruled(object{"source": "10.0.0.5/8"}), "rules.0.source", "the network is 10.0.0.0/8"},
		"a set's name in capitals":        {vm, ruled(object{"source": "+Admins"}), "rules.0.source", "lowercase name"},
		"IPv4 and IPv6 mixed":             {vm, ruled(object{"destination": "10.0.0.1,fd00::1"}), "rules.0.destination", "mixes IPv4 and IPv6"},
		"reversed address range":          {vm, ruled(object{"source": "10.0.0.9-10.0.0.1"}), "rules.0.source", "is not a valid address range"},
		"address range in a list":         {vm, ruled(object{"source": "10.0.0.1-10.0.0.2,10.0.0.9"}), "rules.0.source", "combined with other addresses"},
		"range without a start":           {vm, ruled(object{"source": "-fd00::9"}), "rules.0.source", "is not a valid address range"},
		"range from IPv4 to IPv6":         {vm, ruled(object{"source": "10.0.0.1-fd00::9"}), "rules.0.source", "is not a valid address range"},
		"port range with a hyphen":        {vm, ruled(object{"protocol": "tcp", "source_port": "80-90"}), "rules.0.source_port", "is not a port"},
		"port range without a start":      {vm, ruled(object{"protocol": "tcp", "source_port": ":90"}), "rules.0.source_port", "is not a port"},
		"port range without an end":       {vm, ruled(object{"protocol": "tcp", "source_port": "80:"}), "rules.0.source_port", "is not a port"},
		"a negative port":                 {vm, ruled(object{"protocol": "tcp", "source_port": "-1"}), "rules.0.source_port", "is not a port"},
		"ICMP with a source port":         {vm, ruled(object{"protocol": "icmp", "source_port": "8"}), "rules.0.source_port", "has ports"},
		"two protocols":                   {vm, ruled(object{"protocol": "tcp,udp"}), "rules.0.protocol", "such as tcp"},
		"two interfaces":                  {cluster, ruled(object{"interface": "vmbr0,vmbr1"}), "rules.0.interface", "such as vmbr0"},
		"rate limit without its keys":     {cluster, object{"options": object{"log_rate_limit": "2/second"}}, "options.log_rate_limit", "must be written as"},
		"an alias with a zone":            {vm, object{"aliases": object{"a1": "fe80::1%eth0"}}, "aliases.a1", "neither an address nor a network"},
		"two comments on one member":      {vm, object{"comments": object{"+a1/::1": "x", "+a1/::1/128": "y"}}, "comments.+a1/::1/128", "duplicates another key"},
		"invalid address":                 {vm, ruled(object{"source": "10.0.0.0.0"}), "rules.0.source", "is not an address, a network or a name"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := object{"scope": test.scope}
			maps.Copy(config, test.config)
			plan, diagnostics := server.Manage(t, "proxmox_firewall").Plan(t, config)
			if plan != nil {
				t.Fatal("the plan succeeded, want an error")
			}
			for _, each := range diagnostics {
				if protocol.Path(each) == test.at && strings.Contains(each.Summary+each.Detail, test.says) {
					return
				}
			}
			t.Errorf("no diagnostic at %s contains %q", test.at, test.says)
			for _, each := range diagnostics {
				t.Errorf("at %q: %s: %s", protocol.Path(each), each.Summary, each.Detail)
			}
		})
	}
}

// TestValidConfigIsAccepted checks that every form PVE accepts passes, and that unknown values are skipped.
func TestValidConfigIsAccepted(t *testing.T) {
	t.Parallel()
	server := protocol.New(t, provider.New("test")())
	for name, config := range map[string]object{
		"a guest": {
			"scope":            object{"vm": 20000},
			"options":          object{"enabled": true, "policy_in": "DROP", "mac_filter": true},
			"ip_sets":          object{"admins": []any{"10.0.9.0/24", "!10.0.9.66", "fd00::1", "monitor"}},
			"aliases":          object{"monitor": "10.0.8.1", "lan6": "fd00::/64"},
			"spoof_protection": object{"net0": []any{"10.0.0.11"}},
			"rules": []any{
				object{"direction": "in", "action": "ACCEPT", "protocol": "tcp", "source_port": "1:1024", "destination_port": "ssh,8000:8080,443"},
				object{"direction": "in", "action": "ACCEPT", "protocol": "icmpv6", "icmp_type": "echo-request", "source": "+guest/admins"},
				object{"direction": "in", "action": "ACCEPT", "protocol": "icmp", "destination_port": "echo-request"},
				object{"direction": "in", "action": "ACCEPT", "source": "+sdn/Web1-all"},
				object{"direction": "out", "action": "REJECT", "macro": "SMTP", "destination": "10.0.0.1-10.0.0.9", "interface": "net0"},
				object{"direction": "in", "action": "DROP", "source": "10.0.0.1,10.1.0.0/16", "destination": "monitor"},
				object{"direction": "group", "action": "web", "interface": "net0", "enabled": false, "comment": "all of it"},
			},
		},
		"unknown values": {
			"scope": object{"vm": protocol.Unknown}, "aliases": object{"a1": protocol.Unknown},
			"rules": []any{object{"direction": "in", "action": "ACCEPT", "source": protocol.Unknown, "destination_port": "22"}},
		},
		"unknown scope":                {"scope": protocol.Unknown, "comment": "whose?"},
		"unknown foreign":              {"scope": object{"cluster": true}, "foreign": protocol.Unknown},
		"comment on an unknown alias":  of(20000, object{"aliases": protocol.Unknown, "comments": object{"office": "ours"}}),
		"sets that filter no device":   of(20000, object{"ip_sets": object{"net0": []any{}, "ipfilter-web": []any{}}}),
		"no device in the cluster":     ofCluster(object{"ip_sets": object{"ipfilter-net0": []any{}}}),
		"a rate limit":                 ofCluster(object{"options": object{"log_rate_limit": "enable=1,rate=2/second,burst=5"}}),
		"a group in a VNet":            shares(object{"vnet": "web"}, ruled(object{"direction": "group", "action": "web"})),
		"open rule, unknown options":   of(20000, object{"options": protocol.Unknown, "rules": []any{allow(nil)}}),
		"open rule, unknown direction": of(20000, ruled(object{"direction": protocol.Unknown})),
		"a node may send anything":     shares(object{"node": "pve1"}, ruled(object{"direction": "out"})),
		"a node": {
			"scope": object{"node": "pve1"}, "foreign": true, "options": object{"conntrack_max": 40000},
			"rules": []any{object{"direction": "forward", "action": "DROP", "interface": "vmbr0"}},
		},
	} {
		if plan, diagnostics := server.Manage(t, "proxmox_firewall").Plan(t, config); plan == nil || len(diagnostics) != 0 {
			t.Errorf("%s: %s", name, diagnostics)
		}
	}
}

func TestSpoofProtectionWithoutMACFilterWarns(t *testing.T) {
	t.Parallel()
	config := object{"scope": object{"vm": 20000}, "spoof_protection": object{"net0": []any{"10.0.0.1"}}, "options": object{"mac_filter": false}}
	protocol.New(t, provider.New("test")()).Manage(t, "proxmox_firewall").ValidationWarnings(t, config).Single(t, "without the MAC filter")
}
