package netreload

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// endpointDelay is how long the endpoint's node waits for other nodes, whose changes the CLI starts at about the same time.
const endpointDelay = 3 * time.Second

// Risk is a change that may cut a node off.
type Risk struct {
	Node string
	// ServesEndpoint is set if the provider reaches the other nodes through this one.
	ServesEndpoint bool
	// HasCorosync is set if the node is in a cluster with others.
	HasCorosync bool
}

// riskyChanges lets one such change of a run happen at a time.
type riskyChanges struct {
	once sync.Once
	// turn has an element while a change has its turn. That change owns halt.
	turn chan struct{}
	// waiting counts the changes of other nodes than the endpoint's.
	waiting atomic.Int32
	// halt is the error of all later changes.
	halt error
}

// TakeTurn waits until no other change of the run may cut a node off, and fails if one has. The endpoint's node goes last
// among those that wait. The caller ends the turn, and tells whether it is unknown that its node works.
func TakeTurn(ctx context.Context, client *proxmox.Client, risk Risk) (end func(isInDoubt bool), err error) {
	r := runfacts.Of[riskyChanges](client.Facts)
	r.once.Do(func() { r.turn = make(chan struct{}, 1) })
	if err := r.acquire(ctx, client.Clock, risk); err != nil {
		return nil, stoppedWaiting(err)
	}
	if err := r.halt; err != nil {
		<-r.turn
		return nil, err
	}
	return func(isInDoubt bool) {
		if isInDoubt {
			r.halt = fmt.Errorf("nothing was changed on this node, because the change of node %s may have cut that node off. "+
				"Repair node %[1]s, correct the configuration, and apply again", risk.Node)
		}
		<-r.turn
	}, nil
}

func (r *riskyChanges) acquire(ctx context.Context, clock proxmox.Clock, risk Risk) error {
	if !risk.ServesEndpoint {
		r.waiting.Add(1)
		defer r.waiting.Add(-1)
	}
	for {
		if risk.ServesEndpoint {
			if err := clock.Sleep(ctx, endpointDelay); err != nil {
				return err
			}
		}
		select {
		case r.turn <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
		if !risk.ServesEndpoint || r.waiting.Load() == 0 {
			return nil
		}
		<-r.turn
	}
}

// stoppedWaiting has only the text of its cause, whose usual advice is about a running task.
func stoppedWaiting(cause error) error {
	return fmt.Errorf("nothing was changed on this node: it was waiting for the network changes of other nodes (%s). "+
		"If those have succeeded, apply again, or increase the resource's timeouts", cause.Error())
}
