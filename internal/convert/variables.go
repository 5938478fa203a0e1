package convert

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"terraform-provider-proxmox/internal/convert/expr"
)

// originsOfName traces a path that starts with the name of a local or of a variable.
func (m *module) originsOfName(root string, path []string) []expr.Origin {
	if file := m.snippetNamed(path[0]); root == "local" && file != nil && (len(path) > 1 || !file.repeats()) {
		return computed(cty.String, nil, expr.MeansUnset)
	}
	key := root + "." + strings.Join(path, ".")
	if all, known := m.origins[key]; known {
		return all
	}
	if m.origins == nil {
		m.origins = map[string][]expr.Origin{}
	}
	m.origins[key] = unknown() // For a cycle.
	if local, declared := m.locals[path[0]]; root == "local" && declared {
		all := slices.Clone(m.frameOf(nil).origins(local.node, path[1:]))
		for i := range all {
			all[i].Editable = !all[i].Example
		}
		m.origins[key] = all
	} else if variable, declared := m.variables[path[0]]; root == "var" && declared {
		m.origins[key] = m.originsOfVariable(variable.node, path[1:])
	}
	return m.origins[key]
}

// originsOfVariable allows any value that a variable's type and validations do. What the
// configuration passes today is only an example.
func (m *module) originsOfVariable(variable *hclsyntax.Block, path []string) []expr.Origin {
	part, exists := declarationOf(variable).at(path)
	if !exists {
		return nil
	}
	examples := m.examplesOf(variable, path)
	if part.optional {
		examples = append(examples, expr.Origin{Value: part.fallback})
	}
	for i := range examples {
		examples[i].Example, examples[i].Editable = true, false
	}
	isDeclared := len(path) == 0 || part.typ != cty.DynamicPseudoType
	// Nobody passes null to a root module, unless its defaults or variable files show it.
	nullUnexpected := m.isDeployed() && isDeclared
	neverNull := part.optional && !part.fallback.IsNull() || len(path) == 0 && constantText(variable.Body, "nullable") == "false"
	if neverNull {
		examples = without(examples, cty.Value.IsNull)
	}
	required := m.isRoot() && isDeclared && len(examples) == 0 && variable.Body.Attributes["default"] == nil && !declarationOf(variable).hasOptionalOn(path)
	return append(examples, expr.Origin{Value: cty.UnknownVal(part.typ.WithoutOptionalAttributesDeep()), Input: true, Required: required, Excludes: func(value cty.Value) bool {
		value, err := convert.Convert(value, part.typ)
		return err != nil || value.IsNull() && (neverNull || nullUnexpected) || len(path) == 0 && rejects(variable, value)
	}})
}

// isDeployed reports whether a module is a root module that nothing else calls: it has a state or
// configures its provider.
func (m *module) isDeployed() bool {
	return m.isRoot() && (m.state != nil || m.hasProviderBlock())
}

func (m *module) examplesOf(variable *hclsyntax.Block, path []string) []expr.Origin {
	var all []expr.Origin
	add := func(in *frame, body *hclsyntax.Body, name string) {
		if attribute := body.Attributes[name]; attribute != nil {
			all = append(all, in.origins(attribute.Expr, path)...)
		}
	}
	add(m.frameOf(nil), variable.Body, "default")
	usesDefault := m.isRoot() && !m.alwaysSets(variable.Labels[0]) || constantText(variable.Body, "nullable") == "false"
	for _, caller := range m.callers {
		usesDefault = usesDefault || caller.block.Body.Attributes[variable.Labels[0]] == nil
	}
	for i := range all {
		all[i].Overridden = !usesDefault
	}
	for _, caller := range m.callers {
		add(caller.parent.frameOf(caller.block.Body), caller.block.Body, variable.Labels[0])
	}
	for _, values := range m.variableFiles {
		add(m.frameOf(nil), values, variable.Labels[0])
	}
	return all
}

// alwaysSets reports whether a variable is in a .tfvars file that the CLI reads without -var-file.
func (m *module) alwaysSets(variable string) bool {
	return slices.ContainsFunc(m.variableFiles, func(values *hclsyntax.Body) bool {
		name := values.SrcRange.Filename
		return values.Attributes[variable] != nil && (name == "terraform.tfvars" || strings.HasSuffix(name, ".auto.tfvars"))
	})
}

// readVariableFiles returns the .tfvars files of a directory. They only give examples, so one that
// cannot be read, for example because it is encrypted, is skipped.
func readVariableFiles(dir string) []*hclsyntax.Body {
	entries, _ := os.ReadDir(dir)
	var all []*hclsyntax.Body
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".tfvars" {
			continue
		}
		if f, err := readFile(filepath.Join(dir, entry.Name()), entry.Name()); err == nil {
			all = append(all, f.body)
		}
	}
	return all
}

// declaration is what a variable's type says about a part of its value.
type declaration struct {
	typ      cty.Type
	defaults *typeexpr.Defaults
	// optional is set for an optional attribute, which gets the fallback in place of null.
	optional bool
	fallback cty.Value
}

func declarationOf(variable *hclsyntax.Block) declaration {
	if attribute := variable.Body.Attributes["type"]; attribute != nil {
		if typ, defaults, diags := typeexpr.TypeConstraintWithDefaults(attribute.Expr); !diags.HasErrors() {
			return declaration{typ: typ, defaults: defaults}
		}
	}
	return declaration{typ: cty.DynamicPseudoType}
}

// at returns the declaration at a path, unless the type has no such part.
func (d declaration) at(path []string) (declaration, bool) {
	for _, name := range path {
		inner := declaration{fallback: expr.Nothing}
		switch {
		case d.typ.IsCollectionType():
			inner.typ, name = d.typ.ElementType(), ""
		case !d.typ.IsObjectType() || name == anyKey:
			return declaration{typ: cty.DynamicPseudoType}, true
		case !d.typ.HasAttribute(name):
			return d, false
		default:
			inner.typ, inner.optional = d.typ.AttributeType(name), d.typ.AttributeOptional(name)
		}
		if d.defaults != nil {
			inner.defaults = d.defaults.Children[name]
			if fallback, has := d.defaults.DefaultValues[name]; has {
				inner.fallback = fallback
			}
		}
		d = inner
	}
	return d, true
}

// hasOptionalOn reports whether a path leads through an optional attribute.
func (d declaration) hasOptionalOn(path []string) bool {
	for i := range path {
		if part, exists := d.at(path[:i+1]); exists && part.optional {
			return true
		}
	}
	return false
}

// exactFunctions are computed here as Terraform does.
var exactFunctions = strings.Fields("can try contains regex regexall lower upper tonumber tostring")

// rejects reports whether a validation of a variable fails for a value.
func rejects(variable *hclsyntax.Block, value cty.Value) bool {
	name := variable.Labels[0]
	ctx := &hcl.EvalContext{Functions: expr.Functions, Variables: map[string]cty.Value{"var": cty.ObjectVal(map[string]cty.Value{name: value})}}
	return slices.ContainsFunc(variable.Body.Blocks, func(validation *hclsyntax.Block) bool {
		condition := validation.Body.Attributes["condition"]
		if condition == nil || !isComputable(condition.Expr, "var."+name) || !expr.CanEvaluate(condition.Expr, ctx) {
			return false
		}
		result, diags := condition.Expr.Value(ctx)
		return diags.HasErrors() || result.RawEquals(cty.False)
	})
}

// isComputable reports whether an expression needs nothing but one reference and exactFunctions.
func isComputable(node hclsyntax.Expression, reference string) bool {
	switch n := node.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		return referenceText(n) == reference
	case *hclsyntax.FunctionCallExpr:
		if !slices.Contains(exactFunctions, n.Name) {
			return false
		}
	}
	return !slices.ContainsFunc(expr.Children(node), func(child hclsyntax.Expression) bool { return !isComputable(child, reference) })
}
