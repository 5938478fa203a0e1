// Package sharedread lets concurrent callers share one read of the API.
package sharedread

import (
	"context"
	"errors"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// timeout limits a shared read, which outlives the caller that started it.
const timeout = 2 * time.Minute

// Flight shares a read among all callers that arrive before it starts, so that no result is older
// than the call. Callers that arrive while it runs wait for the next read.
type Flight[T any] struct {
	mu      sync.Mutex
	last    *Read
	waiting bool // last has not started.
}

// Do returns the result of the next read, for which one caller's load runs.
func (f *Flight[T]) Do(ctx context.Context, load func(context.Context) (T, error)) (T, error) {
	f.mu.Lock()
	if !f.waiting {
		f.waiting = true
		f.last = Begin(ctx, f.last, func(ctx context.Context) (T, error) {
			f.mu.Lock()
			f.waiting = false
			f.mu.Unlock()
			return load(ctx)
		})
	}
	read := f.last
	f.mu.Unlock()
	return AwaitOr(ctx, read, load)
}

// Read is one read for many callers. Value and Err are set once it has ended.
type Read struct {
	done  chan struct{}
	Value any
	Err   error
}

// Begin calls load once the previous read, if any, has ended. The read outlives ctx, because
// the first caller may be canceled while others are still waiting.
func Begin[T any](ctx context.Context, before *Read, load func(context.Context) (T, error)) *Read {
	read := &Read{done: make(chan struct{})}
	go func() {
		defer close(read.done)
		if before != nil {
			<-before.done
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
		defer cancel()
		read.Value, read.Err = load(ctx)
	}()
	return read
}

// Of returns a read that has ended with a value.
func Of[T any](value T) *Read {
	read := &Read{done: make(chan struct{}), Value: value}
	close(read.done)
	return read
}

// Await waits for a read to end, or returns the context's error.
func Await[T any](ctx context.Context, read *Read) (value T, err error) {
	select {
	case <-ctx.Done():
		return value, ctx.Err()
	case <-read.done:
	}
	if read.Err == nil {
		value = read.Value.(T)
	}
	return value, read.Err
}

// AwaitOr is [Await], and calls load if the read has given up although the caller's guest is down. The read has
// neither that caller's deadline nor, if another has started it, its persistence.
func AwaitOr[T any](ctx context.Context, read *Read, load func(context.Context) (T, error)) (T, error) {
	value, err := Await[T](ctx, read)
	isWorthRetrying := apierrors.CanRetryRead(err) && !wire.IsFinalTimeout(err)
	endedEarly := isWorthRetrying || errors.Is(err, context.DeadlineExceeded)
	if endedEarly && ctx.Err() == nil && wire.Persists(ctx, "") {
		return load(ctx)
	}
	return value, err
}

// Ended reports whether the read has its result.
func (r *Read) Ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}
