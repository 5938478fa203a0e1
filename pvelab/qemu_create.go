package pvelab

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// creation is a POST to the list of VMs.
type creation struct {
	c             *call
	vmid          int
	pool, storage string
	start         bool
	set           guestConfig
	// archive is the backup to restore, or nil for a new VM.
	archive *volume
	unique  bool
	// overwrites is set if the backup is restored over a VM of the node.
	overwrites bool
	identity   restoredIdentity
	// leavesVolumes is set if a failed restore could not free all its volumes.
	leavesVolumes bool
}

// createControl are the parameters that control a creation and are not config options.
var createControl = []string{
	"allow-identity-mismatch", "archive", "bwlimit", "force", "ha-managed", "live-restore", "node",
	"pool", "start", "storage", "unique", "vmid",
}

func createVM(c *call) (any, error) {
	cr := &creation{
		c: c, vmid: c.params.integer("vmid"), pool: c.params.str("pool"),
		storage: c.params.str("storage"), start: c.params.boolean("start"), unique: c.params.boolean("unique"),
		identity: c.restoredIdentity(),
	}
	archive := c.params.str("archive")
	if old := c.lab.guests[cr.vmid]; old != nil && archive != "" && c.params.boolean("force") {
		cr.overwrites = old.kind == kindQemu && old.node == c.node
	}
	for _, name := range createControl {
		delete(c.params, name)
	}
	cr.set = c.settings()
	if err := cr.check(archive); err != nil {
		return nil, err
	}
	if err := cr.reserve(); err != nil {
		return nil, err
	}
	if cr.archive != nil {
		return c.lab.startPreparedTask(c, c.node, "qmrestore", strconv.Itoa(cr.vmid), cr.restore, cr.abandonRestore), nil
	}
	return c.lab.startPreparedTask(c, c.node, "qmcreate", strconv.Itoa(cr.vmid), cr.work, cr.undo), nil
}

func (cr *creation) check(archive string) error {
	c := cr.c
	if keys := cr.set["sshkeys"]; keys != "" {
		if err := checkSSHKeys(keys); err != nil {
			return err
		}
	}
	if cr.pool != "" && c.lab.pools[cr.pool] == nil {
		return deniedText(fmt.Sprintf("pool '%s' does not exist", cr.pool))
	}
	if cr.start && c.lab.has(startPrivilege) {
		if err := c.requireVM(cr.vmid, cr.pool, "VM.PowerMgmt"); err != nil {
			return err
		}
	}
	if cr.storage != "" {
		if err := c.require("/storage/"+cr.storage, "Datastore.AllocateSpace"); err != nil {
			return err
		}
	}
	if err := cr.checkVMID(); err != nil {
		return err
	}
	if archive != "" {
		if err := cr.findArchive(archive); err != nil {
			return err
		}
	}
	if err := c.checkStorageAccess(cr.vmid, cr.set, cr.storage); err != nil {
		return err
	}
	if err := c.checkOptions(cr.vmid, cr.pool, sortedKeys(cr.set)); err != nil {
		return err
	}
	if err := cr.checkDevices(); err != nil {
		return err
	}
	if err := c.checkCPUModel(cr.set["cpu"], ""); err != nil {
		return err
	}
	if err := c.checkBridges(cr.set); err != nil {
		return err
	}
	if err := c.rewriteDrives(cr.set); err != nil {
		return err
	}
	for key, value := range cr.set {
		if guestconf.IsNet(key) {
			cr.set[key] = guestconf.ParseNIC(value).WithMAC().Print()
		}
	}
	return nil
}

// checkVMID checks that the caller may create a VM with the VMID, or overwrite it.
func (cr *creation) checkVMID() error {
	c, isEarly := cr.c, cr.c.lab.has(earlyVMIDCheck)
	mayOverwrite := cr.overwrites && c.can(guestPath(cr.vmid), "VM.Backup")
	_, missing := c.lab.vmOn(c.node, cr.vmid)
	poolCounts := cr.pool != "" && (missing != nil || !isEarly)
	isAllowed := mayOverwrite || c.can(guestPath(cr.vmid), "VM.Allocate") || poolCounts && c.can("/pool/"+cr.pool, "VM.Allocate")
	if !isAllowed {
		return deniedText("")
	}
	if isEarly && !cr.overwrites {
		return c.lab.checkUnused(cr.vmid)
	}
	return nil
}

func (cr *creation) checkDevices() error {
	c := cr.c
	for _, key := range sortedKeys(cr.set) {
		value := cr.set[key]
		if strings.HasPrefix(key, "serial") {
			if value != "socket" && !c.isRootPassword() {
				return fail("only root can set '%s' config for real devices", key)
			}
			if err := c.requireVM(cr.vmid, cr.pool, "VM.Config.HWType"); err != nil {
				return err
			}
			continue
		}
		if guestconf.IsDriveSlot(key) || guestconf.IsNet(key) {
			continue
		}
		if err := c.checkDevice(cr.vmid, cr.pool, key, value); err != nil {
			return err
		}
	}
	return nil
}

// reserve claims the VMID so that no other request can use it.
func (cr *creation) reserve() error {
	l := cr.c.lab
	if cr.overwrites {
		if err := l.guests[cr.vmid].checkLock(); err != nil {
			return fail("unable to restore VM %d - %s", cr.vmid, err)
		}
		l.guests[cr.vmid].conf["lock"] = "create"
		return nil
	}
	verb := "create"
	if cr.archive != nil {
		verb = "restore"
	}
	err := l.checkUnused(cr.vmid)
	if err == nil {
		err = l.recordVMID(cr.vmid)
	}
	if err != nil {
		return fail("unable to %s VM %d - %s", verb, cr.vmid, err)
	}
	g := newGuest("qemu", cr.vmid, cr.c.node)
	l.writeConfig(g, guestConfig{"lock": "create"})
	l.guests[cr.vmid] = g
	return nil
}

// undo releases the VMID.
func (cr *creation) undo(t *task) { t.lab.locked(func() { delete(t.lab.guests, cr.vmid) }) }

// createTimeout is how long create and clone wait for a lock file.
const createTimeout = time.Second

func (cr *creation) work(t *task) error {
	err := t.withLockFor(cr.vmid, false, createTimeout, func() error {
		if err := t.sleep(allocTime + cr.c.importTime(cr.set)); err != nil {
			return err
		}
		return t.step(func() error { return cr.build(t.logf) })
	})
	if errors.Is(err, errTaskLost) {
		return err
	}
	if err != nil {
		cr.undo(t)
		return fmt.Errorf("unable to create VM %d - %w", cr.vmid, err)
	}
	t.lab.locked(func() { cr.warnOfVirtioDrivers(t) })
	cr.autostart(t)
	return nil
}

var virtioWinRE = regexp.MustCompile(`(?i)virtio-win[_-]0\.1\.(\d+)`)

// warnOfVirtioDrivers warns of the images of Windows drivers that have known issues.
func (cr *creation) warnOfVirtioDrivers(t *task) {
	if !t.lab.has(virtioWinWarning) || !strings.HasPrefix(cr.set["ostype"], "w") {
		return
	}
	for _, key := range cr.set.drives() {
		found := virtioWinRE.FindStringSubmatch(cr.set[key])
		if found == nil {
			continue
		}
		if build := number(found[1]); build >= 215 && build <= 262 || build == 285 {
			t.warnf("%s: version 0.1.%d of the VirtIO drivers for Windows is known to cause issues", key, build)
		}
	}
}

// autostart starts a created or restored VM, if the call asked for that.
func (cr *creation) autostart(t *task) {
	if cr.start {
		t.logf("Execute autostart")
		t.lab.locked(func() {
			t.lab.startTask(cr.c, cr.c.node, "qmstart", strconv.Itoa(cr.vmid), startWorker(cr.vmid, cr.c.node))
		})
	}
}

// importTime returns how long copying the import-from sources takes. It is called from a task,
// without the lab's lock held.
func (c *call) importTime(set guestConfig) (d time.Duration) {
	c.lab.locked(func() {
		for _, key := range set.drives() {
			if v, err := c.lab.volume(c.node, guestconf.ParseDrive(set[key])["import-from"]); err == nil {
				d += copyTime(v.size)
			}
		}
	})
	return d
}

func (cr *creation) build(log logger) error {
	l := cr.c.lab
	if tags := cr.set["tags"]; tags != "" && l.has(uniqueNewTags) {
		// The VM is not in a pool yet.
		if err := cr.c.checkTags(cr.vmid, "", tags); err != nil {
			return fmt.Errorf("403 %w", err)
		}
	}
	g := l.guests[cr.vmid]
	draft := newGuest("qemu", cr.vmid, g.node)
	draft.conf = maps.Clone(cr.set)
	made, err := cr.c.createDisks(draft, cr.set, cr.storage, log)
	if err != nil {
		return err
	}
	conf := guestConfig{}
	for key, value := range cr.set {
		conf.set(key, value)
	}
	for key, value := range made {
		conf.set(key, value)
	}
	l.fillNew(conf, cr.c.node)
	l.writeConfig(g, conf)
	g.roundTripTexts()
	if cr.pool != "" {
		l.addToPool(cr.pool, cr.vmid)
	}
	return nil
}

// fillNew adds the options that PVE generates for every new VM.
func (l *Lab) fillNew(conf guestConfig, node string) {
	conf.set("meta", fmt.Sprintf("creation-qemu=%s,ctime=%d", qemuVersion, l.clock.Now().Unix()))
	if conf["boot"] == "" {
		conf.set("boot", printBootOrder(conf.defaultBootOrder()))
	}
	if conf["smbios1"] == "" {
		conf["smbios1"] = "uuid=" + newUUID()
	}
	if (conf["vmgenid"] == "" || conf["vmgenid"] == "1") && l.vmArch(conf, node) != archARM { // As in create_vm.
		conf["vmgenid"] = newUUID()
	}
	if pinned := l.pinnedMachine(conf["machine"], conf["ostype"]); pinned != "" {
		conf["machine"] = pinned
	}
	if tags, ok := conf["tags"]; ok && l.has(uniqueNewTags) {
		conf.set("tags", l.uniqueTags(tags))
	}
	if password, ok := conf["cipassword"]; ok {
		conf["cipassword"] = hashedPassword(password, conf["ostype"])
	}
}
