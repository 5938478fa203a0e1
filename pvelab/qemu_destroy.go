package pvelab

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

func destroyVM(c *call) (any, error) {
	if err := c.requireRootFor("skiplock"); err != nil {
		return nil, err
	}
	g, err := c.vm()
	if err != nil {
		return nil, err
	}
	if err := c.checkDestroy(g, c.params.boolean("purge")); err != nil {
		return nil, err
	}
	d := &destruction{
		c: c, vmid: g.vmid, purge: c.params.boolean("purge"), skiplock: c.params.boolean("skiplock"),
		unreferenced: c.params.boolean("destroy-unreferenced-disks"),
	}
	return c.lab.startTask(c, c.node, "qmdestroy", strconv.Itoa(g.vmid), d.work), nil
}

func (c *call) checkDestroy(g *guest, purge bool) error {
	if err := g.checkProtection(fmt.Sprintf("can't remove VM %d", g.vmid)); err != nil {
		return err
	}
	if err := c.lab.checkUnbound(g, purge); err != nil {
		return err
	}
	if g.run != nil {
		return fail("VM %d is running - destroy failed", g.vmid)
	}
	return nil
}

// destruction is a DELETE of a VM.
type destruction struct {
	c                             *call
	vmid                          int
	purge, skiplock, unreferenced bool
}

func (d *destruction) work(t *task) error {
	return t.withLock(d.vmid, func() error {
		var g *guest
		var volumes []string
		err := t.step(func() (err error) {
			if g, err = d.begin(); err == nil {
				volumes = g.volumes()
			}
			return err
		})
		if err != nil {
			return err
		}
		if err := t.sleep(stopTime); err != nil {
			return err
		}
		for _, volid := range volumes {
			if t.isLost() {
				return errTaskLost
			}
			if err := t.step(func() error { return d.free(t, g, volid) }); err != nil {
				return err
			}
		}
		return t.step(func() error { return d.finish(t) })
	})
}

// begin repeats the checks, since the configuration may have changed after the response.
func (d *destruction) begin() (*guest, error) {
	g, err := d.c.lab.vmOn(d.c.node, d.vmid)
	if err != nil {
		return nil, err
	}
	if err := d.c.checkDestroy(g, d.purge); err != nil {
		return nil, err
	}
	if err := d.c.lab.recordVMID(d.vmid); err != nil {
		return nil, err
	}
	if !d.skiplock && g.conf["lock"] != "suspended" {
		if err := g.checkLock(); err != nil {
			return nil, err
		}
	}
	return g, d.c.lab.checkBases(g)
}

// checkBases rejects removing a template whose disks have linked clones.
func (l *Lab) checkBases(g *guest) error {
	if !g.isTemplate() {
		return nil
	}
	for _, volid := range g.volumes() {
		if l.baseInUse(volid) {
			return fail("base volume '%s' is still in use by linked cloned", volid)
		}
	}
	return nil
}

func (d *destruction) finish(t *task) error {
	l := d.c.lab
	g, err := l.vmOn(d.c.node, d.vmid)
	if err != nil {
		return err
	}
	if d.unreferenced {
		l.freeUnreferenced(g, destroyWarner(t))
	}
	l.removeGuestAccess(g.vmid)
	l.removeFirewall(g.vmid)
	if d.purge {
		l.purge(g, t.logf)
	}
	delete(l.guests, g.vmid)
	return nil
}

// free removes a volume if the VM owns it. The VM is destroyed even if that fails, except on 8.4 if
// the storage was deleted.
func (d *destruction) free(t *task, g *guest, volid string) error {
	l, warn := t.lab, destroyWarner(t)
	name, err := l.parseVolume(volid)
	switch {
	case err != nil && !l.has(destroyWarnings):
		return err
	case err != nil:
		warn("failed to get path and owner of volume '%s': %s", volid, err)
	case name.vmid == g.vmid:
		if err := l.freeVolume(g.node, volid); err != nil {
			warn("Could not remove disk '%s', check manually: %s", volid, err)
		}
	}
	return nil
}

// destroyWarner returns how a VM's destruction reports a volume that stays. On 8.4 it is a plain log
// line, and the task ends OK.
func destroyWarner(t *task) logger {
	if t.lab.has(destroyWarnings) {
		return t.warnf
	}
	return t.logf
}

func (l *Lab) freeUnreferenced(g *guest, warn logger) {
	for _, v := range l.volumesOf(g.node, g.vmid) {
		if err := l.freeVolume(g.node, v.volid); err != nil {
			warn("%s", err)
		}
	}
}

// volumes returns the volumes in the guest's slots, unusedN keys, pending changes and snapshots,
// including saved memory but not CD-ROM media.
func (g *guest) volumes() []string {
	var list []string
	seen := map[string]bool{}
	for _, conf := range append([]guestConfig{g.conf, g.pending}, mapValues(g.snapshots)...) {
		for _, key := range inSlotOrder(sortedKeys(conf)) {
			if !g.isVolumeKey(key) && !guestconf.UnusedRE.MatchString(key) && key != "vmstate" {
				continue
			}
			d := guestconf.ParseDrive(conf[key])
			if _, _, ok := guestconf.VolumeParts(d.File()); !ok || d.IsPlainCDROM() || seen[d.File()] {
				continue
			}
			seen[d.File()] = true
			list = append(list, d.File())
		}
	}
	return list
}

// slotOrder is the order in which PVE goes through the volumes of a guest.
var slotOrder = words("rootfs mp ide scsi virtio sata efidisk tpmstate vmstate unused")

// inSlotOrder sorts configuration keys by slotOrder, and then by number.
func inSlotOrder(keys []string) []string {
	rank := func(key string) int {
		bus := strings.TrimRight(key, "0123456789")
		return slices.Index(slotOrder, bus)<<16 + number(key[len(bus):])
	}
	slices.SortStableFunc(keys, func(a, b string) int { return rank(a) - rank(b) })
	return keys
}

func mapValues(m map[string]guestConfig) []guestConfig {
	list := make([]guestConfig, 0, len(m))
	for _, key := range sortedKeys(m) {
		list = append(list, m[key])
	}
	return list
}
