package limiter

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

var (
	errLockTimeout = &apierrors.TaskError{ExitStatus: "clone failed: cfs-lock 'storage-nfs' error: got lock request timeout"}
	errNoWorker    = &apierrors.Error{Status: 500, Message: "got no worker upid - start worker failed"}
	nfs            = Site{Node: "pve1", Storages: []string{"nfs"}}
)

// crowd submits twenty tasks at once and returns how many start before any ends. Those end with
// err, and the rest are canceled while queued.
func crowd(t *testing.T, l *Limiter, at Site, err error) (atOnce int) {
	t.Helper()
	began, end := make(chan struct{}, 20), make(chan struct{})
	waiting, giveUp := context.WithCancel(t.Context())
	for range cap(began) {
		go func() {
			_ = l.Run(waiting, at, func(context.Context) error {
				began <- struct{}{}
				<-end
				return err
			})
		}()
	}
	synctest.Wait()
	giveUp()
	synctest.Wait()
	close(end)
	synctest.Wait()
	return len(began)
}

// succeed runs successful tasks one after the other.
func succeed(t *testing.T, l *Limiter, at Site, times int) {
	t.Helper()
	for range times {
		pvetest.NoError(t, l.Run(t.Context(), at, func(context.Context) error { return nil }))
	}
}

func TestLimiterHalvesAndRecovers(t *testing.T) {
	t.Parallel()
	for name, overload := range map[string]error{"lock timeout": errLockTimeout, "worker failed to start": errNoWorker} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l := New(Limits{})
				var got []int
				for range 7 {
					got = append(got, crowd(t, l, nfs, overload))
				}
				if want := []int{20, 10, 5, 3, 2, 1, 1}; !slices.Equal(got, want) {
					t.Errorf("%v tasks at once while they fail, want %v", got, want)
				}
				got = nil
				for range 4 {
					succeed(t, l, nfs, successesToRise-1)
					got = append(got, crowd(t, l, nfs, errors.New("of no matter")))
					succeed(t, l, nfs, 1)
				}
				if want := []int{1, 2, 3, 4}; !slices.Equal(got, want) {
					t.Errorf("%v tasks at once as they succeed again, want %v", got, want)
				}
			})
		})
	}
}

// TestLimiterAdaptsPerNodeAndStorage checks that each storage has its own limit, and that the failure of
// a task that ran alone does not lower it.
func TestLimiterAdaptsPerNodeAndStorage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := New(Limits{})
		if err := l.Run(t.Context(), nfs, func(context.Context) error { return errLockTimeout }); !errors.Is(err, errLockTimeout) {
			t.Errorf("the task's error became %v", err)
		}
		for _, test := range []struct {
			at   Site
			want int
		}{
			{nfs, 20},
			{nfs, 10},
			{Site{Node: "pve2", Storages: []string{"local"}}, 20},
			{Site{Node: "pve3", Storages: []string{"local", "nfs"}}, 5},
			{Site{}, 20},
			{Site{}, 20},
		} {
			if got := crowd(t, l, test.at, errLockTimeout); got != test.want {
				t.Errorf("%d tasks at once on %v, want %d", got, test.at, test.want)
			}
		}
	})
}

func TestLimiterKeepsConfiguredLimits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := New(Limits{TasksPerNode: 6, TasksPerStorage: 4})
		for _, err := range []error{errLockTimeout, errNoWorker, nil, nil} {
			if got := crowd(t, l, Site{Node: "pve1"}, err); got != 6 {
				t.Errorf("%d tasks at once on a node, want 6", got)
			}
			// A storage that is listed twice counts once.
			if got := crowd(t, l, Site{Node: "pve1", Storages: []string{"b", "a", "b"}}, err); got != 4 {
				t.Errorf("%d tasks at once on a storage, want 4", got)
			}
		}
	})
}

// TestQueuedTaskHoldsNoCapacity checks that a task that is waiting for a storage, or was
// canceled, does not use the node's capacity.
func TestQueuedTaskHoldsNoCapacity(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := New(Limits{TasksPerNode: 2, TasksPerStorage: 1})
		ctx, cancel := context.WithCancel(t.Context())
		var waited error
		pvetest.NoError(t, l.Run(t.Context(), nfs, func(context.Context) error {
			go func() { waited = l.Run(ctx, nfs, func(context.Context) error { return nil }) }()
			synctest.Wait()
			succeed(t, l, Site{Node: "pve1"}, 1) //nolint:contextcheck // A task beside this one, not in it.
			cancel()
			synctest.Wait()
			return nil
		}))
		if !errors.Is(waited, context.Canceled) {
			t.Errorf("canceled task: got %v, want context.Canceled", waited)
		}
		succeed(t, l, nfs, 1)
	})
}
