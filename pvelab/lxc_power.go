package pvelab

import (
	"cmp"
	"strconv"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

func (l *Lab) routeCTPower(status string) {
	l.handle("GET", status, guestIndex("current", "start", "stop", "shutdown", "reboot", "migrate"))
	l.handle("GET", status+"/current", ctCurrent)
	l.handle("POST", status+"/start", startCT)
	l.handle("POST", status+"/stop", stopCT)
	l.handle("POST", status+"/shutdown", shutdownCT)
	l.handle("POST", status+"/reboot", rebootCT)
	l.handle("POST", status+"/suspend", suspendCT)
	l.handle("POST", status+"/resume", resumeCT)
}

// ctShutdown is how long a container's services take to stop.
const ctShutdown = time.Second

func startCT(c *call) (any, error) {
	if err := c.requireRootFor("skiplock"); err != nil {
		return nil, err
	}
	vmid := c.params.integer("vmid")
	if c.runsCT() {
		return nil, fail("CT %d already running", vmid)
	}
	if g := c.haManagedGuest(); g != nil {
		return c.startByHA(g)
	}
	return c.lab.startTask(c, c.node, "vzstart", strconv.Itoa(vmid), startCTWorker(vmid, c.node)), nil
}

func startCTWorker(vmid int, node string) func(*task) error {
	return func(t *task) error {
		return t.withLock(vmid, func() error {
			if err := t.step(func() error { return t.lab.prepareCTStart(node, vmid) }); err != nil {
				return t.failStart(vmid, err)
			}
			if err := t.sleep(startTime); err != nil {
				return err
			}
			return t.step(func() error { return t.lab.launchCT(node, vmid) })
		})
	}
}

func (l *Lab) prepareCTStart(node string, vmid int) error {
	g, err := l.ctOn(node, vmid)
	if err != nil {
		return err
	}
	if g.isTemplate() {
		return fail("you can't start a CT if it's a template")
	}
	if g.conf["lock"] != "mounted" {
		if err := g.checkLock(); err != nil {
			return err
		}
	}
	for _, key := range g.conf.mounts() {
		if g.conf["unprivileged"] == "1" && guestconf.ParseMount(g.conf[key])["quota"] == "1" {
			return fail("Quotas are not supported by unprivileged containers.")
		}
	}
	l.applyCTPending(g)
	l.assignAddresses(g)
	return cmp.Or(l.checkArch(g), l.checkCTHardware(g), l.checkLaunch(g), l.checkCTArchitecture(g))
}

// applyCTPending applies the pending changes when a container stops or starts.
func (l *Lab) applyCTPending(g *guest) {
	ch := &ctChange{c: &call{lab: l}, g: g, errors: map[string]string{}}
	ch.apply()
	g.dropUsed()
}

// checkCTHardware fails if a volume or a bridge is missing on the node.
func (l *Lab) checkCTHardware(g *guest) error {
	for _, key := range g.conf.mounts() {
		if checkIDMap(g.conf[key]) != nil {
			return fail("startup for container '%d' failed", g.vmid)
		}
		m := guestconf.ParseMount(g.conf[key])
		if m.Kind() != "volume" {
			continue
		}
		v, err := l.volume(g.node, m.Volume())
		if err != nil {
			return err
		}
		if owner := l.guests[v.vmid]; owner != nil && owner.kind == kindQemu && v.unpacked == "" { // It has no file system.
			return fail("startup for container '%d' failed", g.vmid)
		}
	}
	for _, key := range sortedKeys(g.conf) {
		if !guestconf.IsNet(key) {
			continue
		}
		if err := checkHostManaged(key, g.conf[key]); err != nil {
			return err
		}
		if bridge := guestconf.ParseProps(g.conf[key], "")["bridge"]; !l.hasBridge(g.node, bridge) {
			return fail("bridge '%s' does not exist", bridge)
		}
		if err := l.checkGuestMTU(g, key, guestconf.ParseProps(g.conf[key], "")); err != nil {
			return err
		}
	}
	if l.connectAtStart(g) != nil { // LXC reports only that its script for the interface has failed.
		return fail("startup for container '%d' failed", g.vmid)
	}
	return nil
}

// checkHostManaged rejects SLAAC on a connected interface whose addresses the node configures.
func checkHostManaged(key, value string) error {
	if p := guestconf.ParseProps(value, ""); p["host-managed"] == "1" && p["ip6"] == "auto" && p["link_down"] != "1" {
		return fail("%s: SLAAC is not supported for host-managed network configuration", key)
	}
	return nil
}

func (l *Lab) launchCT(node string, vmid int) error {
	g, err := l.ctOn(node, vmid)
	if err != nil {
		return err
	}
	now := l.clock.Now()
	l.lastPID += 16
	l.setRun(g, &guestProcess{pid: l.lastPID, started: now, booted: now})
	l.crashIfFaulty(g)
	return nil
}

func stopCT(c *call) (any, error) {
	if err := c.requireRootFor("skiplock"); err != nil {
		return nil, err
	}
	vmid, node := c.params.integer("vmid"), c.node
	if !c.runsCT() {
		return nil, fail("CT %d not running", vmid)
	}
	if g := c.haManagedGuest(); g != nil {
		return c.stopByHA(g, 0)
	}
	overrule := c.params.boolean("overrule-shutdown")
	return c.lab.startTask(c, node, "vzstop", strconv.Itoa(vmid), func(t *task) error {
		if overrule {
			t.lab.abortTasks("vzshutdown", strconv.Itoa(vmid))
		}
		return t.withLock(vmid, func() error { return t.killCT(node, vmid) })
	}), nil
}

// killCT stops a container at once, which the lock "mounted" does not prevent.
func (t *task) killCT(node string, vmid int) error {
	isMounted := false
	t.lab.locked(func() {
		g, err := t.lab.ctOn(node, vmid)
		if isMounted = err == nil && g.conf["lock"] == "mounted"; isMounted {
			t.lab.setRun(g, nil)
		}
	})
	if isMounted {
		return nil
	}
	return t.endCT(node, vmid, stopTime)
}

// endCT stops a container after a delay. It succeeds if the container is already stopped.
func (t *task) endCT(node string, vmid int, after time.Duration) error {
	g, err := t.stoppableCT(node, vmid)
	if err != nil || g == nil {
		return err
	}
	if err := t.sleep(after); err != nil {
		return err
	}
	t.lab.locked(func() {
		t.lab.setRun(g, nil)
		t.lab.applyCTPending(g)
	})
	return nil
}

func (t *task) stoppableCT(node string, vmid int) (g *guest, err error) {
	t.lab.locked(func() {
		if g, err = t.lab.ctOn(node, vmid); err != nil {
			return
		}
		if err = g.checkLock(); err != nil || g.run == nil {
			g = nil
		}
	})
	return g, err
}

func shutdownCT(c *call) (any, error) {
	vmid, node, force := c.params.integer("vmid"), c.node, c.params.boolean("forceStop")
	if !c.runsCT() {
		return nil, fail("CT %d not running", vmid)
	}
	timeout := orMinute(c.timeout())
	if g := c.haManagedGuest(); g != nil {
		return c.stopByHA(g, timeout)
	}
	return c.lab.startTask(c, node, "vzshutdown", strconv.Itoa(vmid), func(t *task) error {
		return t.withLock(vmid, func() error { return t.powerdownCT(node, vmid, timeout, force) })
	}), nil
}

func (t *task) powerdownCT(node string, vmid int, timeout time.Duration, force bool) error {
	deaf, takes := false, ctShutdown
	t.lab.locked(func() {
		deaf = t.lab.ignoresShutdown[vmid]
		if g, err := t.lab.ctOn(node, vmid); err == nil && !deaf && g.checkLock() == nil {
			takes = t.lab.beginShutdown(g, takes)
		}
	})
	if !force { // After lxc-stop has timed out, PVE waits for the container once more.
		timeout = 2*timeout + 5*time.Second
	}
	if !deaf && timeout > takes {
		return t.endCT(node, vmid, takes)
	}
	if force {
		return t.endCT(node, vmid, timeout)
	}
	g, err := t.stoppableCT(node, vmid)
	if err != nil || g == nil {
		return err
	}
	if err := t.sleep(timeout); err != nil {
		return err
	}
	return fail("container did not stop")
}

// rebootCT reboots a container. If it is not running, PVE's error calls it a VM.
func rebootCT(c *call) (any, error) {
	vmid, node, timeout := c.params.integer("vmid"), c.node, orMinute(c.timeout())
	if !c.runsCT() {
		return nil, fail("VM %d not running", vmid)
	}
	return c.lab.startTask(c, node, "vzreboot", strconv.Itoa(vmid), func(t *task) error {
		return t.withLock(vmid, func() error {
			t.lab.locked(func() { t.lab.leakPendingVolumes(node, vmid) })
			if err := t.powerdownCT(node, vmid, timeout, true); err != nil {
				return err
			}
			return t.step(func() error {
				if err := t.lab.prepareCTStart(node, vmid); err != nil {
					return err
				}
				return t.lab.launchCT(node, vmid)
			})
		})
	}), nil
}

// leakPendingVolumes creates the volumes that a container's reboot leaves without a reference. The stop applies the
// pending changes, and the start applies them again from an outdated copy of the configuration.
func (l *Lab) leakPendingVolumes(node string, vmid int) {
	g, err := l.ctOn(node, vmid)
	if err != nil || l.has(lockedPostStop) {
		return
	}
	for _, key := range sortedKeys(g.pending) {
		if storage, size, isNew := guestconf.ParseMount(g.pending[key]).NewVolume(); isNew && mountRE.MatchString(key) {
			_, _ = l.allocCT(node, vmid, storage, size, discardLog) // PVE only logs a pending change that fails.
		}
	}
}

// suspendCT fails in its task: PVE checkpoints containers with CRIU, which it does not ship.
func suspendCT(c *call) (any, error) {
	vmid := c.params.integer("vmid")
	if !c.runsCT() {
		return nil, fail("CT %d not running", vmid)
	}
	return c.checkpoint("vzsuspend", "-s -D"), nil
}

func resumeCT(c *call) (any, error) {
	vmid := c.params.integer("vmid")
	if c.runsCT() {
		return nil, fail("CT %d already running", vmid)
	}
	return c.checkpoint("vzresume", "-r --foreground -D"), nil
}

func (c *call) checkpoint(typ, options string) string {
	vmid := c.params.integer("vmid")
	return c.lab.startTask(c, c.node, typ, strconv.Itoa(vmid), func(*task) error {
		return fail("command 'lxc-checkpoint -n %d %s /var/lib/vz/dump' failed: exit code 1", vmid, options)
	})
}
