package fenceconfig

import (
	"context"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/fencing"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// CheckPrivileges rejects a fence for which the token certainly lacks a privilege. For a VM it
// skips Sys.Audit, which is needed only if HA manages the VM, and that is not known yet.
func (r Request) CheckPrivileges(ctx context.Context, client *proxmox.Client, diags *diag.Diagnostics) {
	if r.Action.IsUnknown() {
		return
	}
	action := fencing.Action(r.Action.ValueString())
	use := tfbase.Use{Capability: string(action), Action: "perform " + string(action), Scope: privileges.Scope{}}
	switch vmid := int(r.VMID.ValueInt64()); {
	case action.IsNodeAction() && !r.Node.IsUnknown():
		use.Scope["node"] = []string{r.Node.ValueString()}
	case !action.IsNodeAction():
		use.Skip = func(n privileges.Need) bool { return n.Privilege == "Sys.Audit" }
		if _, listed, err := client.View.Guest(ctx, vmid); err == nil && listed {
			use.Scope["vmid"] = []string{strconv.Itoa(vmid)}
		}
	}
	use.Check(ctx, client, diags)
}
