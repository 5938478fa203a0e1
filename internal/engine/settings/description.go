package settings

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// NoDefault is the value of [Setting.Default] that omits the sentence "Defaults to …" from the setting's description.
const NoDefault = "-"

// Description returns the setting's documentation, with its allowed values and its default.
func (s *Setting) Description() string { return s.Doc + s.allowedValuesNote() + s.defaultNote() }

// allowedValuesNote returns a sentence with the allowed values, unless Doc names them all.
func (s *Setting) allowedValuesNote() string {
	var words []string
	var opening string
	switch form := s.Form.(type) {
	case Text:
		words, opening = form.Words, " One of `"
	case TextSet:
		words, opening = form.Words, " Any of `"
	}
	isMissing := func(word string) bool { return !strings.Contains(s.Doc, "`"+word+"`") }
	if !slices.ContainsFunc(words, isMissing) {
		return ""
	}
	return opening + strings.Join(words, "`, `") + "`."
}

// defaultNote returns a sentence with the default, unless Doc already says "defaults to".
func (s *Setting) defaultNote() string {
	value := s.Default
	if value == "" && IsKnown(s.Absent) {
		value = literal(s.Absent)
	}
	hasDefault := value != "" && value != NoDefault
	isOptional := s.Source != Required && s.Source != Reported
	if !hasDefault || !isOptional || strings.Contains(strings.ToLower(s.Doc), "defaults to") {
		return ""
	}
	return " Defaults to " + value + "."
}

var sentenceEnd = lazyregexp.New("\\.(\\s*\n| +[A-Z`*])")

// SplitDescription returns a description's first sentence, and the rest.
func SplitDescription(description string) (opening, rest string) {
	end := sentenceEnd.FindStringIndex(description)
	if end == nil {
		return strings.TrimSpace(description), ""
	}
	return description[:end[0]+1], strings.TrimSpace(description[end[0]+1:])
}

// Literal formats a known value as it is written in a configuration, except that a string has no quotes.
func Literal(value attr.Value) string {
	text := value.String()
	switch v := value.(type) {
	case types.String:
		text = v.ValueString()
	case types.Float64:
		text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
	case types.Set, types.List:
		text = strings.ReplaceAll(text, `","`, `", "`)
	}
	return text
}

// literal formats a value as Markdown code. It returns "" for an empty string or collection.
func literal(value attr.Value) string {
	text := Literal(value)
	if text == "" || text == "[]" {
		return ""
	}
	return "`" + text + "`"
}

// WriteOnlyNote returns the last sentence of a write-only attribute's description. trigger is the attribute that the
// user has to change for a new value to take effect, or "" if there is no such attribute.
func WriteOnlyNote(trigger string) string {
	const note = " Changing only this value causes no diff"
	if trigger == "" {
		return note + "."
	}
	return note + ": change `" + trigger + "` too."
}

// writeOnlyNote returns the [WriteOnlyNote] of one of the group's settings, or "" if it is not write-only.
func (g *Group) writeOnlyNote(s *Setting) string {
	if s.Source != Secret {
		return ""
	}
	for i := range g.Settings {
		if name := g.Settings[i].Name; name == s.Name+"_version" {
			return WriteOnlyNote(name)
		}
	}
	return WriteOnlyNote("")
}
