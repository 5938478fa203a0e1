package objects

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// applier sends the changes for one type of object to PVE.
type applier struct {
	*Kind
	client *proxmox.Client
}

// create creates the object and returns PVE's response.
func (a applier) create(ctx context.Context, managed, plan settings.Document) (proxmox.Object, error) {
	a.recordStagedWrite(plan, "")
	e := edit{managed: managed, plan: plan}
	if a.Sections != nil {
		return nil, a.updateSections(ctx, e)
	}
	method, at := http.MethodPost, a.List
	if a.Updates == PutOnly {
		method = http.MethodPut
		if err := a.cacheEntry(ctx, a.client, plan, true); err != nil {
			return nil, err
		}
	}
	if a.CreatePath != "" {
		at = a.CreatePath
	}
	params, err := a.params(ctx, at, nil, e)
	if err != nil {
		return nil, err
	}
	if a.Calls != nil {
		return nil, a.Calls.Write(ctx, a.client, plan, nil, params)
	}
	reported, err := a.client.Objects.Change(ctx, method, at, a.names(plan), params)
	if a.KeepResponse == nil || !apierrors.IsLostResponse(err) || !a.matchesPlan(ctx, plan) {
		return reported, err
	}
	if err := a.remove(ctx, plan, nil); err != nil {
		return nil, err
	}
	return a.client.Objects.Change(ctx, method, at, a.names(plan), params)
}

// digestTurns has a turn for each type of object with a digest.
var digestTurns runfacts.Turns[string]

// update sends the values that differ from the object in PVE. PVE's digest covers all objects of the type, so it also
// changes when another object does. The run's updates therefore take turns from their read to their write. After a
// digest mismatch, update retries, unless this object itself has changed.
func (a applier) update(ctx context.Context, e edit) error {
	if a.Sections != nil {
		return a.updateSections(ctx, e)
	}
	if a.Updates == WithDigest {
		end, err := digestTurns.Take(ctx, a.client.Facts, a.Name)
		if err != nil {
			return fmt.Errorf("stopped waiting for the updates of other %s: %w", a.plural(), err)
		}
		defer end()
	}
	plan := e.plan
	var before proxmox.Object
	var refused error
	for {
		found, there, err := a.find(ctx, a.client, plan, false)
		if err == nil && !there {
			err = fmt.Errorf("the %s was deleted after the plan: plan again", a.Noun)
		}
		if err != nil {
			return err
		}
		if unread := new(diag.Diagnostics); refused != nil && !a.read(plan, before, false, unread).Equal(a.read(plan, found, false, unread)) {
			return refused
		}
		if a.Calls != nil {
			// Calls.Write compares the plan with this object to decide what to send, so fill in what PVE's response
			// omits.
			found = a.reconciled(e.state, found)
		}
		if err := a.checkLateEntries(e, found); err != nil {
			return err
		}
		params, err := a.params(ctx, a.Item, found, e)
		if err != nil || (len(params) == 0 && a.Calls == nil) {
			return err
		}
		a.recordStagedUpdate(plan, params)
		if a.Updates == WithDigest && found["digest"] != "" && len(params) > 0 {
			params.Set("digest", found["digest"])
		}
		if a.Calls != nil {
			err = a.Calls.Write(ctx, a.client, plan, found, params)
		} else {
			_, err = a.client.Objects.Change(ctx, http.MethodPut, a.Item, a.names(plan), params)
		}
		if !apierrors.IsDigestMismatch(err) {
			return err
		}
		before, refused = found, err
	}
}

// remove deletes the object. found is what was just read of it, or nil.
func (a applier) remove(ctx context.Context, state settings.Document, found proxmox.Object) error {
	a.recordStagedWrite(state, "")
	if a.Sections != nil {
		return a.updateSections(ctx, edit{plan: state, state: state, found: found})
	}
	if a.Calls != nil {
		return a.Calls.Delete(ctx, a.client, state)
	}
	names := a.names(state)
	if a.Updates != PutOnly {
		if err := a.client.Objects.Delete(ctx, a.Item, names, nil); err != nil {
			return err
		}
		return a.afterDelete(ctx, state)
	}
	params, err := a.params(ctx, a.Item, nil, edit{managed: state, plan: state})
	if err != nil {
		return err
	}
	params.Set("delete", "1")
	if _, err = a.client.Objects.Change(ctx, http.MethodPut, a.Item, names, params); err != nil {
		return err
	}
	return a.cacheEntry(ctx, a.client, state, false)
}

func (a applier) afterDelete(ctx context.Context, object settings.Document) error {
	if a.AfterDelete == nil {
		return nil
	}
	return a.AfterDelete(ctx, a.client, object)
}

// params returns the request parameters that turn the object as found into the planned one.
func (a applier) params(ctx context.Context, at proxmox.ObjectPath, found proxmox.Object, e edit) (url.Values, error) {
	w, err := a.write(e, found)
	if err != nil {
		return nil, err
	}
	plan, now, update, params := e.plan, w.Desired, w.Update(), url.Values{}
	for key, value := range update.Set {
		if found == nil || a.Calls != nil || !isFixed(a.settingsOf(plan), key) {
			params.Set(key, value)
		}
	}
	for _, key := range update.Delete {
		if a.Calls == nil && isFixed(a.settingsOf(plan), key) {
			continue
		}
		if a.Updates == UnsetByEmpty || a.Updates == PutOnly {
			params.Set(key, a.defaultOf(key))
		} else {
			params.Add("delete", key)
		}
	}
	addSecrets(params, &a.Settings, e.managed.Values, e.plan.Values, e.state.Values, found)
	if len(params) == 0 {
		return params, nil
	}
	if a.Types != nil && found == nil {
		params.Set("type", a.typeOf(plan))
	}
	for _, key := range a.keysWhere(isAlwaysSent) {
		params.Set(key, now[key])
	}
	for _, key := range a.keysWhere(func(s *settings.Setting) bool { return s.Repeated }) {
		if params.Has(key) {
			params[key] = strings.Split(params.Get(key), "\n")
		}
	}
	if deleted := params["delete"]; len(deleted) > 0 {
		params.Set("delete", strings.Join(deleted, ","))
	}
	for key := range a.names(plan) {
		if strings.Contains(string(at), "{"+key+"}") {
			params.Del(key) // The key is already part of the API path.
		}
	}
	if a.Encode != nil {
		return params, a.Encode(ctx, Request{Client: a.client, Names: a.names(plan), Params: params, IsUpdate: found != nil, Found: found, Displaced: e.displaced, Sent: e.sent})
	}
	return params, nil
}

// defaultOf returns the value to send in order to unset a key that PVE cannot delete: the key's default, or "".
func (a applier) defaultOf(key string) string {
	for i := range a.Settings.Settings {
		if s := &a.Settings.Settings[i]; s.Key == key && s.Absent != nil {
			return s.Form.Print(s.Absent)
		}
	}
	return ""
}

// resolveUnknown fills in the plan's unknown values from the response to the change and from a new read.
func (a applier) resolveUnknown(ctx context.Context, plan settings.Document, reported proxmox.Object, diags *diag.Diagnostics) settings.Document {
	if !slices.ContainsFunc(slices.Collect(maps.Values(plan.Values)), attr.Value.IsUnknown) {
		return plan
	}
	found, there, err := a.find(ctx, a.client, plan, false)
	if err == nil && !there {
		err = fmt.Errorf("the %s no longer exists", a.Noun)
	}
	explain.AddWarningAs(diags, "Cannot read an object after its change", "read "+a.describe(plan)+" after the change; the next refresh tries again", err)
	values := proxmox.Object{}
	maps.Copy(values, found)
	maps.Copy(values, reported)
	reader := settings.Reader{Values: values, Purpose: settings.Settling}
	plan.Put(reader.Object(&a.Settings, "", plan.Object()))
	plan.SetUnknownsNull()
	return plan
}

// matchesPlan reports whether the object in PVE matches the plan.
func (a applier) matchesPlan(ctx context.Context, plan settings.Document) bool {
	if a.awaitTasks(ctx) != nil {
		return false
	}
	found, there, err := a.find(ctx, a.client, plan, false)
	if err != nil || !there {
		return false
	}
	var diags diag.Diagnostics
	now := a.read(plan, found, false, &diags)
	return len(differing(plan, now)) == 0
}

// changedSince returns the attributes that differ between an object's state and what it is now. A set from which PVE
// itself has removed elements does not count.
func (k *Kind) changedSince(state, now settings.Document) []string {
	return slices.DeleteFunc(union(differing(state, now), differing(now, state)), func(name string) bool {
		return k.shrinksByItself(name) && !hasNewElement(state.Values[name], now.Values[name])
	})
}

// shrinksByItself reports whether PVE removes deleted members from an attribute: see [settings.ForObject.Shrinks].
func (k *Kind) shrinksByItself(name string) bool {
	return len(settingsWhere(&k.Settings, func(s *settings.Setting) bool { return s.Shrinks && s.Name == name })) > 0
}

// hasNewElement reports whether the set after has an element that the set before lacks.
func hasNewElement(before, after attr.Value) bool {
	had, _ := before.(types.Set)
	has, _ := after.(types.Set)
	return len(values.Beyond(has.Elements(), had.Elements())) > 0
}

func union(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// differing returns the attributes that are known in a and differ in b.
func differing(a, b settings.Document) []string {
	var names []string
	for name, value := range a.Values {
		if !value.IsUnknown() && !settings.IsSame(value, b.Values[name]) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// awaitTasks waits for the tasks that a request with a lost response may have started.
func (a applier) awaitTasks(ctx context.Context) error {
	for _, kind := range a.Tasks {
		if err := a.client.Tasks.WaitAll(ctx, kind); err != nil {
			return err
		}
	}
	return nil
}
