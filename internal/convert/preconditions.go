package convert

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

// precondition makes the plan fail if an argument without a counterpart gets a value.
type precondition struct {
	condition expr.Expr
	message   string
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
	const longestMessage = 130
	text := t.path + t.own.name + " is not supported: " + strings.ReplaceAll(message, "`", "")
	for len(text) > longestMessage && strings.Contains(text, ", ") {
		text = text[:strings.LastIndex(text, ", ")]
	}
	t.preconditions = append(t.preconditions, precondition{holds, text + "."})
}

// limitPreconditions rewrites the conditions from an index on, which belong to a dynamic block.
func (t translation) limitPreconditions(first int, limit func(expr.Expr) expr.Expr) {
	for i := first; i < len(t.preconditions); i++ {
		t.preconditions[i].condition = limit(t.preconditions[i].condition)
	}
}

// lifecycle returns a lifecycle block with its old content and preconditions, or "" if it has neither.
func lifecycle(content string, preconditions []precondition) string {
	sections := []string{content}
	for _, each := range preconditions {
		sections = append(sections, renderBlock("precondition", "condition = "+string(each.condition)+"\nerror_message = "+string(expr.String(each.message))))
	}
	if strings.TrimSpace(strings.Join(sections, "")) == "" {
		return ""
	}
	return renderBlock("lifecycle", sections...)
}
