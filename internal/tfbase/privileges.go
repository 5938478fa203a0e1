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

// Use describes a planned operation for which the token needs privileges.
type Use struct {
	// Capability is a name in [privileges.Capabilities].
	Capability string
	// Action is the planned operation, as an infinitive phrase.
	Action string
	// Scope lists the known objects. A guest that does not exist yet is omitted, because only its
	// pool determines the token's privileges on it.
	Scope privileges.Scope
	// Skip reports whether a need does not apply to this plan. It may be nil.
	Skip func(privileges.Need) bool
}

// Check fails the plan if the token definitely lacks a privilege, and lists all missing privileges
// at once. Privileges granted on only some objects are left for Proxmox VE to check. Privileges are
// read once per run.
func (u Use) Check(ctx context.Context, client *proxmox.Client, diags *diag.Diagnostics) bool {
	held, lacks, err := u.lacks(ctx, client)
	if err != nil {
		explain.AddError(diags, "read the API token's privileges", err)
		return false
	}
	return !explain.AddMissingPrivileges(diags, u.Action, held, lacks)
}

// lacks returns the token's permissions and the required privileges that are missing or cannot be
// confirmed.
func (u Use) lacks(ctx context.Context, client *proxmox.Client) (proxmox.Permissions, []privileges.Lack, error) {
	capability, known := privileges.CapabilityOf(u.Capability)
	if !known {
		return nil, nil, fmt.Errorf("%q is not a capability: this is a bug in the provider", u.Capability)
	}
	if u.Skip != nil {
		capability.Needs = slices.DeleteFunc(slices.Clone(capability.Needs), u.Skip)
	}
	held, err := client.View.Permissions(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot read its privileges: %w", err)
	}
	var version proxmox.Version
	if slices.ContainsFunc(capability.Needs, func(n privileges.Need) bool { return n.Privilege8 != "" }) {
		if version, err = client.Cluster.Version(ctx); err != nil {
			return nil, nil, fmt.Errorf("cannot read the version of Proxmox VE: %w", err)
		}
	}
	_, lacks := privileges.Check(held, capability, u.Scope, version)
	if pools := u.Scope["pool"]; len(pools) > 0 {
		// A guest inherits the privileges on its pool, and so does its replacement.
		for i := range lacks {
			if lacks[i].Need.Object() == "vmid" {
				lacks[i].Path = "/pool/" + pools[0]
			}
		}
	}
	return held, lacks, nil
}
