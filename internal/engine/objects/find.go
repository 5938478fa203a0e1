package objects

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// find reads an object from PVE. During a refresh it uses the lists that are cached for the run, and otherwise it sends
// a new request. An object that is absent from a list does not count as missing for that reason alone, because PVE's
// lists omit what the API token may not see.
func (k *Kind) find(ctx context.Context, client *proxmox.Client, d settings.Document, refresh bool) (found proxmox.Object, there bool, err error) {
	if k.Sections != nil {
		return k.readSections(ctx, client, k.names(d), k.keysOf(d), refresh)
	}
	names := k.names(d)
	if k.Calls != nil {
		all, err := k.Calls.Read(ctx, client, names, refresh)
		if k.IsSame != nil {
			all = slices.DeleteFunc(all, func(each proxmox.Object) bool { return !k.IsSame(d, each) })
		}
		found, there = k.findIn(all, names)
		return found, there, err
	}
	if refresh && k.TypeLists != nil {
		if found = k.inTypeList(ctx, client, names); found != nil {
			return found, true, nil
		}
	}
	prefersList := k.Lookup == InList || (k.Lookup == ItemOnChange && refresh)
	if k.List != "" && prefersList {
		found, there, err = k.inList(ctx, client, names, refresh)
		if err != nil && !apierrors.IsNotFound(err) {
			return nil, false, err
		}
		if there || k.Updates == PutOnly || k.Item == k.List {
			return found, there, nil
		}
		if err == nil && k.wouldBeListed(ctx, client, names) {
			return nil, false, nil
		}
	}
	return k.findItem(ctx, client, names)
}

// findItem reads an object from its own API path.
func (k *Kind) findItem(ctx context.Context, client *proxmox.Client, names map[string]string) (found proxmox.Object, there bool, err error) {
	if strings.Contains(string(k.Item), "{type}") && names["type"] == "" {
		// An import id does not include the type, so read it from the list.
		all, err := client.Objects.Read(ctx, k.List, names, nil)
		entry, listed := k.findIn(all, names)
		if err != nil || !listed {
			return nil, false, err
		}
		names["type"] = entry["type"]
	}
	all, err := client.Objects.Read(ctx, k.Item, names, nil)
	if apierrors.IsPermission(err) && k.Parent != nil {
		if _, outer := client.Objects.Read(ctx, k.Parent.Item, names, nil); apierrors.IsNotFound(outer) {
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
	found, there = k.findIn(all, names)
	return found, there, nil
}

// wouldBeListed reports whether the token's permissions prove that PVE's list would show the object if it existed.
// See [Kind.IsListedFor].
func (k *Kind) wouldBeListed(ctx context.Context, client *proxmox.Client, names map[string]string) bool {
	if k.IsListedFor == nil {
		return false
	}
	granted, err := client.View.Permissions(ctx)
	return err == nil && k.IsListedFor(granted, names)
}

// warnOfNamesake warns if the object in the state is gone, but a different object now has its name.
func (k *Kind) warnOfNamesake(ctx context.Context, client *proxmox.Client, state settings.Document, diags *diag.Diagnostics) {
	if k.IsSame == nil {
		return
	}
	// The error of this read is ignored, because the plan that recreates the object reports it.
	all, _ := k.Calls.Read(ctx, client, k.names(state), true)
	if _, taken := k.findIn(all, k.names(state)); taken {
		diags.AddWarning("The "+k.shortNoun()+" of a resource is gone, and another has its name",
			"The "+k.describe(state)+" is not the one in the state, and is left alone. To manage it, remove the old one from the state with "+
				"`terraform apply -refresh-only`, and then import it.")
	}
}

// findIn returns the object with the given identifying keys.
func (k *Kind) findIn(all []proxmox.Object, names map[string]string) (proxmox.Object, bool) {
	for _, each := range all {
		for _, object := range k.objectsIn(each) {
			if hasKeys(object, names) {
				return object, true
			}
		}
	}
	return nil, false
}

func hasKeys(object proxmox.Object, names map[string]string) bool {
	for key, name := range names {
		if object[key] != name {
			return false
		}
	}
	return true
}

// objectsIn returns the objects in one entry of PVE's list, converted to the keys that the settings use. An entry has
// several objects if the type has a [Kind.Parent].
func (k *Kind) objectsIn(entry proxmox.Object) []proxmox.Object {
	if k.Parent != nil {
		return k.Parent.Children(entry)
	}
	return []proxmox.Object{k.decode(entry)}
}

// decode returns an entry of PVE's list, converted by [Kind.Decode] to the keys that the settings use. The original
// is not changed.
func (k *Kind) decode(entry proxmox.Object) proxmox.Object {
	if k.Decode == nil {
		return entry
	}
	entry = maps.Clone(entry)
	k.Decode(entry)
	return entry
}

// reconciled returns a copy of the object from PVE's response, in which [Kind.Reconcile] has filled in missing or
// ambiguous values from the state or plan.
func (k *Kind) reconciled(known settings.Document, found proxmox.Object) proxmox.Object {
	if k.Reconcile != nil {
		found = maps.Clone(found)
		k.Reconcile(known, found)
	}
	return found
}

// read returns a copy of the document d with the values of the object found in PVE. After an import, it also includes
// the values that PVE filled in itself.
func (k *Kind) read(d settings.Document, found proxmox.Object, imported bool, diags *diag.Diagnostics) settings.Document {
	found = k.reconciled(d, found)
	reader := settings.Reader{Values: found, Purpose: settings.Owning, Filled: imported}
	if k.Sections != nil {
		reader.Purpose = settings.Refreshing
	}
	d = d.Clone()
	d.Put(reader.Object(&k.Settings, "", d.Object()))
	k.onlyType(d, found)
	if err := reader.Err(); err != nil {
		diags.AddError("Cannot read "+k.describe(d)+": unexpected value in the response of Proxmox VE", err.Error())
	}
	return d
}
