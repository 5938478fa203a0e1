package firewall

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// What an import finds is in the state, so that a configuration can be made of it. It
// becomes a matter of the resource once it is configured and something is applied; until
// then a plan leaves it as it is, and no rule, set or option is removed for not being
// configured.

// part is the value of an attribute that an import fills, or of an option.
func (m model) part(name string) attr.Value {
	switch name {
	case "comment":
		return m.Comment
	case "rules":
		return m.Rules
	case "ip_sets":
		return m.IPSets
	case "aliases":
		return m.Aliases
	case "comments":
		return m.Comments
	case "spoof_protection":
		return m.Spoofing
	}
	return optionValue(m, name)
}

// parts are the names of all that an import may fill.
var parts = func() []string {
	all := []string{"comment", "rules", "ip_sets", "aliases", "comments", "spoof_protection"}
	for _, o := range options {
		all = append(all, o.name)
	}
	return all
}()

// filled names what the model of an import holds.
func (m model) filled() []string {
	return slices.DeleteFunc(slices.Clone(parts), func(name string) bool { return m.part(name).IsNull() })
}

// silentOn are those of some names that a configuration does not speak of.
func (m model) silentOn(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !m.part(name).IsNull() })
}

// without is the model without some of its parts.
func (m model) without(names []string) model {
	values := m.Options.Attributes()
	for _, name := range names {
		switch name {
		case "comment":
			m.Comment = types.StringNull()
		case "rules":
			m.Rules = types.ListNull(ruleType)
		case "ip_sets":
			m.IPSets = types.MapNull(membersType)
		case "aliases":
			m.Aliases = types.MapNull(types.StringType)
		case "comments":
			m.Comments = types.MapNull(types.StringType)
		case "spoof_protection":
			m.Spoofing = types.MapNull(membersType)
		default:
			values[name] = noOptions.Attributes()[name]
		}
	}
	if !m.Options.IsNull() {
		m.Options = types.ObjectValueMust(optionTypes, values)
	}
	return m
}
