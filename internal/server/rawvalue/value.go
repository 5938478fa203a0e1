// Package rawvalue has what the wrappers share: the server's interface, and values as the CLI encodes
// them. Decoding a whole guest would cost as much as its plan.
package rawvalue

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// Server is the set of protocol interfaces that the framework's server implements.
type Server interface {
	tfprotov6.ProviderServer
	tfprotov6.ListResourceServer
	tfprotov6.ActionServer
}

// Value is a value in MessagePack. An empty one counts as null.
type Value []byte

// Null and Unknown are valid for every type.
var (
	Null    = Value{msgpcode.Nil}
	Unknown = Value{msgpcode.FixExt1, 0, 0}
)

// Of returns a value of a request or a response, which may be nil.
func Of(value *tfprotov6.DynamicValue) Value {
	if value == nil {
		return nil
	}
	return value.MsgPack
}

// A Member is an attribute of an object, an entry of a map, or an element of a list, which has no key.
type Member struct {
	Key   string
	Value Value
}

// IsNull reports whether a value is null.
func (e Value) IsNull() bool { return len(e) == 0 || e[0] == msgpcode.Nil }

// IsUnknown reports whether a value is unknown as a whole.
func (e Value) IsUnknown() bool { return len(e) > 0 && msgpcode.IsExt(e[0]) }

// IsList reports whether a value is a list, a set or a tuple.
func (e Value) IsList() bool {
	if len(e) == 0 {
		return false
	}
	return msgpcode.IsFixedArray(e[0]) || e[0] == msgpcode.Array16 || e[0] == msgpcode.Array32
}

// isMap reports whether a value is a map or an object.
func (e Value) isMap() bool {
	if len(e) == 0 {
		return false
	}
	return msgpcode.IsFixedMap(e[0]) || e[0] == msgpcode.Map16 || e[0] == msgpcode.Map32
}

// IsEmpty reports whether a value is null or the empty string.
func (e Value) IsEmpty() bool { return e.IsNull() || e[0] == msgpcode.FixedStrLow }

// Members splits an object, a map or a list. It returns nil for any other value, and for invalid
// input, which the framework then reports.
func (e Value) Members() []Member {
	if !e.IsList() && !e.isMap() {
		return nil
	}
	reader, decoder := bytes.NewReader(e), msgpack.GetDecoder()
	defer msgpack.PutDecoder(decoder)
	decoder.Reset(reader)
	length, keyed := decoder.DecodeArrayLen, !e.IsList()
	if keyed {
		length = decoder.DecodeMapLen
	}
	count, err := length()
	if err != nil || count > len(e) {
		return nil
	}
	all, text := make([]Member, count), string(e) // The keys share one copy.
	position := func() int { return len(e) - reader.Len() }
	for i := range all {
		if keyed {
			size, err := decoder.DecodeBytesLen()
			if err != nil || size < 0 || size > reader.Len() {
				return nil
			}
			all[i].Key = text[position():][:size]
			_, _ = reader.Seek(int64(size), io.SeekCurrent) // It is within the value.
		}
		start := position()
		if start < len(e) && e[start] == msgpcode.Nil { // Most values.
			_, _ = reader.ReadByte()
		} else if decoder.Skip() != nil {
			return nil
		}
		all[i].Value = e[start:position()]
	}
	return all
}

// Join encodes members as a list, or as an object or a map.
func Join(all []Member, asList bool) Value {
	const header = 5
	code, size := msgpcode.Map32, header
	if asList {
		code = msgpcode.Array32
	}
	for _, each := range all {
		size += header + len(each.Key) + len(each.Value)
	}
	out := appendHeader(make(Value, 0, size), code, len(all))
	for _, each := range all {
		if !asList {
			out = append(appendHeader(out, msgpcode.Str32, len(each.Key)), each.Key...)
		}
		out = append(out, each.Value...)
	}
	return out
}

func appendHeader(to Value, code byte, length int) Value {
	return binary.BigEndian.AppendUint32(append(to, code), uint32(length)) //nolint:gosec // A message of the protocol is smaller.
}

// Find returns the value with a key, or null.
func Find(all []Member, key string) Value {
	if i := slices.IndexFunc(all, func(each Member) bool { return each.Key == key }); i >= 0 {
		return all[i].Value
	}
	return Null
}

// At returns the value at a path of attribute names, such as "ipv4.address", or null.
func (e Value) At(path string) Value {
	for name := range strings.SplitSeq(path, ".") {
		e = Find(e.Members(), name)
	}
	return e
}

// HasUnknown reports whether a value is unknown, or contains an unknown one.
func (e Value) HasUnknown() bool { return nextHasUnknown(msgpack.NewDecoder(bytes.NewReader(e))) }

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
