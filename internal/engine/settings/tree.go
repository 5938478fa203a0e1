package settings

import (
	"cmp"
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

// Setting is one attribute: its schema, and where and how PVE keeps it. The
// table of settings drives the schema, the plan, the refresh and the update, so
// that a new setting is one more entry.
type Setting struct {
	Name string
	Doc  string
	Form Form
	// Key is PVE's configuration key; empty inside a map of slots, where the
	// slot tells it.
	Key string
	// Place is where in the key's value the setting is.
	Place place
	// Absent is what holds when PVE's configuration does not say; nil is null.
	Absent attr.Value
	// Default ends the sentence "Defaults to …" of the description in place of Absent, such as
	// "the node's keyboard"; [NoDefault] leaves the sentence out.
	Default string
	// Imported is what a local setting holds after an import; nil is absent.
	Imported attr.Value
	// Source tells whose the value is.
	Source source
	// Live tells when a change takes effect in a running guest.
	Live Live
	// Kept settings keep their value when they are no longer configured, since
	// PVE has no default for them, or they say how a device was made.
	Kept bool
	// OnlyIfSet settings of an object are not read, and so left alone, until they are configured
	// or imported. A new attribute needs it where people may have set its value by hand.
	OnlyIfSet bool
	// Filled settings of a configured device are in the state even if they are not configured,
	// since only PVE knows them.
	Filled bool
	// Fixed settings cannot be changed once their device was made.
	Fixed bool
	// Root tells which values, as PVE writes them, PVE takes from root@pam alone,
	// signed in by password; nil is none.
	Root func(value string) bool
	// Since is the first version of PVE that knows it, such as "9.1"; "" is all.
	Since string
	// Buses are those whose disks know it; nil is all.
	Buses []string
	// Uses are what its change needs of the token.
	Uses []Use
}

// KnownIn reports whether a version of PVE knows the setting.
func (s *Setting) KnownIn(version proxmox.Version) bool {
	if s.Since == "" {
		return true
	}
	since, err := proxmox.ParseVersion(s.Since)
	return err == nil && version.AtLeast(since.Major, since.Minor)
}

// Always is for settings of which PVE takes every value from root@pam alone.
func Always(string) bool { return true }

// Live tells when a change takes effect in a running guest.
type Live int

const (
	// AtRestart is when the guest starts anew.
	AtRestart Live = iota
	// AtOnce is at once, whatever the hotplug setting.
	AtOnce
	// Unnoticed is when the guest starts anew, while PVE takes it as done at once:
	// nothing waits there that could be told.
	Unnoticed
	// MostlyAtOnce is at once, unless a device comes or goes.
	MostlyAtOnce
	// HotplugDisk and the others are at once where the VM's hotplug setting names the
	// feature and the guest plays along.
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

// source tells where a setting's value comes from.
type source int

const (
	// Configured settings are in PVE's configuration, inherited from the
	// template unless the configuration names them.
	Configured source = iota
	// Required settings are the same, but must be configured.
	Required
	// Structural settings are read like configured ones, but changed by other
	// calls than a configuration write: a disk's size and its storage.
	Structural
	// Local settings are this provider's own; PVE knows nothing of them.
	Local
	// Reported settings are found out at refresh and cannot be configured.
	Reported
	// Secret settings are write-only: no plan and no state holds them, and what
	// PVE has cannot be read.
	Secret
)

// Group is an object of settings or, with slots, a map of such objects.
type Group struct {
	Name string
	Doc  string
	// Slots is set for a map keyed by slot.
	Slots *Slots
	// Device is the configuration key of the one device that the group is, which
	// may be there or not.
	Device string
	// InDevices is set where the attribute "devices" shows what the group configures.
	InDevices bool
	// Volume tells which values of a device or a slot are volumes that go with the guest,
	// and that somebody has to have put there; nil is none.
	Volume func(value string) bool
	// Lasting devices are never taken away: one that is no longer configured stays as
	// it is.
	Lasting bool
	// Live tells when a device that comes or goes does so in a running VM.
	Live Live
	// Uses are what a change of anything in it needs of the token.
	Uses []Use
	// Presence is set where an object means something though nothing is in it, as
	// cloud_init = {} asks for a drive.
	Presence bool
	Settings []Setting
	Groups   []*Group
	// Arrange adapts a planned object whose settings depend on each other; held is what
	// state has.
	Arrange func(config, planned, held map[string]attr.Value)
}

// None is what a setting holds that PVE's configuration does not mention.
func (s *Setting) None() attr.Value {
	if s.Absent != nil {
		return s.Absent
	}
	return s.Form.Null()
}

// keyIn is the configuration key of the setting in a slot, or outside of any
// with "".
func (s *Setting) keyIn(slotKey string) string {
	return cmp.Or(s.Key, slotKey)
}

// attribute is the setting's schema.
func (s *Setting) attribute() schema.Attribute {
	return s.Form.Attribute(s.Description(), mode{
		required: s.Source == Required,
		optional: s.Source != Required && s.Source != Reported,
		computed: s.Source != Required && s.Source != Secret,
		secret:   s.Source == Secret,
	})
}

// objectTypes remembers the types of the table's groups, which never change.
var objectTypes sync.Map

// ObjectType is the type of the group's object, or of one slot's.
func (g *Group) ObjectType() types.ObjectType {
	if known, ok := objectTypes.Load(g); ok {
		return known.(types.ObjectType)
	}
	typ := g.buildType()
	objectTypes.Store(g, typ)
	return typ
}

func (g *Group) buildType() types.ObjectType {
	attributes := make(map[string]attr.Type, len(g.Settings)+len(g.Groups))
	for i := range g.Settings {
		attributes[g.Settings[i].Name] = g.Settings[i].Form.Typ()
	}
	for _, sub := range g.Groups {
		attributes[sub.Name] = sub.Typ()
	}
	return types.ObjectType{AttrTypes: attributes}
}

// Typ is the type of the group's attribute.
func (g *Group) Typ() attr.Type {
	if g.Slots != nil {
		return types.MapType{ElemType: g.ObjectType()}
	}
	return g.ObjectType()
}

// Attributes is the schema of the group's content.
func (g *Group) Attributes() map[string]schema.Attribute {
	attributes := make(map[string]schema.Attribute, len(g.Settings)+len(g.Groups))
	for i := range g.Settings {
		attributes[g.Settings[i].Name] = g.Settings[i].attribute()
	}
	for _, sub := range g.Groups {
		attributes[sub.Name] = sub.attribute()
	}
	return attributes
}

// attribute is the group's schema.
func (g *Group) attribute() schema.Attribute {
	if g.Slots == nil {
		return schema.SingleNestedAttribute{Optional: true, Computed: !g.holdsSecret(), MarkdownDescription: g.Doc, Attributes: g.Attributes()}
	}
	return schema.MapNestedAttribute{
		Optional: true, Computed: true, MarkdownDescription: g.Doc,
		Validators:   []validator.Map{mapvalidator.KeysAre(g.Slots.validator())},
		NestedObject: schema.NestedAttributeObject{Attributes: g.Attributes()},
	}
}

// Effective are the settings of the group that PVE has, to be read and not configured.
func (g *Group) Effective() *Group {
	effective := g.Without(func(s *Setting) bool { return s.Source == Local || s.Source == Secret || s.IsDerived() })
	effective.report()
	return effective
}

// report has nothing of the group be configured.
func (g *Group) report() {
	for i := range g.Settings {
		g.Settings[i].Source = Reported
	}
	for _, sub := range g.Groups {
		sub.report()
	}
}

// Without is the group without some of its settings, at every depth, without what is named,
// and without what is empty then.
func (g *Group) Without(leftOut func(*Setting) bool, names ...string) *Group {
	copied := *g
	copied.Settings, copied.Groups = nil, nil
	for _, s := range g.Settings {
		if !leftOut(&s) && !slices.Contains(names, s.Name) {
			copied.Settings = append(copied.Settings, s)
		}
	}
	for _, sub := range g.Groups {
		if sub = sub.Without(leftOut); len(sub.Settings)+len(sub.Groups) > 0 && !slices.Contains(names, sub.Name) {
			copied.Groups = append(copied.Groups, sub)
		}
	}
	return &copied
}

// ComputedAttributes is the schema of the group's content where nothing can be
// configured.
func (g *Group) ComputedAttributes() map[string]schema.Attribute {
	attributes := make(map[string]schema.Attribute, len(g.Settings)+len(g.Groups))
	for i := range g.Settings {
		attributes[g.Settings[i].Name] = g.Settings[i].attribute()
	}
	for _, sub := range g.Groups {
		attributes[sub.Name] = sub.computedAttribute()
	}
	return attributes
}

func (g *Group) computedAttribute() schema.Attribute {
	attributes := g.ComputedAttributes()
	if g.Slots == nil {
		return schema.SingleNestedAttribute{Computed: true, MarkdownDescription: g.Doc, Attributes: attributes}
	}
	return schema.MapNestedAttribute{
		Computed: true, MarkdownDescription: g.Doc, NestedObject: schema.NestedAttributeObject{Attributes: attributes},
	}
}

// Has reports whether a configuration key is that of the group's device, or of a slot.
func (g *Group) Has(key string) bool {
	return g.Device != "" && g.Device == key || g.Slots != nil && g.Slots.Names.Has(key)
}

// AllLocal reports whether the group holds nothing but this provider's own
// settings.
func (g *Group) AllLocal() bool {
	return len(g.Groups) == 0 && !slices.ContainsFunc(g.Settings, func(s Setting) bool { return s.Source != Local })
}

// null is the absence of the group.
func (g *Group) null() attr.Value {
	if g.Slots != nil {
		return types.MapNull(g.ObjectType())
	}
	return types.ObjectNull(g.ObjectType().AttrTypes)
}

// unknown is the group known after apply.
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

// Fields are the attributes of an object, nil for a null or unknown one.
func Fields(value attr.Value) map[string]attr.Value {
	object, ok := value.(types.Object)
	if !ok || object.IsNull() || object.IsUnknown() {
		return nil
	}
	return object.Attributes()
}

// Entries are the elements of a map, nil for a null or unknown one.
func Entries(value attr.Value) map[string]attr.Value {
	mapping, ok := value.(types.Map)
	if !ok || mapping.IsNull() || mapping.IsUnknown() {
		return nil
	}
	return mapping.Elements()
}

// IsNull reports whether there is no value: null, or no holder at all.
func IsNull(value attr.Value) bool {
	return value == nil || value.IsNull()
}

// IsKnown reports whether there is a value that is known and not null.
func IsKnown(value attr.Value) bool {
	return !IsNull(value) && !value.IsUnknown()
}

// Walk visits each setting of the group that a value configures, and each slot.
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
	attributes := Fields(value)
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Source != Local && !IsNull(attributes[s.Name]) {
			visit(at.AtName(s.Name))
		}
	}
	for _, sub := range g.Groups {
		if content, ok := attributes[sub.Name]; ok {
			sub.Walk(at.AtName(sub.Name), content, visit)
		}
	}
}

// unknownObject is one object of the group known after apply.
func unknownObject(g *Group) attr.Value {
	return types.ObjectUnknown(g.ObjectType().AttrTypes)
}
