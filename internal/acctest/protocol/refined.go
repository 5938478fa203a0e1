package protocol

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// Refined is an unknown value as the provider encoded it, with any bounds. The CLI passes those on
// through a reference, but tftypes drops them.
type Refined []byte

// Refined returns a top-level attribute of the planned state, or nil unless it is unknown.
func (s *Saved) Refined(t testing.TB, name string) Refined {
	t.Helper()

	if s.After[name] != Unknown {
		return nil
	}
	return Refined(encodedAttributes(t, s.plan.encoded)[name])
}

// refine replaces top-level attributes of an encoded object, where they are unknown.
func refine(t testing.TB, object *tfprotov6.DynamicValue, refined map[string]Refined) *tfprotov6.DynamicValue {
	t.Helper()

	if len(refined) == 0 {
		return object
	}
	attributes := encodedAttributes(t, object)
	for name, with := range refined {
		if was := attributes[name]; len(was) > 0 && msgpcode.IsExt(was[0]) {
			attributes[name] = msgpack.RawMessage(with)
		}
	}
	encoded, err := msgpack.Marshal(attributes)
	Must(t, err)
	return &tfprotov6.DynamicValue{MsgPack: encoded}
}

func encodedAttributes(t testing.TB, object *tfprotov6.DynamicValue) (attributes map[string]msgpack.RawMessage) {
	t.Helper()

	Must(t, msgpack.Unmarshal(object.MsgPack, &attributes))
	for name, each := range attributes {
		if len(each) == 0 { // The decoder empties a null.
			attributes[name] = msgpack.RawMessage{msgpcode.Nil}
		}
	}
	return attributes
}
