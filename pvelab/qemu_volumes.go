package pvelab

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// resizeDisk validates only the format of its parameters before it starts the task, as PVE does. A
// missing disk or an attempt to shrink fails only in the task.
func resizeDisk(c *call) (any, error) {
	if err := c.requireRootFor("skiplock"); err != nil {
		return nil, err
	}
	vmid := c.params.integer("vmid")
	return c.lab.startTask(c, c.node, "resize", strconv.Itoa(vmid), func(t *task) error {
		return t.withLock(vmid, func() error {
			return t.step(func() error { return c.resize(t) })
		})
	}), nil
}

func (c *call) resize(t *task) error {
	g, err := c.vm()
	if err != nil {
		return err
	}
	if err := g.checkDigest(c.params.str("digest")); err != nil {
		return err
	}
	if !c.params.boolean("skiplock") {
		if err := g.checkLock(); err != nil {
			return err
		}
	}
	slot := c.params.str("disk")
	value, ok := g.conf[slot]
	if !ok {
		return fail("disk '%s' does not exist", slot)
	}
	d := guestconf.ParseDrive(value)
	if d.IsCDROM() {
		return fail("you can't resize a cdrom")
	}
	storage, _, _ := guestconf.VolumeParts(d.File())
	if err := c.require("/storage/"+storage, "Datastore.AllocateSpace"); err != nil {
		return err
	}
	v, err := c.lab.volume(g.node, d.File())
	if err != nil {
		return err
	}
	size, relative, _ := guestconf.ParseSize(c.params.str("size"))
	if relative {
		size += v.size
	}
	if size < v.size {
		return fail("shrinking disks is not supported")
	}
	if size == v.size {
		return nil
	}
	if err := c.lab.resizeVolume(g.node, d.File(), size); err != nil {
		return err
	}
	if t.plan.failsAfterWork() {
		return nil // PVE writes the new size only after the storage's command has succeeded.
	}
	if g.run == nil && v.storage.path != "" {
		t.logf("Image resized.")
	}
	d.SetSize(size)
	g.conf[slot] = d.Print()
	return nil
}

// diskMove is a POST to …/move_disk, to another storage or to another VM.
type diskMove struct {
	c                    *call
	vmid, target         int
	slot, toSlot         string
	storage              string
	format               string
	removeSource         bool
	digest, targetDigest string
}

func moveDisk(c *call) (any, error) {
	p := c.params
	m := &diskMove{
		c: c, vmid: p.integer("vmid"), target: p.integer("target-vmid"), slot: p.str("disk"),
		toSlot: orDefault(p.str("target-disk"), p.str("disk")), storage: p.str("storage"), format: p.str("format"),
		removeSource: p.boolean("delete"), digest: p.str("digest"), targetDigest: p.str("target-digest"),
	}
	if m.target != 0 && m.storage != "" {
		const text = "either set 'storage' or 'target-vmid', but not both"
		return nil, badParams(map[string]string{"target-vmid": text, "storage": text})
	}
	return c.toGuestOrStorage(m.reassign, m.move)
}

// toGuestOrStorage moves a volume to the guest or the storage that the request specifies.
func (c *call) toGuestOrStorage(toGuest, toStorage func() (any, error)) (any, error) {
	switch {
	case c.params.integer("target-vmid") != 0:
		return toGuest()
	case c.params.str("storage") != "":
		return toStorage()
	}
	const text = "both 'storage' and 'target-vmid' missing, either needs to be set"
	return nil, badParams(map[string]string{"target-vmid": text, "storage": text})
}

func (m *diskMove) move() (any, error) {
	if err := m.c.require("/storage/"+m.storage, "Datastore.AllocateSpace"); err != nil {
		return nil, err
	}
	if _, _, err := m.checkMove(); err != nil {
		return nil, err
	}
	return m.c.lab.startTask(m.c, m.c.node, "qmmove", strconv.Itoa(m.vmid), func(t *task) error {
		return t.withLock(m.vmid, func() error { return m.copy(t) })
	}), nil
}

func (m *diskMove) checkMove() (*guest, guestconf.Drive, error) {
	l := m.c.lab
	g, err := m.c.vm()
	if err != nil {
		return nil, nil, err
	}
	if err := g.checkLock(); err != nil {
		return nil, nil, err
	}
	if err := g.checkModified(m.digest); err != nil {
		return nil, nil, err
	}
	value, ok := g.conf[m.slot]
	if !ok {
		return nil, nil, fail("disk '%s' does not exist", m.slot)
	}
	d := guestconf.ParseDrive(value)
	if d.IsPlainCDROM() {
		return nil, nil, fail("you can't move a cdrom")
	}
	have, err := l.parseVolume(d.File())
	if err != nil {
		return nil, nil, err
	}
	told := l.has(blockFormats) || imageSuffix(have.file) != ""
	if have.storageID == m.storage && (m.format == "" || !told || have.format == m.format) {
		return nil, nil, fail("you can't move to the same storage with same format")
	}
	s, err := l.storage(g.node, m.storage)
	if err != nil {
		return nil, nil, err
	}
	if !s.allows("images") {
		text := fmt.Sprintf("storage '%s' does not support vm images", m.storage)
		return nil, nil, badParams(map[string]string{"storage": text})
	}
	if m.removeSource && g.usesVolume(m.slot, d.File()) {
		return nil, nil, fail("you can't move a disk with snapshots and delete the source")
	}
	return g, d, nil
}

// checkModified is the digest check for calls that use a different message than checkDigest.
func (g *guest) checkModified(digest string) error {
	if digest != "" && digest != g.digest() {
		return fail("detected modified configuration - file changed by other user? Try again.")
	}
	return nil
}

func (m *diskMove) copy(t *task) error {
	var g *guest
	var d guestconf.Drive
	var v *volume
	var old string
	err := t.step(func() (err error) {
		if g, d, err = m.checkMove(); err != nil {
			return err
		}
		old = d.File()
		v, err = m.newVolume(t, g, d)
		return err
	})
	if err != nil {
		return err
	}
	if m.slot == "efidisk0" { // PVE logs no progress for it.
		err = t.sleep(copyTime(v.size))
	} else {
		err = transfer(t, v.size)
	}
	if err != nil {
		if errors.Is(err, errTaskLost) {
			return err
		}
		t.do(func() { t.lab.freeOrLog(g.node, v.volid) })
		return fmt.Errorf("storage migration failed: copy failed: %w", interrupted(err))
	}
	return t.step(func() error { return m.swap(t, g, d, v, old) })
}

func (m *diskMove) newVolume(t *task, g *guest, d guestconf.Drive) (*volume, error) {
	if t.lab.has(copiesLogged) {
		from, _, _ := guestconf.VolumeParts(d.File())
		t.logf("copying volume '%s' from current storage '%s' to target storage '%s'", d.File(), from, m.storage)
	}
	if err := t.lab.checkMirror(g, m.slot, d, m.storage); err != nil {
		return nil, fmt.Errorf("storage migration failed: %w", err)
	}
	t.logf("create full clone of drive %s (%s)", m.slot, d.File())
	if used := t.lab.storages[m.storage].resolveFormat(m.format); m.format != "" && m.format != used && t.lab.has(blockFormats) {
		t.logf("format '%s' is not supported by the target storage '%s' - using '%s' instead", m.format, m.storage, used)
	}
	v, err := t.lab.copyTarget(m.c.node, m.vmid, d, m.storage, m.format, m.slot)
	if err != nil {
		return nil, fmt.Errorf("storage migration failed: %w", err)
	}
	if t.lab.has(copiesLogged) {
		t.logf("allocated target volume '%s'", v.volid)
	}
	return v, nil
}

// swap puts the copy into the slot. The source is removed or kept as unusedN. If removing it fails,
// the task still succeeds, and nothing refers to the source.
func (m *diskMove) swap(t *task, g *guest, d guestconf.Drive, v *volume, old string) error {
	if g.isTemplate() {
		base, err := t.lab.makeBase(g.node, v.volid)
		if err != nil {
			t.lab.freeOrLog(g.node, v.volid)
			return fmt.Errorf("storage migration failed: %w", err)
		}
		v = base
	}
	delete(d, "format")
	d["file"] = v.volid
	if guestconf.IsDriveSlot(m.slot) {
		d.SetSize(v.size)
	}
	g.conf[m.slot] = d.Print()
	if m.removeSource {
		if t.lab.has(copiesLogged) {
			t.logf("removing source volume '%s' after successful copy", old)
		}
		t.lab.freeOrLog(g.node, old)
		return nil
	}
	key, err := g.conf.addUnused(old)
	if err != nil {
		return err
	}
	if t.lab.has(copiesLogged) {
		t.logf("adding source volume '%s' as '%s' to config", old, key)
	}
	return nil
}

func (m *diskMove) reassign() (any, error) {
	c := m.c
	if err := c.require(guestPath(m.target), "VM.Config.Disk"); err != nil {
		return nil, err
	}
	if m.vmid == m.target {
		const text = "must be different than source VMID to reassign disk"
		return nil, badParams(map[string]string{"target-vmid": text})
	}
	_, _, d, err := m.checkReassign()
	if err != nil {
		return nil, err
	}
	storage, _, _ := guestconf.VolumeParts(d.File())
	if err := c.require("/storage/"+storage, "Datastore.AllocateSpace"); err != nil {
		return nil, err
	}
	id := fmt.Sprintf("%d-%s>%d-%s", m.vmid, m.slot, m.target, m.toSlot)
	return c.lab.startTask(c, c.node, "qmmove", id, func(t *task) error {
		return t.withLock(m.vmid, func() error {
			return t.withLock(m.target, func() error {
				return t.step(func() error { return m.handOver(t.logf) })
			})
		})
	}), nil
}

func (m *diskMove) checkReassign() (from, to *guest, d guestconf.Drive, err error) {
	l := m.c.lab
	if l.guests[m.vmid] == nil {
		return nil, nil, nil, fail("could not find VM %d", m.vmid)
	}
	if l.guests[m.target] == nil {
		return nil, nil, nil, fail("could not find target VM %d", m.target)
	}
	if from, to, err = m.c.unlockedPair(l.vmOn, m.target); err != nil {
		return nil, nil, nil, err
	}
	if err := from.checkProtection("Can't move disks from protected VMs"); err != nil && l.has(protectedMoves) {
		return nil, nil, nil, err
	}
	if from.isTemplate() || to.isTemplate() {
		return nil, nil, nil, fail("Can't move disks from or to template VMs")
	}
	if err := from.checkModified(m.digest); err != nil {
		return nil, nil, nil, fmt.Errorf("VM %d: %w", m.vmid, err)
	}
	if err := to.checkModified(m.targetDigest); err != nil {
		return nil, nil, nil, fmt.Errorf("VM %d: %w", m.target, err)
	}
	value, ok := from.conf[m.slot]
	if !ok {
		return nil, nil, nil, fail("Disk '%s' for VM '%d' does not exist", m.slot, m.vmid)
	}
	if to.conf[m.toSlot] != "" {
		return nil, nil, nil, fail("Target disk key '%s' is already in use for VM '%d'", m.toSlot, m.target)
	}
	d = guestconf.ParseDrive(value)
	switch {
	case d.IsPlainCDROM():
		err = fail("CD drive contents can't be moved to another VM")
	case from.usesVolume(m.slot, d.File()):
		err = fail("Can't move disk used by a snapshot to another VM")
	case !l.volumeHas("rename", d.File(), ""):
		err = fail("Storage does not support moving of this disk to another VM")
	case from.run != nil && !guestconf.UnusedRE.MatchString(m.slot):
		err = fail("Cannot move disk to another VM while the source VM is running - detach first")
	case l.blocksReassigning(m.target, d.File()):
		err = fail("Cannot move disk to a replicated VM. Storage does not support replication!")
	}
	return from, to, d, err
}

func (m *diskMove) handOver(log logger) error {
	from, to, d, err := m.checkReassign()
	if err != nil {
		return err
	}
	if m.c.lab.has(copiesLogged) {
		log("reassign disk '%s' from VM '%d' as '%s' to VM '%d'", m.slot, m.vmid, m.toSlot, m.target)
	} else {
		log("moving disk '%s' from VM '%d' to '%d'", m.slot, m.vmid, m.target)
	}
	v, err := m.c.lab.renameVolume(from.node, d.File(), m.target)
	if err != nil {
		return err
	}
	d["file"] = v.volid
	order := bootOrder(from.conf["boot"])
	if i := slices.Index(order, m.slot); i >= 0 {
		log("removing disk '%s' from boot order config", m.slot)
		from.conf.set("boot", printBootOrder(slices.Delete(order, i, i+1)))
	}
	delete(from.conf, m.slot)
	log("removing disk '%s' from VM '%d' config", m.slot, m.vmid)
	if guestconf.UnusedRE.MatchString(m.toSlot) {
		to.conf[m.toSlot] = d.File()
		return nil
	}
	log("update VM %d: -%s %s", m.target, m.toSlot, d.Print())
	to.setPending(m.toSlot, d.Print())
	return m.c.applyOrHotplug(to, map[string]bool{m.toSlot: true}, log)
}

func makeTemplate(c *call) (any, error) {
	g, err := c.vm()
	if err != nil {
		return nil, err
	}
	only := c.params.str("disk")
	if err := g.checkTemplate(only); err != nil {
		return nil, err
	}
	vmid, node := g.vmid, c.node
	return c.lab.startTask(c, c.node, "qmtemplate", strconv.Itoa(vmid), func(t *task) error {
		return t.withLock(vmid, func() error {
			if err := t.sleep(templateTime); err != nil {
				return err
			}
			return t.step(func() error { return t.lab.convert(node, vmid, only) })
		})
	}), nil
}

const templateTime = 200 * time.Millisecond

func (g *guest) checkTemplate(only string) error {
	if err := g.checkLock(); err != nil {
		return err
	}
	switch {
	case len(g.snapshots) > 0:
		return fail("unable to create template, because VM contains snapshots")
	case g.isTemplate() && only == "":
		return fail("you can't convert a template to a template")
	case g.run != nil:
		return fail("you can't convert a VM to template if VM is running")
	}
	return nil
}

// convert marks a VM as a template, and then turns its volumes into base images. If that fails, the
// template keeps the remaining volumes unconverted.
func (l *Lab) convert(node string, vmid int, only string) error {
	g, err := l.vmOn(node, vmid)
	if err != nil {
		return err
	}
	if err := g.checkTemplate(only); err != nil {
		return err
	}
	g.conf["template"] = "1"
	for _, key := range g.conf.drives() {
		d := guestconf.ParseDrive(g.conf[key])
		if d.IsCDROM() || (only != "" && key != only) || !l.volumeHas("template", d.File(), "") {
			continue
		}
		base, err := l.makeBase(g.node, d.File())
		if err != nil {
			return err
		}
		d["file"] = base.volid
		g.conf[key] = d.Print()
	}
	return nil
}

// vmFeature handles …/feature: whether the VM's volumes can be snapshotted, cloned or copied, and
// which nodes can access all of them.
func vmFeature(c *call) (any, error) {
	snap := c.params.str("snapname")
	g, conf, err := configAt(c.runnable, snap)
	if err != nil {
		return nil, err
	}
	has := boolInt(c.lab.hasFeature(conf, c.params.str("feature"), snap))
	return map[string]any{"hasFeature": has, "nodes": c.lab.nodesFor(g, conf)}, nil
}

func (l *Lab) hasFeature(conf guestConfig, feature, snap string) bool {
	for _, key := range conf.drives() {
		if d := guestconf.ParseDrive(conf[key]); !d.IsCDROM() && !l.volumeHas(feature, d.File(), snap) {
			return false
		}
	}
	return true
}

// nodesFor returns the nodes that can access every volume of a configuration. If any volume is
// local, that is only the guest's own node.
func (l *Lab) nodesFor(g *guest, conf guestConfig) []string {
	nodes := []string{}
	for _, node := range sortedKeys(l.nodes) {
		if l.nodes[node].online && (node == g.node || len(l.missingStorages(conf, node)) == 0) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
