// Package formats checks values against the named formats of the Proxmox VE API, such as
// pve-storage-id. Its errors carry the texts that PVE responds with.
package formats

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
)

// formats are the checks of single values, and propertyChecks those of a property string
// as a whole, by the format's name.
var (
	formats        = map[string]func(string) error{}
	propertyChecks = map[string]func(map[string]string) error{}
)

// OlderSuffix ends the name of a format as it was in PVE 8, where PVE 9 has changed it.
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

// registerFormat names a check of a parameter's text. The error's text is what
// PVE shows after "invalid format - ".
func registerFormat(name string, check func(value string) error) { formats[name] = check }

// registerPattern names a regular expression; text is PVE's refusal, in which %s
// stands for the value.
func registerPattern(name, expr, text string) {
	re := regexp.MustCompile("^(?:" + expr + ")$")
	registerFormat(name, func(value string) error {
		if re.MatchString(value) {
			return nil
		}
		return refusal(text, value)
	})
}

// refusal is a format's error: PVE's text with the value in its place.
func refusal(text, value string) error {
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

// Known reports whether [Check] knows a format.
func Known(name string) bool {
	base := strings.TrimSuffix(strings.TrimSuffix(name, "-list"), "-opt")
	return formats[name] != nil || formats[base] != nil
}

// Base is a format's name without [OlderSuffix].
func Base(name string) string { return strings.TrimSuffix(name, OlderSuffix) }

// SplitList splits at commas, semicolons, blanks and NULs, and drops what is
// empty, as PVE::Tools::split_list does.
func SplitList(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool {
		return r == ',' || r == ';' || r == 0 || r == ' ' || r == '\t' || r == '\n' || r == '\r'
	})
}

// number is the value of digits that a pattern has matched; 0 for none.
func number(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}
