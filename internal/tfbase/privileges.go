package tfbase

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Use is what a plan needs the token for.
type Use struct {
	// Capability is a name in [privileges.Capabilities].
	Capability string
	// Action is what is planned, in the infinitive.
	Action string
	// Scope names the objects that are known. A guest that does not exist yet is
	// left out: what the token may do with it is told by its pool alone.
	Scope privileges.Scope
	// Spare tells needs that this plan does not have. It may be nil.
	Spare func(privileges.Need) bool
}

// Check refuses a plan for which the token certainly lacks a privilege, and
// names all that is missing at once. What is held on some objects only is left to
// Proxmox VE. The privileges are read once for all plans of a run.
func (u Use) Check(ctx context.Context, client *proxmox.Client, diags *diag.Diagnostics) bool {
	held, lacks, err := u.lacks(ctx, client)
	if err != nil {
		explain.AddError(diags, "read the API token's privileges", err)
		return false
	}
	return !explain.AddLacks(diags, u.Action, held, lacks)
}

// lacks are the privileges that are not held, or not surely, beside those that
// are held.
func (u Use) lacks(ctx context.Context, client *proxmox.Client) (proxmox.Permissions, []privileges.Lack, error) {
	capability, known := privileges.CapabilityOf(u.Capability)
	if !known {
		return nil, nil, fmt.Errorf("%q is not a capability: this is a bug in the provider", u.Capability)
	}
	if u.Spare != nil {
		capability.Needs = slices.DeleteFunc(slices.Clone(capability.Needs), u.Spare)
	}
	held, err := client.View.Permissions(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("read its privileges: %w", err)
	}
	var version proxmox.Version
	if slices.ContainsFunc(capability.Needs, func(n privileges.Need) bool { return n.Privilege8 != "" }) {
		if version, err = client.Cluster.Version(ctx); err != nil {
			return nil, nil, fmt.Errorf("read the version of Proxmox VE: %w", err)
		}
	}
	_, lacks := privileges.Check(held, capability, u.Scope, version)
	if pools := u.Scope["pool"]; len(pools) > 0 {
		// A guest has what its pool has, and so has the one that replaces it.
		for i := range lacks {
			if lacks[i].Need.Object() == "vmid" {
				lacks[i].Path = "/pool/" + pools[0]
			}
		}
	}
	return held, lacks, nil
}
