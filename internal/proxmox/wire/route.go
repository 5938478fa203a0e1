package wire

import (
	"fmt"
	"net/url"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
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

// SegmentError reports that a call was not sent because a name in its path is invalid, or might have
// addressed something else.
type SegmentError struct {
	// What describes the expected kind of name, and Text is the given value.
	What, Text string
}

func (e *SegmentError) Error() string {
	return fmt.Sprintf("%.200q is not %s; no request was sent to Proxmox VE", e.Text, e.What)
}

// takesRest matches the paths below which PVE reads all that follows as one name, slashes included:
// a storage's volumes, and an IP set's members.
var takesRest = lazyregexp.New(`^(/nodes/[^/]+/storage/[^/]+/content|(/cluster|/nodes/[^/]+/(qemu|lxc)/[^/]+)/firewall/ipset/[^/]+)$`)

// At joins the segments of a path, and rejects what would not arrive as one segment. That is enough
// to keep a call at its endpoint, because no level of the API has both names and fixed words.
// Escaping alone is not: PVE unescapes a path, once, before it splits it.
func At(segments ...string) Route {
	var path strings.Builder
	for i, segment := range segments {
		if what := misspelled(segments[:i], segment); what != "" {
			return Route{err: &SegmentError{What: what, Text: segment}}
		}
		isLast := i == len(segments)-1
		isValidRest := func() bool { return isLast && takesRest.MatchString(path.String()) && isRest(segment) }
		if !isSegment(segment) && !isValidRest() {
			return Route{err: &SegmentError{What: "a valid name in the API path " + path.String() + "/", Text: segment}}
		}
		if bytes, ok := codec.Latin1Bytes(segment); ok {
			segment = bytes // PVE does not decode a path as UTF-8.
		}
		path.WriteString("/" + url.PathEscape(segment))
	}
	return Route{path: path.String()}
}

var (
	nodeName    = lazyregexp.New(`^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?$`)
	storageName = lazyregexp.New(`^[A-Za-z][A-Za-z0-9._-]*[A-Za-z0-9]$`)
)

// misspelled describes the expected name if that of a node or its storage is invalid, which PVE would
// report as a missing privilege. All other formats are left to PVE.
func misspelled(parent []string, name string) string {
	switch {
	case len(parent) == 0 || parent[0] != "nodes":
	case len(parent) == 1 && !nodeName.MatchString(name):
		return "a valid node name"
	case len(parent) == 3 && parent[len(parent)-1] == "storage" && !storageName.MatchString(name):
		return "a valid storage name"
	}
	return ""
}

// isSegment reports whether text arrives as one segment. PVE drops an empty segment and a final
// line break, and finds no name with other whitespace. A reverse proxy resolves "." and "..".
func isSegment(text string) bool {
	isDotSegment := text == "." || text == ".."
	return text != "" && !isDotSegment && !strings.ContainsAny(text, "/ \t\n\v\f\r\x00")
}

// isRest reports whether text arrives unchanged as the rest of a path. The name of a file may have
// spaces.
func isRest(text string) bool {
	for part := range strings.SplitSeq(text, "/") {
		if !isSegment(strings.ReplaceAll(part, " ", "")) {
			return false
		}
	}
	return true
}

// Fill is [At] for a template in PVE's schema, such as "/access/users/{userid}".
func Fill(template string, names map[string]string) Route {
	segments := strings.Split(strings.TrimPrefix(template, "/"), "/")
	for i, segment := range segments {
		if key, open := strings.CutPrefix(segment, "{"); open {
			segments[i] = names[strings.TrimSuffix(key, "}")]
		}
	}
	return At(segments...)
}

var word = lazyregexp.New(`^[a-z][a-z0-9_-]*$`)

// IsWord reports whether text has the syntax of the API's own identifiers, such as configuration
// keys.
func IsWord(text string) bool { return word.MatchString(text) }
