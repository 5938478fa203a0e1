package settings

import (
	"fmt"
	"strings"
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

// calendarPart matches one part of a job's schedule: days of the week, a date, a time, or a keyword such as "daily".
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

// TimeZone accepts texts that look like a time zone. Only the node knows which time zones exist.
var TimeZone = Matching(`[A-Z][\w+/-]+`, `a time zone such as "Europe/Berlin" or "UTC"`)
