package predict

import (
	"cmp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Value is the value of one configuration key, as far as it is known. The zero value is that of a key
// which is not set.
type Value struct {
	// Text is what is known of it, in Proxmox VE's syntax.
	Text string
	// Open is set if the properties that Except does not list are unknown. Without a Text, it is also unknown
	// whether the key is set.
	Open bool
	// Except lists the known properties of an open value, and the unknown ones of any other, sorted.
	Except []string
}

// Unknown is a value of which nothing is known.
var Unknown = Value{Open: true}

// Unnamed takes the place of the name that Proxmox VE has yet to give a volume, as in "local-lvm:" + Unnamed.
// It is a noncharacter, so no real name has it.
const Unnamed = "\uFDD0"

// IsUnnamed reports whether a text has the ID of a volume that is not named yet.
func IsUnnamed(text string) bool { return strings.Contains(text, Unnamed) }

// Whole stands for the one property of a key that has no property string.
const Whole = "*"

// volumeProperties are the names under which a drive and a mount point have their volume.
var volumeProperties = []string{"file", "volume"}

// NewVolume returns a drive or mount point with a volume that is yet to be created. storage is "" if it is unknown.
func NewVolume(storage string) Value {
	value := Value{Text: cmp.Or(storage, Unnamed) + ":" + Unnamed}
	return value.Without("size", "format")
}

// CopyOf returns a drive with the options of another, and a copy of its volume. storage is as in [NewVolume].
func CopyOf(drive, storage string) Value {
	return Value{Text: drive}.withVolume(NewVolume(storage).Text).Without("size", "format")
}

// Exists tells whether the key is set.
func (v Value) Exists() Fact {
	if v.Text != "" {
		return Yes
	}
	return No.Unless(v.Open || len(v.Except) > 0)
}

// IsKnown reports whether all of the value is known.
func (v Value) IsKnown() bool { return !v.Open && len(v.Except) == 0 && !IsUnnamed(v.Text) }

// Plain returns the text of a key that has no property string, and whether it is known.
func (v Value) Plain() (text string, isKnown bool) {
	return v.Text, v.IsKnown() || (v.Open && v.Knows(Whole))
}

// Knows reports whether a property is known, or known not to be set.
func (v Value) Knows(property string) bool { return v.Open == slices.Contains(v.Except, property) }

// With returns the value with these properties known, as its Text has them.
func (v Value) With(properties ...string) Value { return v.except(v.Open, properties) }

// Without returns the value with these properties unknown.
func (v Value) Without(properties ...string) Value { return v.except(!v.Open, properties) }

func (v Value) except(adds bool, properties []string) Value {
	v.Except = slices.DeleteFunc(slices.Clone(v.Except), func(each string) bool { return slices.Contains(properties, each) })
	if adds {
		v.Except = slices.Compact(slices.Sorted(slices.Values(append(v.Except, properties...))))
	}
	return v
}

// Property returns the text of a property, which is "" if it is not set, and whether that is known.
func (v Value) Property(name string) (text string, isKnown bool) {
	if !v.Knows(name) {
		return "", false
	}
	props, err := codec.ParseProps(v.Text)
	text, _ = props.Get(name)
	return text, err == nil
}

// Volume returns the volume ID, path or medium of a drive or mount point, or "" if it has none or that is unknown.
func (v Value) Volume() string {
	if !v.Knows("file") || !v.Knows("volume") {
		return ""
	}
	for property := range strings.SplitSeq(v.Text, ",") {
		switch name, volid, isNamed := strings.Cut(property, "="); {
		case !isNamed:
			return name
		case slices.Contains(volumeProperties, name):
			return volid
		}
	}
	return ""
}

// Storage returns the storage of a drive or mount point, or "" if it has none or that is unknown.
func (v Value) Storage() string {
	if storage := (codec.Disk{Volume: v.Volume()}).Storage(); !IsUnnamed(storage) {
		return storage
	}
	return ""
}

// HasOtherOptions reports whether an option of a drive or mount point is known to differ from that of an earlier
// value. The volume, its size and its format are no options.
func (v Value) HasOtherOptions(earlier Value) bool {
	props, _ := codec.ParseProps(v.Text) // An invalid text has no known option.
	earlierProps, _ := codec.ParseProps(earlier.Text)
	return slices.ContainsFunc(slices.Concat(props.All(), earlierProps.All()), func(p codec.Prop) bool {
		is, knowsNew := v.Property(p.Key)
		was, knowsOld := earlier.Property(p.Key)
		describesVolume := p.Key == "size" || p.Key == "format" || slices.Contains(volumeProperties, p.Key)
		isOption := p.Key != "" && !describesVolume
		isKnownToDiffer := knowsNew && knowsOld && is != was
		return isOption && isKnownToDiffer
	})
}

// IsCloudInit reports whether a device is Proxmox VE's own cloud-init drive.
func (v Value) IsCloudInit() bool { return codec.Disk{Volume: v.Volume()}.IsCloudInit() }

// IsCDROM reports whether a device is known to be a CD-ROM drive, which the cloud-init drive is too.
func (v Value) IsCDROM() bool { return strings.Contains(v.Text, "media=cdrom") }

// withVolume returns a drive or mount point with another volume, and its options.
func (v Value) withVolume(volid string) Value {
	if old := v.Volume(); old != "" {
		v.Text = strings.Replace(v.Text, old, volid, 1)
	}
	return v
}

// withProperty returns the value with a property that is known.
func (v Value) withProperty(name, text string) Value {
	props, err := codec.ParseProps(v.Text)
	if err != nil || props.Set(name, text) != nil {
		return v.Without(name)
	}
	v.Text = props.Text()
	return v.With(name)
}

// IsSame reports whether nothing was done to a value, however much of it is known.
func (v Value) IsSame(other Value) bool {
	return v.Text == other.Text && v.Open == other.Open && slices.Equal(v.Except, other.Except)
}

// differsIn tells whether Proxmox VE sees a difference in one of the selected properties. The text of an
// open value may spell out a default that Proxmox VE does not store, so only another text is a certain difference.
func (v Value) differsIn(other Value, selects func(property string) bool) Fact {
	mine, err := codec.ParseProps(v.Text)
	theirs, otherErr := codec.ParseProps(other.Text)
	if err != nil || otherErr != nil {
		return Known(v.Text != other.Text).Unless(!v.IsKnown() || !other.IsKnown())
	}
	differs := No.Unless(v.Open || other.Open || slices.ContainsFunc(slices.Concat(v.Except, other.Except), selects))
	for _, prop := range slices.Concat(mine.All(), theirs.All()) {
		was, _ := mine.Get(prop.Key)
		is, _ := theirs.Get(prop.Key)
		areKnown := v.Knows(prop.Key) && other.Knows(prop.Key)
		areSet := was != "" && is != ""
		isCertain := areKnown && (!v.Open || areSet)
		if was != is && selects(prop.Key) {
			differs = max(differs, Yes.Unless(!isCertain))
		}
	}
	return differs
}

// differs tells whether Proxmox VE sees a difference between two values of a key.
func (v Value) differs(other Value) Fact {
	was, knowsOld := v.Plain()
	is, knowsNew := other.Plain()
	switch {
	case v.Exists() == Maybe || other.Exists() == Maybe:
		return Maybe
	case v.Exists() != other.Exists():
		return Yes.Unless(v.Open)
	case knowsOld && knowsNew && !strings.Contains(was+is, "="):
		return Known(was != is)
	}
	return v.differsIn(other, func(string) bool { return true })
}

// or returns what is known of a key that has one of two values.
func (v Value) or(other Value) Value {
	switch {
	case v.IsSame(other):
		return v
	case v.Exists() != Yes || other.Exists() != Yes:
		return Unknown
	case v.Volume() != "" && v.Volume() == other.Volume():
		return v.WithUnknownOptions()
	case IsUnnamed(v.Volume()+other.Volume()) && v.hasSameOptions(other):
		return v.Without("file", "volume", "size", "format") // It may be moved or migrated.
	}
	return Value{Text: v.Text, Open: true}
}

// hasSameOptions reports whether two drives or mount points are known to have the same options.
func (v Value) hasSameOptions(other Value) bool {
	return v.knowsOptions() && other.knowsOptions() && !v.HasOtherOptions(other)
}

// knowsOptions reports whether all of a drive or mount point is known, apart from its volume's name, size and format.
func (v Value) knowsOptions() bool {
	return !v.Open && !slices.ContainsFunc(v.Except, func(property string) bool { return property != "size" && property != "format" })
}

// ExistingVolume returns a drive or mount point with a volume that exists already, or with a path. volid is "" if
// it is unknown.
func ExistingVolume(volid string) Value {
	if volid == "" {
		return Value{Text: Unnamed}.Without("file", "volume", "size", "format")
	}
	return Value{Text: volid}.Without("size")
}

// NewCloudInitDrive returns a cloud-init drive that is yet to be created. storage is "" if it is unknown.
func NewCloudInitDrive(storage string) Value {
	return Value{Text: cmp.Or(storage, Unnamed) + ":" + Unnamed + "/cloudinit,media=cdrom"}.Without("size")
}

// WithUnknownOptions returns a drive or mount point of which only the volume is known.
func (v Value) WithUnknownOptions() Value {
	return Value{Text: v.Text, Open: true}.With(volumeProperties...)
}

// knowsVolume reports whether it is known which volume a slot has, if any.
func (v Value) knowsVolume() bool { return v.Exists() == No || v.Volume() != "" }

// Format returns the format of a drive's volume, or "" if it is not known.
func (v Value) Format() string {
	if volid := v.Volume(); volid != "" && (!IsUnnamed(volid) || v.Knows("format")) {
		return codec.Disk{Volume: volid}.VolumeFormat()
	}
	return ""
}
