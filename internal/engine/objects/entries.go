package objects

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// This file serves a resource that has several objects of a kind as the entries of a map, and applies them itself.

// ChangeOf returns the change of one object, for the kind's checks. An empty plan deletes the object.
func (k *Kind) ChangeOf(data *tfbase.ProviderData, state, plan settings.Document, diags *diag.Diagnostics) *Change {
	return &Change{Client: data.Client, State: state, Plan: plan, Config: plan, Diags: diags, Deletes: !plan.Exists(), kind: k, data: data}
}

// Data returns the provider's data in a plan, a deletion, or [Calls.Apply].
func (c *Change) Data() *tfbase.ProviderData { return c.data }

// Refreshed returns an object with the values that PVE has. Equivalent values keep their spelling.
func (k *Kind) Refreshed(known settings.Document, found proxmox.Object, diags *diag.Diagnostics) settings.Document {
	return k.read(known, found, false, diags)
}

// RecordPlanned lets the checks of the resources that are planned later see the object.
func (c *Change) RecordPlanned() { c.kind.recordPlanned(c) }

// AnnounceDeletion warns of the users of a deleted object, and returns their names.
func (c *Change) AnnounceDeletion(ctx context.Context) []string {
	c.users = &shownUsers{}
	deletionCheck{c}.checkUsers(ctx)
	return c.users.Names
}

// RefuseLateUsers adds an error if the object has other users than those of [Change.AnnounceDeletion].
func (c *Change) RefuseLateUsers(ctx context.Context, announced []string) {
	c.Rechecks = true
	deletionCheck{c}.compareUsers(ctx, shownUsers{Names: announced})
}
