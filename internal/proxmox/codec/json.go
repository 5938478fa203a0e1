// Package codec parses and formats the text encodings of Proxmox VE (PVE): property strings, sizes,
// task and volume IDs, the marker in a description, and PVE's loosely typed JSON. It makes no API
// calls.
package codec

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// PVE is written in Perl, so numbers may arrive as strings and booleans as numbers. These types
// accept all of those forms.

// Int is an integer that PVE sends as a number or as a string. Fractions are truncated; null and
// the empty string are 0.
type Int int64

// Float is a number that PVE sends as a number or as a string.
type Float float64

// Bool is a boolean that PVE sends as 0, 1, "", "0", "1", true or false.
type Bool bool

// Text is a string that PVE may send as a number. Null is the empty string.
type Text string

// Scalar returns a JSON scalar as a string.
func Scalar(data []byte) (string, error) {
	data = bytes.TrimSpace(data)
	switch {
	case len(data) == 0 || bytes.Equal(data, []byte("null")):
		return "", nil
	case data[0] == '"':
		if plain := data[1 : len(data)-1]; !bytes.ContainsRune(plain, '\\') && utf8.Valid(plain) {
			return string(plain), nil
		}
		var s string
		err := json.Unmarshal(data, &s)
		return s, err
	case data[0] == '{' || data[0] == '[':
		return "", fmt.Errorf("expected a single value, got %.40s", data)
	default:
		return string(data), nil
	}
}

// UnmarshalJSON reads a number or a string.
func (i *Int) UnmarshalJSON(data []byte) error {
	var f Float
	s, err := Scalar(data)
	if err != nil {
		return err
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		*i = Int(n)
		return nil
	}
	err = f.UnmarshalJSON(data)
	*i = Int(f)
	return err
}

// UnmarshalJSON reads a number or a string.
func (f *Float) UnmarshalJSON(data []byte) error {
	s, err := Scalar(data)
	if err != nil || s == "" {
		*f = 0
		return err
	}
	n, err := strconv.ParseFloat(s, 64)
	if err != nil {
		return fmt.Errorf("expected a number, got %.40q", s)
	}
	*f = Float(n)
	return nil
}

// UnmarshalJSON reads any of PVE's boolean forms.
func (b *Bool) UnmarshalJSON(data []byte) error {
	s, err := Scalar(data)
	if err != nil {
		return err
	}
	if s == "" {
		*b = false
		return nil
	}
	truth, ok := ParseBool(s)
	if !ok {
		return fmt.Errorf("expected a boolean, got %.40q", s)
	}
	*b = Bool(truth)
	return nil
}

// UnmarshalJSON reads a string or a number.
func (t *Text) UnmarshalJSON(data []byte) error {
	s, err := Scalar(data)
	*t = Text(s)
	return err
}

// ParseBool parses any boolean spelling that PVE accepts in property strings. (As a top-level
// parameter, PVE accepts only 0 and 1.)
func ParseBool(s string) (truth, ok bool) {
	switch strings.ToLower(s) {
	case "1", "on", "yes", "true":
		return true, true
	case "0", "off", "no", "false":
		return false, true
	default:
		return false, false
	}
}

// FormatBool formats a boolean for PVE's parameters and property strings.
func FormatBool(b bool) string {
	if b {
		return "1"
	}
	return "0"
}
