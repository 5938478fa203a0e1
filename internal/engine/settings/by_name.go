package settings

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/predict"
)

// The items of a [ForGuest.ByName] setting are added to those that a guest has from elsewhere.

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

// UnlistedNames returns the names that one set of NAME=value items has, and the next one lacks.
func UnlistedNames(prior, next attr.Value) []string {
	listed := itemNames(next)
	return slices.DeleteFunc(itemNames(prior), func(name string) bool { return slices.Contains(listed, name) })
}

// onlyNamed returns the items of a set that have one of some names.
func onlyNamed(value attr.Value, names []string) attr.Value {
	return TextSetOf(slices.DeleteFunc(ItemsOf(value), func(item string) bool { return !slices.Contains(names, itemName(item)) })...)
}

// merge writes the items of a target over those of the same names, and reverts the names that are no longer listed.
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
