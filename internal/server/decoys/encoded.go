package decoys

import (
	"slices"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// rewrite replaces the attributes of each object in a value, at any depth. change gets them with
// those of the same object in other, which may be null.
func (o *object) rewrite(value, other rawvalue.Value, change func(o *object, attributes, others []rawvalue.Member) []rawvalue.Member) rawvalue.Value {
	if !o.many {
		return o.rewriteOne(value, other, change)
	}
	entries, others := value.Members(), other.Members()
	if entries == nil {
		return value
	}
	for i, entry := range entries {
		match := rawvalue.Null
		if !value.IsList() {
			match = rawvalue.Find(others, entry.Key)
		} else if i < len(others) {
			match = others[i].Value
		}
		entries[i].Value = o.rewriteOne(entry.Value, match, change)
	}
	return rawvalue.Join(entries, value.IsList())
}

func (o *object) rewriteOne(value, other rawvalue.Value, change func(o *object, attributes, others []rawvalue.Member) []rawvalue.Member) rawvalue.Value {
	attributes, others := value.Members(), other.Members()
	if attributes == nil {
		return value
	}
	for i, each := range attributes {
		if nested := o.nested[each.Key]; nested != nil {
			attributes[i].Value = nested.rewrite(each.Value, rawvalue.Find(others, each.Key), change)
		}
	}
	return rawvalue.Join(change(o, attributes, others), false)
}

func (o *object) isDecoy(name string) bool {
	return slices.ContainsFunc(o.decoys, func(d decoy) bool { return d.name == name })
}

// strip removes the decoys from a value, and reports whether any of them was set.
func (o *object) strip(value rawvalue.Value) (stripped rawvalue.Value, set bool) {
	stripped = o.rewrite(value, nil, func(o *object, attributes, _ []rawvalue.Member) []rawvalue.Member {
		return slices.DeleteFunc(attributes, func(each rawvalue.Member) bool {
			isDecoy := o.isDecoy(each.Key)
			if isDecoy && !each.Value.IsNull() {
				set = true
			}
			return isDecoy
		})
	})
	return stripped, set
}

// fill adds the decoys to a value, with the values that they have in from, or else null.
func (o *object) fill(value, from rawvalue.Value) rawvalue.Value {
	return o.rewrite(value, from, func(o *object, attributes, others []rawvalue.Member) []rawvalue.Member {
		attributes = slices.Grow(attributes, len(o.decoys))
		for _, d := range o.decoys {
			attributes = append(attributes, rawvalue.Member{Key: d.name, Value: rawvalue.Find(others, d.name)})
		}
		return attributes
	})
}
