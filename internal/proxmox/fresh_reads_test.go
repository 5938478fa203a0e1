package proxmox

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"terraform-provider-proxmox/internal/proxmox/wire"
	"terraform-provider-proxmox/internal/runfacts"
)

// TestFreshReadIsNeverOlderThanItsCall has nine callers arrive during the first read. The last needs quorum.
func TestFreshReadIsNeverOlderThanItsCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		client := &Client{Facts: new(runfacts.Store)}
		var reads atomic.Int32
		var callers sync.WaitGroup
		got := make([]int32, 10)
		for i := range got {
			ctx := t.Context()
			if i == len(got)-1 {
				ctx = wire.RequireRecentQuorum(ctx)
			}
			callers.Go(func() {
				got[i], _ = ReadFresh(ctx, client, "list", func(context.Context) (int32, error) {
					defer time.Sleep(time.Second)
					return reads.Add(1), nil
				})
			})
			synctest.Wait()
		}
		callers.Wait()
		if want := []int32{1, 3, 3, 3, 3, 3, 3, 3, 3, 2}; !slices.Equal(got, want) {
			t.Errorf("the callers got the reads %v, want %v", got, want)
		}
	})
}
