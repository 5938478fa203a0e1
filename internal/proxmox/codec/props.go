package codec

import (
	"fmt"
	"slices"
	"strings"
)

// Prop is one "key=value" of a property string.
type Prop struct {
	// Key is empty for a value that was written without its key: that of the
	// default key, which only the format knows.
	Key, Value string
}

func (p Prop) String() string {
	if p.Key == "" {
		return p.Value
	}
	return p.Key + "=" + p.Value
}

// PropError is a value that would not stay in its place: PVE would read what is
// behind a separator in it as another key.
type PropError struct{ Value string }

func (e *PropError) Error() string {
	return fmt.Sprintf("%.200q holds a separator or a control character, behind which Proxmox VE would read another setting", e.Value)
}

// check refuses a value that says more than its own. One without a key becomes a key
// where it holds an equals sign.
func (p Prop) check() error {
	bare := p.Key == "" && strings.Contains(p.Value, "=")
	if bare || strings.ContainsAny(p.Key, ",=") || strings.Contains(p.Value, ",") || strings.ContainsFunc(p.String(), isControl) {
		return &PropError{Value: p.Value}
	}
	return nil
}

// isControl reports whether a character is one of ASCII's control characters. Those of Latin-1
// are bytes of UTF-8 to PVE, see [ToBytes].
func isControl(r rune) bool { return r < ' ' || r == 0x7f }

// Props is a property string as it was written: order and unknown keys are
// kept, so that a rewrite loses no setting.
type Props struct{ list []Prop }

// ParseProps splits a property string by PVE's rules: parts are separated by
// commas, blank parts are skipped, a key occurs once, at most one value stands
// without its key, and a value is not empty.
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

// Get returns the value of a key; that of the key "" is the one written without
// a key.
func (p *Props) Get(key string) (string, bool) {
	i := p.index(key)
	if i < 0 {
		return "", false
	}
	return p.list[i].Value, true
}

// Set changes a key's value in its place, or appends it; a value without a key
// goes first. One that would write another key is a [*PropError].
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

// bare is the value of a key that may be left out before it, "" for none.
func (p *Props) bare(key string) string {
	value, ok := p.Get(key)
	if !ok {
		value, _ = p.Get("")
	}
	return value
}

// text is a key's value, nil where there is none; truth and size read it.
func (p *Props) text(key string) *string {
	value, ok := p.Get(key)
	if !ok {
		return nil
	}
	return &value
}

func (p *Props) truth(key string) (*bool, error) {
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

// All lists the properties in their order.
func (p *Props) All() []Prop { return slices.Clone(p.list) }

// Text is the property string that the properties make.
func (p *Props) Text() string {
	parts := make([]string, len(p.list))
	for i, prop := range p.list {
		parts[i] = prop.String()
	}
	return strings.Join(parts, ",")
}
