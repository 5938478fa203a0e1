package pvelab

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// errStaysPending marks a change that stays pending until the VM's next start.
var errStaysPending = errors.New("waits for the next start")

// fastPlugged options take effect immediately on a running VM, as do cloud-init options.
var fastPlugged = map[string]bool{
	"description": true, "hookscript": true, "lock": true, "migrate_downtime": true,
	"migrate_speed": true, "name": true, "onboot": true, "protection": true, "shares": true,
	"startup": true, "tags": true, "vmstatestorage": true,
}

func isFastPlugged(key string) bool {
	return fastPlugged[key] || isCloudInitOption[key] || ipconfigRE.MatchString(key)
}

// hotplugFeatures returns the features that the running VM's hotplug option enables.
func (o guestConfig) hotplugFeatures() map[string]bool {
	value := orDefault(o["hotplug"], "1")
	if value == "1" {
		value = "network,disk,usb"
	}
	features := map[string]bool{}
	for _, f := range splitList(value) {
		features[f] = true
	}
	return features
}

// hotplugPass is one pass over the pending changes of a running VM.
type hotplugPass struct {
	c        *call
	g        *guest
	features map[string]bool
}

// hotplugFeatureOf maps an option to the hotplug feature that is all it needs to be set or removed.
var hotplugFeatureOf = map[string]string{"tablet": "usb", "vcpus": "cpu", "memory": "memory"}

// RefuseUnplug makes a guest keep the devices, vCPUs and memory modules that it is asked to give up.
// Passing false clears the fault. The guest need not exist yet.
func (f *Faults) RefuseUnplug(vmid int, refuses bool) {
	f.lab.locked(func() { f.lab.refusesUnplug[vmid] = refuses })
}

// guestReleases reports whether the guest OS gives up a device when it is asked to.
func (p *hotplugPass) guestReleases() bool {
	return p.c.lab.isUp(p.g) && !p.c.lab.refusesUnplug[p.g.vmid]
}

// plugVCPUs changes the number of plugged vCPUs.
func (p *hotplugPass) plugVCPUs(want int64) error {
	switch has := p.g.conf.vcpus(); {
	case want > p.g.conf.maxVCPUs():
		return fail("you can't add more vcpus than maxcpus")
	case want < has && !p.guestReleases():
		return fail("400 Parameter verification failed.\nvcpus: error unplugging cpu%d", has)
	}
	return nil
}

// hotplug applies those of the modified options that a running VM supports. Failures are reported
// per option in failed, and those changes stay pending.
func (c *call) hotplug(g *guest, modified map[string]bool, failed map[string]string) {
	for _, key := range sortedKeys(g.pending) {
		if isFastPlugged(key) {
			g.takePending(key)
		}
	}
	p := &hotplugPass{c: c, g: g, features: g.conf.hotplugFeatures()}
	untouched := func(key string) bool { return !modified[key] }
	for _, key := range slices.DeleteFunc(sortedKeys(g.pendingDelete), untouched) {
		if err := p.remove(key, g.pendingDelete[key]); err != nil {
			noteProblem(failed, key, err)
			continue
		}
		g.recordImage(key, nil)
		delete(g.conf, key)
		delete(g.pendingDelete, key)
	}
	plugged := false
	for _, key := range slices.DeleteFunc(sortedKeys(g.pending), untouched) {
		if err := p.change(key, g.pending[key]); err != nil {
			noteProblem(failed, key, err)
			continue
		}
		plugged = plugged || guestconf.IsDriveSlot(key) && guestconf.ParseDrive(g.pending[key]).IsCloudInit()
		g.takePending(key)
	}
	if plugged || p.features["cloudinit"] && g.imageIsStale() {
		if err := c.lab.regenerateImage(g); err != nil {
			noteProblem(failed, "cloudinit", err)
		}
	}
}

func noteProblem(failed map[string]string, key string, err error) {
	if !errors.Is(err, errStaysPending) {
		failed[key] = "hotplug problem - " + err.Error() + "\n"
	}
}

// takePending makes a pending value the current one.
func (g *guest) takePending(key string) {
	value := g.pending[key]
	delete(g.pending, key)
	g.recordImage(key, &value)
	g.conf.set(key, value)
}

func (p *hotplugPass) remove(key string, force bool) error {
	switch {
	case isFastPlugged(key), key == "cpuunits", key == "cpulimit":
		return nil
	case key == "hotplug":
		return pendingIf(strings.Contains(p.g.conf["hotplug"], "cpu") || strings.Contains(p.g.conf["hotplug"], "memory"))
	case key == "memory" && p.features["memory"]:
		_, err := p.resizeMemory("")
		return err
	case hotplugFeatureOf[key] != "":
		return pendingIf(!p.features[hotplugFeatureOf[key]])
	case strings.HasPrefix(key, "usb"):
		return p.usb()
	case key == "balloon":
		return pendingIf(p.g.conf["balloon"] == "0")
	case guestconf.IsNet(key):
		if !p.features["network"] {
			return errStaysPending
		}
		return p.unplug(key)
	case guestconf.IsDriveSlot(key):
		return p.removeDrive(key, force)
	}
	return errStaysPending
}

func (p *hotplugPass) removeDrive(key string, force bool) error {
	if !p.features["disk"] || !pluggableSlot(key) {
		return errStaysPending
	}
	if err := p.unplug(key); err != nil {
		return err
	}
	return p.c.lab.detach(p.c, p.g, key, force)
}

func pendingIf(waits bool) error {
	if waits {
		return errStaysPending
	}
	return nil
}

// pluggableSlot reports whether a slot's bus supports hotplug.
func pluggableSlot(key string) bool {
	return strings.HasPrefix(key, "scsi") || strings.HasPrefix(key, "virtio")
}

func (p *hotplugPass) usb() error {
	ostype := p.g.conf["ostype"]
	modern := ostype == "l26" || slices.Contains([]string{"win8", "win10", "win11"}, ostype)
	return pendingIf(!p.features["usb"] || !modern)
}

// isOnRootBus reports whether a device is on pcie.0 of an ARM VM, on which QEMU neither adds nor removes one.
func (p *hotplugPass) isOnRootBus(key string) bool {
	bus := strings.TrimRight(key, "0123456789")
	return p.c.lab.vmArch(p.g.conf, p.g.node) == archARM && (bus == "net" || bus == "virtio") && parseCount(key[len(bus):]) < 6
}

// plug adds a device. PVE ignores QEMU's response, and only notices that the device is missing.
func (p *hotplugPass) plug(key string) error {
	if p.isOnRootBus(key) {
		return fail("error on hotplug device '%s'", key)
	}
	return nil
}

// unplug removes a device. The guest OS must be running, because PCI devices are removed only when
// it releases them.
func (p *hotplugPass) unplug(key string) error {
	if slices.Contains(p.g.bootDisks(), key) && guestconf.IsDriveSlot(key) {
		return fail("can't unplug bootdisk '%s'", key)
	}
	if p.guestReleases() && !p.isOnRootBus(key) {
		if guestconf.IsNet(key) {
			p.c.lab.disconnect(p.g, key)
		}
		return nil
	}
	if p.c.lab.has(unplugsEarly) {
		if strings.HasPrefix(key, "scsi") {
			return nil
		}
		return fail("error on hot-unplugging device '%s' - still busy in guest?", key)
	}
	switch index, isSCSI := strings.CutPrefix(key, "scsi"); {
	case isSCSI && p.g.conf["scsihw"] == "virtio-scsi-pci": // The controller stays.
		return nil
	case isSCSI && p.g.conf["scsihw"] == "virtio-scsi-single":
		key = "virtioscsi" + index
	}
	return fail("error on hot-unplugging device '%s'", key)
}

func (p *hotplugPass) change(key, value string) error {
	old := p.g.conf[key]
	switch {
	case key == "cpuunits" || key == "cpulimit":
		return nil
	case key == "hotplug":
		both := value + old
		return pendingIf(strings.Contains(both, "cpu") || strings.Contains(both, "memory"))
	case key == "memory" && p.features["memory"]:
		plugged, err := p.resizeMemory(value)
		if err == nil {
			p.g.pending[key] = plugged
		}
		return err
	case key == "vcpus" && p.features["cpu"]:
		return p.plugVCPUs(parseCount(value))
	case hotplugFeatureOf[key] != "":
		return pendingIf(!p.features[hotplugFeatureOf[key]])
	case strings.HasPrefix(key, "usb"):
		return p.usb()
	case key == "balloon":
		return pendingIf((old == "0") != (value == "0"))
	case guestconf.IsNet(key):
		return p.changeNet(key, guestconf.ParseNIC(value))
	case guestconf.IsDriveSlot(key):
		return p.changeDrive(key, guestconf.ParseDrive(value))
	case key == "agent":
		return pendingIf(!p.c.lab.hasSameAgentDevice(old, value))
	}
	return errStaysPending
}

// hasSameAgentDevice reports whether two agent options differ only in keys that do not affect the device.
func (l *Lab) hasSameAgentDevice(old, value string) bool {
	if old == "" || old == "0" { // Perl treats both as not set.
		return false
	}
	a, b := guestconf.ParseProps(old, "enabled"), guestconf.ParseProps(value, "enabled")
	for _, p := range []guestconf.Props{a, b} {
		p.NormalizeBooleans(map[string]bool{"enabled": true})
		delete(p, "fstrim_cloned_disks")
		delete(p, "sync-time-on-resume")
		if l.has(freezeHotplug) {
			maps.DeleteFunc(p, func(key, _ string) bool { return strings.Contains(key, "freeze") }) // It has two aliases.
		}
	}
	return maps.Equal(a, b)
}

func (p *hotplugPass) changeNet(key string, n guestconf.NIC) error {
	if value, ok := p.g.conf[key]; ok {
		old := guestconf.ParseNIC(value)
		if sameProps(old, n, "model", "macaddr", "queues", "mtu") && (old["bridge"] != "") == (n["bridge"] != "") {
			return p.moveNet(key, old, n)
		}
		if !p.features["network"] {
			return errStaysPending
		}
		if err := p.unplug(key); err != nil {
			return err
		}
	}
	if !p.features["network"] {
		return errStaysPending
	}
	if err := p.plug(key); err != nil {
		return err
	}
	if p.c.lab.connect(p.g, key, n) != nil {
		return fail("VM %d qmp command 'netdev_add' failed - network script "+
			"/usr/libexec/qemu-server/pve-bridge-hotplug failed with status 512", p.g.vmid)
	}
	err := p.c.lab.checkGuestMTU(p.g, key, n)
	if err != nil {
		p.g.loseNIC(key)
	}
	return err
}

// moveNet changes the NIC settings that are outside the guest: bridge, VLAN, firewall, rate and
// link.
func (p *hotplugPass) moveNet(key string, old, n guestconf.NIC) error {
	if !sameProps(old, n, "bridge", "tag", "trunks", "firewall", "link_down") {
		p.c.lab.disconnect(p.g, key)
	}
	if sameProps(old, n, "bridge", "tag", "trunks", "firewall") {
		return nil
	}
	return p.c.lab.connect(p.g, key, n)
}

func sameProps[P ~map[string]string](a, b P, keys ...string) bool {
	return !slices.ContainsFunc(keys, func(key string) bool { return a[key] != b[key] })
}

func (p *hotplugPass) changeDrive(key string, d guestconf.Drive) error {
	if key == "efidisk0" || key == "tpmstate0" {
		return errStaysPending
	}
	value, ok := p.g.conf[key]
	if !ok {
		return cmp.Or(pendingIf(!p.features["disk"] || !pluggableSlot(key)), p.plug(key))
	}
	old := guestconf.ParseDrive(value)
	if old.IsCDROM() != d.IsCDROM() {
		return fail("unable to change media type")
	}
	if old.IsCDROM() {
		if p.c.lab.mediaHeld[p.g.vmid] {
			return fail("VM %d qmp command 'eject' failed - got timeout", p.g.vmid)
		}
		p.c.lab.ejectSeed(p.g, key)
		if old.IsCloudInit() && d.File() == "none" {
			return p.c.lab.registerUnused(p.g, old)
		}
		return nil
	}
	if old.File() == d.File() {
		return pendingIf(!sameProps(old, d, "aio", "discard", "iothread", "queues", "product", "cache", "ssd", "vendor", "ro"))
	}
	if !p.features["disk"] {
		return errStaysPending
	}
	if err := p.unplug(key); err != nil {
		return err
	}
	if err := p.c.lab.registerUnused(p.g, old); err != nil {
		return err
	}
	return pendingIf(!pluggableSlot(key))
}

// applyPending applies all pending changes to a stopped VM.
func (l *Lab) applyPending(c *call, g *guest, failed map[string]string, log logger) {
	delete(g.pending, "meta")
	note := func(key string, err error) {
		text := fmt.Sprintf("unable to apply pending change %s : %s\n", key, err)
		failed[key] = text
		log("%s", strings.TrimSpace(text))
	}
	for _, key := range sortedKeys(g.pendingDelete) {
		if _, ok := g.conf[key]; ok && guestconf.IsDriveSlot(key) {
			if err := l.detach(c, g, key, g.pendingDelete[key]); err != nil {
				note(key, err)
				continue
			}
		}
		delete(g.conf, key)
		delete(g.pendingDelete, key)
	}
	g.cleanupPending()
	l.enrollPending(g, log)
	for _, key := range sortedKeys(g.pending) {
		if value, ok := g.conf[key]; ok && guestconf.IsDriveSlot(key) {
			if err := l.registerUnused(g, guestconf.ParseDrive(value)); err != nil {
				note(key, err)
				continue
			}
		}
		value := g.pending[key]
		delete(g.pending, key)
		g.conf.set(key, value)
		if d := guestconf.ParseDrive(value); c != nil && guestconf.IsDriveSlot(key) && d.IsCloudInit() && d.Consistent(key) {
			log("generating cloud-init ISO")
		}
	}
	g.dropUsed()
}

// detach removes a drive from its slot. Its volume is destroyed with force, and kept as unusedN
// otherwise.
func (l *Lab) detach(c *call, g *guest, key string, force bool) error {
	if !guestconf.ParseDrive(g.conf[key]).Consistent(key) {
		return nil // PVE cannot parse a cloud-init drive in a virtio slot, and leaves its volume behind.
	}
	d := guestconf.ParseDrive(g.conf[key])
	if !force {
		return l.registerUnused(g, d)
	}
	if c != nil {
		if err := c.requireVM(g.vmid, "", "VM.Config.Disk"); err != nil {
			return err
		}
	}
	return l.deallocate(c, g, key, d, force)
}

// registerUnused keeps the volume of a detached drive as unusedN. A cloud-init drive is removed
// instead.
func (l *Lab) registerUnused(g *guest, d guestconf.Drive) error {
	if d.IsCloudInit() {
		g.imageValues, g.imageAdded = guestConfig{}, map[string]bool{}
		l.freeOrLog(g.node, d.File())
		return nil
	}
	if d.IsCDROM() || !l.owns(g, d.File()) {
		return nil
	}
	_, err := g.conf.addUnused(d.File())
	return err
}

func (l *Lab) owns(g *guest, volid string) bool {
	v, err := l.parseVolume(volid)
	return err == nil && v.vmid == g.vmid
}

// deallocate removes the volume of a drive if the guest owns it.
func (l *Lab) deallocate(c *call, g *guest, key string, d guestconf.Drive, force bool) error {
	if !force || d.IsPlainCDROM() || !l.owns(g, d.File()) {
		return nil
	}
	storage, _, _ := guestconf.VolumeParts(d.File())
	if c != nil {
		if err := c.require("/storage/"+storage, "Datastore.AllocateSpace"); err != nil {
			return err
		}
	}
	if g.usesVolume(key, d.File()) {
		return fail("unable to delete '%s' - volume is still in use (snapshot?)", d.File())
	}
	return l.freeVolume(g.node, d.File())
}

// usesVolume reports whether a slot other than skip, or a snapshot, has a volume as a disk. CD-ROM and
// cloud-init drives do not count.
func (g *guest) usesVolume(skip, volid string) bool {
	for _, conf := range append([]guestConfig{g.conf}, mapValues(g.snapshots)...) {
		for _, key := range conf.drives() {
			if d := guestconf.ParseDrive(conf[key]); key != skip && !d.IsCDROM() && d.File() == volid {
				return true
			}
		}
		skip = "" // It applies to the current configuration only.
	}
	return false
}
