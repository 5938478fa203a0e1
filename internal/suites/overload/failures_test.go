package overload

import (
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/tier"
)

// shortShare is the share of the cases that -short runs.
const shortShare = 16

// trial is a call to disturb.
type trial struct {
	call
	// isDown is set if no guest runs when the call is sent.
	isDown bool
}

// trials returns the calls of an undisturbed run. Of a series of polls, it has only the first ones.
func (op operation) trials(t *testing.T) (all []trial) {
	op.inWorld(t, func(w *world) {
		_, said := w.run(func(c call) handler {
			isPoll := strings.Contains(c.route, "/tasks/") || strings.Contains(c.route, "/agent/")
			if c.writes == 0 || c.repeats == 0 || c.repeats < 3 && !isPoll {
				all = append(all, trial{c, w.running() == 0})
			}
			return nil
		})
		if w.wantDone(said); w.network.writes == 0 {
			w.t.Fatal("the operation changes nothing")
		}
	})
	return all
}

// try runs one case, unless -short leaves it out.
func (op operation) try(t *testing.T, name string, at trial, test func(*world)) {
	name += "/" + at.String()
	if !testing.Short() || crc32.ChecksumIEEE([]byte(op.name+name))%shortShare == 0 {
		t.Run(name, func(t *testing.T) { op.inWorld(t, test) })
	}
}

func TestEachCallFailsOnce(t *testing.T) {
	t.Parallel()
	eachOperation(t, func(t *testing.T, op operation) {
		if op.step.Config == nil {
			return // A replacement has the calls of a destroy.
		}
		for _, at := range op.trials(t) {
			op.try(t, "timeout", at, func(w *world) { w.failOnce(at, timeOut) })
			if !at.isRead() {
				op.try(t, "lost response", at, func(w *world) { w.failOnce(at, withEffect(disconnect)) })
				op.try(t, "timeout with effect", at, func(w *world) { w.failOnce(at, withEffect(timeOut)) })
			}
			if at.isDown && strings.Contains(at.route, " /nodes/") {
				op.try(t, "hang", at, func(w *world) { w.hangFrom(at) })
			}
		}
	})
}

// TestEachReadLosesItsResponse disturbs all reads in one run, because their repetition takes no time.
func TestEachReadLosesItsResponse(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	eachOperation(t, func(t *testing.T, op operation) {
		op.inWorld(t, func(w *world) {
			_, said := w.run(func(c call) handler {
				if c.isRead() && c.repeats%2 == 0 {
					return withEffect(disconnect)
				}
				return nil
			})
			w.wantDone(said)
		})
	})
}

func (w *world) failOnce(at trial, fail handler) {
	calls, said := w.run(func(c call) handler {
		if c == at.call {
			return fail
		}
		return nil
	})
	if !slices.Contains(calls, at.call) {
		w.t.Fatal("the call was not made")
	}
	// The read of a storage is repeated only for a guest that is down.
	isOfStorage := said.Errors().Contains("the storage did not respond in time") || said.Errors().Contains("did not report whether storage")
	if !at.isDown && at.isRead() && isOfStorage {
		w.t.Log("the operation takes a second run")
		w.wantUnharmed(said)
		_, said = w.run(undisturbed)
	}
	w.wantDone(said)
}

// hangTime is longer than it takes for a node to count as hung, and than a shared read lasts.
const hangTime = 3 * time.Minute

// hangFrom lets the node of a call hang for a while.
func (w *world) hangFrom(at trial) {
	var end time.Time
	node := "/nodes/" + strings.Split(at.route, "/")[2] + "/"
	_, said := w.run(func(c call) handler {
		if c == at.call {
			end = time.Now().Add(hangTime)
		}
		if time.Now().Before(end) && strings.Contains(c.route, node) {
			return timeOut
		}
		return nil
	})
	if end.IsZero() {
		w.t.Fatal("the call was not made")
	}
	w.wantDone(said)
}
