package pvelab

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/formats"
	"terraform-provider-proxmox/pvelab/internal/fwmacros"
)

// ruleTypes are the rule types that each scope allows.
var ruleTypes = map[string][]string{
	"vm": words("in out group"), "ct": words("in out group"), "group": words("in out forward"),
	"cluster": words("in out forward group"), "host": words("in out forward group"), "vnet": words("forward group"),
}

var (
	protocolsWithPorts = words("udp 17 udplite 136 tcp 6 dccp 33 sctp 132")
	icmpProtocols      = words("icmp 1 icmpv6 ipv6-icmp 58")
	guestIfaceRE       = regexp.MustCompile(`^net\d+$`)
	setNameRE          = regexp.MustCompile(`^\+(?:guest/|dc/|sdn/)?([A-Za-z][A-Za-z0-9_-]+)$`)
)

const maxGroupName = 18

// mixedIPVersions is PVE's error for a rule with both IPv4 and IPv6 addresses.
const mixedIPVersions = "detected mixed ipv4/ipv6 addresses in rule"

// verify validates and normalizes a rule before it is stored. Like PVE, it returns only the first
// error.
func (s *firewallScope) verify(l *Lab, rule firewallEntry) error {
	v := ruleCheck{scope: s, rule: rule, strictRules: l.has(strictRules), forwardWithoutInterface: l.has(forwardWithoutInterface)}
	v.run()
	if v.fatal != "" {
		return fail("%s", v.fatal)
	}
	if len(v.order) == 0 {
		return nil
	}
	first := v.order[0]
	return badParams(map[string]string{first: v.problems[first]})
}

// check returns the errors of a stored rule, which may refer to something that has since been
// deleted.
func (s *firewallScope) check(rule firewallEntry) map[string]string {
	v := ruleCheck{scope: s, rule: rule}
	v.run()
	return v.problems
}

// ruleCheck collects a rule's errors by property, in PVE's order.
type ruleCheck struct {
	scope    *firewallScope
	rule     firewallEntry
	problems map[string]string
	order    []string
	version  string
	// fatal is an error that belongs to no property.
	fatal string
	// strictRules and forwardWithoutInterface are set if those features apply.
	strictRules, forwardWithoutInterface bool
}

func (v *ruleCheck) add(key, text string) {
	if v.problems == nil {
		v.problems = map[string]string{}
	}
	if v.problems[key] == "" {
		v.problems[key] = text
		v.order = append(v.order, key)
	}
}

func (v *ruleCheck) run() {
	v.kind()
	v.iface()
	v.macro()
	v.ports()
	v.address("source")
	v.address("dest")
	if v.version != "" {
		v.rule["ipversion"] = v.version
	}
	if v.rule["macro"] == "" || len(v.problems) > 0 {
		return
	}
	if key, value := fwmacros.Conflict(v.rule); key != "" {
		v.add(key, "parameter '"+key+"' already define in macro (value = '"+value+"')")
	}
}

func (v *ruleCheck) kind() {
	kind, action := v.rule["type"], v.rule["action"]
	if !slices.Contains(ruleTypes[v.scope.env], kind) {
		v.add("type", "invalid rule type '"+kind+"' for rule_env '"+v.scope.env+"'")
	}
	if kind == "group" {
		if v.scope.env == "group" {
			v.add("type", "security groups not allowed")
		}
		if v.strictRules && len(action) > maxGroupName {
			v.add("action", "security group name too long")
		}
		return
	}
	if kind == "forward" && action == "REJECT" {
		v.add("action", "cannot define REJECT rules on forward chain")
	}
	if !slices.Contains(words("ACCEPT DROP REJECT"), action) {
		v.add("action", "unknown action '"+action+"'")
	}
}

func (v *ruleCheck) iface() {
	iface := v.rule["iface"]
	if iface == "" {
		return
	}
	if v.scope.env == "group" || v.scope.env == "vnet" {
		v.add("type", "parameter -i not allowed for this rule type")
	}
	if (v.scope.env == "vm" || v.scope.env == "ct") && !guestIfaceRE.MatchString(iface) {
		v.add("iface", `value does not match the regex pattern 'net\d+'`)
	}
	if v.rule["type"] == "forward" && v.forwardWithoutInterface {
		v.add("iface", "cannot define an interface on rules with direction FORWARD")
	}
}

// macro corrects the spelling of a macro's name.
func (v *ruleCheck) macro() {
	macro := v.rule["macro"]
	if macro == "" {
		return
	}
	name, ok := fwmacros.Find(macro)
	if !ok {
		v.add("macro", "unknown macro '"+macro+"'")
		return
	}
	v.rule["macro"] = name
}

func (v *ruleCheck) ports() {
	proto := v.rule["proto"]
	switch proto {
	case "icmp":
		v.version = "4"
	case "icmpv6", "ipv6-icmp":
		v.version = "6"
	}
	icmp := slices.Contains(icmpProtocols, proto)
	for _, key := range []string{"dport", "icmp-type", "sport"} {
		if v.rule[key] == "" {
			continue
		}
		if key == "icmp-type" {
			v.icmpType(proto, icmp)
			continue
		}
		if key == "dport" && icmp && v.strictRules {
			v.icmpPort(proto)
		}
		if err := formats.CheckPorts(v.rule[key], key == "dport" && icmp); err != nil {
			v.add(key, err.Error())
		}
		if proto == "" {
			v.add("proto", "missing property - '"+key+"' requires this property")
		}
		if !slices.Contains(protocolsWithPorts, proto) && (key == "sport" || !icmp) {
			v.add(key, "protocol '"+proto+"' does not support ports")
		}
	}
}

// icmpPort checks that the destination port is one ICMP type of the protocol: its name, or its number.
func (v *ruleCheck) icmpPort(proto string) {
	port, names := v.rule["dport"], formats.ICMPv6Types
	if proto == "icmp" {
		names = formats.ICMPTypes
	}
	n, err := strconv.ParseUint(port, 10, 64)
	switch {
	case slices.Contains(names, port):
	case err != nil:
		v.add("dport", "unknown icmp-type '"+port+"'")
	case n > math.MaxUint8:
		v.add("dport", "invalid icmp-type '"+port+"'")
	case strconv.FormatUint(n, 10) != port:
		v.add("dport", "invalid icmp-type '"+port+"' - leading zeros are not allowed")
	}
}

func (v *ruleCheck) icmpType(proto string, icmp bool) {
	kind := v.rule["icmp-type"]
	if !icmp {
		v.add("proto", "missing property - 'icmp-type' requires this property")
	}
	if v.rule["dport"] != "" {
		v.add("icmp-type", "'icmp-type' cannot be specified together with 'dport'")
	}
	v4, v6 := slices.Contains(formats.ICMPTypes, kind), slices.Contains(formats.ICMPv6Types, kind)
	if proto == "icmp" && !v4 || (proto == "icmpv6" || proto == "ipv6-icmp") && !v6 {
		v.add("icmp-type", "invalid icmp-type '"+kind+"' for proto '"+proto+"'")
	}
}

// address checks the source or destination: addresses, an alias or an IP set.
func (v *ruleCheck) address(key string) {
	value := v.rule[key]
	if value == "" {
		return
	}
	version, err := formats.CheckAddresses(value)
	switch {
	case err != nil:
		v.add(key, err.Error())
	case !v.sameIPVersion(version):
		v.add(key, mixedIPVersions)
	}
	if strings.HasPrefix(value, "+") {
		v.set(key, value)
		return
	}
	scope, name, isAlias := aliasName(value)
	if !isAlias {
		return
	}
	if v.scope.alias("", name) == nil {
		v.add(key, "no such alias '"+value+"'")
		return
	}
	if !v.sameIPVersion(v.scope.alias(scope, name)["ipversion"]) {
		v.fatal = mixedIPVersions
	}
}

// sameIPVersion records an address's IP version and reports whether it matches the earlier ones.
func (v *ruleCheck) sameIPVersion(version string) bool {
	if version == "" {
		return true
	}
	if v.version != "" && v.version != version {
		return false
	}
	v.version = version
	return true
}

func (v *ruleCheck) set(key, value string) {
	m := setNameRE.FindStringSubmatch(value)
	if m == nil {
		v.add(key, "invalid ipset name '"+value+"'")
		return
	}
	own, cluster := v.scope.conf.sets[m[1]], v.scope.cluster
	if own == nil && (cluster == nil || cluster.sets[m[1]] == nil) {
		v.add(key, "no such ipset '"+m[1]+"'")
	}
}

// aliasName splits a possible alias reference into scope and name.
func aliasName(value string) (scope, name string, ok bool) {
	m := formats.AliasNameRE.FindStringSubmatch(value)
	if m == nil {
		return "", "", false
	}
	return m[1], m[2], true
}

// alias looks up an alias. The guest's own takes precedence over the cluster's, unless scope
// selects one.
func (s *firewallScope) alias(scope, name string) firewallEntry {
	name = strings.ToLower(name)
	if s.cluster == nil {
		if scope == "guest/" {
			return nil
		}
		return s.conf.aliases[name]
	}
	if own := s.conf.aliases[name]; own != nil && scope != "dc/" {
		return own
	}
	if scope == "guest/" {
		return nil
	}
	return s.cluster.aliases[name]
}
