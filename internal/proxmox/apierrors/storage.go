package apierrors

import (
	"errors"
	"net/http"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// statusProxyTimeout is the response of PVE's proxy after it has waited 30 seconds for a node or its
// daemon.
const statusProxyTimeout = 596

// IsProxyTimeout reports whether PVE's proxy gave up waiting for a response.
func IsProxyTimeout(err error) bool {
	e, ok := AsResponse(err)
	return ok && e.Status == statusProxyTimeout
}

// ErrTimedOut is the cause of a read that was not sent, because one like it has just timed out. Its node responds.
var ErrTimedOut = errors.New("a recent request for the same data timed out")

// timedOutPath returns the path of a read that took too long on a node that does not count as hung, or "".
func timedOutPath(err error) string {
	if skipped, ok := errors.AsType[*ConnectionError](err); ok && errors.Is(skipped, ErrTimedOut) {
		return skipped.Path
	}
	if e, ok := AsResponse(err); ok && IsProxyTimeout(e) && e.Method == http.MethodGet {
		return e.Path
	}
	return ""
}

// IsReadTimeout reports whether a read took too long on a node that does not count as hung.
func IsReadTimeout(err error) bool { return timedOutPath(err) != "" }

var storagePath = lazyregexp.New(`^/nodes/[^/]+/storage/`)

// IsStorageTimeout reports whether a node took too long to read a storage.
func IsStorageTimeout(err error) bool { return storagePath.MatchString(timedOutPath(err)) }

// IsStorageDead reports whether a task gave up on a storage that does not respond.
func IsStorageDead(err error) bool { return matchesAny(reasons(err), textStorageDead) }

// IsNoLogicalVolume reports whether LVM lacks a thin pool or a volume.
func IsNoLogicalVolume(err error) bool { return matchesAny(reasons(err), textNoLogicalVolume) }

// IsReplicated reports whether a destroy was rejected because the guest has a replication job.
func IsReplicated(err error) bool { return matchesAny(reasons(err), textReplicated) }

// IsShrinking reports whether a resize was rejected because the volume is larger than requested.
func IsShrinking(err error) bool { return matchesAny(reasons(err), textShrinking) }

var textCommandTimeout = lazyregexp.New(`command '.*' failed(:| -) got timeout`)

// IsCommandTimeout reports whether a node has given up on a program or on a command to QEMU, which may have had its effect.
func IsCommandTimeout(err error) bool { return matchesAny(reasons(err), textCommandTimeout) }

var textNotQCOW2 = lazyregexp.New(`Image is not in qcow2 format`)

// IsNotQCOW2 reports whether a node has rejected a file that is named like a qcow2 image, and is none.
func IsNotQCOW2(err error) bool { return matchesAny(texts(err), textNotQCOW2) }

// Only the storage layer puts the volume's ID in quotes.
var textUnseenVolume = lazyregexp.New(`volume '?[^\s':]+:[^']+'? does not exist`)

// IsVolumeNotFound reports whether a node has found no file or device for a volume.
func IsVolumeNotFound(err error) bool { return matchesAny(reasons(err), textUnseenVolume) }

var textBrokenRBDList = lazyregexp.New(`rbd: listing images failed: \(2\)`)

// IsBrokenRBDList reports whether Ceph could not list a pool, because an image in it is half removed
// or because the pool or namespace does not exist.
func IsBrokenRBDList(err error) bool { return matchesAny(reasons(err), textBrokenRBDList) }

var textNoSnapshots = lazyregexp.New(`snapshot feature is not available`)

// IsSnapshotUnsupported reports whether a snapshot failed because one of the guest's volumes cannot have any.
func IsSnapshotUnsupported(err error) bool { return matchesAny(reasons(err), textNoSnapshots) }

var textNoTemporaryFile = lazyregexp.New(`write to temporary file failed`)

// IsUploadNotBuffered reports whether a node could not write an upload to /var/tmp, where it keeps the file until
// a task copies it to the storage. The response does not always have the reason.
func IsUploadNotBuffered(err error) bool { return matchesAny(reasons(err), textNoTemporaryFile) }

var (
	textStorageDisabled = lazyregexp.New(`storage '[^']*' is disabled`)
	textStorageOffline  = lazyregexp.New(`storage '[^']*' is not online|unable to activate storage '`)
)

// IsStorageDisabled reports whether a storage is turned off in the cluster's configuration.
func IsStorageDisabled(err error) bool { return matchesAny(texts(err), textStorageDisabled) }

// IsStorageInactive reports whether a storage is disabled or offline, which proves nothing about its content.
func IsStorageInactive(err error) bool {
	return IsStorageDisabled(err) || matchesAny(texts(err), textStorageOffline)
}

// IsDeletedStorage reports whether a storage does not exist, as opposed to being restricted to other nodes.
func IsDeletedStorage(err error) bool { return IsNoStorage(err) && IsNotFound(err) }
