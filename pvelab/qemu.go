package pvelab

import (
	"time"
)

// qemuState is the state of the guest endpoints.
type qemuState struct {
	guests  map[int]*guest
	locks   *guestLocks
	lastPID int
	// ignoresShutdown guests ignore ACPI and agent shutdown requests, and mute guests have no running agent.
	// Both are keyed by VMID, whether or not the guest exists yet.
	ignoresShutdown, agentMuted map[int]bool
	// shutdownTimes are those of [Faults.SlowShutdown], and crashesWith the texts of [Faults.CrashAtBoot], by VMID.
	shutdownTimes map[int]time.Duration
	crashesWith   map[int]string
	// brokenSystems is the set of disk contents whose systems never start their agent.
	brokenSystems map[string]bool
	powerChanges  []PowerChange
	nodeChanges   []NodeChange
	disconnects   []Disconnect
	// failingPlugs is how many attempts to connect a network device still fail, by VMID.
	failingPlugs map[int]int
	// services are the states of systemd units in guests, by VMID.
	services map[int]map[string]string
	// blockedRPCs are the commands that a guest's agent rejects, and frozen the guests whose file
	// systems are frozen, by VMID.
	blockedRPCs map[int][]string
	frozen      map[int]bool
	// removedPrograms are the programs that a guest lacks, by VMID.
	removedPrograms map[int][]string
	// refusesUnplug are the guests that release no device.
	refusesUnplug map[int]bool
	// cloudInitErrors are the injected cloud-init errors, by VMID.
	cloudInitErrors map[int]string
	// withoutCloudInit are the guests in which cloud-init does not run.
	withoutCloudInit map[int]bool
	// leaseTime is the delay between a guest's start and its DHCP leases.
	leaseTime time.Duration
	// mediaHeld are the guests whose CD-ROM drives do not eject their media.
	mediaHeld map[int]bool
	// cleanupDelay is that of [Faults.DelayCleanup]. cleanups has a channel for each VM, which its latest cleanup closes.
	cleanupDelay time.Duration
	cleanups     map[int]chan struct{}
	// guestBridges are the names of the bridges inside guests, by VMID.
	guestBridges map[int]string

	setupState
}

// IgnoreShutdown makes a guest ignore shutdown requests. Passing false clears the fault. The guest
// need not exist yet.
func (f *Faults) IgnoreShutdown(vmid int, ignore bool) {
	f.lab.locked(func() { f.lab.ignoresShutdown[vmid] = ignore })
}

// MuteAgent stops a guest's QEMU agent from responding. Passing false clears the fault. The guest
// need not exist yet.
func (f *Faults) MuteAgent(vmid int, mute bool) {
	f.lab.locked(func() { f.lab.agentMuted[vmid] = mute })
}

// BridgeInGuest makes a VM's first network device the port of a bridge inside the guest. The bridge has the device's
// IP addresses and a MAC address of its own, as under systemd. An empty name clears the fault. The VM need not exist yet.
func (f *Faults) BridgeInGuest(vmid int, name string) {
	f.lab.locked(func() { f.lab.guestBridges[vmid] = name })
}

// HoldMedia prevents a running guest's CD-ROM drives from ejecting their media, so that the QEMU
// command times out. Passing false clears the fault. The guest need not exist yet.
func (f *Faults) HoldMedia(vmid int, hold bool) {
	f.lab.locked(func() { f.lab.mediaHeld[vmid] = hold })
}

// Unlock removes the lock from a guest's configuration, like "qm unlock" or "pct unlock" on its
// node. The API has no call for this.
func (f *Faults) Unlock(vmid int) {
	f.lab.locked(func() {
		if g := f.lab.guests[vmid]; g != nil {
			delete(g.conf, "lock")
		}
	})
}

// SetService sets the state of a systemd unit in a guest, such as "active" or "failed". Units
// default to "inactive". The guest need not exist yet.
func (f *Faults) SetService(vmid int, unit, state string) {
	f.lab.locked(func() {
		if f.lab.services[vmid] == nil {
			f.lab.services[vmid] = map[string]string{}
		}
		f.lab.services[vmid][unit] = state
	})
}

func (l *Lab) initQemu() {
	l.guests = map[int]*guest{}
	l.locks = newGuestLocks()
	l.lastPID = 8000
	l.ignoresShutdown, l.agentMuted, l.services = map[int]bool{}, map[int]bool{}, map[int]map[string]string{}
	l.blockedRPCs, l.removedPrograms, l.frozen = map[int][]string{}, map[int][]string{}, map[int]bool{}
	l.refusesUnplug = map[int]bool{}
	l.shutdownTimes, l.crashesWith = map[int]time.Duration{}, map[int]string{}
	l.failingPlugs = map[int]int{}
	l.cleanups, l.guestBridges = map[int]chan struct{}{}, map[int]string{}
	l.cloudInitErrors, l.withoutCloudInit, l.mediaHeld = map[int]string{}, map[int]bool{}, map[int]bool{}
}

func (l *Lab) routeQemu() {
	const vms = "/nodes/{node}/qemu"
	const vm = vms + "/{vmid}"
	l.handle("GET", vms, listVMs)
	l.handle("POST", vms, createVM)
	l.handle("GET", vm, index("config", "cloudinit", "pending", "status", "unlink", "vncproxy",
		"termproxy", "migrate", "resize", "move", "rrd", "rrddata", "monitor", "agent", "snapshot",
		"spiceproxy", "sendkey", "firewall", "mtunnel", "remote_migrate"))
	l.handle("DELETE", vm, destroyVM)
	l.handle("GET", vm+"/config", vmConfig)
	l.handle("PUT", vm+"/config", updateVM)
	l.handle("POST", vm+"/config", updateVMAsync)
	l.handle("GET", vm+"/pending", vmPending)
	l.handle("PUT", vm+"/unlink", unlinkDisks)
	l.handle("PUT", vm+"/resize", resizeDisk)
	l.handle("POST", vm+"/move_disk", moveDisk)
	l.handle("POST", vm+"/clone", cloneVM)
	l.handle("POST", vm+"/template", makeTemplate)
	l.handle("GET", vm+"/feature", vmFeature)
	l.handle("GET", vm+"/migrate", withAffinity(migratePreconditions, "allowed_nodes", "not_allowed_nodes"))
	l.handle("POST", vm+"/migrate", migrateVM)
	l.routePower(vm + "/status")
	l.routeSnapshots(vm + "/snapshot")
	l.routeAgent(vm + "/agent")
	l.routeCloudInit(vm + "/cloudinit")
}

// index returns a handler that lists a directory of the API tree.
func index(names ...string) handler {
	return func(*call) (any, error) { return subdirs("subdir", names...), nil }
}

// guestIndex is like index, but fails unless the guest exists.
func guestIndex(names ...string) handler {
	return func(c *call) (any, error) {
		if _, err := c.namedGuest(); err != nil {
			return nil, err
		}
		return subdirs("subdir", names...), nil
	}
}

// vm returns the VM that the request names, if its configuration is on the node.
func (c *call) vm() (*guest, error) { return c.lab.vmOn(c.node, c.params.integer("vmid")) }

func (l *Lab) vmOn(node string, vmid int) (*guest, error) {
	g := l.guests[vmid]
	if g == nil || g.kind != "qemu" || g.node != node {
		return nil, noVMConfig(node, vmid)
	}
	return g, nil
}

func noVMConfig(node string, vmid int) error {
	return fail("Configuration file 'nodes/%s/qemu-server/%d.conf' does not exist", node, vmid)
}

// runnable is like vm, but fails with the message of PVE's check for a running process.
func (c *call) runnable() (*guest, error) {
	g, err := c.vm()
	if err != nil {
		return nil, fail("unable to find configuration file for VM %d on node '%s'", c.params.integer("vmid"), c.node)
	}
	return g, nil
}

// requireRootFor rejects options that only root@pam itself may use.
func (c *call) requireRootFor(names ...string) error {
	for _, name := range names {
		if c.params.boolean(name) && !c.isRootPassword() {
			return badParams(map[string]string{name: "Only root may use this option."})
		}
	}
	return nil
}

// requireVM requires privileges on a VM, or on the pool it is created in.
func (c *call) requireVM(vmid int, pool string, privs ...string) error {
	if pool != "" && c.can("/pool/"+pool, privs...) {
		return nil
	}
	return c.require(guestPath(vmid), privs...)
}

func (c *call) requireAnyVM(vmid int, pool string, privs ...string) error {
	if pool != "" && c.canAny("/pool/"+pool, privs...) {
		return nil
	}
	return c.requireAny(guestPath(vmid), privs...)
}

func listVMs(c *call) (any, error) {
	if err := c.vmListChurnError(); err != nil {
		return nil, err
	}
	list := []map[string]any{}
	for _, vmid := range sortedKeys(c.lab.guests) {
		g := c.lab.guests[vmid]
		if g.kind == "qemu" && g.node == c.node && c.can(guestPath(vmid), "VM.Audit") {
			list = append(list, c.lab.vmStatus(g, c.params.boolean("full")))
		}
	}
	return list, nil
}

// bootTime is how long a guest's operating system takes until its agent responds and it handles
// ACPI.
const bootTime = 11500 * time.Millisecond

// isUp reports whether the guest's operating system is running.
func (l *Lab) isUp(g *guest) bool {
	return g.run != nil && !g.run.paused && g.run.halted == "" && l.untilUp(g) <= 0
}

// agentResponds reports whether the guest's agent responds.
func (l *Lab) agentResponds(g *guest) bool {
	return l.isUp(g) && g.run.agent && !g.run.isUnbootable && !l.isAgentMuted(g)
}

// untilUp returns the remaining boot time, in simulated time.
func (l *Lab) untilUp(g *guest) time.Duration {
	booting := float64(l.clock.Now().Sub(g.run.booted)) * l.opts.Speed
	return bootTime - time.Duration(booting)
}
