// Package claim lets a resource type declare which thing in Proxmox VE a state manages. Package
// server/claims compares the claims of a run, so that one resource does not destroy what another has.
package claim

// Claimant is a resource whose destroy deletes or resets something.
type Claimant interface {
	// Claim returns what a state or a plan manages. It is called without a configured provider.
	Claim(Value) Thing
}

// Value is a state, a plan or a part of one. It is decoded only as far as it is read.
type Value interface {
	// At returns an attribute of an object, or an entry of a map. A missing one is null.
	At(key string) Value
	// Keys returns the attributes or entries that are not null.
	Keys() []string
	// Elements returns those of a list or a set.
	Elements() []Value
	// Text returns a string, a number or a bool as text, and "" if it is null or unknown.
	Text() string
	IsNull() bool
}

// Thing is what a resource manages.
type Thing struct {
	// Name identifies it in the cluster and in messages, such as "pool web". It is "" while it is unknown.
	Name string
	// Parts is nil unless several resources can share the thing. It maps the name of each part that
	// this one manages to its path in the state. A destroy must leave a part that is null there.
	Parts map[string][]string
	// Overwritable is set if a create succeeds although the thing exists.
	Overwritable bool
	// Recreatable is set if it is ordinary to destroy the thing and create it again at another address, as a new
	// for_each key does. Secrets then names the attributes that no note may contain. The
	// destroy must work without them.
	Recreatable bool
	Secrets     []string
	// SurvivesDestroy is set if the destroy of this state changes nothing.
	SurvivesDestroy bool
	// IfLeft is the warning, if any, for a destroy that leaves the thing to another resource.
	IfLeft Warning
}

// Warning is the text of a warning.
type Warning struct{ Summary, Detail string }

// Named returns the thing with a noun and an ID, which is "" while it is unknown.
func Named(noun, id string) Thing {
	if id == "" {
		return Thing{}
	}
	return Thing{Name: noun + " " + id}
}

// Volume returns the thing of a proxmox_volume, which its VM asks for too.
func Volume(volid string) Thing { return Named("volume", volid) }
