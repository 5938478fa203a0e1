package objects

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Loss is what a change takes from the dependents of an object. A deletion takes the whole object. An update, or a
// replacement under the same name, takes what [Deletion.Loss] returns. The zero value takes nothing.
type Loss struct {
	// Object is set if the name cannot be used at all, and Data if it refers to another location.
	Object bool `json:"object,omitempty"`
	Data   bool `json:"data,omitempty"`
	// Nodes are those from which the object is removed.
	Nodes []string `json:"nodes,omitempty"`
	// Content has the content types that the object stops offering.
	Content []string `json:"content,omitempty"`
	// Snapshots is set if a storage can no longer handle the snapshots of its disks.
	Snapshots bool `json:"snapshots,omitempty"`
	// IsAccepted is set if the configuration gives the dependents up, so that they only cause a warning.
	IsAccepted bool `json:"accepted,omitempty"`
}

// IsEmpty reports whether nothing is taken.
func (l Loss) IsEmpty() bool {
	return !l.TakesAnywhere("") && len(l.Content) == 0 && !l.Snapshots
}

// TakesEverywhere reports whether no node has the object's present data of a content type afterwards. The type is ""
// for an object without such types.
func (l Loss) TakesEverywhere(content string) bool {
	return l.Object || l.Data || slices.Contains(l.Content, content)
}

// TakesAnywhere is like [Loss.TakesEverywhere] for at least one node.
func (l Loss) TakesAnywhere(content string) bool {
	return l.TakesEverywhere(content) || len(l.Nodes) > 0
}

// TakesOn is like [Loss.TakesEverywhere] for the given node.
func (l Loss) TakesOn(node, content string) bool {
	return l.TakesEverywhere(content) || slices.Contains(l.Nodes, node)
}

// describe returns a sentence about what an update or a replacement takes, with a space after it, or "".
func (l Loss) describe() string {
	var parts []string
	if l.Data {
		parts = append(parts, "points it to another location")
	}
	if len(l.Content) > 0 {
		parts = append(parts, "removes "+strings.Join(l.Content, ", ")+" from its content")
	}
	if len(l.Nodes) > 0 {
		parts = append(parts, "removes it from "+JoinNames(l.Nodes))
	}
	if l.Snapshots {
		parts = append(parts, "makes the snapshots of its disks unusable")
	}
	if len(parts) == 0 {
		return ""
	}
	return "The change " + strings.Join(parts, ", and ") + ". "
}

// Loss returns what the change takes. Only the functions of [Deletion.Users] may call it.
func (c *Change) Loss() Loss {
	if c.way() == byDeletion {
		return Loss{Object: true}
	}
	return c.users.Loss
}

// way is how a change takes an object from its dependents.
type way int

const (
	byDeletion way = iota
	// byReplacement keeps the name. A replacement with another name is a deletion.
	byReplacement
	byUpdate
)

func (c *Change) way() way {
	switch {
	case c.users == nil:
	case c.users.isUpdate:
		return byUpdate
	case c.users.Recreated:
		return byReplacement
	}
	return byDeletion
}

// RemovedNodes returns the cluster's nodes that are in the first list and not in the second. An empty list means all
// nodes. An unknown node in the second one removes none, because the apply repeats the plan with its name.
func (c *Change) RemovedNodes(ctx context.Context, before, after []string) (removed []string) {
	isUnknown := slices.Contains(after, "") || slices.Contains(after, proxmox.UnknownValue)
	if len(after) == 0 || isUnknown || slices.Equal(before, after) {
		return nil
	}
	if len(before) == 0 {
		nodes, _ := c.Client.View.Nodes(ctx) // The check of the quorum reports an error.
		for _, node := range nodes {
			before = append(before, node.Node)
		}
	}
	return slices.DeleteFunc(slices.Sorted(slices.Values(before)), func(node string) bool { return slices.Contains(after, node) })
}

// plannedLoss returns what a change takes that keeps the object's name.
func (d deletionCheck) plannedLoss(ctx context.Context) Loss {
	if d.kind.Deletion.Loss == nil {
		return Loss{}
	}
	return d.kind.Deletion.Loss(ctx, d.Change)
}

// forUpdate returns the check of an update, and whether that takes anything. It works on a copy of the change, because
// the plan of an update passes no dependents to its apply.
func (c *Change) forUpdate(ctx context.Context) (_ deletionCheck, takes bool) {
	d := deletionCheck{new(*c)}
	d.users = &ShownUsers{isUpdate: true, Loss: d.plannedLoss(ctx)}
	return d, !d.users.Loss.IsEmpty()
}

// checkUpdate checks the dependents in the plan of an update. The refresh of a destroy also plans updates, but applies none.
func (c *Change) checkUpdate(ctx context.Context) {
	if c.data.Command.Destroys || c.Diags.HasError() {
		return
	}
	if d, takes := c.forUpdate(ctx); takes {
		d.checkUsers(ctx)
	}
}

// mayUpdate checks right before an update whether a dependent still needs what it takes, and adds an error if so.
func (r *Resource) mayUpdate(ctx context.Context, state, plan settings.Document, diags *diag.Diagnostics) bool {
	change := r.Kind.ChangeOf(r.Data, state, plan, diags)
	change.Rechecks = true
	if d, takes := change.forUpdate(ctx); takes && !d.Loss().IsAccepted {
		d.compareUsers(ctx, *d.users)
	}
	return !diags.HasError()
}

// promiseRecreation tells the deletion of a tainted object, which gets no private state, that it is replaced under its
// name, and what that takes.
func (c *Change) promiseRecreation(ctx context.Context) {
	content, _ := json.Marshal(c.users.Loss) // Strings and booleans cannot fail.
	handover.PlanOf(ctx).Promise = &handover.Promise{Thing: c.kind.claimFor(c.kind.id(c.Plan)), Content: content}
}

// promisedRecreation returns what [Change.promiseRecreation] has passed on.
func (c *Change) promisedRecreation(ctx context.Context) (shown ShownUsers) {
	shown.Recreated = json.Unmarshal(handover.PromiseFor(ctx, c.kind.claimFor(c.kind.id(c.State))), &shown.Loss) == nil
	return shown
}
