package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
)

// Reader converts a guest's or object's configuration in PVE to the values of a table's settings.
type Reader struct {
	// Values is the configuration in PVE, with pending changes merged in.
	Values  map[string]string
	Purpose purpose
	// Filled makes the reader also read the values that PVE assigns itself, even if they are not configured.
	Filled bool
	// Storages has the storage of each disk, by slot, as the last apply saw it. Some defaults of a disk depend on its
	// storage. See [Writer.Storages].
	Storages map[string]DiskStorage
	// IsOnARMNode is set if the guest's node is known to be an ARM node.
	IsOnARMNode bool
	// problems are the errors for values that could not be parsed.
	problems []error
}

// purpose is the reason for reading a configuration from PVE. It decides whether the values in the state or plan are
// kept or replaced.
type purpose int

const (
	// Refreshing reads the actual value, keeping the state's spelling if the two are equivalent.
	// Settings that are null in the state are not read.
	Refreshing purpose = iota
	// Settling completes the state after an apply: known planned values are kept, and unknown values are read from
	// PVE.
	Settling
	// Importing reads a resource that has no prior values, including all of its device slots.
	Importing
	// Owning is for the refresh of an object, such as a pool, all of whose settings the resource manages. It also reads
	// the settings that are not configured. They stay null if they have their default value.
	Owning
)

// Group reads a group. prior is its value in the state or plan, and slotKey the configuration key
// of the enclosing slot.
func (r *Reader) Group(g *Group, slotKey string, prior attr.Value) attr.Value {
	isPlanned := r.Purpose == Settling && IsKnown(prior)
	switch {
	case r.Purpose == Owning:
		return r.owned(g, prior)
	case r.Purpose != Importing && IsNull(prior):
		return g.null()
	case g.Presence && r.Purpose == Importing && !r.containsAny(g):
		return g.null()
	case g.Device != "" && r.Values[g.Device] == "" && !isPlanned:
		return g.null()
	case g.Device != "":
		return r.Object(g, g.Device, prior)
	case g.Slots == nil:
		return r.Object(g, slotKey, prior)
	}
	return r.SlotsOf(g, prior)
}

// owned reads a group for the purpose [Owning], in which the resource manages all settings of its object.
func (r *Reader) owned(g *Group, prior attr.Value) attr.Value {
	if g.Slots == nil {
		read := r.Object(g, g.Device, prior)
		mayBeEmpty := (g.Device == "" && allNull(prior)) || r.Values[g.Device] != ""
		staysEmptyObject := mayBeEmpty && !IsNull(prior)
		if staysEmptyObject || !allNull(read) {
			return read
		}
		return g.null()
	}
	elements, known := map[string]attr.Value{}, Entries(prior)
	for _, slot := range g.Slots.Found(r.Values) {
		elements[slot] = r.Object(g, g.Slots.KeyOf(slot), known[slot])
	}
	if len(elements) == 0 && IsNull(prior) {
		return g.null()
	}
	return g.Mapping(elements)
}

// SlotsOf reads a map of devices. prior is the map's value in the state or plan.
func (r *Reader) SlotsOf(g *Group, prior attr.Value) attr.Value {
	if r.Values == nil && Entries(prior) == nil {
		return g.null()
	}
	found := map[string]bool{}
	for _, slot := range g.Slots.Found(r.Values) {
		found[slot] = true
	}
	elements := map[string]attr.Value{}
	known := Entries(prior)
	if r.Purpose == Importing || known == nil {
		for slot := range found {
			elements[slot] = r.Object(g, g.Slots.KeyOf(slot), nil)
		}
		return g.Mapping(elements)
	}
	for slot, element := range known {
		exists := r.Purpose == Settling || found[slot]
		if exists || (g.Slots.MayBeEmpty && g.isEmpty(element)) {
			elements[slot] = r.Object(g, g.Slots.KeyOf(slot), element)
		}
	}
	return g.Mapping(elements)
}

// isEmpty reports whether an object has no value that PVE would store.
func (g *Group) isEmpty(object attr.Value) bool {
	fields := Fields(object)
	for i := range g.Settings {
		if s := &g.Settings[i]; IsKnown(fields[s.Name]) && s.Form.Print(fields[s.Name]) != "" {
			return false
		}
	}
	return !slices.ContainsFunc(g.Groups, func(sub *Group) bool { return !sub.isEmpty(fields[sub.Name]) })
}

// Object reads one object of a group.
func (r *Reader) Object(g *Group, slotKey string, prior attr.Value) attr.Value {
	before := Fields(prior)
	read := make(map[string]attr.Value, len(g.Settings)+len(g.Groups))
	for i := range g.Settings {
		s := &g.Settings[i]
		read[s.Name] = r.setting(s, slotKey, before[s.Name])
	}
	for _, sub := range g.Groups {
		read[sub.Name] = r.Group(sub, slotKey, before[sub.Name])
	}
	if _, outermost := prior.(rootObject); outermost {
		return rootObject{g.ObjectType().AttrTypes, read}
	}
	return g.Object(read)
}

func (r *Reader) setting(s *Setting, slotKey string, prior attr.Value) attr.Value {
	isAlwaysRead := r.Purpose == Importing || s.Source == Reported || s.Filled
	switch {
	case s.Source == Secret:
		return s.Form.Null()
	case r.Purpose == Owning:
		return r.own(s, slotKey, prior)
	case IsNull(prior) && !isAlwaysRead:
		return s.Form.Null()
	case r.Purpose == Settling && prior != nil && !prior.IsUnknown(), s.Source == Local && IsKnown(prior):
		return prior
	case s.Source == Local && s.Imported != nil:
		return s.Imported
	case s.Source == Local:
		return s.None()
	}
	actual := r.Value(s, slotKey)
	if r.Purpose != Refreshing || !IsKnown(prior) {
		return actual
	}
	if s.ByName && IsKnown(actual) {
		actual = onlyNamed(actual, itemNames(prior))
	}
	if r.equivalent(s, prior, actual) || (IsNull(actual) && r.implies(s, slotKey, prior)) {
		return prior
	}
	return actual
}

// implies reports whether a setting that PVE's configuration omits has the given value anyway, because of other
// settings.
func (r *Reader) implies(s *Setting, slotKey string, value attr.Value) bool {
	get := func(key string) string {
		if storage := r.Storages[slotKey]; key == StorageType && strings.HasPrefix(r.Values[slotKey], storage.Name+":") {
			return storage.Type
		}
		return r.Values[key]
	}
	return s.Implied != nil && s.Implied(s.Form.Print(value), Surroundings{Own: get(s.keyIn(slotKey)), Get: withNode(r.IsOnARMNode, get)})
}

// own reads a setting of an object that the resource manages entirely. It keeps values that PVE
// returns only once, such as a token's secret.
func (r *Reader) own(s *Setting, slotKey string, prior attr.Value) attr.Value {
	actual := s.Form.Null()
	if s.Source != Local {
		actual = r.Value(s, slotKey)
	}
	isReturnedOnlyOnce := s.Source == Reported && s.Policy.MayKeep()
	isOmitted := IsNull(prior) && s.Source == Configured
	isLeftAlone := (s.Policy.MayKeep() || s.Policy.StartsUnmanaged()) && !r.Filled
	switch {
	case s.Source == Local && prior != nil, isReturnedOnlyOnce && IsNull(actual) && prior != nil:
		return prior
	case IsKnown(prior) && r.equivalent(s, prior, actual):
		return prior
	case isOmitted && IsKnown(actual) && s.IsAbsent(actual), isOmitted && isLeftAlone:
		return s.Form.Null()
	}
	return actual
}

// equivalent reports whether the actual value is equivalent to the prior value. PVE stores an empty string or
// collection as unset.
func (r *Reader) equivalent(s *Setting, prior, actual attr.Value) bool {
	if IsNull(actual) {
		return s.Form.Print(prior) == ""
	}
	if _, isSize := s.Form.(Gib); isSize {
		return BytesOf(actual).Satisfies(BytesOf(prior))
	}
	return Satisfies(s.Form, actual, prior)
}

// Value returns the value that a setting has in PVE's configuration, or its default if the configuration omits it.
func (r *Reader) Value(s *Setting, slotKey string) attr.Value {
	if r.Values == nil {
		return s.Form.Null() // No configuration was read from PVE.
	}
	text, ok := s.Place.Get(r.Values[s.keyIn(slotKey)])
	if !ok {
		return s.Omitted(Surroundings{Own: r.Values[s.keyIn(slotKey)], Get: withNode(r.IsOnARMNode, func(key string) string { return r.Values[key] })})
	}
	value, err := s.Form.Parse(text)
	if err != nil {
		r.problems = append(r.problems, fmt.Errorf("%s: %w", s.keyIn(slotKey), err))
		return s.None()
	}
	return value
}

// containsAny reports whether PVE's configuration contains any setting of the group.
func (r *Reader) containsAny(g *Group) bool {
	for i := range g.Settings {
		s := &g.Settings[i]
		if s.Place == nil || s.Key == "" {
			continue
		}
		if _, ok := s.Place.Get(r.Values[s.Key]); ok {
			return true
		}
	}
	for _, sub := range g.Groups {
		if sub.Slots == nil && r.containsAny(sub) {
			return true
		}
		if sub.Slots != nil && len(sub.Slots.Found(r.Values)) > 0 {
			return true
		}
	}
	return false
}

// Err returns the joined parse errors.
func (r *Reader) Err() error { return errors.Join(r.problems...) }
