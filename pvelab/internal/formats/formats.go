// Package formats checks values against the named formats of the Proxmox VE API, such as
// pve-storage-id. Its errors carry the texts that PVE responds with.
package formats

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
)

// formats holds the checks of single values, and propertyChecks those of whole property strings, by
// format name.
var (
	formats        = map[string]func(string) error{}
	propertyChecks = map[string]func(map[string]string) error{}
)

// OlderSuffix marks the earlier variant of a format that a version of PVE has changed.
const OlderSuffix = "@older"

func init() {
	registerCommonFormats()
	registerAddressFormats()
	registerAccessFormats()
	registerStorageFormats()
	registerQemuFormats()
	registerFirewallFormats()
	registerSDNFormats()
}

// registerFormat registers a check for a parameter's value. The error text is what PVE shows after
// "invalid format - ".
func registerFormat(name string, check func(value string) error) { formats[name] = check }

// registerPattern registers a regular expression. text is PVE's error message, with %s for the
// value.
func registerPattern(name, expr, text string) {
	re := regexp.MustCompile("^(?:" + expr + ")$")
	registerFormat(name, func(value string) error {
		if re.MatchString(value) {
			return nil
		}
		return valueError(text, value)
	})
}

// valueError returns PVE's error message with the value substituted.
func valueError(text, value string) error {
	return errors.New(strings.ReplaceAll(text, "%s", value))
}

// Check checks a value against a format, whose name may end in -list or -opt. A format
// that is not [Known] accepts every value.
func Check(name, value string) error {
	if check := formats[name]; check != nil {
		return check(value)
	}
	if base, ok := strings.CutSuffix(name, "-list"); ok && formats[base] != nil {
		for _, v := range SplitList(value) {
			if err := formats[base](v); err != nil {
				return err
			}
		}
	}
	if base, ok := strings.CutSuffix(name, "-opt"); ok && formats[base] != nil && value != "" && value != "0" {
		return formats[base](value)
	}
	return nil
}

// CheckProperties checks the keys of a parsed property string against each other.
func CheckProperties(name string, values map[string]string) error {
	if check := propertyChecks[name]; check != nil {
		return check(values)
	}
	return nil
}

// Known reports whether [Check] supports a format.
func Known(name string) bool {
	base := strings.TrimSuffix(strings.TrimSuffix(name, "-list"), "-opt")
	return formats[name] != nil || formats[base] != nil
}

// Base returns a format's name without [OlderSuffix].
func Base(name string) string { return strings.TrimSuffix(name, OlderSuffix) }

// SplitList splits at commas, semicolons, whitespace and NULs, and drops empty elements, like
// PVE::Tools::split_list.
func SplitList(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool {
		return r == ',' || r == ';' || r == 0 || r == ' ' || r == '\t' || r == '\n' || r == '\r'
	})
}

// number parses digits that a pattern has matched. It returns 0 for an empty string.
func number(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}
