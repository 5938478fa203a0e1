package pvelab

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

const (
	cloudInitDiskSize = 4 << 20
	tpmStateSize      = 4 << 20
	efiVarsSize       = 540672
	// allocTime is how long allocating an empty volume takes.
	allocTime = 400 * time.Millisecond
	// copyRate is the speed of a volume copy in bytes per second.
	copyRate = 400 << 20
)

// copyTime returns how long copying size bytes takes.
func copyTime(size int64) time.Duration {
	return allocTime + time.Duration(float64(size)/copyRate*float64(time.Second))
}

// diskCreator creates the volumes for the drives of a change.
type diskCreator struct {
	c              *call
	g              *guest
	defaultStorage string
	log            logger
	options        guestConfig
	allocated      []*volume
}

// createDisks allocates, imports or looks up the volume of every drive and returns the options to
// store. If one fails, the volumes already allocated are freed.
func (c *call) createDisks(g *guest, set guestConfig, defaultStorage string, log logger) (guestConfig, error) {
	m := &diskCreator{c: c, g: g, defaultStorage: defaultStorage, log: log, options: guestConfig{}}
	for _, key := range set.drives() {
		if err := m.drive(key, guestconf.ParseDrive(set[key])); err != nil {
			m.undo()
			return nil, err
		}
	}
	return m.options, nil
}

func (m *diskCreator) undo() {
	for _, v := range m.allocated {
		m.c.lab.freeOrLog(m.g.node, v.volid)
	}
}

func (m *diskCreator) drive(key string, d guestconf.Drive) error {
	_, name, _ := guestconf.VolumeParts(d.File())
	_, _, isNew := d.NewDisk()
	switch {
	case d.File() == "" || d.File() == "none" || d.File() == "cdrom":
		delete(d, "size")
		m.options[key] = d.Print()
		return nil
	case d.File() == "cloudinit" || name == "cloudinit":
		return m.cloudInit(key, d)
	case isNew && d["import-from"] != "":
		return m.imported(key, d)
	case isNew:
		return m.empty(key, d)
	case strings.HasPrefix(d.File(), "/dev/"):
		return m.hostDevice(key, d)
	}
	return m.existing(key, d)
}

// storage returns the storage for a new volume.
func (m *diskCreator) storage(id string) (*storage, error) {
	if id = orDefault(id, m.defaultStorage); id == "" {
		return nil, fail("no storage ID specified (and no default storage)")
	}
	return m.c.lab.storage(m.g.node, id)
}

func (m *diskCreator) alloc(s *storage, format, name string, size int64) (*volume, error) {
	v, err := s.alloc(m.g.node, m.g.vmid, format, name, size)
	if err != nil {
		return nil, err
	}
	m.allocated = append(m.allocated, v)
	return v, nil
}

// finish stores the volume as the drive's file and logs that.
func (m *diskCreator) finish(key string, d guestconf.Drive, v *volume, size int64, sized bool) error {
	volid := v.volid
	if m.g.isTemplate() && !d.IsCDROM() {
		base, err := m.c.lab.makeBase(m.g.node, volid)
		if err != nil {
			m.allocated = m.allocated[:len(m.allocated)-1] // PVE lists it for clean-up only after this.
			return err
		}
		volid = base.volid
	}
	m.store(key, d, volid, size, sized)
	return nil
}

// store records and logs the drive's volume. Imports call it directly: a copied image does not
// become a base image, even in a template.
func (m *diskCreator) store(key string, d guestconf.Drive, volid string, size int64, sized bool) {
	d["file"] = volid
	delete(d, "format")
	delete(d, "size")
	if sized {
		d.SetSize(size)
	}
	m.options[key] = d.Print()
	m.log("%s: successfully created disk '%s'", key, m.options[key])
}

func (m *diskCreator) cloudInit(key string, d guestconf.Drive) error {
	storageID, _, _ := guestconf.VolumeParts(d.File())
	if at := m.attachedCloudInit(key); at != "" {
		return fail("%s - cloud-init drive is already attached at '%s'", key, at)
	}
	s, err := m.storage(storageID)
	if err != nil {
		return err
	}
	format := orDefault(d["format"], s.cloudInitFormat())
	v, err := m.alloc(s, format, s.fileName(fmt.Sprintf("vm-%d-cloudinit", m.g.vmid), format), cloudInitDiskSize)
	if err != nil {
		return err
	}
	d["media"] = "cdrom"
	return m.finish(key, d, v, 0, false)
}

// attachedCloudInit returns a slot other than skip that contains a cloud-init drive, or "".
func (m *diskCreator) attachedCloudInit(skip string) string {
	for _, conf := range []guestConfig{m.g.conf, m.g.pending, m.options} {
		if slot := conf.cloudInitSlot(skip); slot != "" {
			return slot
		}
	}
	return ""
}

func (o guestConfig) cloudInitSlot(skip string) string {
	for _, key := range o.drives() {
		if key != skip && guestconf.ParseDrive(o[key]).IsCloudInit() {
			return key
		}
	}
	return ""
}

func (m *diskCreator) empty(key string, d guestconf.Drive) error {
	storageID, gibs, _ := d.NewDisk()
	s, err := m.storage(storageID)
	if err != nil {
		return err
	}
	// The config gets the requested size, even if the storage allocated a different one.
	size := newDiskSize(key, gibs)
	v, err := m.alloc(s, m.c.lab.slotFormat(key, orDefault(d["format"], s.defaultFormat())), "", size)
	if err != nil {
		return err
	}
	if key == "efidisk0" {
		logTransfer(m.log, size, 1)
		size = v.size
		m.c.lab.fillEFIDisk(v, d)
		if v.storage.kind == typeRBD { // The variables are in its only object.
			v.filled = v.size
		}
	}
	return m.finish(key, d, v, size, true)
}

// slotFormat returns the format that a slot's volume gets when wanted is requested.
func (l *Lab) slotFormat(key, wanted string) string {
	if key == "tpmstate0" && !l.has(tpmFormats) {
		return "raw"
	}
	return wanted
}

// newDiskSize returns the size of "storage:GiB" in bytes, rounded up to whole KiB. EFI variables
// and TPM state have fixed sizes.
func newDiskSize(key, gibs string) int64 {
	switch key {
	case "efidisk0":
		return efiVarsSize
	case "tpmstate0":
		return tpmStateSize
	}
	n, err := strconv.ParseFloat(gibs, 64)
	if err != nil {
		return 0
	}
	return int64(math.Ceil(n*gib/1024)) * 1024
}

func (m *diskCreator) imported(key string, d guestconf.Drive) error {
	source := d["import-from"]
	if disk, err := m.c.lab.parseVolume(source); err == nil && disk.archive != "" {
		return m.fromOVA(key, d, disk)
	}
	src, err := m.c.lab.volume(m.g.node, source)
	if err != nil {
		return m.noSource(source, err)
	}
	v, err := m.copyImage(d, src)
	if err != nil {
		return err
	}
	m.store(key, d, v.volid, v.size, true)
	return nil
}

// copyImage creates a drive's volume as a copy of another volume.
func (m *diskCreator) copyImage(d guestconf.Drive, src *volume) (*volume, error) {
	if l := m.c.lab; src.vmid == m.g.vmid && l.guests[m.g.vmid] == m.g && !l.has(ownImports) {
		m.log("trying to acquire lock...")
		return nil, fail("cannot import from '%s' - %s", src.volid, lockText(m.g.vmid))
	}
	storageID, _, _ := d.NewDisk()
	s, err := m.storage(storageID)
	if err != nil {
		return nil, err
	}
	owner, slot, err := m.sourceDrive(src, s)
	if err != nil {
		return nil, fmt.Errorf("cannot import from '%s' - %w", src.volid, err)
	}
	m.log("create full clone of drive %s(%s)", strings.TrimLeft(slot+" ", " "), src.volid)
	v, err := m.alloc(s, s.resolveFormat(orDefault(d["format"], src.format)), "", src.virtualSize())
	if err == nil {
		err = v.copyFrom(m.g.node, src, src.isActiveOn(m.g.node))
	}
	if err != nil {
		return nil, err
	}
	v.contentID = src.contentID
	if m.c.lab.has(copiesLogged) {
		m.log("allocated target volume '%s'", v.volid)
	}
	if slot != "" && owner.run != nil {
		m.c.lab.endMirror(owner, slot, m.log)
	} else {
		logTransfer(m.log, v.size, transferSteps)
	}
	delete(d, "import-from")
	return v, nil
}

// sourceDrive returns the VM that owns an import's source and the slot it is in, or "" if it is in
// none.
func (m *diskCreator) sourceDrive(src *volume, to *storage) (owner *guest, slot string, err error) {
	l := m.c.lab
	owner = l.guests[src.vmid]
	switch {
	case guestconf.CloudDrive.MatchString(src.volid):
		return nil, "", fail("cannot import from cloudinit disk")
	case owner == nil:
		return nil, "", nil
	case owner.kind != kindQemu || owner.node != m.g.node:
		return nil, "", fail("owner VM %d not on local node", src.vmid)
	}
	slot = owner.conf.slotOf(src.volid)
	return owner, slot, l.checkMirror(owner, slot, guestconf.ParseDrive(owner.conf[slot]), to.id)
}

// noSource returns the error of an import from a nonexistent volume.
func (m *diskCreator) noSource(volid string, err error) error {
	name, perr := m.c.lab.parseVolume(volid)
	if perr != nil {
		return err
	}
	s, serr := m.c.lab.storage(m.g.node, name.storageID)
	if serr != nil {
		return serr
	}
	if name.content == "import" {
		return fail("failed to stat '%s'", s.pathOf(name))
	}
	if s.path != "" {
		m.log("failed to stat '%s'", s.pathOf(name))
	}
	return fail("cannot import from '%s' - could not get size of %s", volid, volid)
}

func (m *diskCreator) existing(key string, d guestconf.Drive) error {
	if d.IsCloudInit() {
		if at := m.attachedCloudInit(key); at != "" {
			return fail("%s - cloud-init drive is already attached at '%s'", key, at)
		}
	}
	v, err := m.c.lab.attachable(m.g.node, d.File())
	if err != nil {
		return err
	}
	if d["format"] != "" && d["format"] != v.format {
		return fail("drive '%s' - volume '%s' - 'format=%s' option different from storage format '%s'",
			key, d.File(), d["format"], v.format)
	}
	d.SetSize(v.size)
	m.options[key] = d.Print()
	return nil
}

// spareDisk is the only block device that each node can pass through to guests.
const spareDisk, spareDiskSize = "/dev/sdb", 976762584 << 10

func (m *diskCreator) hostDevice(key string, d guestconf.Drive) error {
	if d.File() != spareDisk {
		return fail("volume %s does not exist", d.File())
	}
	d.SetSize(spareDiskSize)
	m.options[key] = d.Print()
	return nil
}

// transferSteps is how many progress lines a copy prints, not counting the first and the repeated
// last one.
const transferSteps = 8

// logTransfer logs the progress of a copy that has already finished.
func logTransfer(log logger, size int64, steps int) {
	for i := range steps + 1 {
		log("%s", transferLine(size, float64(i)/float64(steps)))
	}
	log("%s", transferLine(size, 1))
}

func transferLine(size int64, part float64) string {
	return fmt.Sprintf("transferred %s of %s (%.2f%%)", humanSize(part*float64(size)), humanSize(float64(size)), part*100)
}

// humanSize formats a size with one decimal and a binary unit.
func humanSize(bytes float64) string {
	unit := "B"
	for _, next := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if bytes < 1024 {
			break
		}
		bytes /= 1024
		unit = next
	}
	return fmt.Sprintf("%.1f %s", bytes, unit)
}
