package explain

import (
	"cmp"
	"errors"
	"strings"

	"terraform-provider-proxmox/internal/fencing"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// fence explains why a fence was rejected, or why a started fence could not be verified.
func fence(err error) (explanation, bool) {
	begun, ok := errors.AsType[*fencing.PartialError](err)
	var refusal *proxmox.FenceRefusal
	var unproven *fencing.UnverifiedError
	var transient *fencing.NotDurableError
	var unfit *lifecycle.NotPossibleError
	lost, isLost := errors.AsType[*fencing.UnreachableError](err)
	switch {
	case ok:
		return explainStartedFence(begun), true
	case isLost:
		e := explain(lost.Err)
		e.remedy = strings.TrimSpace(e.remedy + "\n\nIf the node or its whole site is lost, verify by other means, such as its BMC, that the target is down and will stay down. " +
			"Then set the fence's attestation to a text that says who verified what, and apply again.")
		return e, true
	case errors.Is(err, proxmox.ErrFenceScope):
		return explanation{
			cause:   "it is not in the fence scope",
			message: Sentence(err.Error()) + " Nothing was stopped.",
			remedy: "Fencing can stop unmanaged guests, so its targets must be listed in the provider block: fence_scope = { vmids = [101] } for guests, " +
				"fence_scope = { nodes = [\"pve2\"] } for nodes.",
		}, true
	case errors.As(err, &unfit):
		return explanation{cause: "the command is not possible for this guest or its current state", message: Sentence(unfit.Error()) + " Nothing was done."}, true
	case errors.As(err, &refusal):
		e := explanation{
			cause:   "the check " + refusal.Check + " failed",
			message: Sentence(refusal.Error()) + " Nothing was stopped.",
		}
		if refusal.Err != nil {
			e.remedy = explain(refusal.Err).remedy
		}
		return e, true
	case errors.As(err, &transient):
		return explanation{
			cause:   "the fence is in effect, but is not durable",
			message: Sentence(transient.Error()),
			remedy:  transient.Proof.Remedies() + " Then apply again. To accept the risk, remove require_durable.",
		}, true
	case errors.As(err, &unproven):
		return explanation{
			cause: "the result could not be verified",
			remedy: "The operation was started and continues in Proxmox VE. Do not proceed with anything that relies on the fence: " +
				"apply again to repeat the check, or verify it by other means.",
		}, true
	default:
		return explanation{}, false
	}
}

// explainStartedFence explains the underlying error and adds what the fence has done so far.
func explainStartedFence(begun *fencing.PartialError) explanation {
	e := explain(begun.Err)
	e.cause = cmp.Or(e.cause, "it failed after it had started")
	e.message += "\n\n" + Sentence(begun.Outcome())
	return e
}
