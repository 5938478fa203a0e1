package main

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// instance is a resource in one command of the CLI.
type instance struct {
	resource *protocol.Resource
	// config returns the configuration from the plan or the state of parent, which is nil unless it is a [dependent].
	config func(of o) o
	parent *instance
	want   protocol.Verb

	// final is the configuration during the apply.
	final o
	plan  *protocol.Saved
}

func instancesOf(all []*protocol.Resource, config func(i int) o, want protocol.Verb) []*instance {
	instances := make([]*instance, len(all))
	for i, resource := range all {
		instances[i] = &instance{resource: resource, config: func(o) o { return config(i) }, want: want}
	}
	return instances
}

// configuration returns the row's resources, followed by their dependents.
func (w *world) configuration(config func(i int) o, want protocol.Verb) []*instance {
	all := instancesOf(w.resources, config, want)
	for i := range w.resources {
		for j, d := range w.row.dependents {
			each := &instance{resource: w.dependents[j][i], config: d.config, parent: all[i], want: want}
			switch {
			case want == protocol.Delete:
				each.config = func(o) o { return nil }
			case want == protocol.Update && d.edit == nil:
				each.want = protocol.NoOp
			case want == protocol.Update:
				each.config = func(of o) o { return objecttest.With(d.config(of), d.edit) }
			}
			all = append(all, each)
		}
	}
	return all
}

// walk starts a fresh provider, and calls it for each instance after its parent, or before it if the walk is reversed.
func (w *world) walk(all []*instance, isReversed bool, do func(*instance) protocol.Diagnostics) {
	w.t.Helper()
	done, after := map[*instance]chan struct{}{}, map[*instance][]*instance{}
	var first, second []*instance
	for _, each := range all {
		done[each] = make(chan struct{})
		if each.parent == nil {
			first = append(first, each)
			continue
		}
		second = append(second, each)
		if isReversed {
			after[each.parent] = append(after[each.parent], each)
		} else {
			after[each] = []*instance{each.parent}
		}
	}
	if isReversed {
		first, second = second, first
	}
	all = slices.Concat(first, second)
	w.process(len(all), func(i int) protocol.Diagnostics {
		defer close(done[all[i]])
		for _, other := range after[all[i]] {
			<-done[other]
		}
		return do(all[i])
	})
}

func (w *world) plan(all []*instance) {
	w.t.Helper()
	w.walk(all, false, func(each *instance) protocol.Diagnostics {
		var of o
		if each.parent != nil {
			of = each.parent.plan.After
		}
		each.final = each.config(of)
		each.plan = each.resource.Save(w.t, protocol.Step{Config: each.final})
		return each.plan.Planning
	})
	for _, each := range all {
		if plan := each.plan; plan.Verb != each.want {
			w.t.Fatalf("the plan is %s, want %s: %v", plan.Verb, each.want, protocol.Differences(plan.Before, plan.After))
		}
	}
}

// apply plans the instances, and applies that plan.
func (w *world) apply(all []*instance) {
	w.t.Helper()
	w.plan(all)
	w.walk(all, all[0].want == protocol.Delete, func(each *instance) protocol.Diagnostics {
		if each.parent != nil {
			maps.Copy(each.final, each.config(each.parent.resource.State)) // What the plan did not know is known now.
		}
		return each.plan.Apply(w.t)
	})
}
