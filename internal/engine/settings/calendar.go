package settings

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// The parts of PVE's calendar events and time windows. A unit is one field of a date or a time, such as "8..17/2,22".
const (
	dayPattern  = `(?i:mon(?:day)?|tue(?:sday)?|wed(?:nesday)?|thu(?:rsday)?|fri(?:day)?|sat(?:urday)?|sun(?:day)?)`
	daysPattern = dayPattern + `(?:\.\.` + dayPattern + `)?(?:,` + dayPattern + `(?:\.\.` + dayPattern + `)?)*[ \t]*`
	spanPattern = `\d+(?:\.\.\d+)?(?:/\d+)?`
	unitPattern = `(?:\*(?:/\d+)?|` + spanPattern + `(?:,` + spanPattern + `)*)`
)

// The lowest numbers that PVE rejects in each unit.
const yearLimit, monthLimit, dayLimit, hourLimit, minuteLimit = 2200, 13, 32, 24, 60

var (
	calendarKeyword = lazyregexp.New(`^(?:minutely|hourly|daily|weekly|monthly|quarterly|semi-?annually|yearly|annually)$`)
	leadingDays     = lazyregexp.New(`^` + daysPattern)
	leadingDate     = lazyregexp.New(`^` + unitPattern + `(?:-` + unitPattern + `){1,2}`)
	wholeTime       = lazyregexp.New(`^` + unitPattern + `(?::` + unitPattern + `){0,2}$`)
	wholeWindow     = lazyregexp.New(`^(?:` + daysPattern + `)?(\d+)(?::(\d+))?[ \t]*-[ \t]*(\d+)(?::(\d+))?$`)
)

// MisreadHour is the problem of a schedule that PVE accepts with another meaning.
const MisreadHour = `has an hour above 23, which Proxmox VE reads as a minute, so that the job runs every hour. ` +
	`Write midnight as "00:00", every second day as "*-1/2 00:00", and a minute of each hour as "*:30"`

// CalendarEvent is the format of a job's schedule.
func CalendarEvent(text string) (problem string) {
	const invalid = `must be a calendar event such as "02:30", "*/15", "mon..fri 22:00" or "*-01 03:00". ` +
		`It is no cron expression, a range has two dots and ascends, and a word such as "daily" takes no time`
	event := strings.TrimRight(strings.TrimSuffix(strings.TrimSpace(text), "UTC"), " ")
	if calendarKeyword.MatchString(event) {
		return ""
	}
	rest := strings.TrimPrefix(event, leadingDays.FindString(event))
	date := leadingDate.FindString(rest)
	clock := strings.TrimLeft(rest[len(date):], " \t")
	isDate := date == "" || unitsFit(date, "-", monthLimit, dayLimit) || unitsFit(date, "-", yearLimit, monthLimit, dayLimit)
	switch {
	case event == "", !isDate, clock != "" && !wholeTime.MatchString(clock):
		return invalid
	case clock == "", unitsFit(clock, ":", minuteLimit), unitsFit(clock, ":", hourLimit, minuteLimit), unitsFit(clock, ":", hourLimit, minuteLimit, minuteLimit):
		return ""
	case unitsFit(clock, ":", minuteLimit, minuteLimit):
		return MisreadHour
	}
	return invalid
}

// unitsFit reports whether a date or time has one unit for each limit, whose numbers are below it.
func unitsFit(text, separator string, limits ...int) bool {
	return slices.EqualFunc(strings.Split(text, separator), limits, func(unit string, limit int) bool {
		if step, repeats := strings.CutPrefix(unit, "*/"); repeats {
			every := numberIn(step)
			return every > 0 && every < limit
		}
		return unit == "*" || !slices.ContainsFunc(strings.Split(unit, ","), func(span string) bool { return !spanFits(span, limit) })
	})
}

// spanFits checks a text such as "8", "8..17" or "8..17/2".
func spanFits(span string, limit int) bool {
	bounds, step, _ := strings.Cut(span, "/")
	first, last, _ := strings.Cut(bounds, "..")
	from, to := numberIn(first), numberIn(cmp.Or(last, first))
	return from <= to && max(to, numberIn(step)) < limit
}

// numberIn returns the value of digits: 0 if there are none, and the largest integer if there are too many.
func numberIn(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// TimeWindow is the format of the time in which a notification matcher applies.
func TimeWindow(text string) (problem string) {
	parts := wholeWindow.FindStringSubmatch(text)
	if parts == nil {
		return `must have times such as "8:00-17:00" or "mon..fri 8-17"`
	}
	startHour, startMinute, endHour, endMinute := numberIn(parts[1]), numberIn(parts[2]), numberIn(parts[3]), numberIn(parts[4])
	if max(startHour, endHour) >= hourLimit || max(startMinute, endMinute) >= minuteLimit {
		return "has a time that Proxmox VE rejects: use 0:00 to 23:59"
	}
	switch start, end := startHour*minuteLimit+startMinute, endHour*minuteLimit+endMinute; {
	case start > end:
		return `has a window that ends before it starts. For a night, use two windows such as "22:00-23:59" and "0:00-6:00", with mode = "any" or in an expression's any-of`
	case start == end:
		return `has an empty window, which never matches. For a whole day, write "0:00-23:59"`
	}
	return ""
}
