package framework

import (
	"errors"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// ownership explains why a guest is left alone.
func ownership(err error) (explanation, bool) {
	var (
		abandoned *lifecycle.AbandonedError
		refusal   *proxmox.OwnershipError
	)
	if errors.As(err, &abandoned) {
		return explanation{
			cause: "a task that is no more left it locked",
			said:  sentence(abandoned.Error()),
			remedy: fmt.Sprintf("No API token may lift that lock. As root on node %[1]s: `%[2]s unlock %[3]d`, and, if it is half-made and nobody misses it, `%[2]s destroy %[3]d`. Then apply again.",
				abandoned.Node, toolOf(abandoned.Kind), abandoned.VMID),
		}, true
	}
	if !errors.As(err, &refusal) {
		return explanation{}, false
	}
	return explanation{
		cause:  standingCause(refusal),
		said:   sentence(refusal.Error()),
		remedy: standingRemedy(refusal),
	}, true
}

// creation explains why a guest is not made.
func creation(err error) (explanation, bool) {
	var (
		unfinished *lifecycle.UnfinishedError
		taken      *proxmox.TakenError
		exhausted  *proxmox.ExhaustedError
		ledger     *proxmox.NoLedgerError
	)
	switch {
	case errors.As(err, &ledger):
		return explanation{
			cause: "its id cannot be reserved",
			said:  sentence(ledger.Error()),
			remedy: fmt.Sprintf("Have proxmox_connection create the pool that defaults.pool names (pool = %q, and let the guests depend on it), "+
				"and grant Pool.Allocate and Pool.Audit on /pool/%s, propagating.", ledger.Pool, ledger.Pool),
		}, true
	case errors.As(err, &unfinished):
		return explanation{
			cause: "an earlier run left it unfinished",
			said:  sentence(unfinished.Error()),
			remedy: fmt.Sprintf("To finish it: `terraform import <address> %d`, then apply. To begin anew: destroy %s %d in Proxmox VE, then apply.",
				unfinished.VMID, unfinished.Kind, unfinished.VMID),
		}, true
	case errors.As(err, &taken):
		return explanation{
			cause: "the id is taken",
			said:  sentence(taken.Error()),
			remedy: "Choose another vmid, or leave it out: then a free one is taken. " +
				"If it is the guest that this one replaces, remove create_before_destroy here and from what depends on the guest, which passes it on: two guests cannot have one id.",
		}, true
	case errors.As(err, &exhausted) && exhausted.Entry != "":
		return explanation{
			cause: "vmid_range is exhausted",
			said:  sentence(exhausted.Error()),
			remedy: fmt.Sprintf("A guest with that id was made and destroyed, or somebody made the pool by hand. To use the ids below it, delete it on a node: `pveum pool delete %s`. "+
				"Ids of destroyed guests may come back then. Or raise vmid_range.last.", exhausted.Entry),
		}, true
	case errors.As(err, &exhausted):
		return explanation{
			cause:  "vmid_range is exhausted",
			said:   sentence(exhausted.Error()),
			remedy: "Raise vmid_range.last, or PROXMOX_VMID_RANGE where it comes from there.",
		}, true
	case errors.Is(err, proxmox.ErrNoRange):
		return explanation{cause: "no VMID range is configured", remedy: rangeRemedy}, true
	default:
		return explanation{}, false
	}
}

// boundary explains what is refused without asking Proxmox VE.
func boundary(err error) (explanation, bool) {
	var outside *proxmox.OutOfRangeError
	switch {
	case errors.As(err, &outside):
		return explanation{
			cause:  "the id lies outside vmid_range",
			said:   sentence(outside.Error()),
			remedy: "Nothing outside vmid_range is ever made, changed or destroyed.",
		}, true
	case errors.Is(err, lifecycle.ErrProtected):
		return explanation{
			cause:  "it is protected",
			remedy: "Nothing was stopped or destroyed. Set protection = false and apply that first, also where Proxmox VE or the template turned the protection on.",
		}, true
	default:
		return explanation{}, false
	}
}

// toolOf is the command for guests of a kind on their node.
func toolOf(kind proxmox.Kind) string {
	if kind == proxmox.KindContainer {
		return "pct"
	}
	return "qm"
}

func standingCause(refusal *proxmox.OwnershipError) string {
	switch refusal.Standing {
	case proxmox.Damaged:
		return "the guest's marker is gone"
	case proxmox.Stub:
		return "the guest is being cloned or destroyed"
	case proxmox.Stranger:
		return "the guest is not the provider's own"
	case proxmox.Gone:
		if refusal.UID == "" {
			return "there is no such guest"
		}
		return "the guest does not exist any more"
	case proxmox.Unreadable:
		return "the API token may not read the guest"
	case proxmox.Unreachable:
		return "the guest's node cannot be reached"
	case proxmox.OutOfRange:
		return "the guest lies outside vmid_range"
	case proxmox.Ours, proxmox.Unfinished:
	}
	return "the guest may not be changed"
}

func standingRemedy(refusal *proxmox.OwnershipError) string {
	switch refusal.Standing {
	case proxmox.Damaged:
		return "Somebody edited the description and deleted the line by which the provider knows its guests. " +
			"Set restore_marker = true in the guest's own resource, or put the line back into the guest's description (Notes), alone on a line, and apply again."
	case proxmox.Stub:
		return "Apply again when that has ended."
	case proxmox.Stranger:
		if refusal.UID == "" {
			return "Nothing was done to it. Only guests that this provider made or adopted are changed: " +
				fmt.Sprintf("to hand it over, import it with the id adopt:%d and apply.", refusal.VMID)
		}
		return "Another guest has taken the id, or the marker in its description is another's. Nothing was done to it. " +
			"The next plan shows the guest that was made here as gone."
	case proxmox.Gone:
		if refusal.UID == "" {
			return "Check its id. If it is still to be made, let this depend on the resource that makes it."
		}
		return "The next plan shows it as gone."
	case proxmox.Unreadable:
		return fmt.Sprintf("Give the token VM.Audit on /vms/%d or on the guest's pool, then apply again. "+
			"Rights that come from a pool end when the guest leaves the pool.", refusal.VMID)
	case proxmox.Unreachable:
		return "Nothing is known about it until the node is back, so its state is kept as it was. Apply again then."
	case proxmox.OutOfRange:
		return "Nothing outside vmid_range is ever changed. If the range was made smaller, widen it again, " +
			"or forget the guest with `terraform state rm` or a `removed` block."
	case proxmox.Ours, proxmox.Unfinished:
	}
	return ""
}

// sentence begins a text with a capital and ends it with a full stop.
func sentence(text string) string {
	if text == "" {
		return ""
	}
	if !strings.ContainsAny(text[len(text)-1:], ".!?") {
		text += "."
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
