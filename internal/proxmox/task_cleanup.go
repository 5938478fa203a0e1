package proxmox

import (
	"context"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// cleanupTime is twice what `qm cleanup` usually needs to reach a VM's lock after QEMU has exited.
const cleanupTime = 2 * time.Second

// recordStop remembers when a task has ended, if it has stopped a VM.
func (s *TaskService) recordStop(upid codec.UPID) {
	if slices.Contains([]string{"qmstop", "qmshutdown", "qmrollback"}, upid.Type) {
		s.c.watches.stops.Store(upid.ID, s.c.Clock.Now())
	}
}

// AwaitCleanup delays the start of a VM that this client has just stopped. Call it before you ask for the permission.
//
// PVE runs `qm cleanup` after each exit of QEMU. Since qemu-server 9.1.13, a cleanup that finds the VM running again
// holds its lock for 30 seconds, in which every change fails. The cleanup is no task, and only the node's journal
// shows it, so this waits for a fixed time. If a busy node needs longer, the next change is retried.
func (s *TaskService) AwaitCleanup(ctx context.Context, vmid int) error {
	stopped, found := s.c.watches.stops.Load(strconv.Itoa(vmid))
	version, seen := s.c.View.CachedVersion()
	predatesCleanupLock := seen && !version.AtLeast(9, 1)
	if !found || predatesCleanupLock {
		return nil
	}
	pause := s.c.Paced(cleanupTime)
	if left := pause - s.c.Clock.Now().Sub(stopped.(time.Time)); left > 0 {
		return s.c.Clock.Sleep(ctx, left)
	}
	return nil
}
