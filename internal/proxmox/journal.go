package proxmox

import (
	"context"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// WriteOp is what a call does to a guest.
type WriteOp int

// The operations that a [Journal] records.
const (
	// OpConfigure sets, deletes or reverts the keys in [Write.Update].
	OpConfigure WriteOp = iota + 1
	// OpCreate creates a guest with the keys in [Write.Update].
	OpCreate
	// OpResize grows the volume in [Write.Slot].
	OpResize
	// OpMove copies the volume in [Write.Slot] to another storage or format.
	OpMove
	// OpReassign hands the volume in [Write.Slot] to another guest, or takes it from one.
	OpReassign
	// OpRename migrates the guest or converts it to a template, which may rename all its volumes.
	OpRename
	// OpStop stops, shuts down or reboots the guest.
	OpStop
	// OpStart starts the guest.
	OpStart
	// OpDestroy destroys the guest.
	OpDestroy
	// OpHA adds, changes or removes the guest's HA resource.
	OpHA
	// OpReplication adds, changes or removes one of the guest's replication jobs.
	OpReplication
	// OpOther is any other task, such as a snapshot or a pause.
	OpOther
)

// Write is a call that has changed a guest, or may have.
type Write struct {
	Op     WriteOp
	Update ConfigUpdate
	Slot   string
	// Before is the configuration that the gate last read before the call. It is empty if there was none.
	Before *guestconfig.Config
}

// Writes are the calls that changed one guest, oldest first.
type Writes []Write

// Has reports whether one of the calls was the operation.
func (writes Writes) Has(op WriteOp) bool {
	return slices.ContainsFunc(writes, func(w Write) bool { return w.Op == op })
}

// Sets reports whether one of the calls has sent a value for a key.
func (writes Writes) Sets(key string) bool {
	return slices.ContainsFunc(writes, func(w Write) bool { return w.Update.Set[key] != "" })
}

// Journal records the calls with which one apply changes guests. It travels in the context and the
// client fills it, so that no step of an apply has to remember it.
type Journal struct {
	// Compare, if set, is called whenever the gate is about to grant a permission, with the guest's
	// configuration and the writes to it so far. An error denies the permission.
	Compare func(*guestconfig.Config, Writes) error

	mu     sync.Mutex
	writes map[int]Writes
	read   map[int]*guestconfig.Config
}

type (
	journalKey    struct{}
	recoveringKey struct{}
)

// WithJournal returns a context whose calls are recorded in j. Once one of them has stopped or destroyed a guest, the others
// persist as in [WhileDown], on the nodes of the guests that the gate has read.
func WithJournal(ctx context.Context, j *Journal) context.Context {
	return wire.Persisting(context.WithValue(ctx, journalKey{}, j), func(node string) bool {
		j.mu.Lock()
		defer j.mu.Unlock()
		isDown, isNeeded := false, node == ""
		for vmid, config := range j.read {
			isDown = isDown || j.writes[vmid].Has(OpStop) || j.writes[vmid].Has(OpDestroy)
			isNeeded = isNeeded || config.Node == node
		}
		return isDown && isNeeded
	})
}

// WhileDown returns a context for the work that ends a guest's downtime. Its calls for the cluster and for the given nodes
// are retried until the deadline, unless the cluster lists their node as offline. Other nodes must not keep the guest down.
func WhileDown(ctx context.Context, nodes ...string) context.Context {
	return wire.Persisting(ctx, func(node string) bool { return node == "" || slices.Contains(nodes, node) })
}

// Recovering returns a context for a step that brings a guest back or cleans up after a failure. The
// gate still checks ownership, but grants the permission whatever [Journal.Compare] finds.
func Recovering(ctx context.Context) context.Context {
	return context.WithValue(ctx, recoveringKey{}, true)
}

// WritesTo returns the calls that have changed a guest, or may have.
func (j *Journal) WritesTo(vmid int) Writes {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.writes[vmid])
}

// LastRead returns the configuration of a guest at its latest permission, or nil if there was none.
func (j *Journal) LastRead(vmid int) *guestconfig.Config {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.read[vmid]
}

// compareWithPlan shows the context's journal what the gate has read, and returns its objection.
func compareWithPlan(ctx context.Context, config *guestconfig.Config) error {
	j, ok := ctx.Value(journalKey{}).(*Journal)
	if !ok {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.read == nil {
		j.read = map[int]*guestconfig.Config{}
	}
	j.read[config.VMID] = config
	if j.Compare == nil {
		return nil
	}
	err := j.Compare(config, j.writes[config.VMID])
	if ctx.Value(recoveringKey{}) != nil {
		return nil
	}
	return err
}

// record adds a call to the context's journal, unless its error proves that it has changed nothing.
// After any other error it may have: PVE keeps a part of a write that fails. That includes a denied one,
// because PVE checks some privileges only when it comes to their key.
func (g grant) record(ctx context.Context, w Write, err error) {
	j, ok := ctx.Value(journalKey{}).(*Journal)
	isDeniedAsAWhole := apierrors.IsPermission(err) && w.Op != OpConfigure
	wasRejectedUpFront := apierrors.IsDigestMismatch(err) || apierrors.IsNoWorker(err) || isDeniedAsAWhole
	didNotBegin := apierrors.DidNotStart(err) || wasRejectedUpFront
	if !ok || didNotBegin {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if w.Before = j.read[g.vmid]; w.Before == nil {
		w.Before = guestconfig.New(g.kind, g.node, g.vmid)
	}
	if j.writes == nil {
		j.writes = map[int]Writes{}
	}
	j.writes[g.vmid] = append(j.writes[g.vmid], w)
}
