package claims

import (
	"context"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/tfbase/claim"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// The CLI deletes an object before it updates the guests that referred to it, and until then the apply hears nothing of
// those guests. So their plans pass a [handover.Promise] to the apply, in the same two ways as a recreated thing's destroy.

// promiseFact has no endpoint, because guest and object may belong to two provider blocks.
func (n *planNotes) promiseFact(thing claim.Thing) string {
	return "promise " + n.cluster + " " + thing.Name
}

func (n *planNotes) promiseNote(thing claim.Thing) string {
	return n.store.Command + " " + n.promiseFact(thing)
}

// promise passes the promise of a plan on, if it has one.
func (n *planNotes) promise(promise *handover.Promise, resp *tfprotov6.PlanResourceChangeResponse) {
	switch {
	case n == nil || promise == nil:
	case n.appliesOwnPlan() && promise.Content == nil:
		n.store.Take(notes.Promised, n.promiseNote(promise.Thing))
	case n.appliesOwnPlan():
		_ = n.store.Put(notes.Promised, n.promiseNote(promise.Thing), promise.Content) // Without it, the object is kept.
	case n.command.OnlyPlans && promise.Content != nil:
		resp.PlannedPrivate = handover.EditPrivate(resp.PlannedPrivate, func(keys handover.PrivateKeys) {
			keys[savedKey(n.promiseFact(promise.Thing))] = promise.Content
		})
	}
}

// withPromises returns the context of an apply.
func (n *planNotes) withPromises(ctx context.Context) context.Context {
	if n == nil {
		return ctx
	}
	return handover.WithPromises(ctx, n)
}

// Content implements [handover.Promises].
func (n *planNotes) Content(thing claim.Thing) []byte {
	if n.appliesOwnPlan() {
		return n.store.Content(notes.Promised, n.promiseNote(thing))
	}
	return n.saved[savedKey(n.promiseFact(thing))]
}

// Trouble implements [handover.Promises]. The destroys of recreated things are lost along with them.
func (n *planNotes) Trouble() string {
	switch {
	case n.appliesOwnPlan():
		return n.store.Trouble()
	case n.saved == nil:
		return unreadablePlan
	}
	return ""
}
