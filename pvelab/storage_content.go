package pvelab

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var contentTypes = words("rootdir images vztmpl iso backup snippets import")

// broadContent returns the content type that covers a volume type of PVE 9.3, or else its argument.
func broadContent(content string) string {
	switch content {
	case "vm-vol", "vm-state":
		return "images"
	case "ct-vol":
		return "rootdir"
	}
	return content
}

// lists reports whether the storage has a content type, or a volume type that overlaps it. So one for the states of VMs
// lists their disks too.
func (s *storage) lists(content string) bool {
	return slices.ContainsFunc(s.contents, func(each string) bool {
		return each == content || broadContent(each) == content || each == broadContent(content)
	})
}

// excludesStates reports whether a storage is restricted to the disks of VMs.
func (l *Lab) excludesStates(id string) bool {
	s := l.storages[id]
	return s != nil && s.lists("vm-vol") && !s.lists("vm-state")
}

var stateNameRE = regexp.MustCompile(`^vm-\d+-state-`)

func (v volumeName) isState() bool { return v.content == "images" && stateNameRE.MatchString(v.file) }

// volumeType returns the type of a volume that is listed with this content type, or "" if it is no guest's volume.
func (v volumeName) volumeType(content string) string {
	switch {
	case content == "rootdir":
		return "ct-vol"
	case v.isState():
		return "vm-state"
	case content == "images":
		return "vm-vol"
	}
	return ""
}

func contentList(c *call) (any, error) {
	s, err := c.lab.storage(c.node, c.params.str("storage"))
	if err != nil {
		return nil, err
	}
	wanted, filter := contentTypes, c.params.str("content")
	if filter != "" {
		wanted = []string{broadContent(filter)}
	}
	if err := c.contentListChurnError(s, wanted); err != nil {
		return nil, err
	}
	out := []map[string]any{}
	if hasVolumes, err := s.listable(); !hasVolumes {
		return out, err
	}
	for _, v := range s.at(c.node) {
		entry := v.describe(c.node)
		content, _ := entry["content"].(string)
		isListed := slices.Contains(wanted, content) && s.lists(content) || s.kind == typeISCSI
		if !isListed || !v.belongs(c) {
			continue
		}
		volumeType := v.volumeType(content)
		isOtherType := filter != broadContent(filter) && filter != volumeType
		if isOtherType || c.checkVolumeAccess(0, v.volid) != nil {
			continue
		}
		if volumeType != "" && c.lab.has(volumeTypes) {
			entry["vtype"] = volumeType
		}
		if content == "backup" && c.params.has("vmid") {
			entry["vmid"] = c.params.integer("vmid")
		}
		out = append(out, entry)
	}
	rand.Shuffle(len(out), func(i, j int) { out[i], out[j] = out[j], out[i] })
	return out, c.openImages(s, wanted)
}

// belongs applies the vmid filter, which PVE ignores for snippets and imports.
func (v *volume) belongs(c *call) bool {
	if !c.params.has("vmid") {
		return true
	}
	switch v.content {
	case "iso", "vztmpl":
		return false
	case "snippets", "import":
		return true
	}
	if v.content == "backup" && v.renamed { // PVE only looks for the VMID in the file's name.
		return strings.Contains(v.name, "-"+strconv.Itoa(c.params.integer("vmid"))+"-")
	}
	return v.vmid == c.params.integer("vmid")
}

// checkVolumeAccess applies PVE's permission rule for using an existing volume. vmid is the guest
// that would use it, or 0.
func (c *call) checkVolumeAccess(vmid int, volid string) error {
	name, err := c.lab.parseVolume(volid)
	if err != nil {
		return err
	}
	path := "/storage/" + name.storageID
	switch {
	case c.can(path, "Datastore.Allocate"):
		return nil
	case name.content == "iso" || name.content == "vztmpl" || name.content == "import":
		return c.requireAny(path, "Datastore.AllocateSpace", "Datastore.Audit")
	case name.vmid != 0 && name.vmid == vmid:
		return nil
	case name.content == "backup" && name.vmid != 0:
		if err := c.require(path, "Datastore.AllocateSpace"); err != nil {
			return err
		}
		return c.require(guestPath(name.vmid), "VM.Backup")
	case name.content == "images" && name.vmid != 0:
		if err := c.require(path, "Datastore.Audit"); err != nil {
			return err
		}
		return c.require(guestPath(name.vmid), "VM.Config.Disk")
	default:
		return fail("missing privileges to access %s", volid)
	}
}

func contentAlloc(c *call) (any, error) {
	s, err := c.lab.storageConfig(c.params.str("storage"))
	if err != nil {
		return nil, err
	}
	file, format := c.params.str("filename"), c.params.str("format")
	if m := imageSuffix(file); m != "" {
		if format != "" && format != m {
			return nil, badParams(map[string]string{"format": "different storage formats (" + format + " != " + m + ")"})
		}
		format = m
	}
	if s, err = c.lab.storage(c.node, s.id); err != nil {
		return nil, err
	}
	var v *volume
	err = c.withoutTask(func() (err error) {
		v, err = s.alloc(c.node, c.params.integer("vmid"), format, file, kibibytes(c.params.str("size")))
		return err
	})
	if err != nil {
		return nil, err
	}
	return v.volid, nil
}

func imageSuffix(file string) string {
	for _, f := range words("raw qcow2 vmdk") {
		if strings.HasSuffix(file, "."+f) {
			return f
		}
	}
	return ""
}

// kibibytes parses a size in KiB, or in MiB or GiB with a suffix, and returns bytes.
func kibibytes(s string) int64 {
	n := int64(number(strings.TrimRight(s, "MG")))
	switch {
	case strings.HasSuffix(s, "M"):
		return n << 20
	case strings.HasSuffix(s, "G"):
		return n << 30
	}
	return n << 10
}

// contentVolume expands the volume name in the path to a volume ID.
func contentVolume(c *call) (volumeName, string, error) {
	id, volume := c.params.str("storage"), c.params.str("volume")
	volid := id + ":" + volume
	if given, _, ok := strings.Cut(volume, ":"); ok {
		if id != "" && given != id {
			return volumeName{}, "", badParams(map[string]string{"volume": "storage ID mismatch (" + given + " != " + id + ")\n"})
		}
		volid = volume
	}
	name, err := c.lab.parseVolume(volid)
	return name, volid, err
}

func contentInfo(c *call) (any, error) {
	name, volid, err := contentVolume(c)
	if err != nil {
		return nil, err
	}
	if err := c.checkVolumeAccess(0, volid); err != nil {
		return nil, err
	}
	s, err := c.lab.storageConfig(name.storageID)
	if err != nil {
		return nil, err
	}
	if _, err := s.listable(); err != nil {
		return nil, err
	}
	v := s.at(c.node)[volid]
	if v == nil {
		return nil, s.errNoSize(name)
	}
	out := map[string]any{"path": v.path(), "size": v.virtualSize(), "used": v.reportedUse(), "format": v.format}
	if v.content != "images" && (v.content != "import" || v.format == "ova") && s.kind != kindPBS {
		// QEMU's tools treat the file as a raw image of whole sectors.
		out["size"], out["format"] = (v.size+511)/512*512, "raw"
	}
	if v.content == "backup" {
		out["notes"], out["protected"] = v.notes, boolInt(v.protected)
	}
	return out, nil
}

func contentUpdate(c *call) (any, error) {
	name, volid, err := contentVolume(c)
	if err != nil {
		return nil, err
	}
	if err := c.checkVolumeAccess(0, volid); err != nil {
		return nil, err
	}
	for _, attribute := range words("notes protected") {
		if !c.params.has(attribute) || name.content == "backup" {
			continue
		}
		if attribute == "notes" {
			return nil, fail("only backups can have notes")
		}
		return nil, fail("only backups support attribute '%s'", attribute)
	}
	v, err := c.lab.volume(c.node, volid)
	if err != nil {
		return nil, err
	}
	if c.params.has("notes") {
		v.notes = c.params.str("notes")
	}
	if c.params.boolean("protected") && !v.protected {
		if err := c.checkProtectedLimit(v.storage, v.vmid, v.subtype()); err != nil {
			return nil, err
		}
	}
	if c.params.has("protected") {
		v.protected = c.params.boolean("protected")
	}
	return nullResponse(c)
}

func contentDelete(c *call) (any, error) {
	name, volid, err := contentVolume(c)
	if err != nil {
		return nil, err
	}
	path := "/storage/" + name.storageID
	if name.content == "backup" && name.vmid != 0 {
		if err := c.require(path, "Datastore.AllocateSpace"); err != nil {
			return nil, err
		}
		err = c.require(guestPath(name.vmid), "VM.Backup")
	} else {
		err = c.require(path, "Datastore.Allocate")
	}
	if err != nil {
		return nil, err
	}
	id := name.storageID
	if name.vmid != 0 {
		id = strconv.Itoa(name.vmid) + "@" + id
	}
	l, node := c.lab, c.node
	upid := l.startTask(c, node, "imgdel", id, func(t *task) error { return l.removeVolume(t, node, volid) })
	if !c.params.has("delay") {
		return upid, nil
	}
	exit, done := c.await(upid, time.Duration(c.params.integer("delay"))*time.Second)
	switch {
	case !done:
		return upid, nil
	case exit != "OK":
		return nil, fail("%s", exit)
	default:
		return nullResponse(c)
	}
}

// removeVolume is the worker that deletes a volume.
func (l *Lab) removeVolume(t *task, node, volid string) error {
	if err := t.sleep(100 * time.Millisecond); err != nil {
		return err
	}
	if err := t.step(func() error { return l.freeVolume(node, volid) }); err != nil {
		return err
	}
	t.logf("Removed volume '%s'", volid)
	return nil
}
