package decoys

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// lenient ignores attributes that the schema lacks, as the framework does.
var lenient = tfprotov6.UnmarshalOpts{ValueFromJSONOpts: tftypes.ValueFromJSONOpts{IgnoreUndefinedAttributes: true}}

// stored returns those top-level attributes of a stored state in which a decoy is set.
func (s *server) stored(resource string, state *tfprotov6.RawState) (rawvalue.Value, error) {
	if state == nil || !resources[resource].maySet(state.JSON) {
		return nil, nil
	}
	var attributes map[string]json.RawMessage
	if err := json.Unmarshal(state.JSON, &attributes); err != nil {
		return nil, fmt.Errorf("reading the state: %w", err)
	}
	var found []rawvalue.Member
	for name, o := range resources[resource].nested {
		if !o.maySet(attributes[name]) {
			continue
		}
		typ, err := s.typeOf(resource, name)
		if err != nil {
			return nil, err
		}
		value, err := tfprotov6.RawState{JSON: attributes[name]}.UnmarshalWithOpts(typ, lenient)
		if err != nil {
			continue // The state is of a schema version from before the decoys.
		}
		packed, err := tfprotov6.NewDynamicValue(typ, value)
		if err != nil {
			return nil, fmt.Errorf("encoding %s: %w", name, err)
		}
		found = append(found, rawvalue.Member{Key: name, Value: packed.MsgPack})
	}
	return rawvalue.Join(found, false), nil
}

// maySet reports whether JSON has a key that is named like a decoy, is not null, and follows the key
// of its object. It spares almost every state from being decoded twice.
func (o *object) maySet(text []byte) bool {
	for _, d := range o.decoys {
		if afterKey(text, d.name) != nil {
			return true
		}
	}
	for name, nested := range o.nested {
		if nested.maySet(afterKey(text, name)) {
			return true
		}
	}
	return false
}

// afterKey returns the rest of some JSON after the first key of that name whose value is not null, or nil.
func afterKey(text []byte, name string) []byte {
	key := []byte(`"` + name + `":`)
	for _, rest, found := bytes.Cut(text, key); found; _, rest, found = bytes.Cut(rest, key) {
		if !bytes.HasPrefix(bytes.TrimLeft(rest, " \t\r\n"), []byte("null")) {
			return rest
		}
	}
	return nil
}
