package packed

import (
	"bytes"
	"encoding/json"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"github.com/vmihailenco/msgpack/v5"
)

// transcode converts a state's JSON to the MessagePack that the CLI expects. The plugin library
// starts a JSON decoder for each value, which costs a seventh of a plan's CPU time. transcode
// reports false for input that only the library handles: dynamic values, and values that are
// invalid or need a conversion.
func transcode(typ tftypes.Type, state []byte) ([]byte, bool) {
	decoder := json.NewDecoder(bytes.NewReader(state))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil {
		return nil, false
	}
	var encoded bytes.Buffer
	done := encode(msgpack.NewEncoder(&encoded), typ, value)
	return encoded.Bytes(), done
}

func encode(to *msgpack.Encoder, typ tftypes.Type, value any) bool {
	switch value := value.(type) {
	case nil:
		return to.EncodeNil() == nil
	case string:
		return typ.Is(tftypes.String) && to.EncodeString(value) == nil
	case bool:
		return typ.Is(tftypes.Bool) && to.EncodeBool(value) == nil
	case json.Number:
		if integer, err := value.Int64(); err == nil {
			return typ.Is(tftypes.Number) && to.EncodeInt(integer) == nil
		}
		return typ.Is(tftypes.Number) && to.EncodeString(value.String()) == nil // A string preserves the precision.
	case []any:
		return encodeElements(to, typ, value)
	case map[string]any:
		return encodeMembers(to, typ, value)
	}
	return false
}

func encodeElements(to *msgpack.Encoder, typ tftypes.Type, elements []any) bool {
	var of tftypes.Type
	switch typ := typ.(type) {
	case tftypes.List:
		of = typ.ElementType
	case tftypes.Set:
		of = typ.ElementType
	default:
		return false
	}
	done := to.EncodeArrayLen(len(elements)) == nil
	for _, each := range elements {
		done = done && encode(to, of, each)
	}
	return done
}

// encodeMembers encodes a map, or an object with exactly the attributes of its type: attributes
// missing from the state are null, and those missing from the schema are dropped.
func encodeMembers(to *msgpack.Encoder, typ tftypes.Type, members map[string]any) (done bool) {
	switch typ := typ.(type) {
	case tftypes.Map:
		done = to.EncodeMapLen(len(members)) == nil
		for key, each := range members {
			done = done && to.EncodeString(key) == nil && encode(to, typ.ElementType, each)
		}
	case tftypes.Object:
		done = to.EncodeMapLen(len(typ.AttributeTypes)) == nil
		for name, of := range typ.AttributeTypes {
			done = done && to.EncodeString(name) == nil && encode(to, of, members[name])
		}
	}
	return done
}
