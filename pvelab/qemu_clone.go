package pvelab

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// cloning is a POST to …/clone.
type cloning struct {
	c                     *call
	vmid, newid           int
	name, description     string
	pool, storage, format string
	target, snapname      string
	full, fullGiven       bool
	running               bool
	// source is the configuration being cloned, and conf the clone's.
	source, conf guestConfig
	// drives are cloned in this order. Those in copied are full copies.
	drives  []string
	copied  map[string]bool
	created []*volume
}

func cloneVM(c *call) (any, error) {
	g, err := c.runnable()
	if err != nil {
		return nil, err
	}
	p := c.params
	cl := &cloning{
		c: c, vmid: g.vmid, newid: p.integer("newid"), name: p.str("name"), description: p.str("description"),
		pool: p.str("pool"), storage: p.str("storage"), format: p.str("format"), target: p.str("target"),
		snapname: p.str("snapname"), full: p.boolean("full"), fullGiven: p.has("full"), running: g.run != nil,
	}
	if cl.target == c.node || cl.target == "localhost" {
		cl.target = ""
	}
	if err := cl.loadAndCheck(); err != nil {
		return nil, err
	}
	// The task has the source's VMID and does not mention the clone's.
	return c.lab.startTask(c, c.node, "qmclone", strconv.Itoa(cl.vmid), cl.work), nil
}

// loadAndCheck runs before the response and again in the task, under the source's lock.
func (cl *cloning) loadAndCheck() error {
	c, l := cl.c, cl.c.lab
	if err := cl.checkTargets(); err != nil {
		return err
	}
	g, err := l.vmOn(c.node, cl.vmid)
	if err != nil {
		return err
	}
	if err := g.checkLock(); err != nil {
		return err
	}
	if (g.run != nil) != cl.running {
		return fail("unexpected state change")
	}
	cl.source = maps.Clone(g.conf)
	if cl.snapname != "" {
		if cl.source, err = g.snapshot(cl.snapname); err != nil {
			return err
		}
	}
	if !cl.fullGiven {
		cl.full = !g.isTemplate()
	}
	if cl.storage != "" && !cl.full {
		return fail("parameter 'storage' not allowed for linked clones")
	}
	if cl.format != "" && !cl.full {
		return fail("parameter 'format' not allowed for linked clones")
	}
	shared, err := cl.checkStorages()
	if err != nil {
		return err
	}
	if err := cl.checkMappings(); err != nil {
		return err
	}
	if err := c.checkBridges(cl.source); err != nil {
		return err
	}
	if err := c.checkCPUModel(cl.source["cpu"], ""); err != nil {
		return err
	}
	if cl.target != "" && !shared {
		return fail("can't clone VM to node '%s' (VM uses local storage)", cl.target)
	}
	if l.guests[cl.newid] != nil {
		return fail("unable to create VM %d: config file already exists", cl.newid)
	}
	return cl.plan()
}

func (cl *cloning) checkTargets() error {
	l := cl.c.lab
	if cl.pool != "" && l.pools[cl.pool] == nil {
		return deniedText(fmt.Sprintf("pool '%s' does not exist", cl.pool))
	}
	if cl.target != "" && !l.isMember(cl.target) {
		return fail("no such cluster node '%s'", cl.target)
	}
	if err := cl.c.checkKeepsIdentities(cl.target); err != nil {
		return err
	}
	if cl.storage == "" {
		return nil
	}
	s, err := l.storage(cl.c.node, cl.storage)
	if err != nil {
		return err
	}
	if !s.allows("images") {
		return badParams(map[string]string{"storage": fmt.Sprintf("storage '%s' does not support vm images", cl.storage)})
	}
	if cl.target == "" {
		return nil
	}
	if _, err := l.storage(cl.target, cl.storage); err != nil {
		return err
	}
	if !s.shared {
		return fail("can't clone to non-shared storage '%s'", cl.storage)
	}
	return nil
}

// checkStorages checks Datastore.AllocateSpace on every disk's target storage, and reports whether
// all of the source's drives are on shared storage.
func (cl *cloning) checkStorages() (shared bool, err error) {
	shared = true
	for _, key := range cl.source.drives() {
		d := guestconf.ParseDrive(cl.source[key])
		id, _, ok := guestconf.VolumeParts(d.File())
		if !ok {
			continue
		}
		s, err := cl.c.lab.storageConfig(id)
		if err != nil {
			return false, err
		}
		shared = shared && s.shared
		if d.IsCDROM() {
			continue
		}
		if err := cl.c.require("/storage/"+orDefault(cl.storage, id), "Datastore.AllocateSpace"); err != nil {
			return false, err
		}
	}
	return shared, nil
}

func (cl *cloning) checkMappings() error {
	for _, key := range sortedKeys(cl.source) {
		if guestconf.IsDriveSlot(key) || guestconf.IsNet(key) {
			continue
		}
		if err := cl.c.checkDevice(cl.newid, cl.pool, key, cl.source[key]); err != nil {
			return err
		}
	}
	return nil
}

// notCloned are the options that a clone does not inherit.
var notCloned = map[string]bool{
	"lock": true, "parent": true, "snaptime": true, "vmstate": true, "runningcpu": true,
	"runningmachine": true, "running-nets-host-mtu": true, "template": true,
}

// plan prepares the clone's configuration, with new MAC addresses, and lists the drives to copy or
// link.
func (cl *cloning) plan() error {
	cl.conf, cl.drives, cl.copied = guestConfig{"lock": "clone"}, nil, map[string]bool{}
	for _, key := range sortedKeys(cl.source) {
		value := cl.source[key]
		switch {
		case notCloned[key] || strings.HasPrefix(key, "unused"):
		case guestconf.IsNet(key):
			n := guestconf.ParseNIC(value)
			n["macaddr"] = guestconf.RandomMAC()
			cl.conf[key] = n.Print()
		case guestconf.IsDriveSlot(key) && !guestconf.ParseDrive(value).IsPlainCDROM():
			if err := cl.planDrive(key, guestconf.ParseDrive(value)); err != nil {
				return err
			}
		default:
			cl.conf[key] = value
		}
	}
	return nil
}

func (cl *cloning) planDrive(key string, d guestconf.Drive) error {
	if cl.full && cl.running && cl.snapname == "" && key == "tpmstate0" {
		return fail("cannot clone TPM state while VM is running")
	}
	cl.copied[key] = cl.full || d.IsCloudInit() || key == "tpmstate0"
	feature, kind := "clone", "Linked"
	if cl.copied[key] {
		feature, kind = "copy", "Full"
	}
	if !cl.c.lab.volumeHas(feature, d.File(), cl.snapname) {
		of := ""
		if cl.snapname != "" {
			of = " a snapshot of"
		}
		return fail("%s clone feature is not supported for%s '%s' (%s)", kind, of, d.File(), key)
	}
	cl.drives = append(cl.drives, key)
	return nil
}

func (cl *cloning) work(t *task) error {
	return t.withLockFor(cl.vmid, !cl.running, createTimeout, func() error {
		return t.withLockFor(cl.newid, false, createTimeout, func() error { return cl.clone(t) })
	})
}

func (cl *cloning) clone(t *task) error {
	if err := t.step(cl.loadAndCheck); err != nil {
		return err
	}
	if t.lab.has(copiesLogged) {
		t.logf("creating a clone of VM %d with ID %d", cl.vmid, cl.newid)
	}
	if err := t.step(func() error { return t.lab.recordVMID(cl.newid) }); err != nil {
		return err
	}
	t.lab.locked(cl.writeStub)
	if err := cl.copyDrives(t); err != nil {
		if errors.Is(err, errTaskLost) {
			return err
		}
		cl.undo(t)
		return fmt.Errorf("clone failed: %w", interrupted(err))
	}
	t.lab.locked(cl.finish)
	return nil
}

// interrupted rewords the error of a stopped worker as PVE's storage tools report it.
func interrupted(err error) error {
	if errors.Is(err, errInterrupted) {
		return errors.New(strings.ReplaceAll(err.Error(), errInterrupted.Error(), "interrupted by signal"))
	}
	return err
}

// writeStub creates the clone's configuration file, which at first contains only the lock and
// either the identity or a comment that reads as a description.
func (cl *cloning) writeStub() {
	uuid := newUUID()
	smbios := guestconf.ParseProps(cl.conf["smbios1"], "")
	smbios["uuid"] = uuid
	cl.conf["smbios1"] = smbios.Print("")
	if cl.conf["vmgenid"] != "" {
		cl.conf["vmgenid"] = newUUID()
	}
	name := orDefault(cl.source["name"], strconv.Itoa(cl.vmid))
	cl.conf.set("name", orDefault(cl.name, "Copy-of-VM-"+name))
	if cl.description != "" {
		cl.conf.set("description", cl.description)
	}
	g := newGuest("qemu", cl.newid, cl.c.node)
	cl.c.lab.writeConfig(g, guestConfig{"lock": "clone"})
	if g.conf.uid() == "" {
		g.conf["description"] = " qmclone temporary file"
	}
	cl.c.lab.guests[cl.newid] = g
	cl.c.lab.copyFirewall(cl.vmid, cl.newid)
}

// copyDrives copies the drives in order and writes the configuration after each. After the first,
// the clone shows its name and description but is still locked.
func (cl *cloning) copyDrives(t *task) error {
	for i, key := range cl.drives {
		if err := cl.copyDrive(t, key, guestconf.ParseDrive(cl.source[key])); err != nil {
			return err
		}
		if i < len(cl.drives)-1 {
			t.lab.locked(cl.write)
		}
	}
	return nil
}

func (cl *cloning) write() {
	conf := guestConfig{}
	for key, value := range cl.conf {
		conf.set(key, value)
	}
	cl.c.lab.writeConfig(cl.c.lab.guests[cl.newid], conf)
}

func (cl *cloning) copyDrive(t *task, key string, d guestconf.Drive) error {
	kind := "linked"
	if cl.copied[key] {
		kind = "full"
	}
	t.logf("create %s clone of drive %s (%s)", kind, key, d.File())
	own, _, _ := guestconf.VolumeParts(d.File())
	end, err := t.lab.faults.startCopy(orDefault(cl.storage, own))
	if err != nil {
		return err
	}
	defer end()
	v, err := cl.newVolume(t, key, d)
	if err != nil {
		return err
	}
	if cl.copied[key] && !d.IsCloudInit() {
		if err := transfer(t, v.size); err != nil {
			return fmt.Errorf("copy failed: %w", err)
		}
	}
	delete(d, "format")
	d["file"] = v.volid
	d.SetSize(v.size)
	cl.conf[key] = d.Print()
	return nil
}

// newVolume allocates the volume for the clone's drive and waits for the simulated allocation.
func (cl *cloning) newVolume(t *task, key string, d guestconf.Drive) (v *volume, err error) {
	err = t.step(func() error {
		if cl.copied[key] {
			v, err = t.lab.copyTarget(cl.c.node, cl.newid, d, cl.storage, cl.format, key)
		} else {
			v, err = t.lab.cloneVolume(cl.c.node, d.File(), cl.newid)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	cl.created = append(cl.created, v)
	if err := t.sleep(allocTime); err != nil {
		return nil, fmt.Errorf("unable to create image: %w", err)
	}
	if cl.copied[key] && t.lab.has(copiesLogged) {
		t.logf("allocated target volume '%s'", v.volid)
	}
	return v, nil
}

// copyTarget allocates the volume that a drive is copied to.
func (l *Lab) copyTarget(node string, vmid int, d guestconf.Drive, storageID, format, key string) (*volume, error) {
	src, err := l.volume(node, d.File())
	if err != nil {
		return nil, err
	}
	own, _, _ := guestconf.VolumeParts(d.File())
	s, err := l.storage(node, orDefault(storageID, own))
	if err != nil {
		return nil, err
	}
	format = l.slotFormat(key, s.resolveFormat(orDefault(format, src.format)))
	name, size := "", src.size
	switch {
	case d.IsCloudInit():
		name, size = s.fileName(fmt.Sprintf("vm-%d-cloudinit", vmid), format), cloudInitDiskSize
	case key == "efidisk0":
		size = efiVarsSize
	case key == "tpmstate0":
		size = tpmStateSize
	}
	v, err := s.alloc(node, vmid, format, name, size)
	if err == nil {
		err = v.receive(node, src, src.isActiveOn(node) && d["cache"] != "unsafe")
	}
	if err != nil {
		return nil, err
	}
	v.contentID = src.contentID
	if v.vmid == src.vmid { // A moved disk.
		v.system, v.contents = src.system, src.contents
	}
	return v, nil
}

// transfer simulates the time to copy a volume and logs the progress.
func transfer(t *task, size int64) error {
	step := copyTime(size) / transferSteps
	for i := range transferSteps {
		t.logf("%s", transferLine(size, float64(i)/transferSteps))
		if err := t.sleep(max(step, time.Millisecond)); err != nil {
			return err
		}
	}
	t.logf("%s", transferLine(size, 1))
	t.logf("%s", transferLine(size, 1))
	return nil
}

func (cl *cloning) undo(t *task) {
	for _, v := range cl.created {
		t.do(func() { t.lab.freeOrLog(cl.c.node, v.volid) })
	}
	t.lab.locked(func() {
		delete(t.lab.guests, cl.newid)
		t.lab.removeFirewall(cl.newid)
	})
}

// finish unlocks the clone, moves it to its node and adds it to its pool.
func (cl *cloning) finish() {
	l := cl.c.lab
	delete(cl.conf, "lock")
	cl.write()
	g := l.guests[cl.newid]
	if cl.target != "" {
		g.node = cl.target
	}
	if cl.pool != "" {
		l.addToPool(cl.pool, cl.newid)
	}
}
