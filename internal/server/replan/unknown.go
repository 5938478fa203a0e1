package replan

import (
	"bytes"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/vmihailenco/msgpack/v5"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// A guest whose template is unknown is replaced only if the template is certain to differ, as the
// VMID of a template that the run creates is. So the value itself has to tell where it comes from.
// The protocol lets an unknown value carry bounds, which the CLI keeps through variables, locals,
// outputs and maps. The framework cannot read or write them, so this file does it in the encoding.
//
//   - Symptom: a clone follows a new template only in a second apply.
//   - Upstream: https://github.com/hashicorp/terraform-plugin-framework/pull/1062, which was closed.
//   - Canary: TestAccTemplate_unknownVMIDs fails if the CLI no longer passes the bounds on.
//   - Remove: when the framework has refinements of unknown values.

const (
	// refinedUnknown is the MessagePack extension type of an unknown value with refinements, and
	// the next constants are the keys of its map.
	refinedUnknown = 12
	keyIsNull      = 1
	keyLowerBound  = 3
	keyUpperBound  = 4

	// The bounds of a new template's VMID include all VMIDs. No other value has them. Each provider block raises
	// the upper one by a random amount below maxRaise, to tell its templates from those of another alias.
	leastVMID, mostVMID = 100, 999_999_999
	maxRaise            = 1 << 30
)

// bound is a limit of an unknown number.
type bound struct {
	_msgpack  struct{} `msgpack:",as_array"` //nolint:unused // The encoder reads the tag.
	Limit     int64
	Inclusive bool
}

// markNewTemplate gives an unknown attribute of a planned state the bounds of a new template's VMID.
func markNewTemplate(planned *tfprotov6.DynamicValue, attribute string, upper int64) {
	attributes := rawvalue.Of(planned).Members()
	i := slices.IndexFunc(attributes, func(each rawvalue.Member) bool { return each.Key == attribute })
	if i < 0 || !attributes[i].Value.IsUnknown() {
		return
	}
	var refinements, value bytes.Buffer
	e := msgpack.NewEncoder(&refinements)
	// Writing to a buffer never fails.
	_ = e.EncodeMapLen(3)
	_ = e.EncodeMulti(keyIsNull, false, keyLowerBound, bound{Limit: leastVMID, Inclusive: true}, keyUpperBound, bound{Limit: upper, Inclusive: true})
	_ = msgpack.NewEncoder(&value).EncodeExtHeader(refinedUnknown, refinements.Len())
	attributes[i].Value = slices.Concat(value.Bytes(), refinements.Bytes())
	planned.MsgPack = rawvalue.Join(attributes, false)
}

// templateBound returns the upper bound of an encoded value that is the unknown VMID of a new template, or else 0.
func templateBound(value rawvalue.Value) int64 {
	d := msgpack.NewDecoder(bytes.NewReader(value))
	if extension, _, err := d.DecodeExtHeader(); err != nil || extension != refinedUnknown {
		return 0
	}
	var refinements map[int]msgpack.RawMessage
	var lower, upper bound
	isBounded := d.Decode(&refinements) == nil &&
		msgpack.Unmarshal(refinements[keyLowerBound], &lower) == nil &&
		msgpack.Unmarshal(refinements[keyUpperBound], &upper) == nil
	if !isBounded || lower.Limit != leastVMID || upper.Limit < mostVMID {
		return 0
	}
	return upper.Limit
}
