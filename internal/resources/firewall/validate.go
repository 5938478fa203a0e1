package firewall

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// ValidateConfig rejects values that PVE would reject or store in a different form. Unknown values
// are checked later.
func (r *Resource) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	config := modelOf(ctx, req.Config, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	v := validation{model: config, diags: &resp.Diagnostics}
	if config.Scope.IsUnknown() {
		return
	}
	v.kind, _ = config.kind(ctx, v.diags)
	if v.kind == "" {
		if !hasUnknown(config.Scope) {
			v.reject(path.Root("scope"), "must set exactly one of vm, container, node, vnet, cluster (true) and security_group")
		}
		return
	}
	v.ownership()
	v.options()
	v.rules()
	v.names()
	want := config.ruleset()
	v.comments(want, req.Config.Raw.IsFullyKnown())
	v.size(want)
}

// validation checks one configuration.
type validation struct {
	model model
	kind  proxmox.FirewallKind
	diags *diag.Diagnostics
}

func (v *validation) reject(at path.Path, text string) {
	v.diags.AddAttributeError(at, "Invalid firewall", fmt.Sprintf("%s %s.", at, text))
}

// isSet reports whether a value is known to be set. An unknown one may turn out null.
func isSet(value attr.Value) bool { return !value.IsNull() && !value.IsUnknown() }

// setsAny reports whether a map is known to have an entry.
func setsAny(m types.Map) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(m.Elements())), isSet)
}

func (v *validation) ofGuest() bool { return proxmox.FirewallScope{Kind: v.kind}.IsGuest() }

func (v *validation) ownership() {
	m := v.model
	if !v.ofGuest() && !m.Foreign.IsUnknown() && !m.Foreign.ValueBool() {
		v.reject(path.Root("foreign"), "must be true: this firewall belongs to none of the provider's guests, so confirm that you intend to change it")
	}
	tagged := m.Ownership.ValueString() == ownsTagged
	switch {
	case m.Ownership.IsUnknown() || m.Tag.IsUnknown():
	case tagged && m.Tag.IsNull():
		v.reject(path.Root("tag"), "is required with ownership = \"tagged\"")
	case !tagged && !m.Tag.IsNull():
		v.reject(path.Root("tag"), "is only valid with ownership = \"tagged\"")
	}
	if v.kind != proxmox.FirewallGroup && isSet(m.Comment) {
		v.reject(path.Root("comment"), "is only valid for security groups")
	}
	v.storableComment(path.Root("comment"), m.Comment.ValueString())
	if wrong := checkComment(m.Comment.ValueString()); wrong != "" {
		v.reject(path.Root("comment"), wrong)
	}
}

func (v *validation) options() {
	for _, o := range options {
		value := v.model.Options.Attributes()[o.name]
		if value == nil || !isSet(value) || o.appliesTo(v.kind) {
			continue
		}
		v.reject(path.Root("options").AtName(o.name), "is only valid for "+o.scopeNames())
	}
	if limit, _ := optionValue(v.model, "log_rate_limit").(types.String); limit.ValueString() != "" && !rateLimitForm.MatchString(limit.ValueString()) {
		v.reject(path.Root("options").AtName("log_rate_limit"), "must be written as \"enable=1,rate=2/second,burst=5\"")
	}
	if setsAny(v.model.Spoofing) && optionValue(v.model, "mac_filter").Equal(types.BoolValue(false)) {
		v.diags.AddAttributeWarning(path.Root("spoof_protection"), "Spoof protection without the MAC filter lets a guest use other MAC addresses",
			"options.mac_filter is false, so the guest can still send with another guest's MAC address. Remove that option unless the guest needs it.")
	}
}

// rateLimitForm matches the property string of the log rate limit.
var rateLimitForm = lazyregexp.New(`^(((enable=)?(?i:[01]|on|off|yes|no|true|false)|rate=[1-9][0-9]*/(second|minute|hour|day)|burst=[0-9]+)(,|$))+$`)

// optionValue returns the value of an option.
func optionValue(m model, name string) attr.Value {
	if value := m.Options.Attributes()[name]; value != nil {
		return value
	}
	return types.BoolNull()
}

func (v *validation) rules() {
	elements := v.model.Rules.Elements()
	for i, each := range v.model.ruleModels() {
		if !each.known() || elements[i].IsNull() { // The schema's validation reports a null.
			continue
		}
		if v.model.Tag.IsNull() { // PVE stores any comment that is followed by a tag.
			v.storableComment(path.Root("rules").AtListIndex(i).AtName("comment"), each.Comment.ValueString())
		}
		for _, wrong := range checkRule(v.kind, each.rule()) {
			v.reject(path.Root("rules").AtListIndex(i).AtName(wrong.attribute), wrong.text)
		}
	}
}

func (v *validation) names() {
	m := v.model
	setsNames := setsAny(m.IPSets) || setsAny(m.Aliases)
	if setsNames && !v.ofGuest() && v.kind != proxmox.FirewallCluster {
		v.reject(path.Root("ip_sets"), "and aliases are only valid for guests and the cluster")
	}
	if setsAny(m.Spoofing) && !v.ofGuest() {
		v.reject(path.Root("spoof_protection"), "is only valid for guests")
	}
	for name, value := range entries(m.IPSets) {
		at := path.Root("ip_sets").AtMapKey(name)
		if !setReference.MatchString("+" + name) {
			v.reject(at, "is not a valid IP set name: use 2 to 64 lower-case letters, digits, hyphens and underscores, beginning with a letter")
		}
		if _, ok := filteredDevice(name, !v.ofGuest()); ok {
			v.reject(at, "is managed by spoof_protection: configure it there")
		}
		v.members(at, value)
	}
	for nic, value := range entries(m.Spoofing) {
		at := path.Root("spoof_protection").AtMapKey(nic)
		if !guestconfig.NetworkSlots.Has(nic) {
			v.reject(at, "is not the slot of a network device, such as net0")
		}
		v.members(at, value)
	}
	seen := map[string]bool{}
	for name, value := range entries(m.Aliases) {
		at := path.Root("aliases").AtMapKey(name)
		if !nameForm.MatchString(name) {
			v.reject(at, "is not a valid alias name: use two or more letters, digits, hyphens and underscores, beginning with a letter")
		}
		if folded := strings.ToLower(name); seen[folded] {
			v.reject(path.Root("aliases"), fmt.Sprintf("contains %q more than once: PVE ignores the case of alias names", name))
		} else {
			seen[folded] = true
		}
		if text, ok := value.(types.String); ok && !text.IsNull() && !text.IsUnknown() {
			v.address(at, text.ValueString())
		}
	}
}

func (v *validation) members(at path.Path, value attr.Value) {
	seen := members{}
	for _, text := range textsOf(value) {
		address, except := strings.CutPrefix(text, "!")
		if !aliasForm.MatchString(address) {
			v.address(at, address)
		}
		if network, err := netip.ParsePrefix(address); err == nil && network.Bits() == 0 {
			v.reject(at, "contains a network of all addresses, which PVE rejects in an IP set: omit the restriction instead")
		}
		if other, known := seen[normalizeNetwork(address)]; known && other != except {
			v.reject(at, fmt.Sprintf("contains %s both as a member and as an exception", address))
		}
		seen[normalizeNetwork(address)] = except
	}
}

// address accepts an address or a network in any notation.
func (v *validation) address(at path.Path, text string) {
	if address, err := netip.ParseAddr(text); err == nil && address.Zone() == "" {
		return
	}
	network, err := netip.ParsePrefix(text)
	switch {
	case err != nil:
		v.reject(at, fmt.Sprintf("contains %q, which is neither an address nor a network", text))
	case network.Masked() != network:
		v.reject(at, fmt.Sprintf("contains %q, which PVE stores as %s: write that instead", text, network.Masked()))
	}
}
