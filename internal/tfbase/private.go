package tfbase

import (
	"context"
	"encoding/json"
	"reflect"

	"github.com/hashicorp/terraform-plugin-framework/diag"
)

// PrivateReader is the private state of a request.
type PrivateReader interface {
	GetKey(ctx context.Context, key string) ([]byte, diag.Diagnostics)
}

// PrivateWriter is the private state of a response.
type PrivateWriter interface {
	PrivateReader
	SetKey(ctx context.Context, key string, value []byte) diag.Diagnostics
}

// PrivateKey is a key of private state whose value is a T in JSON. Each key is declared once, as a
// constant. Released states contain its string and the JSON form of its value, so neither may change.
// What serves only one plan is a [PlanField].
type PrivateKey[T any] string

// PrivateMoved is set by package moves if a move has copied values from another provider's state.
// proxmox_image reads it, and drops it in its next refresh.
const PrivateMoved PrivateKey[bool] = "moved"

// Get returns the key's value, or the zero value if the key is not set.
func (k PrivateKey[T]) Get(ctx context.Context, from PrivateReader, diags *diag.Diagnostics) T {
	value, _ := k.Lookup(ctx, from, diags)
	return value
}

// Lookup is like Get, and also reports whether the key is set.
func (k PrivateKey[T]) Lookup(ctx context.Context, from PrivateReader, diags *diag.Diagnostics) (T, bool) {
	var value T
	raw, problems := from.GetKey(ctx, string(k))
	diags.Append(problems...)
	if problems.HasError() || len(raw) == 0 {
		return value, false
	}
	if err := json.Unmarshal(raw, &value); err != nil {
		diags.AddError("Unreadable private state",
			"The provider's private state \""+string(k)+"\" cannot be read: "+err.Error()+".\n\n"+
				"It was written by another version of the provider, or edited.")
		return value, false
	}
	return value, true
}

// Set stores a value. Private state is stored unencrypted with the state, so it must not contain
// secrets.
func (k PrivateKey[T]) Set(ctx context.Context, to PrivateWriter, value T, diags *diag.Diagnostics) {
	raw, err := json.Marshal(value)
	if err != nil {
		diags.AddError("Private state cannot be written", "Key \""+string(k)+"\": "+err.Error())
		return
	}
	diags.Append(to.SetKey(ctx, string(k), raw)...)
}

// SetOrDrop is like Set, but removes the key if the value is zero, or an empty slice or map. The CLI
// encodes the whole state after each change, so a key is best omitted while it has its usual value.
func (k PrivateKey[T]) SetOrDrop(ctx context.Context, to PrivateWriter, value T, diags *diag.Diagnostics) {
	v := reflect.ValueOf(&value).Elem()
	isEmpty := (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0
	if v.IsZero() || isEmpty {
		k.Drop(ctx, to, diags)
		return
	}
	k.Set(ctx, to, value, diags)
}

// Drop removes the key.
func (k PrivateKey[T]) Drop(ctx context.Context, from PrivateWriter, diags *diag.Diagnostics) {
	diags.Append(from.SetKey(ctx, string(k), nil)...)
}
