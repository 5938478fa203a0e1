package vmids

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// backupServer has backups of all VMIDs below firstFree, and takes a second for a lookup.
type backupServer struct {
	reuseCluster

	firstFree int
	lookups   atomic.Int32
}

func (s *backupServer) HasBackups(_ context.Context, vmid int) bool {
	s.lookups.Add(1)
	time.Sleep(time.Second)
	return vmid < s.firstFree
}

func TestLookupsGrowWhileTheyFindOnlyBackups(t *testing.T) {
	t.Parallel()
	for backups, want := range map[int]struct{ rounds, lookups int }{0: {1, 1}, 2: {2, 3}, 300: {33, 305}} {
		synctest.Test(t, func(t *testing.T) {
			server, began := &backupServer{firstFree: 1000 + backups}, time.Now()
			vmid, err := New(server, Options{Range: Range{First: 1000, Last: 1999}}).next(t.Context(), InUse{})
			if vmid != server.firstFree {
				t.Errorf("got VMID %d, want %d: %v", vmid, server.firstFree, err)
			}
			if rounds, lookups := int(time.Since(began)/time.Second), int(server.lookups.Load()); rounds != want.rounds || lookups != want.lookups {
				t.Errorf("%d backups take %d lookups in %d rounds, want %+v", backups, lookups, rounds, want)
			}
		})
	}
}
