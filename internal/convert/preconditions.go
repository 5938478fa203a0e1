package convert

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"terraform-provider-proxmox/internal/convert/expr"
)

// precondition makes the plan fail if an argument without a counterpart gets a value.
type precondition struct {
	condition expr.Expr
	// arguments are those of one block for which the advice is the same.
	arguments []string
	block     hcl.Range
	advice    string
}

// message returns the error message, without the end of a long advice.
func (p precondition) message() string {
	const longestMessage = 130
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
	if t.own.value == nil {
		t.Manual(message)
		return
	}
	holds := t.Fill(condition)
	if holds == expr.True {
		return
	}
	meets := func(value expr.Expr) bool {
		return condition.Fill(expr.Facts{}, func(string) expr.Expr { return value }) == expr.True
	}
	isSet := slices.ContainsFunc(t.facts().Of(t.Get("").Parse()), func(origin expr.Origin) bool {
		return !origin.Input && (!origin.Value.IsWhollyKnown() || !meets(expr.Literal(origin.Value)))
	})
	// In a nested block the state also has values that the old provider computed.
	wasSet := t.path == "" && slices.ContainsFunc(t.stored, func(stored stateObject) bool { return !meets(stored.get(t.own.name)) })
	if isSet || wasSet || t.inProvider {
		t.Manual(message)
		return
	}
	t.Note("nothing sets it, and a precondition now rejects a value: " + message)
	name := t.path + t.own.name
	if n := len(t.preconditions); n > 0 && t.preconditions[n-1].block == t.at && t.preconditions[n-1].advice == message {
		before := &t.preconditions[n-1]
		before.condition, before.arguments = expr.And(before.condition, holds), append(before.arguments, name)
		return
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
