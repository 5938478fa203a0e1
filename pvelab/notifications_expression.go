package pvelab

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/formats"
)

var (
	fieldName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._-]*$`)
	// lookAround matches the start of a group, in the text of an error of Go's parser.
	lookAround = regexp.MustCompile(`^\(\?<?[=!]`)
)

// checkRustRegex rejects what Go's syntax and that of PVE's library both lack.
func checkRustRegex(pattern string) error {
	_, err := syntax.Parse(pattern, syntax.Perl)
	problem, isInvalid := errors.AsType[*syntax.Error](err)
	if !isInvalid {
		return nil
	}
	shared := []syntax.ErrorCode{
		syntax.ErrMissingParen, syntax.ErrUnexpectedParen, syntax.ErrMissingBracket, syntax.ErrMissingRepeatArgument, syntax.ErrTrailingBackslash,
	}
	if slices.Contains(shared, problem.Code) || lookAround.MatchString(problem.Expr) {
		return fail("invalid regex")
	}
	return nil
}

// matchRule is a matcher's expression, or a part of it. Exactly one field is set.
type matchRule struct {
	AllOf    []matchRule     `json:"all-of,omitzero"`
	AnyOf    []matchRule     `json:"any-of,omitzero"`
	OneOf    []matchRule     `json:"one-of,omitzero"`
	Not      *matchRule      `json:"not,omitzero"`
	Constant *bool           `json:"constant,omitzero"`
	Match    *matchCondition `json:"match,omitzero"`
}

// matchCondition is a leaf of an expression.
type matchCondition struct {
	Type       string                    `json:"type"`
	Field      string                    `json:"field,omitzero"`
	Values     []string                  `json:"values,omitzero"`
	Regex      *string                   `json:"regex,omitzero"`
	Schedule   string                    `json:"schedule,omitzero"`
	Severities []string                  `json:"severities,omitzero"`
	Unknown    map[string]jsontext.Value `json:",embed"`
}

// normalizeExpression rewrites a matcher's expression as PVE does, and rejects one beside the older conditions.
func normalizeExpression(conf params) error {
	if !conf.has("expression") {
		return nil
	}
	conflicts := slices.DeleteFunc(words("invert-match mode match-field match-severity match-calendar"), func(name string) bool { return !conf.has(name) })
	if len(conflicts) > 0 {
		return httpError(http.StatusBadRequest, "'expression' property is mutually exclusive with: "+strings.Join(conflicts, ", "))
	}
	var root matchRule
	err := json.Unmarshal([]byte(conf.str("expression")), &root, json.RejectUnknownMembers(true))
	if err == nil {
		err = root.normalize()
	}
	if err != nil {
		return httpError(http.StatusBadRequest, "invalid matcher config: 'expression' is not valid: "+err.Error())
	}
	line, err := json.Marshal(root)
	conf["expression"] = string(line)
	return err
}

func (r matchRule) normalize() error {
	variants := []bool{r.AllOf != nil, r.AnyOf != nil, r.OneOf != nil, r.Not != nil, r.Constant != nil, r.Match != nil}
	children := slices.Concat(r.AllOf, r.AnyOf, r.OneOf)
	switch {
	case len(slices.DeleteFunc(variants, func(isSet bool) bool { return !isSet })) != 1:
		return errors.New("expected exactly one variant")
	case r.Match != nil:
		return r.Match.normalize()
	case r.Not != nil:
		return r.Not.normalize()
	case r.Constant == nil && len(children) == 0:
		return errors.New("may not contain an empty rule")
	}
	for _, child := range children {
		if err := child.normalize(); err != nil {
			return err
		}
	}
	return nil
}

// normalize drops the keys that the condition's type lacks. Only the type "field" rejects them.
func (c *matchCondition) normalize() error {
	var isValid bool
	switch c.Type {
	case "severity":
		*c = matchCondition{Type: c.Type, Severities: c.Severities}
		isValid = len(c.Severities) > 0 && !slices.ContainsFunc(c.Severities, func(each string) bool { return !slices.Contains(severities, each) })
	case "calendar":
		*c = matchCondition{Type: c.Type, Schedule: c.Schedule}
		isValid = formats.IsDailyDuration(c.Schedule)
	case "field":
		hasOtherKeys := len(c.Unknown) > 0 || c.Schedule != "" || c.Severities != nil
		isExact := len(c.Values) > 0 && c.Regex == nil
		isRegex := c.Values == nil && c.Regex != nil && checkRustRegex(*c.Regex) == nil
		isValid = fieldName.MatchString(c.Field) && !hasOtherKeys && (isExact || isRegex)
	}
	if !isValid {
		return fmt.Errorf("invalid matcher of type '%s'", c.Type)
	}
	return nil
}
