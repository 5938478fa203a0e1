package apischema

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ParsePropertyString parses PVE's "key=value,…" according to its nested schema. Errors have PVE's
// text.
func ParsePropertyString(keys map[string]*Property, data, path string, dialect Dialect) (map[string]string, error) {
	ps := &propertyString{keys: keys, values: map[string]any{}, dialect: dialect}
	for part := range strings.SplitSeq(data, ",") {
		if strings.TrimSpace(part) == "" {
			continue
		}
		if err := ps.part(part); err != nil {
			return nil, err
		}
	}
	check := &verification{errors: map[string]string{}, dialect: dialect}
	check.object(path, keys, ps.values, true)
	if len(check.errors) > 0 {
		return nil, formatError(check.errors)
	}
	out := map[string]string{}
	for k, value := range ps.values {
		out[k], _ = value.(string)
	}
	return out, nil
}

// formatError renders an exception with per-field errors as PVE does.
func formatError(fields map[string]string) error {
	var b strings.Builder
	b.WriteString("format error")
	for _, k := range slices.Sorted(maps.Keys(fields)) {
		fmt.Fprintf(&b, "\n%s: %s", k, fields[k])
	}
	return errors.New(b.String())
}

type propertyString struct {
	keys       map[string]*Property
	values     map[string]any
	defaultKey string
	dialect    Dialect
}

func (ps *propertyString) part(part string) error {
	key, value, found := strings.Cut(part, "=")
	if !found {
		return ps.bare(part)
	}
	if key == "" || value == "" || strings.Contains(strings.TrimSuffix(value, "\n"), "\n") {
		return errors.New("missing key in comma-separated list property")
	}
	return ps.pair(key, value)
}

func (ps *propertyString) pair(key, value string) error {
	if ps.values[key] != nil {
		return fmt.Errorf("duplicate key in comma-separated list property: %s", key)
	}
	p := ps.keys[key]
	if p != nil && p.Alias != "" {
		if p.KeyAlias != "" {
			if ps.values[p.KeyAlias] != nil {
				return fmt.Errorf("key alias '%s' is already defined", p.KeyAlias)
			}
			ps.values[p.KeyAlias] = key
		}
		key = p.Alias
		p = ps.keys[key]
		if ps.values[key] != nil {
			return fmt.Errorf("key '%s' is already defined (via alias)", key)
		}
	}
	ps.values[key] = lenient(p, value)
	return nil
}

// bare assigns a value without a key to the schema's default key.
func (ps *propertyString) bare(value string) error {
	if ps.defaultKey != "" {
		return fmt.Errorf("duplicate key in comma-separated list property: %s", ps.defaultKey)
	}
	for k, p := range ps.keys {
		if bool(p.DefaultKey) {
			ps.defaultKey = k
		}
	}
	if ps.defaultKey == "" {
		return errors.New("value without key, but schema does not define a default key")
	}
	if ps.values[ps.defaultKey] != nil {
		return fmt.Errorf("duplicate key in comma-separated list property: %s", ps.defaultKey)
	}
	if ps.dialect.BareBooleans {
		value = lenient(ps.keys[ps.defaultKey], value)
	}
	ps.values[ps.defaultKey] = value
	return nil
}

// lenient normalizes the words that property strings accept as booleans. Plain parameters accept
// only 0 and 1.
func lenient(p *Property, value string) string {
	if p == nil || p.Type != "boolean" {
		return value
	}
	switch strings.ToLower(value) {
	case "1", "on", "yes", "true":
		return "1"
	case "0", "off", "no", "false":
		return "0"
	}
	return value
}
