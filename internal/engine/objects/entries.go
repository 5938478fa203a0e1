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

// AnnounceDeletion warns about the guests and objects that use an object which is to be deleted, and returns their
// names.
func (c *Change) AnnounceDeletion(ctx context.Context) []string {
	c.users = &shownUsers{}
	deletionCheck{c}.checkUsers(ctx)
	return c.users.Names
}

// RefuseLateUsers adds an error if a guest or object has started to use the object since the plan. The argument
// announced has the dependents that the plan found, as [Change.AnnounceDeletion] returned them.
func (c *Change) RefuseLateUsers(ctx context.Context, announced []string) {
	c.Rechecks = true
	deletionCheck{c}.compareUsers(ctx, shownUsers{Names: announced})
}
