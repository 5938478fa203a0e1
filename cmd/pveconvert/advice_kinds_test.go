package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/convert"
)

// TestEachAdviceHasACase reads the texts of all to-dos from the converter's source. Each must be reported for
// a case that [TestAccAdviceTouchesNoGuest] follows, or be listed as giving no advice.
func TestEachAdviceHasACase(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	var followed []string
	for name, steps := range readScripts(t) {
		followed = append(followed, steps.toDos(t, name)...)
	}
	const list = "testdata/without_advice.txt"
	listed := strings.Split(strings.TrimSpace(commentLine.ReplaceAllString(readText(t, list), "")), "\n")
	texts := textsOfToDos(t)
	for _, text := range texts {
		isFollowed := slices.ContainsFunc(followed, func(message string) bool { return strings.Contains(message, text) })
		if !isFollowed && !slices.Contains(listed, text) {
			t.Errorf("add a case to testdata/advice or, if it gives no advice, a line to %s: %s", list, text)
		}
	}
	for _, text := range listed {
		if !slices.Contains(texts, text) {
			t.Errorf("%s: no to-do has the text %q", list, text)
		}
	}
}

// toDos returns a script's to-dos, and checks that they are those which its cases name.
func (s script) toDos(t *testing.T, name string) (messages []string) {
	t.Helper()
	dir, wanted := s.fixture(t), s.with("reports")
	c, err := parse(s.command(filepath.Join(dir, "before"), filepath.Join(dir, "state.json")), io.Discard)
	acctest.Must(t, err)
	findings, err := c.execute(t.Context(), nil, io.Discard, io.Discard)
	acctest.Must(t, err)
	missing := slices.Clone(wanted)
	for _, finding := range findings {
		names := func(each step) bool {
			return each.file == finding.File && strings.Contains(finding.String(), each.argument)
		}
		if missing = slices.DeleteFunc(missing, names); finding.Level != convert.ToDo {
			continue
		}
		if messages = append(messages, finding.Message); !slices.ContainsFunc(wanted, names) {
			t.Errorf("%s: no case follows %s", name, finding)
		}
	}
	for _, each := range missing {
		t.Errorf("%s: nothing in %s is reported with %q", name, each.file, each.argument)
	}
	return messages
}

// textFlow follows texts backwards through the converter's source, by the names that they pass.
type textFlow struct {
	// values has what is given to a constant "name", a variable "function name", a field ".name", a
	// parameter "function#0/2" and a result "function()".
	values map[string][]scoped
	// parameters has the keys in values for the variables that are parameters.
	parameters  map[string][]string
	seen, texts map[string]bool
}

type scoped struct {
	function string
	value    ast.Expr
}

// toDoKey has the messages that get a level which may be ToDo.
const toDoKey = "to-do"

func textsOfToDos(t *testing.T) []string {
	t.Helper()
	f := textFlow{map[string][]scoped{}, map[string][]string{}, map[string]bool{}, map[string]bool{}}
	for _, dir := range []string{"convert", "convert/mapping"} {
		files, err := filepath.Glob("../../internal/" + dir + "/*.go")
		acctest.Must(t, err)
		for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			acctest.Must(t, err)
			for _, declaration := range file.Decls {
				f.record(declaration)
			}
		}
	}
	f.followKey(toDoKey)
	return slices.Sorted(maps.Keys(f.texts))
}

func parameterKey(function string, index, count int) string {
	return function + "#" + strconv.Itoa(index) + "/" + strconv.Itoa(count)
}

// nameOf returns the last name of a variable, a field or a called function.
func nameOf(node ast.Node) string {
	switch n := node.(type) {
	case *ast.Ident:
		return n.Name
	case *ast.SelectorExpr:
		return n.Sel.Name
	case *ast.CallExpr:
		return nameOf(n.Fun)
	}
	return ""
}

func (f textFlow) record(declaration ast.Decl) {
	function, namesToDo := "", false
	if d, isFunction := declaration.(*ast.FuncDecl); isFunction {
		function = d.Name.Name
		var names []*ast.Ident
		for _, field := range d.Type.Params.List {
			names = append(names, field.Names...)
		}
		for i, name := range names {
			key := function + " " + name.Name
			f.parameters[key] = append(f.parameters[key], parameterKey(function, i, len(names)))
		}
	}
	for node := range ast.Preorder(declaration) {
		namesToDo = namesToDo || strings.HasPrefix(nameOf(node), "ToDo")
	}
	mayBeToDo := func(level ast.Expr) bool {
		return namesToDo && !slices.Contains([]string{"Note", "Differs", "Replaces"}, nameOf(level))
	}
	give := func(key string, value ast.Expr) { f.values[key] = append(f.values[key], scoped{function, value}) }
	for node := range ast.Preorder(declaration) {
		switch n := node.(type) {
		case *ast.ValueSpec:
			for i, value := range n.Values {
				give(strings.TrimSpace(function+" "+n.Names[i].Name), value)
			}
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				prefix := function + " "
				if _, isField := n.Lhs[i].(*ast.SelectorExpr); isField {
					prefix = "."
				}
				give(prefix+nameOf(n.Lhs[i]), value)
			}
		case *ast.RangeStmt:
			give(function+" "+nameOf(n.Value), n.X)
		case *ast.ReturnStmt:
			for _, value := range n.Results {
				give(function+"()", value)
			}
		case *ast.KeyValueExpr:
			if give("."+nameOf(n.Key), n.Value); namesToDo && nameOf(n.Key) == "Message" {
				give(toDoKey, n.Value)
			}
		case *ast.CallExpr:
			for i, value := range n.Args {
				give(parameterKey(nameOf(n), i, len(n.Args)), value)
			}
			if last := len(n.Args) - 1; last > 0 && nameOf(n) == "add" && mayBeToDo(n.Args[last-1]) {
				give(toDoKey, n.Args[last])
			}
		}
	}
}

// subjects are the names of what a message is about, or quotes.
var subjects = strings.Fields("name Name names address newAddress path source text Text Get From To Message known other typ old placeholder function dir Bytes Marker restOfMessage")

func (f textFlow) followKey(key string) {
	if f.seen[key] {
		return
	}
	f.seen[key] = true
	for _, parameter := range f.parameters[key] {
		f.followKey(parameter)
	}
	for _, each := range f.values[key] {
		f.follow(each.function, each.value)
	}
}

func (f textFlow) follow(function string, value ast.Expr) {
	name := nameOf(value)
	if slices.Contains(subjects, name) {
		return
	}
	switch n := value.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(n.Value)
		if text = strings.Trim(strings.ReplaceAll(text, "`", ""), " .,:;"); strings.Contains(text, " ") {
			f.texts[text] = true
		}
	case *ast.BinaryExpr:
		f.follow(function, n.X)
		f.follow(function, n.Y)
	case *ast.Ident:
		f.followKey(function + " " + name)
		f.followKey(name)
	case *ast.SelectorExpr:
		f.followKey("." + name)
		f.followKey(name)
	case *ast.CallExpr:
		if f.followKey(name + "()"); f.values[name+"()"] != nil && name != "Or" {
			return
		}
		for _, argument := range n.Args { // A function of the standard library passes them on.
			f.follow(function, argument)
		}
	}
}
