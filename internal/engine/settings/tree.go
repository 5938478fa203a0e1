package settings

import (
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework-validators/mapvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// Group describes a nested object of settings or, if Slots is set, a map of such objects. A resource's whole table of
// settings is a Group too.
type Group struct {
	Name string
	Doc  string
	// Slots is set for a map keyed by slot.
	Slots *Slots
	// Device is set if the group describes a single, optional device. It is the device's key in the guest's PVE
	// configuration, such as efidisk0.
	Device string
	// InDevices is set if the group's devices are also listed in the guest's computed attribute "devices".
	InDevices bool
	// Volume reports whether a device, given as its value in PVE, is a storage volume that was added explicitly and is
	// destroyed with the guest. It is nil for a group without volumes.
	Volume func(value string) bool
	// NeverRemoved is set if the device stays when it is removed from the configuration. Only its settings are then
	// reset.
	NeverRemoved bool
	// Live is when adding or removing a device takes effect in a running VM.
	Live Live
	// Uses lists the capabilities, and thus the privileges, that changing anything in the group requires.
	Uses []Use
	// Presence is set if even an empty object is meaningful. For example, cloud_init = {} requests a cloud-init
	// drive.
	Presence bool
	Settings []Setting
	Groups   []*Group
	// Arrange adjusts a planned object whose settings depend on each other. prior holds the object's attributes in
	// the state.
	Arrange func(config, planned, prior map[string]attr.Value)
}

// objectTypes caches the types of groups, which never change.
var objectTypes sync.Map

// ObjectType returns the type of the group's object. For a map, it returns the type of one entry.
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

// Attributes returns the schema of the group's settings and nested groups.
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
	effective := g.Without(func(s *Setting) bool { return s.Source == Local || s.Source == Secret })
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

// Without returns a copy of the group that omits the settings that leftOut selects at any depth, the direct members
// with the given names, and nested groups that end up empty.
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

// ComputedAttributes is like [Group.Attributes], but all nested groups are read-only.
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
	if g.Device != "" && g.Device == key {
		return true
	}
	return g.Slots != nil && g.Slots.Names.Has(key)
}

// describesDevices reports whether the group is a single device or a map of slots, and not a plain object of settings.
func (g *Group) describesDevices() bool { return g.Slots != nil || g.Device != "" }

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

// Object returns an object value of the group's type with the given attributes.
func (g *Group) Object(attributes map[string]attr.Value) attr.Value {
	return types.ObjectValueMust(g.ObjectType().AttrTypes, attributes)
}

// Mapping returns a map value of the group's type with the given entries, by slot.
func (g *Group) Mapping(elements map[string]attr.Value) attr.Value {
	return types.MapValueMust(g.ObjectType(), elements)
}

// Fields returns the attributes of an object, or nil if it is null or unknown.
func Fields(value attr.Value) map[string]attr.Value {
	if outermost, is := value.(rootObject); is {
		return maps.Clone(outermost.fields)
	}
	object, ok := value.(types.Object)
	if !ok || object.IsNull() || object.IsUnknown() {
		return nil
	}
	return object.Attributes()
}

// sharedFields is like [Fields], but its result must not be modified. It avoids copying all attributes of a resource
// in every walk over the settings.
func sharedFields(value attr.Value) map[string]attr.Value {
	if outermost, is := value.(rootObject); is {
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

// IsUnknown reports whether a value is unknown until apply. It returns false for nil.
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
