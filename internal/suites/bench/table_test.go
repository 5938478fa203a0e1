package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

type o = protocol.Object

// table returns the rows that [TestCosts] runs.
func table() []row {
	return slices.Concat(guestRows(), moduleRows(), dataRows(), fileRows(), firewallRows(), accessRows(), networkRows(), storageRows(), clusterRows(), listRows())
}

// row is the life cycle of many resources of one type, with the lists, data sources and actions that work on them.
type row struct {
	// kind is the resource type without the provider's name. variant tells its rows apart.
	kind, variant string
	// size is the usual size. It defaults to 5.
	size int
	// crowd is the number of unrelated guests in a large cluster. It defaults to 300.
	crowd int
	// sizedBy is what the size counts.
	sizedBy unit
	// version is PVE's, and root is set if the provider logs in as root@pam.
	version string
	root    bool
	// prepare creates what the resources refer to.
	prepare func(w *world)
	// config returns the configuration of a resource, and edit the attributes that its change sets.
	// edit is nil if nothing can change in place.
	config, edit func(w *world, i int) o
	// prepareChange runs before the change, and is not measured.
	prepareChange func(w *world)
	// dependents are created, planned, changed and destroyed along with each resource. The fewest calls include theirs,
	// and the row has no import.
	dependents []dependent

	// refresh is the fewest calls that read the resources. Every operation but create starts with them. create, change
	// and destroy are what those operations need besides, in both the plan and the apply. None includes the [session].
	refresh, create, change, destroy calls
	// list is the fewest calls of the list resource of the same name, with include_resource, or nil if there is none.
	list *calls
	// filter is the list's configuration.
	filter o
	// alwaysExists is set for settings that have nothing to import.
	alwaysExists bool
	// sources are read once the resources exist. actions are invoked, in order, before the destroy.
	sources, actions []use
	// exceptions has the operations that cost more than the limits, by name.
	exceptions except
}

// dependent is a resource that refers to one of a row's own, such as a VM's firewall.
type dependent struct {
	kind string
	// config returns its configuration from the plan or the state of the resource that it refers to.
	config func(of o) o
	// edit has the attributes that the row's change sets, or is nil.
	edit o
}

// unit is what the size of a row counts. The zero value stands for instances of the type.
type unit int

const (
	// entries are the parts of a single resource, such as its rules.
	entries unit = iota + 1
	// nodes have one resource each.
	nodes
)

// use is a data source or an action.
type use struct {
	kind, variant string
	// config returns the block for one of the row's resources. Without it, there is one block, which is only.
	config func(w *world, i int) o
	only   o
	fewest calls
}

// calls is a number of API calls that depends on the size. A task counts twice: its start, and the read of its result.
type calls struct {
	once, each int
	// perTen is for a read that must be fresh, and that the ten resources which the CLI applies together can share.
	perTen int
	// perGuest and perNode count everything in the cluster, also what the row does not manage.
	perGuest, perNode int
	// perNeighbor counts the guests of one node, which alone can use its local storages.
	perNeighbor int
	// rescans is the part of perGuest that each further ten deletions repeat, because an earlier scan proves nothing for them.
	rescans int
}

// scale is the size of a row, and of the cluster that it runs in.
type scale struct{ size, guests, nodes int }

func (c calls) at(s scale) int {
	tens := (s.size + parallelism - 1) / parallelism
	return c.once + c.each*s.size + c.perTen*tens + (c.perGuest+c.rescans*(tens-1))*s.guests + c.perNode*s.nodes + c.perNeighbor*s.guests/s.nodes
}

// session is what each provider process reads whatever it does: PVE's version, the cluster's name and quorum, its CA,
// and the nodes' health.
const session = 4

// quorum is the proof that precedes an absence, such as that of an object's dependents: the cluster's status, and a call that
// only a node with quorum serves.
const quorum = 2

// except replaces the limits of some operations' calls.
type except map[string]struct {
	// times is how many times its fewest calls the operation may take.
	times  float64
	reason string
}

func (r row) name() string { return variantOf(r.kind, r.variant) }

func variantOf(kind, variant string) string { return strings.TrimSuffix(kind+"+"+variant, "+") }

func (r row) usualSize() int { return cmp.Or(r.size, 5) }

func (r row) crowdSize() int { return cmp.Or(r.crowd, 300) }

// set returns a configuration that is the same for all resources.
func set(config o) func(*world, int) o { return func(*world, int) o { return config } }

// numbered returns a configuration in which the verb of a format has the resource's number, which starts at 1.
func numbered(base o, attribute, format string) func(*world, int) o {
	return func(_ *world, i int) o { return objecttest.With(base, o{attribute: fmt.Sprintf(format, i+1)}) }
}

// fromCourse completes a row with the version, the setup and the configuration of its kind's first course. What the row's
// config returns is laid over that configuration.
func fromCourse(r row) row {
	course := objecttest.Courses[slices.IndexFunc(objecttest.Courses, func(c objecttest.Course) bool { return c.Kind == "proxmox_"+r.kind })]
	if course.Versions != nil {
		r.version = course.Versions[0]
	}
	prepare, config := r.prepare, r.config
	r.prepare = func(w *world) {
		for _, call := range course.Before {
			call.Send(w.t, w.lab)
		}
		if course.Prepare != nil {
			course.Prepare(w.t, w.lab)
		}
		if prepare != nil {
			prepare(w)
		}
	}
	r.config = func(w *world, i int) o { return objecttest.With(course.Config, config(w, i)) }
	return r
}

// TestTableHasEveryType checks the table against the provider's registry.
func TestTableHasEveryType(t *testing.T) {
	t.Parallel()

	covered := map[string]bool{}
	for _, r := range table() {
		covered["resource proxmox_"+r.kind] = true
		if r.list != nil {
			covered["list proxmox_"+r.kind] = true
		}
		for _, source := range r.sources {
			covered["data source proxmox_"+source.kind] = true
		}
		for _, action := range r.actions {
			covered["action proxmox_"+action.kind] = true
		}
	}
	schemas := protocol.New(t, provider.New("test")()).Schemas
	for block, names := range map[string][]string{
		"resource":    slices.Collect(maps.Keys(schemas.ResourceSchemas)),
		"list":        slices.Collect(maps.Keys(schemas.ListResourceSchemas)),
		"data source": slices.Collect(maps.Keys(schemas.DataSourceSchemas)),
		"action":      slices.Collect(maps.Keys(schemas.ActionSchemas)),
	} {
		for _, name := range names {
			if !covered[block+" "+name] {
				t.Errorf("the table lacks the %s %s: add it to a file rows_*_test.go", block, name)
			}
			delete(covered, block+" "+name)
		}
	}
	for name := range covered {
		t.Errorf("the table has the %s, which the provider lacks", name)
	}
}
