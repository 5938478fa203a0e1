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
	"terraform-provider-proxmox/internal/tfbase/run"
)

// Kind describes one type of object, such as a pool or a storage. Only Name, Noun, Doc, ID, Settings and the API
// paths are required; a nil function does nothing. Behavior that concerns a single key belongs in that key's
// [settings.Setting].
//
// An object is identified by its name, and optionally by IsSame. Unlike a guest, it has no ownership marker, because
// PVE shows comments in its lists. The provider takes over an existing object only by an import, and never deletes an
// object that has changed since it was last read.
type Kind struct {
	// Name is the resource type without the provider's prefix: "pool".
	Name string
	// Noun is the word for the type in messages, where it precedes the object's id: "pool", "certificate of node".
	Noun string
	// Plural, if set, is the name of a data source that lists all objects of the type, without the provider's prefix:
	// "pools".
	Plural string
	// DataSourceDoc, if set, adds a data source with the same name as the resource, and is its description. The data
	// source reads all settings in [Kind.Sections].
	DataSourceDoc string
	Doc           string
	// ID is the format of the import id, with attribute names in braces: "{user_id}!{name}".
	ID string
	// Settings are the resource's attributes. The attributes in the ID are required and force replacement.
	Settings settings.Group
	// Types names the mutually exclusive groups of Settings, such as "nfs" and "cifs" of a storage. PVE stores the
	// chosen group in the key "type".
	Types []string
	// Versions is the range of PVE versions that have this type of object.
	Versions Versions
	// Scopes names the attributes that decide on which ACL paths the API token needs privileges. It maps a key of
	// [privileges.Scope] to the attribute that supplies its value. Which privileges are needed is defined by the entry
	// of [privileges.Capabilities] that has this type's Name.
	Scopes map[string]string
	// Guests returns the sorted VMIDs of the guests whose deletion makes PVE delete the object, or a part of it. The
	// provider restores the object when one of these guests is replaced.
	Guests func(settings.Document) []int
	// Recreatable is set if it is normal to delete such an object and create it again. One plan may then destroy the
	// object at one resource address and create it at another. The object's secrets must be top-level settings.
	Recreatable bool
	// IsReplacedIfUnknown is set if an unknown value that may force replacement plans an ordinary one, in place of the
	// update of [tfbase.PlanUndecided]. Set it if the object holds no data, and cannot be deleted under its dependents or
	// is such a dependent: the CLI destroys or moves them first only for a replacement that it sees.
	IsReplacedIfUnknown bool
	// HasData is [tfbase.Stake.HasData].
	HasData bool
	// Owner returns the object whose replacement under the same name makes PVE delete this one, or "". The result is the
	// name in messages, such as "token ann@pve!ci". The provider restores the object after that replacement. It needs Guests.
	// A type with this function is also written again after a plan with unknown values, whatever they come from.
	Owner func(settings.Document) string
	// Staged is set if changes stay pending until another resource activates them. See [IsOwnChange].
	Staged bool

	// The following fields describe the API. Set List and Item, or Sections, or Calls.

	// List is the API path that lists all objects of the type.
	List proxmox.ObjectPath
	// Item is the API path of a single object.
	Item proxmox.ObjectPath
	// CreatePath is the API path at which an object is created. It defaults to List.
	CreatePath proxmox.ObjectPath
	// TypeLists has, for some of [Kind.Types], the API path that lists their objects with the attributes that List lacks.
	// A refresh reads it in place of Item.
	TypeLists map[string]proxmox.ObjectPath
	// Query holds the URL parameters of the list request, which make PVE return all attributes.
	Query url.Values
	// Lookup selects whether an object is read from the list of all objects, or from its own API path.
	Lookup Lookup
	// IsListedFor optionally reports whether PVE's list would show the named object to an API token with the given
	// privileges. If so, an object that is not in the list counts as missing, and its own API path is not read.
	IsListedFor func(granted proxmox.Permissions, names map[string]string) bool
	// Updates selects the style of request with which PVE updates an object.
	Updates UpdateStyle
	// Parent is set for objects that PVE lists inside another object.
	Parent *Parent
	// Sections are the API paths of an object that always exists, such as the cluster's options. Only the configured
	// attributes of such an object are read and changed.
	Sections []Section
	// Calls replace the standard requests, for an API that List and Item cannot describe.
	Calls *Calls
	// Tasks lists the types of the PVE tasks in which changes run. After a lost response, the provider waits for
	// these tasks before it reads the object.
	Tasks []string

	// The following fields affect how an object is read.

	// IsSame reports whether an object that [Calls.Read] has found by name is the object in the state, and not a new
	// one with the same name. Set it for objects to which PVE gives an id that it never reuses.
	IsSame func(known settings.Document, found proxmox.Object) bool
	// IsVacant reports whether a resource may be created although the object already exists, because the object has
	// no settings that could be lost.
	IsVacant func(plan settings.Document, found proxmox.Object) bool
	// Gradual describes an attribute that reaches its value only some time after an update.
	Gradual *Gradual
	// ShownSecrets are the keys of the write-only settings that PVE returns, so that a plan can compare them.
	ShownSecrets []string
	// Displaced names a string setting that the provider does not manage until it is configured, but that [Kind.Encode]
	// has to delete from PVE when other settings supersede it. The refresh records the setting's value in PVE. So the
	// plan can show which value is lost, and the apply deletes only that value.
	Displaced string
	// Decode converts an object in PVE's response, in place, to the keys that the Settings use.
	Decode func(proxmox.Object)
	// Reconcile corrects an object that was read from PVE, where the response omits a value or is ambiguous. It takes
	// the missing information from the state or plan.
	Reconcile func(known settings.Document, found proxmox.Object)
	// HideInQuery reports whether `terraform query` omits an object.
	HideInQuery func(proxmox.Object) bool
	// Inspect warns about an object that exists but cannot work. It runs after each create, update and refresh. The
	// object is in [Change.State], and [Change.Plan] is empty.
	Inspect func(context.Context, *Change)

	// The following fields are used during the plan, in this order.

	// Validate checks a configuration without access to the cluster.
	Validate func(config settings.Document, diags *diag.Diagnostics)
	// Initial returns the values that a new object gets where its configuration has none. Their rows name them in
	// [settings.Setting.Default].
	Initial func(config settings.Document) []InitialValue
	// Adjust corrects the plan of a new or existing object where the correction needs data from the cluster, or
	// compares the object with the other objects of the run. Unlike Check, it also runs in a plan without changes.
	Adjust func(context.Context, *Change)
	// Planned returns a new or changed object as PVE's list will show it after the apply, so that the plans of other
	// resources can see the object. [PlannedKeys] builds such a function. The result must not contain a secret.
	Planned func(*Change) proxmox.Object
	// Check reports during the plan what would fail in the apply.
	Check func(context.Context, *Change)
	// Outlook is set for a type that can be a [Blocker]. It returns what a plan does to the objects that this one uses.
	Outlook func(state, plan settings.Document) run.Outlook
	// Deletion checks an object that is destroyed or replaced, and an update that takes something from its dependents.
	Deletion Deletion
	// UpdateRemedies maps a part of PVE's error message to the advice that is shown when an update fails with that
	// error.
	UpdateRemedies map[string]string

	// The following fields are used during the apply, in this order.

	// Encode adapts the parameters of a request before it is sent. It may send a part of an update itself, and remove
	// that part from the parameters.
	Encode func(context.Context, Request) error
	// AfterDelete runs after the request that deletes the object. Set it if that request only starts the deletion, and
	// further steps have to finish it.
	AfterDelete func(ctx context.Context, client *proxmox.Client, object settings.Document) error
	// KeepResponse saves a value that PVE returns only at creation, such as a token's secret. If that response is
	// lost, the provider recreates the object.
	KeepResponse func(object settings.Document, response proxmox.Object) error
}

// UpdateStyle is the style of request with which PVE updates a type of object.
type UpdateStyle int

const (
	// PlainUpdates send the changed keys, and list the removed keys in the parameter "delete".
	PlainUpdates UpdateStyle = iota
	// WithDigest also sends the digest that was read, so that no concurrent change is lost.
	WithDigest
	// UnsetByEmpty is for objects without the parameter "delete": an empty value unsets a key.
	UnsetByEmpty
	// PutOnly is for entries without an API path of their own, such as ACL entries. A PUT request adds or changes an
	// entry, and removes it with delete=1. An empty value unsets a key.
	PutOnly
)

// Parent describes an object that contains other objects, as a user contains its API tokens.
type Parent struct {
	// Item is the parent's API path. If the parent does not exist, PVE denies access to the child.
	Item proxmox.ObjectPath
	// Children returns the child objects in one entry of the list, converted to the keys that the settings use. It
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
	// Found is the object in PVE before an update. It is nil for a type of object with [Kind.Sections].
	Found proxmox.Object
	// Displaced is the value that the last refresh found in PVE for the setting which [Kind.Displaced] names. It is ""
	// if the state has a value for that setting.
	Displaced string
	// Sent is where [Kind.Encode] adds the keys of the top-level secrets that it has sent itself in an update. The
	// state records the versions of these secrets even if the rest of the update fails.
	Sent map[string]bool
}

// Lookup selects whether an object is read from the list or from its own API path.
type Lookup int

const (
	// InList reads the list of all objects. It reads the object's own API path only if the list lacks the object.
	InList Lookup = iota
	// ItemOnChange reads the list of all objects in a refresh. Before a change it reads the object's own API path,
	// because the list may be long or lack the digest.
	ItemOnChange
	// ItemAlways always reads the object's own API path, because the list of all objects lacks some attributes.
	ItemAlways
)

// shortNoun returns the noun without a suffix such as "of node".
func (k *Kind) shortNoun() string {
	noun, _, _ := strings.Cut(k.Noun, " of ")
	return noun
}

// withArticle returns the type's noun with its indefinite article, such as "a pool" or "an HA rule". It uses "an" only
// for a noun that starts with a capital A, H or S, which is an acronym.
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
	// State is the prior state, which is empty for a create.
	State settings.Document
	// Plan is the planned state, which is empty for a destroy.
	Plan settings.Document
	// Config is the Terraform configuration. Unlike State and Plan, it contains the write-only values.
	Config settings.Document
	Diags  *diag.Diagnostics
	// Deletes is set if the object in State is destroyed or replaced.
	Deletes bool
	// Rechecks is set if the apply is repeating a check of the deletion that already ran in the plan.
	Rechecks bool
	// Confirms is set if that check is about to fail, and so must not rely on what earlier deletions have read.
	Confirms bool
	// Displaced is the value that the last refresh found in PVE for the setting which [Kind.Displaced] names. It is ""
	// if the state has a value for that setting.
	Displaced string
	// RequiresReplace is where [Kind.Adjust] adds the changed attributes that this version of PVE cannot update.
	RequiresReplace path.Paths

	kind *Kind
	// data is the provider's data. It is set in a plan and in a deletion.
	data *tfbase.ProviderData
	// waived is set during `terraform destroy` if [Deletion.AllowedInDestroy] turns [Deletion.Refuse] off.
	waived bool
	// isForced is set in a replacement that -replace, replace_triggered_by or a taint has forced. The apply repeats
	// its warnings, because the CLI may discard those of the plan.
	isForced bool
	// users collects the dependent guests and objects that [Deletion.Users] finds. It is nil unless they are looked up.
	users *ShownUsers
	// afterwards holds the warnings to show once the object has been deleted.
	afterwards diag.Diagnostics
	// found is the object as it was just read, or nil if it was not read.
	found proxmox.Object
	// reapplies is set if no attribute changes, and the update only restores the object after one of its guests is
	// replaced.
	reapplies bool
}

// placeholder matches an attribute name in braces, such as {name}, in the format [Kind.ID].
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

// quotedPlaceholder matches an attribute name in braces once [regexp.QuoteMeta] has escaped the braces.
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

// names returns the PVE keys that identify an object, with their values.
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

// settingsWhere returns the settings of a group and its nested groups for which match returns true.
func settingsWhere(g *settings.Group, match func(*settings.Setting) bool) []*settings.Setting {
	var found []*settings.Setting
	for i := range g.Settings {
		if s := &g.Settings[i]; match(s) {
			found = append(found, s)
		}
	}
	for _, sub := range g.Groups {
		found = append(found, settingsWhere(sub, match)...)
	}
	return found
}

// keysWhere returns the sorted PVE keys of the settings for which match returns true, without duplicates.
func (k *Kind) keysWhere(match func(*settings.Setting) bool) []string {
	var keys []string
	for _, s := range settingsWhere(&k.Settings, match) {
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
