package moves

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// oldState is another provider's state, or a part of it. It is read without a schema: depending on
// type and release, the same attribute is a number or a string, a block or an object.
type oldState struct{ value any }

// parseState parses a state. Invalid JSON yields a state without attributes.
func parseState(raw []byte) oldState {
	var state oldState
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.UseNumber()
	if decoder.Decode(&state.value) != nil {
		return oldState{}
	}
	return state
}

// at returns the values at a path such as "network.*.mac". It descends into all elements of a list,
// and "*" matches all keys of a map.
func (s oldState) at(path string) []oldState {
	step, rest, _ := strings.Cut(path, ".")
	var found []oldState
	switch value := s.value.(type) {
	case nil:
	case []any:
		for _, element := range value {
			found = append(found, oldState{element}.at(path)...)
		}
	case map[string]any:
		if path == "" {
			return []oldState{s}
		}
		for _, key := range slices.Sorted(maps.Keys(value)) {
			if step == key || step == "*" {
				found = append(found, oldState{value[key]}.at(rest)...)
			}
		}
	default:
		if path == "" {
			return []oldState{s}
		}
	}
	return found
}

// texts returns the non-empty strings and numbers at the paths.
func (s oldState) texts(paths ...string) []string {
	var texts []string
	for _, path := range paths {
		for _, each := range s.at(path) {
			switch value := each.value.(type) {
			case string:
				texts = append(texts, value)
			case json.Number:
				texts = append(texts, value.String())
			}
		}
	}
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" })
}

// text returns the first result of texts, or "".
func (s oldState) text(paths ...string) string {
	if texts := s.texts(paths...); len(texts) > 0 {
		return texts[0]
	}
	return ""
}

func (s oldState) isTrue(path string) bool { return s.is(path, true) }

func (s oldState) is(path string, want bool) bool {
	return slices.ContainsFunc(s.at(path), func(each oldState) bool { return each.value == want })
}

// join joins the parts of an ID. It returns "" if any part is empty.
func join(separator string, parts ...string) string {
	if slices.Contains(parts, "") {
		return ""
	}
	return strings.Join(parts, separator)
}
