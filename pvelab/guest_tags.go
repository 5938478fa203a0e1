package pvelab

import (
	"fmt"
	"slices"
	"strings"
)

// checkTags checks the privileges for changing a guest's tags. It requires VM.Config.Options on the
// guest itself; the pool that the guest is being created in does not count. Tags that are
// registered or not allowed for users also require Sys.Modify on /.
func (c *call) checkTags(vmid int, old, tags string) error {
	if err := c.requireVM(vmid, "", "VM.Config.Options"); err != nil || c.can("/", "Sys.Modify") {
		return err
	}
	before, after := splitList(old), splitList(tags)
	for _, tag := range append(slices.Clone(before), after...) {
		if slices.Contains(before, tag) != slices.Contains(after, tag) && !c.mayTag(tag) {
			return deniedText(fmt.Sprintf("/, Sys.Modify for modifying tag '%s'", tag))
		}
	}
	return nil
}

// mayTag reports whether a caller without Sys.Modify may add or remove a tag.
func (c *call) mayTag(tag string) bool {
	access := c.lab.tagAccess()
	if slices.Contains(splitList(c.lab.clusterState.options["registered-tags"]), tag) {
		return false
	}
	listed := slices.Contains(splitList(access["user-allow-list"]), tag)
	switch access["user-allow"] {
	case "none":
		return false
	case "list":
		return listed
	case "existing":
		return listed || c.seesTag(tag)
	}
	return true
}

// seesTag reports whether a guest that the caller may read has a tag.
func (c *call) seesTag(tag string) bool {
	for vmid, g := range c.lab.guests {
		if c.can(guestPath(vmid), "VM.Audit") && slices.Contains(splitList(g.conf["tags"]), tag) {
			return true
		}
	}
	return false
}

// uniqueTags deduplicates a list of tags according to the cluster's tag-style: they are lowercased
// unless case-sensitive is set, and sorted unless ordering is "config".
func (l *Lab) uniqueTags(value string) string {
	style := parsePairs(l.clusterState.options["tag-style"])
	var tags []string
	for _, tag := range splitList(value) {
		if style["case-sensitive"] != "1" {
			tag = strings.ToLower(tag)
		}
		if !slices.Contains(tags, tag) {
			tags = append(tags, tag)
		}
	}
	if style["ordering"] != "config" {
		slices.Sort(tags)
	}
	return strings.Join(tags, ";")
}
