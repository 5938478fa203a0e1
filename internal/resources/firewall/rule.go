package firewall

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/firewall/plan"
	"terraform-provider-proxmox/internal/tfbase"
)

const (
	directionIn      = "in"
	directionForward = "forward"
	directionGroup   = "group"
)

// ruleModel is a rule in the configuration and in the state.
type ruleModel struct {
	Direction, Action            types.String
	Enabled                      types.Bool
	Macro, Protocol              types.String
	SourcePort, DestinationPort  types.String
	ICMPType                     types.String
	Source, Destination          types.String
	Interface, LogLevel, Comment types.String
}

var ruleTypes = map[string]attr.Type{
	"direction": types.StringType, "action": types.StringType, "enabled": types.BoolType, "macro": types.StringType,
	"protocol": types.StringType, "source_port": types.StringType, "destination_port": types.StringType,
	"icmp_type": types.StringType, "source": types.StringType, "destination": types.StringType,
	"interface": types.StringType, "log_level": types.StringType, "comment": types.StringType,
}

// rule converts the model to PVE's representation.
func (m ruleModel) rule() proxmox.FirewallRule {
	return proxmox.FirewallRule{
		Type: m.Direction.ValueString(), Action: m.Action.ValueString(), Enabled: m.Enabled.IsNull() || m.Enabled.ValueBool(),
		Macro: m.Macro.ValueString(), Protocol: m.Protocol.ValueString(),
		SourcePort: m.SourcePort.ValueString(), DestinationPort: m.DestinationPort.ValueString(), ICMPType: m.ICMPType.ValueString(),
		Source: m.Source.ValueString(), Destination: m.Destination.ValueString(),
		Interface: m.Interface.ValueString(), LogLevel: m.LogLevel.ValueString(), Comment: m.Comment.ValueString(),
	}
}

// known reports whether every attribute of the rule is known.
func (m ruleModel) known() bool {
	for _, value := range []attr.Value{
		m.Direction, m.Action, m.Enabled, m.Macro, m.Protocol, m.SourcePort, m.DestinationPort, m.ICMPType, m.Source,
		m.Destination, m.Interface, m.LogLevel, m.Comment,
	} {
		if value.IsUnknown() {
			return false
		}
	}
	return true
}

// ruleModelOf converts an element of the rules list. The framework's reflection is a hundred times
// slower.
func ruleModelOf(value attr.Value) ruleModel {
	object, _ := value.(types.Object)
	if object.IsUnknown() {
		return ruleModel{Direction: types.StringUnknown()}
	}
	all := object.Attributes()
	text := func(name string) types.String {
		value, _ := all[name].(types.String)
		return value
	}
	enabled, _ := all["enabled"].(types.Bool)
	return ruleModel{
		Direction: text("direction"), Action: text("action"), Enabled: enabled, Macro: text("macro"), Protocol: text("protocol"),
		SourcePort: text("source_port"), DestinationPort: text("destination_port"), ICMPType: text("icmp_type"),
		Source: text("source"), Destination: text("destination"),
		Interface: text("interface"), LogLevel: text("log_level"), Comment: text("comment"),
	}
}

// ruleValue converts a rule to its state value.
func ruleValue(r proxmox.FirewallRule) types.Object {
	enabled := types.BoolNull()
	if !r.Enabled {
		enabled = types.BoolValue(false)
	}
	return types.ObjectValueMust(ruleTypes, map[string]attr.Value{
		"direction": types.StringValue(r.Type), "action": types.StringValue(r.Action), "enabled": enabled,
		"macro": tfbase.TextOrNull(r.Macro), "protocol": tfbase.TextOrNull(r.Protocol),
		"source_port": tfbase.TextOrNull(r.SourcePort), "destination_port": tfbase.TextOrNull(r.DestinationPort), "icmp_type": tfbase.TextOrNull(r.ICMPType),
		"source": tfbase.TextOrNull(r.Source), "destination": tfbase.TextOrNull(r.Destination),
		"interface": tfbase.TextOrNull(r.Interface), "log_level": tfbase.TextOrNull(r.LogLevel), "comment": tfbase.TextOrNull(r.Comment),
	})
}

// positions maps each rule to its first position in the list.
func positions(rules []proxmox.FirewallRule) map[proxmox.FirewallRule]int {
	found := make(map[proxmox.FirewallRule]int, len(rules))
	for i, rule := range slices.Backward(rules) {
		found[rule] = i
	}
	return found
}

// marker tags the rules of a resource with ownership = "tagged".
type marker records.FirewallTag

// String returns the marker as it appears at the end of a comment.
func (m marker) String() string { return records.FirewallTag(m).String() }

// put appends the marker to a rule's comment. An empty marker changes nothing.
func (m marker) put(r proxmox.FirewallRule) proxmox.FirewallRule {
	if m != "" {
		r.Comment = records.FirewallTag(m).Join(r.Comment)
	}
	return r
}

// has reports whether a rule carries the marker. An empty marker matches all rules.
func (m marker) has(r proxmox.FirewallRule) bool {
	return m == "" || records.FirewallTag(m).IsIn(r.Comment)
}

// in reports for each rule of a list whether it carries the marker, or returns nil for an empty marker.
func (m marker) in(list []proxmox.FirewallRule) (marked []bool) {
	if m == "" {
		return nil
	}
	for _, rule := range list {
		marked = append(marked, m.has(rule))
	}
	return marked
}

// strip removes the marker from a rule.
func (m marker) strip(r proxmox.FirewallRule) proxmox.FirewallRule {
	if m != "" {
		r.Comment = records.FirewallTag(m).Strip(r.Comment)
	}
	return r
}

// problem is a validation error for one attribute of a rule.
type problem struct{ attribute, text string }

var (
	macroForm     = lazyregexp.New(`^[A-Za-z0-9]+$`)
	serviceForm   = lazyregexp.New(`^[a-z][a-z0-9_.+-]*$`)
	protocolForm  = lazyregexp.New(`^([A-Za-z][A-Za-z0-9_./-]*|[1-9][0-9]{0,2})?$`)
	interfaceForm = lazyregexp.New(`^[A-Za-z][A-Za-z0-9_]{1,20}([:.][0-9]+)?$`)
	lowerName     = lazyregexp.New(`^[a-z][a-z0-9_-]+$`)
	nameForm      = lazyregexp.New(`^[A-Za-z][A-Za-z0-9_-]+$`)
	setReference  = lazyregexp.New(`^\+((guest/|dc/)?[a-z][a-z0-9_-]{1,63}|sdn/[A-Za-z][A-Za-z0-9_-]{1,63})$`)
	aliasForm     = lazyregexp.New(`^(guest/|dc/)?[A-Za-z][A-Za-z0-9_-]{1,63}$`)
	withPorts     = []string{"udp", "17", "udplite", "136", "tcp", "6", "dccp", "33", "sctp", "132"}
	icmpProtocols = []string{"icmp", "1", "icmpv6", "ipv6-icmp", "58"}
)

// checkRule returns the values of a rule that PVE would reject or store in a different form.
func checkRule(kind proxmox.FirewallKind, r proxmox.FirewallRule) []problem {
	found := checkScope(kind, r)
	if r.Type == directionGroup {
		return append(found, checkReference(r)...)
	}
	rejectsForwarded := r.Type == directionForward && r.Action == "REJECT"
	if !slices.Contains(policies, r.Action) || rejectsForwarded {
		found = append(found, problem{"action", "must be ACCEPT, DROP or REJECT; forwarded traffic cannot be rejected"})
	}
	if r.Macro != "" && !macroForm.MatchString(r.Macro) {
		found = append(found, problem{"macro", "is not a valid macro name"})
	}
	found = append(found, checkTraffic(r)...)
	for attribute, value := range map[string]string{"source": r.Source, "destination": r.Destination} {
		if wrong := checkEndpoint(value); wrong != "" {
			found = append(found, problem{attribute, wrong})
		}
	}
	if wrong := checkComment(r.Comment); wrong != "" {
		found = append(found, problem{"comment", wrong})
	}
	return found
}

// checkScope checks the constraints that depend on the firewall's scope.
func checkScope(kind proxmox.FirewallKind, r proxmox.FirewallRule) []problem {
	var found []problem
	ofGuest := proxmox.FirewallScope{Kind: kind}.IsGuest()
	if r.Type == directionForward && ofGuest {
		found = append(found, problem{"direction", "must be in, out or group for a guest: forward is only for nodes, VNets, the cluster and security groups"})
	}
	if r.Type != directionForward && r.Type != directionGroup && kind == proxmox.FirewallVNet {
		found = append(found, problem{"direction", "must be forward or group for a VNet"})
	}
	if r.Type == directionGroup && kind == proxmox.FirewallGroup {
		found = append(found, problem{"direction", "cannot be group: a security group cannot contain another one"})
	}
	switch {
	case r.Interface == "":
	case kind == proxmox.FirewallGroup:
		found = append(found, problem{"interface", "cannot be set in the rules of a security group"})
	case kind == proxmox.FirewallVNet:
		found = append(found, problem{"interface", "cannot be set in the rules of a VNet"})
	case ofGuest && !guestconfig.NetworkSlots.Has(r.Interface):
		found = append(found, problem{"interface", "must be the slot of the guest's network device, such as net0"})
	case !interfaceForm.MatchString(r.Interface):
		found = append(found, problem{"interface", "must be the name of an interface, such as vmbr0"})
	}
	return found
}

// checkReference checks a rule that refers to a security group.
func checkReference(r proxmox.FirewallRule) []problem {
	var found []problem
	if !nameForm.MatchString(r.Action) {
		found = append(found, problem{"action", "must be the name of the security group"})
	}
	bare := proxmox.FirewallRule{Type: r.Type, Action: r.Action, Enabled: r.Enabled, Interface: r.Interface, Comment: r.Comment}
	if r != bare {
		found = append(found, problem{"direction", "is group, which allows only action, interface, enabled and comment: the security group has its own rules"})
	}
	if wrong := checkComment(r.Comment); wrong != "" {
		found = append(found, problem{"comment", wrong})
	}
	return found
}

// checkTraffic checks protocol, ports and ICMP type.
func checkTraffic(r proxmox.FirewallRule) []problem {
	var found []problem
	if !protocolForm.MatchString(r.Protocol) {
		found = append(found, problem{"protocol", "must be the name or the number of a protocol, such as tcp"})
	}
	icmp := slices.Contains(icmpProtocols, r.Protocol)
	for attribute, ports := range map[string]string{"source_port": r.SourcePort, "destination_port": r.DestinationPort} {
		if ports == "" {
			continue
		}
		if wrong := checkPorts(ports); wrong != "" {
			found = append(found, problem{attribute, wrong})
		}
		// Rules that are older than icmp-type have the ICMP type as their port.
		isICMPType := icmp && attribute == "destination_port" && r.ICMPType == ""
		if !isICMPType && !slices.Contains(withPorts, r.Protocol) {
			found = append(found, problem{attribute, "needs a protocol that has ports: tcp, udp, sctp, dccp or udplite"})
		}
	}
	if r.ICMPType != "" && !icmp {
		found = append(found, problem{"icmp_type", "needs protocol icmp or icmpv6"})
	}
	return found
}

const (
	highestPort = 65535
	// maxPorts is the maximum number of ports in a list. A range counts as two.
	maxPorts = 15
)

// checkPorts checks a list of ports, ranges and service names. Only the node knows which service
// names exist.
func checkPorts(list string) string {
	count := 0
	for item := range strings.SplitSeq(list, ",") {
		first, last, numeric := plan.PortRange(item)
		switch {
		case !numeric && serviceForm.MatchString(item):
			continue
		case !numeric || first < 0 || last > highestPort:
			return fmt.Sprintf("%q is not a port, a range such as 8000:8080, or a service name", item)
		case first > last:
			return fmt.Sprintf("%q is not a valid range: the first port is greater than the last", item)
		}
		count++
		if strings.Contains(item, ":") {
			count++
		}
	}
	if count > maxPorts {
		return "has more than 15 ports; a range counts as two"
	}
	return ""
}

// checkEndpoint checks a rule's source or destination.
func checkEndpoint(value string) string {
	switch {
	case value == "":
		return ""
	case strings.HasPrefix(value, "+"):
		if setReference.MatchString(value) {
			return ""
		}
		return "is not a valid IP set reference: use + followed by the lowercase name"
	case aliasForm.MatchString(value):
		return ""
	}
	version, items := "", strings.Split(value, ",")
	for _, item := range items {
		own, wrong := checkNetwork(item, len(items) == 1)
		if wrong != "" {
			return wrong
		}
		if version != "" && own != version {
			return "mixes IPv4 and IPv6"
		}
		version = own
	}
	return ""
}

// checkNetwork checks an address, a network or, if it is the only item, a range.
func checkNetwork(item string, alone bool) (version, wrong string) {
	if first, last, isRange := strings.Cut(item, "-"); isRange {
		from, err := netip.ParseAddr(first)
		to, err2 := netip.ParseAddr(last)
		areAddresses := err == nil && err2 == nil
		isAscending := areAddresses && from.Is4() == to.Is4() && !to.Less(from)
		if !isAscending || !alone {
			return "", fmt.Sprintf("%q is not a valid address range, or is combined with other addresses", item)
		}
		return versionOf(from), ""
	}
	if address, err := netip.ParseAddr(item); err == nil {
		return versionOf(address), ""
	}
	network, err := netip.ParsePrefix(item)
	switch {
	case err != nil:
		return "", fmt.Sprintf("%q is not an address, a network or a name", item)
	case network.Masked() != network:
		return "", fmt.Sprintf("%q has host bits set: the network is %s", item, network.Masked())
	}
	return versionOf(network.Addr()), ""
}

func versionOf(address netip.Addr) string {
	if address.Is4() {
		return "4"
	}
	return "6"
}

// checkComment rejects comments that PVE would alter: it stores a comment at the end of the rule's
// line.
func checkComment(comment string) string {
	if comment != strings.TrimSpace(comment) || strings.ContainsAny(comment, "\r\n") {
		return "must be one line, without leading or trailing whitespace"
	}
	return ""
}
