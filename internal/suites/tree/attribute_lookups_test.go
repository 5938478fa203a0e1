package tree_test

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"regexp"
	"slices"

	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/go/types/typeutil"
)

// This file finds the string constants that the plugin uses as attribute names. It starts where a name is used, as the
// key of an object's attributes or as a step of a path. From there it follows the name back to its constant, through
// variables, parameters, results, fields and lists. So a new helper that takes a name needs no entry here.

const frameworkPath = "github.com/hashicorp/terraform-plugin-framework"

// attributeMaps are the types of the maps that hold the attributes of an object.
var attributeMaps = []string{
	"map[string]" + frameworkPath + "/attr.Value",
	"map[string]" + frameworkPath + "/attr.Type",
	"map[string]" + frameworkPath + "/resource/schema.Attribute",
	"map[string]" + frameworkPath + "/datasource/schema.Attribute",
	"map[string]github.com/hashicorp/terraform-plugin-go/tftypes.Value",
}

// The functions whose string arguments are names of top-level attributes, or of attributes at any level. The plugin's
// own functions are listed only if they take the name apart or hide its use behind an interface.
var (
	takeTopNames = []string{"path.Root", "path.MatchRoot"}
	takeAnyNames = []string{
		"path.AtName", "tftypes.WithAttributeName", "claim.At", "rawvalue.At", "settings.PredictedAt", "settings.Sub",
		"startcheck.text", "startcheck.slots",
	}
)

// dottedPart matches the source of a string that begins or ends with a dot.
var dottedPart = regexp.MustCompile(`"\.|\."`)

// A lookup is a constant that is used as the name of an attribute, or as several names with dots between them.
type lookup struct {
	name       string
	isTopLevel bool
	pkg        *packages.Package
	position   token.Position
}

// A source is an expression whose value may be a name, or a list or map of names.
type source struct {
	pkg  *packages.Package
	expr ast.Expr
	// inKeys is set if the names are the keys of a map.
	inKeys bool
}

type lookupFinder struct {
	// sources has what is assigned to, passed as, or compared with each variable, parameter, result and field.
	sources map[types.Object][]source
	// topNames and anyNames are the expressions that are used as names.
	topNames, anyNames []source
}

func findLookups(plugin []*packages.Package) []lookup {
	f := lookupFinder{sources: map[types.Object][]source{}}
	for _, pkg := range plugin {
		for _, file := range pkg.Syntax {
			ast.PreorderStack(file, nil, func(node ast.Node, stack []ast.Node) bool {
				f.visit(pkg, node, stack)
				return true
			})
		}
	}
	seen := map[source]bool{}
	return slices.Concat(f.constants(f.topNames, true, seen), f.constants(f.anyNames, false, seen))
}

// constants follows expressions back to the constants that they may have as values.
func (f *lookupFinder) constants(todo []source, isTopLevel bool, seen map[source]bool) (found []lookup) {
	for ; len(todo) > 0; todo = todo[1:] {
		next := todo[0]
		isRowName := isOfSettings(next, "Name") // The rows of all levels share this field.
		if seen[next] || (isTopLevel && isRowName) || holdsMapKey(next) {
			continue
		}
		seen[next] = true
		value := next.pkg.TypesInfo.Types[next.expr].Value
		if value == nil {
			todo = append(todo, f.origins(next)...)
		} else if value.Kind() == constant.String && !next.inKeys {
			found = append(found, lookup{constant.StringVal(value), isTopLevel, next.pkg, next.pkg.Fset.Position(next.expr.Pos())})
		}
	}
	return found
}

// origins returns the expressions from which another one gets its names.
func (f *lookupFinder) origins(of source) []source {
	origins := slices.Clone(f.sources[variableOf(of.pkg, of.expr)])
	add := func(parts ...ast.Expr) {
		for _, part := range parts {
			origins = append(origins, source{pkg: of.pkg, expr: part})
		}
	}
	switch e := ast.Unparen(of.expr).(type) {
	case *ast.CompositeLit:
		add(e.Elts...)
	case *ast.KeyValueExpr:
		if of.inKeys {
			return []source{{pkg: of.pkg, expr: e.Key}}
		}
		add(e.Value)
	case *ast.IndexExpr:
		add(e.X)
	case *ast.BinaryExpr: // A path that is put together, such as "network." + slot + ".bridge".
		add(slices.DeleteFunc([]ast.Expr{e.X, e.Y}, func(part ast.Expr) bool { return !dottedPart.MatchString(types.ExprString(part)) })...)
	case *ast.CallExpr:
		switch calleeName(of.pkg, e) {
		case "maps.Keys":
			return []source{{pkg: of.pkg, expr: e.Args[0], inKeys: true}}
		case "append", "cmp.Or", "slices.Concat":
			add(e.Args...)
		case "slices.Clip", "slices.Clone", "slices.Collect", "slices.DeleteFunc", "slices.Sorted", "strings.Cut", "strings.Replace", "strings.Split":
			add(e.Args[0])
		}
		if signature, isFunction := of.pkg.TypesInfo.TypeOf(e.Fun).(*types.Signature); isFunction {
			origins = append(origins, f.sources[signature.Results().At(0).Origin()]...)
		}
	}
	for i := range origins {
		origins[i].inKeys = origins[i].inKeys || of.inKeys
	}
	return origins
}

// visit records the names that a node uses, and the values that it passes on.
func (f *lookupFinder) visit(pkg *packages.Package, node ast.Node, stack []ast.Node) {
	switch node := node.(type) {
	case *ast.Ident:
		if node.Name == "attribute" && pkg.TypesInfo.TypeOf(node) == types.Typ[types.String] {
			f.anyNames = append(f.anyNames, source{pkg: pkg, expr: node})
		}
	case *ast.IndexExpr:
		f.useKey(pkg, node.X, node.Index)
	case *ast.CallExpr:
		f.visitCall(pkg, node)
	case *ast.CompositeLit:
		f.visitLiteral(pkg, node)
	case *ast.AssignStmt:
		for i, value := range node.Rhs {
			f.pass(pkg, variableOf(pkg, node.Lhs[i]), value)
			if isOfSettings(source{pkg: pkg, expr: value}, "Name") {
				f.anyNames = append(f.anyNames, source{pkg: pkg, expr: node.Lhs[i]})
			}
		}
	case *ast.ValueSpec:
		for i, value := range node.Values {
			f.pass(pkg, variableOf(pkg, node.Names[i]), value)
		}
	case *ast.RangeStmt:
		f.visitRange(pkg, node)
	case *ast.ReturnStmt:
		for i, value := range node.Results {
			f.pass(pkg, enclosingSignature(pkg, stack).Results().At(i), value)
		}
	case *ast.BinaryExpr:
		if node.Op == token.EQL || node.Op == token.NEQ {
			f.compare(pkg, node.X, node.Y)
		}
	case *ast.CaseClause:
		if enclosing, isSwitch := stack[len(stack)-2].(*ast.SwitchStmt); isSwitch && enclosing.Tag != nil {
			for _, value := range node.List {
				f.compare(pkg, enclosing.Tag, value)
			}
		}
	}
}

// useKey records the key of a map as a name, if the map holds attributes.
func (f *lookupFinder) useKey(pkg *packages.Package, of, key ast.Expr) {
	if !holdsAttributes(pkg, of) {
		return
	}
	if isDocument := isOfSettings(source{pkg: pkg, expr: of}, "Values"); isDocument {
		f.topNames = append(f.topNames, source{pkg: pkg, expr: key})
	} else {
		f.anyNames = append(f.anyNames, source{pkg: pkg, expr: key})
	}
}

func (f *lookupFinder) visitCall(pkg *packages.Package, call *ast.CallExpr) {
	name := calleeName(pkg, call)
	switch name {
	case "delete":
		f.useKey(pkg, call.Args[0], call.Args[1])
	case "slices.Contains":
		f.pass(pkg, variableOf(pkg, call.Args[1]), call.Args[0])
	case "slices.ContainsFunc", "slices.DeleteFunc", "slices.IndexFunc":
		test := pkg.TypesInfo.TypeOf(call.Args[1]).Underlying().(*types.Signature)
		f.pass(pkg, test.Params().At(0).Origin(), call.Args[0])
	}
	if pkg.TypesInfo.TypeOf(call.Fun).String() == frameworkPath+"/path.PathStepAttributeName" {
		f.anyNames = append(f.anyNames, source{pkg: pkg, expr: call.Args[0]})
	}
	signature, isFunction := pkg.TypesInfo.TypeOf(call.Fun).Underlying().(*types.Signature)
	if !isFunction {
		return
	}
	for i, argument := range call.Args {
		switch {
		case slices.Contains(takeTopNames, name):
			f.topNames = append(f.topNames, source{pkg: pkg, expr: argument})
		case slices.Contains(takeAnyNames, name):
			f.anyNames = append(f.anyNames, source{pkg: pkg, expr: argument})
		default:
			f.pass(pkg, signature.Params().At(min(i, signature.Params().Len()-1)).Origin(), argument)
		}
	}
}

func (f *lookupFinder) visitLiteral(pkg *packages.Package, literal *ast.CompositeLit) {
	fields, isStruct := pkg.TypesInfo.TypeOf(literal).Underlying().(*types.Struct)
	for i, element := range literal.Elts {
		pair, hasKey := element.(*ast.KeyValueExpr)
		switch {
		case hasKey && holdsAttributes(pkg, literal):
			f.useKey(pkg, literal, pair.Key)
		case hasKey && isStruct:
			f.pass(pkg, variableOf(pkg, pair.Key), pair.Value)
		case isStruct:
			f.pass(pkg, fields.Field(i).Origin(), element)
		}
	}
}

func (f *lookupFinder) visitRange(pkg *packages.Package, loop *ast.RangeStmt) {
	f.pass(pkg, variableOf(pkg, loop.Value), loop.X)
	if holdsAttributes(pkg, loop.X) && loop.Key != nil {
		f.anyNames = append(f.anyNames, source{pkg: pkg, expr: loop.Key})
	} else if key := variableOf(pkg, loop.Key); key != nil {
		f.sources[key] = append(f.sources[key], source{pkg: pkg, expr: loop.X, inKeys: true})
	}
}

// compare treats a constant that a variable is compared with as one of the variable's values.
func (f *lookupFinder) compare(pkg *packages.Package, variable, other ast.Expr) {
	if pkg.TypesInfo.Types[other].Value != nil {
		f.pass(pkg, variableOf(pkg, variable), other)
	}
}

func (f *lookupFinder) pass(pkg *packages.Package, to types.Object, value ast.Expr) {
	if to != nil {
		f.sources[to] = append(f.sources[to], source{pkg: pkg, expr: value})
	}
}

// variableOf returns the variable or field that an expression names, or nil.
func variableOf(pkg *packages.Package, e ast.Expr) types.Object {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		if variable, isVariable := pkg.TypesInfo.ObjectOf(e).(*types.Var); isVariable {
			return variable.Origin()
		}
	case *ast.SelectorExpr:
		return variableOf(pkg, e.Sel)
	}
	return nil
}

// calleeName returns "package.Name" for a function or method, the name of a built-in function, or "".
func calleeName(pkg *packages.Package, call *ast.CallExpr) string {
	switch callee := typeutil.Callee(pkg.TypesInfo, call); {
	case callee == nil:
		return ""
	case callee.Pkg() == nil:
		return callee.Name()
	default:
		return callee.Pkg().Name() + "." + callee.Name()
	}
}

func enclosingSignature(pkg *packages.Package, stack []ast.Node) *types.Signature {
	for _, node := range slices.Backward(stack) {
		switch function := node.(type) {
		case *ast.FuncLit:
			return pkg.TypesInfo.TypeOf(function).(*types.Signature)
		case *ast.FuncDecl:
			return pkg.TypesInfo.TypeOf(function.Name).(*types.Signature)
		}
	}
	return nil
}

func holdsAttributes(pkg *packages.Package, e ast.Expr) bool {
	return slices.Contains(attributeMaps, pkg.TypesInfo.TypeOf(e).Underlying().String())
}

// holdsMapKey reports whether an expression is a slot or an object's id, by its name. The entries of a map have the same
// Go type as the attributes of an object.
func holdsMapKey(s source) bool {
	variable := variableOf(s.pkg, s.expr)
	return variable != nil && slices.Contains([]string{"slot", "key", "Key", "Device", "ID"}, variable.Name())
}

// isOfSettings reports whether an expression is the named field of a type in the package settings.
func isOfSettings(s source, field string) bool {
	variable := variableOf(s.pkg, s.expr)
	return variable != nil && variable.Name() == field && variable.Pkg().Name() == "settings"
}
