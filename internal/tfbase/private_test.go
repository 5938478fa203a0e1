package tfbase_test

import (
	"context"
	"slices"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase"
)

// private mimics the framework's private state: JSON by key.
type private map[string][]byte

func (p private) GetKey(_ context.Context, key string) ([]byte, diag.Diagnostics) {
	return p[key], nil
}

func (p private) SetKey(_ context.Context, key string, value []byte) diag.Diagnostics {
	p[key] = value
	return nil
}

const privateSlots tfbase.PrivateKey[[]string] = "slots"

func TestPrivateStateRoundTrip(t *testing.T) {
	t.Parallel()

	ctx, state, diags := t.Context(), private{}, diag.Diagnostics{}
	if _, found := privateSlots.Lookup(ctx, state, &diags); found {
		t.Error("a key that was never set is found")
	}
	privateSlots.Set(ctx, state, []string{"scsi0", "net0"}, &diags)
	if slots, found := privateSlots.Lookup(ctx, state, &diags); !found || !slices.Equal(slots, []string{"scsi0", "net0"}) {
		t.Errorf("got %v (%t)", slots, found)
	}
	privateSlots.Drop(ctx, state, &diags)
	if _, found := privateSlots.Lookup(ctx, state, &diags); found {
		t.Error("a key that was dropped is found")
	}
	privateSlots.SetOrDrop(ctx, state, []string{"scsi0"}, &diags)
	if stored := string(state["slots"]); stored != `["scsi0"]` {
		t.Errorf("stored %s", stored)
	}
	privateSlots.SetOrDrop(ctx, state, []string{}, &diags)
	if stored := state["slots"]; stored != nil {
		t.Errorf("an empty value is stored as %s", stored)
	}
	if diags.HasError() {
		t.Fatal(diags)
	}

	state["slots"] = []byte(`{"of": "another version"}`)
	if _, found := privateSlots.Lookup(ctx, state, &diags); found || !diags.HasError() {
		t.Error("an unreadable value causes no error")
	}
	tfbase.PrivateKey[func()]("task").Set(ctx, state, func() {}, &diags)
	if diags.ErrorsCount() != 2 {
		t.Errorf("a value that cannot be encoded causes no error: %v", diags)
	}
}
