package firewall

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// An import stores everything it finds in the state, so that a configuration can be generated from
// it. The resource manages such a value only after it has been configured and applied. Until then
// plans leave it unchanged, so no rule, set or option is removed just because it is not configured.

// part returns the value of an option, or of an attribute that an import fills.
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

// parts lists the attributes and options that an import may fill.
var parts = func() []string {
	all := []string{"comment", "rules", "ip_sets", "aliases", "comments", "spoof_protection"}
	for _, o := range options {
		all = append(all, o.name)
	}
	return all
}()

// filled returns the names of the parts that are not null.
func (m model) filled() []string {
	return slices.DeleteFunc(slices.Clone(parts), func(name string) bool { return m.part(name).IsNull() })
}

// unconfigured returns those of the names that the configuration leaves null.
func (m model) unconfigured(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !m.part(name).IsNull() })
}

// without returns the model with the named parts set to null.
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

// giveUpImported lets a destroy remove the imported parts that a written ownership covers: all, or the rules with the tag.
func (j *job) giveUpImported() {
	j.inherited = slices.DeleteFunc(j.inherited, func(name string) bool { return j.isExclusive || (name == "rules" && j.own != "") })
}

// warnOfImported names the imported parts that a destroy has left.
func (j *job) warnOfImported() {
	if len(j.inherited) == 0 {
		return
	}
	j.diags.AddWarning("Imported firewall settings stay in effect",
		fmt.Sprintf("This resource has imported these parts of the firewall of %s, and has never applied them: %s. "+
			"Remove them in Proxmox VE if nobody needs them.", j.scope, strings.Join(j.inherited, ", ")))
}
