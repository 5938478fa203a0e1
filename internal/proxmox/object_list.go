package proxmox

import (
	"context"
	"net/url"
	"sync"
	"time"
)

const (
	// objectsRead is what the view calls lists of objects, rememberedRead what [Remember] keeps.
	objectsRead, rememberedRead = "objects", "remembered"
	// runLife is how long something is good for that is read once in a plan or an apply.
	runLife = 10 * time.Minute
	// lifePerObject lets a long list live longer than [viewLife]. A run takes longer with more
	// objects, and reading their list at fixed intervals would make its cost quadratic.
	lifePerObject = 300 * time.Millisecond
)

// Listing is a list of objects as it was read at one time. It is shared: not to be changed.
type Listing struct {
	Objects []Object

	read    time.Time
	derived sync.Map
}

// Derive computes something from a listing, such as an index, once for all who ask by that name.
func Derive[T any](l *Listing, name string, compute func([]Object) T) T {
	once, _ := l.derived.LoadOrStore(name, sync.OnceValue(func() T { return compute(l.Objects) }))
	return once.(func() T)()
}

// Listing is [ObjectService.Read], read once for all who ask until an object is changed or
// the list is too old.
func (v *View) Listing(ctx context.Context, path ObjectPath, names map[string]string, query url.Values) (*Listing, error) {
	route, params, err := path.route(names)
	if err != nil {
		return nil, err
	}
	key := viewKey[*Listing]{viewPlace{what: objectsRead, id: route.String() + "?" + params.Encode() + "&" + query.Encode(), life: runLife}}
	v.mu.Lock()
	if entry, ok := v.entries[key]; ok && entry.ended() && entry.err == nil && entry.value.(*Listing).outdated(v.c.Clock.Now()) {
		delete(v.entries, key)
	}
	v.mu.Unlock()
	return shared(ctx, v, key, func(ctx context.Context) (*Listing, error) {
		begun := v.c.Clock.Now()
		objects, err := v.c.Objects.Read(ctx, path, names, query)
		return &Listing{Objects: objects, read: begun}, err
	})
}

func (l *Listing) outdated(now time.Time) bool {
	return now.Sub(l.read) >= max(viewLife, time.Duration(len(l.Objects))*lifePerObject)
}

// List is the objects of [View.Listing].
func (v *View) List(ctx context.Context, path ObjectPath, names map[string]string, query url.Values) ([]Object, error) {
	listing, err := v.Listing(ctx, path, names, query)
	if err != nil {
		return nil, err
	}
	return listing.Objects, nil
}

// Remember loads something once in a run. Changes do not invalidate it, so that it can spare
// a call but never prove anything.
func Remember[T any](ctx context.Context, v *View, name string, load func(context.Context) (T, error)) (T, error) {
	return shared(ctx, v, viewKey[T]{viewPlace{what: rememberedRead, id: name, life: runLife}}, load)
}
