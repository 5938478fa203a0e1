package packed

import (
	"sync"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// maxDecoded is enough for the values of the ten resources that the CLI works on at a time.
const maxDecoded = 64

// decoded contains recently decoded values by their encoding. The CLI sends the same configuration
// to validate, plan and apply, and the same state to refresh and plan. The values are shared, so a
// map or slice from [tftypes.Value.As] must be copied before it is changed.
type decoded struct {
	mu     sync.Mutex
	values map[string]tftypes.Value
	// attributes contains their attributes, most of which are the same in a state and its plan.
	attributes map[encodedAttribute]tftypes.Value
}

// encodedAttribute is a top-level attribute with its value in MessagePack.
type encodedAttribute struct{ name, value string }

// decode returns the value of a type, which must be the same in each call.
func (d *decoded) decode(typ tftypes.Type, content *tfprotov6.DynamicValue) (tftypes.Value, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if value, known := d.values[string(content.MsgPack)]; known {
		return value, nil
	}
	if d.values == nil || len(d.values) >= maxDecoded {
		d.values, d.attributes = map[string]tftypes.Value{}, map[encodedAttribute]tftypes.Value{}
	}
	value, err := d.decodeObject(typ, content)
	if err == nil {
		d.values[string(content.MsgPack)] = value
	}
	return value, err
}

// decodeObject decodes an object by its attributes. It leaves any other value to the plugin library,
// which also describes what is wrong with an invalid one.
func (d *decoded) decodeObject(typ tftypes.Type, content *tfprotov6.DynamicValue) (tftypes.Value, error) {
	object, _ := typ.(tftypes.Object)
	members := rawvalue.Of(content).Members()
	attributes := make(map[string]tftypes.Value, len(members))
	for _, member := range members {
		value, isValid := d.decodeAttribute(object.AttributeTypes[member.Key], member)
		if !isValid {
			return content.Unmarshal(typ)
		}
		attributes[member.Key] = value
	}
	if len(attributes) == 0 || len(attributes) != len(object.AttributeTypes) {
		return content.Unmarshal(typ)
	}
	return tftypes.NewValue(typ, attributes), nil
}

// decodeAttribute decodes one attribute. typ is nil if the schema lacks it.
func (d *decoded) decodeAttribute(typ tftypes.Type, member rawvalue.Member) (_ tftypes.Value, isValid bool) {
	switch {
	case typ == nil:
		return tftypes.Value{}, false
	case member.Value.IsNull():
		return tftypes.NewValue(typ, nil), true
	}
	if value, known := d.attributes[encodedAttribute{member.Key, string(member.Value)}]; known {
		return value, true
	}
	value, err := tfprotov6.DynamicValue{MsgPack: member.Value}.Unmarshal(typ)
	if err == nil {
		d.attributes[encodedAttribute{member.Key, string(member.Value)}] = value
	}
	return value, err == nil
}
