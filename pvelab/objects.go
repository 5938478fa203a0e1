package pvelab

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// objectKind is a kind of what PVE keeps as sections of a configuration file: jobs,
// mappings, servers. They are all served alike: a list, a creation, an item with its
// change and deletion. Parameters, permissions and the JSON types of answers follow
// from the schema; a row says what it does not.
type objectKind struct {
	// list is the list's path as the schema writes it, key the parameter that names
	// an object: the item is at "<list>/{<key>}".
	list, key string
	// createAtItem: the POST goes to the item's path, and not to the list's.
	createAtItem bool
	// file is where PVE keeps the objects. Its digest is that of all in it.
	file string
	// types are the properties of each type. A kind of one type has no parameter
	// for it, yet shows it.
	types map[string]properties
	// always are objects that are there from the beginning, and again when deleted.
	always map[string]params
	// style is how the file holds texts.
	style textStyle
	// secrets are properties that are kept elsewhere and never shown.
	secrets []string
	// withDigest: the file's digest is in every answer. named: an object alone shows
	// its id, too, as in the list.
	withDigest, named bool

	// exists refuses a second object of an id, missing one that is not there, by
	// method. Without a word for DELETE, deleting what is not there succeeds.
	exists  refuser
	missing map[string]refuser
	// failed is what stands before errors of a change, by method. Where properties are
	// checked in the file's lock, also before what is wrong with those of a new object.
	failed        map[string]string
	checkedInLock bool

	// The rest is what the real thing does beside; nil where it does nothing.

	// guard comes before everything else.
	guard func(c *call) error
	// newID names a new object where no parameter does.
	newID func(c *call) string
	// check refuses an object as it would become, or completes it. checkFirst: the one
	// of a creation comes before what its error would wear otherwise.
	check      func(c *call, id string, conf params) error
	checkFirst bool
	// used refuses a deletion.
	used func(c *call, id string) error
	// view is what a GET looks at, instead of the configuration.
	view func(c *call) *objectFile
	// sees hides objects from a caller's list.
	sees func(c *call, id string, conf params) bool
	// shown changes how an object is shown, listed how it is in the list besides.
	shown, listed func(c *call, id string, out map[string]any)
}

// refuser makes the error that tells of an id.
type refuser func(id string) error

// says refuses in PVE's words, in which %s stands for the id.
func says(text string) refuser {
	return func(id string) error { return fail("%s", strings.ReplaceAll(text, "%s", id)) }
}

// saysOf is the refusal of a parameter.
func saysOf(name, text string) refuser {
	return func(id string) error { return badParams(map[string]string{name: strings.ReplaceAll(text, "%s", id)}) }
}

// objectState are the configuration files that only objects are in, by name.
type objectState struct {
	objects map[string]*objectFile
	// acmeOmitsContacts is set by [Faults.ACMEOmitsContacts].
	acmeOmitsContacts bool
}

// objectFile is such a file: its sections in their order. Those of an unwritten one are
// PVE's defaults.
type objectFile struct {
	order     []string
	byID      map[string]params
	unwritten bool
}

// objectFile is a file by its name; one that was never written is empty.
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

// copy is the file as it is now: sections are replaced, never changed.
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
	l.routeSDN()
	l.routeNotifications()
	l.routeACME()
	l.routeCertificates()
	l.routeAPT()
}

// serve registers the methods of a kind.
func (l *Lab) serve(k *objectKind) {
	for _, id := range sortedKeys(k.always) {
		l.objectFile(k.file).set(id, k.always[id])
	}
	item := k.list + "/{" + k.key + "}"
	l.handle("GET", k.list, k.guarded(k.listAll))
	l.handle("POST", k.created(), k.guarded(k.create))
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

// created is the path of the creation.
func (k *objectKind) created() string {
	if k.createAtItem {
		return k.list + "/{" + k.key + "}"
	}
	return k.list
}

// find is an object of this kind in a file, nil where there is none: others may share it.
func (k *objectKind) find(file *objectFile, id string) params {
	conf := file.byID[id]
	if _, ours := k.types[conf.str("type")]; !ours {
		return nil
	}
	return conf
}

// absent is the refusal of an id that is not there.
func (k *objectKind) absent(method, id string) error {
	if refuse := k.missing[method]; refuse != nil {
		return refuse(id)
	}
	return nil
}

// looked is what a GET looks at.
func (k *objectKind) looked(c *call) *objectFile {
	if k.view != nil {
		return k.view(c)
	}
	return c.lab.objectFile(k.file)
}

func (k *objectKind) listAll(c *call) (any, error) {
	file, out := k.looked(c), []map[string]any{}
	for _, id := range file.order {
		conf := k.find(file, id)
		otherType := c.params.has("type") && c.params.str("type") != conf.str("type")
		if conf == nil || otherType || k.sees != nil && !k.sees(c, id, conf) {
			continue
		}
		entry := k.show(c, file, id)
		entry[k.key] = id
		if k.listed != nil {
			k.listed(c, id, entry)
		}
		out = append(out, entry)
	}
	return out, nil
}

func (k *objectKind) readOne(c *call) (any, error) {
	file, id := k.looked(c), c.params.str(k.key)
	if k.find(file, id) == nil {
		return nil, k.absent(http.MethodGet, id)
	}
	return k.show(c, file, id), nil
}

// show is an object with the JSON types that the schema gives its properties. Only the
// configuration has a digest.
func (k *objectKind) show(c *call, file *objectFile, id string) map[string]any {
	out := k.typed(c, k.find(file, id))
	if k.named {
		out[k.key] = id
	}
	if k.withDigest {
		if out["digest"] = nil; file == c.lab.objectFile(k.file) {
			out["digest"] = file.digest()
		}
	}
	if k.shown != nil {
		k.shown(c, id, out)
	}
	return out
}

func (k *objectKind) typed(c *call, conf params) map[string]any {
	props := c.lab.schema.Methods["POST "+k.created()].Parameters.Properties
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
