package netreload

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

const (
	// endpointDelay is how long the endpoint's node waits for other nodes, whose changes the CLI starts at about the same time.
	endpointDelay = 3 * time.Second
	// corosyncDelay is how long the cluster may need to notice that a node has lost its links.
	corosyncDelay = 15 * time.Second
)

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
	// turn has an element while a change has its turn. That change owns the fields below waiting.
	turn chan struct{}
	// waiting counts the changes of other nodes than the endpoint's.
	waiting atomic.Int32
	last    Risk
	endedAt time.Time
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
	if err := r.checkEarlierChanges(ctx, client, risk.Node); err != nil {
		<-r.turn
		return nil, err
	}
	return func(isInDoubt bool) {
		r.last, r.endedAt = risk, client.Clock.Now()
		if isInDoubt {
			r.halt = haltedBy(risk.Node, "may have cut that node off")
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

// checkEarlierChanges fails after a lockout. A node that has lost corosync still responds, so it asks the cluster too.
func (r *riskyChanges) checkEarlierChanges(ctx context.Context, client *proxmox.Client, node string) error {
	if r.halt != nil || !r.last.HasCorosync || r.last.Node == node {
		return r.halt
	}
	if err := client.Clock.Sleep(ctx, r.endedAt.Add(corosyncDelay).Sub(client.Clock.Now())); err != nil {
		return stoppedWaiting(err)
	}
	status, err := client.Cluster.Status(ctx)
	if err != nil {
		return fmt.Errorf("nothing was changed, because it is unknown whether node %s is still in the cluster after the change of its network: %w", r.last.Node, err)
	}
	isMember := slices.ContainsFunc(status.Nodes, func(each proxmox.ClusterNode) bool { return each.Name == r.last.Node && each.Online })
	if !isMember || !status.Quorate {
		r.halt = haltedBy(r.last.Node, "has cut that node off from its cluster")
	}
	return r.halt
}

func haltedBy(node, result string) error {
	return fmt.Errorf("nothing was changed on this node, because the change of node %s %s. Repair node %[1]s, correct the configuration, and apply again", node, result)
}

// stoppedWaiting has only the text of its cause, whose usual advice is about a running task.
func stoppedWaiting(cause error) error {
	return fmt.Errorf("nothing was changed on this node: it was waiting for the network changes of other nodes (%s). "+
		"If those have succeeded, apply again, or increase the resource's timeouts", cause.Error())
}
