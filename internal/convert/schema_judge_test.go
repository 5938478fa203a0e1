package convert_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"github.com/zclconf/go-cty/cty"
	ctyconvert "github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"terraform-provider-proxmox/internal/convert"
	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/server/decoys"
)

// ourSchema has the attributes of this provider's blocks by kind and type, such as "data.proxmox_vm".
var ourSchema = sync.OnceValue(func() map[string][]*tfprotov6.SchemaAttribute {
	ctx := context.Background()
	schemas, err := provider.Serve(ctx, "test").GetProviderSchema(ctx, &tfprotov6.GetProviderSchemaRequest{})
	if err != nil {
		panic(err)
	}
	all := map[string][]*tfprotov6.SchemaAttribute{"provider.proxmox": schemas.Provider.Block.Attributes}
	for kind, types := range map[string]map[string]*tfprotov6.Schema{"resource.": schemas.ResourceSchemas, "data.": schemas.DataSourceSchemas} {
		for name, schema := range types {
			all[kind+name] = schema.Block.Attributes
		}
	}
	return all
})

// moreFunctions adds the functions that the conversion of all types calls.
var moreFunctions = func() map[string]function.Function {
	all := maps.Clone(terraform)
	all["keys"], all["trimspace"], all["sort"], all["setintersection"] = stdlib.KeysFunc, stdlib.TrimSpaceFunc, stdlib.SortFunc, stdlib.SetIntersectionFunc
	all["anytrue"] = withElements(func(all []cty.Value) cty.Value { return cty.BoolVal(slices.ContainsFunc(all, cty.True.RawEquals)) })
	all["sensitive"] = stdlib.MakeToFunc(cty.DynamicPseudoType)
	all["startswith"] = function.New(&function.Spec{
		Params: []function.Parameter{{Type: cty.String}, {Type: cty.String}}, Type: function.StaticReturnType(cty.Bool),
		Impl: func(texts []cty.Value, _ cty.Type) (cty.Value, error) {
			return cty.BoolVal(strings.HasPrefix(texts[0].AsString(), texts[1].AsString())), nil
		},
	})
	return all
}()

// convertedFile is a converted configuration of one file.
type convertedFile struct {
	text string
	body *hclsyntax.Body
	// toDo has the to-dos, and told all findings.
	toDo, told string
}

// needsState matches the to-dos about what may exist, which a state without the resource would rule out.
var needsState = regexp.MustCompile("vmid_range|with -state|is created without an import")

// converter converts in one directory, and each text once.
type converter struct {
	t    *testing.T
	dir  string
	done map[string]*convertedFile
}

func newConverter(t *testing.T) *converter {
	t.Helper()
	return &converter{t, t.TempDir(), map[string]*convertedFile{}}
}

func (c *converter) convert(text string) *convertedFile {
	if c.done[text] != nil {
		return c.done[text]
	}
	file := filepath.Join(c.dir, "main.tf")
	must(c.t, os.WriteFile(file, []byte(text), 0o600))
	result, err := convert.Convert(c.dir, options(""))
	if err != nil {
		c.t.Fatal(err, text)
	}
	must(c.t, result.Write())
	written, err := os.ReadFile(file)
	must(c.t, err)
	for _, name := range result.Files() {
		must(c.t, os.Remove(filepath.Join(c.dir, name)))
	}
	out := &convertedFile{text: string(written), body: bodyOf(c.t, string(written))}
	for _, finding := range result.Findings {
		out.told += finding.Message + "\n"
		if finding.Level == convert.ToDo && !needsState.MatchString(finding.Message) {
			out.toDo += finding.Message + "\n"
		}
	}
	c.done[text] = out
	return out
}

// effect is what a conversion does for some values of its variables.
type effect struct {
	*convertedFile
	// settings has the values that this provider gets, by their paths.
	settings map[string]string
	// faults has what Terraform or this provider's schema would reject.
	faults []string
	// isRefused is set if a precondition fails.
	isRefused bool
	ctx       *hcl.EvalContext
}

// with evaluates the conversion for variables, which are the items of an object.
func (c *convertedFile) with(variables string) *effect {
	values, _ := expr.Expr("{ once = [1], " + variables + " }").Const()
	e := &effect{convertedFile: c, settings: map[string]string{}, ctx: &hcl.EvalContext{Functions: moreFunctions, Variables: map[string]cty.Value{"var": values}}}
	locals := map[string]cty.Value{}
	for _, block := range c.body.Blocks {
		if block.Type == "locals" {
			for name, attribute := range block.Body.Attributes {
				locals[name] = e.evaluate(attribute.Expr)
			}
			e.ctx.Variables["local"] = cty.ObjectVal(locals)
		}
	}
	for _, block := range c.body.Blocks {
		if len(block.Labels) > 0 && ourSchema()[block.Type+"."+block.Labels[0]] != nil && block.Body.Attributes["provider"] == nil {
			e.addInstances(block)
		}
	}
	return e
}

// addInstances adds a block once, or for the one element that its for_each may have.
func (e *effect) addInstances(block *hclsyntax.Block) {
	forEach := block.Body.Attributes["for_each"]
	if forEach == nil {
		e.addBlock(block)
		return
	}
	entries := e.evaluate(forEach.Expr)
	if !entries.IsKnown() || entries.IsNull() || !entries.Type().IsObjectType() && !entries.Type().IsMapType() || entries.LengthInt() > 1 {
		e.faults = append(e.faults, "for_each is no known map with at most one element")
		return
	}
	for key, value := range entries.Elements() {
		e.ctx.Variables["each"] = cty.ObjectVal(map[string]cty.Value{"key": key, "value": value})
		e.addBlock(block)
	}
	delete(e.ctx.Variables, "each")
}

func (e *effect) addBlock(block *hclsyntax.Block) {
	values := map[string]cty.Value{}
	for name, attribute := range block.Body.Attributes {
		if !slices.Contains([]string{"count", "for_each", "depends_on"}, name) {
			values[name] = e.evaluate(attribute.Expr)
		}
	}
	name := block.Type + "." + block.Labels[0]
	e.addObject(name, ourSchema()[name], cty.ObjectVal(values))
	for _, lifecycle := range block.Body.Blocks {
		for _, precondition := range lifecycle.Body.Blocks {
			e.isRefused = e.isRefused || e.evaluate(precondition.Body.Attributes["condition"].Expr).RawEquals(cty.False)
		}
	}
}

// evaluate computes an expression, in which other resources are unknown.
func (e *effect) evaluate(node hcl.Expression) cty.Value {
	for _, variable := range node.Variables() {
		if root := variable.RootName(); strings.HasPrefix(root, "proxmox_") && e.ctx.Variables[root] == cty.NilVal {
			e.ctx.Variables[root] = cty.DynamicVal
		}
	}
	value, diags := node.Value(e.ctx)
	if diags.HasErrors() {
		e.faults = append(e.faults, diags.Error())
	}
	return value
}

// addObject checks an object against its attributes, and records its values.
func (e *effect) addObject(path string, attributes []*tfprotov6.SchemaAttribute, object cty.Value) {
	if !object.Type().IsObjectType() && !object.Type().IsMapType() {
		e.faults = append(e.faults, path+" is no object")
		return
	}
	if !withoutEffect.MatchString(path) {
		e.settings[path] = "{}"
	}
	values := object.AsValueMap()
	for _, attribute := range attributes {
		value, at := values[attribute.Name], path+"."+attribute.Name
		delete(values, attribute.Name)
		switch {
		case value.IsNull() && attribute.Required:
			e.faults = append(e.faults, at+" is required")
		case value.IsNull():
		case !attribute.Required && !attribute.Optional || decoys.Is(attribute.Description):
			e.faults = append(e.faults, at+" cannot be set")
		default:
			e.addValue(at, attribute, value)
		}
	}
	for name := range values {
		e.faults = append(e.faults, path+" has no attribute "+name)
	}
}

func (e *effect) addValue(path string, attribute *tfprotov6.SchemaAttribute, value cty.Value) {
	switch nested := attribute.NestedType; {
	case !value.IsKnown():
		e.settings[path] = "unknown"
	case nested == nil:
		typed, err := ctyconvert.Convert(value, ctyType(attribute.Type))
		if err != nil {
			e.faults = append(e.faults, path+": "+err.Error())
		} else if e.settings[path] = "unknown"; typed.IsWhollyKnown() {
			e.settings[path] = string(expr.Literal(typed))
		}
		if e.settings[path] == "{}" && withoutEffect.MatchString(path) || e.settings[path] == "false" && attribute.Name == "foreign" {
			delete(e.settings, path)
		}
	case nested.Nesting == tfprotov6.SchemaObjectNestingModeSingle:
		e.addObject(path, nested.Attributes, value)
	case !value.CanIterateElements():
		e.faults = append(e.faults, path+" is no collection")
	default:
		for key, element := range value.Elements() {
			if name, _ := expr.TextOf(key); !element.IsNull() {
				e.addObject(path+"."+name, nested.Attributes, element)
			}
		}
	}
}

func ctyType(typ tftypes.Type) cty.Type {
	text, _ := typ.MarshalJSON() //nolint:staticcheck // Both libraries read this form.
	converted, _ := ctyjson.UnmarshalType(text)
	return converted
}

// isLeft reports whether the user learns that the configuration was not converted as it is.
func (e *effect) isLeft() bool { return e.toDo != "" || e.isRefused }

// differences returns the settings in which two effects differ.
func (e *effect) differences(other *effect) []string {
	all := maps.Clone(e.settings)
	maps.Copy(all, other.settings)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(path string) bool { return e.settings[path] == other.settings[path] })
}

// disagreement describes how another form of the same configuration differs, or returns "".
func (e *effect) disagreement(other *effect) string {
	switch {
	case e.isLeft() && other.isLeft():
		return ""
	case e.isLeft() != other.isLeft():
		return "only one form is left to do: " + e.toDo + other.toDo
	case !slices.Equal(e.faults, other.faults):
		return "it is invalid: " + strings.Join(other.faults, "; ")
	}
	var text strings.Builder
	for _, path := range e.differences(other) {
		if strings.HasSuffix(path, ".boot_order") && strings.Contains(other.told, "boot_order") {
			continue // For computed devices, the report says that the default order is not written out.
		}
		if strings.HasSuffix(path, "proxmox_container.protection") && other.settings[path] == "false" && e.settings[path] == "" {
			continue // A container that may be a clone gets this default, which any other has anyway.
		}
		fmt.Fprintf(&text, "%s is %q instead of %q; ", path, other.settings[path], e.settings[path])
	}
	return text.String()
}

// exampleOf returns an object with each of some attributes. A map has the keys that the samples use.
func exampleOf(attributes []*tfprotov6.SchemaAttribute) cty.Value {
	values := map[string]cty.Value{}
	for _, attribute := range attributes {
		switch nested := attribute.NestedType; {
		case decoys.Is(attribute.Description):
		case nested == nil:
			values[attribute.Name] = cty.UnknownVal(ctyType(attribute.Type))
		case nested.Nesting == tfprotov6.SchemaObjectNestingModeSingle:
			values[attribute.Name] = exampleOf(nested.Attributes)
		case nested.Nesting == tfprotov6.SchemaObjectNestingModeMap:
			elements := map[string]cty.Value{}
			for key := range strings.FieldsSeq("a a/a default 104 net0 scsi0 ide2 ide3 mp0 dev0 usb0 serial0 virtiofs0 hostpci0 numa0") {
				elements[key] = exampleOf(nested.Attributes)
			}
			values[attribute.Name] = cty.MapVal(elements)
		default:
			values[attribute.Name] = cty.ListVal([]cty.Value{exampleOf(nested.Attributes)})
		}
	}
	return cty.ObjectVal(values)
}

// examples has an example for each of this provider's blocks.
var examples sync.Map

func exampleOfBlock(block *hclsyntax.Block) cty.Value {
	name := block.Type + "." + block.Labels[0]
	example, _ := examples.LoadOrStore(name, sync.OnceValue(func() cty.Value { return exampleOf(ourSchema()[name]) }))
	return example.(func() cty.Value)()
}
