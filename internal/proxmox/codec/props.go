package codec

import (
	"fmt"
	"slices"
	"strings"
)

// Prop is one "key=value" of a property string.
type Prop struct {
	// Key is empty for a value written without a key. Such a value belongs to the format's default
	// key.
	Key, Value string
}

func (p Prop) String() string {
	if p.Key == "" {
		return p.Value
	}
	return p.Key + "=" + p.Value
}

// PropError reports a value that contains a separator, after which PVE would read another key.
type PropError struct{ Value string }

func (e *PropError) Error() string {
	return fmt.Sprintf("%.200q contains a separator or a control character, after which Proxmox VE would read another setting", e.Value)
}

// check rejects a property that would inject another one. A value without a key must not contain an
// equals sign, or it would be read as a key.
func (p Prop) check() error {
	bare := p.Key == "" && strings.Contains(p.Value, "=")
	hasSeparator := strings.ContainsAny(p.Key, ",=") || strings.Contains(p.Value, ",")
	if bare || hasSeparator || strings.ContainsFunc(p.String(), isControl) {
		return &PropError{Value: p.Value}
	}
	return nil
}

// isControl reports whether r is an ASCII control character. To PVE, the Latin-1 control characters
// are UTF-8 bytes; see [ToBytes].
func isControl(r rune) bool { return r < ' ' || r == 0x7f }

// Props is a parsed property string. It keeps the order and unknown keys, so that a rewrite loses
// no setting.
type Props struct{ list []Prop }

// ParseProps parses a property string by PVE's rules: parts are separated by commas, blank parts
// are skipped, keys are unique, at most one value has no key, and values are not empty.
func ParseProps(s string) (Props, error) {
	var p Props
	for part := range strings.SplitSeq(s, ",") {
		if strings.TrimSpace(part) == "" {
			continue
		}
		key, value, hasKey := strings.Cut(part, "=")
		if !hasKey {
			key, value = "", part
		} else if key == "" || value == "" {
			return Props{}, fmt.Errorf("the property %q lacks its key or its value", part)
		}
		if p.index(key) >= 0 {
			return Props{}, fmt.Errorf("the property string %q has the key %q twice", s, key)
		}
		p.list = append(p.list, Prop{Key: key, Value: value})
	}
	return p, nil
}

func (p *Props) index(key string) int {
	return slices.IndexFunc(p.list, func(prop Prop) bool { return prop.Key == key })
}

// Get returns the value of a key. The key "" selects the value written without a key.
func (p *Props) Get(key string) (string, bool) {
	i := p.index(key)
	if i < 0 {
		return "", false
	}
	return p.list[i].Value, true
}

// Set changes a key's value in place, or appends it; a value without a key goes first. It returns a
// [*PropError] for a value that would inject another key.
func (p *Props) Set(key, value string) error {
	prop := Prop{Key: key, Value: value}
	if err := prop.check(); err != nil {
		return err
	}
	switch i := p.index(key); {
	case i >= 0:
		p.list[i] = prop
	case key == "":
		p.list = slices.Insert(p.list, 0, prop)
	default:
		p.list = append(p.list, prop)
	}
	return nil
}

// Delete removes a key.
func (p *Props) Delete(key string) {
	p.list = slices.DeleteFunc(p.list, func(prop Prop) bool { return prop.Key == key })
}

// defaultValue returns the value of a default key, which may be written without its name, or "" if it is
// not set.
func (p *Props) defaultValue(key string) string {
	value, ok := p.Get(key)
	if !ok {
		value, _ = p.Get("")
	}
	return value
}

// text returns a key's value, or nil if it is not set.
func (p *Props) text(key string) *string {
	value, ok := p.Get(key)
	if !ok {
		return nil
	}
	return &value
}

func (p *Props) boolean(key string) (*bool, error) {
	value, ok := p.Get(key)
	if !ok {
		return nil, nil
	}
	truth, ok := ParseBool(value)
	if !ok {
		return nil, fmt.Errorf("%s is %q, which is not a boolean", key, value)
	}
	return &truth, nil
}

func (p *Props) size() (*Size, error) {
	value, ok := p.Get("size")
	if !ok {
		return nil, nil
	}
	size, err := ParseSize(value)
	if err != nil {
		return nil, err
	}
	return &size, nil
}

// All returns the properties in order.
func (p *Props) All() []Prop { return slices.Clone(p.list) }

// Text formats the property string.
func (p *Props) Text() string {
	parts := make([]string, len(p.list))
	for i, prop := range p.list {
		parts[i] = prop.String()
	}
	return strings.Join(parts, ",")
}
