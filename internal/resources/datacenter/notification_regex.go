package datacenter

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// PVE's regular expressions are those of Rust. Go's parser rejects some of them, and accepts some that PVE does not.
var (
	regexEscape = lazyregexp.New(`^\\(?:[xuUpP]\{[^}]+\}|b\{[a-z][a-z-]*\}|x[[:xdigit:]]{2}|[uU][[:xdigit:]]{4}|[pP][A-Za-z]|[aftnrvdDsSwWAzbB]|[ [:punct:]])`)
	regexGroup  = lazyregexp.New(`^\((?:\?(?:P?<[^=!>][^>]*>|[imsRUux-]*[:)]))?`)
	regexCount  = lazyregexp.New(`^\{\s*\d+\s*(?:,\s*\d*\s*)?\}`)
	regexClass  = lazyregexp.New(`^\[\^?\]?`)
	// regexComments matches the flag that lets an expression have comments.
	regexComments = lazyregexp.New(`\(\?[imsRUu]*x`)
)

// regexProblem returns the end of a sentence about a regular expression that PVE is certain to reject, or "".
func regexProblem(pattern string) string {
	if regexComments.MatchString(pattern) {
		return ""
	}
	scan := regexScan{}
	for rest := pattern; rest != "" && scan.problem == ""; {
		rest = rest[len(scan.next(rest)):]
	}
	switch {
	case scan.problem != "":
	case scan.classes > 0:
		scan.problem = "a bracket is not closed"
	case scan.groups > 0:
		scan.problem = "a parenthesis is not closed"
	default:
		return ""
	}
	return "has a regular expression that Proxmox VE rejects: " + scan.problem
}

// regexScan is the state between two tokens of a regular expression.
type regexScan struct {
	// groups and classes count the open parentheses and brackets.
	groups, classes int
	// canRepeat is set after a token that a quantifier may follow.
	canRepeat bool
	problem   string
}

// next returns the first token of a text, or sets the problem.
func (s *regexScan) next(rest string) (token string) {
	token, canRepeat := rest[:1], true
	switch {
	case token == `\`:
		if token = regexEscape.FindString(rest); token == "" {
			s.problem = "a backslash starts a backreference or an unknown escape, or ends the text"
		}
	case token == "[":
		token = regexClass.FindString(rest)
		s.classes++
	case token == "]" && s.classes > 0:
		s.classes--
	case s.classes > 0:
	case token == "(":
		token, canRepeat = s.open(rest), false
	case token == ")":
		if s.groups--; s.groups < 0 {
			s.problem = "a parenthesis is not opened"
		}
	case token == "|":
		canRepeat = false
	case slices.Contains([]string{"*", "+", "?", "{"}, token) && !s.canRepeat:
		s.problem = token + " has nothing to repeat. For any text, write .*"
	case token == "{":
		if token = regexCount.FindString(rest); token == "" {
			s.problem = `a brace starts no count such as {2,5}. For the character, write \{`
		}
	}
	s.canRepeat = canRepeat
	return token
}

// open returns the start of a group, or a whole setting of flags such as (?i).
func (s *regexScan) open(rest string) (token string) {
	token = regexGroup.FindString(rest)
	if token == "(" && strings.HasPrefix(rest, "(?") {
		s.problem = "it supports no look-around such as (?!, and no other special groups. To exclude a value, use invert or an expression's not"
	}
	if !strings.HasSuffix(token, ")") {
		s.groups++
	}
	return token
}
