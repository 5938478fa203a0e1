package pvelab

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
	"terraform-provider-proxmox/pvelab/internal/mkfs"
)

// ctCreation is a POST to the list of containers.
type ctCreation struct {
	c                       *call
	vmid                    int
	pool, storage, template string
	sshKeys                 string
	start                   bool
	unprivileged            bool
	// isRestore creates the container from a backup, and unique gives it new addresses.
	// privilegeGiven means that the request, not the backup, decides whether it is unprivileged.
	isRestore, unique, privilegeGiven bool
	// set are the options without volumes, mounts the volumes.
	set, mounts guestConfig
	created     []*volume
	// overwritten is the container that a restore is yet to replace, or nil.
	overwritten *guest
	identity    restoredIdentity
}

func createCT(c *call) (any, error) {
	cr := &ctCreation{
		c: c, vmid: c.params.integer("vmid"), pool: c.params.str("pool"), template: c.params.str("ostemplate"),
		storage: orDefault(c.params.str("storage"), "local"), start: c.params.boolean("start"),
		unprivileged: !c.params.has("unprivileged") || c.params.boolean("unprivileged"),
		isRestore:    c.params.boolean("restore"), unique: c.params.boolean("unique"), privilegeGiven: c.params.has("unprivileged"),
		identity: c.restoredIdentity(), sshKeys: c.params.str("ssh-public-keys"),
	}
	force := c.params.boolean("force")
	for _, name := range ctCreateControl {
		delete(c.params, name)
	}
	cr.split(c.settings())
	if err := cr.check(cr.isRestore && force && c.lab.isCT(cr.vmid)); err != nil {
		return nil, err
	}
	if err := c.lab.recordVMID(cr.vmid); err != nil {
		return nil, fail("unable to %s CT %d - %s", cr.verb(), cr.vmid, err)
	}
	g := newGuest(kindLXC, cr.vmid, c.node)
	if old := c.lab.guests[cr.vmid]; old != nil {
		g.conf = old.conf // For its identity.
	}
	c.lab.writeConfig(g, guestConfig{"lock": "create"})
	cr.overwritten, c.lab.guests[cr.vmid] = c.lab.guests[cr.vmid], g
	return c.lab.startPreparedTask(c, c.node, "vz"+cr.verb(), strconv.Itoa(cr.vmid), cr.work, cr.undo), nil
}

// ctCreateControl are the parameters that control a creation and are not config options.
var ctCreateControl = []string{
	"allow-identity-mismatch", "bwlimit", "force", "ha-managed", "ignore-unpack-errors", "node", "ostemplate", "password", "pool", "restore",
	"ssh-public-keys", "start", "storage", "unique", "unprivileged", "vmid",
}

func (cr *ctCreation) split(all guestConfig) {
	cr.set, cr.mounts = guestConfig{}, guestConfig{}
	for key, value := range all {
		switch {
		case guestconf.UnusedRE.MatchString(key):
		case isMount(key):
			if strings.Trim(value, "0123456789.") == "" {
				value = cr.storage + ":" + value
			}
			cr.mounts[key] = value
		default:
			cr.set[key] = value
		}
	}
}

// check runs the checks that PVE makes before it forks the task. Only a restore may overwrite a
// container.
func (cr *ctCreation) check(overwrite bool) error {
	c, l := cr.c, cr.c.lab
	if !cr.unprivileged && !cr.isRestore {
		if err := c.require("/", "Sys.Modify"); err != nil {
			return err
		}
	}
	if err := l.checkUnused(cr.vmid); err != nil && !overwrite {
		return err
	}
	if err := checkSSHKeys(url.PathEscape(cr.sshKeys)); cr.sshKeys != "" && err != nil {
		return err
	}
	if cr.pool != "" && l.pools[cr.pool] == nil {
		return deniedText(fmt.Sprintf("pool '%s' does not exist", cr.pool))
	}
	if !c.can(guestPath(cr.vmid), "VM.Allocate") && (cr.pool == "" || !c.can("/pool/"+cr.pool, "VM.Allocate")) {
		return deniedText("")
	}
	all := maps.Clone(cr.set)
	maps.Copy(all, cr.mounts)
	if err := c.checkCTOptions(cr.vmid, cr.pool, nil, all, nil, cr.unprivileged); err != nil {
		return err
	}
	content := "vztmpl"
	if cr.isRestore {
		content = "backup"
	}
	if err := c.useVolume(cr.vmid, cr.template, content); err != nil {
		return err
	}
	return cmp.Or(cr.checkStorages(), cr.checkOptions())
}

// checkOptions rejects the options without volumes that an update would reject.
func (cr *ctCreation) checkOptions() error {
	ch := &ctChange{c: cr.c, g: newGuest(kindLXC, cr.vmid, cr.c.node)}
	for _, key := range sortedKeys(cr.set) {
		if _, err := ch.rewrite(key, cr.set[key]); err != nil {
			return err
		}
	}
	return nil
}

func (cr *ctCreation) checkStorages() error {
	if cr.isRestore && len(cr.mounts) == 0 {
		return cr.checkStorage(cr.storage)
	}
	if len(cr.mounts) == 0 {
		cr.mounts["rootfs"] = cr.storage + ":" + strconv.Itoa(defaultRootSize/gib)
	} else if cr.mounts["rootfs"] == "" {
		return fail("mount points configured, but 'rootfs' not set - aborting")
	}
	for _, key := range cr.mounts.mounts() {
		m := guestconf.ParseMount(cr.mounts[key])
		if m.Kind() != "volume" {
			if !cr.c.isRootPassword() {
				return fail("Only root can pass arbitrary filesystem paths.")
			}
			continue
		}
		id, _, ok := guestconf.VolumeParts(m.Volume())
		if !ok {
			return fail("unable to parse volume ID '%s'", m.Volume())
		}
		if err := cr.checkStorage(id); err != nil {
			return err
		}
	}
	return nil
}

func (cr *ctCreation) checkStorage(id string) error {
	s, err := cr.c.lab.storage(cr.c.node, id)
	if err != nil {
		return err
	}
	if !s.allows("rootdir") {
		return badParams(map[string]string{"storage": fmt.Sprintf("storage '%s' does not support container directories", id)})
	}
	return cr.c.require("/storage/"+id, "Datastore.AllocateSpace")
}

func (cr *ctCreation) work(t *task) error {
	build := cr.build
	if cr.isRestore {
		build = cr.restore
	}
	err := t.withLock(cr.vmid, func() error { return build(t) })
	if errors.Is(err, errTaskLost) {
		return err
	}
	if err != nil {
		cr.undo(t)
		return fmt.Errorf("unable to %s CT %d - %w", cr.verb(), cr.vmid, err)
	}
	if cr.start {
		t.lab.locked(func() {
			t.lab.startTask(cr.c, cr.c.node, "vzstart", strconv.Itoa(cr.vmid), startCTWorker(cr.vmid, cr.c.node))
		})
	}
	return nil
}

// undo frees the new volumes, and removes the container. One that a restore has not overwritten yet is kept.
func (cr *ctCreation) undo(t *task) {
	t.do(func() {
		var left []string
		for _, v := range cr.created {
			if !t.lab.freeOrLog(cr.c.node, v.volid) {
				left = append(left, "volume '"+v.volid+"'")
			}
		}
		switch {
		case cr.overwritten != nil:
			t.lab.guests[cr.vmid] = cr.overwritten
		case len(left) > 0 && t.lab.has(lockedRemainders):
			t.warnf("keeping CT %d locked, the cleanup left behind %s", cr.vmid, strings.Join(left, ", "))
		default:
			delete(t.lab.guests, cr.vmid)
		}
	})
}

// unpackTime is how long unpacking a template takes.
const unpackTime = 2 * time.Second

// build allocates the volumes, unpacks the template into them and writes the configuration twice:
// without a lock before the template is set up, and then with the defaults filled in.
func (cr *ctCreation) build(t *task) error {
	conf := guestConfig{}
	if err := cr.allocate(t, conf); err != nil {
		return err
	}
	var template *volume
	err := t.step(func() (err error) {
		template, err = t.lab.volume(cr.c.node, cr.template)
		if err != nil && t.lab.has(missingTemplateLogged) {
			t.logf("%s", err)
		}
		return err
	})
	if err != nil {
		return err
	}
	reference := template.reference
	if reference != "" {
		t.logf("Detected OCI archive")
	} else {
		t.logf("extracting archive '%s'", cr.archive())
	}
	if err := t.sleep(unpackTime); err != nil {
		return err
	}
	if err := t.step(func() error { return cr.checkUnpack(template, guestconf.ParseMount(conf["rootfs"])) }); err != nil {
		return err
	}
	if reference != "" {
		cr.applyOCI(reference, t.logf)
		conf[rawLines] = "lxc.signal.halt: SIGTERM"
	} else {
		t.logf("Total bytes read: 2191360 (2.1MiB, 93MiB/s)")
	}
	cr.detect(t.logf, reference != "")
	t.lab.locked(func() {
		cr.write(conf)
		cr.writeRootKeys(conf)
	})
	if err := t.sleep(allocTime); err != nil {
		return err
	}
	t.lab.locked(func() { cr.finish(conf) })
	return nil
}

// detect sets ostype and arch from the template. An explicit arch is kept even if it is wrong. An
// explicit ostype is kept only if it is "unmanaged", which also disables arch detection.
func (cr *ctCreation) detect(log logger, isOCI bool) {
	given, found := cr.set["ostype"], templateOS(cr.template)
	switch {
	case given == "unmanaged":
	case found == "unmanaged":
		log("/etc/os-release file not found and autodetection failed, falling back to 'unmanaged'")
		cr.set["ostype"] = found
	case given == "" && isOCI:
		cr.set["ostype"] = cmp.Or(found, "unmanaged")
	case given == "":
		cr.set["ostype"] = cmp.Or(found, "debian")
	case found != "" && given != found: // If the template's name reveals no OS, the lab trusts the request.
		log("got unexpected ostype (%s != %s)", found, given)
		cr.set["ostype"] = found
	}
	switch {
	case cr.set["arch"] != "":
	case given == "unmanaged":
		cr.set["arch"] = "amd64"
		log("Falling back to amd64.\nUse `pct set VMID --arch ARCH` to change.")
	default:
		cr.set["arch"] = templateArch(cr.template)
		log("Detected container architecture: %s", cr.set["arch"])
	}
}

func (cr *ctCreation) archive() (file string) {
	cr.c.lab.locked(func() {
		if v, err := cr.c.lab.volume(cr.c.node, cr.template); err == nil {
			file = v.path()
		}
	})
	return file
}

func (cr *ctCreation) allocate(t *task, conf guestConfig) error {
	for _, key := range cr.mounts.mounts() {
		m := guestconf.ParseMount(cr.mounts[key])
		storage, size, isNew := m.NewVolume()
		if !isNew {
			conf[key] = m.Print()
			continue
		}
		if err := t.sleep(allocTime); err != nil {
			return err
		}
		err := t.step(func() error {
			v, err := t.lab.allocCT(cr.c.node, cr.vmid, storage, size, t.logf)
			if err != nil {
				return err
			}
			cr.created = append(cr.created, v)
			m["volume"] = v.volid
			m.SetSize(size)
			conf[key] = m.Print()
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// write puts the options into the configuration file.
func (cr *ctCreation) write(conf guestConfig) {
	g := cr.c.lab.guests[cr.vmid]
	ch := &ctChange{c: cr.c, g: newGuest(kindLXC, cr.vmid, g.node)}
	for _, key := range sortedKeys(cr.set) {
		value, err := ch.rewrite(key, cr.set[key])
		switch {
		case guestconf.IsNet(key): // PVE does not check it again after an OCI image has changed it.
			conf[key] = guestconf.ContainerNIC(cmp.Or(value, cr.set[key]))
		case err != nil || key == "description" && value == "":
		default:
			conf[key] = value
		}
	}
	if cr.unprivileged {
		conf["unprivileged"] = "1"
	}
	if l := cr.c.lab; l.keepsIdentities(g.node) && !cr.isRestore {
		conf["meta"] = fmt.Sprintf("ctime=%d", l.clock.Now().Unix())
	}
	cr.c.lab.writeConfig(g, maps.Clone(conf))
}

// finish fills in the defaults.
func (cr *ctCreation) finish(conf guestConfig) {
	l := cr.c.lab
	for key, value := range map[string]string{
		"hostname": "CT" + strconv.Itoa(cr.vmid), "memory": strconv.Itoa(defaultMiB), "swap": strconv.Itoa(defaultMiB),
	} {
		if conf[key] == "" {
			conf[key] = value
		}
	}
	g := l.guests[cr.vmid]
	l.writeConfig(g, conf)
	g.roundTripTexts()
	l.assignAddresses(g)
	if root, err := l.volume(g.node, guestconf.ParseMount(conf["rootfs"]).Volume()); err == nil {
		root.unpacked = cr.template
	}
	if cr.pool != "" {
		l.addToPool(cr.pool, cr.vmid)
	}
}

// allocCT allocates and formats a container volume. It is a subvolume on ZFS, or in a directory if
// size is 0, and raw otherwise.
func (l *Lab) allocCT(node string, vmid int, storageID string, size int64, log logger) (*volume, error) {
	s, err := l.storage(node, storageID)
	if err != nil {
		return nil, err
	}
	if !s.allows("rootdir") {
		return nil, fail("content type 'rootdir' is not available or configured on storage '%s'", storageID)
	}
	format := "raw"
	if s.kind == typeZFS || size == 0 && s.path != "" {
		format = "subvol"
	}
	v, err := s.alloc(node, vmid, format, "", size)
	if err != nil {
		return nil, err
	}
	if format == "raw" {
		mkfs.Log(log, v.size, newUUID())
	}
	return v, nil
}

// templateOS infers the operating system from a template's name, or returns "". An archive whose name starts with
// "nosystem-" has none.
func templateOS(volid string) string {
	name, _, _ := strings.Cut(path.Base(volid), "-")
	if system, isAlias := map[string]string{"lab": "alpine", "rockylinux": "centos", "almalinux": "centos", "nosystem": "unmanaged"}[name]; isAlias {
		return system
	}
	if slices.Contains(words("debian devuan ubuntu centos fedora opensuse archlinux alpine gentoo nixos"), name) {
		return name
	}
	return ""
}

func templateArch(volid string) string {
	if strings.Contains(path.Base(volid), "_arm64.") {
		return "arm64"
	}
	return "amd64"
}
