package proxmox

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// ObjectService reads and changes cluster and node objects, which PVE keeps in lists that
// are all alike: pools, users, rules, storages … It reaches no guest: those are changed with
// a permission of the [Gate] alone.
type ObjectService struct{ c *Client }

// ObjectPath is the path of a list or of one object in it, as PVE's schema writes it, with
// names in braces: "/access/users/{userid}". What follows a question mark is a parameter
// instead: "/pools?{poolid}", whose names may have slashes.
type ObjectPath string

// Object is what PVE says of one, each value as the text that it is in PVE's own
// configuration: 1 for true, and the items of an array in lines.
type Object map[string]string

// route is the path of a call, and the parameters that name the object.
func (p ObjectPath) route(names map[string]string) (wire.Route, url.Values, error) {
	path, query, _ := strings.Cut(string(p), "?")
	for _, ofGuests := range []string{"/qemu", "/lxc"} {
		if strings.Contains(path, ofGuests) {
			return wire.At(), nil, fmt.Errorf("%s is a path of guests, which are changed by their own calls: this is a bug in the provider", path)
		}
	}
	params := url.Values{}
	for key := range strings.FieldsFuncSeq(query, func(r rune) bool { return strings.ContainsRune("{}&", r) }) {
		params.Set(key, names[key])
	}
	return wire.Fill(path, names), params, nil
}

// Read reads a list, or one object as a list of one.
func (s *ObjectService) Read(ctx context.Context, path ObjectPath, names map[string]string, query url.Values) ([]Object, error) {
	route, params, err := path.route(names)
	if err != nil {
		return nil, err
	}
	maps.Copy(params, query)
	var answer json.RawMessage
	if err := s.c.get(ctx, route, params, &answer); err != nil {
		return nil, err
	}
	return objects(answer)
}

// Change makes, changes or deletes an object, and waits where PVE makes a task of it. What
// PVE answers is returned, as for a new token's secret.
func (s *ObjectService) Change(ctx context.Context, method string, path ObjectPath, names map[string]string, params url.Values) (Object, error) {
	route, named, err := path.route(names)
	if err != nil {
		return nil, err
	}
	maps.Copy(named, params)
	defer s.c.View.dropObjects()
	var answer json.RawMessage
	if err := s.c.call(ctx, method, route, named, &answer); err != nil {
		return nil, err
	}
	if text, err := codec.Scalar(answer); err == nil {
		upid, err := codec.ParseUPID(text)
		if err != nil {
			return nil, nil // Most calls answer nothing, or the object's own name.
		}
		_, err = s.c.Tasks.Wait(ctx, upid, WaitOptions{})
		return nil, err
	}
	told, err := objects(answer)
	if err != nil || len(told) != 1 {
		return nil, err
	}
	return told[0], nil
}

// Delete deletes an object. If that is gone already, the error is PVE's own.
func (s *ObjectService) Delete(ctx context.Context, path ObjectPath, names map[string]string, params url.Values) error {
	_, err := s.Change(ctx, http.MethodDelete, path, names, params)
	return err
}

// dropObjects forgets the lists after a change: one object may name another. What the
// token may do changes with users, roles and pools.
func (v *View) dropObjects() {
	v.mu.Lock()
	maps.DeleteFunc(v.entries, func(key anyKey, _ *viewEntry) bool { return key.of().what == objectsRead })
	v.mu.Unlock()
	v.dropPermissions()
}

// objects reads an array of objects, or a single one.
func objects(answer json.RawMessage) ([]Object, error) {
	var raw []map[string]json.RawMessage
	if bytes.HasPrefix(bytes.TrimSpace(answer), []byte("{")) {
		answer = slices.Concat([]byte("["), answer, []byte("]"))
	}
	if err := json.Unmarshal(answer, &raw); err != nil {
		return nil, fmt.Errorf("read what Proxmox VE says of objects: %w", err)
	}
	all := make([]Object, len(raw))
	for i, each := range raw {
		all[i] = make(Object, len(each))
		for key, value := range each {
			all[i][key] = objectText(value)
		}
	}
	return all, nil
}

// Inner are the objects that a value holds: an array of them has each in a line.
func Inner(value string) []Object {
	all, err := objects(json.RawMessage("[" + strings.ReplaceAll(value, "\n", ",") + "]"))
	if err != nil {
		return nil
	}
	return all
}

// objectText is a value as text: an array has its items in lines, and an object, which no
// setting reads, stays JSON.
func objectText(value json.RawMessage) string {
	var items []json.RawMessage
	if json.Unmarshal(value, &items) == nil && items != nil {
		lines := make([]string, len(items))
		for i, item := range items {
			lines[i] = objectText(item)
		}
		return strings.Join(lines, "\n")
	}
	switch text, err := codec.Scalar(value); {
	case err != nil:
		return string(value)
	case text == "true" && value[0] != '"':
		return "1"
	case text == "false" && value[0] != '"':
		return "0"
	default:
		return text
	}
}

// Properties makes of the values that PVE shows as objects the property strings again that
// they are in its configuration.
func (o Object) Properties() {
	for key, value := range o {
		var properties map[string]json.RawMessage
		if !strings.HasPrefix(value, "{") || json.Unmarshal([]byte(value), &properties) != nil {
			continue
		}
		parts := make([]string, 0, len(properties))
		for _, name := range slices.Sorted(maps.Keys(properties)) {
			parts = append(parts, name+"="+strings.ReplaceAll(objectText(properties[name]), "\n", ";"))
		}
		o[key] = strings.Join(parts, ",")
	}
}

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
