package pvelab

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

// objectKind describes a type of object that PVE stores as sections of a configuration file, such
// as jobs, mappings or servers. All have the same endpoints: list, create, read, update and delete.
// Parameters, permissions and JSON types come from the schema; an objectKind supplies the rest.
type objectKind struct {
	// list is the collection's path as written in the schema, and key the parameter that identifies
	// an object. An item is at "<list>/{<key>}".
	list, key string
	// createAtItem means that the POST goes to the item's path instead of the collection's.
	createAtItem bool
	// file is the file in which PVE stores the objects. Its digest covers all of them.
	file string
	// types are the properties of each type. A kind with a single type has no type parameter but
	// still returns it.
	types map[string]sectiontypes.Properties
	// builtins are built-in objects, which exist from the start and reappear when deleted.
	builtins map[string]params
	// style is how the file encodes text.
	style textStyle
	// secrets are properties that are stored elsewhere and never returned.
	secrets []string
	// withDigest includes the file's digest in every response. named includes the ID when a single
	// object is read, as in the list.
	withDigest, named bool

	// exists is the error for a duplicate ID, and missing the error for an unknown ID, by method.
	// Without an entry for DELETE, deleting a nonexistent object succeeds.
	exists  idErrorFunc
	missing map[string]idErrorFunc
	// errorPrefix is the prefix for the errors of a change, by method. With checkedInLock, properties
	// are validated inside the file's lock, so a new object's property errors get the prefix too.
	errorPrefix   map[string]string
	checkedInLock bool

	// The remaining fields are optional hooks for additional PVE behavior.

	// guard runs before everything else.
	guard func(c *call) error
	// newID generates the ID of a new object if no parameter supplies it.
	newID func(c *call) string
	// check validates and completes an object before it is stored. With checkFirst, its errors on
	// creation do not get the failed prefix.
	check      func(c *call, id string, conf params) error
	checkFirst bool
	// checkNotInUse rejects deleting an object that is in use.
	checkNotInUse func(c *call, id string) error
	// view returns the file that a GET reads instead of the configuration.
	view func(c *call) *objectFile
	// visible reports whether an object is visible in the caller's list.
	visible func(c *call, id string, conf params) bool
	// shown adjusts an object in all responses, and listed adjusts it further in the list.
	shown, listed func(c *call, id string, out map[string]any)
}

// idErrorFunc builds an error about an ID.
type idErrorFunc func(id string) error

// idError returns a refuser with PVE's message, in which %s is replaced by the ID.
func idError(text string) idErrorFunc {
	return func(id string) error { return fail("%s", strings.ReplaceAll(text, "%s", id)) }
}

// idParamError is like says, for an error about a parameter.
func idParamError(name, text string) idErrorFunc {
	return func(id string) error { return badParams(map[string]string{name: strings.ReplaceAll(text, "%s", id)}) }
}

// objectState contains the configuration files that store only objects, by name.
type objectState struct {
	objects map[string]*objectFile
	// acmeOmitsContacts is set by [Faults.ACMEOmitsContacts].
	acmeOmitsContacts bool
}

// objectFile is one such file, with its sections in order. An unwritten file contains PVE's
// defaults.
type objectFile struct {
	order     []string
	byID      map[string]params
	unwritten bool
}

// objectFile returns a file by name. A file that was never written is empty.
func (l *Lab) objectFile(name string) *objectFile {
	if l.objects[name] == nil {
		if l.objects == nil {
			l.objects = map[string]*objectFile{}
		}
		l.objects[name] = &objectFile{byID: map[string]params{}}
	}
	return l.objects[name]
}

func (f *objectFile) set(id string, conf params) {
	if f.byID[id] == nil {
		f.order = append(f.order, id)
	}
	f.byID[id] = conf
	f.unwritten = false
}

func (f *objectFile) remove(id string) {
	f.order = slices.DeleteFunc(f.order, func(other string) bool { return other == id })
	delete(f.byID, id)
}

// copy returns a snapshot of the file. A shallow copy is enough because sections are replaced,
// never modified.
func (f *objectFile) copy() *objectFile {
	return &objectFile{order: slices.Clone(f.order), byID: maps.Clone(f.byID), unwritten: f.unwritten}
}

func (f *objectFile) digest() string {
	h := sha1.New()
	for _, id := range f.order {
		if f.unwritten {
			break
		}
		fmt.Fprintf(h, "%s\n", id)
		for _, k := range f.byID[id].names() {
			fmt.Fprintf(h, "\t%s %v\n", k, f.byID[id][k])
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}

func (l *Lab) routeObjects() {
	l.routeBackupJobs()
	l.routeMetrics()
	l.routeMappings()
	l.routeCPUModels()
	l.routeSDN()
	l.routeIPAM()
	l.routeNotifications()
	l.routeACME()
	l.routeCertificates()
	l.routeAPT()
}

// serve registers the methods of a kind.
func (l *Lab) serve(k *objectKind) {
	for _, id := range sortedKeys(k.builtins) {
		l.objectFile(k.file).set(id, k.builtins[id])
	}
	item := k.list + "/{" + k.key + "}"
	l.handle("GET", k.list, k.guarded(k.listAll))
	l.handle("POST", k.createPath(), k.guarded(k.create))
	l.handle("GET", item, k.guarded(k.readOne))
	l.handle("PUT", item, k.guarded(k.update))
	l.handle("DELETE", item, k.guarded(k.remove))
}

func (k *objectKind) guarded(h handler) handler {
	if k.guard == nil {
		return h
	}
	return func(c *call) (any, error) {
		if err := k.guard(c); err != nil {
			return nil, err
		}
		return h(c)
	}
}

// createPath returns the path of the POST that creates an object.
func (k *objectKind) createPath() string {
	if k.createAtItem {
		return k.list + "/{" + k.key + "}"
	}
	return k.list
}

// find returns an object of this kind from a file, or nil. Other kinds may share the file.
func (k *objectKind) find(file *objectFile, id string) params {
	conf := file.byID[id]
	if _, ours := k.types[conf.str("type")]; !ours {
		return nil
	}
	return conf
}

// notFound returns the error for an unknown ID, or nil if the method has none.
func (k *objectKind) notFound(method, id string) error {
	if refuse := k.missing[method]; refuse != nil {
		return refuse(id)
	}
	return nil
}

// fileToRead returns the file that a GET reads.
func (k *objectKind) fileToRead(c *call) *objectFile {
	if k.view != nil {
		return k.view(c)
	}
	return c.lab.objectFile(k.file)
}

func (k *objectKind) listAll(c *call) (any, error) {
	file, out := k.fileToRead(c), []map[string]any{}
	digest := sync.OnceValue(file.digest)
	for _, id := range file.order {
		conf := k.find(file, id)
		otherType := c.params.has("type") && c.params.str("type") != conf.str("type")
		if conf == nil || otherType || k.visible != nil && !k.visible(c, id, conf) {
			continue
		}
		entry := k.show(c, file, id, digest)
		entry[k.key] = id
		if k.listed != nil {
			k.listed(c, id, entry)
		}
		out = append(out, entry)
	}
	return out, nil
}

func (k *objectKind) readOne(c *call) (any, error) {
	file, id := k.fileToRead(c), c.params.str(k.key)
	if k.find(file, id) == nil {
		return nil, k.notFound(http.MethodGet, id)
	}
	return k.show(c, file, id, file.digest), nil
}

// show formats an object with the JSON types from the schema. Only the configuration has a digest,
// not a view.
func (k *objectKind) show(c *call, file *objectFile, id string, digest func() string) map[string]any {
	out := k.typed(c, k.find(file, id))
	if k.named {
		out[k.key] = id
	}
	if k.withDigest {
		if out["digest"] = nil; file == c.lab.objectFile(k.file) {
			out["digest"] = digest()
		}
	}
	if k.shown != nil {
		k.shown(c, id, out)
	}
	return out
}

func (k *objectKind) typed(c *call, conf params) map[string]any {
	props := c.lab.schema.Methods["POST "+k.createPath()].Parameters.Properties
	out := map[string]any{}
	for name, value := range conf {
		switch v := value.(type) {
		case string:
			out[name] = asType(props[name], v)
		case params:
			out[name] = k.typed(c, v)
		default:
			out[name] = value
		}
	}
	return out
}
