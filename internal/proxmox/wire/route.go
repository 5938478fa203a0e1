package wire

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Route is the path of a call. Only [At] and [Fill] create one, so that text from a user, a state
// or a response cannot redirect a call.
type Route struct {
	// path is escaped. It is empty if a segment was rejected.
	path string
	err  error
}

func (r Route) String() string { return r.path }

// SegmentError reports that a call was not sent because a name in its path is invalid in that
// position, and might have addressed something else.
type SegmentError struct {
	// What describes the expected kind of name, and Text is the given value.
	What, Text string
}

func (e *SegmentError) Error() string {
	return fmt.Sprintf("%.200q is not %s; no request was sent to Proxmox VE", e.Text, e.What)
}

// form is the syntax of one kind of name in PVE.
type form struct {
	what    string
	pattern *regexp.Regexp
}

func formOf(what, pattern string) form {
	return form{what, regexp.MustCompile(`^(` + pattern + `)$`)}
}

const (
	storagePattern = `[A-Za-z][A-Za-z0-9._-]*[A-Za-z0-9]`
	// filePattern matches a directory or file name in a volume ID. It cannot start with a dot.
	filePattern     = `[A-Za-z0-9_][^/%?#\\[:cntrl:]]*`
	firewallPattern = `[A-Za-z][A-Za-z0-9_-]+`
)

var (
	word         = formOf("a valid API path segment", `[a-z][a-z0-9_-]*`)
	guestID      = formOf("a valid VMID", `[1-9][0-9]{2,8}`)
	firewallName = formOf("a valid name for a security group, IP set or alias", firewallPattern)
	rulePosition = formOf("a valid rule position", `[0-9]{1,9}`)
)

// namesAfter maps a fixed path segment to the names that may follow it. All other segments must be
// fixed words.
var namesAfter = map[string][]form{
	"nodes": {formOf("a valid node name", `[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?`)},
	"qemu":  {guestID},
	// In capabilities/qemu, "qemu" is not followed by a VMID.
	"capabilities": {word, word},
	"lxc":          {guestID},
	"storage":      {formOf("a valid storage name", storagePattern)},
	"content":      {formOf("a valid volume ID", storagePattern+`:`+filePattern+`(/`+filePattern+`)*`)},
	"tasks":        {formOf("a valid task ID", codec.UPIDPattern)},
	"resources":    {formOf("a valid HA resource ID", `(vm|ct):[1-9][0-9]{2,8}`)},
	"replication":  {formOf("a valid replication job ID", `[1-9][0-9]{2,8}-[0-9]{1,9}`)},
	"rules":        {rulePosition},
	"groups":       {firewallName, rulePosition},
	"aliases":      {firewallName},
	"ipset": {firewallName, formOf("a valid address, network or alias",
		`[0-9A-Fa-f:]+(\.[0-9]+)*(/[0-9]{1,3})?|((dc|guest)/)?`+firewallPattern)},
}

// At joins the segments of a path, each of which must be valid in its position. Escaping them is
// not enough, because PVE unescapes a path before splitting it and drops empty segments.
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

// objectName is the syntax of an object's name in a path, such as a user, rule or storage. It
// excludes slashes and "..", which could address something else.
var objectName = formOf("a valid object name", `[A-Za-z0-9_]([A-Za-z0-9_@!:+-]|\.[A-Za-z0-9_@!:+-])*`)

// userID accepts every user ID that PVE does. It excludes slashes and requires a realm, so it is
// never empty or only dots. Percent signs are safe, because PVE unescapes a path only once.
var userID = formOf("a valid user ID", `[^\s:/[:cntrl:]]+@[A-Za-z][A-Za-z0-9._-]+`)

// Fill builds a path from a template in PVE's schema, such as "/access/users/{userid}". Each
// placeholder is replaced by a single name.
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

// IsWord reports whether text has the syntax of the API's own identifiers, such as configuration
// keys.
func IsWord(text string) bool { return word.pattern.MatchString(text) }
