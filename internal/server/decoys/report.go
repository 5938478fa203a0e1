package decoys

import (
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// A use is a decoy that a configuration sets.
type use struct {
	decoy
	// at and label are the path of its object.
	at    *tftypes.AttributePath
	label string
	value rawvalue.Value
	// superseded is set if the attribute to use instead is set too.
	superseded bool
}

// uses returns the decoys that are set in a value.
func (o *object) uses(at *tftypes.AttributePath, label string, value rawvalue.Value) []use {
	if !o.many {
		return o.usesInOne(at, label, value)
	}
	var found []use
	for i, entry := range value.Members() {
		if value.IsList() {
			found = append(found, o.usesInOne(at.WithElementKeyInt(i), fmt.Sprintf("%s[%d]", label, i), entry.Value)...)
		} else {
			found = append(found, o.usesInOne(at.WithElementKeyString(entry.Key), fmt.Sprintf("%s[%q]", label, entry.Key), entry.Value)...)
		}
	}
	return found
}

func (o *object) usesInOne(at *tftypes.AttributePath, label string, value rawvalue.Value) []use {
	var found []use
	attributes := value.Members()
	for _, d := range o.decoys {
		given := rawvalue.Find(attributes, d.name)
		if typed := given.Members(); d.anyType && len(typed) == 2 {
			given = typed[1].Value // A dynamic value follows its type.
		}
		if !given.IsNull() {
			found = append(found, use{d, at, label, given, !d.lacksAttribute() && !value.At(d.instead).IsEmpty()})
		}
	}
	for _, each := range attributes {
		if nested := o.nested[each.Key]; nested != nil {
			found = append(found, nested.uses(at.WithAttributeName(each.Key), strings.TrimPrefix(label+"."+each.Key, "."), each.Value)...)
		}
	}
	return found
}

// lacksAttribute reports whether the decoy has no attribute of its own to use instead: every rule
// has an action.
func (d decoy) lacksAttribute() bool { return d.instead == "action" }

// losesValue reports whether the use has a value, which nothing else gives to the attribute that it resembles.
func (u use) losesValue() bool { return !u.superseded && !u.value.IsEmpty() }

// losesCondition reports whether a rule would match more than its configuration says.
func (u use) losesCondition() bool { return u.condition && u.losesValue() }

// diagnostic reports the use. It does not quote the value, which may be sensitive.
func (u use) diagnostic() *tfprotov6.Diagnostic {
	effect := u.effect
	if u.superseded {
		effect = "The value of " + u.instead + " is in effect."
	} else if u.condition && !u.losesCondition() {
		effect = "It is empty, so the rule loses no condition."
	}
	found := &tfprotov6.Diagnostic{
		Severity: tfprotov6.DiagnosticSeverityWarning, Summary: "An unsupported attribute has no effect", Attribute: u.at.WithAttributeName(u.name),
		Detail: fmt.Sprintf("%s.%s is not an attribute of this provider: use %s instead. %s", u.label, u.name, u.instead, effect),
	}
	if u.losesCondition() {
		found.Severity, found.Summary = tfprotov6.DiagnosticSeverityError, "Unsupported attribute in a firewall rule"
	}
	return found
}

// rejection is the error for a use in an entry that is created or changed.
func (u use) rejection() *tfprotov6.Diagnostic {
	found := u.diagnostic()
	found.Severity, found.Summary = tfprotov6.DiagnosticSeverityError, "Unsupported attribute in a new or changed entry"
	found.Detail += "\n\nRename the key where it is written, which may be a local value, a variable or a module, or set it to null. " +
		"To accept it in a module that you cannot edit, set check_keys = false in the provider block."
	return found
}

// report returns the diagnostics for the decoys in a configuration. A rule's condition that is
// unknown may still turn out null during validation, so it is reported only in the plan, and nothing
// else is reported there again.
func (o *object) report(config rawvalue.Value, planning bool) []*tfprotov6.Diagnostic {
	var found []*tfprotov6.Diagnostic
	for _, each := range o.uses(tftypes.NewAttributePath(), "", config) {
		if deferred := each.losesCondition() && each.value.IsUnknown(); deferred == planning {
			found = append(found, each.diagnostic())
		}
	}
	return found
}
