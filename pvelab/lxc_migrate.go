package pvelab

import (
	"cmp"
	"errors"
	"path"
	"strconv"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// migrateCT starts a container migration. Most obstacles are detected only in the task.
func migrateCT(c *call) (any, error) {
	target := c.params.str("target")
	if target == c.node {
		return nil, badParams(map[string]string{"target": "target is local node."})
	}
	if !c.lab.isMember(target) {
		return nil, fail("no such cluster node '%s'", target)
	}
	g, err := c.ct()
	if err != nil {
		return nil, err
	}
	if err := c.checkIdentityFollows(g, target); err != nil {
		return nil, err
	}
	if g.run != nil && !c.params.boolean("online") && !c.params.boolean("restart") {
		return nil, fail("can't migrate running container without --online or --restart")
	}
	storages, err := c.storageMap(g, "target-storage", target)
	if err != nil {
		return nil, err
	}
	if c.lab.haManages(g) {
		return c.migrateByHA(g, target)
	}
	m := &ctMigration{
		lab: c.lab, vmid: g.vmid, from: c.node, to: target, storages: storages,
		online: c.params.boolean("online"), shutdownTimeout: migrateShutdown,
	}
	if c.params.has("timeout") {
		m.shutdownTimeout = c.timeout()
	}
	return c.lab.startTask(c, c.node, migrateTask[g.kind], strconv.Itoa(g.vmid), m.work), nil
}

// ctMigration moves a container to another node. A running container is shut down and restarted on
// the target.
type ctMigration struct {
	migration
	online          bool
	shutdownTimeout time.Duration
	// leavesStopped is set for the HA agent's migration, which starts nothing.
	leavesStopped bool
}

// migrateShutdown is how long a container may take to shut down before it is moved.
const migrateShutdown = 180 * time.Second

// work shuts the container down before it checks snapshots, owners and linked clones, and restarts
// it if they prevent the migration.
func (m *ctMigration) work(t *task) error {
	if err := t.awaitMigrationLock(m.vmid); err != nil {
		return err
	}
	m.began = t.lab.clock.Now()
	return t.withLock(m.vmid, func() error {
		running := false
		err := t.step(func() (err error) {
			running, err = m.prepare()
			return err
		})
		if err == nil && running {
			m.logf(t, "shutdown CT %d", m.vmid)
			err = t.powerdownCT(m.from, m.vmid, m.shutdownTimeout, false)
		}
		if err != nil {
			return m.abort(t, err)
		}
		m.logf(t, "starting migration of CT %d to node '%s'", m.vmid, m.to)
		node, where := m.to, "target"
		failure := m.move(t)
		if errors.Is(failure, errTaskLost) {
			return failure
		}
		if failure != nil {
			m.cleanUp(t, failure)
			node, where = m.from, "source"
		}
		if running && !m.leavesStopped {
			m.logf(t, "start container on %s node", where)
			err = t.step(func() error { return t.lab.launchCT(node, m.vmid) })
		}
		if err := cmp.Or(failure, err); err != nil {
			return m.abort(t, err)
		}
		return m.end(t)
	})
}

// prepare checks the container and reports whether it is running.
func (m *ctMigration) prepare() (running bool, err error) {
	l := m.lab
	g, err := l.ctOn(m.from, m.vmid)
	if err != nil {
		return false, err
	}
	if err := g.checkLock(); err != nil {
		return false, err
	}
	if g.run != nil && m.online {
		return false, fail("lxc live migration is currently not implemented")
	}
	for _, key := range sortedKeys(g.conf) {
		mount := guestconf.ParseMount(g.conf[key])
		if !isMount(key) && !guestconf.UnusedRE.MatchString(key) {
			continue
		}
		if kind := mount.Kind(); kind != "volume" && mount["shared"] != "1" {
			return false, fail("cannot migrate local %s mount point '%s'", kind, key)
		}
		if err := m.checkVolume(mount.Volume()); err != nil {
			return false, err
		}
	}
	if !l.reaches(l.nodes[m.to]) {
		return false, fail("Can't connect to destination address using public key")
	}
	return g.run != nil, nil
}

// checkVolume requires the volume's storage to be available on the target node.
func (m *ctMigration) checkVolume(volid string) error {
	l := m.lab
	id, _, ok := guestconf.VolumeParts(volid)
	if !ok {
		return nil
	}
	s, err := l.storageConfig(id)
	if err != nil {
		return err
	}
	target := s
	if !s.shared {
		if target, err = l.storageConfig(m.storages.of(id)); err != nil {
			return err
		}
	}
	switch {
	case !target.enabled(m.to):
		return fail("storage '%s' is not available on node '%s'", target.id, m.to)
	case !target.allows("rootdir"):
		return fail("%s: content type 'rootdir' is not available on storage '%s'", volid, target.id)
	}
	return nil
}

// move locks the container and copies its volumes.
func (m *ctMigration) move(t *task) error {
	var locals []localVolume
	err := t.step(func() error {
		g, err := m.lab.ctOn(m.from, m.vmid)
		if err != nil {
			return err
		}
		g.conf["lock"] = "migrate"
		var ok bool
		if locals, ok = m.scan(t, g, m.checkLocal); !ok {
			return fail("can't migrate CT - check log")
		}
		return nil
	})
	if err != nil {
		return err
	}
	return m.transfer(t, locals)
}

// checkLocal rejects a volume that cannot be copied to another node.
func (m *ctMigration) checkLocal(u *volumeUse, v localVolume) error {
	switch kind := v.storage.kind; {
	case v.vmid != m.vmid:
		return fail("owned by other guest (owner = %d)", v.vmid)
	case len(u.snapshots) > 0 && kind != typeZFS && kind != "btrfs":
		return fail("non-migratable snapshot exists")
	case v.parent != "":
		return fail("clone of '%s'", path.Base(v.parent))
	}
	return nil
}

// migrateCTPreconditions checks no volumes, so all other nodes are allowed.
func migrateCTPreconditions(c *call) (any, error) {
	g, err := c.ct()
	if err != nil {
		return nil, err
	}
	if err := g.checkLock(); err != nil {
		return nil, err
	}
	allowed, refused := []string{}, map[string]any{}
	for _, name := range c.lab.configuredNodes() {
		if against := c.identityObstacles(g, name); len(against) > 0 {
			refused[name] = against
		} else if name != c.node {
			allowed = append(allowed, name)
		}
	}
	return map[string]any{"running": boolInt(g.run != nil), "allowed-nodes": allowed, "not-allowed-nodes": refused}, nil
}
