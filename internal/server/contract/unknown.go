package contract

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// A guest whose template is unknown is replaced only if the template is certain to differ, as the
// VMID of a template that the run creates is. So the value itself has to tell where it comes from.
// The protocol lets an unknown value carry bounds, which the CLI keeps through variables, locals,
// outputs and maps. The framework cannot read or write them, so this file does it in the encoding.

const (
	// refinedUnknown is the MessagePack extension type of an unknown value with refinements, and
	// the next constants are the keys of its map.
	refinedUnknown = 12
	keyIsNull      = 1
	keyLowerBound  = 3
	keyUpperBound  = 4

	// The bounds of a new template's VMID are those of all VMIDs. No other value has them.
	leastVMID, mostVMID = 100, 999_999_999
)

// bound is a limit of an unknown number.
type bound struct {
	_msgpack  struct{} `msgpack:",as_array"` //nolint:unused // The encoder reads the tag.
	Limit     int64
	Inclusive bool
}

// markNewTemplate gives an unknown attribute of a planned state the bounds of a new template's VMID.
func markNewTemplate(planned *tfprotov6.DynamicValue, attribute string) {
	start, end := locate(planned.MsgPack, attribute)
	if start == end || !msgpcode.IsExt(planned.MsgPack[start]) {
		return
	}
	var refinements, value bytes.Buffer
	e := msgpack.NewEncoder(&refinements)
	// Writing to a buffer never fails.
	_ = e.EncodeMapLen(3)
	_ = e.EncodeMulti(keyIsNull, false, keyLowerBound, bound{Limit: leastVMID, Inclusive: true}, keyUpperBound, bound{Limit: mostVMID, Inclusive: true})
	_ = msgpack.NewEncoder(&value).EncodeExtHeader(refinedUnknown, refinements.Len())
	planned.MsgPack = slices.Concat(planned.MsgPack[:start], value.Bytes(), refinements.Bytes(), planned.MsgPack[end:])
}

// isNewTemplate reports whether an encoded value is unknown, with the bounds of a new template's VMID.
func isNewTemplate(value []byte) bool {
	d := msgpack.NewDecoder(bytes.NewReader(value))
	if extension, _, err := d.DecodeExtHeader(); err != nil || extension != refinedUnknown {
		return false
	}
	var refinements map[int]msgpack.RawMessage
	var lower, upper bound
	return d.Decode(&refinements) == nil &&
		msgpack.Unmarshal(refinements[keyLowerBound], &lower) == nil && lower.Limit == leastVMID &&
		msgpack.Unmarshal(refinements[keyUpperBound], &upper) == nil && upper.Limit == mostVMID
}

// attributeOf returns an encoded attribute of an object, or nothing.
func attributeOf(object *tfprotov6.DynamicValue, attribute string) []byte {
	if object == nil {
		return nil
	}
	start, end := locate(object.MsgPack, attribute)
	return object.MsgPack[start:end]
}

// locate returns the position of an attribute in an encoded object, or an empty range.
func locate(object []byte, attribute string) (start, end int) {
	reader := bytes.NewReader(object)
	d := msgpack.NewDecoder(reader)
	count, _ := d.DecodeMapLen()
	for range count {
		name, err := d.DecodeString()
		start = len(object) - reader.Len()
		if err != nil || d.Skip() != nil {
			break
		}
		if name == attribute {
			return start, len(object) - reader.Len()
		}
	}
	return 0, 0
}

// hasUnknown reports whether an encoded value contains an unknown one.
func hasUnknown(value *tfprotov6.DynamicValue) bool {
	return value != nil && nextHasUnknown(msgpack.NewDecoder(bytes.NewReader(value.MsgPack)))
}

func nextHasUnknown(d *msgpack.Decoder) bool {
	var count int
	switch code, err := d.PeekCode(); {
	case err != nil:
	case msgpcode.IsExt(code):
		return true
	case msgpcode.IsFixedMap(code), code == msgpcode.Map16, code == msgpcode.Map32:
		count, _ = d.DecodeMapLen()
		count *= 2
	case msgpcode.IsFixedArray(code), code == msgpcode.Array16, code == msgpcode.Array32:
		count, _ = d.DecodeArrayLen()
	default:
		_ = d.Skip() // The framework reports a value that cannot be decoded.
	}
	for range count {
		if nextHasUnknown(d) {
			return true
		}
	}
	return false
}

// canonical returns a known value in an encoding that does not depend on the order of its keys.
func canonical(value *tfprotov6.DynamicValue) []byte {
	var decoded any
	if err := msgpack.Unmarshal(value.MsgPack, &decoded); err != nil {
		return value.MsgPack
	}
	sorted, err := json.Marshal(decoded)
	if err != nil {
		return value.MsgPack
	}
	return sorted
}
