package objects

import (
	"context"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// Kind describes one type of object. Only Name, Noun, Doc, ID, Settings and the paths are
// required; a nil function does nothing. What concerns a single key is in that key's row.
//
// An object is identified by its name, and by IsSame. It has no marker, because PVE shows comments in
// its lists. An existing object is taken over only by an import, and none is deleted that has changed
// since it was last read.
type Kind struct {
	// Name is the resource type without the provider's prefix: "pool".
	Name string
	// Noun precedes the id in messages: "pool", "certificate of node".
	Noun string
	// Plural optionally names a data source that lists all objects, without the prefix: "pools".
	Plural string
	// DataSourceDoc, if set, describes a data source of the same Name that reads all Sections.
	DataSourceDoc string
	Doc           string
	// ID is the import id, with attributes in braces: "{user_id}!{name}".
	ID string
	// Settings are the attributes. Those in the ID are required and force replacement.
	Settings settings.Group
	// Types are the mutually exclusive groups of Settings, such as "nfs" and "cifs" of a storage.
	// PVE's key for the choice is "type".
	Types []string
	// Versions are the PVE versions that have such objects.
	Versions Versions
	// Scopes maps each kind of [privileges.Scope] to the attribute that names the object on which
	// privileges are needed. The privileges are the capability with the kind's Name.
	Scopes map[string]string
	// Guests returns the sorted VMIDs of the guests with which PVE deletes the object, or a part of
	// it. The object is restored when one of them is replaced.
	Guests func(settings.Document) []int
	// Recreatable is set if it is ordinary to delete an object and create it again, so that a plan may do
	// that at two addresses. Its secrets must be settings at the top level.
	Recreatable bool
	// LosesNothingIfReplaced turns off the warning that an unknown value forces replacement.
	LosesNothingIfReplaced bool
	// Staged is set if changes stay pending until another resource activates them. See [IsOwnChange].
	Staged bool

	// The API: List and Item, or Sections, or Calls.

	// List is the path of all objects, and Item that of one.
	List, Item proxmox.ObjectPath
	// CreatePath is where an object is created. It defaults to List.
	CreatePath proxmox.ObjectPath
	// Query makes the list return all attributes.
	Query url.Values
	// Lookup selects when Item is read instead of List.
	Lookup Lookup
	// IsListedFor optionally reports whether List shows an object to a token with these permissions. An object that it
	// lacks is then missing, whatever the error of Item would be.
	IsListedFor func(granted proxmox.Permissions, names map[string]string) bool
	// Updates selects how PVE takes changes.
	Updates UpdateStyle
	// Parent is set for objects that PVE lists inside another object.
	Parent *Parent
	// Sections are the paths of an object that always exists, such as the cluster's options. Only
	// its configured attributes are read and changed.
	Sections []Section
	// Calls replace the standard requests.
	Calls *Calls
	// Tasks are the types of the tasks that changes run in. After a lost response they are awaited
	// before the object is read.
	Tasks []string

	// Reading.

	// IsSame reports whether an object that Calls has read under the known name is the known one. It
	// is for objects to which PVE gives an id that it never reuses.
	IsSame func(known settings.Document, found proxmox.Object) bool
	// IsVacant reports whether a resource may be created for an object that exists, because that has no settings to lose.
	IsVacant func(plan settings.Document, found proxmox.Object) bool
	// Gradual describes an attribute that reaches its value only some time after an update.
	Gradual *Gradual
	// ShownSecrets are the keys of the write-only settings that PVE returns, so that a plan can compare them.
	ShownSecrets []string
	// Displaced names a text setting that is unmanaged until it is configured, and that Encode deletes when other settings take its place. The refresh
	// records its value, so that the plan can name it and the apply deletes no other.
	Displaced string
	// Decode converts an object of a response to the keys of the Settings.
	Decode func(proxmox.Object)
	// Reconcile completes an incomplete or ambiguous response from the known state or plan.
	Reconcile func(known settings.Document, found proxmox.Object)
	// HideInQuery reports whether `terraform query` omits an object.
	HideInQuery func(proxmox.Object) bool
	// Inspect warns of an object that exists but cannot work. It runs after each create, update
	// and refresh, with the State and no Plan.
	Inspect func(context.Context, *Change)

	// Planning, in this order.

	// Validate checks a configuration without the cluster.
	Validate func(config settings.Document, diags *diag.Diagnostics)
	// Adjust corrects the plan of a new or existing object where that needs the cluster, or compares it with the
	// other objects of the run. Unlike Check, it also runs in a plan without changes.
	Adjust func(context.Context, *Change)
	// Planned returns what the plans of other resources are to see of a new or changed object in List, such as
	// [PlannedKeys]. It must return no secret.
	Planned func(*Change) proxmox.Object
	// Check reports what would fail at apply.
	Check func(context.Context, *Change)
	// Deletion checks an object that is destroyed or replaced.
	Deletion Deletion
	// UpdateRemedies has the way out of an update that PVE rejects, by a part of PVE's error.
	UpdateRemedies map[string]string

	// Applying, in this order.

	// Encode adapts the parameters of a request before it is sent. It may send a part of an update
	// itself and remove that from the parameters.
	Encode func(context.Context, Request) error
	// After finishes each change that PVE only starts.
	After func(ctx context.Context, client *proxmox.Client, object settings.Document) error
	// KeepResponse saves what PVE returns only at creation. If that response is lost, the object is recreated.
	KeepResponse func(object settings.Document, response proxmox.Object) error
}

// UpdateStyle is how PVE takes changes of an object.
type UpdateStyle int

const (
	// PlainUpdates send the changed keys, and the removed ones in the parameter "delete".
	PlainUpdates UpdateStyle = iota
	// WithDigest also sends the digest that was read, so that no concurrent change is lost.
	WithDigest
	// UnsetByEmpty is for objects without the parameter "delete": an empty value unsets a key.
	UnsetByEmpty
	// PutOnly is for entries without a path of their own: PUT adds or changes one, and removes it
	// with delete=1. An empty value unsets a key.
	PutOnly
)

// Parent is the object that contains the objects of a kind, as a user contains its tokens.
type Parent struct {
	// Item is the parent's path. If the parent does not exist, PVE denies access to the child.
	Item proxmox.ObjectPath
	// Children returns the objects in an entry of the list, with the keys of the settings. It
	// replaces [Kind.Decode].
	Children func(proxmox.Object) []proxmox.Object
}

// Request is a request that is about to be sent for an object.
type Request struct {
	Client *proxmox.Client
	// Names are the object's identifying keys.
	Names  map[string]string
	Params url.Values
	// IsUpdate is set if the request changes an existing object.
	IsUpdate bool
	// Found is the object before an update. It is nil for a kind with Sections.
	Found proxmox.Object
	// Displaced is the value of [Kind.Displaced] at the last refresh, or "" if the state has it.
	Displaced string
	// Sent gets the keys of the top-level secrets that [Kind.Encode] has sent itself in an update. The state
	// records their versions even if the rest fails.
	Sent map[string]bool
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
	// Rechecks is set if the apply repeats a check of the deletion.
	Rechecks bool
	// Displaced is the value of [Kind.Displaced] at the last refresh, or "" if the state has it.
	Displaced string
	// RequiresReplace is where [Kind.Adjust] adds the changed attributes that this version of PVE cannot update.
	RequiresReplace path.Paths

	kind *Kind
	// data is set in a plan, and in a deletion.
	data *tfbase.ProviderData
	// waived is set if [Deletion.AllowedInDestroy] applies.
	waived bool
	// isForced is set in a replacement whose warnings the CLI discards.
	isForced bool
	// users is nil unless [Deletion.Users] is read.
	users *shownUsers
	// afterwards has the warnings that are due once the object is deleted.
	afterwards diag.Diagnostics
	// found is the object as it was just read, or nil if it was not read.
	found proxmox.Object
	// reapplies is set if the object is only restored because its guest is replaced.
	reapplies bool
}

// placeholder matches an attribute in [Kind.ID].
var placeholder = lazyregexp.New(`\{(\w+)\}`)

// IDNames returns the attributes that identify an object.
func (k *Kind) IDNames() []string {
	var names []string
	for _, found := range placeholder.FindAllStringSubmatch(k.ID, -1) {
		names = append(names, found[1])
	}
	return names
}

// id returns the import id of an object, or "" if it is not known yet.
func (k *Kind) id(d settings.Document) string { return k.idOf(d.Text) }

func (k *Kind) idOf(textOf func(attribute string) string) string {
	id := k.ID
	for _, name := range k.IDNames() {
		text := textOf(name)
		if text == "" {
			return ""
		}
		id = strings.Replace(id, "{"+name+"}", text, 1)
	}
	return id
}

// quotedPlaceholder matches a placeholder after [regexp.QuoteMeta].
var quotedPlaceholder = lazyregexp.New(`\\\{\w+\\\}`)

// parseID extracts the identifying attributes from an import id.
func (k *Kind) parseID(id string) (values map[string]string, ok bool) {
	form := quotedPlaceholder.ReplaceAllString(regexp.QuoteMeta(k.ID), "(.+?)")
	form = strings.Replace(form, "(.+?)!", "(.+)!", 1) // A user id may contain "!" too.
	found := lazyregexp.New("^" + form + "$").FindStringSubmatch(id)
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

// rows returns the settings that match, from all groups.
func rows(g *settings.Group, match func(*settings.Setting) bool) []*settings.Setting {
	var found []*settings.Setting
	for i := range g.Settings {
		if s := &g.Settings[i]; match(s) {
			found = append(found, s)
		}
	}
	for _, sub := range g.Groups {
		found = append(found, rows(sub, match)...)
	}
	return found
}

// keysWhere returns PVE's keys of the settings that match, each once.
func (k *Kind) keysWhere(match func(*settings.Setting) bool) []string {
	var keys []string
	for _, s := range rows(&k.Settings, match) {
		keys = append(keys, s.Key)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func isAlwaysSent(s *settings.Setting) bool { return s.AlwaysSent }

// IsRefresh reports whether [Kind.Inspect] runs after a refresh rather than a change.
func (c *Change) IsRefresh() bool { return c.found != nil }

// Found returns the object as a refresh has just read it, or nil after a change.
func (c *Change) Found() proxmox.Object { return c.found }
