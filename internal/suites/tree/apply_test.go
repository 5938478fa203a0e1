package tree_test

import (
	"go/ast"
	"maps"
	"path"
	"slices"
	"testing"
)

// operations are the types that have all parts of an apply, and put their steps in order.
var operations = []string{"Apply", "vmApply", "containerApply", "vmRebuild", "containerRebuild"}

// applyCode has the structs and methods of the packages that apply guests.
type applyCode struct {
	// fields has the type of each field of each struct, without its package or star.
	fields  map[string]map[string]string
	methods []*ast.FuncDecl
}

func readApplyCode(t *testing.T) applyCode {
	t.Helper()
	code := applyCode{fields: map[string]map[string]string{}}
	for _, file := range pluginFiles(t) {
		if !slices.Contains([]string{applyPackage, "internal/resources/vm", "internal/resources/container"}, path.Dir(file)) {
			continue
		}
		for node := range ast.Preorder(parseGo(t, file)) {
			switch node := node.(type) {
			case *ast.FuncDecl:
				if node.Recv != nil {
					code.methods = append(code.methods, node)
				}
			case *ast.TypeSpec:
				if fields, ok := node.Type.(*ast.StructType); ok {
					code.fields[node.Name.Name] = fieldTypes(fields)
				}
			}
		}
	}
	return code
}

func fieldTypes(of *ast.StructType) map[string]string {
	found := map[string]string{}
	for _, field := range of.Fields.List {
		name := typeNameIn(field.Type)
		if len(field.Names) == 0 {
			found[name] = name
		}
		for _, each := range field.Names {
			found[each.Name] = name
		}
	}
	return found
}

// typeNameIn returns the name of a type without its star. A type of a package other than guestapply has none.
func typeNameIn(expr ast.Expr) string {
	switch expr := expr.(type) {
	case *ast.StarExpr:
		return typeNameIn(expr.X)
	case *ast.Ident:
		return expr.Name
	case *ast.SelectorExpr:
		if nameOf(expr.X) == path.Base(applyPackage) {
			return expr.Sel.Name
		}
	}
	return ""
}

// isPart reports whether a type is an operation, a part, or what the parts share.
func (code applyCode) isPart(name string) bool {
	fields := code.fields[name]
	return name == "Job" || fields["Job"] != "" || fields["Shared"] != "" || slices.Contains(operations, name)
}

// cycleFrom returns a chain of fields that leads from the last type of a chain to one of its types, or nil.
func (code applyCode) cycleFrom(chain ...string) []string {
	for _, used := range slices.Sorted(maps.Values(code.fields[chain[len(chain)-1]])) {
		longer := append(slices.Clone(chain), used)
		if slices.Contains(chain, used) {
			return longer
		}
		if cycle := code.cycleFrom(longer...); cycle != nil {
			return cycle
		}
	}
	return nil
}

func TestNoPartOfAnApplyLeadsBackToItselfOrTheWhole(t *testing.T) {
	t.Parallel()
	code := readApplyCode(t)
	for _, operation := range operations {
		if len(code.fields[operation]) == 0 {
			t.Errorf("found no type %s: this test looks in the wrong place", operation)
		}
		if cycle := code.cycleFrom(operation); cycle != nil {
			t.Errorf("the parts %v form a cycle: move the step that needs both to the operation", cycle)
		}
	}
	for name, fields := range code.fields {
		for field, used := range fields {
			switch isOperation := slices.Contains(operations, name); {
			case isOperation && !code.isPart(used):
				t.Errorf("%s.%s is no part: give the field to the part that changes it", name, field)
			case !isOperation && slices.Contains(operations, used):
				t.Errorf("%s has the whole %s: give it only the parts that it uses", name, used)
			}
		}
	}
}

func TestAPartOfAnApplyAssignsOnlyItsOwnFields(t *testing.T) {
	t.Parallel()
	code, seen := readApplyCode(t), 0
	for _, method := range code.methods {
		receiver := method.Recv.List[0]
		part := typeNameIn(receiver.Type)
		if !code.isPart(part) || len(receiver.Names) == 0 {
			continue
		}
		for node := range ast.Preorder(method) {
			assignment, ok := node.(*ast.AssignStmt)
			if !ok {
				continue
			}
			for _, target := range assignment.Lhs {
				field := fieldOf(receiver.Names[0].Name, target)
				if field == "" {
					continue
				}
				seen++
				if kind, isOwn := code.fields[part][field]; !isOwn || code.isPart(kind) {
					t.Errorf("%s.%s assigns to %s, which it does not own: call a method of the owner", part, method.Name, field)
				}
			}
		}
	}
	if seen == 0 {
		t.Error("found no assignment to a field: this test looks in the wrong place")
	}
}

// fieldOf returns the field of a variable with which an expression begins, or "".
func fieldOf(variable string, expr ast.Expr) string {
	switch expr := expr.(type) {
	case *ast.IndexExpr:
		return fieldOf(variable, expr.X)
	case *ast.SelectorExpr:
		if root, ok := expr.X.(*ast.Ident); ok && root.Name == variable {
			return expr.Sel.Name
		}
		return fieldOf(variable, expr.X)
	}
	return ""
}
