package decoys

import (
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// A use is a decoy that a configuration sets.
type use struct {
	decoy
	// at and label are the path of its object.
	at    *tftypes.AttributePath
	label string
	value encoded
	// superseded is set if the attribute to use instead is set too.
	superseded bool
}

// uses returns the decoys that are set in a value.
func (o *object) uses(at *tftypes.AttributePath, label string, value encoded) []use {
	if !o.many {
		return o.usesInOne(at, label, value)
	}
	var found []use
	for i, entry := range value.members() {
		if value.isList() {
			found = append(found, o.usesInOne(at.WithElementKeyInt(i), fmt.Sprintf("%s[%d]", label, i), entry.value)...)
		} else {
			found = append(found, o.usesInOne(at.WithElementKeyString(entry.key), fmt.Sprintf("%s[%q]", label, entry.key), entry.value)...)
		}
	}
	return found
}

func (o *object) usesInOne(at *tftypes.AttributePath, label string, value encoded) []use {
	var found []use
	attributes := value.members()
	for _, d := range o.decoys {
		given := valueOf(attributes, d.name)
		if typed := given.members(); d.anyType && len(typed) == 2 {
			given = typed[1].value // A dynamic value follows its type.
		}
		if !given.isNull() {
			found = append(found, use{d, at, label, given, !d.lacksAttribute() && !value.at(d.instead).isEmpty()})
		}
	}
	for _, each := range attributes {
		if nested := o.nested[each.key]; nested != nil {
			found = append(found, nested.uses(at.WithAttributeName(each.key), strings.TrimPrefix(label+"."+each.key, "."), each.value)...)
		}
	}
	return found
}

// lacksAttribute reports whether the decoy has no attribute of its own to use instead: every rule
// has an action.
func (d decoy) lacksAttribute() bool { return d.instead == "action" }

// at returns the value at a path of attribute names.
func (e encoded) at(path string) encoded {
	for name := range strings.SplitSeq(path, ".") {
		e = valueOf(e.members(), name)
	}
	return e
}

// losesCondition reports whether a rule would match more than its configuration says.
func (u use) losesCondition() bool { return u.condition && !u.superseded && !u.value.isEmpty() }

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

// report returns the diagnostics for the decoys in a configuration. A rule's condition that is
// unknown may still turn out null during validation, so it is reported only in the plan, and nothing
// else is reported there again.
func (o *object) report(config encoded, planning bool) []*tfprotov6.Diagnostic {
	var found []*tfprotov6.Diagnostic
	for _, each := range o.uses(tftypes.NewAttributePath(), "", config) {
		if deferred := each.losesCondition() && each.value.isUnknown(); deferred == planning {
			found = append(found, each.diagnostic())
		}
	}
	return found
}
