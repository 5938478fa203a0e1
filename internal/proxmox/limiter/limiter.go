// Package limiter limits how many heavy tasks, such as clones, run at once on a node or a
// storage.
package limiter

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Limiter limits the heavy tasks that run at once on each node and on each storage.
//
// A configured limit is fixed. Without one, tasks are unlimited until one finds PVE
// overloaded. The limit then becomes half the number that were running, and rises by one after
// every few successes.
type Limiter struct {
	perNode, perStorage int

	mu       sync.Mutex
	nodes    map[string]*place
	storages map[string]*place
	// started counts the started tasks, which gives each a sequence number.
	started int
	// ended is closed and replaced whenever a task ends.
	ended chan struct{}
}

// place is a node or a storage.
type place struct {
	// limit is the maximum number of tasks here, or 0 for no limit.
	limit   int
	fixed   bool
	running int
	// successes counts the successes since the limit last changed.
	successes int
	// halvedAt is the number of the last task that had started when the limit was halved.
	halvedAt int
}

// successesToRise is the number of successes that raise the limit by one. When PVE is at capacity,
// about one task in this many fails and is retried.
const successesToRise = 10

// New returns a limiter with no task running.
func New(l Limits) *Limiter {
	return &Limiter{
		perNode: l.TasksPerNode, perStorage: l.TasksPerStorage,
		nodes: map[string]*place{}, storages: map[string]*place{}, ended: make(chan struct{}),
	}
}

// Site is the node and storages that a heavy task uses. Empty names are not limited.
type Site struct {
	Node     string
	Storages []string
}

// Run runs a heavy task as soon as the limits allow. The task should be one attempt, from the
// gate's read to the end of PVE's task, so that no permission expires in the queue and a retry goes
// behind other callers.
func (l *Limiter) Run(ctx context.Context, at Site, task func(context.Context) error) error {
	places := l.placesOf(at)
	number, err := l.enter(ctx, places)
	if err != nil {
		return err
	}
	var noted atomic.Bool
	err = task(context.WithValue(wire.WithoutLockRetry(ctx), overloadKey{}, &noted))
	l.leave(places, number, err == nil, noted.Load() || apierrors.IsOverload(err))
	return err
}

// overloadKey is the context key of a running task's overload flag.
type overloadKey struct{}

// ReportOverload records that the task that ctx belongs to found PVE overloaded, even if it succeeds.
// Outside [Limiter.Run] it does nothing.
func ReportOverload(ctx context.Context) {
	if noted, ok := ctx.Value(overloadKey{}).(*atomic.Bool); ok {
		noted.Store(true)
	}
}

func (l *Limiter) placesOf(at Site) []*place {
	l.mu.Lock()
	defer l.mu.Unlock()
	var places []*place
	add := func(known map[string]*place, name string, most int) {
		if name == "" {
			return
		}
		if known[name] == nil {
			known[name] = &place{limit: most, fixed: most != 0}
		}
		if !slices.Contains(places, known[name]) {
			places = append(places, known[name])
		}
	}
	add(l.nodes, at.Node, l.perNode)
	for _, storage := range at.Storages {
		add(l.storages, storage, l.perStorage)
	}
	return places
}

// enter waits until all places have capacity, and takes it in all of them at once, so that no
// caller holds one while waiting for another.
func (l *Limiter) enter(ctx context.Context, places []*place) (number int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for slices.ContainsFunc(places, (*place).isFull) {
		ended := l.ended
		l.mu.Unlock()
		select {
		case <-ended:
		case <-ctx.Done():
		}
		l.mu.Lock()
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
	}
	for _, p := range places {
		p.running++
	}
	l.started++
	return l.started, nil
}

func (l *Limiter) leave(places []*place, number int, succeeded, overloaded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range places {
		switch {
		case p.fixed:
		case overloaded && number > p.halvedAt:
			p.halve(l.started)
		case succeeded && !overloaded:
			p.rise()
		}
		p.running--
	}
	close(l.ended)
	l.ended = make(chan struct{})
}

func (p *place) isFull() bool { return p.limit != 0 && p.running >= p.limit }

// halve sets the limit to half the number of running tasks. Tasks that overload PVE together fail
// together, so those that have already started cannot halve it again. A task that ran alone does
// not lower the limit.
func (p *place) halve(begun int) {
	if p.running > 1 {
		p.limit, p.successes, p.halvedAt = (p.running+1)/2, 0, begun
	}
}

func (p *place) rise() {
	p.successes++
	if p.limit != 0 && p.successes >= successesToRise {
		p.limit, p.successes = p.limit+1, 0
	}
}

// Limits contains the concurrency limits.
type Limits struct {
	// Requests is the maximum number of HTTP requests in flight. It defaults to 16.
	Requests int
	// TasksPerNode is the maximum number of heavy tasks on one node. If it is zero, tasks are
	// unlimited until PVE shows signs of overload.
	TasksPerNode int
	// TasksPerStorage is the same for tasks that use one storage.
	TasksPerStorage int
}
