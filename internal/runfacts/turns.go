package runfacts

import "context"

// Turns has a lock for each key. It is declared like a [Map].
type Turns[K comparable] struct{ locks Map[K, chan struct{}] }

// Take waits until nobody else has the turn for a key, or returns the context's error. Call end exactly once.
func (t *Turns[K]) Take(ctx context.Context, s *Store, key K) (end func(), err error) {
	lock, _ := t.locks.Claim(s, key, make(chan struct{}, 1))
	select {
	case lock <- struct{}{}:
		return func() { <-lock }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
