package settings

import (
	"fmt"
	"unicode/utf8"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// Format checks one of PVE's rules for a text, in the encoding in which the text is sent. It returns "" for a valid
// text, and otherwise the end of a sentence about the attribute, such as "must be a DNS name". Unlike a validator, a
// format is not applied to a blank text, which sets nothing, or to a text that is already in the state.
type Format func(sent string) (problem string)

// Matching returns a format that accepts the texts that match the whole pattern. want completes the error "must be
// …".
func Matching(pattern, want string) Format {
	whole := lazyregexp.New(`^(?:` + pattern + `)$`)
	return Accepting(whole.MatchString, want)
}

// Accepting returns a format that accepts the texts for which accepts returns true. want completes the error "must be
// …".
func Accepting(accepts func(string) bool, want string) Format {
	return func(sent string) string {
		if accepts(sent) {
			return ""
		}
		return "must be " + want
	}
}

// AtMost returns a format that limits a text to a number of characters.
func AtMost(characters int) Format {
	return func(sent string) string {
		if length := utf8.RuneCountInString(sent); length > characters {
			return fmt.Sprintf("is %d characters long as Proxmox VE stores it, and the limit is %d. Shorten it", length, characters)
		}
		return ""
	}
}

// NoControl rejects control characters, including tabs.
var NoControl = Matching(`\P{Cc}*`, "free of tabs and other control characters")

// TimeZone accepts texts that look like a time zone. Only the node knows which time zones exist.
var TimeZone = Matching(`[A-Z][\w+/-]+`, `a time zone such as "Europe/Berlin" or "UTC"`)
