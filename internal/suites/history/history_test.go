package history

import (
	"fmt"
	"go/format"
	"reflect"
	"slices"
	"strings"
)

// history is what happens to one lab, as data that can be replayed and printed.
type history struct {
	// Version is PVE's.
	Version string
	// Storage and Pool are the provider's defaults.
	Storage, Pool string
	// Source is what the guests are copied from, unless it is zero.
	Source source
	// CreateFirst gives all resources create_before_destroy. They must be guests without references.
	CreateFirst bool
	// IgnoreChecks has every name in ignore_checks, and judges only what guards protect.
	IgnoreChecks bool
	// Overrule is the number of the one run that has them, or 0. The history ends with [world.judgeOverruled].
	Overrule int
	// Without is an excuse that the judges do not accept.
	Without excuse
	// Log is TF_LOG=trace.
	Log   bool
	Steps []step
	// Obstacles are the outcomes of the runs that do not succeed while the history converges and is
	// destroyed, after its steps.
	Obstacles []outcome
}

// step is one run of the CLI. Its fields take effect in this order.
type step struct {
	// Before is what operators do before the plan.
	Before []act
	// Edits change the configuration. If the plan is refused, the user takes them back.
	Edits []edit
	// OtherToken runs plan and apply with another administrator's token.
	OtherToken bool
	// SilentAgent keeps every guest agent from responding.
	SilentAgent bool
	// Replace is the address of -replace, and NoRefresh is -refresh=false.
	Replace   string
	NoRefresh bool
	// Between is what operators do between plan and apply.
	Between []act
	// OtherMachine applies the saved plan with an empty temporary directory.
	OtherMachine bool
	// During is what an operator does during the apply.
	During act
	// Troubles hit the apply.
	Troubles []trouble
	// RollBack is the address of a guest that proxmox_rollback then takes back to its last snapshot.
	RollBack string
	// Want is how the run ends. In a [result] it is how it has ended.
	Want outcome
}

// edit sets an attribute, such as disks.scsi1.size_gib, or without a Path a whole resource. Value is
// JSON, in which "${proxmox_vm.a.vmid}" is a reference. An empty Value removes it.
type edit struct{ Of, Path, Value string }

// lastBackup is the Value of an edit that stands for the last backup of its guest.
const lastBackup = "the last backup"

// act is something that an operator does to the guest of a resource. Do is a key of [operations].
type act struct {
	Do, On, Slot, To string
	// After is how many calls for the guest's configuration pass before an act during an apply.
	After int
	// Fails is set if the history is about an act that PVE does not finish.
	Fails bool
}

// trouble is a fault of the kind Is. It lets After of the changing calls, tasks or storage
// operations pass first.
type trouble struct {
	Is    troubleKind
	After int
}

// source returns the history as a test.
func (h history) source(name string) string {
	text := fmt.Sprintf("func %s(t *testing.T) {\nreplay(t, history%s)\n}\n", name, literal(reflect.ValueOf(h)))
	formatted, err := format.Source([]byte(text))
	if err != nil {
		panic(err)
	}
	return string(formatted)
}

// literal returns a value as Go source, without zero fields and the names of element types. Each
// element of a longer list has a line of its own, and so has each field of a longer step.
func literal(v reflect.Value) string {
	var parts []string
	switch {
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if !v.Field(i).IsZero() {
				name := v.Type().Field(i).Name + ": "
				if v.Field(i).Kind() == reflect.Struct {
					name += v.Field(i).Type().Name()
				}
				parts = append(parts, name+literal(v.Field(i)))
			}
		}
		return braced(parts, v.Type() == reflect.TypeFor[step]() && len(parts) > 2)
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, literal(v.Index(i)))
		}
		return "[]" + v.Type().Elem().Name() + braced(parts, len(parts) > 1)
	case v.Type() == reflect.TypeFor[string]():
		return quoted(v.String())
	}
	return fmt.Sprintf("%#v", v.Interface())
}

func braced(parts []string, onLines bool) string {
	if onLines {
		return "{\n" + strings.Join(parts, ",\n") + ",\n}"
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

func quoted(text string) string {
	if strings.Contains(text, `"`) {
		return "`" + text + "`"
	}
	return fmt.Sprintf("%q", text)
}

// shrink returns a history from which nothing can be left out without ending the failure.
func shrink(h history, fails func(history) bool) history {
	for shrunk := true; shrunk; {
		shrunk = false
		for i := 0; ; {
			candidates := h.simpler()
			if i >= len(candidates) {
				break
			}
			if fails(candidates[i]) {
				h, shrunk = candidates[i], true
			} else {
				i++
			}
		}
	}
	return h
}

// simpler returns the histories that lack one thing, the largest things first.
func (h history) simpler() []history {
	var all []history
	add := func(change func(*history)) {
		c := h
		c.Steps = slices.Clone(h.Steps)
		if change(&c); !reflect.DeepEqual(c, h) {
			all = append(all, c)
		}
	}
	for i := range slices.Backward(h.Steps) {
		add(func(c *history) { c.Steps = without(c.Steps, i) })
	}
	for i, s := range h.Steps {
		for _, each := range s.simpler() {
			add(func(c *history) { c.Steps[i] = each })
		}
	}
	for i := 1; i < len(h.Steps); i++ {
		add(func(c *history) { // The edits of two steps are made at once.
			c.Steps[i].Edits = slices.Concat(c.Steps[i-1].Edits, c.Steps[i].Edits)
			c.Steps = without(c.Steps, i-1)
		})
	}
	for i := range h.Source.Values {
		add(func(c *history) { c.Source.Values = without(c.Source.Values, i) })
	}
	add(func(c *history) { c.Pool = "" })
	add(func(c *history) { c.Log = false })
	return all
}

func (s step) simpler() []step {
	var all []step
	add := func(change func(*step)) {
		c := s
		change(&c)
		all = append(all, c)
	}
	for i := range slices.Backward(s.Edits) {
		add(func(c *step) { c.Edits = without(c.Edits, i) })
	}
	for i := range s.Before {
		add(func(c *step) { c.Before = without(c.Before, i) })
	}
	for i := range s.Between {
		add(func(c *step) { c.Between = without(c.Between, i) })
	}
	for i := range s.Troubles {
		add(func(c *step) { c.Troubles = without(c.Troubles, i) })
	}
	add(func(c *step) { c.During = act{} })
	add(func(c *step) { c.OtherToken = false })
	add(func(c *step) { c.SilentAgent = false })
	add(func(c *step) { c.Replace = "" })
	add(func(c *step) { c.NoRefresh = false })
	add(func(c *step) { c.OtherMachine = false })
	add(func(c *step) { c.RollBack = "" })
	return all
}

// without returns a copy that lacks one element, or nil if none is left.
func without[T any](list []T, i int) []T { return slices.Concat(list[:i], list[i+1:]) }
