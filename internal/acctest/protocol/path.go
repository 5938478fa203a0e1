package protocol

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"github.com/zclconf/go-cty/cty"
)

// Omitted makes [Object.With] remove an attribute, a key or an element. nil keeps it with a null
// value.
const Omitted = omitted("omitted")

type omitted string

// With returns a copy in which a path, written as in ignore_changes, has another value. Objects on
// the way are created.
func (o Object) With(t testing.TB, path string, to any) Object {
	t.Helper()

	changed, _ := with(o, parsePath(t, path), to).(Object)
	return changed
}

func with(from any, steps []tftypes.AttributePathStep, to any) any {
	if len(steps) == 0 {
		return to
	}
	if index, isIndex := steps[0].(tftypes.ElementKeyInt); isIndex {
		list, _ := from.([]any)
		list = append(slices.Clone(list), make([]any, max(0, int(index)+1-len(list)))...)
		if list[index] = with(list[index], steps[1:], to); list[index] == Omitted {
			return slices.Delete(list, int(index), int(index)+1)
		}
		return list
	}
	name, object := stepText(steps[0]), Object{}
	if from, isObject := from.(Object); isObject {
		maps.Copy(object, from)
	}
	if object[name] = with(object[name], steps[1:], to); object[name] == Omitted {
		delete(object, name)
	}
	return object
}

// Get returns the value at a path, written as in ignore_changes. It is nil if there is none, and
// [Unknown] below an unknown value.
func (o Object) Get(t testing.TB, path string) any {
	t.Helper()

	var found any = o
	for _, step := range parsePath(t, path) {
		switch from := found.(type) {
		case Object:
			found = from[stepText(step)]
		case []any:
			found = nil
			if index, isIndex := step.(tftypes.ElementKeyInt); isIndex && int(index) < len(from) {
				found = from[index]
			}
		}
	}
	return found
}

// Differences describes the values that differ between two states, such as "cpu.cores: 1 -> 2".
func Differences(before, after Object) []string {
	return differences("", before, after)
}

func differences(at string, before, after any) []string {
	from, _ := before.(Object)
	to, _ := after.(Object)
	switch {
	case reflect.DeepEqual(before, after):
		return nil
	case from == nil || to == nil:
		return []string{fmt.Sprintf("%s: %v -> %v", strings.TrimPrefix(at, "."), before, after)}
	}
	both := maps.Clone(from)
	maps.Copy(both, to)
	var found []string
	for _, name := range slices.Sorted(maps.Keys(both)) {
		found = append(found, differences(at+"."+name, from[name], to[name])...)
	}
	return found
}

func parsePath(t testing.TB, path string) []tftypes.AttributePathStep {
	t.Helper()

	traversal, diagnostics := hclsyntax.ParseTraversalAbs([]byte(path), "", hcl.InitialPos)
	if diagnostics.HasErrors() {
		t.Fatalf("%s is not a path: %s", path, diagnostics)
	}
	var steps []tftypes.AttributePathStep
	for _, each := range traversal {
		switch each := each.(type) {
		case hcl.TraverseRoot:
			steps = append(steps, tftypes.AttributeName(each.Name))
		case hcl.TraverseAttr:
			steps = append(steps, tftypes.AttributeName(each.Name))
		case hcl.TraverseIndex:
			if each.Key.Type() == cty.String {
				steps = append(steps, tftypes.ElementKeyString(each.Key.AsString()))
			} else {
				index, _ := each.Key.AsBigFloat().Int64()
				steps = append(steps, tftypes.ElementKeyInt(index))
			}
		}
	}
	return steps
}

// pathText writes a path as in ignore_changes.
func pathText(steps []tftypes.AttributePathStep) string {
	var text strings.Builder
	for _, step := range steps {
		switch step.(type) {
		case tftypes.AttributeName:
			text.WriteString("." + stepText(step))
		case tftypes.ElementKeyString:
			text.WriteString("[" + strconv.Quote(stepText(step)) + "]")
		default:
			text.WriteString("[" + stepText(step) + "]")
		}
	}
	return strings.TrimPrefix(text.String(), ".")
}

func stepText(step tftypes.AttributePathStep) string { return fmt.Sprint(step) }

// walk returns the value at a path, if there is one. What lies below an unknown value is that
// value.
func walk(t testing.TB, from tftypes.Value, steps []tftypes.AttributePathStep) (found tftypes.Value, ok bool) {
	t.Helper()

	for _, step := range steps {
		if !from.IsKnown() {
			break
		}
		if from, ok = entries(t, from)[stepText(step)]; !ok {
			return from, false
		}
	}
	return from, true
}
