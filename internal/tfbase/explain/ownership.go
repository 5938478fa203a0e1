package explain

import (
	"errors"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// ownership explains why a guest may not be changed.
func ownership(err error) (explanation, bool) {
	if ruledOut, ok := errors.AsType[*gueststate.RefusedError](err); ok {
		return explanation{
			cause:   ruledOut.Cause,
			message: Sentence(strings.Replace(err.Error(), ruledOut.Error(), ruledOut.Summary(), 1)),
			remedy:  ruledOut.Remedy + " Then apply again.",
		}, true
	}
	if abandoned, ok := errors.AsType[*lifecycle.StaleLockError](err); ok {
		remedy := fmt.Sprintf("An API token cannot remove this lock. As root on node %s, run `%s unlock %d`", abandoned.Node, abandoned.Kind.Tool(), abandoned.VMID)
		if abandoned.IsIncomplete {
			remedy += fmt.Sprintf("; if the guest is incomplete and not needed, also run `%s destroy %d`", abandoned.Kind.Tool(), abandoned.VMID)
		}
		return explanation{
			cause:   "the guest has a stale lock from a task that is no longer running",
			message: Sentence(abandoned.Error()),
			remedy:  remedy + ". Then apply again.",
		}, true
	}
	refusal, ok := errors.AsType[*proxmox.OwnershipError](err)
	if !ok {
		return explanation{}, false
	}
	if refusal.NoQuorum != nil {
		return withoutQuorum(refusal)
	}
	return explanation{
		cause:   ownershipCause(refusal),
		message: Sentence(refusal.Error()),
		remedy:  ownershipRemedy(refusal),
	}, true
}

// NextIDRemedy is the way out of any VMID that the cluster forbids.
const NextIDRemedy = "First turn off enforce in next-id: under Datacenter > Options, or with next_id.enforce of proxmox_cluster_options in a separate apply, with -target."

// ForbiddenRecreation returns the error of a plan that replaces or reinstalls a guest, and sets a next-id that may forbid that.
func ForbiddenRecreation(vmid int, why string) (summary, detail string) {
	return fmt.Sprintf("The new next_id may forbid replacing or reinstalling guest %d", vmid),
		"The apply could destroy that guest, change next_id in proxmox_cluster_options, and then fail to create the new guest, because " + why + ". " +
			"First apply the guest with the old next_id, and then change next_id."
}

// forbiddenVMID explains that the cluster option next-id rejects a new guest.
func forbiddenVMID(err error) (explanation, bool) {
	if all, ok := errors.AsType[*proxmox.ForbiddenRangeError](err); ok {
		return explanation{
			cause:   "the cluster option next-id allows none",
			message: Sentence(all.Error()),
			remedy:  NextIDRemedy + " Or widen the bounds of next-id, or the provider's vmid_range or template_range, until they share an unused VMID.",
		}, true
	}
	if apierrors.IsVMIDForbidden(err) {
		return explanation{cause: "the cluster option next-id forbids its VMID", message: Sentence(err.Error()), remedy: NextIDRemedy + " Then apply again."}, true
	}
	return explanation{}, false
}

// creation explains why a guest cannot be created.
func creation(err error) (explanation, bool) {
	var (
		unfinished   *lifecycle.UnfinishedError
		taken        *proxmox.TakenError
		exhausted    *proxmox.ExhaustedError
		reservations *proxmox.ReservationPoolError
	)
	switch {
	case errors.As(err, &reservations):
		return explanation{
			cause:   "its VMID cannot be reserved",
			message: Sentence(reservations.Error()),
			remedy: fmt.Sprintf("Create the pool named in defaults.pool with proxmox_connection (pool = %q, and make the guests depend "+
				"on it), and grant Pool.Allocate and Pool.Audit on /pool/%s with propagation.", reservations.Pool, reservations.Pool),
		}, true
	case errors.As(err, &unfinished):
		return explanation{
			cause:   "an earlier run left it unfinished",
			message: Sentence(unfinished.Error()),
			remedy: fmt.Sprintf("To finish it: `terraform import <address> %d`, then apply. To start over: destroy %s %d in Proxmox VE, then apply. "+
				"If the state already has it, as a tainted resource with create_before_destroy, run `terraform untaint <address>` in place of the import.",
				unfinished.VMID, unfinished.Kind, unfinished.VMID),
		}, true
	case errors.As(err, &taken):
		return explanation{
			cause:   "the VMID is already in use",
			message: Sentence(taken.Error()),
			remedy: "Choose another vmid, or omit it to get a free one. If the VMID belongs to the guest that this one replaces, remove " +
				"create_before_destroy from this resource and from those that depend on it, which pass it on: two guests cannot have the same VMID. " +
				"With lifecycle { destroy = false }, the old guest keeps its VMID too, and has left the state: import it again, or choose another vmid. " +
				"If it is this resource's own guest, left by a killed run or restored from an older backup, import it or destroy it in Proxmox VE.",
		}, true
	case errors.As(err, &exhausted) && exhausted.Pool != "":
		return explanation{
			cause:   "vmid_range is exhausted",
			message: Sentence(exhausted.Error()),
			remedy: fmt.Sprintf("A guest with that VMID was created and destroyed, or the pool was created manually. "+
				"To use the ids below it, run `pveum pool delete %s` on a node; ids of destroyed guests may then be reused. Or raise vmid_range.last.", exhausted.Pool),
		}, true
	case errors.As(err, &exhausted):
		return explanation{
			cause:   "vmid_range is exhausted",
			message: Sentence(exhausted.Error()),
			remedy:  "Raise vmid_range.last, or PROXMOX_VMID_RANGE if the range is set there.",
		}, true
	case errors.Is(err, proxmox.ErrNoRange):
		return explanation{cause: "no VMID range is configured", remedy: RangeRemedy}, true
	default:
		return forbiddenVMID(err)
	}
}

// safeguard explains errors that the provider raises without calling Proxmox VE.
func safeguard(err error) (explanation, bool) {
	outside, isOutside := errors.AsType[*proxmox.OutOfRangeError](err)
	switch {
	case isOutside:
		return explanation{
			cause:   "the VMID is outside the configured range",
			message: Sentence(outside.Error()),
			remedy:  "Guests are created only in vmid_range, and templates only in template_range. Choose a vmid in that range, or widen the range.",
		}, true
	case errors.Is(err, lifecycle.ErrProtected):
		return explanation{
			cause: "it is protected",
			remedy: "Nothing was stopped or destroyed. Set protection = false and apply that first, even if protection was enabled in Proxmox VE or " +
				"inherited from the template.",
		}, true
	default:
		return explanation{}, false
	}
}

func ownershipCause(refusal *proxmox.OwnershipError) string {
	switch refusal.Ownership {
	case proxmox.Damaged:
		return "the guest's ownership marker is missing"
	case proxmox.Stub:
		return "the guest is being cloned or destroyed"
	case proxmox.Unmanaged:
		return "the guest is not managed by this provider"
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
		return "the guest is outside vmid_range"
	case proxmox.Ours, proxmox.Unfinished:
	}
	return "the guest may not be changed"
}

func ownershipRemedy(refusal *proxmox.OwnershipError) string {
	switch refusal.Ownership {
	case proxmox.Damaged:
		return "The line that marks the guest as managed by this provider was deleted from its description. " +
			"Set restore_marker = true in the guest's own resource, or add the marker to the guest's description (Notes) on a line of its own, and apply again."
	case proxmox.Stub:
		return "Apply again when that has finished."
	case proxmox.Unmanaged:
		if refusal.UID == "" {
			return "Nothing was done to it. The provider changes only guests that it created or adopted: " +
				fmt.Sprintf("to adopt this one, import it with the id adopt:%d and apply.", refusal.VMID)
		}
		return "Another guest has taken the VMID, or its description has another guest's marker. Nothing was done to it. " +
			"The next plan shows the original guest as deleted."
	case proxmox.Gone:
		if refusal.UID == "" {
			return "Check its VMID. If another resource creates it, add a reference or depends_on to that resource."
		}
		return "The next plan shows it as deleted."
	case proxmox.Unreadable:
		return fmt.Sprintf("Give the token VM.Audit on /vms/%d or on the guest's pool, then apply again. "+
			"Privileges granted on a pool stop applying when the guest leaves the pool.", refusal.VMID)
	case proxmox.Unreachable:
		return "Its last known state is kept. Apply again when the node is back."
	case proxmox.OutOfRange:
		return "Guests are managed only in vmid_range, and templates only in template_range. " +
			"If the range was narrowed, widen it again, or remove the guest from the state with `terraform state rm` or a `removed` block."
	case proxmox.Ours, proxmox.Unfinished:
	}
	return ""
}

// Sentence capitalizes text and ends it with a period.
func Sentence(text string) string {
	if text == "" {
		return ""
	}
	if !strings.ContainsAny(text[len(text)-1:], ".!?") {
		text += "."
	}
	return strings.ToUpper(text[:1]) + text[1:]
}

// RangeRemedy explains how to configure vmid_range.
const RangeRemedy = "The provider creates, changes and destroys guests only inside a VMID range reserved for it. " +
	"Set it in the provider block, for example vmid_range = { first = 20000, last = 20999 }, or in the environment: PROXMOX_VMID_RANGE=20000-20999."
