package convert

import (
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// Several arguments may become one attribute, and ignore_changes may name only some of them. The attribute is not
// ignored if the others decide its value. Otherwise it is, or the switch might change the guest, and the report
// names the edits that no longer show.

// namesOf returns a path without its indexes.
func namesOf(path []step) string {
	var names []string
	for _, each := range path {
		if _, isIndex := indexOf(each); !isIndex {
			names = append(names, each.name)
		}
	}
	return strings.Join(names, ".")
}

// hadIgnored reports whether the old ignore_changes had an argument, in any block of its name.
func (l *ignoreList) hadIgnored(name string) bool {
	return l.all || slices.ContainsFunc(l.old, func(each string) bool {
		return strings.HasPrefix(name+".", each+".") || strings.HasPrefix(each, name+".")
	})
}

// source is an argument in the configuration, with the row that converts it.
type source struct {
	name string
	row  mapping.Row
	// isAlwaysSet is set if it is in no dynamic block, and the configuration shows no empty value for it.
	isAlwaysSet bool
}

// sourcesOf returns the arguments of a block that become an attribute. target is that of the block.
func (t translation) sourcesOf(attribute string, rows []mapping.Row, content *body) []source {
	var all []source
	for _, row := range rows {
		for _, each := range content.items {
			number, matches := row.Match(each.name)
			if !matches {
				continue
			}
			inner := t.matching(each.name, number)
			inner.target, inner.path, inner.optional = inner.targetOf(t.target, row.To), t.path+each.name+".", t.optional || each.over != nil
			if row.Shape != mapping.Argument {
				blocks, _ := each.asBlocks()
				for _, block := range blocks {
					all = append(all, inner.sourcesOf(attribute, row.Rows, block.content)...)
				}
			} else if row.To != "" && each.value != nil && indexInPath.ReplaceAllString(inner.target, "") == attribute {
				isEmpty := t.facts().Chance(each.value, expr.Nothing) == expr.Seen || t.facts().Chance(each.value, cty.StringVal("")) == expr.Seen
				all = append(all, source{t.path + each.name, row, !t.optional && !isEmpty})
			}
		}
	}
	return all
}

// isDecidedByOthers reports whether an old path of ignore_changes has no say in an attribute that it maps to.
func (t translation) isDecidedByOthers(path, attribute string, rows []mapping.Row, content *body) bool {
	var own, others []source
	for _, each := range t.sourcesOf(indexInPath.ReplaceAllString(attribute, ""), rows, content) {
		if strings.HasPrefix(each.name+".", path+".") {
			own = append(own, each)
		} else {
			others = append(others, each)
		}
	}
	if mapping.IsCloneStorage(path, attribute) {
		return len(own) == 0 || slices.ContainsFunc(others, func(each source) bool { return each.isAlwaysSet })
	}
	// The guest has the value of an argument that would have replaced it.
	return len(own) == 0 && slices.ContainsFunc(others, func(each source) bool { return each.row.Edit == mapping.Replaces })
}

// yields reports whether the argument at hand is left out, because it was ignored and another decides its attribute.
func (t translation) yields(row mapping.Row) bool {
	if t.own == nil {
		return false
	}
	name, target := t.path+t.own.name, t.targetOf(t.target, row.To)
	if !mapping.IsCloneStorage(name, target) || !t.ignored.hadIgnored(name) || t.ignored.covers(target) {
		return false
	}
	t.drop(mapping.Row{Dropped: "it was ignored, and the storage of the root volume also places a new clone"})
	return true
}

// noteHidden records the arguments of a row whose edits showed before, and are now ignored with those of another.
func (t translation) noteHidden(row mapping.Row) {
	target := t.targetOf(t.target, row.To)
	if row.To == "" || row.Edit == mapping.AtCreation || !(&ignoreList{paths: t.ignored.converted}).covers(target) {
		return
	}
	names := row.Others()
	if t.own != nil {
		names = append([]string{t.own.name}, names...)
	}
	for _, name := range names {
		if t.body.arguments[name] != nil && !t.ignored.hadIgnored(t.path+name) && !slices.Contains(t.hidden, t.path+name) {
			t.hidden = append(t.hidden, t.path+name)
		}
	}
}

// reportHidden reports what [translation.noteHidden] has found.
func (t translation) reportHidden() {
	if len(t.hidden) > 0 {
		t.report.add(t.owner.lifecycleArgument("ignore_changes").SrcRange, Differs, "ignore_changes now also hides a change of "+strings.Join(t.hidden, ", ")+
			": narrow the list if such a change is to reach an existing resource")
	}
}
