package apischema

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/formats"
)

// Property is PVE's schema for a parameter, an object, or one key of a property string.
type Property struct {
	Type       string               `json:"type"`
	Properties map[string]*Property `json:"properties"`
	Items      *Property            `json:"items"`
	Optional   flag                 `json:"optional"`
	Additional json.RawMessage      `json:"additionalProperties"`
	Format     Format               `json:"format"`
	Pattern    pattern              `json:"pattern"`
	Enum       []scalar             `json:"enum"`
	MaxLength  scalar               `json:"maxLength"`
	MinLength  scalar               `json:"minLength"`
	Maximum    scalar               `json:"maximum"`
	Minimum    scalar               `json:"minimum"`
	Requires   string               `json:"requires"`
	Default    scalar               `json:"default"`
	DefaultKey flag                 `json:"default_key"`
	Alias      string               `json:"alias"`
	KeyAlias   string               `json:"keyAlias"`
	variants
}

// closed reports whether properties that are not in the schema are rejected.
func (p *Property) closed() bool { return string(p.Additional) == "0" }

// scalar is a JSON number or string, kept as its text.
type scalar string

// UnmarshalJSON accepts a number or a string.
func (s *scalar) UnmarshalJSON(raw []byte) error {
	if raw[0] != '"' {
		*s = scalar(raw)
		return nil
	}
	return json.Unmarshal(raw, (*string)(s))
}

// flag is PVE's boolean, 0 or 1, as a number or a string.
type flag bool

// UnmarshalJSON accepts 0, 1 and their quoted forms.
func (f *flag) UnmarshalJSON(raw []byte) error {
	*f = strings.Trim(string(raw), `"`) == "1"
	return nil
}

// Format is a named format or the keys of a property string.
type Format struct {
	Name string
	Keys map[string]*Property
}

// UnmarshalJSON accepts a name or an object of properties.
func (f *Format) UnmarshalJSON(raw []byte) error {
	if raw[0] == '"' {
		return json.Unmarshal(raw, &f.Name)
	}
	return json.Unmarshal(raw, &f.Keys)
}

// pattern is a regular expression in Perl syntax, anchored at both ends. Go has no lookahead, so
// unless is what a negative one at its start rules out.
type pattern struct{ re, unless *regexp.Regexp }

// UnmarshalJSON compiles the pattern.
func (p *pattern) UnmarshalJSON(raw []byte) (err error) {
	var perl string
	if err := json.Unmarshal(raw, &perl); err != nil {
		return err
	}
	expr := fromPerl(perl)
	if m := lookaheadRE.FindStringSubmatch(expr); m != nil {
		flags, ruledOut, rest := m[1], m[2], m[3]
		if p.unless, err = regexp.Compile(flags + "^(?:" + ruledOut + ")"); err != nil {
			return fmt.Errorf("pattern %q: %w", perl, err)
		}
		expr = flags + rest
	}
	if p.re, err = regexp.Compile("^" + expr + "$"); err != nil {
		return fmt.Errorf("pattern %q: %w", perl, err)
	}
	return nil
}

func (p *pattern) matches(value string) bool {
	if p.unless != nil && p.unless.MatchString(value) {
		return false
	}
	return p.re == nil || p.re.MatchString(value)
}

var (
	perlGroupRE = regexp.MustCompile(`\(\?\^([a-z]*):`)
	lookaheadRE = regexp.MustCompile(`^(\(\?s\))?\(\?!(.*)\)([^()]*)$`)
	openRangeRE = regexp.MustCompile(`\{,(\d+)\}`)
	longRangeRE = regexp.MustCompile(`\{0,\d{4,}\}`)
)

// fromPerl translates to Go syntax the modifiers of a stringified qr// and open-ended repetition.
// It drops repetition limits of a thousand or more, which is Go's maximum.
func fromPerl(perl string) string {
	perl = perlGroupRE.ReplaceAllStringFunc(perl, func(m string) string {
		if strings.Contains(m, "i") {
			return "(?i:"
		}
		return "(?:"
	})
	perl = strings.ReplaceAll(perl, `\0`, `\x00`)
	perl = strings.ReplaceAll(perl, `\w\d\s]`, `\pL\w\s]`) // Perl's \w matches all Unicode letters, as a vnet's alias shows.
	perl = strings.ReplaceAll(perl, `[\w (`, `[\pL\w (`)
	perl = strings.TrimSuffix(perl, `(?!\n)`) // Go's $ matches only at the very end.
	perl = openRangeRE.ReplaceAllString(perl, "{0,$1}")
	return longRangeRE.ReplaceAllString(perl, "*")
}

// lookup returns the schema of a key, including indexed keys.
func lookup(props map[string]*Property, key string) *Property {
	if p := props[key]; p != nil {
		return p
	}
	if bus, ok := formats.Slot(key); ok {
		return props[bus+"[n]"]
	}
	return nil
}
