package records

import (
	"slices"
	"strings"
)

// Volume is the line in a holder's notes for one of its volumes:
//
//	terraform-proxmox-volume=<slot>/<name>[/new|/<vmid>]
type Volume struct {
	Slot, Name string
	// User is [NeverAttached], the VMID of the VM that attached the volume last, or "".
	User string
}

// NeverAttached is the [Volume.User] of a new volume.
const NeverAttached = "new"

func (v Volume) String() string {
	return strings.TrimSuffix(volumeKey+v.Slot+"/"+v.Name+"/"+v.User, "/")
}

// VolumesIn parses the volumes in a holder's notes, by slot.
func VolumesIn(description string) map[string]Volume {
	all := map[string]Volume{}
	for value := range valuesOf(description, volumeKey) {
		slot, rest, _ := strings.Cut(value, "/")
		name, user, _ := strings.Cut(rest, "/")
		all[slot] = Volume{Slot: slot, Name: name, User: user}
	}
	return all
}

// WithVolumeLine returns a holder's notes without the marker and with the slot's line replaced. An
// empty line removes it, together with the slot's [Move].
func WithVolumeLine(description, slot, line string) string {
	if line == "" {
		description = WithMove(description, Move{Slot: slot})
	}
	var lines []string
	for each := range strings.Lines(SplitDescription(description)) {
		each = strings.TrimRight(each, "\r\n")
		if !strings.HasPrefix(strings.TrimSpace(each), volumeKey+slot+"/") {
			lines = append(lines, each)
		}
	}
	return strings.TrimSpace(strings.Join(append(lines, line), "\n"))
}

// Snapshots is the line in a holder's notes for the snapshots of one VM that a volume may contain:
//
//	terraform-proxmox-snapshots=<volume id> <the VM's uid> <name>[,<name>...]
type Snapshots struct {
	Volume, UID string
	Names       []string
}

func (s Snapshots) String() string {
	return snapshotsKey + s.Volume + " " + s.UID + " " + strings.Join(s.Names, ",")
}

func parseSnapshots(line string) (Snapshots, bool) {
	rest, ok := strings.CutPrefix(strings.TrimSpace(line), snapshotsKey)
	fields := strings.Fields(rest)
	if !ok || len(fields) != 3 {
		return Snapshots{}, false
	}
	return Snapshots{Volume: fields[0], UID: fields[1], Names: strings.Split(fields[2], ",")}, true
}

// SnapshotsIn parses the lines for one volume in a holder's notes.
func SnapshotsIn(description, volid string) (all []Snapshots) {
	for line := range descriptionLines(description) {
		if s, ok := parseSnapshots(line); ok && s.Volume == volid {
			all = append(all, s)
		}
	}
	return all
}

// WithSnapshots returns a holder's notes without the marker, and with s in place of the line for
// its volume and VM; without names that line is removed. So are the lines of volumes that are gone.
func WithSnapshots(description string, s Snapshots, isGone func(volid string) bool) string {
	lines := slices.DeleteFunc(strings.Split(SplitDescription(description), "\n"), func(line string) bool {
		old, ok := parseSnapshots(line)
		isReplaced := old.Volume == s.Volume && old.UID == s.UID
		return ok && (isReplaced || isGone(old.Volume))
	})
	if len(s.Names) > 0 {
		lines = append(lines, s.String())
	}
	return strings.TrimSpace(strings.Join(lines, "\n"))
}

// Move is the line in a holder's notes for the last move of the volume in a slot:
//
//	terraform-proxmox-move=<slot> copying|done <the slot's value before the move>
type Move struct {
	Slot, Source string
	// IsDone is set once the copy has become the volume. Until then, the source is the volume.
	IsDone bool
	// Starts is the [Fingerprint] of the latest starts of the volume's users when the move was done, or "".
	Starts string
}

func (m Move) String() string {
	if m.IsDone {
		return moveKey + m.Slot + " " + strings.TrimSuffix("done:"+m.Starts, ":") + " " + m.Source
	}
	return moveKey + m.Slot + " copying " + m.Source
}

// MovesIn parses the moves in a holder's notes, by slot.
func MovesIn(description string) map[string]Move {
	all := map[string]Move{}
	for value := range valuesOf(description, moveKey) {
		if fields := strings.SplitN(value, " ", 3); len(fields) == 3 {
			phase, starts, _ := strings.Cut(fields[1], ":")
			all[fields[0]] = Move{Slot: fields[0], IsDone: phase == "done", Starts: starts, Source: fields[2]}
		}
	}
	return all
}

// WithMove returns a holder's notes without the marker, and with m in place of the line for its slot. Without a source,
// that line is removed.
func WithMove(description string, m Move) string {
	lines := slices.DeleteFunc(strings.Split(SplitDescription(description), "\n"), func(line string) bool {
		return strings.HasPrefix(strings.TrimSpace(line), moveKey+m.Slot+" ")
	})
	if m.Source != "" {
		lines = append(lines, m.String())
	}
	return strings.TrimSpace(strings.Join(lines, "\n"))
}
