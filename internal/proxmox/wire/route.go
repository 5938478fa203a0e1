package wire

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Route is the path of a call. Only [At] makes one, so that no text of a user, of a
// state or of an answer leads a call elsewhere.
type Route struct {
	// path is escaped, and empty where a segment was refused.
	path string
	err  error
}

func (r Route) String() string { return r.path }

// SegmentError is a call that was not made: a name in its path is none that PVE has
// there, and might have led to something else.
type SegmentError struct {
	// What is the kind of name that was wanted, Text what was given for it.
	What, Text string
}

func (e *SegmentError) Error() string {
	return fmt.Sprintf("%.200q is not %s, so that Proxmox VE was not asked", e.Text, e.What)
}

// form is how PVE spells the names of one kind.
type form struct {
	what    string
	pattern *regexp.Regexp
}

func formOf(what, pattern string) form {
	return form{what, regexp.MustCompile(`^(` + pattern + `)$`)}
}

const (
	storagePattern = `[A-Za-z][A-Za-z0-9._-]*[A-Za-z0-9]`
	// filePattern is a folder or a file in a volume's id. None begins with a dot.
	filePattern     = `[A-Za-z0-9_][^/%?#\\[:cntrl:]]*`
	firewallPattern = `[A-Za-z][A-Za-z0-9_-]+`
)

var (
	word         = formOf("a word of the API", `[a-z][a-z0-9_-]*`)
	guestID      = formOf("the id of a guest", `[1-9][0-9]{2,8}`)
	firewallName = formOf("the name of a security group, an IP set or an alias", firewallPattern)
	rulePosition = formOf("the position of a rule", `[0-9]{1,9}`)
)

// namesAfter tells what may follow a word of a path; everything else is a word itself.
var namesAfter = map[string][]form{
	"nodes": {formOf("the name of a node", `[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?`)},
	"qemu":  {guestID},
	// What a node can do with QEMU is no guest's.
	"capabilities": {word, word},
	"lxc":          {guestID},
	"storage":      {formOf("the name of a storage", storagePattern)},
	"content":      {formOf("the id of a volume", storagePattern+`:`+filePattern+`(/`+filePattern+`)*`)},
	"tasks":        {formOf("the id of a task", codec.UPIDPattern)},
	"resources":    {formOf("the id of a guest under HA", `(vm|ct):[1-9][0-9]{2,8}`)},
	"replication":  {formOf("the id of a replication job", `[1-9][0-9]{2,8}-[0-9]{1,9}`)},
	"rules":        {rulePosition},
	"groups":       {firewallName, rulePosition},
	"aliases":      {firewallName},
	"ipset": {firewallName, formOf("an address, a network or an alias",
		`[0-9A-Fa-f:]+(\.[0-9]+)*(/[0-9]{1,3})?|((dc|guest)/)?`+firewallPattern)},
}

// At joins the segments of a path, each of which has to be what PVE has in its place.
// To escape them is not enough: PVE unescapes a path before it splits it, and leaves
// out empty segments.
func At(segments ...string) Route {
	var path strings.Builder
	var expected []form
	for _, segment := range segments {
		wanted := word
		if len(expected) > 0 {
			wanted, expected = expected[0], expected[1:]
		} else {
			expected = namesAfter[segment]
		}
		if !wanted.pattern.MatchString(segment) {
			return Route{err: &SegmentError{What: wanted.what, Text: segment}}
		}
		path.WriteString("/" + url.PathEscape(segment))
	}
	return Route{path: path.String()}
}

// objectName is what names an object in a path: a user, a rule, a storage. Neither a slash
// nor two dots lead anywhere else.
var objectName = formOf("the name of an object", `[A-Za-z0-9_]([A-Za-z0-9_@!:+-]|\.[A-Za-z0-9_@!:+-])*`)

// userID is whatever PVE takes as a user: without a slash, and with a realm, so that it is
// neither empty nor dots alone. Percent signs are safe, since PVE unescapes a path once.
var userID = formOf("the id of a user", `[^\s:/[:cntrl:]]+@[A-Za-z][A-Za-z0-9._-]+`)

// Fill is the path that a template of PVE's schema makes, such as "/access/users/{userid}",
// whose placeholders stand for single names.
func Fill(template string, names map[string]string) Route {
	var path strings.Builder
	for segment := range strings.SplitSeq(strings.TrimPrefix(template, "/"), "/") {
		wanted := word
		if key, open := strings.CutPrefix(segment, "{"); open {
			segment, wanted = names[strings.TrimSuffix(key, "}")], objectName
			if key == "userid}" {
				wanted = userID
			}
		}
		if !wanted.pattern.MatchString(segment) {
			return Route{err: &SegmentError{What: wanted.what, Text: segment}}
		}
		if bytes, ok := codec.Latin1Bytes(segment); ok {
			segment = bytes // PVE does not decode a path as UTF-8.
		}
		path.WriteString("/" + url.PathEscape(segment))
	}
	return Route{path: path.String()}
}

// IsWord reports whether a text is spelled as the API's own words are, such as the keys of
// a configuration.
func IsWord(text string) bool { return word.pattern.MatchString(text) }
