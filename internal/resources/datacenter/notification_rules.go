package datacenter

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
)

const fieldPattern = `\w[\w.-]*`

var (
	fieldName    = settings.Matching(fieldPattern, `the name of a field, such as "type" or "hostname"`)
	severityName = settings.Matching(severityPattern, "a list of info, notice, warning, error and unknown")
)

// rulePart is a part of a matcher's expression.
type rulePart struct {
	// at is its path in messages, such as "expression.any-of[0].match".
	at    string
	value jsontext.Value
}

// conditionKeys has the keys of each type of condition beside "type". A field has two forms.
var conditionKeys = map[string][][]string{"severity": {{"severities"}}, "calendar": {{"schedule"}}, "field": {{"field", "values"}, {"field", "regex"}}}

// members returns the members of an object by key. It returns none for any other value.
func (p rulePart) members() map[string]rulePart {
	var values map[string]jsontext.Value
	_ = json.Unmarshal(p.value, &values)
	parts := map[string]rulePart{}
	for key, value := range values {
		parts[key] = rulePart{p.at + "." + key, value}
	}
	return parts
}

// ruleProblem returns a sentence about the first part of a rule that PVE rejects or drops, or "".
func (p rulePart) ruleProblem() string {
	members := p.members()
	var key string
	if keys := slices.Collect(maps.Keys(members)); len(keys) == 1 {
		key = keys[0]
	}
	switch inner := members[key]; key {
	case "all-of", "any-of", "one-of":
		return inner.listProblem(rulePart.ruleProblem)
	case "not":
		return inner.ruleProblem()
	case "match":
		return inner.conditionProblem()
	case "constant":
		if kind := inner.value.Kind(); kind != 't' && kind != 'f' {
			return inner.at + " must be true or false."
		}
		return ""
	}
	return p.at + " must be an object with exactly one of the keys all-of, any-of, one-of, not, constant and match."
}

func (p rulePart) listProblem(problemOf func(element rulePart) string) string {
	var elements []jsontext.Value
	if json.Unmarshal(p.value, &elements) != nil || len(elements) == 0 {
		return p.at + " must be a list with at least one element."
	}
	for i, element := range elements {
		if problem := problemOf(rulePart{fmt.Sprintf("%s[%d]", p.at, i), element}); problem != "" {
			return problem
		}
	}
	return ""
}

func (p rulePart) text() (text string, isText bool) {
	isText = p.value.Kind() == '"' && json.Unmarshal(p.value, &text) == nil
	return text, isText
}

// textIn returns the check of a string with a format.
func textIn(format settings.Format) func(rulePart) string {
	return func(p rulePart) string {
		text, isText := p.text()
		if !isText {
			return p.at + " must be a string."
		}
		if problem := format(text); problem != "" {
			return p.at + " " + problem + "."
		}
		return ""
	}
}

// conditionProblem also reports an unknown key that PVE only drops, because every plan would show it as a diff.
func (p rulePart) conditionProblem() string {
	members := p.members()
	kind, _ := members["type"].text()
	delete(members, "type")
	forms, keys := conditionKeys[kind], slices.Sorted(maps.Keys(members))
	if forms == nil {
		return p.at + ` must be an object whose type is "severity", "field" or "calendar".`
	}
	if !slices.ContainsFunc(forms, func(form []string) bool { return slices.Equal(form, keys) }) {
		wanted := make([]string, len(forms))
		for i, form := range forms {
			wanted[i] = strings.Join(form, " and ")
		}
		return fmt.Sprintf("%s has the keys %q beside its type. The type %s takes %s.", p.at, keys, kind, strings.Join(wanted, ", or "))
	}
	checks := map[string]func(rulePart) string{
		"field": textIn(fieldName), "regex": textIn(regexProblem), "schedule": textIn(settings.TimeWindow),
		"severities": func(list rulePart) string { return list.listProblem(textIn(severityName)) },
		"values":     func(list rulePart) string { return list.listProblem(textIn(func(string) string { return "" })) },
	}
	for _, key := range keys {
		if problem := checks[key](members[key]); problem != "" {
			return problem
		}
	}
	return ""
}
