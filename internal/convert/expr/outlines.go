package expr

import "slices"

// Gap stands in an outline for a part of the text that the configuration does not show.
const Gap = "\x00"

// maxOutlines and maxTemplates end the search in texts that branch widely, or contain themselves.
const maxOutlines, maxTemplates = 64, 64

// Outlines returns the texts that come from some origins, as far as the configuration shows them.
func Outlines(origins []Origin) []string { return new(outliner).outlines(origins) }

type outliner struct{ templates int }

func (o *outliner) outlines(origins []Origin) []string {
	var all []string
	for _, origin := range origins {
		if origin.Overridden {
			continue
		}
		if !origin.Value.IsWhollyKnown() {
			all = append(all, o.joined(origin)...)
		} else if text, isText := TextOf(origin.Value); isText {
			all = append(all, text)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// joined returns the combinations of an origin's parts.
func (o *outliner) joined(origin Origin) []string {
	if origin.Parts == nil || o.templates == maxTemplates {
		return []string{Gap}
	}
	o.templates++
	all := []string{""}
	for _, part := range origin.Parts() {
		ends := o.outlines(part)
		if len(ends) == 0 || len(all)*len(ends) > maxOutlines {
			ends = []string{Gap}
		}
		var longer []string
		for _, start := range all {
			for _, end := range ends {
				longer = append(longer, start+end)
			}
		}
		all = longer
	}
	return all
}
