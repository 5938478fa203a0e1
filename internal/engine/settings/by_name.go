package settings

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/predict"
)

// A [ForGuest.ByName] setting is a set of NAME=value items. The configured items are merged with the items that the
// guest has from elsewhere, such as its template.

func itemName(item string) string {
	name, _, _ := strings.Cut(item, "=")
	return name
}

func itemNames(value attr.Value) (names []string) {
	for _, item := range ItemsOf(value) {
		names = append(names, itemName(item))
	}
	return names
}

// UnlistedNames compares two sets of NAME=value items, and returns the names that are in prior but not in next.
func UnlistedNames(prior, next attr.Value) []string {
	listed := itemNames(next)
	return slices.DeleteFunc(itemNames(prior), func(name string) bool { return slices.Contains(listed, name) })
}

// onlyNamed returns the NAME=value items of a set whose name is in names.
func onlyNamed(value attr.Value, names []string) attr.Value {
	return TextSetOf(slices.DeleteFunc(ItemsOf(value), func(item string) bool { return !slices.Contains(names, itemName(item)) })...)
}

// GainedNames returns the names of planned that a set of NAME=value items gains between two values of its PVE key.
func (s *Setting) GainedNames(planned attr.Value, before, after string) []string {
	written := onlyNamed(s.Predicted(predict.Value{Text: after}), itemNames(planned))
	return UnlistedNames(written, s.Predicted(predict.Value{Text: before}))
}

// WithNamed extends a set of NAME=value items by those in a value of its PVE key that have one of some names.
func (s *Setting) WithNamed(prior attr.Value, value string, names []string) attr.Value {
	named := onlyNamed(s.Predicted(predict.Value{Text: value}), names)
	gained := ItemsOf(onlyNamed(named, UnlistedNames(named, prior)))
	if len(gained) == 0 {
		return prior
	}
	return TextSetOf(slices.Concat(ItemsOf(prior), gained)...)
}

// ByNameRow returns the [ForGuest.ByName] setting that a PVE key stores, or nil.
func (g *Group) ByNameRow(key string) *Setting {
	for i := range g.Settings {
		if s := &g.Settings[i]; s.ByName && s.Key == key {
			return s
		}
	}
	return nil
}

// merge writes a set of NAME=value items. Configured items replace the guest's items with the same names, and names
// that were removed from the configuration return to their baseline.
func (w *Writer) merge(to target) {
	s, baseline, unlisted := to.row, w.Baseline.Values[to.at.String()], w.Baseline.Unlisted[to.key]
	if w.predicted != nil && (!w.predicted.Get(to.key).IsKnown() || !baseline.IsKnown()) {
		w.predictSetting(s, to.key, false)
		return
	}
	parse := func(text string) attr.Value { return s.Predicted(predict.Value{Text: text}) }
	wanted := parse(to.text)
	replaced := slices.Concat(unlisted, itemNames(wanted))
	others := slices.DeleteFunc(ItemsOf(parse(w.Desired[to.key])), func(item string) bool { return slices.Contains(replaced, itemName(item)) })
	to.text = s.Form.Print(TextSetOf(slices.Concat(others, ItemsOf(onlyNamed(parse(baseline.Text), unlisted)), ItemsOf(wanted))...))
	w.assign(to)
}
