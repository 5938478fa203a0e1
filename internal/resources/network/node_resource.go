package network

import (
	"context"
	"errors"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/claim"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

var (
	_ tfbase.Importable                   = (*NodeNetwork)(nil)
	_ resource.ResourceWithValidateConfig = (*NodeNetwork)(nil)
	_ claim.Claimant                      = (*NodeNetwork)(nil)
)

// NodeNetwork is proxmox_node_network.
type NodeNetwork struct{ tfbase.ResourceBase }

// NewNodeNetwork returns the resource.
func NewNodeNetwork() resource.Resource {
	return &NodeNetwork{tfbase.ResourceBase{Name: nodeResource, MutableIdentity: true}}
}

// Claim returns the interfaces of a state, so that several resources can share a node.
func (r *NodeNetwork) Claim(state claim.Value) claim.Thing {
	thing := claim.Named("network of node", state.At("node").Text())
	thing.Parts = map[string][]string{}
	thing.SurvivesDestroy = true
	interfaces := state.At("interfaces")
	for _, name := range interfaces.Keys() {
		if interfaces.At(name).At("on_removal").Text() != removalKeep {
			thing.SurvivesDestroy = false
		}
		thing.Parts[name] = []string{"interfaces", name}
	}
	return thing
}

// Create creates the interfaces. It saves no state after an error: the CLI would taint the resource, and
// its replacement would delete the adopted interfaces too.
func (r *NodeNetwork) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	plan := settings.Load(ctx, req.Plan, &resp.Diagnostics)
	if r.Client(&resp.Diagnostics) == nil || resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, plan.Timeouts().Create, r.Data.Timeouts.Create, &resp.Diagnostics)
	defer cancel()

	e := newEdit(r.Data, settings.Document{}, plan, &resp.Diagnostics)
	err := e.apply(ctx, nil)
	var remedies []string
	if errors.As(err, new(remainsError)) {
		remedies = append(remedies, "The resource is not in the state. Set adopt = true in the entries of the interfaces that exist now, or import them.")
	}
	explain.AddError(&resp.Diagnostics, "change the network of node "+e.node, err, remedies...)
	if !resp.Diagnostics.HasError() {
		save(ctx, plan, &resp.State, resp.Identity, &resp.Diagnostics)
	}
}

// Update changes the interfaces.
func (r *NodeNetwork) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	plan, state := settings.Load(ctx, req.Plan, &resp.Diagnostics), settings.Load(ctx, req.State, &resp.Diagnostics)
	users := announcedUsers.Get(ctx, handover.PlannedPrivate(ctx), &resp.Diagnostics)
	if r.Client(&resp.Diagnostics) == nil || resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, plan.Timeouts().Update, r.Data.Timeouts.Update, &resp.Diagnostics)
	defer cancel()

	e := newEdit(r.Data, state, plan, &resp.Diagnostics)
	err := e.apply(ctx, users)
	explain.AddError(&resp.Diagnostics, "change the network of node "+e.node, err)
	switch {
	case !resp.Diagnostics.HasError():
		state = plan
	case errors.As(err, new(remainsError)):
		// The new interfaces may exist. The next refresh finds out, and reads the settings of all.
		all := entriesOf(plan)
		maps.Copy(all, entriesOf(state))
		state = withEntries(state, all, false)
	}
	save(ctx, state, &resp.State, resp.Identity, &resp.Diagnostics)
}

// Delete deletes the interfaces that are not kept.
func (r *NodeNetwork) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	state := settings.Load(ctx, req.State, &resp.Diagnostics)
	users := announcedUsers.Get(ctx, req.Private, &resp.Diagnostics)
	client := r.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts().Delete, r.Data.Timeouts.Delete, &resp.Diagnostics)
	defer cancel()

	e := newEdit(r.Data, state, settings.Document{}, &resp.Diagnostics)
	err := e.apply(ctx, users)
	if apierrors.IsUnavailable(err) && client.View.IsRemoved(ctx, e.node) {
		return
	}
	explain.AddError(&resp.Diagnostics, "delete the network interfaces of node "+e.node, err)
}
