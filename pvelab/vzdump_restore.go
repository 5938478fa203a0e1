package pvelab

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// findArchive looks up the backup that a VM is restored from. The call must not set drives, which
// come from the backup.
func (cr *creation) findArchive(volid string) (err error) {
	for _, key := range cr.set.drives() {
		return badParams(map[string]string{key: "option conflicts with option 'archive'"})
	}
	if err := cr.c.useVolume(cr.vmid, volid, "backup"); err != nil {
		return err
	}
	cr.archive, err = cr.c.lab.volume(cr.c.node, volid)
	return err
}

// restore is the worker that restores a VM. During extraction, the VM's configuration contains only
// its memory: no lock, name or description. After a failure, the VM remains in that state. With
// lockedRemainders, it has a lock, and remains only if it existed before or a volume remains.
func (cr *creation) restore(t *task) error {
	err := t.withLockFor(cr.vmid, false, createTimeout, func() error {
		err := cr.unpack(t)
		if err == nil || errors.Is(err, errTaskLost) {
			return err
		}
		cr.abandonRestore(t)
		return interrupted(err)
	})
	if err == nil {
		cr.autostart(t)
	}
	return err
}

// abandonRestore is the worker's cleanup after any error. Only a worker that is killed leaves its lock.
func (cr *creation) abandonRestore(t *task) {
	if t.lab.has(lockedRemainders) && !cr.overwrites {
		cr.removeFailed(t)
		return
	}
	t.logf("error before or during data restore, some or all disks were not completely restored. VM %d state is NOT cleaned up.", cr.vmid)
	t.lab.locked(func() { delete(cr.c.lab.guests[cr.vmid].conf, "lock") })
}

// removeFailed removes the VM of a failed restore, unless a volume remains.
func (cr *creation) removeFailed(t *task) {
	if cr.leavesVolumes {
		t.warnf("keeping VM %d locked, the cleanup left behind volumes of the restore", cr.vmid)
		return
	}
	cr.undo(t)
}

func (cr *creation) unpack(t *task) error {
	held := cr.archive.saved
	if held == nil || held.kind != kindQemu {
		return fail("unable to restore VM %d - the archive holds no VM", cr.vmid)
	}
	merged := maps.Clone(held.conf)
	maps.Copy(merged, cr.set)
	if err := t.step(func() error { return cr.checkRestore(merged) }); err != nil {
		return err
	}
	if err := t.step(func() error { return cr.identity.prepare(t.lab.guests[cr.vmid], held.conf) }); err != nil {
		return err
	}
	if cr.archive.storage.kind == kindPBS {
		t.logf("restore proxmox backup image: /usr/bin/pbs-restore %s", cr.archive.file)
	} else {
		t.logf("restore vma archive: vma extract -v -r /var/tmp/vzdumptmp.fifo %s /var/tmp/vzdumptmp", cr.archive.path())
	}
	made := map[string]*volume{}
	err := t.step(func() error {
		cr.discardOld(t, held)
		return cr.allocate(t, held, made)
	})
	for _, v := range made {
		if err == nil {
			err = t.sleep(copyTime(v.size))
		}
	}
	if errors.Is(err, errTaskLost) {
		return err
	}
	if err != nil {
		t.do(func() {
			for _, key := range sortedKeys(made) {
				volid := made[key].volid
				if err := t.lab.freeVolume(cr.c.node, volid); err != nil {
					t.logf("unable to cleanup '%s' - %s", volid, err)
					cr.leavesVolumes = true
					continue
				}
				t.logf("temporary volume '%s' successfully removed", volid)
			}
		})
		return err
	}
	return t.step(func() error {
		cr.writeRestored(held, made)
		cr.rescan(t)
		t.lab.adoptPendingUID(t.lab.guests[cr.vmid], cr.unique)
		return nil
	})
}

// checkRestore rejects a restore over a protected or running VM, and of a configuration with bridges or
// devices that the caller may not use.
func (cr *creation) checkRestore(conf guestConfig) error {
	g := cr.c.lab.guests[cr.vmid]
	if err := g.checkProtection("unable to restore VM " + strconv.Itoa(cr.vmid) + " -"); err != nil {
		return err
	}
	if g.run != nil {
		return fail("unable to restore VM %d - vm is running", cr.vmid)
	}
	if err := cr.c.checkBridges(conf); err != nil || cr.c.isRootPassword() {
		return err
	}
	for _, key := range sortedKeys(conf) {
		if err := cr.c.checkRestoredDevice(key, conf[key]); err != nil {
			return err
		}
	}
	return nil
}

// checkRestoredDevice checks the access to a device of the host. Unlike a change of the device, a
// restore needs no privilege on the VM for it.
func (c *call) checkRestoredDevice(key, value string) error {
	device := guestconf.ParseProps(value, "host")
	switch bus := strings.TrimRight(key, "0123456789"); {
	case bus == "usb" && device["host"] == "":
		return c.require("/mapping/usb/"+device["mapping"], "Mapping.Use")
	case bus == "usb" && !strings.EqualFold(device["host"], "spice"):
		return fail("only root can set '%s' config for real devices", key)
	case bus == "hostpci" && device["host"] == "":
		return c.require("/mapping/pci/"+device["mapping"], "Mapping.Use")
	case bus == "hostpci":
		return fail("only root can set '%s' config for non-mapped devices", key)
	case bus == "rng" && guestconf.ParseProps(value, "source")["source"] == "/dev/hwrng":
		return c.require("/mapping/hwrng", "Mapping.Use")
	case bus == "virtiofs":
		return c.require("/mapping/dir/"+guestconf.ParseProps(value, "dirid")["dirid"], "Mapping.Use")
	}
	return nil
}

// discardOld empties the configuration of the VM. It deletes the saved memory of its snapshots, and its
// own volumes in the slots that the backup restores.
func (cr *creation) discardOld(t *task, held *backupContent) {
	g := t.lab.guests[cr.vmid]
	var discarded []string
	for _, key := range g.conf.drives() {
		if _, restored := held.volumes[key]; restored || guestconf.ParseDrive(held.conf[key]).IsCloudInit() {
			discarded = append(discarded, guestconf.ParseDrive(g.conf[key]).File())
		}
	}
	for _, name := range sortedKeys(g.snapshots) {
		discarded = append(discarded, g.snapshots[name]["vmstate"])
		for _, v := range t.lab.snapshotVolumes(g, g.conf) {
			if v.vmid == g.vmid {
				v.deleteSnapshot(name)
			}
		}
	}
	for _, volid := range discarded {
		if name, err := t.lab.parseVolume(volid); err != nil || name.vmid != g.vmid {
			continue
		}
		if err := t.lab.freeVolume(g.node, volid); err != nil {
			t.logf("%s", err)
		}
	}
	t.lab.writeConfig(g, guestConfig{"memory": "128"})
	if t.lab.has(lockedRemainders) {
		g.conf["lock"] = "create"
	}
	maps.DeleteFunc(g.pending, func(key, _ string) bool { return key != "meta" })
	clear(g.snapshots)
}

// rescan adds every disk with the VMID that the restored VM does not refer to as an unused one, also
// those of an earlier guest. Saved memory is left out. A container's restore has no such step.
func (cr *creation) rescan(t *task) {
	g := t.lab.guests[cr.vmid]
	t.logf("rescan volumes...")
	referenced := g.volumes()
	for _, v := range t.lab.volumesOf(g.node, g.vmid) {
		isMemory := strings.Contains(v.volid, "vm-"+strconv.Itoa(g.vmid)+"-state-")
		if isMemory || v.size == 0 || !v.storage.allows("images") || slices.Contains(referenced, v.volid) {
			continue
		}
		if key, err := g.conf.addUnused(v.volid); err == nil {
			t.logf("VM %d add unreferenced volume '%s' as '%s' to config", g.vmid, v.volid, key)
		}
	}
}

// allocate creates the volumes for the backup's drives, including a cloud-init drive.
func (cr *creation) allocate(t *task, held *backupContent, made map[string]*volume) error {
	for _, key := range held.conf.drives() {
		d := guestconf.ParseDrive(held.conf[key])
		data, included := held.volumes[key]
		name := ""
		if d.IsCloudInit() {
			own, _, _ := guestconf.VolumeParts(d.File())
			data, included = savedVolume{storage: own, format: "qcow2", size: cloudInitDiskSize}, true
		}
		if !included {
			continue
		}
		s, err := t.lab.storage(cr.c.node, orDefault(cr.storage, data.storage))
		if err != nil {
			return err
		}
		if !s.allows("images") {
			return fail("Content type 'images' is not available on storage '%s'", s.id)
		}
		if err := cr.c.require("/storage/"+s.id, "Datastore.AllocateSpace"); err != nil {
			return err
		}
		format := s.resolveFormat(data.format)
		if d.IsCloudInit() {
			if name = "vm-" + strconv.Itoa(cr.vmid) + "-cloudinit"; s.path != "" {
				name += "." + format
			}
		}
		v, err := s.alloc(cr.c.node, cr.vmid, format, name, data.size)
		if err != nil {
			return err
		}
		v.contentID, made[key] = data.contentID, v
		if err := v.restore(cr.c.node, data, cr.archive.storage.kind == kindPBS); err != nil {
			return err
		}
		if !d.IsCloudInit() {
			v.contents = data.contents
		}
		t.logf("new volume ID is '%s'", v.volid)
	}
	return nil
}

// writeRestored writes the backup's configuration, overridden by the call's parameters. A disk that
// has backup=0 becomes a comment, which is read back as part of the description. Any other drive
// without data keeps the original's volume.
func (cr *creation) writeRestored(held *backupContent, made map[string]*volume) {
	conf := guestConfig{}
	var left strings.Builder
	for _, key := range sortedKeys(held.conf) {
		value := held.conf[key]
		switch {
		case guestconf.IsDriveSlot(key) && strings.ContainsAny(value, " \t"):
			// PVE does not recognize the line as a drive, so it keeps the original's volume.
		case made[key] != nil:
			d := guestconf.ParseDrive(value)
			d["file"] = made[key].volid
			value = d.Print()
		case guestconf.IsDriveSlot(key) && guestconf.ParseDrive(value)["backup"] == "0":
			left.WriteString("\n" + key + ": " + value)
			continue
		case guestconf.IsNet(key) && cr.unique:
			n := guestconf.ParseNIC(value)
			n["macaddr"] = guestconf.RandomMAC()
			value = n.Print()
		case key == "smbios1" && cr.unique:
			p := guestconf.ParseProps(value, "")
			p["uuid"] = newUUID()
			value = p.Print("")
		case key == "vmgenid" && value != "0":
			value = newUUID()
		}
		conf.set(key, value)
	}
	conf.set("description", strings.TrimPrefix(conf["description"]+left.String(), "\n"))
	for key, value := range cr.set {
		conf.set(key, value)
	}
	l := cr.c.lab
	l.writeConfig(l.guests[cr.vmid], conf)
	l.restoreFirewall(held, cr.vmid)
	if cr.pool != "" {
		l.addToPool(cr.pool, cr.vmid)
	}
}

func (l *Lab) restoreFirewall(held *backupContent, vmid int) {
	if held.firewall != nil {
		l.firewalls[guestFirewallFile(vmid)] = held.firewall.clone()
	}
}
