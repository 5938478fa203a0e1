package formats

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	calendarKeywords = strings.Fields("minutely hourly daily weekly monthly quarterly semiannually semi-annually yearly annually")
	dayNames         = strings.Fields("mon tue wed thu fri sat sun monday tuesday wednesday thursday friday saturday sunday")
	lettersRE        = regexp.MustCompile(`^[A-Za-z]+`)
	digitsRE         = regexp.MustCompile(`^[0-9]+`)
)

// calendarText is the unread rest of a calendar event or a time window. Each method reads one element and reports
// whether it was there. If not, it reads nothing.
type calendarText struct{ rest string }

// attempt takes back what a failed sequence of elements has read.
func (c *calendarText) attempt(sequence func() bool) bool {
	before := c.rest
	if sequence() {
		return true
	}
	c.rest = before
	return false
}

func (c *calendarText) literal(text string) (found bool) {
	c.rest, found = strings.CutPrefix(c.rest, text)
	return found
}

func (c *calendarText) blanks() { c.rest = strings.TrimLeft(c.rest, " \t") }

// list reads elements with commas between them.
func (c *calendarText) list(element func() bool) bool {
	found := c.attempt(element)
	for more := found; more; {
		more = c.attempt(func() bool { return c.literal(",") && element() })
	}
	return found
}

func (c *calendarText) day() bool {
	name := lettersRE.FindString(c.rest)
	return slices.Contains(dayNames, strings.ToLower(name)) && c.literal(name)
}

func (c *calendarText) days() bool {
	return c.list(func() bool {
		if !c.day() {
			return false
		}
		c.attempt(func() bool { return c.literal("..") && c.day() })
		return true
	})
}

// below reads a number that is less than the limit.
func (c *calendarText) below(limit int, value *int) bool {
	digits := digitsRE.FindString(c.rest)
	n, err := strconv.Atoi(digits)
	if err != nil || n >= limit {
		return false
	}
	*value = n
	return c.literal(digits)
}

// values reads one unit of a date or time, such as "*", "*/5" or "1,8..17/2".
func (c *calendarText) values(limit int) bool {
	var from, to, step int
	if c.literal("*") {
		c.attempt(func() bool { return c.literal("/") && c.below(limit, &step) && step > 0 })
		return true
	}
	return c.list(func() bool {
		if !c.below(limit, &from) {
			return false
		}
		isRange := c.attempt(func() bool { return c.literal("..") && c.below(limit, &to) })
		if isRange && from > to {
			return false
		}
		return !c.literal("/") || c.below(limit, &step)
	})
}

func (c *calendarText) date() bool {
	monthAndDay := func() bool { return c.values(13) && c.literal("-") && c.values(32) }
	return c.attempt(func() bool { return c.values(2200) && c.literal("-") && monthAndDay() }) || c.attempt(monthAndDay)
}

// time reads a time of day. A first number that is no hour counts as the minute.
func (c *calendarText) time() bool {
	return c.attempt(func() bool {
		c.attempt(func() bool { return c.values(24) && c.literal(":") })
		if !c.values(60) {
			return false
		}
		c.attempt(func() bool { return c.literal(":") && c.values(60) })
		return true
	})
}

func checkCalendarEvent(value string) error {
	c := &calendarText{strings.TrimRight(strings.TrimSuffix(strings.TrimSpace(value), "UTC"), " ")}
	if slices.Contains(calendarKeywords, c.rest) {
		return nil
	}
	isEmpty := c.rest == ""
	if c.days() {
		c.blanks()
	}
	if c.date() {
		c.blanks()
	}
	if c.time(); isEmpty || c.rest != "" {
		return valueError("invalid calendar event '%s' - unable to parse calendar event\n", value)
	}
	return nil
}

// minuteOfDay reads "8" or "8:30".
func (c *calendarText) minuteOfDay() (minutes int, found bool) {
	var hour, minute int
	found = c.below(24, &hour)
	c.attempt(func() bool { return c.literal(":") && c.below(60, &minute) })
	return hour*60 + minute, found
}

// IsDailyDuration reports whether PVE accepts a text as the time window of a notification matcher.
func IsDailyDuration(text string) bool {
	c := &calendarText{text}
	if c.days() {
		c.blanks()
	}
	start, hasStart := c.minuteOfDay()
	if c.blanks(); !hasStart || !c.literal("-") {
		return false
	}
	c.blanks()
	end, hasEnd := c.minuteOfDay()
	return hasEnd && c.rest == "" && start <= end
}
