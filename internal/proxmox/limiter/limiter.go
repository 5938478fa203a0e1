// Package limiter limits how many heavy tasks, such as clones, run at once on a node or a
// storage.
package limiter

import (
	"context"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Limiter bounds the heavy tasks that run at once on each node and on each storage.
//
// A configured number holds. Without one any number may run, until a task fails because
// PVE had too much to do: then half of those that ran, and one more whenever some have
// succeeded.
type Limiter struct {
	perNode, perStorage int

	mu       sync.Mutex
	nodes    map[string]*place
	storages map[string]*place
	// begun counts the tasks: each has a number.
	begun int
	// ended is closed, and made anew, when a task ends.
	ended chan struct{}
}

// place is a node or a storage.
type place struct {
	// most is how many tasks may run here, 0 for any number.
	most    int
	fixed   bool
	running int
	// successes are those since most last changed.
	successes int
	// halvedAt is the number of the last task that had begun when most was halved.
	halvedAt int
}

// successesToRise is how many tasks have to succeed before one more may run. Where PVE
// bears no more, one in so many fails, and is tried again.
const successesToRise = 10

// New returns a limiter with no task running.
func New(l Limits) *Limiter {
	return &Limiter{
		perNode: l.TasksPerNode, perStorage: l.TasksPerStorage,
		nodes: map[string]*place{}, storages: map[string]*place{}, ended: make(chan struct{}),
	}
}

// Site is where a heavy task works. What has no name is not limited.
type Site struct {
	Node     string
	Storages []string
}

// Run does a heavy task as soon as there is room for it. That is one attempt, from the
// gate's read to the task's end: no permission becomes stale in the queue, and whoever
// tries again lets others go first.
func (l *Limiter) Run(ctx context.Context, at Site, task func(context.Context) error) error {
	places := l.placesOf(at)
	number, err := l.enter(ctx, places)
	if err != nil {
		return err
	}
	err = task(wire.Impatient(ctx))
	l.leave(places, number, err)
	return err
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
			known[name] = &place{most: most, fixed: most != 0}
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

// enter waits until there is room in all places, and takes it in all of them at once:
// nobody keeps one from others while waiting for another.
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
	l.begun++
	return l.begun, nil
}

func (l *Limiter) leave(places []*place, number int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range places {
		switch {
		case p.fixed:
		case err == nil:
			p.rise()
		case apierrors.IsOverload(err) && number > p.halvedAt:
			p.halve(l.begun)
		}
		p.running--
	}
	close(l.ended)
	l.ended = make(chan struct{})
}

func (p *place) isFull() bool { return p.most != 0 && p.running >= p.most }

// halve lets half as many run as do now. Tasks that were too many together fail
// together, so that none that has begun by now halves it again. One that ran alone was
// not too many.
func (p *place) halve(begun int) {
	if p.running > 1 {
		p.most, p.successes, p.halvedAt = (p.running+1)/2, 0, begun
	}
}

func (p *place) rise() {
	p.successes++
	if p.most != 0 && p.successes >= successesToRise {
		p.most, p.successes = p.most+1, 0
	}
}

// Limits bounds concurrency.
type Limits struct {
	// Requests is the number of HTTP requests in flight (16 if it is zero).
	Requests int
	// TasksPerNode is the number of heavy tasks that run on one node. If it is zero,
	// there are as many as are asked for, and fewer once PVE shows that it cannot.
	TasksPerNode int
	// TasksPerStorage is the same for those that use one storage.
	TasksPerStorage int
}
