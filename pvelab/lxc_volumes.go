package pvelab

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
	"terraform-provider-proxmox/pvelab/internal/mkfs"
)

// mountChange is a resize, which is checked before the response and again in the task.
type mountChange struct {
	g    *guest
	key  string
	m    guestconf.Mount
	v    *volume
	size int64
}

func resizeMount(c *call) (any, error) {
	vmid := c.params.integer("vmid")
	if _, err := c.checkResize(); err != nil {
		return nil, err
	}
	return c.lab.startTask(c, c.node, "resize", strconv.Itoa(vmid), func(t *task) error {
		return t.withLock(vmid, func() error {
			if err := t.sleep(allocTime); err != nil {
				return err
			}
			return t.step(func() error {
				ch, err := c.checkResize()
				if err != nil {
					return err
				}
				return ch.grow(t)
			})
		})
	}), nil
}

var lineForeignMount = perlLine{newer: "2386", older: "2205"}

func (c *call) checkResize() (*mountChange, error) {
	g, err := c.ct()
	if err != nil {
		return nil, err
	}
	if err := g.checkLock(); err != nil {
		return nil, err
	}
	// PVE mistakes the parameter name "disk" for a container option.
	if err := c.requireVM(g.vmid, "", "VM.Config.Disk", "VM.Config.Options"); err != nil {
		return nil, err
	}
	if err := g.checkModified(c.params.str("digest")); err != nil {
		return nil, err
	}
	key := c.params.str("disk")
	if g.conf[key] == "" {
		return nil, noMount(key)
	}
	m := guestconf.ParseMount(g.conf[key])
	name, err := c.lab.parseVolume(m.Volume())
	if err != nil {
		return nil, err
	}
	if name.vmid != g.vmid {
		return nil, fail("can't resize mount point owned by another container (%d)%s", name.vmid, c.lab.perlLine("API2/LXC.pm", lineForeignMount))
	}
	if err := c.require("/storage/"+name.storageID, "Datastore.AllocateSpace"); err != nil {
		return nil, err
	}
	v, err := c.lab.volume(g.node, m.Volume())
	if err != nil {
		return nil, err
	}
	size, relative, _ := guestconf.ParseSize(c.params.str("size"))
	if relative {
		size += v.size
	}
	switch {
	case size < v.size:
		return nil, fail("unable to shrink disk size")
	case size == v.size:
		return nil, fail("disk is already at specified size")
	}
	return &mountChange{g: g, key: key, m: m, v: v, size: size}, nil
}

func (ch *mountChange) grow(t *task) error {
	if err := t.lab.resizeVolume(ch.g.node, ch.v.volid, ch.size); err != nil {
		return err
	}
	if t.plan.failsAfterWork() {
		return nil // PVE writes the new size, and grows the file system, only after the storage's command has succeeded.
	}
	ch.m.SetSize(ch.size)
	ch.g.conf[ch.key] = ch.m.Print()
	if ch.v.format != "raw" {
		return nil
	}
	if ch.v.storage.path != "" {
		t.logf("Image resized.")
	}
	t.logf("resize2fs 1.47.2 (1-Jan-2025)")
	fs := mkfs.NewExt4(ch.size)
	t.logf("Resizing the filesystem on %s to %d (%dk) blocks.", ch.v.path(), fs.Blocks, fs.BlockSize/1024)
	return nil
}

// volumeMove is a POST to …/move_volume, to another storage or another container.
type volumeMove struct {
	c                    *call
	vmid, target         int
	key, toKey           string
	storage              string
	removeSource         bool
	digest, targetDigest string
}

func moveVolume(c *call) (any, error) {
	p := c.params
	m := &volumeMove{
		c: c, vmid: p.integer("vmid"), target: p.integer("target-vmid"), key: p.str("volume"), storage: p.str("storage"),
		toKey: orDefault(p.str("target-volume"), p.str("volume")), removeSource: p.boolean("delete"),
		digest: p.str("digest"), targetDigest: p.str("target-digest"),
	}
	if m.target != 0 && m.storage != "" {
		return nil, fail("either set storage or target-vmid, but not both")
	}
	return c.toGuestOrStorage(m.handOver, m.move)
}

// move copies a volume to another storage. The container has the lock "disk" meanwhile.
func (m *volumeMove) move() (any, error) {
	if err := m.c.require("/storage/"+m.storage, "Datastore.AllocateSpace"); err != nil {
		return nil, err
	}
	g, err := m.checkMove()
	if err != nil {
		return nil, err
	}
	g.conf["lock"] = "disk"
	unlock := func(t *task) { t.lab.locked(func() { delete(g.conf, "lock") }) }
	return m.c.lab.startPreparedTask(m.c, m.c.node, "move_volume", strconv.Itoa(m.vmid), func(t *task) error {
		err := m.copy(t, g)
		if errors.Is(err, errTaskLost) {
			return err
		}
		unlock(t)
		return err
	}, unlock), nil
}

func (m *volumeMove) checkMove() (*guest, error) {
	g, err := m.c.ct()
	if err != nil {
		return nil, err
	}
	if err := g.checkLock(); err != nil {
		return nil, err
	}
	if g.run != nil {
		return nil, fail("cannot move volumes of a running container")
	}
	if err := m.checkProtection(g, protectedSource); err != nil {
		return nil, err
	}
	switch {
	case guestconf.UnusedRE.MatchString(m.key):
		return nil, fail("cannot move volume '%s', only configured volumes can be moved to another storage", m.key)
	case g.conf[m.key] == "":
		return nil, noMount(m.key)
	}
	if m.removeSource && g.snapshotMounts(guestconf.ParseMount(g.conf[m.key]).Volume()) {
		return nil, fail("you can't move a volume with snapshots and delete the source")
	}
	return g, g.checkModified(m.digest)
}

const protectedSource = "cannot move volumes of a protected container"

func (m *volumeMove) checkProtection(g *guest, what string) error {
	if !m.c.lab.has(protectedMoves) {
		return nil
	}
	return g.checkProtection(what)
}

func (g *guest) snapshotMounts(volid string) bool {
	for _, snap := range g.snapshots {
		if snap.mountsVolume(volid) {
			return true
		}
	}
	return false
}

func (m *volumeMove) copy(t *task, g *guest) error {
	var from, to *volume
	err := t.step(func() (err error) {
		if from, err = t.lab.volume(g.node, guestconf.ParseMount(g.conf[m.key]).Volume()); err != nil {
			return err
		}
		if !from.storage.allows("rootdir") && !strings.Contains(from.volid, "subvol-") { // Only a subvolume is mounted without this check.
			return fail("storage '%s' does not support containers", from.storageID)
		}
		to, err = t.lab.copyCTVolume(g.node, m.vmid, from, m.storage, t.logf)
		return err
	})
	if err != nil {
		return err
	}
	if err := t.sleep(copyTime(from.size)); err != nil {
		if errors.Is(err, errTaskLost) {
			return err
		}
		t.do(func() { t.lab.freeOrLog(g.node, to.volid) })
		return interrupted(err)
	}
	return t.step(func() error {
		if g.isTemplate() {
			if _, err := t.lab.makeBase(g.node, to.volid); err != nil {
				t.lab.freeOrLog(g.node, to.volid)
				return err
			}
		}
		mp := guestconf.ParseMount(g.conf[m.key])
		mp["volume"] = to.volid
		mp.SetSize(from.size)
		g.conf[m.key] = mp.Print()
		if m.removeSource && t.lab.freeOrLog(g.node, from.volid) {
			return nil
		}
		_, err := g.conf.addUnused(from.volid)
		return err
	})
}

// copyCTVolume allocates the target volume for a copy of a container's volume.
func (l *Lab) copyCTVolume(node string, vmid int, from *volume, storageID string, log logger) (*volume, error) {
	to, err := l.allocCT(node, vmid, orDefault(storageID, from.storageID), from.size, log)
	if err == nil {
		err = to.receiveFiles(node, from)
	}
	if err != nil {
		return nil, err
	}
	to.contentID, to.unpacked = from.contentID, from.unpacked
	if from.vmid == vmid { // A moved volume.
		to.contents = from.contents
	}
	return to, nil
}

// handOver reassigns a volume to another container, or to another slot of the same one.
func (m *volumeMove) handOver() (any, error) {
	c := m.c
	if err := c.requireVM(m.target, "", "VM.Config.Disk"); err != nil {
		return nil, err
	}
	_, _, mp, err := m.checkHandOver()
	if err != nil {
		return nil, err
	}
	storage, _, _ := guestconf.VolumeParts(mp.Volume())
	if err := c.require("/storage/"+storage, "Datastore.AllocateSpace"); err != nil {
		return nil, err
	}
	id := fmt.Sprintf("%d-%s>%d-%s", m.vmid, m.key, m.target, m.toKey)
	return c.lab.startTask(c, c.node, "move_volume", id, func(t *task) error {
		return t.withLock(m.vmid, func() error {
			if m.target == m.vmid {
				return m.reassign(t)
			}
			return t.withLock(m.target, func() error { return m.reassign(t) })
		})
	}), nil
}

func (m *volumeMove) checkHandOver() (from, to *guest, mp guestconf.Mount, err error) {
	l := m.c.lab
	switch {
	case m.key == "rootfs" || m.toKey == "rootfs":
		return nil, nil, nil, fail("Cannot move to/from 'rootfs'")
	case guestconf.UnusedRE.MatchString(m.key) && !guestconf.UnusedRE.MatchString(m.toKey):
		return nil, nil, nil, fail("Moving an unused volume to a used one is not possible")
	}
	for _, vmid := range []int{m.vmid, m.target} {
		if l.guests[vmid] == nil {
			return nil, nil, nil, fail("could not find CT %d", vmid)
		}
	}
	if a, b := l.guests[m.vmid].node, l.guests[m.target].node; a != b {
		return nil, nil, nil, fail("Both containers need to be on the same node (%s != %s)", a, b)
	}
	if from, to, err = m.c.unlockedPair(l.ctOn, m.target); err != nil {
		return nil, nil, nil, err
	}
	if err := m.checkProtection(from, protectedSource); err != nil {
		return nil, nil, nil, err
	}
	if from.isTemplate() || to.isTemplate() {
		return nil, nil, nil, fail("Can't move volumes from or to template CT")
	}
	if err := from.checkModified(m.digest); err != nil {
		return nil, nil, nil, fail("Container %d: %s", m.vmid, err)
	}
	if err := to.checkModified(m.targetDigest); err != nil {
		return nil, nil, nil, fail("Container %d: %s", m.target, err)
	}
	mp, err = m.checkSlots(from, to)
	return from, to, mp, err
}

func (m *volumeMove) checkSlots(from, to *guest) (guestconf.Mount, error) {
	if from.conf[m.key] == "" {
		return nil, fail("volume '%s' for container '%d' does not exist", m.key, m.vmid)
	}
	if to.conf[m.toKey] != "" {
		return nil, fail("Target volume key '%s' is already in use for container '%d'", m.toKey, m.target)
	}
	mp := guestconf.ParseMount(from.conf[m.key])
	switch {
	case from.snapshotMounts(mp.Volume()):
		return nil, fail("Cannot move volume used by a snapshot to another container")
	case mp.Kind() != "volume":
		return nil, fail("Cannot move a bindmount or device mount to another container")
	case !m.c.lab.volumeHas("rename", mp.Volume(), ""):
		return nil, fail("Storage does not support moving of this disk to another container")
	case from.run != nil && !guestconf.UnusedRE.MatchString(m.key):
		return nil, fail("Cannot move in-use volume while the source CT is running - detach or shutdown first")
	case m.c.lab.blocksReassigning(m.target, mp.Volume()):
		storage, _, _ := guestconf.VolumeParts(mp.Volume())
		return nil, fail("Cannot move volume on storage '%s' to a replicated container - missing replication support", storage)
	}
	return mp, m.checkProtection(to, fmt.Sprintf("cannot assign a volume to target CT %d", m.target))
}

func (m *volumeMove) reassign(t *task) error {
	if err := t.sleep(allocTime); err != nil {
		return err
	}
	return t.step(func() error {
		from, to, mp, err := m.checkHandOver()
		if err != nil {
			return err
		}
		t.logf("moving volume '%s' from container '%d' to '%d'", m.key, m.vmid, m.target)
		v, err := t.lab.renameVolume(from.node, mp.Volume(), m.target)
		if err != nil {
			return err
		}
		mp["volume"] = v.volid
		delete(from.conf, m.key)
		t.logf("removing volume '%s' from container '%d' config", m.key, m.vmid)
		if err := m.attach(t, to, mp); err != nil {
			return err
		}
		t.logf("target container '%d' updated with '%s'", m.target, m.toKey)
		return nil
	})
}

// attach puts the volume into the target's slot as a configuration change would. Failures to apply
// it become warnings.
func (m *volumeMove) attach(t *task, to *guest, mp guestconf.Mount) error {
	if guestconf.UnusedRE.MatchString(m.toKey) {
		to.conf[m.toKey] = mp.Volume()
		return nil
	}
	ch := &ctChange{c: m.c, g: to, touched: map[string]bool{m.toKey: true}, errors: map[string]string{}}
	if err := ch.checkMountStorage(m.toKey, mp.Print()); err != nil {
		return err
	}
	to.pending[m.toKey] = mp.Print()
	if to.run != nil {
		ch.hotplug()
	} else {
		ch.apply()
	}
	for _, key := range sortedKeys(ch.errors) {
		t.warnf("%s", ch.errors[key])
	}
	return nil
}

// makeCTTemplate responds immediately and converts the container in a task.
func makeCTTemplate(c *call) (any, error) {
	vmid, node := c.params.integer("vmid"), c.node
	return nil, c.withLock(vmid, func() error {
		g, err := c.ct()
		if err != nil {
			return err
		}
		if err := g.checkCTTemplate(); err != nil {
			return err
		}
		c.lab.startTask(c, node, "vztemplate", strconv.Itoa(vmid), func(t *task) error {
			if err := t.sleep(templateTime); err != nil {
				return err
			}
			return t.step(func() error { return t.lab.convertCT(node, vmid) })
		})
		return nil
	})
}

func (g *guest) checkCTTemplate() error {
	if err := g.checkLock(); err != nil {
		return err
	}
	switch {
	case len(g.snapshots) > 0:
		return fail("unable to create template, because CT contains snapshots")
	case g.isTemplate():
		return fail("you can't convert a template to a template")
	case g.run != nil:
		return fail("you can't convert a CT to template if the CT is running")
	}
	return nil
}

func (l *Lab) convertCT(node string, vmid int) error {
	g, err := l.ctOn(node, vmid)
	if err != nil {
		return err
	}
	keys := g.conf.mounts()
	for _, key := range keys {
		if volid := guestconf.ParseMount(g.conf[key]).Volume(); !l.volumeHas("template", volid, "") && !l.has(partialTemplates) {
			return fail("Template feature is not available for '%s'", volid)
		}
	}
	// PVE writes the configuration last. After a failure, it has the old names of renamed volumes.
	converted := guestConfig{"template": "1"}
	for _, key := range keys {
		m := guestconf.ParseMount(g.conf[key])
		if !l.volumeHas("template", m.Volume(), "") {
			continue
		}
		base, err := l.makeBase(node, m.Volume())
		if err != nil {
			return err
		}
		m["volume"] = base.volid
		converted[key] = m.Print()
	}
	maps.Copy(g.conf, converted)
	return nil
}

func ctFeature(c *call) (any, error) {
	snap := c.params.str("snapname")
	_, conf, err := configAt(c.ct, snap)
	if err != nil {
		return nil, err
	}
	return map[string]any{"hasFeature": boolInt(c.lab.ctHasFeature(conf, c.params.str("feature"), snap))}, nil
}

// ctHasFeature reports whether all mount points have a feature. A bind mount or a device has none.
func (l *Lab) ctHasFeature(conf guestConfig, feature, snap string) bool {
	for _, key := range conf.mounts() {
		if m := guestconf.ParseMount(conf[key]); m.Kind() != "volume" || !l.volumeHas(feature, m.Volume(), snap) {
			return false
		}
	}
	return true
}
