package settings

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework-validators/mapvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
)

// Setting is one attribute: its schema, and where and how PVE stores it. The table of settings
// drives the schema, plan, refresh and update, so adding a setting takes one more row.
type Setting struct {
	Name string
	Doc  string
	Form Form
	// Key is PVE's configuration key. It is empty inside a map of slots, where the slot determines
	// it.
	Key string
	// Place locates the setting within the key's value.
	Place place
	// Absent is the value that applies when PVE's configuration omits the setting; nil means null.
	Absent attr.Value
	// Implied is set if the default of a guest's setting depends on others. It reports whether PVE treats the omitted
	// setting like a text. A text of which that is not certain is written.
	Implied func(text string, in Surroundings) bool
	// Otherwise is set if other settings can make an omitted one read as another value than Absent. It returns that
	// value, which is null if it is not known, or nil if Absent applies.
	Otherwise func(in Surroundings) attr.Value
	// Default replaces Absent in the description's sentence "Defaults to …", for example "the
	// node's keyboard". [NoDefault] omits the sentence.
	Default string
	// Imported is the value of a local setting after an import; nil means Absent.
	Imported attr.Value
	// Source is where the value comes from.
	Source source
	// Rewritable marks the values of a Structural setting, in PVE's syntax, between which a configuration write changes it.
	Rewritable func(value string) bool
	// Live is when a change takes effect in a running guest.
	Live Live
	// Kept settings keep their value when they are no longer configured, because PVE has no default
	// for them, or because they describe how a device was created.
	Kept bool
	// Returns lets a Kept setting of a guest return to the value that a new guest would have, if that is known.
	Returns bool
	// ByName marks a set of NAME=value items, which manages only the names that it lists.
	ByName bool
	// Confidential marks a top-level setting of a guest whose text may contain a secret. An [Inheritance] has it only
	// while it is configured.
	Confidential bool
	// Masked marks a Confidential setting whose value no revert prints, and no record takes from the guest's own backup.
	Masked bool
	// BootHardware marks a setting of a VM whose system may not boot with another value.
	BootHardware bool
	// AlwaysRecorded exempts a Kept setting from [Group.RepeatedKept], because a check needs to know that it is configured.
	AlwaysRecorded bool
	// OnlyIfSet settings of an object are not managed until they are configured, and until then only an
	// import reads them. A new attribute needs this if users may have set its value manually.
	OnlyIfSet bool
	// ManagedIfImported makes an import manage an OnlyIfSet setting, so that the plan removes it unless it is configured.
	ManagedIfImported bool
	// AlwaysSent settings of an object are sent with every update, because PVE requires them.
	AlwaysSent bool
	// Repeated settings of an object are sent as one parameter for each line of their value.
	Repeated bool
	// Shrinks marks a set of an object from which PVE removes what is deleted, possibly in the same
	// run: groups from a user, guests from a rule. That does not block the object's deletion.
	Shrinks bool
	// Filled settings of a configured device are in the state even if they are not configured,
	// because PVE assigns them.
	Filled bool
	// Fixed settings cannot be changed after their device is created.
	Fixed bool
	// Root reports whether a value, in PVE's syntax, requires root@pam logged in with a password;
	// nil means none does.
	Root func(value string) bool
	// Since is the first PVE version that supports the setting, such as "9.1"; "" means all.
	Since string
	// Buses lists the disk buses that support the setting; nil means all.
	Buses []string
	// Uses lists the capabilities that changing the setting requires.
	Uses []Use
}

// SupportedIn reports whether a PVE version supports the setting.
func (s *Setting) SupportedIn(version proxmox.Version) bool {
	if s.Since == "" {
		return true
	}
	since, err := proxmox.ParseVersion(s.Since)
	return err == nil && version.AtLeast(since.Major, since.Minor)
}

// IsRewritten reports whether a configuration write takes a Structural setting from its text to a planned value, or may.
func (s *Setting) IsRewritten(text string, planned attr.Value) bool {
	if s.Rewritable == nil || IsNull(planned) || !s.Rewritable(text) {
		return false
	}
	return IsUnknown(planned) || s.Rewritable(s.Form.Print(planned))
}

// Always is the [Setting.Root] of settings whose every value requires root@pam.
func Always(string) bool { return true }

// Live is when a change takes effect in a running guest.
type Live int

const (
	// AtRestart changes take effect at the guest's next start.
	AtRestart Live = iota
	// Immediate changes take effect immediately, regardless of the hotplug setting.
	Immediate
	// AtRestartUnlisted changes take effect at the next start, but PVE treats them as applied immediately
	// and does not list them as pending.
	AtRestartUnlisted
	// AtCloudInit changes take effect when cloud-init runs at the next boot. PVE does not list them as
	// pending.
	AtCloudInit
	// MostlyImmediate changes take effect immediately, unless a device is added or removed.
	MostlyImmediate
	// HotplugDisk changes take effect immediately if the VM's hotplug setting includes the feature
	// and the guest OS cooperates.
	HotplugDisk
	// HotplugNetwork is like [HotplugDisk], for its own feature.
	HotplugNetwork
	// HotplugUSB is like [HotplugDisk], for its own feature.
	HotplugUSB
	// HotplugCPU is like [HotplugDisk], for its own feature.
	HotplugCPU
	// HotplugMemory is like [HotplugDisk], for its own feature.
	HotplugMemory
)

// source is where a setting's value comes from.
type source int

const (
	// Configured settings are stored in PVE's configuration, and inherited from the template unless
	// they are set.
	Configured source = iota
	// Required settings are like configured ones, but must be set.
	Required
	// Structural settings are read like configured ones, but changed by calls other than a
	// configuration write: a disk's size and its storage.
	Structural
	// Local settings are provider-side; PVE does not store them.
	Local
	// Reported settings are computed at refresh and cannot be configured.
	Reported
	// Secret settings are write-only: they are in neither plan nor state, and cannot be read back
	// from PVE.
	Secret
)

// Group is an object of settings or, with slots, a map of such objects.
type Group struct {
	Name string
	Doc  string
	// Slots is set for a map keyed by slot.
	Slots *Slots
	// Device is the configuration key if the group is a single, optional device.
	Device string
	// InDevices is set if the "devices" attribute shows what the group configures.
	InDevices bool
	// Volume reports whether a device's value is a volume that was added explicitly and is
	// destroyed with the guest; nil means none is.
	Volume func(value string) bool
	// NeverRemoved devices are never removed: one that is no longer configured only has its settings
	// reset.
	NeverRemoved bool
	// Live is when adding or removing a device takes effect in a running VM.
	Live Live
	// Uses lists the capabilities that changing anything in the group requires.
	Uses []Use
	// Presence is set if even an empty object is meaningful, as cloud_init = {} requests a drive.
	Presence bool
	Settings []Setting
	Groups   []*Group
	// Arrange adjusts a planned object whose settings depend on each other; the last argument is its prior
	// state.
	Arrange func(config, planned, prior map[string]attr.Value)
}

// None returns the setting's value when PVE's configuration omits it.
func (s *Setting) None() attr.Value {
	if s.Absent != nil {
		return s.Absent
	}
	return s.Form.Null()
}

// keyIn returns the setting's configuration key. slotKey is the key of the enclosing slot, or "".
func (s *Setting) keyIn(slotKey string) string {
	return cmp.Or(s.Key, slotKey)
}

// attribute returns the setting's schema.
func (s *Setting) attribute(parent *Group) schema.Attribute {
	return s.Form.Attribute(s.Description()+parent.writeOnlyNote(s), mode{
		required: s.Source == Required,
		optional: s.Source != Required && s.Source != Reported,
		computed: s.Source != Required && s.Source != Secret,
		secret:   s.Source == Secret,
	})
}

// objectTypes caches the types of groups, which never change.
var objectTypes sync.Map

// ObjectType returns the type of the group's object, or of one slot's.
func (g *Group) ObjectType() types.ObjectType {
	if known, ok := objectTypes.Load(g); ok {
		return known.(types.ObjectType)
	}
	attributes := make(map[string]attr.Type, len(g.Settings)+len(g.Groups))
	for i := range g.Settings {
		attributes[g.Settings[i].Name] = g.Settings[i].Form.Typ()
	}
	for _, sub := range g.Groups {
		attributes[sub.Name] = sub.Typ()
	}
	typ := types.ObjectType{AttrTypes: attributes}
	objectTypes.Store(g, typ)
	return typ
}

// Typ returns the type of the group's attribute.
func (g *Group) Typ() attr.Type {
	if g.Slots != nil {
		return types.MapType{ElemType: g.ObjectType()}
	}
	return g.ObjectType()
}

// Attributes returns the schema of the group's content.
func (g *Group) Attributes() map[string]schema.Attribute {
	attributes := make(map[string]schema.Attribute, len(g.Settings)+len(g.Groups))
	for i := range g.Settings {
		attributes[g.Settings[i].Name] = g.Settings[i].attribute(g)
	}
	for _, sub := range g.Groups {
		if sub.Slots == nil {
			attributes[sub.Name] = schema.SingleNestedAttribute{Optional: true, Computed: !sub.hasSecret(), MarkdownDescription: sub.Doc, Attributes: sub.Attributes()}
			continue
		}
		attributes[sub.Name] = schema.MapNestedAttribute{
			Optional: true, Computed: true, MarkdownDescription: sub.Doc,
			Validators:   []validator.Map{mapvalidator.KeysAre(sub.Slots.validator())},
			NestedObject: schema.NestedAttributeObject{Attributes: sub.Attributes()},
		}
	}
	return attributes
}

// Effective returns a read-only copy of the group with only the settings that PVE stores.
func (g *Group) Effective() *Group {
	effective := g.Without(func(s *Setting) bool { return s.Source == Local || s.Source == Secret || s.IsDerived() })
	effective.makeReadOnly()
	return effective
}

// makeReadOnly makes all settings of the group read-only. Descriptions keep only their first
// sentence, because the rest explains how to configure them.
func (g *Group) makeReadOnly() {
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Source != Reported {
			s.Source = Reported
			s.Doc, _ = SplitDescription(s.Doc)
		}
	}
	for _, sub := range g.Groups {
		sub.Doc, _ = SplitDescription(sub.Doc)
		sub.makeReadOnly()
	}
}

// Without returns a copy of the group without the settings that leftOut selects at any depth, the
// named members, and groups that end up empty.
func (g *Group) Without(leftOut func(*Setting) bool, names ...string) *Group {
	copied := *g
	copied.Settings, copied.Groups = nil, nil
	for _, s := range g.Settings {
		if !leftOut(&s) && !slices.Contains(names, s.Name) {
			copied.Settings = append(copied.Settings, s)
		}
	}
	for _, sub := range g.Groups {
		sub = sub.Without(leftOut)
		if len(sub.Settings)+len(sub.Groups) > 0 && !slices.Contains(names, sub.Name) {
			copied.Groups = append(copied.Groups, sub)
		}
	}
	return &copied
}

// ComputedAttributes returns the schema of the group's content, with computed groups.
func (g *Group) ComputedAttributes() map[string]schema.Attribute {
	attributes := make(map[string]schema.Attribute, len(g.Settings)+len(g.Groups))
	for i := range g.Settings {
		attributes[g.Settings[i].Name] = g.Settings[i].attribute(g)
	}
	for _, sub := range g.Groups {
		if nested := sub.ComputedAttributes(); sub.Slots == nil {
			attributes[sub.Name] = schema.SingleNestedAttribute{Computed: true, MarkdownDescription: sub.Doc, Attributes: nested}
		} else {
			attributes[sub.Name] = schema.MapNestedAttribute{Computed: true, MarkdownDescription: sub.Doc, NestedObject: schema.NestedAttributeObject{Attributes: nested}}
		}
	}
	return attributes
}

// Has reports whether a configuration key belongs to the group's device or one of its slots.
func (g *Group) Has(key string) bool {
	return g.Device != "" && g.Device == key || g.Slots != nil && g.Slots.Names.Has(key)
}

// AllLocal reports whether the group contains only provider-side settings.
func (g *Group) AllLocal() bool {
	return len(g.Groups) == 0 && !slices.ContainsFunc(g.Settings, func(s Setting) bool { return s.Source != Local })
}

// null returns the group's null value.
func (g *Group) null() attr.Value {
	if g.Slots != nil {
		return types.MapNull(g.ObjectType())
	}
	return types.ObjectNull(g.ObjectType().AttrTypes)
}

// unknown returns the group's unknown value.
func (g *Group) unknown() attr.Value {
	if g.Slots != nil {
		return types.MapUnknown(g.ObjectType())
	}
	return types.ObjectUnknown(g.ObjectType().AttrTypes)
}

// Object builds a known object of the group.
func (g *Group) Object(attributes map[string]attr.Value) attr.Value {
	return types.ObjectValueMust(g.ObjectType().AttrTypes, attributes)
}

// Mapping builds a known map of the group's slots.
func (g *Group) Mapping(elements map[string]attr.Value) attr.Value {
	return types.MapValueMust(g.ObjectType(), elements)
}

// Fields returns the attributes of an object, or nil if it is null or unknown.
func Fields(value attr.Value) map[string]attr.Value {
	if outermost, is := value.(whole); is {
		return maps.Clone(outermost.fields)
	}
	object, ok := value.(types.Object)
	if !ok || object.IsNull() || object.IsUnknown() {
		return nil
	}
	return object.Attributes()
}

// sharedFields is like [Fields], but its result must not be modified. It saves the copy of a whole
// resource's attributes, which each walk over the settings would make.
func sharedFields(value attr.Value) map[string]attr.Value {
	if outermost, is := value.(whole); is {
		return outermost.fields
	}
	return Fields(value)
}

// Field returns one attribute of an object, or nil if the object is null or unknown.
func Field(value attr.Value, name string) attr.Value { return sharedFields(value)[name] }

// Entries returns the elements of a map, or nil if it is null or unknown.
func Entries(value attr.Value) map[string]attr.Value {
	mapping, ok := value.(types.Map)
	if !ok || mapping.IsNull() || mapping.IsUnknown() {
		return nil
	}
	return mapping.Elements()
}

// IsNull reports whether a value is null or nil.
func IsNull(value attr.Value) bool {
	return value == nil || value.IsNull()
}

// IsUnknown reports whether a value is unknown until apply. nil is not.
func IsUnknown(value attr.Value) bool { return value != nil && value.IsUnknown() }

// IsKnown reports whether a value is known and not null.
func IsKnown(value attr.Value) bool {
	return !IsNull(value) && !value.IsUnknown()
}

// Walk visits the path of each setting, device and slot of the group that value configures.
func (g *Group) Walk(at path.Path, value attr.Value, visit func(path.Path)) {
	if g.Device != "" && !IsNull(value) {
		visit(at)
	}
	if g.Slots != nil {
		for slot, element := range Entries(value) {
			visit(at.AtMapKey(slot))
			g.walkObject(at.AtMapKey(slot), element, visit)
		}
		return
	}
	g.walkObject(at, value, visit)
}

func (g *Group) walkObject(at path.Path, value attr.Value, visit func(path.Path)) {
	attributes := sharedFields(value)
	if attributes == nil {
		return
	}
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Source != Local && s.Source != Reported && !IsNull(attributes[s.Name]) {
			visit(at.AtName(s.Name))
		}
	}
	for _, sub := range g.Groups {
		if content := attributes[sub.Name]; !IsNull(content) {
			sub.Walk(at.AtName(sub.Name), content, visit)
		}
	}
}

// unknownObject returns the unknown value for one object of the group.
func unknownObject(g *Group) attr.Value {
	return types.ObjectUnknown(g.ObjectType().AttrTypes)
}
