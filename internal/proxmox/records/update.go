package records

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Update is the record of a finished guest's last update: what it has changed, and what it still owes. It is a line in
// the guest's notes, which is left out if it has nothing to record:
//
//	terraform-proxmox-update=<serial>[ <field>[.<key>]=<value>…]
//
// Whoever can read the notes sees it, so no value may be confidential. Whoever may edit the notes can forge it.
type Update struct {
	Changes

	// OwesStart is set from before the update takes the running guest down, until the guest is back. It is stored as
	// the marker's progress [Reopened].
	OwesStart bool
	// ShutdownAt is when the task of a shutdown began that has timed out, in seconds of the node's clock, or 0. It needs
	// OwesStart.
	ShutdownAt int64
	// OwesWait is set if the guest runs again, and the wait for it has failed.
	OwesWait bool
	// Earlier has the values that the guest ran with, by PVE's key, and "" for a key that it lacked. It needs OwesStart,
	// OwesWait, or an unfinished rebuild.
	Earlier map[string]string

	// Unread has what the running guest still works with, for the changes that it gets only at its next boot although
	// PVE lists none as pending. The guest has not booted between them and UnreadSince, in seconds of the provider's clock.
	Unread      map[string]string
	UnreadSince int64
	// SeedStorage is a storage to which the update uploads a seed, if the state has none there.
	SeedStorage string
}

// Changes is the part of an [Update] that a state lacks if the apply is killed. It stays in the notes until the guest's
// next update, because its removal would cost a call. Attribute paths are in the abbreviation of package settings.
type Changes struct {
	// Serial numbers the records of a guest. A state has the last number that it has taken over.
	Serial int
	// Added has the attribute paths that the update has written for the first time.
	Added string
	// Replaced has the values that the keys of those paths had before, if any. A value may be [Withheld]. So is that of
	// a password that the update has changed or deleted.
	Replaced map[string]string
	// Names has the names that the update has added to a list of NAME=value items, separated by commas, by PVE's key.
	Names map[string]string
	// Removed has the attribute paths whose removal a rollback may yet withdraw, by PVE's key.
	Removed map[string]string
	// Withdrawn has the attribute paths whose removal a rollback has withdrawn.
	Withdrawn string
	// Detached has the devices whose volumes the update has taken out of their slots, by slot.
	Detached map[string]string
	// Undone has the fingerprints of those among them that a rollback has detached, and that a destroy may delete.
	Undone map[string]string
	// Moved has the slots to which the update, or its rollback, has moved disks, by the slots that they have left.
	Moved map[string]string
	// Rebuilt is the [RebuildRequest] of a reinstall or a restore in place. Only the write that ends it sets this.
	Rebuilt string
}

// RebuildRequest returns a digest of the configured values that ask for a rebuild. That of a restore satisfies
// [IsBackupSource].
func RebuildRequest(restores bool, values ...string) string {
	text := strings.Join(values, "\x00")
	if restores {
		return backupPrefix + sourceDigest(text)
	}
	return sourceDigest(text)
}

// Withheld stands for a value that is confidential, or too long for the notes.
const Withheld = "*"

// Reopened is the marker's progress while an update owes the guest a start.
const Reopened = reopenedWord

// IsReopened reports whether the guest is finished, and the restart for a change has not ended.
func (m Marker) IsReopened() bool { return m.Progress == Reopened }

// IsBuilding reports whether the guest's creation or rebuild is unfinished.
func (m Marker) IsBuilding() bool { return m.Creating && !m.IsReopened() }

// NoChanges returns empty changes, whose maps can be written to.
func NoChanges() Changes {
	return Changes{
		Replaced: map[string]string{}, Names: map[string]string{}, Removed: map[string]string{}, Detached: map[string]string{}, Undone: map[string]string{},
		Moved: map[string]string{},
	}
}

// IsEmpty reports whether nothing has changed that a state could lack.
func (c Changes) IsEmpty() bool {
	return c.Added+c.Withdrawn+c.Rebuilt == "" && len(c.Replaced)+len(c.Names)+len(c.Removed)+len(c.Detached)+len(c.Moved) == 0
}

// Following returns c together with the changes of an earlier update, for a state that lacks both. A key keeps the value
// from before the earlier one, and a slot the device that has left it last. joinPaths unites two sets of attribute paths.
func (c Changes) Following(earlier Changes, joinPaths func(...string) string) Changes {
	c.Added, c.Withdrawn = joinPaths(earlier.Added, c.Added), joinPaths(earlier.Withdrawn, c.Withdrawn)
	c.Replaced, c.Rebuilt = overlaid(c.Replaced, earlier.Replaced), cmp.Or(c.Rebuilt, earlier.Rebuilt)
	c.Detached, c.Undone = overlaid(earlier.Detached, c.Detached), overlaid(earlier.Undone, c.Undone)
	c.Names, c.Moved = overlaid(c.Names, nil), overlaid(earlier.Moved, c.Moved)
	for key, names := range earlier.Names {
		c.Names[key] = strings.TrimSuffix(names+","+c.Names[key], ",")
	}
	return c
}

// overlaid returns a new map with the entries of two, of which the second prevails.
func overlaid(first, second map[string]string) map[string]string {
	both := maps.Collect(maps.All(first))
	maps.Copy(both, second)
	return both
}

// IsOpen reports whether the update owes a start or a wait.
func (u Update) IsOpen() bool { return u.OwesStart || u.OwesWait }

// Closed returns the record of the update once it owes nothing.
func (u Update) Closed() Update { return Update{Changes: u.Changes, SeedStorage: u.SeedStorage} }

// UpdateIn returns the record in the description of guest vmid. A description without the guest's own marker has none.
// It omits a value that somebody has made unreadable.
func UpdateIn(description string, vmid int) Update {
	u := Update{Changes: NoChanges(), Earlier: map[string]string{}, Unread: map[string]string{}}
	marker, isOwn := ParseMarker(description, vmid)
	if !isOwn {
		return u
	}
	for line := range descriptionLines(description) {
		if isUpdateLine(line) {
			u.parse(line)
		}
	}
	maps.Copy(u.Earlier, valuesInReleasedMarker(markerLines(description)[0]))
	if u.OwesStart = marker.IsReopened(); !u.OwesStart {
		u.ShutdownAt = 0
	}
	if !u.IsOpen() && !marker.Creating {
		clear(u.Earlier)
	}
	return u
}

// valuesInReleasedMarker returns the earlier values in a marker line of the form "… creating changing:<query>".
func valuesInReleasedMarker(line string) map[string]string {
	earlier := map[string]string{}
	if _, query, hasValues := strings.Cut(line, markerCreating+" "+reopenedWord+":"); hasValues {
		values, _ := url.ParseQuery(query)
		for key := range values {
			earlier[key] = values.Get(key)
		}
	}
	return earlier
}

// The fields of an [Update].
const (
	addedField, withdrawnField, shutdownField, waitField     = "added", "withdrawn", "shutdown", "waits"
	replacedField, removedField, detachedField, earlierField = "was", "removed", "detached", "ran"
	unreadField, sinceField, seedField, undoneField          = "unread", "since", "seed", "undone"
	namesField, rebuiltField, movedField                     = "names", "rebuilt", "moved"
)

// byKey returns the fields that have a value for each of some keys.
func (u *Update) byKey() map[string]map[string]string {
	return map[string]map[string]string{
		replacedField: u.Replaced, undoneField: u.Undone, removedField: u.Removed, detachedField: u.Detached, earlierField: u.Earlier, unreadField: u.Unread,
		namesField: u.Names, movedField: u.Moved,
	}
}

func isUpdateLine(line string) bool {
	rest, found := strings.CutPrefix(strings.Trim(line, whitespace), updateKey)
	serial, _, _ := strings.Cut(rest, " ")
	_, err := strconv.ParseUint(serial, 10, 31)
	return found && err == nil
}

func (u *Update) parse(line string) {
	words := strings.Fields(strings.TrimPrefix(line, updateKey))
	u.Serial, _ = strconv.Atoi(words[0])
	for _, word := range words[1:] {
		name, escaped, _ := strings.Cut(word, "=")
		field, key, _ := strings.Cut(name, ".")
		switch value, err := url.PathUnescape(escaped); {
		case err != nil:
		case field == addedField:
			u.Added = value
		case field == withdrawnField:
			u.Withdrawn = value
		case field == rebuiltField:
			u.Rebuilt = value
		case field == shutdownField:
			u.ShutdownAt, _ = strconv.ParseInt(value, 10, 64)
		case field == sinceField:
			u.UnreadSince, _ = strconv.ParseInt(value, 10, 64)
		case field == seedField:
			u.SeedStorage = value
		case field == waitField:
			u.OwesWait = true
		case key != "" && u.byKey()[field] != nil:
			u.byKey()[field][key] = value
		}
	}
}

// line returns the record's line, or "" if it needs none.
func (u Update) line() string {
	if !u.OwesStart {
		u.ShutdownAt = 0
	}
	var words []string
	for field, value := range map[string]string{addedField: u.Added, withdrawnField: u.Withdrawn, rebuiltField: u.Rebuilt, seedField: u.SeedStorage} {
		if value != "" {
			words = append(words, field+"="+escape(value))
		}
	}
	for field, values := range u.byKey() {
		for key, value := range values {
			words = append(words, field+"."+key+"="+escape(value))
		}
	}
	if u.ShutdownAt != 0 {
		words = append(words, shutdownField+"="+strconv.FormatInt(u.ShutdownAt, 10))
	}
	if len(u.Unread) > 0 {
		words = append(words, sinceField+"="+strconv.FormatInt(u.UnreadSince, 10))
	}
	if u.OwesWait {
		words = append(words, waitField)
	}
	if len(words) == 0 {
		return ""
	}
	slices.Sort(words)
	return updateKey + strconv.Itoa(u.Serial) + " " + strings.Join(words, " ")
}

// escape encodes only what a word cannot contain, so that a value stays short and readable.
func escape(value string) string {
	var escaped strings.Builder
	for _, char := range []byte(value) {
		if char <= ' ' || char >= unicode.MaxASCII || char == '%' {
			fmt.Fprintf(&escaped, "%%%02X", char)
		} else {
			escaped.WriteByte(char)
		}
	}
	return escaped.String()
}

// WithUpdate returns a description with another record, and with the marker m, which is reopened if the record owes a
// start. If the notes have no room for the record, it leaves out the earlier values, then the changes, and then the line.
func WithUpdate(description string, m Marker, u Update) (string, error) {
	m = m.Succeeding(description)
	if u.OwesStart {
		m.Creating, m.Progress, m.Stopped = true, Reopened, false
	}
	if !u.IsOpen() && !m.Creating {
		u.Earlier = nil
	}
	withoutValues := u
	withoutValues.Earlier = nil
	onlyOwed := withoutValues
	onlyOwed.Changes = Changes{}
	for _, each := range []Update{u, withoutValues, onlyOwed} {
		m.update = each.line()
		if whole, err := JoinDescription(SplitDescription(description), m); err != nil || strings.Contains(whole, m.update) {
			return whole, err
		}
	}
	return JoinDescription(SplitDescription(description), m)
}

// Ending is what the last write of a rebuild records, because the node carries that write out also if the apply is killed.
// Its empty fields leave the notes as they are.
type Ending struct {
	Restores RestoreHistory
	Changes  Changes
}

// Finished returns a description with the marker m of a finished guest, whose update owes nothing.
func Finished(description string, m Marker, end Ending) (string, error) {
	update := UpdateIn(description, m.VMID).Closed()
	if m.Restores = end.Restores.Line(); !end.Changes.IsEmpty() {
		update.Changes = end.Changes
	}
	return WithUpdate(description, m, update)
}

// Recording returns the marker of a new guest whose notes begin with the changes of an update.
func (m Marker) Recording(changes Changes) Marker {
	m.update = Update{Changes: changes}.line()
	return m
}
