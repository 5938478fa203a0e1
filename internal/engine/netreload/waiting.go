package netreload

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/claim"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// One resource with apply_waiting is enough to activate the pending changes of others. The CLI may apply another resource
// that reloads the node before it, so its plan passes the changes that it has shown to that apply.

// WaitingSummary and WaitingAdvice are for the warning of a plan that knows of no such resource so far.
const (
	WaitingSummary = "The apply fails because of pending network changes of others"
	WaitingAdvice  = "Ignore this warning if another resource of this plan has apply_waiting for these changes, or makes them."
)

// settled has the nodes for which [Settle] was called.
var settled runfacts.Set[string]

// Settle records that the apply of a resource leaves no change pending on a node.
func Settle(client *proxmox.Client, node string) { settled.Add(client.Facts, node) }

// IsSettled reports whether a plan so far has called [Settle] for a node.
func IsSettled(client *proxmox.Client, node string) bool { return settled.Has(client.Facts, node) }

// Waiting has the pending changes of a node, as [Hunks] returns them.
type Waiting struct{ Node, Hunks string }

func (w Waiting) digest() string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(w.Node+"\n"+w.Hunks)))
}

// AllNodes is the scope of a resource that reloads every node.
const AllNodes = "*"

func waitingOn(scope string) claim.Thing { return claim.Named("pending network changes", scope) }

// Accept is for a plan with apply_waiting that has shown some changes. Its scope is their node, or [AllNodes].
func Accept(ctx context.Context, scope string, shown ...Waiting) {
	var digests []string
	for _, each := range shown {
		digests = append(digests, each.digest())
	}
	content, _ := json.Marshal(digests) // Strings cannot fail.
	handover.PlanOf(ctx).Promise = &handover.Promise{Thing: waitingOn(scope), Content: content}
}

// IsAccepted reports whether the plan that is being applied has called [Accept] with exactly these changes.
func (w Waiting) IsAccepted(ctx context.Context) bool {
	return slices.ContainsFunc([]string{w.Node, AllNodes}, func(scope string) bool {
		var digests []string
		return json.Unmarshal(handover.PromiseFor(ctx, waitingOn(scope)), &digests) == nil && slices.Contains(digests, w.digest())
	})
}
