package objects

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// This file supports resources that manage several objects of one type as the entries of a map, and that apply the
// changes themselves.

// ChangeOf returns the [Change] of one object, to pass to the checks of its type. An empty plan means that the object
// is deleted.
func (k *Kind) ChangeOf(data *tfbase.ProviderData, state, plan settings.Document, diags *diag.Diagnostics) *Change {
	return &Change{Client: data.Client, State: state, Plan: plan, Config: plan, Diags: diags, Deletes: !plan.Exists(), kind: k, data: data}
}

// Data returns the provider's data. It is available in a plan, in a deletion, and in [Calls.Apply].
func (c *Change) Data() *tfbase.ProviderData { return c.data }

// Refreshed returns a copy of an object's state or plan, updated with the values found in PVE. A value that is
// equivalent to PVE's keeps its spelling.
func (k *Kind) Refreshed(known settings.Document, found proxmox.Object, diags *diag.Diagnostics) settings.Document {
	return k.read(known, found, false, diags)
}

// RecordPlanned lets the checks of the resources that are planned later see the object.
func (c *Change) RecordPlanned() { c.kind.recordPlanned(c) }

// AnnounceDeletion checks the guests and objects that use an object which is to be deleted, and returns what the apply
// needs to know. isRecreated is set if the object is replaced under the same name.
func (c *Change) AnnounceDeletion(ctx context.Context, isRecreated bool) ShownUsers {
	c.users = &ShownUsers{Of: c.kind.id(c.State), Recreated: isRecreated}
	deletionCheck{c}.checkUsers(ctx)
	return *c.users
}

// RefuseLateUsers adds an error if a guest blocks the deletion, or if a guest or object has started to use the object since
// the plan. The argument announced is the result of [Change.AnnounceDeletion], or empty for a tainted resource.
func (c *Change) RefuseLateUsers(ctx context.Context, announced ShownUsers) {
	c.Rechecks, announced.Recreated = true, announced.Recreated || announced.Of == ""
	deletionCheck{c}.compareUsers(ctx, announced)
}
