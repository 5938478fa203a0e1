package pvelab

import (
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/apischema"
)

// defaultMACPrefix is Proxmox's own prefix. PVE never stores it.
const defaultMACPrefix = "BC:24:11"

// textOptions are returned as they were sent, regardless of their type. Other numbers are returned
// as strings too.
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
			if name != "console" && name != "tag-style" && name != "token-policy" {
				delete(out, name)
			}
		}
	}
	out["allowed-tags"] = c.allowedTags()
	return out, nil
}

// showOption formats an option for a response: a property string as an object, tags as a list.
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

// asObject expands a property string into an object, as PVE does. Booleans become numbers, and
// numbers stay strings.
func (l *Lab) asObject(p *apischema.Property, value string) map[string]any {
	keys := p.Format.Properties()
	pairs, _ := apischema.ParsePropertyString(keys, value, "", l.release.dialect()) // Already validated.
	out := map[string]any{}
	for name, value := range pairs {
		out[name] = value
		if key := keys[name]; key != nil && key.Type == "boolean" {
			out[name] = asType(key, value)
		}
	}
	return out
}

// allowedTags returns the tags that the caller may assign, as far as they can be enumerated: the
// user allow list, the tags of visible guests and, for a caller who may change the cluster options,
// the registered tags.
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

// tagAccess returns the user-tag-access option, which controls the tags that users may assign.
func (l *Lab) tagAccess() map[string]string {
	access := map[string]string{}
	for pair := range strings.SplitSeq(l.clusterState.options["user-tag-access"], ",") {
		name, value, _ := strings.Cut(pair, "=")
		access[name] = value
	}
	return access
}

func optionsUpdate(c *call) (any, error) {
	next := section{}
	maps.Copy(next, c.lab.clusterState.options)
	c.applyParams(next)
	limits := parsePairs(next["next-id"])
	lower, upper := limitOrDefault(limits, "lower", minNextID), limitOrDefault(limits, "upper", maxNextID)
	if lower >= upper && c.lab.has(nonEmptyNextID) {
		return nil, fail("next-id: upper boundary (%d) must be greater than lower boundary (%d)", upper, lower)
	}
	if lower > upper {
		return nil, fail("lower (%d) <= upper (%d) boundary rule broken", lower, upper)
	}
	next.convertLegacyOptions()
	description := next["description"] // Unlike the other options, it is percent-encoded.
	delete(next, "description")
	rawTexts.roundTrip(next, []map[string]string{next})
	if description != "" && description != "0" {
		next["description"] = description
	}
	c.lab.clusterState.options = next
	return nullResponse(c)
}

// convertLegacyOptions converts legacy options to their replacements and drops those that have no effect.
func (s section) convertLegacyOptions() {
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
