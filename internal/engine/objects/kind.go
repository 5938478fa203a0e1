// Package objects implements the resources for cluster and node objects, such as pools, users, HA
// rules and storages. PVE keeps them in lists with a uniform API. A [Kind] gives the API paths and
// attributes of one type; schema, plan, create, read, update, delete, import and list resource are
// derived from it.
package objects

import (
	"context"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// Kind describes one kind of object. Only Name, Noun, Doc, ID, Settings and its paths are
// required; a nil function does nothing.
//
// An object is identified by its name alone: PVE shows comments in lists, where people would
// read a marker. An existing object is taken over only by an import, and none is deleted that
// has changed since it was last read.
type Kind struct {
	// Name is the resource type without the provider's prefix: "pool".
	Name string
	// Noun is what messages call one, before its id: "pool", "certificate of node".
	Noun string
	// Plural is the data source that lists all, without the prefix: "pools"; "" is none.
	Plural string
	Doc    string
	// ID is the import id, with attributes in braces: "{user_id}!{name}".
	ID string
	// Settings are the attributes. Those of the ID are required and fixed.
	Settings settings.Group
	// Types are the groups of Settings that exclude each other, such as "nfs" and "cifs" of a
	// storage. PVE's key for it is "type".
	Types []string
	// Versions are those of PVE that have such objects.
	Versions Versions
	// Scopes names, for each kind of [privileges.Scope], the attribute that holds the object on
	// which privileges are needed. The privileges are the capability of the kind's Name.
	Scopes map[string]string

	// Where the objects are: at List and Item, in Sections, or behind Calls.

	// List is the path of all, and Item that of one.
	List, Item proxmox.ObjectPath
	// CreatePath is where one is created, if not at List.
	CreatePath proxmox.ObjectPath
	// In is the path of the parent object. Without the parent, PVE denies access to Item.
	In proxmox.ObjectPath
	// Query makes the list return all attributes.
	Query url.Values
	// Lookup says when Item is read instead of List.
	Lookup Lookup
	// Sections are where an object is that always exists, such as the options of the cluster.
	// Only its configured attributes are read and changed.
	Sections []Section
	// Calls replace the standard requests.
	Calls *Calls

	// How PVE takes changes.

	// PutOnly objects are entries without a path of their own: PUT adds one, and removes it with delete=1.
	PutOnly bool
	// UnsetByEmpty objects have no parameter "delete": an empty value unsets a key.
	UnsetByEmpty bool
	// HasDigest objects send their digest with an update, so that no concurrent change is lost.
	HasDigest bool
	// Always are keys that PVE requires in every update.
	Always []string
	// RepeatedKeys are sent once for each line of their value.
	RepeatedKeys []string
	// Tasks are the types of tasks that changes run in. After a lost response they are awaited
	// before the object is read.
	Tasks []string
	// ShrinkingSets are attributes from which PVE removes what is deleted, maybe in the same run:
	// groups from their users, guests from their rules.
	ShrinkingSets []string
	// Guests returns the sorted ids of the guests with which PVE deletes the object, or a part of
	// it. It is restored when one of them is replaced.
	Guests func(settings.Document) []int

	// Reading.

	// Parts returns the objects in an entry of the list, such as the tokens of a user, in place of Decode.
	Parts func(proxmox.Object) []proxmox.Object
	// Decode turns an object of a response into the keys of the Settings.
	Decode func(proxmox.Object)
	// Reconcile corrects what was found by what is known of the object, where a response is
	// incomplete or ambiguous.
	Reconcile func(known settings.Document, found proxmox.Object)
	// HideInQuery reports whether `terraform query` leaves an object out.
	HideInQuery func(proxmox.Object) bool
	// Inspect warns of an object that exists and cannot work. It runs after each creation, update
	// and refresh, with the State and no Plan.
	Inspect func(context.Context, *Change)

	// Planning, in this order.

	// Validate checks a configuration without the cluster.
	Validate func(config settings.Document, diags *diag.Diagnostics)
	// Adjust corrects the plan of an existing object where that needs the cluster.
	Adjust func(context.Context, *Change)
	// Check finds what would fail in the apply.
	Check func(context.Context, *Change)
	// Deletion checks an object that is destroyed or replaced.
	Deletion Deletion

	// Applying, in this order.

	// Encode changes the parameters of a request before it is sent.
	Encode func(ctx context.Context, client *proxmox.Client, params url.Values) error
	// UpdateApart sends the part of an update that has its own request, and removes it from the parameters.
	UpdateApart func(ctx context.Context, client *proxmox.Client, names map[string]string, params url.Values) error
	// After finishes each change, where PVE does not by itself.
	After func(ctx context.Context, client *proxmox.Client, object settings.Document) error
	// KeepResponse saves what PVE returns only at creation. If that response is lost, the object is recreated.
	KeepResponse func(object settings.Document, response proxmox.Object) error
}

// Versions is a range of major versions of PVE; 0 means no limit.
type Versions struct {
	Since, Until int
	// Instead is a sentence on what to use with other versions.
	Instead string
}

// Lookup selects the path that an object is read from.
type Lookup int

const (
	// InList reads the list, and the item only if the list lacks the object.
	InList Lookup = iota
	// ItemOnChange reads the list only in a refresh, because it may be long or lack the digest.
	ItemOnChange
	// ItemAlways always reads the item, because the list lacks attributes.
	ItemAlways
)

// shortNoun returns the noun without a suffix such as "of node".
func (k *Kind) shortNoun() string {
	noun, _, _ := strings.Cut(k.Noun, " of ")
	return noun
}

// withArticle returns the noun after "a" or "an". Only the acronyms that start with A, H or S take
// "an".
func (k *Kind) withArticle() string {
	if strings.ContainsAny(k.Noun[:1], "AHS") {
		return "an " + k.shortNoun()
	}
	return "a " + k.shortNoun()
}

func (k *Kind) plural() string {
	if stem, cut := strings.CutSuffix(k.shortNoun(), "ry"); cut {
		return stem + "ries"
	}
	return k.shortNoun() + "s"
}

// Change is the planned change of one object.
type Change struct {
	Client *proxmox.Client
	// State is the prior state, which is empty for a create. Plan is the planned state, which is
	// empty for a destroy.
	State, Plan settings.Document
	// Config is the configuration. Only it contains write-only values.
	Config settings.Document
	Diags  *diag.Diagnostics
	// Deletes is set if the object of the State is destroyed or replaced.
	Deletes bool

	kind *Kind
	// found is the object as it was just read, or nil if it was not read.
	found proxmox.Object
	// reapplies is set if the object is only restored because its guest is replaced.
	reapplies bool
}

// placeholder matches an attribute in [Kind.ID].
var placeholder = regexp.MustCompile(`\{(\w+)\}`)

// IDNames returns the attributes that identify an object.
func (k *Kind) IDNames() []string {
	var names []string
	for _, found := range placeholder.FindAllStringSubmatch(k.ID, -1) {
		names = append(names, found[1])
	}
	return names
}

// id returns the import id of an object, or "" if it is not known yet.
func (k *Kind) id(d settings.Document) string {
	id := k.ID
	for _, name := range k.IDNames() {
		text := d.Text(name)
		if text == "" {
			return ""
		}
		id = strings.Replace(id, "{"+name+"}", text, 1)
	}
	return id
}

// quoted matches a placeholder after [regexp.QuoteMeta].
var quoted = regexp.MustCompile(`\\\{\w+\\\}`)

// parseID extracts the identifying attributes from an import id.
func (k *Kind) parseID(id string) (values map[string]string, ok bool) {
	form := quoted.ReplaceAllString(regexp.QuoteMeta(k.ID), "(.+?)")
	form = strings.Replace(form, "(.+?)!", "(.+)!", 1) // A user id may contain "!" too.
	found := regexp.MustCompile("^" + form + "$").FindStringSubmatch(id)
	if found == nil {
		return nil, false
	}
	values = map[string]string{}
	for i, name := range k.IDNames() {
		values[name] = found[i+1]
	}
	return values, true
}

// names returns the identifying keys of an object, as PVE calls them, with their values.
func (k *Kind) names(d settings.Document) map[string]string {
	names, identifying := map[string]string{}, k.IDNames()
	for i := range k.Settings.Settings {
		if s := &k.Settings.Settings[i]; slices.Contains(identifying, s.Name) {
			names[s.Key] = s.Form.Print(d.Values[s.Name])
		}
	}
	if strings.Contains(string(k.Item), "{type}") && k.typeOf(d) != "" {
		names["type"] = k.typeOf(d)
	}
	return names
}

// find reads an object. A refresh uses the lists cached for the run; a change reads it again. The
// object counts as missing only if PVE reports that, because a list omits what the token may not
// see.
func (k *Kind) find(ctx context.Context, client *proxmox.Client, d settings.Document, refresh bool) (found proxmox.Object, there bool, err error) {
	if k.Sections != nil {
		return k.gather(ctx, client, k.names(d), k.keysOf(d), refresh)
	}
	names := k.names(d)
	if k.Calls != nil {
		all, err := k.Calls.Read(ctx, client, names, refresh)
		found, there = k.among(all, names)
		return found, there, err
	}
	if k.List != "" && (k.Lookup == InList || k.Lookup == ItemOnChange && refresh) {
		found, there, err = k.inList(ctx, client, names, refresh)
		if err != nil && !apierrors.IsNotFound(err) {
			return nil, false, err
		}
		if there || k.PutOnly || k.Item == k.List {
			return found, there, nil
		}
	}
	if strings.Contains(string(k.Item), "{type}") && names["type"] == "" {
		all, err := client.Objects.Read(ctx, k.List, names, nil) // An import id has no type.
		entry, listed := k.among(all, names)
		if err != nil || !listed {
			return nil, false, err
		}
		names["type"] = entry["type"]
	}
	all, err := client.Objects.Read(ctx, k.Item, names, nil)
	if apierrors.IsPermission(err) && k.In != "" {
		if _, outer := client.Objects.Read(ctx, k.In, names, nil); apierrors.IsNotFound(outer) {
			err = outer
		}
	}
	if apierrors.IsNotFound(err) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	if len(all) == 1 {
		maps.Copy(all[0], names) // The response may omit the identifying keys.
	}
	found, there = k.among(all, names)
	return found, there, nil
}

// among returns the object with the given identifying keys.
func (k *Kind) among(all []proxmox.Object, names map[string]string) (proxmox.Object, bool) {
	for _, each := range all {
		for _, object := range k.parts(each) {
			if has(object, names) {
				return object, true
			}
		}
	}
	return nil, false
}

func has(object proxmox.Object, names map[string]string) bool {
	for key, name := range names {
		if object[key] != name {
			return false
		}
	}
	return true
}

// parts are the objects in an entry of a list, with the keys of the settings.
func (k *Kind) parts(entry proxmox.Object) []proxmox.Object {
	if k.Parts != nil {
		return k.Parts(entry)
	}
	return []proxmox.Object{k.see(entry)}
}

// see is an entry of a list with the keys of the settings.
func (k *Kind) see(entry proxmox.Object) proxmox.Object {
	if k.Decode == nil {
		return entry
	}
	entry = maps.Clone(entry)
	k.Decode(entry)
	return entry
}

// read copies an object from PVE into its document. After an import it includes the values that PVE
// filled in itself.
func (k *Kind) read(d settings.Document, found proxmox.Object, imported bool, diags *diag.Diagnostics) settings.Document {
	if k.Reconcile != nil {
		found = maps.Clone(found)
		k.Reconcile(d, found)
	}
	reader := settings.Reader{Values: found, Purpose: settings.Owning, Filled: imported}
	if k.Sections != nil {
		reader.Purpose = settings.Refreshing
	}
	d = d.Clone()
	d.Put(reader.Object(&k.Settings, "", d.Object()))
	k.onlyType(d, found)
	if err := reader.Err(); err != nil {
		diags.AddError("Cannot read "+k.called(d)+": unexpected value in the response of Proxmox VE", err.Error())
	}
	return d
}
