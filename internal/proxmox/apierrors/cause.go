package apierrors

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// The texts of PVE's error responses, from PVE 9.2 and 8.4. All of them are listed here.
var (
	textNotFound = lazyregexp.New(`Configuration file '[^']*' does not exist` +
		`|unable to find configuration file for VM` +
		`|(volume|pool|storage|disk|group|role|domain) '[^']*' does not exist` +
		`|parent '[^']*' of pool '[^']*' does not exist` +
		`|interface does not exist` +
		`|unrecognized pool '[^']*'` +
		`|fabric '[^']*' does not exist in configuration|node '[^']*' does not exist in fabric` +
		`|could not find (zone|vnet|subnet) '[^']*'` +
		`|(sdn|sdn zone|sdn controller|sdn vnet|sdn subnet|status server entry|ACME account config file|ACME plugin(?: ID)?|mapping|endpoint|matcher) '[^']*' (does not exist|not found|not defined)` +
		`|ha groups have been migrated to rules` +
		`|\b[Nn]o such (ha rule|ha group|task|storage|resource|user|token|job|replication job|alias|IPSet|security group|cluster node)\b`)
	// textNoConfig captures the VMID of the guest whose configuration is missing.
	textNoConfig = lazyregexp.New(`Configuration file 'nodes/[^/']+/(?:qemu-server|lxc)/(\d+)\.conf' does not exist` +
		`|unable to find configuration file for (?:VM|CT) (\d+)`)
	// textNoVolume matches the error of a volume list when a volume is deleted while it is being
	// listed.
	textNoVolume    = lazyregexp.New(`Could not open '|No such file or directory`)
	textNoCPUModel  = lazyregexp.New(`Custom cputype '[^']*' not found|custom CPU model '[^']*' does not exist`)
	textLocked      = lazyregexp.New(`\b(VM|CT)( \d+)? is locked\b`)
	textLockTimeout = lazyregexp.New(`can't lock file '[^']*' - got timeout|got lock request timeout|Failed to obtain guest migration lock`)
	// textClosedTray is the error of a new medium whose guest has closed the tray between PVE's commands to open and to fill it.
	textClosedTray = lazyregexp.New(`Tray of the device is not open`)
	// textEndedContainer is the error of a change that found a container running, just before its start failed.
	textEndedContainer = lazyregexp.New(`unable to get PID for CT`)
	// A worker that writes the configuration for a VMID that is taken on another node fails with
	// EEXIST from the cluster file system.
	textExists = lazyregexp.New(`\balready exists\b|\balready defined\b|\bFile exists\b`)
	textDigest = lazyregexp.New(`checksum mismatch \(file change by other user\?\)` +
		`|detected modified configuration`)
	textRootOnly   = lazyregexp.New(`(?i)\bonly root (can|may)\b`)
	textPermission = lazyregexp.New(`Permission check failed \((/[^,]*|), ([A-Za-z.|]+)(?: for modifying tag '([^']*)')?\)`)
	textNoPool     = lazyregexp.New(`pool '[^']*' does not exist`)
	// A node that is not, or no longer, a member of the cluster.
	textNoNode = lazyregexp.New(`hostname lookup '[^']*' failed|no such cluster node '`)
	// Without quorum, the cluster's files are read-only. Not every call checks for quorum before it
	// writes.
	textNoQuorum = lazyregexp.New(`\bno quorum\b|/etc/pve/\S+ - Permission denied`)
	textNoWorker = lazyregexp.New(`got (no|strange) worker upid|starting worker failed`)
	// A task that ends at the same moment interrupts the daemon's current read, such as of a
	// container's status ("failed to read from command socket"). Any container that stops at that
	// moment closes the daemon's connection, which fails the whole list. A signal also ends the wait for Ceph's response ("partial read").
	textInterrupted = lazyregexp.New(`: Interrupted system call|command socket: (Connection reset by peer|Broken pipe)|short read on command socket|(^|: )partial read$`)
	textRunning     = lazyregexp.New(`\b(VM|CT) \d+ is running\b|\balready running\b|container is running` +
		`|the source CT is running`)
	textSameSize     = lazyregexp.New(`disk is already at specified size`)
	textStillRunning = lazyregexp.New(`VM quit/powerdown failed|container did not stop`)
	textPaused       = lazyregexp.New(`VM is paused - cannot shutdown`)
	// A hotplug that fails only because the VM is running.
	textNeedsRestart = lazyregexp.New(`error on hot-unplugging device|error unplug memory module|error unplugging cpu|can't unplug bootdisk` +
		`|can't add more vcpus than maxcpus|can't hotplug bridge`)
	textStopped = lazyregexp.New(`\b(VM|CT) \d+ not running\b`)
	textAgent   = lazyregexp.New(`(?i)QEMU guest agent is not running|No QEMU guest agent configured` +
		`|VM \d+ (is )?not running` +
		// An agent that restarts, as in a package upgrade, leaves a command without a response (PVE
		// 8 says qmp, PVE 9 qga).
		`|VM \d+ (qmp|qga) command 'guest-[^']*' failed - |unable to connect to VM \d+ qga socket`)
	// An error from the agent itself. On RHEL-family guests, for example, it may not open files.
	textAgentRefused = lazyregexp.New(`^Agent error: `)
	textNoTicket     = lazyregexp.New(`No ticket`)
	textCSRF         = lazyregexp.New(`csrf`)
	textNoAgentFile  = lazyregexp.New(`Agent error: failed to open file '.*' \(mode: 'r'\): No such file or directory` +
		`|Agent error: failed to open file '.*': The system cannot find the (file|path) specified`)
	textUnknownParam = lazyregexp.New(`^property is not defined in schema`)

	// The agent's configuration blocks a command, or the guest's file systems are frozen. Only some
	// versions of the agent say which.
	textAgentDisabled = lazyregexp.New(`^Agent error: (?:The command|Command) (guest-[a-z-]+) has been disabled`)
	// PVE has passed a command on, and the agent's response did not come or was empty.
	textAgentSilent = lazyregexp.New(`command 'guest-exec' failed - |^Agent error: can't execute command`)
	// The agent forgets a process once it has reported its exit, and when it restarts.
	textNoProcess = lazyregexp.New(`^Agent error: (PID \S+ does not exist|Invalid parameter 'pid')`)
	textVMStopped = lazyregexp.New(`^VM \d+ (is )?not running`)

	textNoStorage = lazyregexp.New(`storage '[^']*' (does not exist|is not available on node)` +
		`|\bNo such storage\b`)
	textContentRefused = lazyregexp.New(`does not support (vm images|container directories|'[^']*' content|content[- ]type)` +
		`|does not allow content type|content type '[^']*' is not available` +
		`|content type needs to be|has wrong type '[^']*' - needs to be`)
	textVNetNotApplied = lazyregexp.New(`^invalid vnet specified|^could not find vnet '`)
	textNoBridge       = lazyregexp.New(`bridge '[^']*' does not exist|no sdn vnet ID specified`)
	// An overcommitted thin pool warns of "running out of space" at every allocation, even when empty.
	textNoSpace = lazyregexp.New(`(?i)no space left on device|not enough (free )?space|insufficient free space` +
		`|: out of space|size is greater than available space|free space in thin pool \S+ reached threshold`)
	textUnpacking       = lazyregexp.New(`\btar xpf\b`)
	textContainerStart  = lazyregexp.New(`startup for container '\d+' failed`)
	textStorageDead     = lazyregexp.New(`'storage-[^']*'-locked command timed out`)
	textNoLogicalVolume = lazyregexp.New(`no such logical volume`)
	textReplicated      = lazyregexp.New(`There is a replication job '\S+' for guest`)
	textShrinking       = lazyregexp.New(`shrinking disks is not supported|unable to shrink disk size`)
	// A download does not overwrite an existing file.
	textFileTaken        = lazyregexp.New(`refusing to override existing file '|checksum mismatch: got '[^']*' != expect '[^']*', aborting`)
	textDirectoryMissing = lazyregexp.New(`import failed: cp: cannot create regular file '[^']*': No such file or directory` +
		`|download failed: /\S+: No such file or directory`)
	textHAError = lazyregexp.New(`service '([^']*)' in error state`)
	// textKeptLocked captures what a failed creation could not delete.
	textKeptLocked = lazyregexp.New(`keeping (?:VM|CT) \d+ locked, the cleanup left behind (.+)`)
	// textCopyLeft captures a volume that a migration has copied, and failed to delete on the source node.
	textCopyLeft = lazyregexp.New(`removing local copy of '([^']+)' failed`)
	// PVE's HTTP server rejects a request before it becomes an API call.
	textServer = lazyregexp.New(`^(chunked transfer encoding not supported|for data too large|no such uri$|proxy loop detected` +
		`|upload 'Content-Type '|Unexpected content for method '|write to temporary file failed|[^<{\n]* at /usr/share/perl5/PVE/)`)
	// The credentials, the parameters or the call itself are not accepted.
	textRejected = lazyregexp.New(`^(Authentication failed!|authentication failure|No ticket|Permission denied - invalid ` +
		`|Parameter verification failed|[Mm]ethod '[^']*' not (implemented|available))`)
	// The transferred data does not match the expected checksum.
	textChecksum = lazyregexp.New(`checksum mismatch: got '[^']*' != expect '[^']*'$`)
)

// texts returns all of PVE's texts in an error: the message, parameter errors, a task's exit status
// and the end of its log.
func texts(err error) []string {
	found := reasons(err)
	if task, ok := errors.AsType[*TaskError](err); ok {
		found = append(found, task.LogTail...)
	}
	return found
}

// reasons returns the texts that state the cause. It omits the task log, which may mention problems
// that the task recovered from.
func reasons(err error) []string {
	var found []string
	if e, ok := AsResponse(err); ok {
		found = append(found, e.Message, e.Reason)
		for _, text := range e.Params {
			found = append(found, text)
		}
	}
	if task, ok := errors.AsType[*TaskError](err); ok {
		found = append(found, task.ExitStatus)
	}
	return found
}

func matchesAny(texts []string, pattern *lazyregexp.Regexp) bool {
	return slices.ContainsFunc(texts, pattern.MatchString)
}

// IsNotFound reports whether PVE said that something does not exist. That may be the object itself
// or another one named in the call, but never an unrelated guest: see [IsAboutOtherGuest].
func IsNotFound(err error) bool {
	if HasStatus(err, http.StatusNotFound) {
		return true
	}
	isWordedAsMissing := matchesAny(reasons(err), textNotFound) && !IsAboutOtherGuest(err)
	return isWordedAsMissing || isMissingCPUModel(err)
}

// isMissingCPUModel counts only the calls for a model. A VM that refers to a missing one fails with the same text, but exists.
func isMissingCPUModel(err error) bool {
	e, ok := AsResponse(err)
	return ok && strings.Contains(e.Path, "/cluster/qemu/custom-cpu-models/") && matchesAny(reasons(err), textNoCPUModel)
}

// IsVNetNotApplied reports whether a call to a VNet's firewall failed because the applied SDN
// configuration lacks the VNet. Since 9.3, the VNet may only be hidden from the caller.
func IsVNetNotApplied(err error) bool { return matchesAny(reasons(err), textVNetNotApplied) }

// NotFound returns PVE's own words for what does not exist, or "" if it is a guest's configuration
// or nothing was named.
func NotFound(err error) string {
	for _, text := range reasons(err) {
		if found := textNotFound.FindString(text); strings.HasSuffix(found, "does not exist") && !strings.HasPrefix(found, "Configuration") {
			return found
		}
	}
	return ""
}

// IsLocked reports whether a call or task failed because the guest is locked, either in its
// configuration ("VM is locked (clone)") or because another call held its lock file too long.
func IsLocked(err error) bool { return matchesAny(reasons(err), textLocked) || IsLockTimeout(err) }

// IsLockTimeout reports whether a call or task timed out waiting for a lock. It may be retried.
func IsLockTimeout(err error) bool { return matchesAny(reasons(err), textLockTimeout) }

// LogsLockTimeout is [IsLockTimeout] for a task that names the cause only in its log, as a migration does.
func LogsLockTimeout(err error) bool { return matchesAny(texts(err), textLockTimeout) }

// LeftByMigration returns the volumes that remain on the source node of a migration that has moved its guest.
func LeftByMigration(err error) (volids []string) {
	task, isTask := errors.AsType[*TaskError](err)
	if !isTask || task.ExitStatus != "migration problems" {
		return nil
	}
	for _, line := range task.LogTail {
		if found := textCopyLeft.FindStringSubmatch(line); found != nil {
			volids = append(volids, found[1])
		}
	}
	return volids
}

// LeftByCreation returns PVE's words for what a failed restore or creation could not delete, if PVE keeps the guest
// locked for that reason, or else "".
func LeftByCreation(err error) string {
	for _, text := range texts(err) {
		if found := textKeptLocked.FindStringSubmatch(text); found != nil {
			return found[1]
		}
	}
	return ""
}

// IsPermission reports whether PVE rejected a call because a privilege is missing or only root may
// make it.
func IsPermission(err error) bool {
	if matchesAny(reasons(err), textRootOnly) {
		return true
	}
	// An unknown pool also results in a 403.
	return HasStatus(err, http.StatusForbidden) && !matchesAny(reasons(err), textNoPool)
}

// IsSameSize reports whether a container's volume already has the requested size. For a VM, such a
// resize succeeds.
func IsSameSize(err error) bool { return matchesAny(reasons(err), textSameSize) }

// IsExists reports whether a call or task failed because the object to create already exists.
// Assume that it is unmanaged until proven otherwise.
func IsExists(err error) bool { return matchesAny(reasons(err), textExists) }

// IsRunning reports whether a call or task failed because the guest is running.
func IsRunning(err error) bool { return matchesAny(reasons(err), textRunning) }

// IsStillRunning reports whether a guest did not shut down in time.
func IsStillRunning(err error) bool { return matchesAny(reasons(err), textStillRunning) }

// IsPaused reports whether a VM cannot be shut down or rebooted because it is paused.
func IsPaused(err error) bool { return matchesAny(reasons(err), textPaused) }

// NeedsRestart reports whether PVE stored a change of a running VM as pending, and everything that
// failed in its hotplug is applied by a restart: mostly, the guest did not release a device.
func NeedsRestart(err error) bool { return hasOnlyHotplugProblems(err, textNeedsRestart.MatchString) }

// FailsOnlyToPlug reports whether all that failed of a change is that QEMU did not add or remove devices in certain slots.
func FailsOnlyToPlug(err error, isMeant func(slot string) bool) bool {
	return hasOnlyHotplugProblems(err, func(text string) bool {
		match := textNotPlugged.FindStringSubmatch(text)
		return match != nil && isMeant(match[1])
	})
}

var textNotPlugged = lazyregexp.New(`^error on hot(?:plug|-unplugging) device '(\w+)'`)

func hasOnlyHotplugProblems(err error, matches func(text string) bool) bool {
	var problems []string
	for _, text := range reasons(err) {
		problems = append(problems, strings.Split(text, "hotplug problem - ")[1:]...)
	}
	return len(problems) > 0 && !slices.ContainsFunc(problems, func(text string) bool { return !matches(text) })
}

// FailedPlugs returns the sorted slots of the network devices that PVE could not connect to a running guest.
// A device that the guest did not release is still connected, and is not among them.
func FailedPlugs(err error) (slots []string) {
	texts := reasons(err)
	if e, ok := AsResponse(err); ok {
		for key, text := range e.Params {
			texts = append(texts, key+": "+text)
		}
	}
	for _, match := range failedPlug.FindAllStringSubmatch(strings.Join(texts, "\n"), -1) {
		if match[2] == "" {
			slots = append(slots, match[1])
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(slots)))
}

var failedPlug = lazyregexp.New(`\b(net\d+): (?:hotplug problem -|unable to hotplug) (error on hot-unplugging)?`)

// IsStopped reports whether PVE rejected a call because the guest is not running.
func IsStopped(err error) bool { return matchesAny(reasons(err), textStopped) }

// IsUnavailable reports whether no node could serve the call: the endpoint or the target node is
// unreachable, is not a cluster member, or has no quorum. It says nothing about the object.
func IsUnavailable(err error) bool {
	if IsConnection(err) || errors.As(err, new(*NoQuorumError)) {
		return true
	}
	e, ok := AsResponse(err)
	return ok && (IsGateway(e.Status) || matchesAny(reasons(err), textNoNode))
}

// IsConnection reports whether a request got no response.
func IsConnection(err error) bool {
	return errors.As(err, new(*ConnectionError))
}

// IsGateway reports whether a status comes from PVE's own proxy, which got no response from a node or daemon.
// It uses the AnyEvent library's codes: 595 for no connection, and 596 to 599 for one that failed later.
func IsGateway(status int) bool { return status >= StatusNoConnection && status <= 599 }

// StatusNoConnection means that PVE's proxy could not connect to the target node, so nothing has
// started.
const StatusNoConnection = 595

// IsUnauthorized reports whether PVE rejected the credentials.
func IsUnauthorized(err error) bool { return HasStatus(err, http.StatusUnauthorized) }

// IsDigestMismatch reports whether someone else changed the configuration after it was read.
func IsDigestMismatch(err error) bool { return matchesAny(reasons(err), textDigest) }

// IsLostResponse reports whether the error is a [*LostResponseError].
func IsLostResponse(err error) bool {
	return errors.As(err, new(*LostResponseError))
}

// IsNoWorker reports whether PVE could not start a task's worker ("got no worker upid", seen with
// parallel deletes). In the observed cases nothing had started. Read the guest and check its
// ownership again before retrying.
func IsNoWorker(err error) bool { return matchesAny(reasons(err), textNoWorker) }

// IsOverload reports whether a heavy task failed because PVE was overloaded. A timeout on the
// guest's own lock is indistinguishable from that.
func IsOverload(err error) bool { return IsLockTimeout(err) || IsNoWorker(err) }

// IsNoQuorum reports whether the node has no quorum, and so cannot make changes.
func IsNoQuorum(err error) bool {
	return errors.As(err, new(*NoQuorumError)) || matchesAny(reasons(err), textNoQuorum)
}

// IsAgentUnavailable reports whether the guest agent did not respond because it is not configured,
// it is not running, or the guest is stopped.
func IsAgentUnavailable(err error) bool { return matchesAny(reasons(err), textAgent) }

// IsAgentRefusal reports whether the guest agent responded with an error.
func IsAgentRefusal(err error) bool { return matchesAny(reasons(err), textAgentRefused) }

// DisabledAgentCommand returns the command, such as "guest-exec", that the guest agent rejected as
// disabled, or "".
func DisabledAgentCommand(err error) string {
	for _, text := range reasons(err) {
		if found := textAgentDisabled.FindStringSubmatch(text); found != nil {
			return found[1]
		}
	}
	return ""
}

// IsAgentVMStopped reports whether a call to the guest agent failed because the VM does not run on
// the node.
func IsAgentVMStopped(err error) bool { return matchesAny(reasons(err), textVMStopped) }

// IsNoAgentProcess reports whether the guest agent does not know the process whose status was read.
func IsNoAgentProcess(err error) bool { return matchesAny(reasons(err), textNoProcess) }

// MayHaveExecuted reports whether a failed call to start a command may have started it. That
// includes every internal error that is not known to come before the start.
func MayHaveExecuted(err error) bool {
	if IsLostResponse(err) || matchesAny(reasons(err), textAgentSilent) {
		return true
	}
	if e, ok := AsResponse(err); ok && hasForgottenUser(e) {
		return false
	}
	if !HasStatus(err, http.StatusInternalServerError) {
		return false
	}
	failedAtAgent := IsAgentUnavailable(err) || IsAgentRefusal(err)
	missedGuest := IsNotFound(err) || IsUnavailable(err)
	return !failedAtAgent && !missedGuest
}

// IsNoAgentFile reports whether the file that the agent was asked to read does not exist.
func IsNoAgentFile(err error) bool { return matchesAny(reasons(err), textNoAgentFile) }

// IsNoStorage reports whether a storage does not exist, or is restricted to other nodes. See also [IsStorageInactive].
func IsNoStorage(err error) bool { return matchesAny(texts(err), textNoStorage) }

// IsContentRefused reports whether a storage does not accept the content type.
func IsContentRefused(err error) bool { return matchesAny(texts(err), textContentRefused) }

// IsNoBridge reports whether a bridge or VNet does not exist.
func IsNoBridge(err error) bool { return matchesAny(texts(err), textNoBridge) }

// IsNoSpace reports whether a storage is full.
func IsNoSpace(err error) bool { return matchesAny(texts(err), textNoSpace) }

// IsNoSpaceToUnpack reports whether the volumes of a new container were full before its template or backup was unpacked.
func IsNoSpaceToUnpack(err error) bool {
	return IsNoSpace(err) && matchesAny(reasons(err), textUnpacking)
}

// IsFailedContainerStart reports whether LXC could not start a container. PVE does not tell why.
func IsFailedContainerStart(err error) bool { return matchesAny(texts(err), textContainerStart) }

// IsFileTaken reports whether a download failed because a different file has its name.
func IsFileTaken(err error) bool { return matchesAny(reasons(err), textFileTaken) }

// IsDirectoryMissing reports whether the target directory of an upload or download was missing. PVE
// removes a storage's directory along with its last file, and recreates it on the next call unless
// create-subdirs is off.
func IsDirectoryMissing(err error) bool { return matchesAny(reasons(err), textDirectoryMissing) }

// IsWrongChecksum reports whether a transferred file does not match its expected checksum.
func IsWrongChecksum(err error) bool { return matchesAny(reasons(err), textChecksum) }

// PermissionOf returns the path and privileges named in a permission error. Any one of the
// privileges is sufficient.
func PermissionOf(err error) (path string, privs []string, ok bool) {
	for _, text := range reasons(err) {
		if found := textPermission.FindStringSubmatch(text); found != nil {
			return found[1], strings.Split(found[2], "|"), true
		}
	}
	return "", nil, false
}

// RefusedTag returns the tag that a permission error is about: a registered tag, or one that the
// cluster does not allow users to set.
func RefusedTag(err error) (string, bool) {
	for _, text := range reasons(err) {
		if found := textPermission.FindStringSubmatch(text); found != nil && found[3] != "" {
			return found[3], true
		}
	}
	return "", false
}

// HAResourceInError returns the HA resource, such as "vm:100", whose error state made a call fail, or "".
func HAResourceInError(err error) string {
	for _, text := range texts(err) {
		if found := textHAError.FindStringSubmatch(text); found != nil {
			return found[1]
		}
	}
	return ""
}

// UnknownParams returns the sorted names of the parameters that this PVE version does not know.
func UnknownParams(err error) []string {
	e, ok := AsResponse(err)
	if !ok {
		return nil
	}
	var names []string
	for name, text := range e.Params {
		if textUnknownParam.MatchString(text) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// IsAboutOtherGuest reports whether a call failed because of a guest that it did not name, so that the
// error says nothing about the requested object. PVE lists a node's guests or a storage's volumes
// one by one, and fails if any of them is destroyed in the meantime.
func IsAboutOtherGuest(err error) bool {
	if task, ok := errors.AsType[*TaskError](err); ok {
		missing, named := missingGuest([]string{task.ExitStatus})
		return named && missing != task.UPID.ID
	}
	e, ok := AsResponse(err)
	if !ok {
		return false
	}
	texts := reasons(e)
	if missing, named := missingGuest(texts); named {
		return !e.names(missing)
	}
	return e.Method == http.MethodGet && strings.HasSuffix(e.Path, "/content") && matchesAny(texts, textNoVolume)
}

// missingGuest returns the VMID of the guest whose configuration is reported missing.
func missingGuest(texts []string) (vmid string, named bool) {
	for _, text := range texts {
		if found := textNoConfig.FindStringSubmatch(text); found != nil {
			return found[1] + found[2], true
		}
	}
	return "", false
}

// names reports whether a VMID appears in the call's path.
func (e *Error) names(vmid string) bool {
	return slices.Contains(strings.Split(e.Path, "/"), vmid)
}
