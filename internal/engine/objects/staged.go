package objects

import (
	"net/url"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// stagedKey identifies one PVE key of an object, or the whole object if key is "".
type stagedKey struct{ object, key string }

// plannedKeys lists the PVE keys of [Kind.Staged] objects that this provider process has planned to change. Unlike
// [runfacts.StagedWrites], it is not shared with other provider processes. Otherwise the second plan, during the apply,
// would know more than the first plan did.
var plannedKeys runfacts.Set[stagedKey]

// IsOwnChange reports whether a pending change of a [Kind.Staged] object belongs to this run, which has either planned
// or written it. The argument object is the name used in messages, such as "VNet web". The argument key is the changed
// PVE key, or "" for the creation or deletion of the object.
func IsOwnChange(client *proxmox.Client, object, key string) bool {
	if plannedKeys.Has(client.Facts, stagedKey{object, ""}) || plannedKeys.Has(client.Facts, stagedKey{object, key}) {
		return true
	}
	return runfacts.StagedWrites.Has(client.Facts, object+" ") || runfacts.StagedWrites.Has(client.Facts, object+" "+key)
}

// plannedStaged has the [Kind.Staged] objects that this provider process has planned to change, and "" if there is any.
var plannedStaged runfacts.Set[string]

// PlansChangeOf reports whether this provider process has planned a change of a [Kind.Staged] object so far.
func PlansChangeOf(client *proxmox.Client, object string) bool {
	return plannedStaged.Has(client.Facts, object)
}

// PlansStagedChanges is [PlansChangeOf] for any object.
func PlansStagedChanges(client *proxmox.Client) bool { return PlansChangeOf(client, "") }

// refreshedStaged has the [Kind.Staged] objects that this provider process has refreshed, by their names in messages.
var refreshedStaged runfacts.Set[string]

// IsRefreshed reports whether this provider process has refreshed a resource for a [Kind.Staged] object so far.
func IsRefreshed(client *proxmox.Client, object string) bool {
	return refreshedStaged.Has(client.Facts, object)
}

func (k *Kind) recordStagedRefresh(client *proxmox.Client, state settings.Document) {
	if k.Staged {
		refreshedStaged.Add(client.Facts, k.describe(state))
	}
}

// Writes reports whether an object, by its name in messages, is of this type, and has an attribute for a key of PVE.
func (k *Kind) Writes(object, key string) bool {
	id, isOfKind := strings.CutPrefix(object, k.Noun+" ")
	return isOfKind && !strings.Contains(id, " ") && len(k.keysWhere(func(s *settings.Setting) bool { return s.Key == key })) > 0
}

// NameOfValue returns the name in messages of the object that the value of a resource describes, if it has this type.
func (k *Kind) NameOfValue(attributes map[string]tftypes.Value) (name string, is bool) {
	for attribute := range k.Settings.ObjectType().AttrTypes {
		if _, has := attributes[attribute]; !has {
			return "", false
		}
	}
	id := k.idOf(func(attribute string) (text string) {
		_ = attributes[attribute].As(&text) // An unknown value leaves it empty.
		return text
	})
	return k.Noun + " " + id, id != ""
}

func (k *Kind) recordStagedPlan(c *Change) {
	if !k.Staged {
		return
	}
	plannedStaged.Add(c.Client.Facts, "")
	keys := []string{""}
	if c.State.Exists() && !c.Deletes {
		keys = changedKeys(&k.Settings, c.State.Values, c.Plan.Values)
	}
	for _, object := range []settings.Document{c.State, c.Plan} {
		if !object.Exists() {
			continue
		}
		plannedStaged.Add(c.Client.Facts, k.describe(object))
		for _, key := range keys {
			plannedKeys.Add(c.Client.Facts, stagedKey{k.describe(object), key})
		}
	}
}

// changedKeys returns the PVE keys of the settings that differ between state and plan.
func changedKeys(g *settings.Group, state, plan map[string]attr.Value) []string {
	var keys []string
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Key != "" && !settings.IsSame(state[s.Name], plan[s.Name]) {
			keys = append(keys, s.Key)
		}
	}
	for _, sub := range g.Groups {
		keys = append(keys, changedKeys(sub, settings.Fields(state[sub.Name]), settings.Fields(plan[sub.Name]))...)
	}
	return keys
}

// recordStagedWrite records that this run changes a key of a [Kind.Staged] object. Call it before the request, so
// that any resource that sees the pending change knows that this run has made it.
func (a applier) recordStagedWrite(object settings.Document, key string) {
	if a.Staged {
		runfacts.StagedWrites.Add(a.client.Facts, a.describe(object)+" "+key)
	}
}

func (a applier) recordStagedUpdate(object settings.Document, params url.Values) {
	for key := range params {
		a.recordStagedWrite(object, key)
	}
	for key := range strings.FieldsFuncSeq(params.Get("delete"), func(r rune) bool { return r == ',' }) {
		a.recordStagedWrite(object, key)
	}
}
