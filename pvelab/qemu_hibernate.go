package pvelab

import (
	"strconv"
	"time"
)

// hibernateTime is how long a VM takes to save its memory.
const hibernateTime = 5 * time.Second

func (g *guest) isHibernated() bool { return g.conf["lock"] == "suspended" }

// countsAsPaused reports whether PVE rejects a VM's reboot, and its shutdown without force.
func (g *guest) countsAsPaused() bool {
	return g.run != nil && (g.run.paused || g.run.halted == "suspended" || g.run.halted == "prelaunch")
}

// suspendVM pauses a VM or, with todisk, hibernates it.
func suspendVM(c *call) (any, error) {
	if !c.params.boolean("todisk") {
		return pauseVM(c)
	}
	if err := c.rejectRootOnly(); err != nil {
		return nil, err
	}
	g, err := c.mustRun()
	if err != nil {
		return nil, err
	}
	if c.lab.haManages(g) {
		return nil, fail("Cannot suspend HA managed VM to disk")
	}
	l := c.lab
	return l.startTask(c, c.node, "qmsuspend", strconv.Itoa(g.vmid), func(t *task) error {
		err := t.withLock(g.vmid, func() error { return t.step(func() error { return l.beginHibernation(g) }) })
		if err != nil {
			return err
		}
		if err := t.sleep(hibernateTime); err != nil {
			return err
		}
		return t.step(func() error {
			g.conf["lock"], g.hibernated = "suspended", g.run
			l.setRun(g, nil)
			return nil
		})
	}), nil
}

// beginHibernation locks a VM and allocates the volume for its memory.
func (l *Lab) beginHibernation(g *guest) error {
	if err := g.checkLock(); err != nil {
		return err
	}
	state, err := l.allocState(g, "suspend-"+l.clock.Now().Format(time.DateOnly))
	if err != nil {
		return err
	}
	g.conf["lock"], g.conf["vmstate"], g.conf["runningmachine"] = "suspending", state.volid, "pc-i440fx-10.0+pve0"
	return nil
}

// wake removes the lock and the saved memory of a VM that starts. It reports whether the VM continues from that
// memory instead of booting.
func (l *Lab) wake(g *guest) bool {
	saved, state := g.hibernated, g.conf["vmstate"]
	g.hibernated = nil
	delete(g.conf, "lock")
	if state == "" {
		return false
	}
	delete(g.conf, "vmstate")
	delete(g.conf, "runningmachine")
	l.freeOrLog(g.node, state)
	if saved == nil {
		return false
	}
	saved.pid, saved.started, saved.paused = l.lastPID, l.clock.Now(), false
	l.setRun(g, saved)
	return true
}

// resumeVM continues a VM whose process runs, and starts a hibernated one.
func resumeVM(c *call) (any, error) {
	g, err := c.vm()
	if err != nil || !g.isHibernated() {
		return continueVM(c)
	}
	if err := c.rejectRootOnly(); err != nil {
		return nil, err
	}
	return c.lab.startTask(c, c.node, "qmresume", strconv.Itoa(g.vmid), startWorker(g.vmid, c.node)), nil
}
