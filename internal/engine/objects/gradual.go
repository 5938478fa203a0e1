package objects

import (
	"context"
	"maps"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// Gradual describes a whole number that moves to its new value step by step, while PVE may report only
// the current step. A number on that way is not drift.
type Gradual struct {
	// Attribute is the number's name.
	Attribute string
	// IsSent reports whether an update sends the number.
	IsSent func(state, plan settings.Document) bool
}

// privateProgress contains the last step of a gradual change that an apply or a refresh has seen, until
// the number has arrived. The next refresh reads it.
const privateProgress tfbase.PrivateKey[int] = "progress"

// saveProgress records after an update where the gradual number is, unless it has arrived.
func (k *Kind) saveProgress(ctx context.Context, client *proxmox.Client, private tfbase.PrivateWriter, state, applied settings.Document, diags *diag.Diagnostics) {
	if k.Gradual == nil || !k.Gradual.IsSent(state, applied) {
		return
	}
	name := k.Gradual.Attribute
	step, target := state.Integer(name), applied.Integer(name)
	if found, there, err := k.find(ctx, client, applied, false); there && err == nil {
		step = k.read(applied, found, false, diags).Integer(name)
	}
	if step == target {
		step = 0
	}
	privateProgress.SetOrDrop(ctx, private, step, diags)
}

// withoutProgress returns the object with the state's gradual number, if the actual one is between that
// and the last step that was seen. It records the new step.
func (k *Kind) withoutProgress(ctx context.Context, private tfbase.PrivateWriter, state settings.Document, found proxmox.Object, diags *diag.Diagnostics) proxmox.Object {
	if k.Gradual == nil {
		return found
	}
	last, moving := privateProgress.Lookup(ctx, private, diags)
	if !moving {
		return found
	}
	key, target := k.setting(k.Gradual.Attribute).Key, state.Integer(k.Gradual.Attribute)
	step, _ := strconv.Atoi(found[key])
	isOnItsWayDown := target < step && step <= last
	isOnItsWayUp := last <= step && step < target
	if !isOnItsWayDown && !isOnItsWayUp {
		privateProgress.Drop(ctx, private, diags)
		return found
	}
	privateProgress.Set(ctx, private, step, diags)
	found = maps.Clone(found)
	found[key] = strconv.Itoa(target)
	return found
}
