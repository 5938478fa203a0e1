package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// explanation is the user-facing description of an error.
type explanation struct {
	// cause is a short reason for the summary.
	cause string
	// message is the message from the client or PVE. It defaults to the error's text.
	message string
	// remedy tells the user what to do. It may be empty.
	remedy string
	// quoted is the text of a failed call or task, which [explain] fills in.
	quoted string
}

// explain returns the first explanation that matches an error. The matchers are ordered from most
// to least specific.
func explain(err error) explanation {
	for _, find := range []func(error) (explanation, bool){
		damagedCopy, guestAgent, leftovers, fence, removedNode, ownership, foreignVolume, creation, keptVolumeMissing, missingVolume, unseenVolume, safeguard, taskAborted, interrupted, withoutQuorum, proxyResponded, lostResponse, storageFailure, connection, loginFailed, accessDenied, conflict, missing, unknownSetting, contextEnded,
	} {
		if e, ok := find(err); ok {
			return e.withTextOf(err)
		}
	}
	return explanation{}.withTextOf(err)
}

// withTextOf adds the error's own text unless there is a message, and the end of a failed task's log.
func (e explanation) withTextOf(err error) explanation {
	task, isTask := errors.AsType[*apierrors.TaskError](err)
	_, isResponse := apierrors.AsResponse(err)
	switch {
	case e.message != "":
	case isTask, isResponse, apierrors.IsConnection(err):
		e.quoted = err.Error()
	default:
		e.message = err.Error()
	}
	if isTask && len(task.LogTail) > 0 {
		e.quoted = strings.TrimSpace(e.quoted + "\n\n" + logOf(task, e.message+e.quoted))
	}
	return e
}

// TaskLog returns a paragraph to append to a message, with the end of the log of an error's failed task, or "".
func TaskLog(err error) string {
	task, isTask := errors.AsType[*apierrors.TaskError](err)
	if !isTask || len(task.LogTail) == 0 {
		return ""
	}
	return "\n\n" + logOf(task, err.Error())
}

// logOf returns the end of a task's log, without the lines that are shown already.
func logOf(task *apierrors.TaskError, shown string) string {
	lines := slices.DeleteFunc(slices.Clone(task.LogTail), func(line string) bool {
		return strings.Contains(shown, strings.TrimSpace(strings.TrimPrefix(line, "TASK ERROR:")))
	})
	if len(lines) == 0 {
		return fmt.Sprintf("The task is %s.", task.UPID)
	}
	return fmt.Sprintf("Last lines of the task log (%s):\n  %s", task.UPID, strings.Join(lines, "\n  "))
}

// keptVolumeMissing explains that a volume to be kept is missing. Only the user may decide to give up its
// data.
func keptVolumeMissing(err error) (explanation, bool) {
	lost, isLost := errors.AsType[*ctreinstall.KeptVolumeMissingError](err)
	if !isLost {
		return explanation{}, false
	}
	return explanation{
		cause: "a volume that is to be kept is missing",
		remedy: fmt.Sprintf("The container that had %[1]s was destroyed, or the volume was removed from it, outside Terraform. Nothing was changed. "+
			"If the volume cannot be recovered, take %[1]s out of reinstall.keep if it is there. Then add it to reinstall.erase, for a new, empty volume, or remove it from mount_points.", lost.Slot),
	}, true
}

// damagedCopy explains a copy that may lack data. The error's own text tells what became of the copy.
func damagedCopy(err error) (explanation, bool) {
	damaged, isDamaged := errors.AsType[*proxmox.DamagedCopyError](err)
	switch {
	case !isDamaged:
		return explanation{}, false
	case damaged.Unread != nil:
		return explanation{
			cause: "the copy could not be checked", message: Sentence(err.Error()),
			remedy: "Run `pvesm status` on the node. It waits for each storage, so repair or disable one that does not respond. Then apply again.",
		}, true
	}
	return explanation{
		cause: "the storage is full, and the copy may be damaged", message: Sentence(err.Error()),
		remedy: fmt.Sprintf("Free space on storage %s, enlarge it, or choose another storage. Then apply again. "+
			"Other guests on this storage may have lost writes too.", damaged.Storage),
	}, true
}

// unknownSetting explains a parameter that the node's packages are too old for, which its version may not show.
func unknownSetting(err error) (explanation, bool) {
	names := strings.Join(apierrors.UnknownParams(err), ", ")
	return explanation{
		cause:  "this version of Proxmox VE does not support " + names,
		remedy: "Install the updates of Proxmox VE on every node, or remove the setting from the configuration. Then apply again.",
	}, names != ""
}

// taskAborted explains an operation that was aborted together with its task.
func taskAborted(err error) (explanation, bool) {
	if _, ok := errors.AsType[*proxmox.StoppedError](err); !ok {
		return explanation{}, false
	}
	const rest = "The partial file was removed. "
	if errors.Is(err, context.DeadlineExceeded) {
		return explanation{cause: "timed out", remedy: rest + "Increase timeouts on the resource or the provider, and apply again."}, true
	}
	return explanation{cause: "it was interrupted", remedy: rest + "Apply again."}, true
}

func interrupted(err error) (explanation, bool) {
	wait, isWait := errors.AsType[*apierrors.InterruptedError](err)
	if !isWait {
		return explanation{}, false
	}
	said := fmt.Sprintf("The task %s may still be running: %v.", wait.UPID, wait.Err)
	if wait.UPID.IsZero() {
		said = fmt.Sprintf("The request was sent, and Proxmox VE may have started its task: %v.", wait.Err)
	}
	return explanation{
		cause:   "stopped waiting for a task that may still be running",
		message: said,
		remedy:  "Nothing is lost: the task continues in Proxmox VE, and the next apply checks its result. If the wait timed out, increase the resource's timeouts.",
	}, true
}

func lostResponse(err error) (explanation, bool) {
	lost, isLost := errors.AsType[*apierrors.LostResponseError](err)
	if !isLost {
		return explanation{}, false
	}
	if lost.Err == context.DeadlineExceeded || lost.Err == context.Canceled { //nolint:errorlint // A connection's own timeout wraps it too.
		e, _ := contextEnded(lost.Err)
		e.message = fmt.Sprintf("%s %s was sent, and Proxmox VE had not responded yet: %v.", lost.Method, lost.Path, lost.Err)
		return e, true
	}
	return explanation{
		cause:   "the response from Proxmox VE was lost",
		message: fmt.Sprintf("%s %s was sent, but the connection closed before the response arrived: %v.", lost.Method, lost.Path, lost.Err),
		remedy:  "The change may or may not have been made; the next plan will show which. Apply again once the node can be reached.",
	}, true
}

// connection explains why the client got no response from Proxmox VE.
func connection(err error) (explanation, bool) {
	var (
		certificate *apierrors.TLSError
		cluster     *apierrors.ClusterMismatchError
	)
	switch {
	case errors.As(err, &certificate):
		return explanation{
			cause:   certificate.Cause,
			message: fmt.Sprintf("%s: %s.", certificate.Endpoint, certificate.Problem),
			remedy:  Sentence(certificate.Remedy),
		}, true
	case errors.As(err, &cluster):
		return explanation{
			cause:   "the endpoint belongs to another cluster",
			message: Sentence(cluster.Error()),
			remedy:  "No other request was sent to it. Correct endpoint or fallback_endpoints, or update cluster if the cluster was renamed.",
		}, true
	case proxmox.IsNodeLost(err):
		return explanation{
			cause:  "the node cannot be reached",
			remedy: "Try again when the node is back. The endpoint responds, but the node is down or cut off from it.",
		}, true
	case apierrors.IsGuestTimeout(err):
		return explanation{
			cause:  "the request for the guest timed out",
			remedy: "Its node may be overloaded, or its storage or process may hang. Check the guest in Proxmox VE, and try again.",
		}, true
	case apierrors.IsReadTimeout(err):
		return explanation{
			cause:  "the request timed out",
			remedy: "The node may be overloaded, or be waiting for one of its guests or storages. Check it in Proxmox VE, and try again.",
		}, true
	case apierrors.IsUnavailable(err):
		return explanation{
			cause: "the node cannot be reached",
			remedy: "The state is unchanged. Check that the endpoint is correct, that the node is up and that port 8006 is reachable from here. " +
				"To fail over to other nodes, set fallback_endpoints.",
		}, true
	default:
		return explanation{}, false
	}
}

// accessDenied explains authentication and permission errors.
func accessDenied(err error) (explanation, bool) {
	if apierrors.IsUnauthorized(err) {
		return explanation{
			cause:   "the API token is not accepted",
			message: formatResponse(err),
			remedy: "The token was deleted or has expired, its secret was regenerated, or the id names another token or realm. " +
				"Check token_id (user@realm!name), list the tokens with `pveum user token list <user>@<realm>`, and set the matching secret.",
		}, true
	}
	if !apierrors.IsPermission(err) {
		return explanation{}, false
	}
	where, lacking, known := privileges.Denied(err)
	if !known {
		return explanation{
			cause:  "permission denied",
			remedy: "Operations that are restricted to root@pam are denied to every API token, even to root's own.\n\n" + PrivilegeSeparationHint,
		}, true
	}
	if tag, ok := apierrors.RefusedTag(err); ok {
		return restrictedTag(tag, where, lacking[0]), true
	}
	return explanation{
		cause:  fmt.Sprintf("the API token lacks %s on %s", strings.Join(lacking, " or "), where),
		remedy: grantRemedy(where, lacking),
	}, true
}

// restrictedTag explains that adding or removing a tag is restricted.
func restrictedTag(tag, where, privilege string) explanation {
	advice := "Choose another tag, allow this one there"
	if records.IsGroupTag(tag) {
		advice = "The provider needs this tag for rolling_update or anti_affinity. Allow it there, with the other tags that the guide \"Ownership\" lists"
	}
	return explanation{
		cause: fmt.Sprintf("the API token lacks %s on %s, which the tag %q requires", privilege, where, tag),
		remedy: "The tag is a registered tag, or the cluster restricts which tags users may add and remove (registered-tags and user-tag-access, in " +
			"Proxmox VE under Datacenter, Options). " + advice + ", or grant the privilege, which also allows changing " +
			"the cluster's settings.\n\n" + PrivilegeSeparationHint,
	}
}

// grantRemedy explains what the privileges are needed for and how to grant the first one.
func grantRemedy(where string, lacking []string) string {
	var text strings.Builder
	for _, privilege := range lacking {
		if purposes := privileges.Purposes(where, privilege); len(purposes) > 0 {
			fmt.Fprintf(&text, "%s is needed to %s.\n", privilege, strings.Join(purposes, ", to "))
		}
	}
	fmt.Fprintf(&text, "Give the token a role with %s, for example:\n  pveum role add Terraform --privs %q\n  pveum acl modify %s --tokens "+
		"'<user>@<realm>!<name>' --roles Terraform\n(--users '<user>@<realm>' if you log in with a password).\n\n",
		strings.Join(lacking, " or "), lacking[0], where)
	if slices.Contains(lacking, "Datastore.Allocate") {
		text.WriteString("It also allows deleting backups, templates and disks: grant it on a dedicated storage that contains only seeds.\n\n")
	}
	if mayNameVNet(where) {
		text.WriteString(vnetHint + " If the VNet is not applied yet, name its proxmox_sdn_apply in the guest's depends_on.\n\n")
	}
	if strings.HasPrefix(where, "/vms/") {
		text.WriteString("If the guest is in a pool, grant it on /pool/<pool> instead: that applies to all guests in the pool, including a replacement of this " +
			"one, until they leave the pool.\n\n")
	}
	return text.String() + PrivilegeSeparationHint
}

const vnetHint = "For a VNet, write its zone in place of localnetwork, or add it to the token's pool with proxmox_pool_vnet."

// mayNameVNet reports whether the ACL path of a bridge may be a guess for a VNet whose zone is hidden from the token.
func mayNameVNet(path string) bool {
	bridge, isLocal := strings.CutPrefix(path, "/sdn/zones/localnetwork/")
	return isLocal && !strings.HasPrefix(bridge, "vmbr") && !strings.HasPrefix(bridge, "{")
}

// formatResponse formats PVE's raw response.
func formatResponse(err error) string {
	response, ok := errors.AsType[*apierrors.Error](err)
	if !ok {
		return ""
	}
	return fmt.Sprintf("%s %s returned %d %s", response.Method, response.Path, response.Status, Sentence(response.Reason))
}

// PrivilegeSeparationHint explains privilege separation, the most common surprise with API tokens.
const PrivilegeSeparationHint = "A token with privilege separation does not inherit its user's privileges: each privilege must be granted both to the token and to the user."

// conflict explains a conflict with another operation or an existing object.
func conflict(err error) (explanation, bool) {
	var locked *proxmox.LockedError
	var failed *apierrors.TaskError
	switch {
	case apierrors.IsDigestMismatch(err):
		return explanation{
			cause:  "it was changed concurrently",
			remedy: "Nothing was written. Apply again: the new plan includes the other change.",
		}, true
	case apierrors.IsHARuleConflict(err):
		return explanation{
			cause: "it contradicts another HA rule",
			remedy: "Proxmox VE checks each rule against the saved ones. If this apply has changed or deleted the other rule, apply again. " +
				"To swap guests between two rules, set enabled = false on one of them for one apply. Otherwise correct one of the rules.",
		}, true
	case apierrors.IsSDNLocked(err):
		return explanation{
			cause: "another tool has locked the SDN configuration",
			remedy: "Apply again when that tool, such as Proxmox Datacenter Manager, has finished. The lock never expires: if the tool was interrupted, " +
				"release it on a node with `pvesh delete /cluster/sdn/lock --force 1`. Then check the pending changes under Datacenter, SDN, " +
				"because the next apply of the SDN includes those of that tool.",
		}, true
	case apierrors.IsLockTimeout(err) && errors.As(err, &failed):
		return explanation{
			cause:  "timed out waiting for another operation's lock",
			remedy: "The task may have done a part of its work. Apply again; if it happens often, set limits.tasks_per_storage or lower -parallelism.",
		}, true
	case apierrors.IsLockTimeout(err):
		return explanation{
			cause:  "timed out waiting for another operation's lock",
			remedy: "Nothing was started. Apply again; if it happens often, set limits.tasks_per_storage or lower -parallelism.",
		}, true
	case errors.As(err, &locked) || apierrors.IsLocked(err):
		return explanation{
			cause: "the guest is locked by another operation",
			remedy: "A backup, clone, migration or snapshot is in progress. Apply again when it has finished. " +
				"To remove a stale lock after a crash, run `qm unlock <vmid>` on the node, or `pct unlock <vmid>` for a container.",
		}, true
	case apierrors.IsStillRunning(err):
		return explanation{
			cause: "the guest did not shut down in time",
			remedy: "It keeps running: its operating system is slow, hangs or ignores the request. Increase stop.shutdown_timeout, or set stop.force = true to cut its power, and apply again. " +
				"If the guest powers off late although an update was to restart it, the next apply starts it. An action has shutdown_timeout and force_stop instead, and leaves such a guest stopped.",
		}, true
	case apierrors.IsPaused(err):
		return explanation{cause: "the VM is paused", remedy: "Resume it in Proxmox VE, and apply again."}, true
	case apierrors.NeedsRestart(err):
		return explanation{
			cause: "the change cannot be applied to the running VM",
			remedy: `The guest did not release a device, or the change needs a restart. It was reverted. Set reboot = "auto" to let the apply ` +
				`restart the VM for it, or apply it with power = "stopped". For a paused VM, also set power = "running" or "stopped".`,
		}, true
	case apierrors.IsExists(err):
		return explanation{
			cause:  "it already exists and is not managed by this resource",
			remedy: "Existing objects are never taken over automatically. Choose another id or name, or import it to manage it here.",
		}, true
	default:
		return explanation{}, false
	}
}

// missing explains that something does not exist, is unsupported, or is out of space.
func missing(err error) (explanation, bool) {
	switch {
	case apierrors.IsContentRefused(err):
		return explanation{
			cause: "the storage does not allow this content type",
			remedy: "Choose another storage, or enable the content type: `pvesm set <storage> --content …` replaces the whole list. " +
				"VM disks need images, ISO images need iso, and container volumes need rootdir.",
		}, true
	case apierrors.IsNoStorage(err):
		return explanation{
			cause:  "the node has no such storage",
			remedy: "The storage does not exist, or is restricted to other nodes. `pvesm status` on the node lists its storages.",
		}, true
	case apierrors.IsNoBridge(err):
		return explanation{
			cause: "the node has no such bridge",
			remedy: "The proxmox_node data source lists a node's bridges. Bridges are configured per node, and a guest starts only on a node that has its bridge. " +
				"A VNet exists only once the SDN is applied, so name proxmox_sdn_apply in the guest's depends_on.",
		}, true
	case apierrors.HAResourceInError(err) != "":
		return explanation{
			cause: "its HA resource is in the error state",
			remedy: "The HA manager has given up on the guest; the guest's task history shows why. Clear the error with `ha-manager set " +
				apierrors.HAResourceInError(err) + " --state disabled`, which also stops the guest, correct the cause, and apply again.",
		}, true
	case apierrors.IsNoSpaceToUnpack(err):
		return explanation{
			cause: "its files do not fit into its root volume",
			remedy: "Raise root_volume.size_gib: a template takes several times the size of its file once it is unpacked. " +
				"If the volume is large enough, check the free space of its storage, and the sizes of the mount points.",
		}, true
	case apierrors.IsNoSpace(err):
		return explanation{
			cause:  "the storage is full",
			remedy: "Free space on it, or choose another storage. Anything partly created is removed by Proxmox VE or shows in the next plan.",
		}, true
	case apierrors.IsRequestTooLarge(err):
		return explanation{
			cause:  "the request is too large",
			remedy: "Proxmox VE accepts at most 512 KiB in one request. Shorten the longest setting, such as a list of SSH keys, and apply again.",
		}, true
	case apierrors.IsNotImplemented(err):
		return explanation{
			cause:  "this version of Proxmox VE does not support the API call",
			remedy: "The provider needs Proxmox VE 8.4 or 9.",
		}, true
	case apierrors.IsNotFound(err):
		return explanation{
			cause:  cmp.Or(apierrors.NotFound(err), "it does not exist"),
			remedy: "Check its name or id. If another resource creates it, add a reference or depends_on to that resource.",
		}, true
	default:
		return explanation{}, false
	}
}

// contextEnded explains a cancellation or timeout that occurred before Proxmox VE responded.
func contextEnded(err error) (explanation, bool) {
	const after = "Tasks that Proxmox VE has already started continue, and the next plan shows their result. "
	switch {
	case errors.Is(err, context.Canceled):
		return explanation{cause: "it was interrupted", remedy: after + "Apply again."}, true
	case errors.Is(err, context.DeadlineExceeded):
		return explanation{cause: "timed out", remedy: after + "Increase timeouts on the resource or the provider, and apply again."}, true
	default:
		return explanation{}, false
	}
}
