package pvelab

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// PVE writes most configuration files without an encoding and reads them as bytes, each of which
// becomes one character in a response. Perl writes Latin-1 text byte for byte. A single character
// above U+00FF makes it write the whole file as UTF-8, including the other sections.

// isWide reports whether a text has a character above U+00FF.
func isWide(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxLatin1 })
}

// asBytes returns a string with one character for each byte of text.
func asBytes(text string) string {
	chars := make([]rune, len(text))
	for i := range len(text) {
		chars[i] = rune(text[i])
	}
	return string(chars)
}

// trimBytes trims ASCII whitespace, as Perl does for byte strings.
func trimBytes(text string) string { return strings.Trim(text, " \t\n\r\f\v") }

// percentEncoded returns what PVE reads back of a text that it stores percent-encoded. Spaces are
// not encoded, so leading and trailing ones are lost, and Perl treats "0" as empty.
func percentEncoded(text string) string {
	if text = strings.Trim(text, " "); text == "0" {
		return ""
	}
	return text
}

var percentEscape = regexp.MustCompile(`%[0-9A-Fa-f]{2}`)

// percentDecoded decodes Latin-1 text as percent-encoded UTF-8, as PVE does.
func percentDecoded(text string) string {
	var raw []byte
	for _, r := range text {
		raw = append(raw, byte(r)) //nolint:gosec // The text is within Latin-1.
	}
	raw = percentEscape.ReplaceAllFunc(raw, func(escape []byte) []byte {
		b, _ := strconv.ParseUint(string(escape[1:]), 16, 8)
		return []byte{byte(b)}
	})
	return strings.ToValidUTF8(string(raw), "\uFFFD")
}

// texts returns the values of a parameter, which may be an array.
func (p params) texts(name string) []string {
	if all, ok := p[name].([]string); ok {
		return all
	}
	return []string{p.str(name)}
}

// checkNoLineFeeds rejects values that contain a line break.
func (p params) checkNoLineFeeds() error {
	for name := range p {
		if slices.ContainsFunc(p.texts(name), func(text string) bool { return strings.ContainsAny(text, "\r\n") }) {
			return fail("property contains a line feed")
		}
	}
	return nil
}

// rewritten returns a copy of a section with each text passed through rewrite.
func (p params) rewritten(rewrite func(name, text string) string) params {
	out := maps.Clone(p)
	for name, value := range p {
		switch v := value.(type) {
		case string:
			out[name] = rewrite(name, v)
		case []string:
			all := make([]string, len(v))
			for i := range v {
				all[i] = rewrite(name, v[i])
			}
			out[name] = all
		}
	}
	return out
}

// textStyle is how a file encodes the text in its sections.
type textStyle int

const (
	// rawTexts are written without an encoding.
	rawTexts textStyle = iota
	// encodedComments are percent-encoded; the other texts are raw.
	encodedComments
	// utf8Texts is the style of the files that PVE's Rust libraries write.
	utf8Texts
)

// isRaw reports whether a property is written without an encoding.
func (s textStyle) isRaw(name string) bool {
	return s == rawTexts || s == encodedComments && name != "comment"
}

// encoded returns a property's text as it reads back from a file that Perl wrote as UTF-8.
func (s textStyle) encoded(name, text string) string {
	if s.isRaw(name) {
		return asBytes(text)
	}
	return text
}

// store puts a section into its file, as PVE reads it back.
func (s textStyle) store(file *objectFile, id string, conf params) error {
	if s == utf8Texts {
		file.set(id, conf.rewritten(func(_, text string) string { return strings.TrimSpace(text) }))
		return nil
	}
	if err := conf.checkNoLineFeeds(); err != nil {
		return err
	}
	wide := false
	conf = conf.rewritten(func(name, text string) string {
		wide = wide || s.isRaw(name) && isWide(text)
		return trimBytes(text)
	})
	if conf.has("comment") && percentEncoded(conf.str("comment")) == "" {
		delete(conf, "comment")
	}
	file.set(id, conf)
	if wide {
		for other, held := range file.byID {
			file.byID[other] = held.rewritten(s.encoded)
		}
	}
	return nil
}

// roundTrip is [textStyle.store] for a section that was modified in place. all are the sections of its
// file, including that one. Call [params.checkNoLineFeeds] before modifying it.
func (s textStyle) roundTrip(changed map[string]string, all []map[string]string) {
	wide := false
	for name, text := range changed {
		changed[name], wide = trimBytes(text), wide || s.isRaw(name) && isWide(text)
	}
	if percentEncoded(changed["comment"]) == "" {
		delete(changed, "comment")
	}
	for _, conf := range all {
		for name, text := range conf {
			if wide {
				conf[name] = s.encoded(name, text)
			}
		}
	}
}

// roundTripResource converts an HA resource's text to what PVE reads back.
func (m *haManager) roundTripResource(changed section) {
	var all []map[string]string
	for _, r := range m.resources {
		all = append(all, r.conf)
	}
	rawTexts.roundTrip(changed, all)
}

// roundTripGroup converts an HA group's text to what PVE reads back.
func (m *haManager) roundTripGroup(changed section) {
	var all []map[string]string
	for _, conf := range m.groups {
		all = append(all, conf)
	}
	rawTexts.roundTrip(changed, all)
}

var lineDecodeText = perlLine{"67", "67"}

// decodeRuleComment decodes the comment of an HA rule, which PVE treats as if it had been read from
// its file.
func (c *call) decodeRuleComment() error {
	if err := c.params.checkNoLineFeeds(); err != nil || !c.params.has("comment") {
		return err
	}
	if isWide(c.params.str("comment")) {
		return fail("Wide character%s", c.lab.perlLine("ParseUtils.pm", lineDecodeText))
	}
	c.params["comment"] = percentEncoded(percentDecoded(c.params.str("comment")))
	return nil
}

// encodeUserIDs applies the effect of writing user.cfg as UTF-8 to the IDs in it.
func (l *Lab) encodeUserIDs() {
	users := make(map[string]*user, len(l.access.users))
	for _, u := range l.access.users {
		u.id = asBytes(u.id)
		users[u.id] = u
	}
	l.access.users = users
	for _, g := range l.access.groups {
		members := make(map[string]bool, len(g.users))
		for id := range g.users {
			members[asBytes(id)] = true
		}
		g.users = members
	}
	for i := range l.access.acl {
		l.access.acl[i].id = asBytes(l.access.acl[i].id)
	}
}
