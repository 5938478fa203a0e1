package packed

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// TestTranscode checks that a transcoded state has the same value that the plugin library decodes.
func TestTranscode(t *testing.T) {
	nic := tftypes.Object{AttributeTypes: map[string]tftypes.Type{"bridge": tftypes.String, "firewall": tftypes.Bool}}
	typ := tftypes.Object{AttributeTypes: map[string]tftypes.Type{
		"text": tftypes.String, "number": tftypes.Number, "dynamic": tftypes.DynamicPseudoType,
		"list": tftypes.List{ElementType: tftypes.Number}, "set": tftypes.Set{ElementType: tftypes.String}, "map": tftypes.Map{ElementType: nic},
	}}
	for state, want := range map[string]bool{
		`{}`: true,
		`{"text": "b\u00fcro\n", "removed": [1], "dynamic": null}`:          true,
		`{"list": [0, -1, 0.1, 3.5, 1e3, 123456789012345678901234567890]}`:  true,
		`{"list": [], "set": ["b", "a"], "map": {}}`:                        true,
		`{"map": {"net0": {"firewall": true, "removed": 1}, "net1": null}}`: true,

		`{"dynamic": {"value": "a", "type": "string"}}`: false,
		`{"number": "1"}`: false,
		`{"text": 1}`:     false,
		`{"set": [true]}`: false,
		`{"list": {}}`:    false,
		`{"map": []}`:     false,
		`{"text": `:       false,
	} {
		encoded, done := transcode(typ, []byte(state))
		if done != want {
			t.Errorf("%s: transcoded is %t, want %t", state, done, want)
		}
		if !done {
			continue
		}
		got, err := tfprotov6.DynamicValue{MsgPack: encoded}.Unmarshal(typ)
		if err != nil {
			t.Fatalf("%s: %v", state, err)
		}
		read, err := tfprotov6.RawState{JSON: []byte(state)}.UnmarshalWithOpts(typ, lenient)
		if err != nil || !got.Equal(read) {
			t.Errorf("%s is transcoded as %s, and read as %s: %v", state, got, read, err)
		}
	}
}
