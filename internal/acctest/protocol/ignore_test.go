package protocol

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

var diskSchema = &tfprotov6.Schema{Block: &tfprotov6.SchemaBlock{Attributes: []*tfprotov6.SchemaAttribute{
	{Name: "name", Type: tftypes.String, Optional: true},
	{Name: "id", Type: tftypes.String, Computed: true},
	{Name: "disks", Optional: true, NestedType: &tfprotov6.SchemaObject{Nesting: tfprotov6.SchemaObjectNestingModeMap, Attributes: []*tfprotov6.SchemaAttribute{
		{Name: "size", Type: tftypes.Number, Optional: true},
		{Name: "volume", Type: tftypes.String, Computed: true},
	}}},
}}}

func TestIgnoreChanges(t *testing.T) {
	t.Parallel()
	stored := Object{"size": 1, "volume": "v"}
	state := Object{"name": "old", "id": "1", "disks": Object{"a": stored}}
	for name, each := range map[string]struct {
		ignore       string
		config, want Object
	}{
		"attribute":              {"name", Object{"name": "new"}, Object{"name": "old"}},
		"unknown attribute":      {"name", Object{"name": Unknown}, Object{"name": "old"}},
		"map with computed part": {"disks", Object{}, Object{"disks": Object{"a": stored}}},
		"unknown map":            {"disks", Object{"disks": Unknown}, Object{"disks": Unknown}},
		"removed key":            {`disks["a"]`, Object{}, Object{"disks": Object{"a": stored}}},
		"added key":              {`disks["b"]`, Object{"disks": Object{"b": Object{}}}, Object{"disks": Object{}}},
		"below a key":            {`disks["a"].size`, Object{"disks": Object{"a": Object{"size": 2}}}, Object{"disks": Object{"a": Object{"size": 1}}}},
		"below a new key":        {`disks["b"].size`, Object{"disks": Object{"b": Object{"size": 2}}}, Object{"disks": Object{"b": Object{"size": 2}}}},
		"all":                    {"all", Object{}, Object{"name": "old", "disks": Object{"a": Object{"size": 1}}}},
	} {
		as := diskSchema.ValueType()
		got := ignoreChanges(t, diskSchema.Block.Attributes, value(t, as, state), value(t, as, each.config), []string{each.ignore})
		if !got.Equal(value(t, as, each.want)) {
			t.Errorf("%s: got %v, want %v", name, decode(t, got), each.want)
		}
	}
}

func TestInvalidPlans(t *testing.T) {
	t.Parallel()
	state := Object{"name": "old", "id": "1"}
	for name, each := range map[string]struct {
		config, planned Object
		valid           bool
	}{
		"as configured":      {Object{"name": "new"}, Object{"name": "new", "id": Unknown}, true},
		"as in the state":    {Object{"name": Unknown}, Object{"name": "old"}, true},
		"another value":      {Object{"name": "new"}, Object{"name": "other"}, false},
		"not configured":     {Object{}, Object{"name": "old"}, false},
		"unknown, then null": {Object{"disks": Unknown}, Object{}, false},
		"another key":        {Object{"disks": Object{"a": nil}}, Object{"disks": Object{}}, false},
		"computed part":      {Object{"disks": Object{"a": Object{}}}, Object{"disks": Object{"a": Object{"volume": "v"}}}, true},
	} {
		as := diskSchema.ValueType()
		broken := invalid(t, diskSchema.Block.Attributes, value(t, as, each.config), value(t, as, each.planned), value(t, as, state))
		if (len(broken) == 0) != each.valid {
			t.Errorf("%s: got %v", name, broken)
		}
	}
}
