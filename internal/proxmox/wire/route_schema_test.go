package wire

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"regexp/syntax"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// endpoint is a method of PVE's API schema.
type endpoint struct {
	Path       string
	Parameters struct{ Properties map[string]parameter }
}

// parameter is what the schema says about a name in a path.
type parameter struct {
	Type, Pattern string
	Format, Enum  json.RawMessage
}

// endpoints returns the whole API of all supported versions, so it includes every call that the
// client makes or will make.
func endpoints(t *testing.T) (all []endpoint) {
	t.Helper()
	for _, file := range []string{"8.jsonl", "9.jsonl"} {
		for line := range bytes.Lines(checkout.Read(t, "pvelab/internal/apischema/"+file)) {
			var each endpoint
			if err := json.Unmarshal(line, &each); err != nil {
				t.Fatal(err)
			}
			all = append(all, each)
		}
	}
	return all
}

const (
	configIDs  = `[A-Za-z][\w-]+`
	storageIDs = `[A-Za-z][\w.-]*[A-Za-z0-9]`
	realmIDs   = `[A-Za-z][\w.-]+`
	userIDs    = `[^\s:/]+@` + realmIDs
	sdnIDs     = `[A-Za-z][A-Za-z0-9]*[A-Za-z0-9]`
	vmids      = `[1-9]\d{2,8}`
	addresses  = `\d{1,3}(\.\d{1,3}){3}|[[:xdigit:]]{4}::[[:xdigit:]]{1,4}|::ffff:192\.0\.2\.1`
)

// formats has the names that PVE accepts for each format. For a parameter without one, the key is
// its name with the segment before it.
var formats = map[string]string{
	"pve-configid": configIDs, "pve-storage-id": storageIDs, "pve-realm": realmIDs, "pve-userid": userIDs, "pve-vmid": vmids,
	"pve-groupid": `[\w.-]+`, "pve-roleid": `[\w.-]+`,
	"pve-poolid":               `[\w.-]+`, // PVE takes the name of a nested pool only as a parameter.
	"pve-node":                 `[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?`,
	"pve-iface":                `[A-Za-z]\w{1,20}([:.]\d+)?`,
	"pve-ha-resource-or-vm-id": `((vm|ct):)?` + vmids,
	"pve-sdn-zone-id":          sdnIDs, "pve-sdn-vnet-id": sdnIDs, "pve-sdn-dns-id": sdnIDs, "pve-sdn-ipam-id": sdnIDs,
	"pve-sdn-controller-id":  `[A-Za-z][\w-]*[A-Za-z0-9]`,
	"pve-sdn-subnet-id":      sdnIDs + `-(` + addresses + `)-\d{1,3}`,
	"pve-sdn-prefix-list-id": `[A-Za-z0-9][\w-]*[A-Za-z0-9]`, "pve-sdn-route-map-id": `[A-Za-z0-9][\w-]*[A-Za-z0-9]`,
	"IPorCIDRorAlias": `(` + addresses + `)(/\d{1,3})?|(dc/|guest/)?` + configIDs,

	"content/{volume}": storageIDs + `:((iso|snippets|backup|` + vmids + `)/[^\s/]+\.img|vm-100-[^\s/]+|backup/vm/100/2026-01-02T03:04:05Z|import/a\.ova/[\w+=.-]+\.vmdk)`,
	"tasks/{upid}":     `UPID:pve-1:0000CDD9:001F60A5:65F0A5C2:[^\s:/]+:[^\s:/]*:` + userIDs + `(!` + realmIDs + `)?:`,
	"{userid}/{id}":    `[\w-]+`,
	"pool/{name}":      `[^\s:/]+`, "fs/{name}": `[^\s:/]+`,
	"rules/{rule}": configIDs, "custom-cpu-models/{cputype}": configIDs, "vnets/{vnet}": sdnIDs, "zones/{zone}": sdnIDs,
}

// patternOf returns the pattern of the names that may follow a segment, or "" if it is unknown.
func patternOf(p parameter, before, placeholder string) string {
	var format string
	var choices []string
	_, _ = json.Unmarshal(p.Format, &format), json.Unmarshal(p.Enum, &choices) // Either may be missing.
	switch {
	case p.Pattern == `\S+`:
		return `[^\s/]+`
	case p.Pattern != "":
		return strings.ReplaceAll(p.Pattern, "(?^:", "(?:")
	case format != "":
		return formats[format]
	case choices != nil:
		return strings.Join(choices, "|")
	case p.Type == "integer":
		return `\d+`
	}
	return formats[before+"/"+placeholder]
}

// widest returns names that match a pattern. Each position has in turn each character of Latin-1
// that it allows, in the shortest and in a longer form.
func widest(t *testing.T, pattern string) (names []string) {
	t.Helper()
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		t.Fatal(err)
	}
	for n := range 256 {
		names = append(names, spell(tree, n, false), spell(tree, n, true))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// spell returns a match that takes the nth choice wherever there is one.
func spell(re *syntax.Regexp, n int, long bool) string {
	count := map[syntax.Op]int{syntax.OpPlus: 1, syntax.OpRepeat: re.Min, syntax.OpCapture: 1, syntax.OpConcat: 1}[re.Op]
	if long {
		count = max(count, map[syntax.Op]int{syntax.OpPlus: 3, syntax.OpStar: 3, syntax.OpQuest: 1, syntax.OpRepeat: re.Max}[re.Op])
	}
	if re.Op == syntax.OpLiteral {
		return string(re.Rune)
	}
	if re.Op == syntax.OpAlternate {
		return spell(re.Sub[n%len(re.Sub)], n, long)
	}
	if re.Op == syntax.OpCharClass {
		var allowed []rune
		for bounds := range slices.Chunk(re.Rune, 2) {
			for r := max(bounds[0], 1); r <= min(bounds[1], 0xff); r++ {
				if r != '\v' { // It is whitespace in Perl, but not in Go.
					allowed = append(allowed, r)
				}
			}
		}
		return string(allowed[n%len(allowed)])
	}
	var text string
	for _, part := range re.Sub {
		text += spell(part, n, long)
	}
	return strings.Repeat(text, count)
}

func isPlaceholder(segment string) bool { return strings.HasPrefix(segment, "{") }

// arrives returns the segments that PVE reads from a request. If the last parameter takes the rest
// of the path, there are at most count.
func arrives(t *testing.T, path Route, count int, takesRest bool) []string {
	t.Helper()
	req, err := new(Client).request(t.Context(), "pve1:8006", http.MethodGet, path, nil)
	if err != nil {
		return []string{err.Error()}
	}
	segments := strings.FieldsFunc(codec.Latin1Chars(apiPath(req)), func(r rune) bool { return r == '/' })
	if takesRest && len(segments) > count {
		return append(segments[:count-1], strings.Join(segments[count-1:], "/"))
	}
	return segments
}

// eachParameter calls test once for each parameter in a path and each of its formats. with returns
// the path's segments with a name in that place, and its route.
func eachParameter(t *testing.T, test func(place, pattern string, takesRest bool, with func(name string) ([]string, Route))) {
	t.Helper()
	seen := map[string]bool{}
	for _, e := range endpoints(t) {
		template := strings.Split(e.Path[1:], "/")
		for i, segment := range template {
			if !isPlaceholder(segment) {
				continue
			}
			key := strings.Trim(segment, "{}")
			place, pattern := "/"+strings.Join(template[:i+1], "/"), patternOf(e.Parameters.Properties[key], template[i-1], segment)
			if id := place + " " + pattern; !seen[id] {
				seen[id] = true
				test(segment+" of "+e.Path, pattern, key == "volume" || key == "cidr", func(name string) ([]string, Route) {
					segments, names := slices.Clone(template), map[string]string{}
					for j, each := range template {
						if isPlaceholder(each) {
							segments[j] = map[bool]string{true: name, false: "other"}[j == i]
							names[strings.Trim(each, "{}")] = segments[j]
						}
					}
					filled := Fill(e.Path, names)
					if joined := At(segments...); joined.path != filled.path {
						t.Errorf("%q in %s: At gives %s, and Fill %s", name, e.Path, joined, filled)
					}
					return segments, filled
				})
			}
		}
	}
	if len(seen) < 50 {
		t.Errorf("found only %d parameters in the schema", len(seen))
	}
}

func TestEveryNameArrives(t *testing.T) {
	t.Parallel()
	names := map[string][]string{}
	eachParameter(t, func(place, pattern string, takesRest bool, with func(string) ([]string, Route)) {
		if pattern == "" {
			t.Errorf("the names for %s are unknown: add their pattern to formats", place)
			return
		}
		if names[pattern] == nil {
			names[pattern] = widest(t, pattern)
		}
		for _, name := range names[pattern] {
			want, path := with(name)
			if got := arrives(t, path, len(want), takesRest); name != "." && !slices.Equal(got, want) {
				t.Errorf("%q as %s arrives as %q", name, place, got)
				return
			}
		}
	})
}

func TestNoNameChangesTheEndpoint(t *testing.T) {
	t.Parallel()
	eachParameter(t, func(place, _ string, takesRest bool, with func(string) ([]string, Route)) {
		refused := []string{"", " ", ".", "..", "/", "//", "a\n", "\x00", "/a", "a/", "a//b", "a/./b", "a/..", "a:iso/../../../101/firewall"}
		if !takesRest {
			refused = append(refused, "pve1/qemu/101", "a b", "10.0.0.0/8")
		}
		for _, name := range refused {
			_, path := with(name)
			if cause := new(SegmentError); !errors.As(path.err, &cause) || cause.Text != name || path.String() != "" {
				t.Errorf("%q as %s gives %s (%v)", name, place, path, path.err)
			}
		}
		for _, name := range []string{"a%2Fb", "a%252Fb", "%2e%2e", "a?b=1", "a#b", "a;b", `a\b`, "content", "ipset"} {
			if want, path := with(name); path.err == nil && !slices.Equal(arrives(t, path, len(want), takesRest), want) {
				t.Errorf("%q as %s gives %s (%v)", name, place, path, path.err)
			}
		}
	})
}

// TestNoLevelHasNamesAndWords checks what [At] relies on: otherwise a name could select a sibling
// endpoint.
func TestNoLevelHasNamesAndWords(t *testing.T) {
	t.Parallel()
	hasNames := map[string]bool{}
	for _, e := range endpoints(t) {
		parent := ""
		for segment := range strings.SplitSeq(e.Path[1:], "/") {
			if earlier, seen := hasNames[parent]; seen && earlier != isPlaceholder(segment) {
				t.Errorf("%s has both names and fixed words", parent)
			}
			hasNames[parent] = isPlaceholder(segment)
			parent += "/" + segment
		}
	}
}
