package settings

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// Format checks one of PVE's rules for a text as it is sent. It returns the problem as the end of a
// sentence about the attribute, or "". Unlike a validator, it is not applied to a blank text, which
// sets nothing, or to one that is already in the state.
type Format func(sent string) (problem string)

// Matching accepts texts that match the whole pattern; want describes them.
func Matching(pattern, want string) Format {
	whole := lazyregexp.New(`^(?:` + pattern + `)$`)
	return Accepting(whole.MatchString, want)
}

// Accepting accepts the texts for which accepts returns true; want describes them.
func Accepting(accepts func(string) bool, want string) Format {
	return func(sent string) string {
		if accepts(sent) {
			return ""
		}
		return "must be " + want
	}
}

// AtMost accepts texts up to a length.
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

// calendarPart matches days of the week, a date, a time, or a keyword that stands for all three.
var calendarPart = lazyregexp.New(`^(?i:((mon|tue|wed|thu|fri|sat|sun)[a-z]*(\.\.|,|-)?)+[\d*/:,.~-]*|[\d*/:,.~-]+|utc|` +
	`minutely|hourly|daily|weekly|monthly|yearly|annually|quarterly|semi-?annually)$`)

// CalendarEvent accepts texts that look like a job schedule.
var CalendarEvent = Accepting(func(text string) bool {
	for part := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ' ' }) {
		if !calendarPart.MatchString(part) {
			return false
		}
	}
	return true
}, `a calendar event such as "02:30", "*/15" or "mon..fri 22:00"`)

// TimeZone accepts texts that look like a time zone. The node decides which ones exist.
var TimeZone = Matching(`[A-Z][\w+/-]+`, `a time zone such as "Europe/Berlin" or "UTC"`)
