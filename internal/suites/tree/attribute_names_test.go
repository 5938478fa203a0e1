package tree_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/resources/container"
	"terraform-provider-proxmox/internal/resources/vm"
)

// TestGuestLiteralsNameAttributes checks the names by which the code of guests looks up attributes. A
// misspelled one compiles, and yields nil.
func TestGuestLiteralsNameAttributes(t *testing.T) {
	t.Parallel()
	all := attributesOf(t, vm.New(), vm.NewTemplate(), container.New())
	ofVM, ofContainer := attributesOf(t, vm.New(), vm.NewTemplate()), attributesOf(t, container.New())
	schemas := map[string]attributeNames{}
	for _, dir := range []string{"vm", "vm/vmplan", "vm/vmmodel"} {
		schemas["internal/resources/"+dir] = ofVM
	}
	for _, dir := range []string{"container", "container/ctplan", "container/ctmodel"} {
		schemas["internal/resources/"+dir] = ofContainer
	}
	for _, dir := range []string{"guests", "guestplan", "guestcheck", "guestapply", "guestnet", "guestschema", "startcheck", "successor"} {
		schemas["internal/engine/"+dir] = all
	}
	positions, files := token.NewFileSet(), map[string]*ast.File{}
	for _, name := range goFiles(t) {
		if _, isGuestCode := schemas[path.Dir(name)]; !isGuestCode || strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(positions, name, checkout.Read(t, name), parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = file
	}
	finder, count := lookupFinder{returnsFields: map[string]bool{"Elements": true}}, 0
	for _, file := range files {
		finder.learnFunctions(file)
	}
	for name, file := range files {
		names := schemas[path.Dir(name)]
		for _, each := range finder.lookupsIn(file) {
			count++
			literal, _ := strconv.Unquote(each.literal.Value)
			isNested := each.mayBeNested && names.nested[literal]
			if !names.top[literal] && !isNested {
				t.Errorf("%s: the schema has no attribute %q there", positions.Position(each.literal.Pos()), literal)
			}
		}
	}
	if count < 300 {
		t.Errorf("only %d look-ups were found: this test no longer recognizes them", count)
	}
}

// attributeNames has the attributes of resources, and those inside them.
type attributeNames struct{ top, nested map[string]bool }

func attributesOf(t *testing.T, resources ...resource.Resource) attributeNames {
	t.Helper()
	names := attributeNames{top: map[string]bool{}, nested: map[string]bool{}}
	var add func(typ attr.Type, to map[string]bool)
	add = func(typ attr.Type, to map[string]bool) {
		switch typ := typ.(type) {
		case attr.TypeWithElementType:
			add(typ.ElementType(), to)
		case attr.TypeWithAttributeTypes:
			for name, inner := range typ.AttributeTypes() {
				to[name] = true
				add(inner, names.nested)
			}
		}
	}
	for _, each := range resources {
		var resp resource.SchemaResponse
		each.Schema(t.Context(), resource.SchemaRequest{}, &resp)
		add(resp.Schema.Type(), names.top)
	}
	return names
}

// The functions whose string arguments are the names of top-level attributes, or of any attributes.
var (
	takeTopNames = []string{
		"At", "Root", "Text", "Integer", "List", "SetUnknown", "SetNullAt", "Differs", "Elements", "HasUnknown", "KeepUndecided",
		"FollowsTemplate", "LeavesAttribute", "PlanFixed", "Removed", "SetIfUnknown",
	}
	takeAnyNames = []string{"AtName", "SetRolling", "VolumeValues", "changedValues", "child"}
)

const fieldsType = "map[string]attr.Value"

type attributeLookup struct {
	literal     *ast.BasicLit
	mayBeNested bool
}

// lookupFinder finds look-ups by syntax alone, since a type check of the provider takes too long.
type lookupFinder struct {
	// returnsFields has the functions that return or yield the attributes of an object.
	returnsFields map[string]bool
}

func (f lookupFinder) learnFunctions(file *ast.File) {
	for _, each := range file.Decls {
		if function, ok := each.(*ast.FuncDecl); ok && function.Type.Results != nil && types.ExprString(function.Type.Results.List[0].Type) == fieldsType {
			f.returnsFields[function.Name.Name] = true
		}
	}
}

// lastName returns the name that an identifier, a selector or the function of a call ends in.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.CallExpr:
		return lastName(e.Fun)
	}
	return ""
}

func (f lookupFinder) lookupsIn(file *ast.File) (found []attributeLookup) {
	add := func(e ast.Expr, mayBeNested bool) {
		if literal, ok := e.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			found = append(found, attributeLookup{literal, mayBeNested})
		}
	}
	variables := map[string]bool{}
	isFields := func(e ast.Expr) bool {
		if _, isCall := e.(*ast.CallExpr); isCall {
			return f.returnsFields[lastName(e)]
		}
		return variables[types.ExprString(e)]
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			clear(variables)
		case *ast.Field:
			for _, name := range node.Names {
				variables[name.Name] = types.ExprString(node.Type) == fieldsType
			}
		case *ast.AssignStmt:
			for i, value := range node.Rhs {
				variables[types.ExprString(node.Lhs[i])] = isFields(value)
			}
		case *ast.RangeStmt:
			if node.Value != nil {
				variables[types.ExprString(node.Value)] = lastName(node.X) == "Elements"
			}
		case *ast.IndexExpr:
			if isDocument := lastName(node.X) == "Values"; isDocument || isFields(node.X) {
				add(node.Index, !isDocument)
			}
		case *ast.BinaryExpr: // The name of a setting or of a group is that of its attribute.
			if node.Op != token.ADD && slices.Contains([]string{"s.Name", "g.Name"}, types.ExprString(node.X)) {
				add(node.Y, true)
			}
		case *ast.CallExpr:
			mayBeNested := slices.Contains(takeAnyNames, lastName(node))
			isAPICall := strings.Contains(types.ExprString(node.Fun), "Client.")
			if takesNames := mayBeNested || slices.Contains(takeTopNames, lastName(node)); takesNames && !isAPICall {
				for _, argument := range node.Args {
					add(argument, mayBeNested)
				}
			}
		}
		return true
	})
	return found
}
