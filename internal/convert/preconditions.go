package convert

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
)

// precondition makes the plan fail if an argument without a counterpart gets a value.
type precondition struct {
	condition expr.Expr
	// arguments are those of one block for which the advice is the same.
	arguments []string
	block     hcl.Range
	advice    string
	// leftover, if set, is the argument or block, for which a later row may yet be found.
	leftover *item
}

// longestMessage keeps an error_message within [longestLine].
const longestMessage = 130

// message returns the error message, without the end of a long advice.
func (p precondition) message() string {
	subject := p.arguments[0] + " is"
	if n := len(p.arguments) - 1; n > 0 {
		subject = strings.Join(p.arguments[:n], ", ") + " and " + p.arguments[n] + " are"
	}
	advice := strings.ReplaceAll(p.advice, "`", "")
	subject += " not supported: "
	for len(subject+advice) > longestMessage && strings.Contains(advice, ", ") {
		advice = advice[:strings.LastIndex(advice, ", ")]
	}
	return subject + advice + "."
}

// Require implements [mapping.Source]. An argument that only passes a variable on, which nothing
// sets, is nothing to do: a precondition tells whoever sets it later.
func (t translation) Require(condition expr.Form, message string) {
	switch holds := t.unsetCondition(condition); holds {
	case expr.True:
	case "":
		t.Manual(message)
	default:
		t.Note(nothingSets + message)
		t.addPrecondition(holds, message)
	}
}

const nothingSets = "nothing sets it, and a precondition now rejects a value: "

// unsetCondition returns the condition that the argument at hand meets a form, or that the dynamic
// block at hand does not occur. It returns "" unless that holds today, and a precondition can check it.
func (t translation) unsetCondition(form expr.Form) expr.Expr {
	subject := t.own.value
	if t.own.over != nil {
		subject, form = t.absence(t.own.over)
	}
	if subject == nil {
		return ""
	}
	text := t.text(subject)
	holds := form.Fill(t.facts(), func(string) expr.Expr { return text })
	if holds == expr.True {
		return holds
	}
	meets := func(value expr.Expr) bool {
		return form.Fill(expr.Facts{}, func(string) expr.Expr { return value }) == expr.True
	}
	mayBeUnset := func(origin expr.Origin) bool { return origin.Input && (!origin.Required || t.optional) }
	given := slices.DeleteFunc(slices.Clone(t.facts().Of(text.Parse())), mayBeUnset)
	isRequired := len(given) == 0 && !t.optional // Its value comes from the command line or the environment.
	isSet := slices.ContainsFunc(given, func(origin expr.Origin) bool {
		return !origin.Value.IsWhollyKnown() || !meets(expr.Literal(origin.Value))
	})
	// In a nested block the state also has values that the old provider computed.
	wasSet := t.path == "" && slices.ContainsFunc(t.stored, func(stored stateObject) bool {
		return len(stored.blocks(t.own.name)) > 0 || t.own.value != nil && !meets(stored.get(t.own.name))
	})
	if isRequired || isSet || wasSet || t.owner == nil || t.owner.leader != t.owner {
		return ""
	}
	return holds
}

// absence returns what decides whether a dynamic block occurs, and the condition that it does not.
func (t translation) absence(over hclsyntax.Expression) (hclsyntax.Expression, expr.Form) {
	choice, isChoice := expr.Unwrap(over).(*hclsyntax.ConditionalExpr)
	if !isChoice {
		return over, `length($) == 0`
	}
	isEmpty := func(branch hclsyntax.Expression) bool { return t.text(branch) == "[]" || t.text(branch) == "{}" }
	test, compares := expr.Unwrap(choice.Condition).(*hclsyntax.BinaryOpExpr)
	switch {
	case !compares && isEmpty(choice.FalseResult):
		return choice.Condition, `!$`
	case !compares || !t.text(test.RHS).IsNull():
	case test.Op == hclsyntax.OpNotEqual && isEmpty(choice.FalseResult), test.Op == hclsyntax.OpEqual && isEmpty(choice.TrueResult):
		return test.LHS, `$ == null`
	}
	return nil, ""
}

// guardLeftovers prepares preconditions for what no row has converted so far, and is only passed through.
func (t translation) guardLeftovers() {
	t.report = &report{} // What is not guarded is reported as a whole.
	for _, each := range t.body.items {
		if each.used {
			continue
		}
		t.own = each
		if holds := t.unsetCondition(`$ == null || $ == ""`); holds != "" && holds != expr.True {
			t.preconditions = append(t.preconditions, precondition{condition: holds, arguments: []string{t.path + each.name}, advice: noCounterpart, leftover: each})
		}
	}
}

const noCounterpart = "it was not converted, so leave it unset"

// settleLeftovers keeps the preconditions of what no row has converted in the end.
func (t translation) settleLeftovers() {
	t.preconditions = slices.DeleteFunc(t.preconditions, func(p precondition) bool { return p.leftover != nil && p.leftover.used })
	for _, each := range t.preconditions {
		if left := each.leftover; left != nil {
			left.used, left.content = true, nil
			t.report.note(left.at, each.arguments[0]+": "+nothingSets+noCounterpart)
		}
	}
}

// addPrecondition adds a condition for the argument at hand.
func (t translation) addPrecondition(holds expr.Expr, message string) {
	name := t.path + t.own.name
	if n := len(t.preconditions); n > 0 && t.preconditions[n-1].block == t.at && t.preconditions[n-1].advice == message {
		joined := t.preconditions[n-1]
		joined.condition, joined.arguments = expr.And(joined.condition, holds), append(joined.arguments, name)
		if len(joined.message()) <= longestMessage+len(".") {
			t.preconditions[n-1] = joined
			return
		}
	}
	t.preconditions = append(t.preconditions, precondition{condition: holds, arguments: []string{name}, block: t.at, advice: message})
}

// limitPreconditions rewrites the conditions from an index on, which belong to a dynamic block.
func (t translation) limitPreconditions(first int, limit func(expr.Expr) expr.Expr) {
	for i := first; i < len(t.preconditions); i++ {
		t.preconditions[i].condition = limit(t.preconditions[i].condition)
		t.preconditions[i].block = hcl.Range{} // A later condition would be outside the loop.
	}
}

// lifecycle returns a lifecycle block with its old content and preconditions, or "" if it has neither.
func lifecycle(content string, preconditions []precondition) string {
	sections := []string{content}
	for _, each := range preconditions {
		sections = append(sections, renderBlock("precondition", "condition = "+string(each.condition)+"\nerror_message = "+string(expr.String(each.message()))))
	}
	if strings.TrimSpace(strings.Join(sections, "")) == "" {
		return ""
	}
	return renderBlock("lifecycle", sections...)
}
