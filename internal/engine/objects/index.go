package objects

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// The cost of a run has to grow in step with its objects. So no list is read or searched once
// for each of them: a refresh uses an index of the shared list, and a change reads its object alone.

// indexKey joins the values of an object that name it.
func indexKey(object map[string]string, keys []string) string {
	var key strings.Builder
	for _, name := range keys {
		key.WriteString(object[name] + "\x00")
	}
	return key.String()
}

// index has the objects of a listing by the values of some keys.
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

// inList finds an object in its list: for a refresh in the one that all share.
func (k *Kind) inList(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) (found proxmox.Object, there bool, err error) {
	if !refresh {
		all, err := client.Objects.Read(ctx, k.List, names, k.Query)
		found, there = k.among(all, names)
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

// knownFacts are the facts of a kind as this run has read and changed them. PVE has no call
// that reads one. They only ever let a change go ahead, which is safe since stating and denying
// a fact are idempotent; whatever would stop a change is read again.
type knownFacts struct {
	mu    sync.Mutex
	byKey map[string]proxmox.Object
}

// withFacts calls a function with the known facts, and the key of the one that a document names.
func (k *Kind) withFacts(ctx context.Context, client *proxmox.Client, d settings.Document, use func(facts map[string]proxmox.Object, key string)) error {
	names := k.names(d)
	keys := slices.Sorted(maps.Keys(names))
	known, err := proxmox.Remember(ctx, client.View, k.Name, func(ctx context.Context) (*knownFacts, error) {
		listing, err := client.View.Listing(ctx, k.List, nil, k.Query)
		if err != nil {
			return nil, err
		}
		return &knownFacts{byKey: maps.Clone(k.index(listing, keys))}, nil
	})
	if err != nil {
		return err
	}
	known.mu.Lock()
	defer known.mu.Unlock()
	use(known.byKey, indexKey(names, keys))
	return nil
}

// noteFact records that this run is about to state or to deny a fact.
func (k *Kind) noteFact(ctx context.Context, client *proxmox.Client, d settings.Document, holds bool) error {
	return k.withFacts(ctx, client, d, func(facts map[string]proxmox.Object, key string) {
		if delete(facts, key); holds {
			facts[key] = k.names(d)
		}
	})
}

func (k *Kind) knownFact(ctx context.Context, client *proxmox.Client, d settings.Document) (found proxmox.Object, err error) {
	err = k.withFacts(ctx, client, d, func(facts map[string]proxmox.Object, key string) { found = facts[key] })
	return found, err
}

// isTaken reports whether the object that a document would create exists. A plan may use the shared lists.
func (k *Kind) isTaken(ctx context.Context, client *proxmox.Client, d settings.Document, planning bool) (bool, error) {
	if k.PutOnly && k.Guests != nil && lifecycle.IsACLRestored(client, k.Guests(d)...) {
		return false, nil // This run has put it back itself.
	}
	if k.PutOnly {
		if known, err := k.knownFact(ctx, client, d); known == nil {
			return false, err
		}
	}
	_, there, err := k.find(ctx, client, d, planning && k.Lookup != ItemOnChange)
	return there, err
}

// findToDelete reads an object right before its deletion. That it is gone needs a node with quorum.
func (k *Kind) findToDelete(ctx context.Context, client *proxmox.Client, state settings.Document) (found proxmox.Object, there bool, err error) {
	if k.PutOnly {
		var unread diag.Diagnostics
		if known, _ := k.knownFact(ctx, client, state); known != nil && len(k.changedSince(state, k.read(state, known, false, &unread))) == 0 {
			return known, true, nil
		}
	}
	return k.find(client.Proving(ctx), client, state, false)
}

// mayChange checks the token's privileges. An apply plans each resource again after every change,
// and PVE's answer grows with the ACL. So a check that does not depend on the object passes once a run.
func (k *Kind) mayChange(ctx context.Context, c *Change, object settings.Document) bool {
	use := k.use(object)
	if !k.PutOnly && k.Lookup != ItemOnChange || k.Scopes != nil {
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
	if allowed {
		passed.Store(k.Name, true)
	}
	return allowed
}
