package proxmox

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// ObjectService reads and changes cluster and node objects, such as pools, users, rules and
// storages, which PVE exposes as uniform lists. It cannot access guests, since changing those
// requires a permission from the [Gate].
type ObjectService struct{ c *Client }

// ObjectPath is the path of a list or of one object in it, with placeholders in braces as in PVE's
// schema: "/access/users/{userid}". Placeholders after a question mark are sent as parameters, as
// in "/pools?{poolid}", because pool names can contain slashes.
type ObjectPath string

// Object is an object as PVE reports it. Values are strings in the format of PVE's configuration:
// true is "1", and an array has one item per line.
type Object map[string]string

// route returns the path of a call and the parameters that identify the object.
func (p ObjectPath) route(names map[string]string) (wire.Route, url.Values, error) {
	path, query, _ := strings.Cut(string(p), "?")
	for _, ofGuests := range []string{"/qemu", "/lxc"} {
		if strings.Contains(path, ofGuests) && !p.isOfCPUModels() {
			return wire.At(), nil, fmt.Errorf("%s is a guest path and cannot be accessed as an object: this is a bug in the provider", path)
		}
	}
	params := url.Values{}
	for key := range strings.FieldsFuncSeq(query, func(r rune) bool { return strings.ContainsRune("{}&", r) }) {
		params.Set(key, names[key])
	}
	return wire.Fill(path, names), params, nil
}

// idOfRead returns a text that identifies a read. Its first word is the path.
func (p ObjectPath) idOfRead(names map[string]string, query url.Values) (string, error) {
	route, params, err := p.route(names)
	return string(p) + " " + route.String() + "?" + params.Encode() + "&" + query.Encode(), err
}

// Read reads a list, or one object as a list of one.
func (s *ObjectService) Read(ctx context.Context, path ObjectPath, names map[string]string, query url.Values) ([]Object, error) {
	route, params, err := path.route(names)
	if err != nil {
		return nil, err
	}
	maps.Copy(params, query)
	var response json.RawMessage
	if err := s.c.get(ctx, route, params, &response); err != nil {
		return nil, s.UnlessHidden(ctx, err)
	}
	return objects(response)
}

// UnlessHidden returns a read's error, or another one if it does not prove that a VNet is missing: since 9.3, PVE
// responds in the same way for a VNet that the token may not see.
func (s *ObjectService) UnlessHidden(ctx context.Context, cause error) error {
	response, ok := apierrors.AsResponse(cause)
	if !ok || response.Params["vnet"] == "" || !apierrors.IsNotFound(cause) {
		return cause
	}
	granted, err := s.c.View.Permissions(ctx)
	if err != nil {
		return err
	}
	if granted.Holds("/sdn/zones", "SDN.Audit") || granted.Holds("/sdn/zones", "SDN.Allocate") {
		return cause
	}
	return ErrVNetMayBeHidden
}

// ErrVNetMayBeHidden is the error of [ObjectService.UnlessHidden].
var ErrVNetMayBeHidden = errors.New("the VNet does not exist, or the API token may not see it: grant SDN.Audit or SDN.Allocate on /sdn/zones")

// Change creates, updates or deletes an object, and waits if PVE runs the change as a task. It
// returns the object in PVE's response, if any, such as a new token's secret.
func (s *ObjectService) Change(ctx context.Context, method string, path ObjectPath, names map[string]string, params url.Values) (Object, error) {
	route, named, err := path.route(names)
	if err != nil {
		return nil, err
	}
	maps.Copy(named, params)
	defer s.c.View.dropObjectsAfter(path)
	var response json.RawMessage
	err = s.c.callInTurn(ctx, method, route, named, &response)
	switch {
	case !path.startsWith(StoragesPath):
	case method == http.MethodDelete && err == nil:
		s.c.View.dropStorage(names["storage"])
	default:
		s.c.View.dropStorages()
	}
	if err != nil {
		return nil, err
	}
	if text, err := codec.Scalar(response); err == nil {
		upid, err := codec.ParseUPID(text)
		if err != nil {
			return nil, nil // Most calls return nothing, or the object's name.
		}
		_, err = s.c.Tasks.Wait(ctx, upid, WaitOptions{})
		return nil, err
	}
	returned, err := objects(response)
	if err != nil || len(returned) != 1 {
		return nil, err
	}
	return returned[0], nil
}

// Delete deletes an object. If it no longer exists, PVE's error is returned unchanged.
func (s *ObjectService) Delete(ctx context.Context, path ObjectPath, names map[string]string, params url.Values) error {
	_, err := s.Change(ctx, http.MethodDelete, path, names, params)
	return err
}

// unaffectedLists has, by the start of the path of a change, the lists that stay as they are. It names those that the
// checks of each such object read.
var unaffectedLists = map[ObjectPath][]ObjectPath{
	VNetsPath:                     {"/cluster/sdn/zones"},
	VNetsPath + "/{vnet}/subnets": {VNetsPath},
	StoragesPath:                  {"/cluster/backup"},
	"/cluster/mapping":            {"/nodes/{node}/hardware/pci"},
	"/access/acl":                 {"/access/users", "/access/users/{userid}", "/access/roles"},
	PoolsPath:                     {VNetsPath},
	HARulesPath:                   {haGroupsPath},
	"/nodes/{node}/network":       {"/cluster/config/nodes", "/cluster/sdn/zones", VNetsPath, clusterStatusPath},
}

// withoutPermissions has the starts of the paths whose changes leave the token's privileges as they are.
var withoutPermissions = []ObjectPath{VNetsPath, HARulesPath, haGroupsPath, "/cluster/replication"}

func (p ObjectPath) startsWith(start ObjectPath) bool {
	return strings.HasPrefix(string(p), string(start))
}

// dropObjects invalidates all cached lists after a change, because objects can refer to each other.
// It also invalidates the token's privileges, which depend on users, roles and pools.
func (v *View) dropObjects() { v.dropObjectsAfter("") }

// dropObjectsAfter is [View.dropObjects], but keeps what a change at a path cannot affect.
func (v *View) dropObjectsAfter(changed ObjectPath) {
	var kept []ObjectPath
	for start, lists := range unaffectedLists {
		if changed.startsWith(start) {
			kept = append(kept, lists...)
		}
	}
	v.mu.Lock()
	maps.DeleteFunc(v.entries, func(key anyKey, _ *viewEntry) bool {
		list, _, _ := strings.Cut(key.of().id, " ")
		return key.of().what == objectsRead && !slices.Contains(kept, ObjectPath(list))
	})
	v.mu.Unlock()
	if !slices.ContainsFunc(withoutPermissions, changed.startsWith) {
		v.dropPermissions()
	}
}

// forget invalidates cached values.
func (v *View) forget(keys ...anyKey) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, key := range keys {
		delete(v.entries, key)
	}
}

// objects decodes an array of objects, or a single object.
func objects(response json.RawMessage) ([]Object, error) {
	var raw []map[string]json.RawMessage
	if bytes.HasPrefix(bytes.TrimSpace(response), []byte("{")) {
		response = slices.Concat([]byte("["), response, []byte("]"))
	}
	if err := json.Unmarshal(response, &raw); err != nil {
		return nil, fmt.Errorf("cannot decode the objects in Proxmox VE's response: %w", err)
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

// NestedObjects decodes the objects nested in a value, one per line.
func NestedObjects(value string) []Object {
	all, err := objects(json.RawMessage("[" + strings.ReplaceAll(value, "\n", ",") + "]"))
	if err != nil {
		return nil
	}
	return all
}

// objectText converts a JSON value to a string. An array becomes one item per line. An object,
// which no setting reads, remains JSON.
func objectText(value json.RawMessage) string {
	var items []json.RawMessage
	if bytes.HasPrefix(value, []byte("[")) && json.Unmarshal(value, &items) == nil {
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

// FlattenProperties converts values that PVE returns as JSON objects back to the property strings in its
// configuration.
func (o Object) FlattenProperties() {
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
	// objectsRead and rememberedRead are the cache categories of object lists and of values stored
	// by [Remember].
	objectsRead, rememberedRead = "objects", "remembered"
	// runTTL is the cache lifetime of values that are read once per plan or apply.
	runTTL = 10 * time.Minute
	// ttlPerObject extends the cache lifetime of a long list beyond [viewTTL]. A run takes longer
	// with more objects, so rereading their list at fixed intervals would make its cost quadratic.
	ttlPerObject = 300 * time.Millisecond
)

// Listing is a snapshot of a list of objects. It is shared and must not be modified.
type Listing struct {
	Objects []Object

	read    time.Time
	derived sync.Map
}

// Derive computes a value from a listing, such as an index, and caches it under name.
func Derive[T any](l *Listing, name string, compute func([]Object) T) T {
	once, _ := l.derived.LoadOrStore(name, sync.OnceValue(func() T { return compute(l.Objects) }))
	return once.(func() T)()
}

// Listing is the cached form of [ObjectService.Read]. The list is read again once an object is
// changed or the list expires.
func (v *View) Listing(ctx context.Context, path ObjectPath, names map[string]string, query url.Values) (*Listing, error) {
	id, err := path.idOfRead(names, query)
	if err != nil {
		return nil, err
	}
	key := viewKey[*Listing]{viewID{what: objectsRead, id: id, ttl: runTTL}}
	v.mu.Lock()
	entry, ok := v.entries[key]
	isLoaded := ok && entry.Ended() && entry.Err == nil
	if isLoaded && entry.Value.(*Listing).outdated(v.c.Clock.Now()) {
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
	return now.Sub(l.read) >= max(viewTTL, time.Duration(len(l.Objects))*ttlPerObject)
}

// List returns the objects of [View.Listing].
func (v *View) List(ctx context.Context, path ObjectPath, names map[string]string, query url.Values) ([]Object, error) {
	listing, err := v.Listing(ctx, path, names, query)
	if err != nil {
		return nil, err
	}
	return listing.Objects, nil
}

// Remember loads a value once per run. Changes do not invalidate it, so it can save a call but must
// not be used as proof.
func Remember[T any](ctx context.Context, v *View, name string, load func(context.Context) (T, error)) (T, error) {
	return shared(ctx, v, viewKey[T]{viewID{what: rememberedRead, id: name, ttl: runTTL}}, load)
}
