package objects

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/proxmox"
)

// The cost of a run must be linear in the number of objects, so no list is read or searched once per object. A
// refresh uses an index of the list that all resources share, and a change reads only its own object.

// indexKey joins the values of an object's identifying keys.
func indexKey(object map[string]string, keys []string) string {
	var key strings.Builder
	for _, name := range keys {
		key.WriteString(object[name] + "\x00")
	}
	return key.String()
}

// index returns the objects of a listing, keyed by the values of the given keys.
func (k *Kind) index(listing *proxmox.Listing, keys []string) map[string]proxmox.Object {
	return proxmox.Derive(listing, k.Name+" by "+strings.Join(keys, ","), func(entries []proxmox.Object) map[string]proxmox.Object {
		index := make(map[string]proxmox.Object, len(entries))
		for _, entry := range slices.Backward(entries) {
			for _, object := range k.objectsIn(entry) {
				index[indexKey(object, keys)] = object
			}
		}
		return index
	})
}

// inList finds an object in its list. A refresh uses the list cached for the run.
func (k *Kind) inList(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) (found proxmox.Object, there bool, err error) {
	if !refresh {
		all, err := client.Objects.ReadShared(ctx, k.List, names, k.Query)
		found, there = k.findIn(all, names)
		return found, there, err
	}
	listing, err := client.View.Listing(ctx, k.List, names, k.Query)
	if err != nil {
		return nil, false, err
	}
	keys := slices.Sorted(maps.Keys(names))
	found, there = k.index(listing, keys)[indexKey(names, keys)]
	return found, there, nil
}

// inTypeList finds an object in the cached one of [Kind.TypeLists], and adds a missing type to names. It returns nil if it
// cannot, and the object's own read decides.
func (k *Kind) inTypeList(ctx context.Context, client *proxmox.Client, names map[string]string) proxmox.Object {
	if names["type"] == "" { // An import id does not include the type.
		entry, isListed, _ := k.inList(ctx, client, names, true)
		if !isListed {
			return nil
		}
		names["type"] = entry["type"]
	}
	at, hasList := k.TypeLists[names["type"]]
	if !hasList {
		return nil
	}
	listing, err := client.View.Listing(ctx, at, nil, nil)
	if err != nil {
		return nil
	}
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(names)), func(key string) bool { return key == "type" })
	found := maps.Clone(k.index(listing, keys)[indexKey(names, keys)])
	if found != nil {
		found["type"] = names["type"]
	}
	return found
}

// entryCache caches the objects of a type as the run has first listed them. It serves the plans of new objects. It also
// serves the changes of a [PutOnly] type, such as ACL entries, for which PVE has no request that reads a single one, and
// then includes those changes. If the cache says that a change can proceed, the provider trusts it. That is safe because
// the apply looks for a new object again, and adding and removing an entry are idempotent. If the cache says that a
// change must stop, the provider first reads from PVE again.
type entryCache struct {
	mu    sync.Mutex
	byKey map[string]proxmox.Object
}

// withCachedEntries locks the [entryCache] and calls the function use. It passes the cached objects, and the map key of
// the object that the document d describes.
func (k *Kind) withCachedEntries(ctx context.Context, client *proxmox.Client, d settings.Document, use func(entries map[string]proxmox.Object, key string)) error {
	names := k.names(d)
	keys := slices.Sorted(maps.Keys(names))
	known, err := proxmox.Remember(ctx, client.View, k.Name, func(ctx context.Context) (*entryCache, error) {
		listing, err := client.View.Listing(ctx, k.List, nil, k.Query)
		if err != nil {
			return nil, err
		}
		return &entryCache{byKey: maps.Clone(k.index(listing, keys))}, nil
	})
	if err != nil {
		return err
	}
	known.mu.Lock()
	defer known.mu.Unlock()
	use(known.byKey, indexKey(names, keys))
	return nil
}

// cacheEntry records in the cache that this run adds or removes an entry.
func (k *Kind) cacheEntry(ctx context.Context, client *proxmox.Client, d settings.Document, exists bool) error {
	return k.withCachedEntries(ctx, client, d, func(entries map[string]proxmox.Object, key string) {
		if delete(entries, key); exists {
			entries[key] = k.names(d)
		}
	})
}

func (k *Kind) cachedEntry(ctx context.Context, client *proxmox.Client, d settings.Document) (found proxmox.Object, err error) {
	err = k.withCachedEntries(ctx, client, d, func(entries map[string]proxmox.Object, key string) { found = entries[key] })
	return found, err
}

// hasOneList reports whether a single request lists all objects of the type.
func (k *Kind) hasOneList() bool {
	return k.Calls == nil && k.List != "" && !strings.Contains(string(k.List), "{")
}

// seemsFree reports whether the [entryCache] lacks an object. The list omits what the token may not see.
func (k *Kind) seemsFree(ctx context.Context, client *proxmox.Client, d settings.Document) bool {
	if !k.hasOneList() {
		return false
	}
	known, err := k.cachedEntry(ctx, client, d)
	return err == nil && known == nil
}

// isTaken reports whether an object that is to be created already exists in PVE. If isCached is set, it may use
// cached lists.
func (k *Kind) isTaken(ctx context.Context, client *proxmox.Client, d settings.Document, isCached bool) (bool, error) {
	if k.Sections != nil { // The write reads them.
		return true, nil
	}
	if k.Updates == PutOnly && k.Guests != nil && ctreinstall.IsACLRestored(client, k.Guests(d)...) {
		// The ACL entry exists only because this run has restored it after reinstalling the container.
		return false, nil
	}
	if k.Updates == PutOnly && k.seemsFree(ctx, client, d) {
		return false, nil
	}
	if !isCached && k.hasOneList() && k.provesAbsenceByItem() {
		_, there, err := k.findItem(ctx, client, k.names(d))
		return there, err
	}
	found, there, err := k.find(ctx, client, d, isCached)
	isVacant := k.IsVacant != nil && k.IsVacant(d, found)
	return there && !isVacant, err
}

// provesAbsenceByItem reports whether only an object's own API path decides that it is missing, so that the list need
// not be read for an object that is expected to be.
func (k *Kind) provesAbsenceByItem() bool {
	return k.Item != k.List && k.IsListedFor == nil && k.IsVacant == nil
}

// findToDelete reads an object right before its deletion. The object counts as gone only if a node with quorum
// reports that.
func (k *Kind) findToDelete(ctx context.Context, client *proxmox.Client, state settings.Document) (found proxmox.Object, there bool, err error) {
	if k.Updates == PutOnly {
		var unread diag.Diagnostics
		if known, _ := k.cachedEntry(ctx, client, state); known != nil && len(k.changedSince(state, k.read(state, known, false, &unread))) == 0 {
			return known, true, nil
		}
	}
	there, err = client.FindToDelete(ctx, func(ctx context.Context) (there bool, err error) {
		found, there, err = k.find(ctx, client, state, false)
		return there, err
	})
	return found, there, err
}

// confirmGone checks whether an object is gone although its deletion has failed. It returns nil if that is proven,
// and otherwise the error to report.
func (k *Kind) confirmGone(ctx context.Context, client *proxmox.Client, state settings.Document, failure error) error {
	there, err := client.FindWithQuorum(ctx, func(ctx context.Context) (there bool, err error) {
		_, there, err = k.find(ctx, client, state, false)
		return there, err
	})
	if there {
		return failure
	}
	return err
}

// mayChange checks that the API token has the privileges to change the object. They are read again only if they did not
// suffice at first, because the apply may have granted more.
func (k *Kind) mayChange(ctx context.Context, c *Change, object settings.Document) bool {
	use := k.requiredPrivileges(object)
	return use.WasGranted(ctx, c.Client) || use.Check(ctx, c.Client, c.Diags)
}
