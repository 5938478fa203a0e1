package pvelab

import (
	"strings"
	"time"
)

// failingStartTime is how long the process of a failing start lives.
const failingStartTime = 3 * time.Second

// failsInProcess reports whether a start has failed after QEMU has written its pid file, or LXC has opened its
// command socket. Those are all that PVE checks before it reports a guest as running.
func failsInProcess(err error) bool {
	return err != nil && (strings.HasPrefix(err.Error(), "start failed: ") || strings.HasPrefix(err.Error(), "startup for container "))
}

// failStart returns the error of a start, once its process has ended. Until then the guest's status is "running",
// but a VM has no values from QEMU, and a container has no pid.
func (t *task) failStart(vmid int, cause error) error {
	var g *guest
	t.lab.locked(func() {
		if found := t.lab.guests[vmid]; found != nil && found.run == nil && failsInProcess(cause) {
			t.lab.lastPID += 16
			g, found.failingPID = found, t.lab.lastPID
		}
	})
	if g == nil {
		return cause
	}
	defer t.lab.locked(func() { g.failingPID = 0 })
	if err := t.pause(failingStartTime); err != nil {
		return err
	}
	return cause
}
