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

// The cost of a run must be linear in its objects, so no list is read or searched once per object.
// A refresh uses an index of the shared list, and a change reads only its own object.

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
			for _, object := range k.parts(entry) {
				index[indexKey(object, keys)] = object
			}
		}
		return index
	})
}

// inList finds an object in its list. A refresh uses the list cached for the run.
func (k *Kind) inList(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) (found proxmox.Object, there bool, err error) {
	if !refresh {
		all, err := client.Objects.Read(ctx, k.List, names, k.Query)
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

// entryCache caches the entries of a PutOnly kind as this run has read and changed them, because
// PVE has no request that reads a single one. The cache only ever lets a change proceed, which is
// safe because adding and removing an entry are idempotent. Anything that would stop a change is
// read again.
type entryCache struct {
	mu    sync.Mutex
	byKey map[string]proxmox.Object
}

// withCachedEntries calls use with the cached entries, locked, and the key of the document's entry.
func (k *Kind) withCachedEntries(ctx context.Context, client *proxmox.Client, d settings.Document, use func(facts map[string]proxmox.Object, key string)) error {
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
func (k *Kind) cacheEntry(ctx context.Context, client *proxmox.Client, d settings.Document, holds bool) error {
	return k.withCachedEntries(ctx, client, d, func(facts map[string]proxmox.Object, key string) {
		if delete(facts, key); holds {
			facts[key] = k.names(d)
		}
	})
}

func (k *Kind) cachedEntry(ctx context.Context, client *proxmox.Client, d settings.Document) (found proxmox.Object, err error) {
	err = k.withCachedEntries(ctx, client, d, func(facts map[string]proxmox.Object, key string) { found = facts[key] })
	return found, err
}

// isTaken reports whether the object that a document would create already exists. A plan may use
// cached lists.
func (k *Kind) isTaken(ctx context.Context, client *proxmox.Client, d settings.Document, planning bool) (bool, error) {
	if k.Updates == PutOnly && k.Guests != nil && ctreinstall.IsACLRestored(client, k.Guests(d)...) {
		return false, nil // This run restored the entry itself.
	}
	if k.Updates == PutOnly {
		if known, err := k.cachedEntry(ctx, client, d); known == nil {
			return false, err
		}
	}
	found, there, err := k.find(ctx, client, d, planning && k.Lookup != ItemOnChange)
	isVacant := k.IsVacant != nil && k.IsVacant(d, found)
	return there && !isVacant, err
}

// findToDelete reads an object right before its deletion. Only a node with quorum can report it as
// gone.
func (k *Kind) findToDelete(ctx context.Context, client *proxmox.Client, state settings.Document) (found proxmox.Object, there bool, err error) {
	if k.Updates == PutOnly {
		var unread diag.Diagnostics
		if known, _ := k.cachedEntry(ctx, client, state); known != nil && len(k.changedSince(state, k.read(state, known, false, &unread))) == 0 {
			return known, true, nil
		}
	}
	there, err = client.FindToChange(ctx, func(ctx context.Context) (there bool, err error) {
		found, there, err = k.find(ctx, client, state, false)
		return there, err
	})
	return found, there, err
}

// confirmGone returns nil if an object is proven gone after its deletion has failed, and otherwise the error to report.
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

// mayChange checks the token's privileges. An apply plans each resource again after every change,
// and PVE's response grows with the ACL. A check that does not depend on the object therefore runs
// only until it has passed once.
func (k *Kind) mayChange(ctx context.Context, c *Change, object settings.Document) bool {
	use := k.use(object)
	mayBeNumerous := k.Updates == PutOnly || k.Lookup == ItemOnChange
	if !mayBeNumerous || k.Scopes != nil {
		return use.Check(ctx, c.Client, c.Diags)
	}
	passed, err := proxmox.Remember(ctx, c.Client.View, "privileges", func(context.Context) (*sync.Map, error) { return &sync.Map{}, nil })
	if err != nil {
		return use.Check(ctx, c.Client, c.Diags)
	}
	if _, known := passed.Load(k.Name); known {
		return true
	}
	allowed := use.Check(ctx, c.Client, c.Diags)
	if allowed && use.IsGranted(ctx, c.Client) { // A lack that is ignored warns in each plan.
		passed.Store(k.Name, true)
	}
	return allowed
}
