package pvelab

import (
	"cmp"
	"strconv"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

func (l *Lab) routePower(status string) {
	l.handle("GET", status, guestIndex("current", "start", "stop", "reset", "shutdown", "suspend", "reboot"))
	l.handle("GET", status+"/current", vmCurrent)
	l.handle("POST", status+"/start", startVM)
	l.handle("POST", status+"/stop", stopVM)
	l.handle("POST", status+"/shutdown", shutdownVM)
	l.handle("POST", status+"/reboot", rebootVM)
	l.handle("POST", status+"/reset", resetVM)
	l.handle("POST", status+"/suspend", suspendVM)
	l.handle("POST", status+"/resume", resumeVM)
}

const (
	startTime = time.Second
	stopTime  = 500 * time.Millisecond
	// cleanupTime is how long PVE takes to clean up after a VM has exited.
	cleanupTime = time.Second
	// powerdownTime is how long an operating system takes to shut down.
	powerdownTime = 3 * time.Second
	// pingTimeout is how long PVE waits for an unresponsive agent.
	pingTimeout = 3 * time.Second
)

// rootOnly are the parameters of the power calls that only root may use.
var rootOnly = []string{
	"skiplock", "keepActive", "migratedfrom", "stateuri", "migration_type", "migration_network",
	"targetstorage", "force-cpu", "nocheck", "with-conntrack-state", "nets-host-mtu",
}

func (c *call) rejectRootOnly() error {
	for _, name := range rootOnly {
		if c.params.has(name) && c.params.str(name) != "0" && !c.isRootPassword() {
			return badParams(map[string]string{name: "Only root may use this option."})
		}
	}
	return nil
}

func startVM(c *call) (any, error) {
	if err := c.rejectRootOnly(); err != nil {
		return nil, err
	}
	if g := c.haManagedGuest(); g != nil {
		return c.startByHA(g)
	}
	vmid := c.params.integer("vmid")
	return c.lab.startTask(c, c.node, "qmstart", strconv.Itoa(vmid), startWorker(vmid, c.node)), nil
}

func startWorker(vmid int, node string) func(*task) error {
	return func(t *task) error {
		return t.withLock(vmid, func() error {
			if err := t.awaitZvols(node, vmid); err != nil {
				return err
			}
			if err := t.step(func() error { return t.lab.prepareStart(node, vmid, t) }); err != nil {
				return t.failStart(vmid, err)
			}
			if err := t.sleep(startTime); err != nil {
				return err
			}
			return t.step(func() error { return t.lab.launch(node, vmid) })
		})
	}
}

// prepareStart runs the checks for a start, applies pending changes and generates the cloud-init
// image.
func (l *Lab) prepareStart(node string, vmid int, t *task) error {
	g, err := l.vmOn(node, vmid)
	if err != nil {
		return err
	}
	if g.isTemplate() {
		return fail("you can't start a vm if it's a template")
	}
	if !g.isHibernated() {
		if err := g.checkLock(); err != nil {
			return err
		}
	}
	if g.run != nil {
		return fail("VM %d already running", vmid)
	}
	if !g.isHibernated() {
		l.applyPending(nil, g, map[string]string{}, t.logf)
	}
	if slot := g.conf.cloudInitSlot(""); slot != "" {
		if err := l.generateImage(g); err != nil {
			return err
		}
		t.logf("generating cloud-init ISO")
	}
	if err := l.runPreStartHook(g); err != nil {
		return err
	}
	return l.checkHardware(g, t)
}

// checkHardware fails if a volume or a bridge is missing on the node, or if the VM needs more CPUs
// or memory than the node has.
func (l *Lab) checkHardware(g *guest, t *task) error {
	lacksEFI := g.conf["bios"] == "ovmf" && g.conf["efidisk0"] == ""
	const noEFI = "no efidisk configured! Using temporary efivars disk."
	if lacksEFI && !l.has(lateEFIWarning) {
		t.warnf(noEFI)
	}
	if err := cmp.Or(checkMachine(g.conf["machine"]), l.checkMachineVersion(g), l.checkCommandLine(g.conf), l.checkArchitecture(g)); err != nil {
		return err
	}
	if err := cmp.Or(l.checkVolumes(g), l.checkMappedOnNode(g), l.checkFreePCIDevices(g)); err != nil {
		return err
	}
	l.warnOfOldCertificates(g, t)
	if lacksEFI && l.has(lateEFIWarning) {
		t.warnf(noEFI)
	}
	for _, key := range sortedKeys(g.conf) {
		if !guestconf.IsNet(key) {
			continue
		}
		if bridge := guestconf.ParseNIC(g.conf[key])["bridge"]; bridge != "" && !l.hasBridge(g.node, bridge) {
			return fail("bridge '%s' does not exist", bridge)
		}
		if err := l.checkGuestMTU(g, key, guestconf.ParseNIC(g.conf[key])); err != nil {
			return err
		}
	}
	if err := l.connectAtStart(g); err != nil {
		t.logf("%s", err)
		return fail(qemuExited)
	}
	if parseCount(orDefault(g.conf["cores"], "1"))*parseCount(orDefault(g.conf["sockets"], "1")) > nodeCPUs {
		return fail("MAX %d vcpus allowed per VM on this node", nodeCPUs)
	}
	if g.memory()*mib > nodeMemory {
		t.logf("kvm: cannot set up guest memory 'pc.ram': Cannot allocate memory")
		return fail(qemuExited)
	}
	if err := checkAffinity(g.conf["affinity"], t); err != nil {
		return err
	}
	return l.checkProcessor(g, t)
}

func (l *Lab) checkVolumes(g *guest) error {
	for _, key := range g.conf.drives() {
		file := guestconf.ParseDrive(g.conf[key]).File()
		if _, _, ok := guestconf.VolumeParts(file); !ok {
			continue
		}
		name, err := l.parseVolume(file)
		if err != nil {
			return err
		}
		if s := l.storages[name.storageID]; s != nil && !s.allows(name.content) {
			return fail("storage '%s' does not support content-type '%s'", s.id, name.content)
		}
		if _, err := l.volume(g.node, file); err != nil {
			return err
		}
	}
	return nil
}

func (l *Lab) launch(node string, vmid int) error {
	g, err := l.vmOn(node, vmid)
	if err != nil {
		return err
	}
	l.lastPID += 16
	if l.wake(g) {
		return nil
	}
	l.setRun(g, &guestProcess{
		pid: l.lastPID, started: l.clock.Now(), agent: g.agentEnabled(), files: map[string][]byte{}, execs: map[int]execResult{},
	})
	l.bootSystem(g)
	return nil
}

func stopVM(c *call) (any, error) {
	if err := c.rejectRootOnly(); err != nil {
		return nil, err
	}
	if g := c.haManagedGuest(); g != nil {
		return c.stopByHA(g, 0)
	}
	vmid, node := c.params.integer("vmid"), c.node
	overrule := c.params.boolean("overrule-shutdown")
	return c.lab.startTask(c, c.node, "qmstop", strconv.Itoa(vmid), func(t *task) error {
		if overrule {
			t.lab.abortTasks("qmshutdown", strconv.Itoa(vmid))
		}
		return t.withLock(vmid, func() error { return t.halt(node, vmid) })
	}), nil
}

// stoppable returns the VM that a worker is about to stop, or nil if it is not running.
func (t *task) stoppable(node string, vmid int) (g *guest, err error) {
	t.lab.locked(func() {
		if g, err = t.lab.vmOn(node, vmid); err != nil {
			err = fail("unable to find configuration file for VM %d on node '%s'", vmid, node)
			return
		}
		if g.run == nil {
			g = nil
			return
		}
		err = g.checkLock()
	})
	return g, err
}

// halt stops a VM without shutting it down.
func (t *task) halt(node string, vmid int) error {
	g, err := t.stoppable(node, vmid)
	if err != nil || g == nil {
		return err
	}
	if err := t.sleep(stopTime); err != nil {
		return err
	}
	t.vmExited(g)
	return nil
}

// vmExited handles the exit of a VM's process and applies its pending changes.
func (t *task) vmExited(g *guest) {
	t.lab.locked(func() {
		t.lab.setRun(g, nil)
		t.lab.applyPending(nil, g, map[string]string{}, t.logf)
	})
}

func shutdownVM(c *call) (any, error) {
	if err := c.rejectRootOnly(); err != nil {
		return nil, err
	}
	force := c.params.boolean("forceStop")
	vmid, node := c.params.integer("vmid"), c.node
	if g, err := c.vm(); err == nil && g.countsAsPaused() {
		if !force {
			return nil, fail("VM is paused - cannot shutdown")
		}
		if c.lab.haManages(g) {
			return c.stopByHA(g, orMinute(c.timeout()))
		}
		return c.lab.startTask(c, c.node, "qmshutdown", strconv.Itoa(vmid), func(t *task) error {
			t.logf("VM is paused - stop instead of shutdown")
			return t.withLock(vmid, func() error { return t.halt(node, vmid) })
		}), nil
	}
	timeout := c.timeout()
	if g := c.haManagedGuest(); g != nil {
		return c.stopByHA(g, orMinute(timeout))
	}
	return c.lab.startTask(c, c.node, "qmshutdown", strconv.Itoa(vmid), func(t *task) error {
		return t.withLock(vmid, func() error { return t.powerdown(node, vmid, timeout, force) })
	}), nil
}

// timeout returns the request's timeout parameter, or -1 if it has none.
func (c *call) timeout() time.Duration {
	if !c.params.has("timeout") {
		return -1
	}
	return time.Duration(c.params.integer("timeout")) * time.Second
}

// orMinute returns timeout, or PVE's default of one minute if it is negative.
func orMinute(timeout time.Duration) time.Duration {
	if timeout < 0 {
		return time.Minute
	}
	return timeout
}

// powerdown asks the guest to shut down and waits. As in PVE, the VM's lock file is held
// throughout.
func (t *task) powerdown(node string, vmid int, timeout time.Duration, force bool) error {
	g, err := t.stoppable(node, vmid)
	if err != nil || g == nil {
		return err
	}
	if timeout < 0 {
		t.lab.locked(func() { timeout = g.shutdownTimeout() })
	}
	heard, err := t.requestShutdown(g)
	if err != nil {
		return err
	}
	takes := powerdownTime
	if heard {
		t.lab.locked(func() { takes = t.lab.beginShutdown(g, takes) })
	}
	if heard && timeout > takes {
		if err := t.sleep(takes); err != nil {
			return err
		}
		t.vmExited(g)
		return nil
	}
	if err := t.sleep(timeout); err != nil {
		return err
	}
	if !force {
		return fail("VM quit/powerdown failed - got timeout")
	}
	t.logf("VM still running - terminating now with SIGTERM")
	t.vmExited(g)
	return nil
}

// shutdownTimeout returns the "down" value of the startup option, which defaults to one minute.
func (g *guest) shutdownTimeout() time.Duration {
	if down := parseCount(guestconf.ParseProps(g.conf["startup"], "order")["down"]); down > 0 {
		return time.Duration(down) * time.Second
	}
	return time.Minute
}

// requestShutdown signals the guest through its agent or, if that does not respond, through ACPI. A
// guest that is still booting or ignores shutdowns does not react.
func (t *task) requestShutdown(g *guest) (heard bool, err error) {
	var agent, responses bool
	var wait time.Duration
	look := func() { responses, heard = t.lab.agentResponds(g), t.lab.isUp(g) && !t.lab.ignoresShutdown[g.vmid] }
	t.lab.locked(func() {
		look()
		agent, wait = g.agentEnabled(), t.lab.pingWait(g)
	})
	if !agent || responses {
		return heard, nil
	}
	if err := t.sleep(wait); err != nil {
		return false, err
	}
	if t.lab.locked(look); responses {
		return heard, nil
	}
	channel := "qmp"
	if t.lab.has(agentChannel) {
		channel = "qga"
	}
	t.logf("QEMU Guest Agent is not running - VM %d %s command 'guest-ping' failed - got timeout", g.vmid, channel)
	return heard, nil
}

func rebootVM(c *call) (any, error) {
	g, err := c.vm()
	if err == nil && g.countsAsPaused() {
		return nil, fail("VM is paused - cannot shutdown")
	}
	if _, err = c.mustRun(); err != nil {
		return nil, err
	}
	vmid, node, timeout := g.vmid, c.node, c.timeout()
	return c.lab.startTask(c, c.node, "qmreboot", strconv.Itoa(vmid), func(t *task) error {
		err := t.withLock(vmid, func() error { return t.powerdown(node, vmid, timeout, false) })
		if err == nil {
			t.lab.startAgain(node, vmid)
		}
		return err
	}), nil
}

// startAgain simulates PVE's cleanup after a VM exited for a reboot, which starts the VM through
// the API as root. The reboot task is unaware of that start.
func (l *Lab) startAgain(node string, vmid int) {
	l.tasks.workers.Go(func() {
		if l.clock.Sleep(l.server.ctx, cleanupTime) != nil {
			return
		}
		l.awaitCleanup(vmid)
		l.locked(func() {
			if _, err := l.vmOn(node, vmid); err != nil || !l.reaches(l.nodes[node]) {
				return
			}
			root := &call{lab: l, auth: principal{user: rootUser}, node: node, params: params{"vmid": strconv.Itoa(vmid)}}
			_, _ = startVM(root) // Failures appear in the start task.
		})
	})
}

// mustRun returns the VM, or an error if it is not running.
func (c *call) mustRun() (*guest, error) {
	g, err := c.runnable()
	if err != nil {
		return nil, err
	}
	if g.run == nil {
		return nil, fail("VM %d not running", g.vmid)
	}
	return g, nil
}

// instant returns the handler for a power call whose task does not wait for anything.
func instant(typ string, act func(l *Lab, g *guest)) handler {
	return func(c *call) (any, error) {
		if err := c.rejectRootOnly(); err != nil {
			return nil, err
		}
		g, err := c.mustRun()
		if err != nil {
			return nil, err
		}
		return c.lab.startTask(c, c.node, typ, strconv.Itoa(g.vmid), func(t *task) error {
			return t.withLock(g.vmid, func() error {
				return t.step(func() error {
					isAllowed := typ == "qmresume" && g.conf["lock"] == "backup"
					if err := g.checkLock(); err != nil && !isAllowed {
						return err
					}
					if g.run == nil {
						return fail("VM %d not running", g.vmid)
					}
					act(t.lab, g)
					return nil
				})
			})
		}), nil
	}
}

var (
	resetVM = instant("qmreset", func(l *Lab, g *guest) {
		l.bootSystem(g)
	})
	pauseVM    = instant("qmpause", func(_ *Lab, g *guest) { g.run.paused = true })
	continueVM = instant("qmresume", func(l *Lab, g *guest) {
		if g.inPrelaunch() {
			l.bootSystem(g)
		}
		g.run.paused, g.run.halted = false, ""
	})
)

// abortTasks stops the running tasks with a type and ID.
func (l *Lab) abortTasks(typ, id string) {
	l.tasks.mu.Lock()
	defer l.tasks.mu.Unlock()
	for _, t := range l.tasks.started {
		if t.typ == typ && t.id == id {
			t.cancel(errInterrupted)
		}
	}
}
