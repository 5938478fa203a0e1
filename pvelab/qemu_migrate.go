package pvelab

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// missingStorages returns the storages of a configuration whose volumes a node cannot access.
func (l *Lab) missingStorages(conf guestConfig, node string) []string {
	var missing []string
	for _, key := range conf.drives() {
		id, _, ok := guestconf.VolumeParts(guestconf.ParseDrive(conf[key]).File())
		if !ok || slices.Contains(missing, id) {
			continue
		}
		if s, err := l.storageConfig(id); err == nil && (!s.enabled(node) || !s.shared) {
			missing = append(missing, id)
		}
	}
	return missing
}

// unusableStorages returns the missing storages that are not enabled on the node at all.
func (l *Lab) unusableStorages(conf guestConfig, node string) []string {
	return slices.DeleteFunc(l.missingStorages(conf, node), func(id string) bool {
		return l.storages[id].enabled(node)
	})
}

func migratePreconditions(c *call) (any, error) {
	g, err := c.vm()
	if err != nil {
		return nil, err
	}
	if err := g.checkLock(); err != nil {
		return nil, err
	}
	allowed, refused := []string{}, map[string]any{}
	for _, name := range c.lab.configuredNodes() {
		if name == c.node {
			continue
		}
		// PVE also lists the allowed nodes here, with no objections.
		against := c.identityObstacles(g, name)
		if missing := c.lab.unusableStorages(g.conf, name); len(missing) > 0 {
			against["unavailable_storages"] = missing
		}
		devices, err := c.lab.missingUSB(g, name)
		if err != nil {
			return nil, err
		}
		if len(devices) > 0 {
			against["unavailable-resources"] = devices
		}
		refused[name] = against
		if len(against) == 0 {
			allowed = append(allowed, name)
		}
	}
	bound, mapped := g.localResources()
	devices := map[string]any{}
	for key, name := range mapped {
		devices[key] = map[string]any{"name": name}
	}
	out := map[string]any{
		"running": boolInt(g.run != nil), "allowed_nodes": allowed, "not_allowed_nodes": refused,
		"local_disks": c.lab.localDisks(g), "local_resources": bound,
		"mapped-resources": append([]string{}, sortedKeys(mapped)...), "mapped-resource-info": devices,
	}
	if c.lab.has(dbusState) {
		out["has-dbus-vmstate"] = 1
	}
	return out, nil
}

func migrateVM(c *call) (any, error) {
	target := c.params.str("target")
	if target == c.node {
		return nil, badParams(map[string]string{"target": "target is local node."})
	}
	if !c.lab.isMember(target) {
		return nil, fail("no such cluster node '%s'", target)
	}
	if err := c.requireRootFor("force"); err != nil {
		return nil, err
	}
	for _, name := range []string{"migration_type", "migration_network"} {
		if c.params.has(name) && !c.isRootPassword() {
			return nil, badParams(map[string]string{name: "Only root may use this option."})
		}
	}
	g, err := c.vm()
	if err != nil {
		return nil, err
	}
	if err := g.checkLock(); err != nil {
		return nil, err
	}
	if err := c.checkIdentityFollows(g, target); err != nil {
		return nil, err
	}
	if g.run != nil && !c.params.boolean("online") {
		return nil, fail("can't migrate running VM without --online")
	}
	storages, err := c.storageMap(g, "targetstorage", target)
	if err != nil {
		return nil, err
	}
	if missing := c.lab.unusableStorages(g.conf, target); len(storages) == 0 && len(missing) > 0 {
		return nil, fail("storage '%s' is not available on node '%s'", missing[0], target)
	}
	if c.lab.haManages(g) {
		return c.migrateByHA(g, target)
	}
	m := &migration{
		lab: c.lab, vmid: g.vmid, from: c.node, to: target, online: g.run != nil,
		withDisks: c.params.boolean("with-local-disks"), storages: storages, force: c.params.boolean("force"),
	}
	return c.lab.startTask(c, c.node, migrateTask[g.kind], strconv.Itoa(g.vmid), m.work), nil
}

// migration moves a guest to another node.
type migration struct {
	lab               *Lab
	vmid              int
	from, to          string
	storages          storageMap
	online, withDisks bool
	force             bool
	began             time.Time
	// problems is set if a volume stays behind on the source node.
	problems bool
}

func (m *migration) logf(t *task, format string, a ...any) {
	t.logf("%s %s", t.lab.clock.Now().Format("2006-01-02 15:04:05"), fmt.Sprintf(format, a...))
}

// switchTime is how long a migration takes in addition to copying volumes.
const switchTime = time.Second

func (m *migration) work(t *task) error {
	if err := t.awaitMigrationLock(m.vmid); err != nil {
		return err
	}
	m.began = t.lab.clock.Now()
	return t.withLock(m.vmid, func() error {
		if err := t.step(m.prepare); err != nil {
			return m.abort(t, err)
		}
		m.logf(t, "starting migration of VM %d to node '%s'", m.vmid, m.to)
		var locals []localVolume
		err := t.step(func() (err error) {
			if locals, err = m.begin(t); err != nil {
				return fail("Problem found while scanning volumes - %s", err)
			}
			return nil
		})
		if err == nil {
			err = m.transfer(t, locals)
		}
		if errors.Is(err, errTaskLost) {
			return err
		}
		if err != nil {
			m.cleanUp(t, err)
			return m.abort(t, err)
		}
		return m.end(t)
	})
}

func (m *migration) duration(t *task) string {
	d := t.lab.clock.Now().Sub(m.began)
	return fmt.Sprintf("%02d:%02d:%02d", int(d.Hours()), int(d.Minutes())%60, int(d.Seconds())%60)
}

// prepare rejects a VM that is locked or tied to its node, and an unreachable target.
func (m *migration) prepare() error {
	g, err := m.lab.vmOn(m.from, m.vmid)
	if err == nil {
		err = g.checkLock()
	}
	if err == nil {
		err = cmp.Or(m.checkReplication(g), m.checkDevices(g), m.checkStorages(g))
	}
	if err == nil && !m.lab.reaches(m.lab.nodes[m.to]) {
		err = fail("Can't connect to destination address using public key")
	}
	return err
}

// checkReplication restricts a running, replicated VM to the targets of its jobs.
func (m *migration) checkReplication(g *guest) error {
	for _, j := range m.lab.replications {
		if j.guest == m.vmid && j.conf["target"] == m.to && j.conf["remove_job"] != "" {
			return fail("refusing to migrate replicated VM whose replication job is marked for removal")
		}
	}
	if g.run != nil && !m.force && m.lab.isReplicated(m.vmid) && !m.lab.replicatesTo(m.vmid, m.to) {
		return fail("Cannot live-migrate replicated VM to node '%s' - not a replication target. Use 'force' to override.", m.to)
	}
	return nil
}

// begin locks the VM, lists the volumes to copy, and records their actual sizes.
func (m *migration) begin(t *task) ([]localVolume, error) {
	g, err := m.lab.vmOn(m.from, m.vmid)
	if err != nil {
		return nil, err
	}
	g.conf["lock"] = "migrate"
	locals, ok := m.scan(t, g, m.checkLocal)
	if !ok {
		return nil, fail("can't migrate VM - check log")
	}
	for _, v := range locals {
		if v.parent != "" {
			return nil, fail("can't migrate '%s' as it's a clone of '%s'", v.volid, path.Base(v.parent))
		}
	}
	for _, v := range locals {
		key := g.conf.slotOf(v.volid)
		if key == "" {
			continue
		}
		d := guestconf.ParseDrive(g.conf[key])
		d.SetSize(v.size)
		if key == "efidisk0" {
			d.SetSize(efiVarsSize)
		}
		g.conf[key] = d.Print()
	}
	return locals, nil
}

// checkLocal rejects a disk that cannot be copied to another node.
func (m *migration) checkLocal(u *volumeUse, v localVolume) error {
	s, snapshots := v.storage, len(u.snapshots) > 0 && !u.vmstate
	switch {
	case u.cloudInit:
	case v.vmid != m.vmid:
		return fail("owned by other VM (owner = VM %d)", v.vmid)
	case snapshots && m.online && !v.replicated:
		return fail("online storage migration not possible if non-replicated snapshot exists")
	case snapshots && s.kind != typeZFS && s.kind != "btrfs" && (v.format != "qcow2" || s.chained()):
		return fail("non-migratable snapshot exists")
	case m.lab.baseInUse(v.volid):
		return fail("referenced by linked clone(s)")
	case m.online && !m.withDisks && u.attached && u.slot != "tpmstate0":
		return fail("can't live migrate attached local disks without with-local-disks option")
	}
	return nil
}
