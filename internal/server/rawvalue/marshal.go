package rawvalue

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"github.com/vmihailenco/msgpack/v5"
)

// Marshal is like [tfprotov6.NewDynamicValue], which builds two paths for each attribute of each object, even
// if it is null, as most of a guest's are.
func Marshal(value tftypes.Value) (tfprotov6.DynamicValue, error) {
	var encoded bytes.Buffer
	err := marshalValue(msgpack.NewEncoder(&encoded), value.Type(), value)
	return tfprotov6.DynamicValue{MsgPack: encoded.Bytes()}, err
}

func marshalValue(to *msgpack.Encoder, typ tftypes.Type, value tftypes.Value) error {
	if value.IsNull() && !tftypes.DynamicPseudoType.Is(typ) { // A dynamic null may carry a type.
		return to.EncodeNil()
	}
	if value.IsKnown() {
		switch typ := typ.(type) {
		case tftypes.Object:
			return marshalMembers(to, value, func(name string) tftypes.Type { return typ.AttributeTypes[name] })
		case tftypes.Map:
			return marshalMembers(to, value, func(string) tftypes.Type { return typ.ElementType })
		case tftypes.List:
			return marshalElements(to, typ.ElementType, value)
		}
	}
	encoded, err := tfprotov6.NewDynamicValue(typ, value)
	if err != nil {
		return err
	}
	return msgpack.RawMessage(encoded.MsgPack).EncodeMsgpack(to)
}

func marshalElements(to *msgpack.Encoder, of tftypes.Type, value tftypes.Value) error {
	var elements []tftypes.Value
	if err := value.As(&elements); err != nil {
		return err
	}
	_ = to.EncodeArrayLen(len(elements)) // Writing to a buffer never fails.
	for _, each := range elements {
		if err := marshalValue(to, of, each); err != nil {
			return err
		}
	}
	return nil
}

func marshalMembers(to *msgpack.Encoder, value tftypes.Value, typeOf func(name string) tftypes.Type) error {
	var members map[string]tftypes.Value
	if err := value.As(&members); err != nil {
		return err
	}
	_ = to.EncodeMapLen(len(members)) // Writing to a buffer never fails.
	names := slices.AppendSeq(make([]string, 0, len(members)), maps.Keys(members))
	slices.Sort(names)
	for _, name := range names {
		_ = to.EncodeString(name)
		if err := marshalValue(to, typeOf(name), members[name]); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}
