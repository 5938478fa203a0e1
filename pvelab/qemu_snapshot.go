package pvelab

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

func (l *Lab) routeSnapshots(base string) {
	one := base + "/{snapname}"
	l.handle("GET", base, snapshotList)
	l.handle("POST", base, snapshotCreate)
	l.handle("GET", one, func(*call) (any, error) { return subdirs("cmd", "rollback", "config"), nil })
	l.handle("DELETE", one, snapshotDelete)
	l.handle("GET", one+"/config", snapshotConfig)
	l.handle("PUT", one+"/config", snapshotUpdate)
	l.handle("POST", one+"/rollback", snapshotRollback)
}

const snapshotTime = 300 * time.Millisecond

// snapshot returns the configuration stored in a snapshot.
func (g *guest) snapshot(name string) (guestConfig, error) {
	snap, ok := g.snapshots[name]
	if !ok {
		return nil, fail("snapshot '%s' does not exist", name)
	}
	return snap, nil
}

func snapshotList(c *call) (any, error) {
	g, err := c.namedGuest()
	if err != nil {
		return nil, err
	}
	list := []map[string]any{}
	for _, name := range sortedKeys(g.snapshots) {
		snap := g.snapshots[name]
		item := map[string]any{"name": name, "snaptime": optionValue("snaptime", snap["snaptime"]), "description": snap["description"]}
		if g.kind == kindQemu {
			item["vmstate"] = boolInt(snap["vmstate"] != "")
		}
		if parent := snap["parent"]; parent != "" {
			item["parent"] = parent
		}
		list = append(list, item)
	}
	current := map[string]any{
		"name": "current", "digest": g.digest(), "running": boolInt(g.run != nil), "description": "You are here!",
	}
	if parent := g.conf["parent"]; parent != "" {
		current["parent"] = parent
	}
	return append(list, current), nil
}

func snapshotConfig(c *call) (any, error) {
	g, err := c.namedGuest()
	if err != nil {
		return nil, err
	}
	snap, err := g.snapshot(c.params.str("snapname"))
	if err != nil {
		return nil, err
	}
	if g.kind == kindLXC {
		return g.show(snap), nil
	}
	return snap.show(), nil
}

func snapshotUpdate(c *call) (any, error) {
	if !c.params.has("description") {
		return nil, nil
	}
	vmid := c.params.integer("vmid")
	return nil, c.withLock(vmid, func() error {
		g, err := c.namedGuest()
		if err != nil {
			return err
		}
		if err := g.checkLock(); err != nil {
			return err
		}
		snap, err := g.snapshot(c.params.str("snapname"))
		if err != nil {
			return err
		}
		g.setSnapshotDescription(snap, c.params.str("description"))
		return nil
	})
}

// snapshotStep is one locked step of a worker on the VM's snapshots.
type snapshotStep func(g *guest) error

// snapshotTask forks a snapshotWorker.
func (c *call) snapshotTask(typ string, steps ...func(t *task) snapshotStep) string {
	return c.lab.startTask(c, c.node, taskPrefix[c.kind()]+typ, strconv.Itoa(c.params.integer("vmid")), c.snapshotWorker(typ, steps...))
}

// snapshotWorker runs its steps, each under the VM's lock file, with time between them.
func (c *call) snapshotWorker(typ string, steps ...func(t *task) snapshotStep) func(*task) error {
	vmid, node, kind := c.params.integer("vmid"), c.node, c.kind()
	isForced := c.params.boolean("force")
	return func(t *task) error {
		switch {
		case typ == "rollback":
			if err := t.awaitMigrationLock(vmid); err != nil {
				return err
			}
		case typ == "delsnapshot" && !isForced:
			if t.awaitMigrationLock(vmid) != nil {
				return fail("Failed to obtain guest migration lock - replication running?")
			}
		}
		for i, step := range steps {
			if i > 0 {
				if err := t.sleep(snapshotTime); err != nil {
					return err
				}
			}
			err := t.withLock(vmid, func() error {
				return t.step(func() error {
					g, err := t.lab.guestOn(kind, node, vmid)
					if err != nil {
						return err
					}
					return step(t)(g)
				})
			})
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// reservedNames are the names that a snapshot cannot have. PVE creates a container's "vzdump"
// snapshot itself.
var reservedNames = map[string][]string{kindQemu: {"current", "pending"}, kindLXC: {"current", "vzdump"}}

func snapshotCreate(c *call) (any, error) {
	name, description, memory := c.params.str("snapname"), c.params.str("description"), c.params.boolean("vmstate")
	if slices.Contains(reservedNames[c.kind()], name) {
		return nil, fail("unable to use snapshot name '%s' (reserved name)", name)
	}
	if _, err := c.namedGuest(); err != nil && c.kind() != kindLXC { // For a container, the task reports this.
		return nil, err
	}
	prepare := func(t *task) snapshotStep {
		return func(g *guest) error { return t.prepareSnapshot(g, name, description, memory) }
	}
	commit := func(*task) snapshotStep {
		return func(g *guest) error {
			delete(g.conf, "lock")
			g.conf["parent"] = name
			return nil
		}
	}
	return c.snapshotTask("snapshot", prepare, commit), nil
}

// prepareSnapshot copies the configuration. If memory is set, a running VM's memory is saved to a
// separate volume.
func (t *task) prepareSnapshot(g *guest, name, description string, memory bool) error {
	if g.isTemplate() {
		return fail("you can't take a snapshot if it's a template")
	}
	if err := g.checkLock(); err != nil {
		return err
	}
	if _, ok := g.snapshots[name]; ok {
		return fail("snapshot name '%s' already used", name)
	}
	if !t.lab.canSnapshot(g) {
		return fail("snapshot feature is not available")
	}
	snap := g.conf.forSnapshot()
	snap["snaptime"] = strconv.FormatInt(t.lab.clock.Now().Unix(), 10)
	g.setSnapshotDescription(snap, description)
	if memory && g.run != nil {
		state, err := t.lab.allocState(g, name)
		if err != nil {
			return err
		}
		snap["vmstate"], snap["runningmachine"] = state.volid, "pc-i440fx-10.0+pve0"
	}
	if err := t.lab.takeVolumeSnapshots(g, name, snap); err != nil {
		if state := snap["vmstate"]; state != "" {
			t.lab.freeOrLog(g.node, state)
		}
		return err
	}
	g.snapshots[name] = snap
	g.conf["lock"] = "snapshot"
	return nil
}

// allocState allocates the volume for a VM's memory: twice the memory size, plus room for device
// state.
func (l *Lab) allocState(g *guest, snapshot string) (*volume, error) {
	id := g.conf["vmstatestorage"]
	for _, key := range g.conf.drives() {
		if own, _, ok := guestconf.VolumeParts(guestconf.ParseDrive(g.conf[key]).File()); ok && id == "" && !l.excludesStates(own) {
			id = own
		}
	}
	s, err := l.storage(g.node, orDefault(id, "local"))
	if err != nil {
		return nil, err
	}
	if l.excludesStates(s.id) {
		return nil, fail("storage '%s' does not allow VM state volumes", s.id)
	}
	file := s.fileName(fmt.Sprintf("vm-%d-state-%s", g.vmid, snapshot), "raw")
	return s.alloc(g.node, g.vmid, "raw", file, (2*g.memory()+500)*mib)
}

// forSnapshot copies the options that a snapshot saves and a rollback restores.
func (o guestConfig) forSnapshot() guestConfig {
	out := guestConfig{}
	for key, value := range o {
		switch key {
		case "lock", "snaptime", "vmstate", "runningmachine", "description":
			continue
		}
		if !guestconf.UnusedRE.MatchString(key) {
			out[key] = value
		}
	}
	return out
}

func snapshotDelete(c *call) (any, error) {
	name := c.params.str("snapname")
	prepare := func(t *task) snapshotStep {
		return func(g *guest) error {
			if _, err := g.snapshot(name); err != nil {
				return err
			}
			if err := cmp.Or(t.lab.checkTPMSnapshot(g, name), g.checkLock()); err != nil {
				return err
			}
			if g.isTemplate() {
				return fail("you can't delete a snapshot if vm is a template")
			}
			g.conf["lock"] = "snapshot-delete"
			return nil
		}
	}
	remove := func(t *task) snapshotStep {
		return func(g *guest) error {
			if state := g.snapshots[name]["vmstate"]; state != "" {
				if err := t.lab.freeVolume(g.node, state); err != nil {
					if !c.params.boolean("force") {
						return err
					}
					t.logf("%s", err)
				}
			}
			t.lab.deleteVolumeSnapshots(g, name)
			return g.removeSnapshot(name)
		}
	}
	return c.snapshotTask("delsnapshot", prepare, remove), nil
}

// removeSnapshot deletes a snapshot and reparents its children. Volumes that only the snapshot
// referred to are kept as unusedN.
func (g *guest) removeSnapshot(name string) error {
	snap := g.snapshots[name]
	delete(g.snapshots, name)
	for _, conf := range append(mapValues(g.snapshots), g.conf) {
		if conf["parent"] != name {
			continue
		}
		delete(conf, "parent")
		if snap["parent"] != "" {
			conf["parent"] = snap["parent"]
		}
	}
	delete(g.conf, "lock")
	for _, key := range g.volumeKeys(snap) {
		d := guestconf.ParseDrive(snap[key])
		if d.IsCDROM() {
			continue
		}
		if _, err := g.conf.addUnused(d.File()); err != nil {
			return err
		}
	}
	g.dropUsed()
	return nil
}

// checkRollbackCall has the checks that come before the task of a rollback.
func (c *call) checkRollbackCall(name string, start bool) error {
	needsPower := start
	if c.kind() == kindQemu && c.lab.has(earlyRollbackCheck) {
		g, err := c.namedGuest()
		if err != nil {
			return err
		}
		snap, err := g.snapshot(name)
		if err != nil {
			return err
		}
		runsAfterwards := start || snap["vmstate"] != ""
		needsPower = runsAfterwards != (g.run != nil)
	}
	if c.kind() == kindLXC && c.lab.has(earlyRollbackCheck) {
		g := c.lab.guests[c.params.integer("vmid")]
		needsPower = start != (g != nil && g.run != nil)
	}
	if !needsPower {
		return nil
	}
	return c.require(guestPath(c.params.integer("vmid")), "VM.PowerMgmt")
}

func snapshotRollback(c *call) (any, error) {
	name, start := c.params.str("snapname"), c.params.boolean("start")
	if err := c.checkRollbackCall(name, start); err != nil {
		return nil, err
	}
	prepare := func(t *task) snapshotStep {
		return func(g *guest) error {
			if g.isTemplate() {
				return fail("you can't rollback if vm is a template")
			}
			if _, err := g.snapshot(name); err != nil {
				return err
			}
			if err := cmp.Or(t.lab.checkRollback(g, name), g.checkLock()); err != nil {
				return err
			}
			t.lab.setRun(g, nil)
			g.conf["lock"] = "rollback"
			return nil
		}
	}
	hasMemory := false
	apply := func(t *task) snapshotStep {
		return func(g *guest) error {
			if err := t.lab.rollBack(g, name); err != nil {
				return err
			}
			hasMemory = g.snapshots[name]["vmstate"] != ""
			if start && !hasMemory {
				t.lab.startTask(c, c.node, taskPrefix[g.kind]+"start", strconv.Itoa(g.vmid), starters[g.kind](g.vmid, g.node))
			}
			return nil
		}
	}
	vmid, rollBack := c.params.integer("vmid"), c.snapshotWorker("rollback", prepare, apply)
	return c.lab.startTask(c, c.node, taskPrefix[c.kind()]+"rollback", strconv.Itoa(vmid), func(t *task) error {
		if err := rollBack(t); err != nil || !hasMemory {
			return err
		}
		// snapshot_rollback resumes the VM from its memory before the task ends.
		return startWorker(vmid, t.node)(t)
	}), nil
}

// rollBack restores the configuration and sizes. The description and unusedN keys are kept, and
// volumes that are not in the snapshot become unusedN.
func (l *Lab) rollBack(g *guest, name string) error {
	snap := g.snapshots[name]
	conf := snap.forSnapshot()
	conf["parent"] = name
	if conf["vmgenid"] != "" {
		conf["vmgenid"] = newUUID()
	}
	for key, value := range g.conf {
		if key == "description" || guestconf.UnusedRE.MatchString(key) {
			conf[key] = value
		}
	}
	for _, key := range g.volumeKeys(g.conf) {
		d := guestconf.ParseDrive(g.conf[key])
		if d.IsCDROM() || !l.owns(g, d.File()) || snap.hasDriveVolume(d.File()) || snap.mountsVolume(d.File()) {
			continue
		}
		if _, err := conf.addUnused(d.File()); err != nil {
			return err
		}
	}
	l.rollBackVolumes(g, name)
	l.writeConfig(g, conf)
	g.pending, g.pendingDelete = guestConfig{}, map[string]bool{}
	g.dropUsed()
	return nil
}

func (o guestConfig) hasDriveVolume(volid string) bool { return o.slotOf(volid) != "" }
