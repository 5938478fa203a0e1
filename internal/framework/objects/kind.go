// Package objects is the table of what stands around guests: pools, users, rules, storages …
// PVE keeps them in lists that are all alike. A row says where one is and what it has;
// schema, plan, create, read, update, delete, import and list resource follow.
package objects

import (
	"context"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/framework/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// Kind is a row of the table.
//
// Two objects of one name there cannot be, so that the name tells which one is meant. One
// that exists already is never taken over but by an import, and none is deleted that was
// changed since it was last read. Nobody but its name marks it: PVE shows comments in lists,
// where a marker would be read by people.
type Kind struct {
	// Name is that of the resource's type, without the provider's: "pool".
	Name string
	// Noun is what users call one: "pool".
	Noun string
	// Plural is the name of the data source that lists all, without the provider's: "pools".
	// Without one there is none.
	Plural string
	Doc    string
	// List is the path of all, and Item that of one.
	List, Item proxmox.ObjectPath
	// Sections are where an object is that is always there, such as the options of the cluster,
	// and has no list and no item. It is not made, and nothing of it is looked at or changed
	// but what is configured.
	Sections []Section
	// Made is the path where one is made, if that is not the list's.
	Made proxmox.ObjectPath
	// Query has the list tell all that there is to an object.
	Query url.Values
	// Brief lists tell too little, so that each object is read by itself.
	Brief bool
	// ByItem kinds may have thousands of objects, or a digest that the list lacks: only a refresh
	// reads their list.
	ByItem bool
	// Parts are the objects in an entry of the list, as tokens are told with their users; nil
	// is the entry itself.
	Parts func(proxmox.Object) []proxmox.Object
	// In is the path of what the object is in, without which it is not there: PVE refuses to
	// say anything of it then.
	In proxmox.ObjectPath
	// Facts are no objects to PVE: PUT states one, and denies it with delete=1.
	Facts bool
	// ID is how one is named in an import, with attributes in braces: "{user_id}!{name}".
	ID string
	// Settings are its attributes. Those of the ID are required and fixed.
	Settings settings.Group
	// Types are the groups of the settings that only objects of one type have, whose names are
	// the types': of "nfs" and "cifs" one storage has one. PVE's key for it is "type".
	Types []string
	// Scope is what [privileges.Scope] calls such an object, "" where it has no path of its
	// own there. What it takes of the token is the capability of the kind's name.
	Scope string
	// Uses are attributes that name other objects on which it takes something, by what
	// [privileges.Scope] calls those.
	Uses map[string]string
	// Since is the first version of PVE that has such objects, Until the last one; 0 is any.
	// Instead says what the others have, as a sentence.
	Since, Until int
	Instead      string
	// Loses are sets out of which PVE takes what is deleted, which may be in the same run:
	// groups out of their users, guests out of their rules.
	Loses []string
	// Guests are the ids of the guests with which PVE deletes the object, or a part of it, sorted.
	// It is restored when one of them is replaced. Nil for kinds that name no guests.
	Guests func(settings.Document) []int
	// Always are keys that PVE wants with every change.
	Always []string
	// Lines are keys that PVE takes several times, once for each line of the value.
	Lines []string
	// Blank objects have no parameter that deletes a key: an empty one does.
	Blank bool
	// Guarded objects have a digest, which a change carries so that none gets lost.
	Guarded bool
	// Seen turns an entry of a list into the keys of the settings; nil where it has them.
	Seen func(proxmox.Object)
	// Hides tells which objects `terraform query` leaves out; nil lists all.
	Hides func(proxmox.Object) bool
	// Sent changes the parameters of a call before it is made; nil leaves them.
	Sent func(ctx context.Context, client *proxmox.Client, params url.Values) error
	// Apart makes the part of a change that has a call of its own, and takes it out of the
	// parameters; nil is none.
	Apart func(ctx context.Context, client *proxmox.Client, names map[string]string, params url.Values) error
	// Told keeps what PVE tells of a new object and never again; nil is nothing. One whose
	// creation got no answer is made anew.
	Told func(object settings.Document, told proxmox.Object) error
	// Tasks are the kinds of tasks that changes run in: where an answer is lost, they are
	// awaited before a look tells what has become of it.
	Tasks []string
	// Calls are those of a kind that PVE keeps unlike others; nil are the table's own.
	Calls *Calls
	// Adjust corrects the plan of an existing object where that takes the cluster; nil leaves it.
	Adjust func(context.Context, *Change)
	// Check finds what can be known to be wrong before an apply; nil finds nothing.
	Check func(context.Context, *Change)
	// Validate checks a configuration without the cluster; nil finds nothing.
	Validate func(config settings.Document, diags *diag.Diagnostics)
	// Verify checks an object that was created or updated, which is the Plan of its change and
	// is in the state already; nil is no check.
	Verify func(context.Context, *Change)
	// Inspect adds warnings of an object that exists and cannot work. It runs in each refresh,
	// with the State and no Plan; nil is no check.
	Inspect func(context.Context, *Change)
	// Reconcile corrects what was found by what is known of the object, where PVE's response can
	// mean two things; nil leaves it.
	Reconcile func(known settings.Document, found proxmox.Object)
	// Deletion checks an object that is destroyed or replaced.
	Deletion Deletion
	// After ends each change, where PVE does nothing before it is told to; nil is none.
	After func(ctx context.Context, client *proxmox.Client, object settings.Document) error
}

// Change is what a plan is about to do with one object.
type Change struct {
	Client *proxmox.Client
	// State is what there is, without values where the object is yet to be made; Plan what
	// there will be, without values where it is to be deleted.
	State, Plan settings.Document
	// Config is the configuration of a plan, which alone has the write-only values.
	Config settings.Document
	Diags  *diag.Diagnostics
	// Deletes is set where the object of the State is destroyed or replaced.
	Deletes bool

	kind *Kind
	// found is the object as it was read a moment ago; nil where it was not.
	found proxmox.Object
	// reapplies is set where the object is only restored for a guest that is replaced.
	reapplies bool
}

// placeholder is an attribute in an ID.
var placeholder = regexp.MustCompile(`\{(\w+)\}`)

// IDNames are the attributes that identify an object.
func (k *Kind) IDNames() []string {
	var names []string
	for _, found := range placeholder.FindAllStringSubmatch(k.ID, -1) {
		names = append(names, found[1])
	}
	return names
}

// id is how the object of a document is named in an import; "" where that is not known yet.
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

// quoted is a placeholder as a regular expression has it.
var quoted = regexp.MustCompile(`\\\{\w+\\\}`)

// parseID finds the identifying attributes in the id of an import.
func (k *Kind) parseID(id string) (values map[string]string, ok bool) {
	form := quoted.ReplaceAllString(regexp.QuoteMeta(k.ID), "(.+?)")
	form = strings.Replace(form, "(.+?)!", "(.+)!", 1) // The id of a user may hold one, too.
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

// names are the keys of PVE that name the object of a document.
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

// find looks for an object. A refresh takes the lists that all share; what is to be changed
// is looked at anew. It is not there only where PVE says so: a list leaves out what the
// token may not see.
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
	if !k.Brief && k.List != "" && (refresh || !k.ByItem) {
		found, there, err = k.inList(ctx, client, names, refresh)
		if err != nil && !apierrors.IsNotFound(err) {
			return nil, false, err
		}
		if there || k.Facts || k.Item == k.List {
			return found, there, nil
		}
	}
	if strings.Contains(string(k.Item), "{type}") && names["type"] == "" {
		all, err := client.Objects.Read(ctx, k.List, names, nil) // An import names no type.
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
		maps.Copy(all[0], names) // PVE need not repeat what it was asked for.
	}
	found, there = k.among(all, names)
	return found, there, nil
}

// among finds the object of the names.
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
	if k.Seen == nil {
		return entry
	}
	entry = maps.Clone(entry)
	k.Seen(entry)
	return entry
}

// read puts what PVE says of an object into its document; after an import with what PVE has
// filled in by itself.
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
		diags.AddError("Proxmox VE says of the "+k.Noun+" what the provider cannot read", err.Error())
	}
	return d
}
