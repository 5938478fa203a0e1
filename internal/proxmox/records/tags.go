package records

import (
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// GroupTags are the tags by which PVE knows the groups that a guest belongs to. They are tags and
// not notes because the cluster's list of guests has them, even for a node that is down.
type GroupTags struct {
	// Group is the rolling update group of a guest that should run.
	Group string
	// Checks is a digest of the guest's ready checks, or "" if it has none.
	Checks string
	// NotReady is set from before an update takes the guest down until it is ready again.
	NotReady bool
	// InTurn is set with NotReady for as long as passing its checks does not show that the guest is
	// back: an apply may be about to take it down, or its after_command is due.
	InTurn bool
	// RolledBack is a digest of the source of a reinstall that was rolled back.
	RolledBack string
	// StandsFor is set on the holder of a container that is being reinstalled, to that container's
	// VMID.
	StandsFor int
	// AntiAffinity is the group whose members are placed on different nodes.
	AntiAffinity string
}

// The tags of the fields of [GroupTags]. One that ends in a dot is followed by its value. Package
// engine/placement uses tagAntiAffinity, and package rolling the others.
const (
	tagGroup        = "tf-rolling."
	tagChecks       = "tf-rolling-checks."
	tagNotReady     = "tf-rolling-not-ready"
	tagInTurn       = "tf-rolling-in-turn"
	tagRolledBack   = "tf-rolling-rolled-back."
	tagStandsFor    = "tf-rolling-for."
	tagAntiAffinity = "tf-anti-affinity."
)

// GroupPattern matches the name of a group. PVE may fold the case of a tag.
var GroupPattern = lazyregexp.New(`^[a-z0-9][a-z0-9_.-]{0,62}$`)

// SplitTags separates a guest's group tags from the user's. Without group tags, it returns the
// value unchanged.
func SplitTags(value string) (user string, groups GroupTags) {
	if !strings.Contains(value, "tf-") {
		return value, groups
	}
	all := codec.SplitList(value)
	count := len(all)
	all = slices.DeleteFunc(all, groups.take)
	if len(all) == count {
		return value, groups
	}
	return strings.Join(all, ";"), groups
}

// IsGroupTag reports whether the provider reserves a tag.
func IsGroupTag(tag string) bool { return new(GroupTags).take(strings.ToLower(tag)) }

// take reads a tag, and reports whether it is a group tag.
func (t *GroupTags) take(tag string) bool {
	switch tag {
	case tagNotReady:
		t.NotReady = true
		return true
	case tagInTurn:
		t.InTurn = true
		return true
	}
	for prefix, field := range map[string]*string{tagGroup: &t.Group, tagChecks: &t.Checks, tagRolledBack: &t.RolledBack, tagAntiAffinity: &t.AntiAffinity} {
		if value, found := strings.CutPrefix(tag, prefix); found {
			*field = value
			return true
		}
	}
	id, found := strings.CutPrefix(tag, tagStandsFor)
	if found {
		t.StandsFor, _ = strconv.Atoi(id)
	}
	return found
}

// Join returns the value of a guest's tags: the user's, and these.
func (t GroupTags) Join(user string) string {
	all := codec.SplitList(user)
	for _, each := range [][2]string{{tagAntiAffinity, t.AntiAffinity}, {tagGroup, t.Group}, {tagChecks, t.Checks}, {tagRolledBack, t.RolledBack}} {
		if each[1] != "" {
			all = append(all, each[0]+each[1])
		}
	}
	if t.NotReady {
		all = append(all, tagNotReady)
	}
	if t.InTurn {
		all = append(all, tagInTurn)
	}
	if t.StandsFor != 0 {
		all = append(all, tagStandsFor+strconv.Itoa(t.StandsFor))
	}
	return strings.Join(all, ";")
}
