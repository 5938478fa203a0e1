package pvelab

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/apischema"
)

// defaultMACPrefix is that of the makers of PVE; it is never kept.
const defaultMACPrefix = "BC:24:11"

// textOptions are shown as they were sent, whatever their type. Other numbers are
// texts, too.
var textOptions = words("bwlimit location max_workers")

func optionsRead(c *call) (any, error) {
	l := c.lab
	props := l.schema.Methods["PUT /cluster/options"].Parameters.Properties
	out := map[string]any{"mac_prefix": defaultMACPrefix, "description": ""}
	for name, value := range l.clusterState.options {
		out[name] = l.showOption(name, props[name], value)
	}
	if !c.can("/", "Sys.Audit") {
		for name := range out {
			if name != "console" && name != "tag-style" {
				delete(out, name)
			}
		}
	}
	out["allowed-tags"] = c.allowedTags()
	return out, nil
}

// showOption shows a property string as an object, tags as a list.
func (l *Lab) showOption(name string, p *apischema.Property, value string) any {
	switch {
	case name == "description":
		return asNotes(value)
	case name == "registered-tags":
		return sortedTags(value)
	case value == "" || slices.Contains(textOptions, name):
		return value
	case p == nil || p.Format.Keys == nil:
		return asType(p, value)
	}
	shown := l.asObject(p, value)
	if tags, ok := shown["user-allow-list"].(string); ok {
		shown["user-allow-list"] = sortedTags(tags)
	}
	return shown
}

func sortedTags(value string) []string {
	tags := splitList(value)
	slices.Sort(tags)
	return tags
}

// asObject is a property string as the object that PVE makes of it. Booleans become
// numbers in it, numbers stay texts.
func (l *Lab) asObject(p *apischema.Property, value string) map[string]any {
	keys := p.Format.Properties()
	pairs, _ := apischema.ParsePropertyString(keys, value, "", l.release.dialect()) // It was verified.
	out := map[string]any{}
	for name, value := range pairs {
		out[name] = value
		if key := keys[name]; key != nil && key.Type == "boolean" {
			out[name] = asType(key, value)
		}
	}
	return out
}

// allowedTags are the tags that the caller may give, as far as they can be listed:
// those that users may give, those of the guests in sight, and, to who may change the
// cluster's options, those registered.
func (c *call) allowedTags() []string {
	options, access, set := c.lab.clusterState.options, c.lab.tagAccess(), map[string]bool{}
	privileged, allow := c.can("/", "Sys.Modify"), orDefault(access["user-allow"], "free")
	add := func(tags string, allowed bool) {
		for _, tag := range splitList(tags) {
			if allowed {
				set[tag] = true
			}
		}
	}
	add(access["user-allow-list"], allow != "none" || privileged)
	for vmid, g := range c.lab.guests {
		if c.can(guestPath(vmid), "VM.Audit") {
			add(g.conf["tags"], allow == "free" || allow == "existing" || privileged)
		}
	}
	for _, tag := range splitList(options["registered-tags"]) {
		delete(set, tag)
	}
	add(options["registered-tags"], privileged)
	return append([]string{}, sortedKeys(set)...)
}

// tagAccess says which tags users may give.
func (l *Lab) tagAccess() map[string]string {
	access := map[string]string{}
	for _, pair := range strings.Split(l.clusterState.options["user-tag-access"], ",") {
		name, value, _ := strings.Cut(pair, "=")
		access[name] = value
	}
	return access
}

func optionsUpdate(c *call) (any, error) {
	next := section{}
	for name, value := range c.lab.clusterState.options {
		next[name] = value
	}
	c.fill(next)
	limits := parsePairs(next["next-id"])
	if lower, upper := bound(limits, "lower", minNextID), bound(limits, "upper", maxNextID); lower > upper {
		return nil, fail("lower (%d) <= upper (%d) boundary rule broken", lower, upper)
	}
	next.modernise()
	description := next["description"] // It is percent-encoded, unlike the rest.
	delete(next, "description")
	rawTexts.settle(next, []map[string]string{next})
	if description != "" && description != "0" {
		next["description"] = description
	}
	c.lab.clusterState.options = next
	return nothing(c)
}

// modernise writes older options in terms of those that have replaced them, and leaves
// out what says nothing.
func (s section) modernise() {
	if old, given := s["migration_unsecure"]; given && s["migration"] == "" {
		s["migration"] = "type=" + map[string]string{"1": "insecure", "0": "secure"}[old]
		delete(s, "migration_unsecure")
	}
	if s["console"] == "applet" {
		s["console"] = "html5"
	}
	if strings.EqualFold(s["mac_prefix"], defaultMACPrefix) {
		delete(s, "mac_prefix")
	}
	if s["crs"] == "" {
		delete(s, "crs")
	}
}
