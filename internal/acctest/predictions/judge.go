// Package predictions compares what plans predict of a guest with the guest that the lab has after the apply.
//
// A prediction is split into parts: each setting in the current and in the wanted values, each slot, pending key
// and volume, and what happens on the way. A known part must equal the lab's. An unknown part is counted, so that
// a prediction cannot pass by knowing nothing.
package predictions

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/predict"
)

// Recorder collects the predictions for one resource, from its plan and from the plan that the apply repeats.
type Recorder struct {
	mu   sync.Mutex
	seen []guestplan.Observation
}

// Within returns a context in which plans report to the recorder.
func (r *Recorder) Within(ctx context.Context) context.Context {
	return guestplan.WithObserver(ctx, func(o guestplan.Observation) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.seen = append(r.seen, o)
	})
}

// Fault is a known part of a prediction that the lab contradicts.
type Fault struct {
	// Part names it without VMIDs and values, so that faults of one kind can be grouped.
	Part   string
	Detail string
}

func (f Fault) String() string { return f.Part + ": " + f.Detail }

// Judge returns the faults of the recorded predictions, and adds their parts to a tally. The apply must have
// succeeded, and nothing else may have changed the guest since it was read.
func (r *Recorder) Judge(outcome *Outcome, tally *Tally) (faults []Fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	// A replacement is first planned as an update of the old guest, which is never applied.
	creates := slices.ContainsFunc(r.seen, func(o guestplan.Observation) bool { return o.Creates })
	for _, o := range r.seen {
		if o.Creates != creates || o.IsForCandidate && o.Result.Node != "" && o.Result.Node != outcome.node {
			continue
		}
		c := &comparison{Observation: o, lab: outcome, tally: tally}
		c.compareValues("wanted", o.Result.Wanted, outcome.wanted)
		c.compareValues("current", o.Result.Current, outcome.current)
		c.comparePending()
		c.compareVolumes()
		c.compareEvents()
		faults = append(faults, c.faults...)
	}
	return faults
}

// comparison is that of one prediction.
type comparison struct {
	guestplan.Observation
	lab    *Outcome
	tally  *Tally
	faults []Fault
}

// judge counts a part, and records a fault if it is known and wrong.
func (c *comparison) judge(of topic, part string, isKnown, isRight bool, predicted, actual any) {
	from := fromRead
	if c.IsFromState {
		from = fromState
	}
	c.tally.add(from, of, isKnown)
	if isKnown && !isRight {
		c.faults = append(c.faults, Fault{
			Part:   fmt.Sprintf("the prediction of a %s %s is wrong about %s", c.Kind.Kind, from, part),
			Detail: fmt.Sprintf("it has %v, and guest %d has %v", predicted, c.lab.vmid, actual),
		})
	}
}

func (c *comparison) judgeFact(of topic, part string, predicted predict.Fact, actual bool) {
	c.judge(of, part, predicted != predict.Maybe, predicted == predict.Known(actual), predicted, predict.Known(actual))
}

// compareEvents compares where and how the guest ends up, and what happens to it on the way.
func (c *comparison) compareEvents() {
	result, lab := c.Result, c.lab
	c.judge(ofEvents, "the VMID", result.VMID != 0, result.VMID == lab.vmid, result.VMID, lab.vmid)
	c.judge(ofEvents, "the node", result.Node != "", result.Node == lab.node, result.Node, lab.node)
	c.judgeFact(ofEvents, "the power state", result.Up, lab.isUp)
	if c.Creates { // A new guest has no service that could be interrupted.
		return
	}
	c.judgeFact(ofEvents, "a shutdown", result.GoesDown, lab.wentDown)
	c.judgeFact(ofEvents, "a disconnection", result.Disconnects(), lab.wasDisconnected)
	// The lab does not know why a guest was stopped and started, unless that was one task.
	c.judgeFact(ofEvents, "a reboot", result.Reboots, lab.wasRebooted || result.Reboots == predict.Yes && lab.cameBack)
}
