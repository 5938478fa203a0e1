package firewall

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/tfbase"
)

// Only the resource that created a security group deletes it. A replacement finds the group in place if
// it is created first or the group is in use, and the CLI passes it nothing of the old resource. So its
// plan leaves a note, without which the empty group stays after the last destroy.

var (
	// groupOwners has the id of the resource that created a group, by the group's name.
	groupOwners runfacts.Map[string, string]
	// joinedGroups has the existing groups in which this run has created a resource.
	joinedGroups runfacts.Set[string]
)

// groupNote returns the fact of a group's note.
func (r *Resource) groupNote(scope proxmox.FirewallScope) string {
	return r.Data.Endpoint + " " + scope.Group
}

// recordOwner tells the later plans of the run that a state has created its group.
func (r *Resource) recordOwner(ctx context.Context, state tfsdk.State, private tfbase.PrivateReader, diags *diag.Diagnostics) {
	if !privateCreatedGroup.Get(ctx, private, diags) || state.Raw.IsNull() || !r.Ready() {
		return
	}
	owner := modelOf(ctx, state, diags)
	if scope, known := owner.scope(ctx, diags); known {
		groupOwners.Put(r.Data.Facts, scope.Group, owner.identifier(scope))
	}
}

// planNextOwner leaves the note if a new resource replaces the owner of its group. The replacement of a
// tainted resource gets no private state, and is recognized by its id.
func (r *Resource) planNextOwner(ctx context.Context, c *check, private tfbase.PrivateReader) {
	owner, isOwned := groupOwners.Get(r.Data.Facts, c.scope.Group)
	replacesOwner := privateCreatedGroup.Get(ctx, private, c.diags)
	if isOwned && (replacesOwner || owner == c.planned.identifier(c.scope)) {
		_ = c.client.Notes().Add(notes.Group, r.groupNote(c.scope))
	}
}

// joinGroup keeps a new resource's group from the destroys of this run, and takes it over if that was planned.
func (j *job) joinGroup() {
	if j.scope.Kind != proxmox.FirewallGroup {
		return
	}
	if inherits := j.client.Notes().Take(notes.Group, j.groupNote); !j.createdGroup {
		joinedGroups.Add(j.client.Facts, j.scope.Group)
		j.createdGroup = inherits
	}
}
