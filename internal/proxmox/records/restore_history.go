package records

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// MaxRestoreHistory is the number of requests that a [RestoreHistory] keeps.
const MaxRestoreHistory = 50

// RestoreHistory lists the requests for a restore that a guest has had, the oldest first: see [RestoreRequest]. It is a
// line in the notes of a guest that has had a trigger, which is left out if it has no room:
//
//	terraform-proxmox-restores=<request>[ <request>…]
type RestoreHistory []string

var requestPattern = lazyregexp.New(`^[0-9a-f]{10}-[0-9a-f]{6}$`)

// RestoreRequest returns the digests of a value of restore_trigger and of the backup beside it, which may be "".
func RestoreRequest(trigger, volid string) string {
	return fmt.Sprintf("%s%.3x", triggerPrefix(trigger), sha256.Sum256([]byte(volid)))
}

func triggerPrefix(trigger string) string {
	return fmt.Sprintf("%.5x-", sha256.Sum256([]byte(trigger)))
}

// requestInfix precedes the [RestoreRequest] in the source of an unfinished restore. A stored source may lack both.
const requestInfix = "+"

func restoreDigest(volid, request string) string {
	return strings.TrimSuffix(sourceDigest(volid)+requestInfix+request, requestInfix)
}

// RequestIn returns the [RestoreRequest] in a [BackupSource] or a [ContainerRestore], and "" for any other text.
func RequestIn(source string) string {
	if _, request, _ := strings.Cut(source, requestInfix); requestPattern.MatchString(request) {
		return request
	}
	return ""
}

// IsSameRestore reports whether the recorded source of an unfinished restore is the wanted one. A record without a request
// stands for each request of its backup.
func IsSameRestore(recorded, wanted string) bool {
	return recorded == wanted || strings.HasPrefix(wanted, recorded+requestInfix)
}

// HasTrigger reports whether the guest has had a trigger with any backup.
func (h RestoreHistory) HasTrigger(trigger string) bool {
	prefix := triggerPrefix(trigger)
	return slices.ContainsFunc(h, func(request string) bool { return strings.HasPrefix(request, prefix) })
}

// Has reports whether the guest has had a trigger with that very backup.
func (h RestoreHistory) Has(trigger, volid string) bool {
	return slices.Contains(h, RestoreRequest(trigger, volid))
}

// With returns a history that ends with further requests.
func (h RestoreHistory) With(requests ...string) RestoreHistory {
	all := slices.DeleteFunc(slices.Clone(h), func(request string) bool { return slices.Contains(requests, request) })
	all = append(all, requests...)
	return all[max(0, len(all)-MaxRestoreHistory):]
}

// RestoreHistoryIn returns the history in the description of guest vmid. A description without the guest's own marker
// has none.
func RestoreHistoryIn(description string, vmid int) RestoreHistory {
	if !strings.Contains(description, restoresKey) {
		return nil
	}
	_, isOwn := ParseMarker(description, vmid)
	for line := range descriptionLines(description) {
		if history := parseRestoreHistory(line); isOwn && history != nil {
			return history
		}
	}
	return nil
}

// parseRestoreHistory returns the history in a line, or nil for any other line.
func parseRestoreHistory(line string) RestoreHistory {
	text, found := strings.CutPrefix(strings.Trim(line, whitespace), restoresKey)
	if !found {
		return nil
	}
	requests := strings.Split(text, " ")
	if slices.ContainsFunc(requests, func(request string) bool { return !requestPattern.MatchString(request) }) {
		return nil
	}
	return requests
}

// Line returns the history's line, or "" if it is empty.
func (h RestoreHistory) Line() string {
	if len(h) == 0 {
		return ""
	}
	return restoresKey + strings.Join(h, " ")
}
