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
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// create creates the object and returns PVE's response.
func (k *Kind) create(ctx context.Context, client *proxmox.Client, managed, plan settings.Document) (proxmox.Object, error) {
	k.recordStagedWrite(client, plan, "")
	e := edit{managed: managed, plan: plan}
	if k.Sections != nil {
		return nil, k.updateSections(ctx, client, e)
	}
	method, at := http.MethodPost, k.List
	if k.Updates == PutOnly {
		method = http.MethodPut
		if err := k.cacheEntry(ctx, client, plan, true); err != nil {
			return nil, err
		}
	}
	if k.CreatePath != "" {
		at = k.CreatePath
	}
	params, err := k.params(ctx, client, at, nil, e)
	if err != nil {
		return nil, err
	}
	if k.Calls != nil {
		return nil, k.Calls.Write(ctx, client, plan, nil, params)
	}
	reported, err := client.Objects.Change(ctx, method, at, k.names(plan), params)
	if k.KeepResponse == nil || !apierrors.IsLostResponse(err) || !k.matchesPlan(ctx, client, plan) {
		return reported, err
	}
	if err := k.remove(ctx, client, plan); err != nil {
		return nil, err
	}
	return client.Objects.Change(ctx, method, at, k.names(plan), params)
}

// update sends what differs. A digest covers all objects of the kind, so the update is sent again
// if only another object was changed meanwhile.
func (k *Kind) update(ctx context.Context, client *proxmox.Client, e edit) error {
	if k.Sections != nil {
		return k.updateSections(ctx, client, e)
	}
	plan := e.plan
	var before proxmox.Object
	var refused error
	for {
		found, there, err := k.find(ctx, client, plan, false)
		if err == nil && !there {
			err = fmt.Errorf("the %s was deleted after the plan: plan again", k.Noun)
		}
		if err != nil {
			return err
		}
		if refused != nil && !k.same(plan, before, found) {
			return refused
		}
		if k.Calls != nil {
			found = k.reconciled(e.state, found) // Calls decide from it what is left to do.
		}
		if err := k.checkLateEntries(e, found); err != nil {
			return err
		}
		params, err := k.params(ctx, client, k.Item, found, e)
		if err != nil || len(params) == 0 && k.Calls == nil {
			return err
		}
		k.recordStagedUpdate(client, plan, params)
		if k.Updates == WithDigest && found["digest"] != "" && len(params) > 0 {
			params.Set("digest", found["digest"])
		}
		if k.Calls != nil {
			err = k.Calls.Write(ctx, client, plan, found, params)
		} else {
			_, err = client.Objects.Change(ctx, http.MethodPut, k.Item, k.names(plan), params)
		}
		if !apierrors.IsDigestMismatch(err) {
			return err
		}
		before, refused = found, err
	}
}

// same reports whether two reads of an object agree in all its settings.
func (k *Kind) same(d settings.Document, before, now proxmox.Object) bool {
	var diags diag.Diagnostics
	return k.read(d, before, false, &diags).Equal(k.read(d, now, false, &diags))
}

// remove deletes the object.
func (k *Kind) remove(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	k.recordStagedWrite(client, state, "")
	if k.Sections != nil {
		return k.updateSections(ctx, client, edit{plan: state, state: state})
	}
	if k.Calls != nil {
		return k.Calls.Delete(ctx, client, state)
	}
	names := k.names(state)
	if k.Updates != PutOnly {
		if err := client.Objects.Delete(ctx, k.Item, names, nil); err != nil {
			return err
		}
		return k.after(ctx, client, state)
	}
	params, err := k.params(ctx, client, k.Item, nil, edit{managed: state, plan: state})
	if err != nil {
		return err
	}
	params.Set("delete", "1")
	if _, err = client.Objects.Change(ctx, http.MethodPut, k.Item, names, params); err != nil {
		return err
	}
	return k.cacheEntry(ctx, client, state, false)
}

func (k *Kind) after(ctx context.Context, client *proxmox.Client, object settings.Document) error {
	if k.After == nil {
		return nil
	}
	return k.After(ctx, client, object)
}

// params returns the request parameters that turn the object as found into the planned one.
func (k *Kind) params(ctx context.Context, client *proxmox.Client, at proxmox.ObjectPath, found proxmox.Object, e edit) (url.Values, error) {
	w, err := k.write(e, found)
	if err != nil {
		return nil, err
	}
	plan, now, update, params := e.plan, w.Desired, w.Update(), url.Values{}
	for key, value := range update.Set {
		if found == nil || k.Calls != nil || !isFixed(k.settingsOf(plan), key) {
			params.Set(key, value)
		}
	}
	for _, key := range update.Delete {
		if k.Calls == nil && isFixed(k.settingsOf(plan), key) {
			continue
		}
		if k.Updates == UnsetByEmpty || k.Updates == PutOnly {
			params.Set(key, k.defaultOf(key))
		} else {
			params.Add("delete", key)
		}
	}
	addSecrets(params, &k.Settings, e.managed.Values, e.plan.Values, e.state.Values, found)
	if len(params) == 0 {
		return params, nil
	}
	if k.Types != nil && found == nil {
		params.Set("type", k.typeOf(plan))
	}
	for _, key := range k.keysWhere(isAlwaysSent) {
		params.Set(key, now[key])
	}
	for _, key := range k.keysWhere(func(s *settings.Setting) bool { return s.Repeated }) {
		if params.Has(key) {
			params[key] = strings.Split(params.Get(key), "\n")
		}
	}
	if deleted := params["delete"]; len(deleted) > 0 {
		params.Set("delete", strings.Join(deleted, ","))
	}
	for key := range k.names(plan) {
		if strings.Contains(string(at), "{"+key+"}") {
			params.Del(key) // It is part of the path.
		}
	}
	if k.Encode != nil {
		return params, k.Encode(ctx, Request{Client: client, Names: k.names(plan), Params: params, IsUpdate: found != nil, Sent: e.sent})
	}
	return params, nil
}

// defaultOf returns the value that unsets a key which cannot be deleted.
func (k *Kind) defaultOf(key string) string {
	for i := range k.Settings.Settings {
		if s := &k.Settings.Settings[i]; s.Key == key && s.Absent != nil {
			return s.Form.Print(s.Absent)
		}
	}
	return ""
}

// resolveUnknown fills in the plan's unknown values from the response to the change and from a new read.
func (k *Kind) resolveUnknown(ctx context.Context, client *proxmox.Client, plan settings.Document, reported proxmox.Object, diags *diag.Diagnostics) settings.Document {
	if !slices.ContainsFunc(slices.Collect(maps.Values(plan.Values)), attr.Value.IsUnknown) {
		return plan
	}
	found, there, err := k.find(ctx, client, plan, false)
	if err == nil && !there {
		err = fmt.Errorf("the %s no longer exists", k.Noun)
	}
	explain.AddWarningAs(diags, "Cannot read an object after its change", "read "+k.describe(plan)+" after the change; the next refresh tries again", err)
	values := proxmox.Object{}
	maps.Copy(values, found)
	maps.Copy(values, reported)
	reader := settings.Reader{Values: values, Purpose: settings.Settling}
	plan.Put(reader.Object(&k.Settings, "", plan.Object()))
	plan.SetUnknownsNull()
	return plan
}

// matchesPlan reports whether the object in PVE matches the plan.
func (k *Kind) matchesPlan(ctx context.Context, client *proxmox.Client, plan settings.Document) bool {
	if k.awaitTasks(ctx, client) != nil {
		return false
	}
	found, there, err := k.find(ctx, client, plan, false)
	if err != nil || !there {
		return false
	}
	var diags diag.Diagnostics
	now := k.read(plan, found, false, &diags)
	return len(differing(plan, now)) == 0
}

// changedSince returns the attributes that have changed since the object was last read. Elements
// that PVE itself removed from a set do not count, see [settings.Setting.Shrinks].
func (k *Kind) changedSince(state, now settings.Document) []string {
	shrinking := rows(&k.Settings, func(s *settings.Setting) bool { return s.Shrinks })
	return slices.DeleteFunc(union(differing(state, now), differing(now, state)), func(name string) bool {
		before, _ := state.Values[name].(types.Set)
		left, _ := now.Values[name].(types.Set)
		shrinks := slices.ContainsFunc(shrinking, func(s *settings.Setting) bool { return s.Name == name })
		return shrinks && !slices.ContainsFunc(left.Elements(), func(item attr.Value) bool {
			return !slices.ContainsFunc(before.Elements(), item.Equal)
		})
	})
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
func (k *Kind) awaitTasks(ctx context.Context, client *proxmox.Client) error {
	for _, kind := range k.Tasks {
		if err := client.Tasks.WaitAll(ctx, kind); err != nil {
			return err
		}
	}
	return nil
}
