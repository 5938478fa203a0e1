package predictions

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// compareValues compares the slots and the settings of the current or the wanted values.
func (c *comparison) compareValues(which string, predicted predict.Values, actual map[string]string) {
	keys := slices.AppendSeq(fixedKeys(c.Kind.Table), maps.Keys(actual))
	for key := range predicted.All() {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		value, text := predicted.Get(key), actual[key]
		if isSpareMount(key) {
			continue
		}
		if c.Kind.Table.HasDevice(key) || guestconfig.IsDrive(key) || guestconfig.UnusedSlots.Has(key) {
			exists := value.Exists()
			c.judge(ofSlots, "the "+which+" slot "+key, exists != predict.Maybe, exists == predict.Known(text != ""), described(value), quoted(text))
			if exists == predict.No || text == "" {
				continue
			}
		}
		if guestconfig.IsDrive(key) || guestconfig.UnusedSlots.Has(key) {
			c.compareVolume("the "+which+" volume in "+key, value, text)
		}
		for attribute, row := range c.Kind.Table.RowsOf(key, cmp.Or(text, value.Text)) {
			if row.Source == settings.Secret { // PVE does not return it.
				continue
			}
			mine, theirs := row.Predicted(value), row.Predicted(predict.Value{Text: text})
			isRight := mine.IsUnknown() || isSame(row, mine, theirs) || row.Name == "size_gib" && c.hasSize(value, text)
			if isRight {
				c.judge(ofSettings, "", !mine.IsUnknown(), true, nil, nil)
			} else {
				c.judge(ofSettings, "the "+which+" "+row.Name+" of "+attribute+" in "+key, true, false, described(value), quoted(text))
			}
		}
	}
}

// hasSize reports whether a device has the predicted size, or has been grown beyond it by another resource.
func (c *comparison) hasSize(predicted predict.Value, text string) bool {
	want, got := guestconfig.SizeIn(predicted.Text), guestconfig.SizeIn(text)
	return got.Satisfies(want) || got > want && slices.Contains(c.lab.GrownByOthers, predicted.Volume())
}

// fixedKeys returns the keys of a table that depend on no slot. A key that is not set is predicted too.
func fixedKeys(g *settings.Group) (keys []string) {
	for i := range g.Settings {
		keys = append(keys, g.Settings[i].Key)
	}
	for _, sub := range g.Groups {
		keys = append(append(keys, sub.Device), fixedKeys(sub)...)
	}
	return slices.DeleteFunc(keys, func(key string) bool { return key == "" })
}

// isSpareMount reports whether a key is one that PVE does not accept. The state lacks the slot of another guest's
// volume that is about to leave a container, so a prediction from the state has it in such a key.
func isSpareMount(key string) bool {
	return guestconfig.MountSlots.Has(key) && !guestconfig.MountSlots.Accepts(key)
}

// isSame compares a predicted value with the actual one, as a refresh compares a configured one.
func isSame(row *settings.Setting, a, b attr.Value) bool {
	if a.IsNull() || b.IsNull() {
		return a.IsNull() == b.IsNull()
	}
	return a.Equal(b) || settings.Satisfies(row.Form, b, a)
}

// compareVolume compares the volume of a device. One that is not named yet is compared by its storage.
func (c *comparison) compareVolume(part string, predicted predict.Value, text string) {
	actual := predict.Value{Text: text}
	if volid := predicted.Volume(); !predict.IsUnnamed(volid) {
		c.judge(ofVolumes, part, volid != "", volid == actual.Volume(), described(predicted), quoted(text))
		return
	}
	c.judge(ofVolumes, part, predicted.Storage() != "", predicted.Storage() == actual.Storage(), described(predicted), quoted(text))
}

// comparePending compares the keys that either side has as pending, and whether there are any.
func (c *comparison) comparePending() {
	predicted, isAny := c.Result.Pending, predict.No
	keys := slices.Clone(c.lab.pending)
	for key, isPending := range predicted {
		keys, isAny = append(keys, key), max(isAny, isPending)
	}
	c.judgeFact(ofPending, "whether anything is pending", isAny, len(c.lab.pending) > 0)
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		isPending := predicted[key]
		if isSlot := strings.TrimRight(key, "0123456789") != key; isSlot {
			isPending = max(isPending, predicted[predict.Whole])
		}
		if key != predict.Whole && !isSpareMount(key) {
			c.judgeFact(ofPending, "whether "+key+" is pending", isPending, slices.Contains(c.lab.pending, key))
		}
	}
}

// compareVolumes compares what becomes of the volumes that the guest had, and which ones are about to leave their slots.
func (c *comparison) compareVolumes() {
	result, lab := c.Result, c.lab
	slots := slices.Collect(maps.Keys(lab.outgoing))
	for slot := range result.Outgoing.All() {
		slots = append(slots, slot)
	}
	slices.Sort(slots)
	for _, slot := range slices.Compact(slots) {
		device, text := result.Outgoing.Get(slot), lab.outgoing[slot]
		c.judgeFact(ofVolumes, "whether "+slot+" is outgoing", device.Exists(), text != "")
		if device.Exists() == predict.Yes && text != "" {
			c.compareVolume("the outgoing volume in "+slot, device, text)
		}
	}
	if c.Creates {
		return
	}
	volids := slices.Concat(lab.had, slices.Collect(maps.Keys(result.Deleted)), slices.Collect(maps.Keys(result.Unused)))
	slices.Sort(volids)
	for _, volid := range slices.Compact(volids) {
		if lab.isUnclear[volid] {
			continue
		}
		before := len(c.faults)
		isDeleted, isFound := lab.deleted[volid]
		if isFound { // The lab cannot show the deletion of a volume that was missing.
			c.judgeFact(ofVolumes, "a deletion", result.Deleted[volid], isDeleted)
		}
		c.judgeFact(ofVolumes, "an unused volume", result.Unused[volid], lab.unused[volid])
		for i := before; i < len(c.faults); i++ {
			c.faults[i].Detail += " for " + volid
		}
	}
}

func quoted(text string) string { return `"` + text + `"` }

// described returns a value for a message.
func described(v predict.Value) string {
	text := quoted(strings.ReplaceAll(v.Text, predict.Unnamed, "?"))
	switch {
	case v.Open:
		return text + " (known: " + strings.Join(v.Except, ",") + ")"
	case len(v.Except) > 0:
		return text + " (unknown: " + strings.Join(v.Except, ",") + ")"
	}
	return text
}
