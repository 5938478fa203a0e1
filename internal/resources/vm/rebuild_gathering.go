package vm

import (
	"context"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// gatheringLimit is how long a rebuilt VM, which is up again, waits for the run's other rebuilds.
const gatheringLimit = 5 * time.Second

// gathering lets parallel rebuilds begin their last scan of the other guests together. They end moments apart, and a
// read serves only the deletions that were waiting when it began.
type gathering struct {
	mu sync.Mutex
	// coming has the VMIDs of the rebuilds that have not reached that scan.
	coming map[int]bool
	// waiting ends the waits of those that have.
	waiting []context.CancelFunc
}

// expect announces a rebuild. The caller must call [gathering.leave].
func (g *gathering) expect(vmid int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.coming == nil {
		g.coming = map[int]bool{}
	}
	g.coming[vmid] = true
}

// leave ends the others' wait for a rebuild.
func (g *gathering) leave(vmid int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if delete(g.coming, vmid); len(g.coming) == 0 {
		g.release()
	}
}

// await returns once all expected rebuilds wait, or the first of them has waited for the limit. Any other does not wait.
func (g *gathering) await(ctx context.Context, clock proxmox.Clock, vmid int) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g.mu.Lock()
	isExpected := g.coming[vmid]
	g.waiting = append(g.waiting, cancel)
	g.mu.Unlock()
	if g.leave(vmid); isExpected && clock.Sleep(ctx, gatheringLimit) == nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.release()
	}
}

// release ends all waits. The caller holds the lock.
func (g *gathering) release() {
	for _, end := range g.waiting {
		end()
	}
	g.waiting = nil
}
