package expr

import (
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// Chance is what is known about whether an expression has a certain value.
type Chance int

// The chances, in rising order.
const (
	Never Chance = iota
	// Unknown means that nothing rules the value out.
	Unknown
	// Seen means that the configuration has the value in a default, an argument or a branch.
	Seen
)

// Origin is one of the places from which an expression may get its value.
type Origin struct {
	// Value is a constant, or an unknown value of the type, as far as that is known.
	Value cty.Value
	// Excludes, if set, rules values out for an unknown Value.
	Excludes func(cty.Value) bool
	// Parts, if set, returns the origins of each part from which an unknown text is joined.
	Parts func() [][]Origin
	// Input is set for an input variable, or a part of one.
	Input bool
	// Required is set for an Input that must get a value, which no file shows.
	Required bool
	// Example is set for what an input variable gets today. It does not limit what it gets tomorrow.
	Example bool
	// Editable is set for a constant in a local, which its owner expects to be able to change.
	Editable bool
	// Overridden is set for the default of a variable that every caller sets, or a file that the CLI always reads.
	Overridden bool
	// Block is the type of the resource or data source that the value is read from, or "".
	Block string
}

// Facts is what is known about the expressions in one place. The zero value knows only constants.
type Facts struct {
	Origins func(node hclsyntax.Expression) []Origin
	// WithoutFunctions is set where this provider's functions cannot be called.
	WithoutFunctions bool
}

// Of returns the origins of a node. There is at least one.
func (facts Facts) Of(node hclsyntax.Expression) []Origin {
	if constant, ok := Evaluate(node, nil); ok {
		return []Origin{{Value: constant}}
	}
	if node != nil && facts.Origins != nil {
		if all := facts.Origins(node); len(all) > 0 {
			return all
		}
	}
	return []Origin{{Value: cty.DynamicVal}}
}

// Chance returns the chance that a node has a value, which is null, a string, a number or a bool.
func (facts Facts) Chance(node hclsyntax.Expression, value cty.Value) Chance {
	chance := Never
	for _, origin := range facts.Of(node) {
		chance = max(chance, origin.Chance(value))
	}
	return chance
}

// Chance returns the chance that a value comes from the origin.
func (o Origin) Chance(value cty.Value) Chance {
	switch known := o.Value.IsKnown(); {
	case known && Same(o.Value, value):
		return Seen
	case known && o.Editable && !MeansUnset(value):
		return Unknown
	case known || o.Example || o.Excludes != nil && o.Excludes(value):
		return Never
	}
	return Unknown
}

// Type returns the type that a node has unless it is null. Of a collection it knows only the kind:
// a list stands for a tuple too.
func (facts Facts) Type(node hclsyntax.Expression) cty.Type {
	var found []cty.Type
	for _, origin := range facts.Of(node) {
		typ := origin.Value.Type()
		if typ.IsListType() || typ.IsTupleType() {
			typ = List
		}
		if !origin.Example && !origin.Value.IsNull() {
			found = append(found, typ)
		}
	}
	for _, typ := range found {
		if !typ.Equals(found[0]) {
			return cty.DynamicPseudoType
		}
	}
	return append(found, cty.DynamicPseudoType)[0]
}

// List is the type of any list or tuple.
var List = cty.List(cty.DynamicPseudoType)

// Nothing is the value null.
var Nothing = cty.NullVal(cty.DynamicPseudoType)

// Same compares two constants as Terraform does after converting an argument: "0" is 0.
func Same(a, b cty.Value) bool {
	textA, isTextA := TextOf(a)
	textB, isTextB := TextOf(b)
	return a.IsNull() && b.IsNull() || isTextA && isTextB && textA == textB
}

// MeansUnset reports whether a value is one by which providers mean "not set".
func MeansUnset(value cty.Value) bool {
	text, isText := TextOf(value)
	return value.IsNull() || isText && (text == "" || text == "0" || text == "-1")
}
