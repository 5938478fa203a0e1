package firewall

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// ImportState imports a firewall by ID. The following Read fills in its contents.
func (r *Resource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	id, uid := req.ID, ""
	if id == "" {
		id = tfbase.IdentityText(ctx, req.Identity, "id", &resp.Diagnostics)
		uid = tfbase.IdentityText(ctx, req.Identity, "uid", &resp.Diagnostics)
	}
	scope, tag, err := parseID(id)
	if err != nil {
		resp.Diagnostics.AddError("Cannot import "+strconv.Quote(id), err.Error())
		return
	}
	j := &job{client: r.Client(&resp.Diagnostics), scope: scope, diags: &resp.Diagnostics}
	if j.client == nil {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	err = j.exists(ctx)
	if err == nil && uid != "" && uid != j.guest.UID {
		err = fmt.Errorf("%s is not the requested guest: its ownership marker has the uid %s", j.guest, j.guest.UID)
	}
	if proxmox.HasOwnership(err, proxmox.Unmanaged) {
		err = cmp.Or(otherKind(ctx, j.client, scope), err)
	}
	if proxmox.HasOwnership(err, proxmox.Unmanaged) {
		explain.AddError(&resp.Diagnostics, fmt.Sprintf("import %q", id), err, "If this run already moves or adopts the guest, remove this import instead. "+
			"The resource takes the guest's firewall over in the same apply, and leaves equal rules unchanged.")
		return
	}
	if err != nil {
		explain.AddError(&resp.Diagnostics, fmt.Sprintf("import %q", id), err)
		return
	}
	ownership := types.StringNull()
	if tag != "" {
		ownership = types.StringValue(ownsTagged)
	}
	for name, value := range map[string]any{
		"id": id, "scope": scopeObject(scope), "ownership": ownership, "tag": tfbase.TextOrNull(tag),
	} {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root(name), value)...)
	}
	if !scope.IsGuest() {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("foreign"), types.BoolValue(true))...)
	}
	j.save(ctx, resp.Private)
	j.setIdentity(ctx, id, resp.Identity)
	privateImported.Set(ctx, resp.Private, true, &resp.Diagnostics)
}

// exists returns an error if the scope does not exist or is an unmanaged guest.
func (j *job) exists(ctx context.Context) error {
	switch j.scope.Kind {
	case proxmox.FirewallVM, proxmox.FirewallContainer:
		return j.identify(ctx)
	case proxmox.FirewallGroup:
		groups, err := j.client.View.SecurityGroups(ctx)
		if err != nil {
			return err
		}
		if _, exists := groups[j.scope.Group]; !exists {
			return fmt.Errorf("there is no security group %q", j.scope.Group)
		}
	case proxmox.FirewallVNet:
		return j.findVNet(ctx)
	case proxmox.FirewallNode, proxmox.FirewallCluster:
		_, err := j.client.Firewall.Options(ctx, j.scope)
		return err
	}
	return nil
}

// parseID parses an ID such as vm/20001, security_group/web or cluster:tag.
func parseID(id string) (scope proxmox.FirewallScope, tag string, err error) {
	place, tag, tagged := strings.Cut(id, ":")
	if tagged && !lowerName.MatchString(tag) {
		return scope, "", fmt.Errorf("%q is not a valid tag: use two or more lower-case letters, digits, hyphens and underscores, beginning with a letter", tag)
	}
	kind, name, named := strings.Cut(place, "/")
	scope.Kind = proxmox.FirewallKind(kind)
	switch scope.Kind {
	case proxmox.FirewallVM, proxmox.FirewallContainer:
		scope.VMID, err = strconv.Atoi(name)
	case proxmox.FirewallNode:
		scope.Node = name
	case proxmox.FirewallGroup:
		scope.Group = name
	case proxmox.FirewallVNet:
		scope.VNet = name
	case proxmox.FirewallCluster:
		if !named {
			return scope, tag, nil
		}
		name = ""
	default:
		name = ""
	}
	if name == "" || err != nil || scope.String() != place {
		return scope, "", fmt.Errorf("the import id must be vm/<id>, container/<id>, node/<name>, vnet/<name>, cluster or security_group/<name>, followed by :<tag> to manage only tagged rules")
	}
	return scope, tag, nil
}
