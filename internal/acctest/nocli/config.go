package nocli

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// configuration is a workspace's main.tf.
type configuration struct {
	provider  protocol.Object
	resources map[address]protocol.Object
}

// address identifies an instance of a resource. index is noIndex unless it has a count.
type address struct {
	kind, name string
	index      int
}

const noIndex = -1

func (a address) String() string {
	if a.index == noIndex {
		return a.kind + "." + a.name
	}
	return fmt.Sprintf("%s.%s[%d]", a.kind, a.name, a.index)
}

// needsCLI ends the message of a test that uses more than this package supports.
const needsCLI = "this test needs the CLI, so remove its WithoutCLI"

// readConfiguration reads a provider block and resources whose arguments refer to nothing but count.index.
func readConfiguration(t testing.TB, dir string) configuration {
	t.Helper()

	text, err := os.ReadFile(filepath.Join(dir, "main.tf")) //nolint:gosec // A file of the test's own.
	protocol.Must(t, err)
	file, problems := hclsyntax.ParseConfig(text, "main.tf", hcl.InitialPos)
	if problems.HasErrors() {
		t.Fatal(problems)
	}
	config := configuration{resources: map[address]protocol.Object{}}
	for _, block := range file.Body.(*hclsyntax.Body).Blocks {
		switch {
		case block.Type == "terraform":
		case block.Type == "provider" && config.provider == nil:
			config.provider = arguments(t, block, noIndex)
		case block.Type == "resource":
			for _, index := range indexes(t, block) {
				config.resources[address{block.Labels[0], block.Labels[1], index}] = arguments(t, block, index)
			}
		default:
			t.Fatalf("the configuration has a %s block: %s", block.Type, needsCLI)
		}
	}
	return config
}

func indexes(t testing.TB, block *hclsyntax.Block) (all []int) {
	t.Helper()

	count := block.Body.Attributes["count"]
	if count == nil {
		return []int{noIndex}
	}
	for index := range int(evaluate(t, count, noIndex).(float64)) {
		all = append(all, index)
	}
	return all
}

func arguments(t testing.TB, block *hclsyntax.Block, index int) protocol.Object {
	t.Helper()

	if len(block.Body.Blocks) > 0 {
		t.Fatalf("%v has a %s block: %s", block.Labels, block.Body.Blocks[0].Type, needsCLI)
	}
	values := protocol.Object{}
	for name, attribute := range block.Body.Attributes {
		if name != "count" {
			values[name] = evaluate(t, attribute, index)
		}
	}
	return values
}

func evaluate(t testing.TB, attribute *hclsyntax.Attribute, index int) any {
	t.Helper()

	count := cty.ObjectVal(map[string]cty.Value{"index": cty.NumberIntVal(int64(index))})
	value, problems := attribute.Expr.Value(&hcl.EvalContext{Variables: map[string]cty.Value{"count": count}})
	if problems.HasErrors() {
		t.Fatalf("%s: %s", problems, needsCLI)
	}
	return plain(value)
}

// plain converts a value to the types of [protocol.Object].
func plain(value cty.Value) any {
	switch kind := value.Type(); {
	case value.IsNull():
		return nil
	case kind == cty.String:
		return value.AsString()
	case kind == cty.Bool:
		return value.True()
	case kind == cty.Number:
		number, _ := value.AsBigFloat().Float64()
		return number
	case kind.IsObjectType(), kind.IsMapType():
		object := protocol.Object{}
		for name, member := range value.AsValueMap() {
			object[name] = plain(member)
		}
		return object
	}
	list := []any{}
	for _, element := range value.AsValueSlice() {
		list = append(list, plain(element))
	}
	return list
}
