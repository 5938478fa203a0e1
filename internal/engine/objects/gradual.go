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

// Gradual describes an integer attribute that PVE moves to its new value step by step, such as a Ceph pool's pg_num.
// PVE may report only the current step. An intermediate value is not drift.
type Gradual struct {
	// Attribute is the name of the integer attribute.
	Attribute string
	// IsSent reports whether the update from state to plan sends the attribute to PVE.
	IsSent func(state, plan settings.Document) bool
}

// privateProgress stores the last intermediate value of a [Gradual] attribute that an apply or a refresh has seen,
// until the attribute reaches its target. The next refresh reads it.
const privateProgress tfbase.PrivateKey[int] = "progress"

// saveProgress records the current value of the [Gradual] attribute after an update, unless it has already reached
// its target.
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

// withoutProgress keeps the steps of a [Gradual] attribute from showing as drift. If PVE's value lies between the last
// value seen and the target in the state, it saves PVE's value in private state, and returns the object with the target
// in place of that value.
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
