// Package apierrors has the errors of calls to PVE, and says what they mean. PVE tells most
// of them apart by text alone.
package apierrors

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// PVE tells most of its errors apart by text alone. This file is the one place
// that reads those texts; they were taken from answers of PVE 9.2 and 8.4.
var (
	textNotFound = regexp.MustCompile(`Configuration file '[^']*' does not exist` +
		`|unable to find configuration file for VM` +
		`|(volume|pool|storage|disk|group|role|domain) '[^']*' does not exist` +
		`|parent '[^']*' of pool '[^']*' does not exist` +
		`|interface does not exist` +
		`|(sdn|sdn vnet|sdn subnet|status server entry|ACME account config file|ACME plugin(?: ID)?|mapping|endpoint|matcher) '[^']*' (does not exist|not found|not defined)` +
		`|ha groups have been migrated to rules` +
		`|\b[Nn]o such (ha rule|ha group|task|storage|resource|user|token|job|replication job|alias|IPSet|security group|cluster node)\b`)
	// textNoConfig names the guest whose configuration is not there.
	textNoConfig = regexp.MustCompile(`Configuration file 'nodes/[^/']+/(?:qemu-server|lxc)/(\d+)\.conf' does not exist` +
		`|unable to find configuration file for (?:VM|CT) (\d+)`)
	// textNoVolume is what a list of volumes ends with when one of them goes.
	textNoVolume    = regexp.MustCompile(`Could not open '|No such file or directory`)
	textLocked      = regexp.MustCompile(`\b(VM|CT)( \d+)? is locked\b`)
	textLockTimeout = regexp.MustCompile(`can't lock file '[^']*' - got timeout|got lock request timeout`)
	// A worker that writes the configuration of an id that is taken on another
	// node fails with the cluster file system's EEXIST.
	textExists = regexp.MustCompile(`\balready exists\b|\balready defined\b|\bFile exists\b`)
	textDigest = regexp.MustCompile(`checksum mismatch \(file change by other user\?\)` +
		`|detected modified configuration`)
	textRootOnly   = regexp.MustCompile(`(?i)\bonly root (can|may)\b`)
	textPermission = regexp.MustCompile(`Permission check failed \((/[^,]*|), ([A-Za-z.|]+)(?: for modifying tag '([^']*)')?\)`)
	textNoPool     = regexp.MustCompile(`pool '[^']*' does not exist`)
	// A node that is not, or no longer, a member of the cluster.
	textNoNode = regexp.MustCompile(`hostname lookup '[^']*' failed|no such cluster node '`)
	// Without quorum the cluster's files are read-only. Not every call asks before it
	// writes.
	textNoQuorum = regexp.MustCompile(`\bno quorum\b|/etc/pve/\S+ - Permission denied`)
	textNoWorker = regexp.MustCompile(`got (no|strange) worker upid|starting worker failed`)
	// A task that ends meanwhile interrupts what its daemon is just reading, such as how
	// a container is ("failed to read from command socket"). A container that stops meanwhile,
	// whoever's it is, hangs up on the daemon, and fails the list of all.
	textInterrupted = regexp.MustCompile(`: Interrupted system call|command socket: (Connection reset by peer|Broken pipe)|short read on command socket`)
	textRunning     = regexp.MustCompile(`\b(VM|CT) \d+ is running\b|\balready running\b|container is running` +
		`|the source CT is running`)
	textSameSize     = regexp.MustCompile(`disk is already at specified size`)
	textStillRunning = regexp.MustCompile(`VM quit/powerdown failed - got timeout`)
	textStopped      = regexp.MustCompile(`\b(VM|CT) \d+ not running\b`)
	textAgent        = regexp.MustCompile(`(?i)QEMU guest agent is not running|No QEMU guest agent configured` +
		`|VM \d+ (is )?not running` +
		// One that restarts, as in an upgrade of its package, leaves a command
		// without an answer (PVE 8 says qmp, PVE 9 qga).
		`|VM \d+ (qmp|qga) command 'guest-[^']*' failed - |unable to connect to VM \d+ qga socket`)
	// What an agent itself answers: guests of the RHEL family let it open no files.
	textAgentRefused = regexp.MustCompile(`^Agent error: `)
	textNoTicket     = regexp.MustCompile(`No ticket`)
	textCSRF         = regexp.MustCompile(`csrf`)
	textNoAgentFile  = regexp.MustCompile(`Agent error: failed to open file '.*' \(mode: 'r'\): No such file or directory`)
	textUnknownParam = regexp.MustCompile(`^property is not defined in schema`)

	textNoStorage = regexp.MustCompile(`storage '[^']*' (does not exist|is disabled|is not available on node|is not online)` +
		`|\bNo such storage\b`)
	textContentRefused = regexp.MustCompile(`does not support (vm images|container directories|'[^']*' content|content[- ]type)` +
		`|does not allow content type|content type '[^']*' is not available` +
		`|content type needs to be|has wrong type '[^']*' - needs to be`)
	textNoBridge = regexp.MustCompile(`bridge '[^']*' does not exist|no sdn vnet ID specified`)
	textNoSpace  = regexp.MustCompile(`(?i)no space left on device|not enough (free )?space|insufficient free space` +
		`|exceeds the size of thin pool|out of space`)
	// A download leaves a file alone that has its name.
	textFileTaken  = regexp.MustCompile(`refusing to override existing file '|checksum mismatch: got '[^']*' != expect '[^']*', aborting`)
	textFolderGone = regexp.MustCompile(`import failed: cp: cannot create regular file '[^']*': No such file or directory` +
		`|download failed: /\S+: No such file or directory`)
	// What was loaded is not what was wanted.
	textChecksum = regexp.MustCompile(`checksum mismatch: got '[^']*' != expect '[^']*'$`)
)

// texts are all that PVE says in an error: message, parameters' errors, a
// task's exit status and the end of its log.
func texts(err error) []string {
	found := reasons(err)
	var task *TaskError
	if errors.As(err, &task) {
		found = append(found, task.LogTail...)
	}
	return found
}

// reasons are the texts that name the cause: the log of a task is left out,
// which may tell of things that were overcome.
func reasons(err error) []string {
	var found []string
	if e, ok := Answer(err); ok {
		found = append(found, e.Message, e.Reason)
		for _, text := range e.Params {
			found = append(found, text)
		}
	}
	var task *TaskError
	if errors.As(err, &task) {
		found = append(found, task.ExitStatus)
	}
	return found
}

func says(texts []string, pattern *regexp.Regexp) bool {
	return slices.ContainsFunc(texts, pattern.MatchString)
}

// IsNotFound reports whether PVE said that something does not exist. It may be
// the object itself or another one that the call named, and never a guest that it
// did not name, see [IsOfAnother].
func IsNotFound(err error) bool {
	return HasStatus(err, http.StatusNotFound) || says(reasons(err), textNotFound) && !IsOfAnother(err)
}

// NotFound is what PVE said does not exist, in its own words; "" where it was a guest's
// configuration, or nothing was named.
func NotFound(err error) string {
	for _, text := range reasons(err) {
		if found := textNotFound.FindString(text); strings.HasSuffix(found, "does not exist") && !strings.HasPrefix(found, "Configuration") {
			return found
		}
	}
	return ""
}

// IsLocked reports whether the guest is locked, by its configuration ("VM is
// locked (clone)") or because another call held its lock file too long. Also
// true of a task that ended so.
func IsLocked(err error) bool { return says(reasons(err), textLocked) || IsLockTimeout(err) }

// IsLockTimeout reports whether a lock could not be had in time: the same may
// be tried again. Also true of a task that ended so.
func IsLockTimeout(err error) bool { return says(reasons(err), textLockTimeout) }

// IsPermission reports whether PVE refused for lack of a privilege, or because
// only root may do it.
func IsPermission(err error) bool {
	if says(reasons(err), textRootOnly) {
		return true
	}
	// An unknown pool is a 403 too.
	return HasStatus(err, http.StatusForbidden) && !says(reasons(err), textNoPool)
}

// IsSameSize reports whether a container's volume has the size that it was to grow to. A VM's
// resize succeeds then.
func IsSameSize(err error) bool { return says(reasons(err), textSameSize) }

// IsExists reports whether what was to be made exists already: somebody
// else's, until proven otherwise. Also true of a task that ended so.
func IsExists(err error) bool { return says(reasons(err), textExists) }

// IsRunning reports whether PVE refused because the guest runs. Also true of a
// task that ended so.
func IsRunning(err error) bool { return says(reasons(err), textRunning) }

// IsStillRunning reports whether a VM's system did not shut down in time.
func IsStillRunning(err error) bool { return says(reasons(err), textStillRunning) }

// IsStopped reports whether PVE refused because the guest does not run.
func IsStopped(err error) bool { return says(reasons(err), textStopped) }

// IsUnavailable reports whether nobody could answer: the endpoint or the node
// behind it cannot be reached, is no member of the cluster, or has no quorum. It says
// nothing about the object.
func IsUnavailable(err error) bool {
	var cut *NoQuorumError
	if IsConnection(err) || errors.As(err, &cut) {
		return true
	}
	e, ok := Answer(err)
	return ok && (IsGateway(e.Status) || says(reasons(err), textNoNode))
}

// IsConnection reports whether a request got no answer.
func IsConnection(err error) bool {
	var e *ConnectionError
	return errors.As(err, &e)
}

// IsGateway tells the statuses of a proxy that got no answer: PVE's own between
// nodes (595 no connection, 596 to 599 a connection that failed later; they
// stem from the AnyEvent library), or one in front of PVE.
func IsGateway(status int) bool {
	switch status {
	case StatusNoConnection, 596, 597, 598, 599,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	default:
		return false
	}
}

// StatusNoConnection is PVE's proxy saying that it could not connect to the
// node that was to answer, so that nothing has begun.
const StatusNoConnection = 595

// IsUnauthorized reports whether PVE did not accept the credentials.
func IsUnauthorized(err error) bool { return HasStatus(err, http.StatusUnauthorized) }

// IsDigestMismatch reports whether the configuration was changed by somebody
// else after it had been read.
func IsDigestMismatch(err error) bool { return says(reasons(err), textDigest) }

// IsNotImplemented reports whether this version of PVE knows no such call.
func IsNotImplemented(err error) bool { return HasStatus(err, http.StatusNotImplemented) }

// IsLostAnswer reports whether the error is a [*LostAnswerError].
func IsLostAnswer(err error) bool {
	var e *LostAnswerError
	return errors.As(err, &e)
}

// IsNoWorker reports whether PVE could not start the worker of a task ("got no
// worker upid", seen on parallel deletes). Nothing had begun when it was seen;
// look, check ownership again, then repeat.
func IsNoWorker(err error) bool { return says(reasons(err), textNoWorker) }

// IsOverload reports whether a heavy task failed because PVE had too much to do. A
// guest's own lock looks the same.
func IsOverload(err error) bool { return IsLockTimeout(err) || IsNoWorker(err) }

// IsNoQuorum reports whether the node that was to act is not in touch with most
// of the cluster, so that it changes nothing.
func IsNoQuorum(err error) bool {
	var e *NoQuorumError
	return errors.As(err, &e) || says(reasons(err), textNoQuorum)
}

// IsAgentUnavailable reports whether the guest's agent gave no answer: it is not
// configured, not running, or the guest is off.
func IsAgentUnavailable(err error) bool { return says(reasons(err), textAgent) }

// IsAgentRefusal reports whether the guest's agent answered that it does not do
// what it was asked for.
func IsAgentRefusal(err error) bool { return says(reasons(err), textAgentRefused) }

// IsNoAgentFile reports whether the guest has no file of the name that its agent
// was to read.
func IsNoAgentFile(err error) bool { return says(reasons(err), textNoAgentFile) }

// IsNoStorage reports whether a storage does not exist, or not on that node, or
// is disabled.
func IsNoStorage(err error) bool { return says(texts(err), textNoStorage) }

// IsContentRefused reports whether a storage may not hold that kind of content.
func IsContentRefused(err error) bool { return says(texts(err), textContentRefused) }

// IsNoBridge reports whether a bridge or VNet does not exist.
func IsNoBridge(err error) bool { return says(texts(err), textNoBridge) }

// IsNoSpace reports whether a storage is full.
func IsNoSpace(err error) bool { return says(texts(err), textNoSpace) }

// IsFileTaken reports whether a download was not made since there is another file of its
// name.
func IsFileTaken(err error) bool { return says(reasons(err), textFileTaken) }

// IsFolderGone reports whether an upload or a download found no folder to write to. PVE
// removes a storage's folder with its last file, and makes it again with the next call,
// unless the storage has create-subdirs off.
func IsFolderGone(err error) bool { return says(reasons(err), textFolderGone) }

// IsWrongChecksum reports whether a file that was loaded is not the one that was wanted.
func IsWrongChecksum(err error) bool { return says(reasons(err), textChecksum) }

// PermissionOf names the path and the privileges that a refusal asked for. Of
// several privileges one suffices.
func PermissionOf(err error) (path string, privs []string, ok bool) {
	for _, text := range reasons(err) {
		if found := textPermission.FindStringSubmatch(text); found != nil {
			return found[1], strings.Split(found[2], "|"), true
		}
	}
	return "", nil, false
}

// RefusedTag names the tag that a refusal was for: one that the cluster has
// registered, or that it does not let its users give.
func RefusedTag(err error) (string, bool) {
	for _, text := range reasons(err) {
		if found := textPermission.FindStringSubmatch(text); found != nil && found[3] != "" {
			return found[3], true
		}
	}
	return "", false
}

// UnknownParams names the parameters that this version of PVE does not know,
// sorted.
func UnknownParams(err error) []string {
	e, ok := Answer(err)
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

// IsOfAnother reports whether a call failed over a guest that it did not name, so
// that the error says nothing of what was asked. PVE lists the guests of a node, or
// the volumes of a storage, one by one, and fails when one of them is destroyed
// meanwhile, whoever's it is.
func IsOfAnother(err error) bool {
	var task *TaskError
	if errors.As(err, &task) {
		missing, named := missingGuest([]string{task.ExitStatus})
		return named && missing != task.UPID.ID
	}
	e, ok := Answer(err)
	if !ok {
		return false
	}
	texts := reasons(e)
	if missing, named := missingGuest(texts); named {
		return !e.names(missing)
	}
	return e.Method == http.MethodGet && strings.HasSuffix(e.Path, "/content") && says(texts, textNoVolume)
}

// missingGuest is the id of the guest whose configuration an answer misses.
func missingGuest(texts []string) (vmid string, named bool) {
	for _, text := range texts {
		if found := textNoConfig.FindStringSubmatch(text); found != nil {
			return found[1] + found[2], true
		}
	}
	return "", false
}

// names reports whether a guest's id stands in the call's path.
func (e *Error) names(vmid string) bool {
	return slices.Contains(strings.Split(e.Path, "/"), vmid)
}
