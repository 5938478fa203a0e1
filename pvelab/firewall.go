package pvelab

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/pvelab/internal/fwmacros"
)

// firewallState is the state of the firewall endpoints. Rules are validated and stored but not
// enforced, as on a node whose firewall daemon is not running.
type firewallState struct {
	// firewalls are the existing configuration files, by path relative to /etc/pve:
	// firewall/cluster.fw, firewall/<vmid>.fw, nodes/<node>/host.fw, sdn/firewall/<vnet>.fw.
	firewalls map[string]*firewallConf
	// firewallLogs are the logs by node. A node without an entry has no log file.
	firewallLogs map[string][]string
}

func (l *Lab) initFirewall() {
	l.firewalls = map[string]*firewallConf{}
	l.firewallLogs = map[string][]string{}
}

func (l *Lab) routeFirewall() {
	const cluster, node = "/cluster/firewall", "/nodes/{node}/firewall"
	l.handle("GET", cluster, firewallIndex("aliases", "rules", "options", "ipset", "groups", "macros", "refs"))
	l.handle("GET", cluster+"/macros", firewallMacroList)
	l.handle("GET", node, firewallIndex("rules", "options", "log"))
	l.routeFirewallGroups(cluster + "/groups")
	l.routeFirewallOptions(cluster, clusterFirewall)
	l.routeFirewallRules(cluster+"/rules", clusterFirewall)
	l.routeFirewallNames(cluster, clusterFirewall)
	l.routeFirewallOptions(node, nodeFirewall)
	l.routeFirewallRules(node+"/rules", nodeFirewall)
	l.handle("GET", node+"/log", firewallLog)
	l.routeVnetFirewall()
	for kind, env := range map[string]string{"qemu": "vm", "lxc": "ct"} {
		l.routeGuestFirewall("/nodes/{node}/"+kind+"/{vmid}/firewall", guestFirewall(env))
	}
}

func (l *Lab) routeGuestFirewall(guest string, at firewallAt) {
	l.handle("GET", guest, firewallIndex("rules", "aliases", "ipset", "refs", "options"))
	l.routeFirewallOptions(guest, at)
	l.routeFirewallRules(guest+"/rules", at)
	l.routeFirewallNames(guest, at)
	l.handle("GET", guest+"/log", firewallLog)
}

func firewallIndex(names ...string) handler {
	return func(*call) (any, error) { return subdirs("name", names...), nil }
}

// firewallConf is one configuration file of the firewall.
type firewallConf struct {
	options map[string]string
	rules   []firewallEntry
	// aliases are keyed by lowercase name.
	aliases map[string]firewallEntry
	sets    map[string]*firewallList
	// groups are the cluster's security groups.
	groups map[string]*firewallList
}

// firewallList is an IP set with its members, or a security group with its
// rules.
type firewallList struct {
	comment string
	entries []firewallEntry
}

// firewallEntry is a rule, an alias or an IP set member, keyed by PVE's property names.
type firewallEntry map[string]string

func newFirewallConf() *firewallConf {
	return &firewallConf{
		options: map[string]string{}, aliases: map[string]firewallEntry{},
		sets: map[string]*firewallList{}, groups: map[string]*firewallList{},
	}
}

// firewallScope is the configuration that a request applies to. Guests and nodes see the cluster's
// aliases and IP sets as well as their own.
type firewallScope struct {
	conf, cluster *firewallConf
	// env is PVE's name for the scope, which determines the allowed rule types.
	env string
}

// firewallAt returns the scope of a request. PVE does not check that the guest exists: the firewall
// of a nonexistent guest is empty and writable.
type firewallAt func(c *call) *firewallScope

const clusterFirewallFile = "firewall/cluster.fw"

func (l *Lab) firewall(file string) *firewallConf {
	if l.firewalls[file] == nil {
		l.firewalls[file] = newFirewallConf()
	}
	return l.firewalls[file]
}

func clusterFirewall(c *call) *firewallScope {
	return &firewallScope{conf: c.lab.firewall(clusterFirewallFile), env: "cluster"}
}

func nodeFirewall(c *call) *firewallScope {
	conf := c.lab.firewall("nodes/" + c.node + "/host.fw")
	return &firewallScope{conf: conf, cluster: c.lab.firewall(clusterFirewallFile), env: "host"}
}

func guestFirewall(env string) firewallAt {
	return func(c *call) *firewallScope {
		conf := c.lab.firewall(guestFirewallFile(c.params.integer("vmid")))
		return &firewallScope{conf: conf, cluster: c.lab.firewall(clusterFirewallFile), env: env}
	}
}

func guestFirewallFile(vmid int) string { return fmt.Sprintf("firewall/%d.fw", vmid) }

// copyFirewall gives a clone its source's firewall.
func (l *Lab) copyFirewall(source, clone int) {
	delete(l.firewalls, guestFirewallFile(clone))
	if conf := l.firewalls[guestFirewallFile(source)]; conf != nil {
		l.firewalls[guestFirewallFile(clone)] = conf.clone()
	}
}

// removeFirewall deletes the firewall of a destroyed guest.
func (l *Lab) removeFirewall(vmid int) { delete(l.firewalls, guestFirewallFile(vmid)) }

func (f *firewallConf) clone() *firewallConf {
	out := newFirewallConf()
	out.options = maps.Clone(f.options)
	out.rules = cloneEntries(f.rules)
	for name, alias := range f.aliases {
		out.aliases[name] = maps.Clone(alias)
	}
	for name, set := range f.sets {
		out.sets[name] = &firewallList{comment: set.comment, entries: cloneEntries(set.entries)}
	}
	return out
}

func cloneEntries(list []firewallEntry) []firewallEntry {
	out := make([]firewallEntry, len(list))
	for i, e := range list {
		out[i] = maps.Clone(e)
	}
	return out
}

// firewallDigest returns PVE's digest of a list, computed over its entries in order.
func firewallDigest(list ...firewallEntry) string {
	sum := sha1.New()
	// Reuse the buffers: every change to a list, which may have thousands of entries, needs its
	// digest.
	var keys []string
	var text []byte
	for _, e := range list {
		keys, text = slices.AppendSeq(keys[:0], maps.Keys(e)), text[:0]
		slices.Sort(keys)
		for _, k := range keys {
			text = append(append(append(append(text, k...), ':'), e[k]...), '\n')
		}
		sum.Write(text)
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// numericFirewallKeys are returned as numbers.
var numericFirewallKeys = words("enable ipversion nomatch")

func (e firewallEntry) asAPI() map[string]any {
	return section(e).show(numericFirewallKeys...)
}

// entriesAsAPI formats a list for a response. Each entry carries the digest of the whole list.
func entriesAsAPI(list []firewallEntry) []map[string]any {
	digest := firewallDigest(list...)
	out := make([]map[string]any, 0, len(list))
	for _, e := range list {
		shown := e.asAPI()
		shown["digest"] = digest
		out = append(out, shown)
	}
	return out
}

// verifyDigest checks the request's digest, if it has one.
func (c *call) verifyDigest(digest string) error {
	if given := c.params.str("digest"); given != "" && given != digest {
		return fail("detected modified configuration - file changed by other user? Try again.")
	}
	return nil
}

// firewallMacroList lists the macros. PVE has descriptions for some and falls back to the name; the
// lab always uses the name.
func firewallMacroList(*call) (any, error) {
	names := fwmacros.Names()
	out := make([]map[string]any, 0, len(names))
	for _, name := range names {
		out = append(out, map[string]any{"macro": name, "descr": name})
	}
	return out, nil
}
