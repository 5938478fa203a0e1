// Package spelling generates unusual configurations of a table's settings. Any that passes the plan
// must apply, and then plan empty.
package spelling

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/engine/settings"
)

// Samples has a value for each setting whose form does not imply one, keyed by its path without
// slots, such as "cloud_init.user". The path of a map holds the slot to test, with the other
// attributes that a device there needs.
type Samples map[string]any

// Slot is a slot to test, with the attributes that every case sets there.
type Slot struct {
	Name   string
	Beside protocol.Object
}

// Case is an unusual configuration of one setting or group.
type Case struct {
	Name   string
	Config protocol.Object
}

// Cases generates configurations with each setting of a table in unusual spellings, and with each
// group null, empty, and containing only empty groups.
func Cases(table *settings.Group, samples Samples) []Case {
	w := &writer{samples: samples}
	w.group(table, "", func(config protocol.Object) protocol.Object { return config })
	return w.cases
}

type writer struct {
	samples Samples
	cases   []Case
}

// wrap puts the content of a group where it belongs in the whole configuration.
type wrap func(protocol.Object) protocol.Object

func (w *writer) add(name string, config protocol.Object) {
	w.cases = append(w.cases, Case{name, config})
}

func (w *writer) group(g *settings.Group, at string, in wrap) {
	for i := range g.Settings {
		s := &g.Settings[i]
		if s.Source == settings.Reported || s.Source == settings.Secret {
			continue
		}
		for _, odd := range w.spellings(s, at+s.Name) {
			w.add(at+s.Name+" = "+show(odd), in(protocol.Object{s.Name: odd}))
		}
	}
	for _, sub := range g.Groups {
		w.sub(sub, at, in)
	}
}

// sub adds the cases of a nested group.
func (w *writer) sub(g *settings.Group, at string, in wrap) {
	here := at + g.Name
	within := func(content protocol.Object) protocol.Object { return in(protocol.Object{g.Name: content}) }
	w.add(here+" = null", in(protocol.Object{g.Name: nil}))
	w.add(here+" = {}", within(protocol.Object{}))
	if g.Slots != nil {
		slot, known := w.samples[here].(Slot)
		if !known {
			panic("no slot to try for " + here)
		}
		outer := within
		within = func(content protocol.Object) protocol.Object {
			device := maps.Clone(slot.Beside)
			if device == nil {
				device = protocol.Object{}
			}
			maps.Copy(device, content)
			return outer(protocol.Object{slot.Name: device})
		}
		w.add(here+"."+slot.Name+" = {}", outer(protocol.Object{slot.Name: protocol.Object{}}))
	} else if beside, known := w.samples[here].(protocol.Object); known {
		outer := within
		within = func(content protocol.Object) protocol.Object {
			device := maps.Clone(beside)
			maps.Copy(device, content)
			return outer(device)
		}
	}
	if len(g.Groups) > 0 {
		empty, null := protocol.Object{}, protocol.Object{}
		for _, sub := range g.Groups {
			empty[sub.Name], null[sub.Name] = protocol.Object{}, nil
		}
		w.add(here+" of empty groups", within(empty))
		w.add(here+" of null groups", within(null))
	}
	w.group(g, here+".", within)
}

// spellings returns values for a setting that PVE might normalize.
func (w *writer) spellings(s *settings.Setting, at string) []any {
	sample := w.samples[at]
	switch f := s.Form.(type) {
	case settings.Boolean:
		return []any{settings.IsTrue(s.Absent)}
	case settings.Integer:
		return numbers(sample, float64(f.Least))
	case settings.Number:
		return numbers(sample, f.Least)
	case settings.Gib:
		return []any{sample}
	case settings.Text:
		if f.Words != nil {
			return []any{f.Words[0], ""}
		}
		text, _ := sample.(string)
		if text == "" {
			panic("no sample for " + at)
		}
		return []any{" " + text + "\n", "", " ", strings.ToUpper(text)}
	case settings.TextList:
		return lists(items(sample, nil, at))
	case settings.TextSet:
		sets := lists(items(sample, f.Words, at))
		for i, set := range sets {
			sets[i] = slices.Compact(set.([]any)) // The CLI never sends an element of a set twice.
		}
		return sets
	}
	panic("no spellings for the form of " + at)
}

func numbers(sample any, least float64) []any {
	if number, given := sample.(float64); given {
		least = number
	}
	return slices.Compact([]any{0.0, least})
}

func items(sample any, words []string, at string) []string {
	if words != nil {
		return words[:2]
	}
	given, _ := sample.([]string)
	if len(given) < 2 {
		panic("two samples are required for " + at)
	}
	return given
}

// lists returns variants of a list, including several items joined in one string.
func lists(given []string) []any {
	all := func(texts ...string) []any {
		list := []any{}
		for _, each := range texts {
			list = append(list, each)
		}
		return list
	}
	reversed := slices.Clone(given)
	slices.Reverse(reversed)
	return []any{
		all(), all(""), all(reversed...), all(given[0], "", given[1]), all(given[0], given[0]), all("# a comment\n" + given[0] + " \n"),
		all(strings.Join(given, " ")), all(strings.Join(given, "\n")),
	}
}

func show(value any) string {
	switch v := value.(type) {
	case string:
		return strconv.Quote(v)
	case []any:
		texts := make([]string, len(v))
		for i, each := range v {
			texts[i] = show(each)
		}
		return "[" + strings.Join(texts, ", ") + "]"
	}
	return fmt.Sprint(value)
}
