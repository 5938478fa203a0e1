package firewall

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
)

// valueKind is the type of an option's value.
type valueKind int

const (
	boolean valueKind = iota
	number
	text
)

// option is one option of PVE's firewall.
type option struct {
	// name is the attribute name, key is PVE's option name.
	name, key string
	kind      valueKind
	scopes    []proxmox.FirewallKind
	// defaultValue is PVE's default.
	defaultValue string
	// restrictive is the more restrictive value of a boolean option, or "" if neither is.
	restrictive string
	// values are the valid values of a string; least and most are the limits of a number.
	values           []string
	minimum, maximum int64
	description      string
}

var (
	guests     = []proxmox.FirewallKind{proxmox.FirewallVM, proxmox.FirewallContainer}
	nodes      = []proxmox.FirewallKind{proxmox.FirewallNode}
	cluster    = []proxmox.FirewallKind{proxmox.FirewallCluster}
	vnets      = []proxmox.FirewallKind{proxmox.FirewallVNet}
	everywhere = slices.Concat(guests, nodes, vnets, cluster)
	logLevels  = []string{"emerg", "alert", "crit", "err", "warning", "notice", "info", "debug", "nolog"}
	policies   = []string{"ACCEPT", "REJECT", "DROP"}
)

// keyEnable is the PVE option that enables a firewall.
const keyEnable = "enable"

// options lists PVE's firewall options, taken from its API schema.
var options = []option{
	{name: "enabled", key: keyEnable, scopes: everywhere, description: "Whether the firewall is enabled. A guest's firewall takes effect only if the cluster's firewall is enabled too, and only on network devices with `firewall = " +
		"true`. Defaults to `false` for guests, VNets and the cluster, and to `true` for nodes."},
	{name: "policy_in", key: "policy_in", kind: text, scopes: slices.Concat(guests, cluster), defaultValue: "DROP", values: policies, description: "The action for incoming traffic that no rule matches. Defaults to `DROP`."},
	{name: "policy_out", key: "policy_out", kind: text, scopes: slices.Concat(guests, cluster), defaultValue: "ACCEPT", values: policies, description: "The action for outgoing traffic that no rule matches. Defaults to `ACCEPT`."},
	{name: "policy_forward", key: "policy_forward", kind: text, scopes: slices.Concat(vnets, cluster), defaultValue: "ACCEPT", values: []string{"ACCEPT", "DROP"}, description: "The action for forwarded traffic that no rule matches. Defaults to `ACCEPT`."},
	{name: "dhcp", key: "dhcp", scopes: guests, defaultValue: "1", restrictive: "0", description: "Whether to allow DHCP regardless of the rules. Defaults to `true`, although the API's schema says otherwise."},
	{name: "ndp", key: "ndp", scopes: slices.Concat(guests, nodes), defaultValue: "1", restrictive: "0", description: "Whether to allow IPv6 neighbor discovery (NDP) regardless of the rules."},
	{name: "radv", key: "radv", scopes: guests, defaultValue: "0", restrictive: "0", description: "Whether the guest may send IPv6 router advertisements. Defaults to `false`."},
	{name: "mac_filter", key: "macfilter", scopes: guests, defaultValue: "1", restrictive: "1", description: "Whether to drop frames whose source MAC address is not that of the network device. Defaults to `true`."},
	{name: "ip_filter", key: "ipfilter", scopes: guests, defaultValue: "0", restrictive: "1", description: "Whether to restrict each network device to its link-local address and the source addresses in its IP set `ipfilter-netN`. To restrict only some devices, use `spoof_protection`."},
	{name: "log_level_in", key: "log_level_in", kind: text, scopes: slices.Concat(guests, nodes), values: logLevels, description: "The log level for incoming traffic that matches no rule and is blocked by the default policy."},
	{name: "log_level_out", key: "log_level_out", kind: text, scopes: slices.Concat(guests, nodes), values: logLevels, description: "The log level for outgoing traffic that matches no rule and is blocked by the default policy."},
	{name: "log_level_forward", key: "log_level_forward", kind: text, scopes: slices.Concat(nodes, vnets), values: logLevels, description: "The log level for forwarded traffic that matches no rule and is blocked by the default policy."},
	{name: "no_smurfs", key: "nosmurfs", scopes: nodes, defaultValue: "1", restrictive: "1", description: "Whether to drop packets with a broadcast source address (SMURFS filter). Defaults to `true`."},
	{name: "smurf_log_level", key: "smurf_log_level", kind: text, scopes: nodes, values: logLevels, description: "The log level for packets dropped because of a broadcast source address (SMURFS filter)."},
	{name: "tcp_flags", key: "tcpflags", scopes: nodes, defaultValue: "0", restrictive: "1", description: "Whether to drop packets with illegal combinations of TCP flags. Defaults to `false`."},
	{name: "tcp_flags_log_level", key: "tcp_flags_log_level", kind: text, scopes: nodes, values: logLevels, description: "The log level of the TCP flags filter."},
	{name: "conntrack_max", key: "nf_conntrack_max", kind: number, scopes: nodes, minimum: 32768, description: "The maximum number of tracked connections. Defaults to `262144`."},
	{name: "conntrack_tcp_timeout_established_seconds", key: "nf_conntrack_tcp_timeout_established", kind: number, scopes: nodes, minimum: 7875, description: "The conntrack timeout of an established connection, in seconds. Defaults to `432000`."},
	{name: "conntrack_tcp_timeout_syn_recv_seconds", key: "nf_conntrack_tcp_timeout_syn_recv", kind: number, scopes: nodes, minimum: 30, maximum: 60, description: "The conntrack timeout of a half-open connection (SYN received), in seconds. Defaults to `60`."},
	{name: "conntrack_allow_invalid", key: "nf_conntrack_allow_invalid", scopes: nodes, defaultValue: "0", restrictive: "0", description: "Whether to allow packets that connection tracking marks as invalid. Defaults to `false`."},
	{name: "conntrack_helpers", key: "nf_conntrack_helpers", kind: text, scopes: nodes, description: "The conntrack helpers to enable, separated by commas: `amanda`, `ftp`, `irc`, `netbios-ns`, `pptp`, `sane`, `sip`, `snmp`, `tftp`."},
	{name: "log_conntrack", key: "log_nf_conntrack", scopes: nodes, description: "Whether to log connection tracking. Defaults to `false`."},
	{name: "synflood_protection", key: "protection_synflood", scopes: nodes, defaultValue: "0", restrictive: "1", description: "Whether to enable SYN flood protection. Defaults to `false`."},
	{name: "synflood_rate", key: "protection_synflood_rate", kind: number, scopes: nodes, description: "The number of new connections per second that SYN flood protection allows from one source address. Defaults to `200`."},
	{name: "synflood_burst", key: "protection_synflood_burst", kind: number, scopes: nodes, description: "The burst of new connections that SYN flood protection allows from one source address. Defaults to `1000`."},
	{name: "nftables", key: "nftables", scopes: nodes, description: "Whether the node uses the nftables-based firewall. Defaults to `false`."},
	{name: "ebtables", key: "ebtables", scopes: cluster, defaultValue: "1", restrictive: "1", description: "Whether the nodes also filter Ethernet frames with ebtables. Defaults to `true`."},
	{name: "log_rate_limit", key: "log_ratelimit", kind: text, scopes: cluster, description: "The rate limit of the firewall log, in Proxmox VE's format, such as `enable=1,rate=2/second,burst=5`."},
}

// optionTypes maps each option's attribute name to its type.
var optionTypes = func() map[string]attr.Type {
	found := make(map[string]attr.Type, len(options))
	for _, o := range options {
		found[o.name] = o.attributeType()
	}
	return found
}()

// noOptions is the options object with every option null.
var noOptions = func() types.Object {
	values := make(map[string]attr.Value, len(options))
	for _, o := range options {
		values[o.name] = o.attribute("")
	}
	return types.ObjectValueMust(optionTypes, values)
}()

func (o option) attributeType() attr.Type {
	switch o.kind {
	case boolean:
		return types.BoolType
	case number:
		return types.Int64Type
	case text:
	}
	return types.StringType
}

// pve converts an attribute value to PVE's format. Null becomes "".
func (o option) pve(value attr.Value) string {
	if value == nil || value.IsNull() || value.IsUnknown() {
		return ""
	}
	switch value := value.(type) {
	case types.Bool:
		if value.ValueBool() {
			return "1"
		}
		return "0"
	case types.Int64:
		return strconv.FormatInt(value.ValueInt64(), 10)
	case types.String:
		return value.ValueString()
	}
	return ""
}

// attribute converts PVE's value to an attribute value. "" becomes null. The cluster's firewall can
// be enabled until a given time, which PVE then stores instead of 1.
func (o option) attribute(value string) attr.Value {
	switch o.kind {
	case boolean:
		if value == "" {
			return types.BoolNull()
		}
		return types.BoolValue(value != "0")
	case number:
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return types.Int64Null()
		}
		return types.Int64Value(n)
	case text:
	}
	if value == "" {
		return types.StringNull()
	}
	return types.StringValue(value)
}

// optionOf returns the option with the given PVE name.
func optionOf(key string) option {
	for _, o := range options {
		if o.key == key {
			return o
		}
	}
	return option{key: key}
}

// isActive reports whether a firewall with these options is active.
func isActive(kind proxmox.FirewallKind, values map[string]string) bool {
	switch value := values[keyEnable]; {
	case kind == proxmox.FirewallGroup:
		return true
	case value == "":
		return kind == proxmox.FirewallNode
	default:
		return value != "0"
	}
}

// phase is the phase of an update in which a change is applied, relative to the rules.
type phase int

const (
	// early is for changes that allow less, turning for those that decide after the rules, and late
	// for those that allow more.
	early phase = iota
	turning
	late
)

// allPhases lists all phases.
var allPhases = []phase{early, turning, late}

// phase returns the phase in which to change the option to a value. "" is PVE's default.
func (o option) phase(value string) phase {
	value = cmp.Or(value, o.defaultValue)
	switch {
	case o.restrictive == "":
		return turning
	case value == o.restrictive:
		return early
	}
	return late
}

// appliesTo reports whether the option exists for a kind of firewall.
func (o option) appliesTo(kind proxmox.FirewallKind) bool { return slices.Contains(o.scopes, kind) }
