package pvelab

import (
	"encoding/base64"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"terraform-provider-proxmox/pvelab/internal/formats"
)

// The limits of PVE's notification library.
const (
	maxEntityName, maxEntityComment = 32, 128
	minRecipient, maxRecipient      = 2, 64
)

// The parts of a webhook's URL.
const (
	hostLabel  = `[A-Za-z0-9]+(-+[A-Za-z0-9]+)*`
	portNumber = `([1-5]?\d{1,4}|6[0-4]\d{3}|65[0-4]\d\d|655[0-2]\d|6553[0-5])`
)

var (
	webhookURL = regexp.MustCompile(`^https?://((` + hostLabel + `\.)*` + hostLabel + `|\[[0-9A-Fa-f:.]+\])(:` + portNumber + `)?(/[^\x00-\x1F\x7F]*)?$`)
	fieldMatch = regexp.MustCompile(`^(exact|regex):[A-Za-z0-9_][A-Za-z0-9._-]*=.*$`)
	severities = words("info notice warning error unknown")
)

// checkNotificationTexts rejects values that cannot be written to notifications.cfg.
func checkNotificationTexts(id string, conf params) error {
	if len(id) > maxEntityName {
		return fail("syntax error in section identifier: value may only be %d characters long", maxEntityName)
	}
	for _, name := range conf.names() {
		for _, text := range conf.texts(name) {
			length := utf8.RuneCountInString(text)
			switch {
			case strings.ContainsFunc(text, unicode.IsControl):
				return fail("detected unexpected control character in section '%s' key '%s'", id, name)
			case name == "comment" && length > maxEntityComment,
				strings.HasPrefix(name, "mailto") && (length < minRecipient || length > maxRecipient),
				name == "url" && !webhookURL.MatchString(text):
				return fail("verify section '%s' failed - parameter '%s' is invalid", id, name)
			}
		}
	}
	return nil
}

// checkPairs rejects webhook headers and secrets whose values are not base64. PVE checks only on
// update, and never checks the body, which fails when a notification is sent.
func checkPairs(given params) error {
	for _, name := range words("header secret") {
		for _, pair := range given.list(name) {
			parts := parsePairs(pair)
			value, has := parts["value"]
			if !has && name == "header" {
				return httpError(http.StatusBadRequest, "header '"+parts["name"]+"' has empty value")
			}
			if decoded, err := base64.StdEncoding.DecodeString(value); err != nil || !utf8.Valid(decoded) {
				return httpError(http.StatusBadRequest, name+" '"+parts["name"]+"' does not have valid base64 encoded data")
			}
		}
	}
	return nil
}

// normalizeDirectives validates a matcher's directives and normalizes them as PVE does, by removing
// spaces around commas.
func normalizeDirectives(conf params) error {
	var refusal error
	maps.Copy(conf, conf.rewritten(func(name, text string) string {
		prefix, list, _ := strings.Cut(text, "=")
		switch {
		case name == "match-severity":
			all := trimmedItems(text)
			if slices.ContainsFunc(all, func(severity string) bool { return !slices.Contains(severities, severity) }) {
				refusal = fail("invalid severity %s", text)
			}
			return strings.Join(all, ",")
		case name == "match-field" && !fieldMatch.MatchString(text):
			refusal = fail("invalid match-field statement: %s", text)
		case name == "match-field" && strings.HasPrefix(text, "exact:"):
			return prefix + "=" + strings.Join(trimmedItems(list), ",")
		case name == "match-field" && checkRustRegex(list) != nil:
			refusal = checkRustRegex(list)
		case name == "match-calendar" && !formats.IsDailyDuration(text):
			refusal = fail("could not parse schedule: %s", text)
		}
		return text
	}))
	return refusal
}

func trimmedItems(list string) []string {
	items := strings.Split(list, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return items
}
