package records

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"unicode/utf8"
	"uuid"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// MaxDescription is the maximum number of characters that PVE accepts in a description, including
// the marker line.
const MaxDescription = 8192

// whitespace are the characters that PVE trims from the end of a description.
const whitespace = " \t\n\r\f\v"

var uidPattern = lazyregexp.New(`^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$`)

// ErrInvalidUID is returned if a marker's UID is not a lowercase UUID.
var ErrInvalidUID = errors.New("the uid of a marker must be a lowercase UUID")

// Marker is the line in a guest's description that identifies it as managed:
//
//	terraform-proxmox-uid=<uuid>/<vmid>[ creating[ <progress>[ stopped]]]
type Marker struct {
	// UID is random and never changes for the life of the guest.
	UID string
	// VMID is the guest's own VMID. PVE copies descriptions when it clones or restores, so a line
	// with another VMID is a copy.
	VMID int
	// Creating is set until the guest's creation has finished.
	Creating bool
	// Progress tells a later run what was going on, while Creating is set. It is one word: the digest
	// of a container's progress, [Reopened], a [Swap], a [Customization], a [Setup], [Leftovers], or empty.
	Progress string
	// Stopped, together with Progress, means that the guest replaces one that was not running, so it
	// should not be started unless something else requires it.
	Stopped bool
	// Reinstalls counts a VM's finished reinstalls. [JoinDescription] writes it on a line of its own,
	// and [ReinstallsIn] reads it.
	Reinstalls int
	// Restores is the line of the guest's [RestoreHistory], or "".
	Restores string

	// update is the line of the guest's [Update], or "".
	update string
}

// ReinstallsIn returns the number of finished reinstalls that a description records.
func ReinstallsIn(description string) int {
	for line := range descriptionLines(description) {
		if count := parseReinstalls(line); count > 0 {
			return count
		}
	}
	return 0
}

// parseReinstalls returns the count in a line, or 0 for any other line.
func parseReinstalls(line string) int {
	text, found := strings.CutPrefix(strings.Trim(line, whitespace), reinstallsKey)
	if !found {
		return 0
	}
	count, _ := strconv.Atoi(text)
	return max(count, 0)
}

// Succeeding returns the marker with what it takes over from the description that it is written to.
func (m Marker) Succeeding(description string) Marker {
	m.Reinstalls = max(m.Reinstalls, ReinstallsIn(description))
	if former, _ := ParseMarker(description, m.VMID); former.UID == m.UID {
		update := UpdateIn(description, m.VMID)
		earlier, goesOn := update.Earlier, m.IsBuilding() && former.IsBuilding()
		if update.OwesStart = m.IsReopened(); m.IsBuilding() { // A reinstall has a wait of its own.
			update = update.Closed()
		}
		if update.Earlier = nil; goesOn || update.IsOpen() {
			update.Earlier = earlier
		}
		m.update, m.Restores = update.line(), cmp.Or(m.Restores, RestoreHistoryIn(description, m.VMID).Line())
	}
	return m
}

// NewUID returns a random UID for a new guest.
func NewUID() string { return uuid.NewV4().String() }

func (m Marker) String() string {
	line := markerKey + m.UID + "/" + strconv.Itoa(m.VMID)
	if m.Creating {
		line = strings.TrimRight(line+markerCreating+" "+m.Progress, " ")
	}
	if m.Creating && m.Stopped && m.Progress != "" {
		line += markerStopped
	}
	return line
}

// ParseMarker returns the marker of guest vmid from its description. It reports false if the line
// names another VMID (a copy), or if there are several marker lines, which makes ownership
// ambiguous.
func ParseMarker(description string, vmid int) (Marker, bool) {
	lines := markerLines(description)
	if len(lines) != 1 {
		return Marker{}, false
	}
	m, ok := parseMarkerLine(lines[0])
	if !ok || m.VMID != vmid {
		return Marker{}, false
	}
	return m, true
}

func parseMarkerLine(line string) (Marker, bool) {
	rest, ok := strings.CutPrefix(line, markerKey)
	if !ok {
		return Marker{}, false
	}
	rest, progress, creating := cutCreating(rest)
	progress, stopped := cutStopped(progress)
	if strings.HasPrefix(progress, reopenedWord+":") { // See [valuesInReleasedMarker].
		progress = Reopened
	}
	uid, id, ok := strings.Cut(rest, "/")
	if !ok || !uidPattern.MatchString(uid) {
		return Marker{}, false
	}
	vmid, err := strconv.Atoi(id)
	if err != nil || vmid <= 0 || strconv.Itoa(vmid) != id {
		return Marker{}, false
	}
	return Marker{UID: uid, VMID: vmid, Creating: creating, Progress: progress, Stopped: stopped}, true
}

// cutCreating splits off the "creating" suffix that follows the VMID, and the progress after it.
func cutCreating(text string) (rest, progress string, creating bool) {
	rest, progress, creating = strings.Cut(text, markerCreating)
	if progress != "" && !strings.HasPrefix(progress, " ") {
		return text, "", false
	}
	return rest, strings.TrimPrefix(progress, " "), creating
}

// cutStopped splits off the "stopped" suffix that follows the progress.
func cutStopped(text string) (progress string, stopped bool) {
	progress, stopped = strings.CutSuffix(text, markerStopped)
	if progress == "" {
		return text, false
	}
	return progress, stopped
}

// descriptionLines yields a description's lines without surrounding whitespace.
func descriptionLines(description string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range strings.SplitSeq(description, "\n") {
			if !yield(strings.Trim(line, whitespace)) {
				return
			}
		}
	}
}

// HasMarker reports whether a description contains a marker line, including a copy of another
// guest's.
func HasMarker(description string) bool { return len(markerLines(description)) > 0 }

func markerLines(description string) []string {
	var found []string
	for line := range descriptionLines(description) {
		if isMarkerLine(line) {
			found = append(found, line)
		}
	}
	return found
}

// isMarkerLine reports whether a line is a marker, including a copy: user text never contains one.
// A line that only starts like a marker is user text.
func isMarkerLine(line string) bool {
	_, ok := parseMarkerLine(strings.Trim(line, whitespace))
	return ok
}

// isRecordLine reports whether a line is one of those that the provider writes above the marker.
func isRecordLine(line string) bool {
	return parseReinstalls(line) > 0 || isUpdateLine(line) || parseRestoreHistory(line) != nil
}

// JoinDescription appends the marker to the user's text. It fails if the text contains a marker
// line, or if the result is longer than [MaxDescription]. The record of an update and the history of restores are left out
// if they have no room.
func JoinDescription(user string, m Marker) (string, error) {
	if !uidPattern.MatchString(m.UID) {
		return "", ErrInvalidUID
	}
	if HasMarker(user) {
		return "", fmt.Errorf("a description must not contain an ownership marker line (%s…), which the provider writes itself: remove it", markerKey)
	}
	for line := range descriptionLines(user) {
		if key, _, _ := strings.Cut(line, "="); isRecordLine(line) {
			return "", fmt.Errorf("a description must not contain a line %s=…, which the provider writes itself: remove it", key)
		}
	}
	whole := m.String()
	if m.Reinstalls > 0 {
		whole = reinstallsKey + strconv.Itoa(m.Reinstalls) + "\n" + whole
	}
	if user = strings.TrimRight(user, whitespace); user != "" {
		user += "\n\n"
	}
	for _, line := range []string{m.update, m.Restores} {
		if line != "" && utf8.RuneCountInString(user+line+"\n"+whole) <= MaxDescription {
			user += line + "\n"
		}
	}
	whole = user + whole
	if n := utf8.RuneCountInString(whole); n > MaxDescription {
		return "", fmt.Errorf("the description has %d characters with its ownership marker, %d more than Proxmox VE accepts", n, n-MaxDescription)
	}
	return whole, nil
}

// ReplaceMarker returns a description with another marker.
func ReplaceMarker(description string, m Marker) (string, error) {
	return JoinDescription(SplitDescription(description), m.Succeeding(description))
}

// SplitDescription returns the user's part of a description: everything but the provider's lines,
// with the end trimmed as PVE trims it.
func SplitDescription(description string) string {
	var kept []string
	for line := range strings.SplitSeq(description, "\n") {
		if !isMarkerLine(line) && !isRecordLine(line) {
			kept = append(kept, line)
		}
	}
	return strings.TrimRight(strings.Join(kept, "\n"), whitespace)
}
