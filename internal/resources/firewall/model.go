package firewall

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-framework/types/basetypes"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

var asObject = basetypes.ObjectAsOptions{}

// Values of the ownership attribute.
const (
	ownsAll    = "exclusive"
	ownsTagged = "tagged"
)

// model is the resource's configuration, plan or state.
type model struct {
	ID         types.String
	Scope      types.Object
	Foreign    types.Bool
	Ownership  types.String
	Tag        types.String
	Comment    types.String
	Options    types.Object
	Rules      types.List
	IPSets     types.Map
	Aliases    types.Map
	Comments   types.Map
	Spoofing   types.Map
	AcceptRisk types.Bool
	Reapply    types.Bool

	// whole is set for an import, which reads everything.
	whole bool
}

type scopeModel struct {
	VM            types.Int64  `tfsdk:"vm"`
	Container     types.Int64  `tfsdk:"container"`
	Node          types.String `tfsdk:"node"`
	Cluster       types.Bool   `tfsdk:"cluster"`
	SecurityGroup types.String `tfsdk:"security_group"`
	VNet          types.String `tfsdk:"vnet"`
}

var (
	scopeTypes = map[string]attr.Type{
		"vm": types.Int64Type, "container": types.Int64Type, "node": types.StringType,
		"cluster": types.BoolType, "security_group": types.StringType, "vnet": types.StringType,
	}
	ruleType    = types.ObjectType{AttrTypes: ruleTypes}
	membersType = types.SetType{ElemType: types.StringType}
)

// scope returns what the firewall belongs to. ok is false if that is unknown, or unless exactly one
// scope attribute is set.
func (m model) scope(ctx context.Context, diags *diag.Diagnostics) (scope proxmox.FirewallScope, ok bool) {
	kind, known := m.kind(ctx, diags)
	if kind == "" || !known {
		return proxmox.FirewallScope{}, false
	}
	var s scopeModel
	diags.Append(m.Scope.As(ctx, &s, asObject)...)
	scope = proxmox.FirewallScope{Kind: kind}
	switch kind {
	case proxmox.FirewallVM:
		scope.VMID = int(s.VM.ValueInt64())
	case proxmox.FirewallContainer:
		scope.VMID = int(s.Container.ValueInt64())
	case proxmox.FirewallNode:
		scope.Node = s.Node.ValueString()
	case proxmox.FirewallGroup:
		scope.Group = s.SecurityGroup.ValueString()
	case proxmox.FirewallVNet:
		scope.VNet = s.VNet.ValueString()
	case proxmox.FirewallCluster:
	}
	return scope, !diags.HasError()
}

// kind returns the kind of the scope and whether its value is known. The kind is "" if the scope is
// unknown, or unless exactly one of its attributes is set.
func (m model) kind(ctx context.Context, diags *diag.Diagnostics) (kind proxmox.FirewallKind, known bool) {
	if m.Scope.IsNull() || m.Scope.IsUnknown() {
		return "", false
	}
	var s scopeModel
	diags.Append(m.Scope.As(ctx, &s, asObject)...)
	named := 0
	for each, value := range map[proxmox.FirewallKind]attr.Value{
		proxmox.FirewallVM: s.VM, proxmox.FirewallContainer: s.Container, proxmox.FirewallNode: s.Node,
		proxmox.FirewallCluster: s.Cluster, proxmox.FirewallGroup: s.SecurityGroup, proxmox.FirewallVNet: s.VNet,
	} {
		if value.IsNull() || value.Equal(types.BoolValue(false)) {
			continue
		}
		named++
		kind, known = each, !value.IsUnknown()
	}
	if named != 1 {
		return "", false
	}
	return kind, known
}

// scopeObject converts a scope to its state value.
func scopeObject(scope proxmox.FirewallScope) types.Object {
	values := map[string]attr.Value{
		"vm": types.Int64Null(), "container": types.Int64Null(), "node": types.StringNull(),
		"cluster": types.BoolNull(), "security_group": types.StringNull(), "vnet": types.StringNull(),
	}
	switch scope.Kind {
	case proxmox.FirewallVM, proxmox.FirewallContainer:
		values[string(scope.Kind)] = types.Int64Value(int64(scope.VMID))
	case proxmox.FirewallNode:
		values["node"] = types.StringValue(scope.Node)
	case proxmox.FirewallGroup:
		values["security_group"] = types.StringValue(scope.Group)
	case proxmox.FirewallVNet:
		values["vnet"] = types.StringValue(scope.VNet)
	case proxmox.FirewallCluster:
		values["cluster"] = types.BoolValue(true)
	}
	return types.ObjectValueMust(scopeTypes, values)
}

// marker returns the marker of the resource's rules, or "" if it owns all rules.
func (m model) marker() marker {
	if m.Ownership.ValueString() != ownsTagged {
		return ""
	}
	return marker(m.Tag.ValueString())
}

// hasUntaggedRules reports whether the resource manages rules, and has no marker for them.
func (m model) hasUntaggedRules() bool { return !m.Rules.IsNull() && m.marker() == "" }

// unmarkedRules returns the normalized rules without the marker.
func (m model) unmarkedRules() []proxmox.FirewallRule {
	m.Tag = types.StringNull()
	return m.ruleset().rules
}

// identifier returns the resource's ID, which is also its import ID.
func (m model) identifier(scope proxmox.FirewallScope) string {
	if tag := m.marker(); tag != "" {
		return scope.String() + ":" + string(tag)
	}
	return scope.String()
}

// ruleset is the desired or actual content of a firewall, as far as a resource manages it.
type ruleset struct {
	// managed reports whether the resource manages rules at all.
	managed bool
	rules   []proxmox.FirewallRule
	// options is keyed by PVE's option name.
	options map[string]string
	sets    map[string]members
	aliases map[string]string
	// comment is a security group's comment. comments uses the configured keys; see [subjectOf].
	comment  string
	comments map[string]string
	// ofCluster is set for a model of the cluster's firewall, in which no set is a source filter.
	ofCluster bool
}

// members maps each address of an IP set to whether it is an exception (nomatch).
type members map[string]bool

// filterSet is the name prefix of the set of a network device's allowed source addresses.
const filterSet = "ipfilter-"

// filteredDevice returns the slot of the network device whose source filter a set is, if it is one.
func filteredDevice(set string, ofCluster bool) (string, bool) {
	nic, ok := strings.CutPrefix(set, filterSet)
	return nic, ok && !ofCluster && guestconfig.NetworkSlots.Has(nic)
}

func (m model) isOfCluster() bool {
	return types.BoolValue(true).Equal(m.Scope.Attributes()["cluster"])
}

// ruleset converts the model to a normalized ruleset, omitting null and unknown values.
func (m model) ruleset() ruleset {
	want := ruleset{
		managed: !m.Rules.IsNull(), options: map[string]string{},
		sets: map[string]members{}, aliases: map[string]string{}, comment: normalizeComment(m.Comment.ValueString()), comments: knownTexts(m.Comments),
		ofCluster: m.isOfCluster(),
	}
	for key, comment := range want.comments {
		want.comments[key] = normalizeComment(comment)
	}
	for _, each := range m.ruleModels() {
		want.rules = append(want.rules, normalizeRule(m.marker().put(each.rule())))
	}
	configured := m.Options.Attributes()
	for _, o := range options {
		if value := o.pve(configured[o.name]); value != "" {
			want.options[o.key] = value
		}
	}
	for name, address := range knownTexts(m.Aliases) {
		want.aliases[name] = normalizeNetwork(address)
	}
	for prefix, sets := range map[string]types.Map{"": m.IPSets, filterSet: m.Spoofing} {
		for name, value := range entries(sets) {
			want.sets[prefix+name] = membersOf(value)
		}
	}
	return want
}

// entries returns the elements of a map that are not null. A null entry is not listed.
func entries(m types.Map) map[string]attr.Value {
	elements := m.Elements()
	maps.DeleteFunc(elements, func(_ string, value attr.Value) bool { return value.IsNull() })
	return elements
}

// knownTexts returns the elements of a string map that are neither null nor unknown.
func knownTexts(m types.Map) map[string]string {
	texts := map[string]string{}
	for key, value := range m.Elements() {
		if text, ok := value.(types.String); ok && !text.IsNull() && !text.IsUnknown() {
			texts[key] = text.ValueString()
		}
	}
	return texts
}

func (m model) ruleModels() []ruleModel {
	elements := m.Rules.Elements()
	found := make([]ruleModel, len(elements))
	for i, element := range elements {
		found[i] = ruleModelOf(element)
	}
	return found
}

// membersOf converts a set value. A "!" before an address marks an exception.
func membersOf(value attr.Value) members {
	found := members{}
	for _, text := range textsOf(value) {
		address, except := strings.CutPrefix(text, "!")
		found[normalizeNetwork(address)] = except
	}
	return found
}

// textsOf returns the known elements of a string set.
func textsOf(value attr.Value) []string {
	set, _ := value.(types.Set)
	var texts []string
	for _, element := range set.Elements() {
		if text, ok := element.(types.String); ok && !text.IsNull() && !text.IsUnknown() {
			texts = append(texts, text.ValueString())
		}
	}
	return texts
}

// refresh copies a firewall's actual content into the attributes that the model manages: options that
// are not null, and sets and aliases by name. Unchanged values keep their spelling.
func (m *model) refresh(had, has ruleset) {
	if has.managed && !slices.Equal(had.rules, has.rules) {
		m.refreshRules(had.rules, has.rules)
	}
	if !m.Options.IsNull() {
		m.refreshOptions(has.options)
	}
	if !m.Aliases.IsNull() {
		m.Aliases = refreshedMap(types.StringType, m.Aliases, had.aliases, has.aliases, textValue, sameText)
	}
	if !m.Comments.IsNull() {
		m.Comments = refreshedMap(types.StringType, m.Comments, had.comments, has.comments, textValue, sameText)
	}
	ordinary, filters := has.byKind(m.isOfCluster())
	hadOrdinary, hadFilters := had.byKind(m.isOfCluster())
	if !m.IPSets.IsNull() {
		m.IPSets = refreshedMap(membersType, m.IPSets, hadOrdinary, ordinary, members.value, maps.Equal[members, members])
	}
	if !m.Spoofing.IsNull() {
		m.Spoofing = refreshedMap(membersType, m.Spoofing, hadFilters, filters, members.value, maps.Equal[members, members])
	}
	if m.whole || had.comment != "" {
		m.Comment = tfbase.TextOrNull(has.comment)
	}
}

// refreshedMap returns a map of the actual values, in which unchanged values keep their spelling.
func refreshedMap[T any](of attr.Type, m types.Map, had, has map[string]T, value func(T) attr.Value, same func(a, b T) bool) types.Map {
	if maps.EqualFunc(had, has, same) {
		return m
	}
	spelled, values := m.Elements(), map[string]attr.Value{}
	for name, each := range has {
		values[name] = value(each)
		if before, known := had[name]; known && same(before, each) {
			values[name] = spelled[name]
		}
	}
	return types.MapValueMust(of, values)
}

// refreshRules copies the actual rules into the model. Unchanged rules keep their spelling.
func (m *model) refreshRules(had, has []proxmox.FirewallRule) {
	spelled, values := m.Rules.Elements(), make([]attr.Value, len(has))
	before := positions(had)
	for i, rule := range has {
		if at, stays := before[rule]; stays {
			values[i] = spelled[at]
			continue
		}
		values[i] = ruleValue(m.marker().strip(rule))
	}
	m.Rules = types.ListValueMust(ruleType, values)
}

// refreshOptions copies the actual values of the options that the model manages.
func (m *model) refreshOptions(has map[string]string) {
	values := m.Options.Attributes()
	for _, o := range options {
		if m.whole || (!values[o.name].IsNull() && o.pve(values[o.name]) != has[o.key]) {
			values[o.name] = o.attribute(has[o.key])
		}
	}
	m.Options = types.ObjectValueMust(optionTypes, values)
}

func textValue(text string) attr.Value { return types.StringValue(text) }

func sameText(a, b string) bool { return a == b }

// value converts the set to its attribute value.
func (m members) value() attr.Value {
	found := make([]attr.Value, 0, len(m))
	for address, except := range m {
		if except {
			address = "!" + address
		}
		found = append(found, types.StringValue(address))
	}
	return types.SetValueMust(types.StringType, found)
}

// byKind splits the sets into ordinary ones and the source filters of network devices, keyed by
// slot.
func (r ruleset) byKind(ofCluster bool) (ordinary, filters map[string]members) {
	ordinary, filters = map[string]members{}, map[string]members{}
	for name, set := range r.sets {
		if nic, ok := filteredDevice(name, ofCluster); ok {
			filters[nic] = set
			continue
		}
		ordinary[name] = set
	}
	return ordinary, filters
}

// manageAll makes the model manage every attribute, for an import.
func (m *model) manageAll() {
	m.whole = true
	m.Options = noOptions
	m.Rules = types.ListValueMust(ruleType, nil)
	m.IPSets = types.MapValueMust(membersType, nil)
	m.Aliases = types.MapValueMust(types.StringType, nil)
	m.Comments = types.MapValueMust(types.StringType, nil)
	m.Spoofing = types.MapValueMust(membersType, nil)
}

// trim sets the empty attributes of an imported model to null.
func (m *model) trim() {
	if allNull(m.Options.Attributes()) {
		m.Options = types.ObjectNull(optionTypes)
	}
	if len(m.Rules.Elements()) == 0 {
		m.Rules = types.ListNull(ruleType)
	}
	for each, element := range map[*types.Map]attr.Type{&m.IPSets: membersType, &m.Aliases: types.StringType, &m.Comments: types.StringType, &m.Spoofing: membersType} {
		if len(each.Elements()) == 0 {
			*each = types.MapNull(element)
		}
	}
}

// addKept adds names that could not be removed to the model, so that the next plan removes them.
func (m *model) addKept(ctx context.Context, names []proxmox.FirewallName) {
	for _, name := range names {
		nic, filters := filteredDevice(name.Name, m.isOfCluster())
		switch {
		case !name.IsSet():
			m.Aliases = withElement(ctx, m.Aliases, name.Name, types.StringValue(""))
		case filters:
			m.Spoofing = withElement(ctx, m.Spoofing, nic, types.SetValueMust(types.StringType, nil))
		default:
			m.IPSets = withElement(ctx, m.IPSets, name.Name, types.SetValueMust(types.StringType, nil))
		}
	}
}

func withElement(ctx context.Context, m types.Map, key string, value attr.Value) types.Map {
	elements := m.Elements()
	if prior, has := elements[key]; has && !prior.IsNull() {
		return m
	}
	elements[key] = value
	return types.MapValueMust(value.Type(ctx), elements)
}

// restoreNulls resets to null the maps that [model.addKept] added, if they are now empty.
func (m *model) restoreNulls(before model) {
	for each, was := range map[*types.Map]types.Map{&m.IPSets: before.IPSets, &m.Aliases: before.Aliases, &m.Spoofing: before.Spoofing} {
		if was.IsNull() && len(each.Elements()) == 0 {
			*each = was
		}
	}
}

func allNull(values map[string]attr.Value) bool {
	for _, value := range values {
		if !value.IsNull() {
			return false
		}
	}
	return true
}

// setNames returns the sorted names of the sets.
func (r ruleset) setNames() []string { return slices.Sorted(maps.Keys(r.sets)) }

// equal reports whether the actual ruleset matches want. Options and a group comment that want does
// not set are ignored.
func (r ruleset) equal(want ruleset) bool {
	for key, value := range want.options {
		if r.options[key] != value {
			return false
		}
	}
	hasRules := !want.managed || slices.Equal(r.rules, want.rules)
	hasComment := want.comment == "" || want.comment == r.comment
	if !hasRules || !hasComment {
		return false
	}
	return maps.EqualFunc(r.sets, want.sets, maps.Equal[members, members]) && maps.Equal(r.aliases, want.aliases) && maps.Equal(r.comments, want.comments)
}
