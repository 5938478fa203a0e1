package pvelab

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/remote"
)

// volume is a disk image or file on a storage.
type volume struct {
	volumeName
	volid   string
	storage *storage
	// size and used are in bytes.
	size, used int64
	// filled is the data of [Lab.FillVolume], in bytes. isInflated is set if the zeros take space too.
	filled     int64
	isInflated bool
	// isDamaged is set if a full storage has dropped some of the data, here or in the source of a copy.
	isDamaged bool
	// hasOldData is set if what was never written has the data of a deleted volume.
	hasOldData bool
	// virtual is the virtual size in bytes of an imported image.
	virtual   int64
	ctime     int64
	notes     string
	protected bool
	// contentID identifies the data. It is preserved when a volume is renamed, converted to a base
	// volume or fully copied.
	contentID string
	// contents tell this disk's data from every other's, also from that of its clones.
	contents VolumeContents
	// usedUntilSync is the used space that ZFS reports until syncsAt, or until the guest on writtenOn closes the volume.
	usedUntilSync int64
	syncsAt       time.Time
	writtenOn     string
	// stream is the same for volumes that share a replication snapshot, and 0 without one.
	stream int
	// system is the operating system on a disk that a VM has booted from, otherwise nil.
	system *guestSystem
	// unpacked is the template that a container's root volume was created from.
	unpacked string
	// snapshots are ordered oldest first.
	snapshots []volumeSnapshot
	// data is the content of an uploaded file, otherwise nil.
	data []byte
	// saved is the content of a backup, otherwise nil.
	saved *backupContent
	// renamed is set for a backup whose file does not have the name that vzdump gave it.
	renamed bool
	// verification is the result of a backup's last verification by Proxmox Backup Server, if any.
	verification map[string]string
	// reference is the OCI image that a container template was pulled from.
	reference string
	// loaded holds the checksum given for the download of a file without data.
	loaded remote.File
}

// volumeName is a parsed volume ID.
type volumeName struct {
	storageID string
	// name is the ID without the storage.
	name string
	// file is the last part of the name.
	file    string
	content string
	format  string
	vmid    int
	base    bool
	// parent is the name of a linked clone's base volume, such as 9000/base-9000-disk-0.qcow2 on a
	// directory. It is empty on thin LVM.
	parent string
	// archive is the name of the OVA that contains a disk.
	archive string
}

var (
	volumeIDRE   = regexp.MustCompile(`^(?i:([a-z][a-z0-9\-_.]*[a-z0-9])):(.+)$`)
	imageFileRE  = regexp.MustCompile(`^(base-)?[^/\s]+\.(raw|qcow2|vmdk|subvol)$`)
	imageNameRE  = regexp.MustCompile(`^(\d+)/([^/\s]+)$`)
	linkedNameRE = regexp.MustCompile(`^(\d+)/([^/\s]+)/(\d+)/([^/\s]+)$`)
	fileNameREs  = map[string]*regexp.Regexp{
		"iso":      regexp.MustCompile(`^[^/]+\.(?i:iso|img)$`),
		"vztmpl":   regexp.MustCompile(`^[^/]+\.(?i:tar|tar\.(gz|xz|zst|bz2))$`),
		"backup":   regexp.MustCompile(`^[^/]+\.(tgz|(tar|vma)(\.(gz|lzo|zst|bz2))?)$`),
		"snippets": regexp.MustCompile(`^[^/]+$`),
		"import":   regexp.MustCompile(`^[^/]+\.(ova|ovf|qcow2|raw|vmdk)$`),
	}
	backupOwnerRE = regexp.MustCompile(`^vzdump-(?:openvz|lxc|qemu)-(\d+)-.+`)
)

// parseVolume parses a volume ID as the storage's plugin does.
func (l *Lab) parseVolume(volid string) (volumeName, error) {
	m := volumeIDRE.FindStringSubmatch(volid)
	if m == nil {
		return volumeName{}, fail("unable to parse volume ID '%s'", volid)
	}
	s, err := l.storageConfig(m[1])
	if err != nil {
		return volumeName{}, err
	}
	return s.parse(m[2])
}

func (s *storage) parse(name string) (volumeName, error) {
	v := volumeName{storageID: s.id, name: name}
	if s.kind == kindPBS {
		return v, v.parsePBS()
	}
	if s.kind == typeISCSI {
		return v, v.parseLUN()
	}
	if s.path == "" {
		return v, v.parseBlock(s.kind)
	}
	if m := linkedNameRE.FindStringSubmatch(name); m != nil {
		v.parent = m[1] + "/" + m[2]
		return v, v.parseImage(m[3], m[4])
	}
	if m := imageNameRE.FindStringSubmatch(name); m != nil {
		return v, v.parseImage(m[1], m[2])
	}
	if m := archivedDiskRE.FindStringSubmatch(name); m != nil {
		v.content, v.archive, v.file, v.format = "import", m[1], m[2], m[3]
		return v, nil
	}
	content, file, _ := strings.Cut(name, "/")
	re := fileNameREs[content]
	if re == nil || !re.MatchString(file) {
		return v, fail("unable to parse directory volume name '%s'", name)
	}
	v.content, v.file, v.format = content, file, fileFormat(content, file)
	if m := backupOwnerRE.FindStringSubmatch(file); content == "backup" && m != nil {
		v.vmid = number(m[1])
	}
	return v, nil
}

func (v *volumeName) parseImage(vmid, file string) error {
	m := imageFileRE.FindStringSubmatch(file)
	if m == nil {
		return fail("unable to parse volume filename '%s'", file)
	}
	v.content, v.file, v.format, v.vmid, v.base = "images", file, m[2], number(vmid), m[1] != ""
	return nil
}

// fileFormat returns a file's format as content lists show it.
func fileFormat(content, file string) string {
	switch content {
	case "iso":
		return "iso"
	case "snippets":
		return "snippet"
	case "vztmpl":
		ext := file[strings.LastIndex(file, ".")+1:]
		if strings.HasSuffix(file, ".tar."+ext) {
			return "t" + ext
		}
		return ext
	case "backup":
		_, ext, _ := strings.Cut(file, ".")
		return ext
	}
	return file[strings.LastIndex(file, ".")+1:]
}

func number(digits string) int {
	n, err := strconv.Atoi(digits)
	if err != nil {
		return 0
	}
	return n
}

// directories maps content types to the subdirectories of a file storage.
var directories = map[string]string{
	"iso": "template/iso", "vztmpl": "template/cache", "backup": "dump", "snippets": "snippets", "import": "import",
}

// pathOf returns a volume's path on a node.
func (s *storage) pathOf(v volumeName) string {
	switch {
	case s.kind == kindPBS:
		return s.pbsPath(v)
	case s.kind == typeISCSI:
		return "/dev/disk/by-id/" + v.file
	case s.path == "":
		return s.blockPath(v)
	case s.isSubvolumeImage(v):
		return fmt.Sprintf("%s/images/%d/%s/disk.raw", s.path, v.vmid, strings.TrimSuffix(v.file, ".raw"))
	case v.content == "images":
		return fmt.Sprintf("%s/images/%d/%s", s.path, v.vmid, v.file)
	default:
		return fmt.Sprintf("%s/%s/%s", s.path, directories[v.content], v.file)
	}
}

// isSubvolumeImage reports whether a volume is a raw image in a Btrfs subvolume of its own.
func (s *storage) isSubvolumeImage(v volumeName) bool {
	return s.kind == typeBtrfs && v.content == "images" && v.format == "raw"
}

// path returns the volume's path on a node.
func (v *volume) path() string { return v.storage.pathOf(v.volumeName) }

// volume looks up an existing volume that a node can reach.
func (l *Lab) volume(node, volid string) (*volume, error) {
	name, err := l.parseVolume(volid)
	if err != nil {
		return nil, err
	}
	s, err := l.storage(node, name.storageID)
	if err != nil {
		return nil, err
	}
	if err := s.toolError(); err != nil {
		return nil, err
	}
	if v := s.at(node)[volid]; v != nil {
		return v, nil
	}
	return nil, fail("volume '%s' does not exist", volid)
}

// volumesOf lists a guest's volumes on the storages that a node can use.
func (l *Lab) volumesOf(node string, vmid int) []*volume {
	var out []*volume
	for _, id := range l.storageIDs() {
		s := l.storages[id]
		if !s.enabled(node) {
			continue
		}
		for _, volid := range sortedKeys(s.at(node)) {
			if v := s.at(node)[volid]; v.content == "images" && v.vmid == vmid {
				out = append(out, v)
			}
		}
	}
	return out
}

// put adds a volume with an already parsed name.
func (s *storage) put(node string, name volumeName, size int64) *volume {
	v := &volume{
		volumeName: name, volid: s.id + ":" + name.name, storage: s,
		size: s.rounded(name.format, size), ctime: s.lab.clock.Now().Unix(), contentID: newUUID(),
		contents: VolumeContents{Disk: int(s.lab.contentSerial.Add(1))},
	}
	v.used = occupied(v.format, size)
	if v.content != "images" {
		v.used = blocks(size)
	}
	s.at(node)[v.volid] = v
	return v
}

// occupied returns the approximate space that an empty image uses.
func occupied(format string, size int64) int64 {
	if format == "qcow2" {
		return 256<<10 + blocks(size/16384)
	}
	return 4096
}

func blocks(size int64) int64 { return (size + 4095) / 4096 * 4096 }

// addFile adds a file such as iso/x.iso or vztmpl/x.tar.gz to a storage.
func (s *storage) addFile(node, name string, size int64) (*volume, error) {
	parsed, err := s.parse(name)
	if err != nil {
		return nil, err
	}
	return s.put(node, parsed, size), nil
}

// alloc creates an empty image of size bytes. The name defaults to the next free
// vm-<vmid>-disk-<n>, and the format to the storage's default.
func (s *storage) alloc(node string, vmid int, format, file string, size int64) (*volume, error) {
	if err := s.lock(node, StorageAlloc); err != nil {
		return nil, err
	}
	if s.kind == typeISCSI {
		return nil, fail("can't allocate space in iscsi storage")
	}
	if format == "" {
		format = s.defaultFormat()
	}
	if file == "" {
		var err error
		if file, err = s.freeName(node, vmid, format); err != nil {
			return nil, err
		}
	}
	name, err := s.imageName(vmid, format, file)
	if err != nil {
		return nil, err
	}
	if s.at(node)[s.id+":"+name.name] != nil {
		return nil, s.errExists(name)
	}
	if err := cmp.Or(s.checkSpace(name), s.checkSize(node, name, size)); err != nil {
		return nil, err
	}
	if s.timesOut() {
		return nil, s.allocTimeout(node, name, size)
	}
	v := s.put(node, name, size)
	v.hasOldData = s.hasOldData[s.place(node)]
	v.logAlloc(node, size)
	return v, nil
}

// volumePath returns the name of a guest's image as it appears in a volume ID.
func (s *storage) volumePath(vmid int, file string) string {
	if s.path == "" {
		return file
	}
	return fmt.Sprintf("%d/%s", vmid, file)
}

// virtualSize returns the size of the disk in bytes.
func (v *volume) virtualSize() int64 {
	if v.virtual != 0 {
		return v.virtual
	}
	return v.size
}

// imageName validates an image's file name and converts it to a volume name.
func (s *storage) imageName(vmid int, format, file string) (volumeName, error) {
	if s.path == "" {
		return s.blockName(vmid, format, file)
	}
	m := imageFileRE.FindStringSubmatch(file)
	if m == nil {
		return volumeName{}, fail("unable to parse volume filename '%s'", file)
	}
	if m[2] != format {
		return volumeName{}, fail("illegal name '%s' - wrong extension for format ('%s != '%s')", file, m[2], format)
	}
	return s.parse(s.volumePath(vmid, file))
}

// freeName returns the first vm-<vmid>-disk-<n> that none of the guest's images uses, in any
// format.
func (s *storage) freeName(node string, vmid int, format string) (string, error) {
	const most = 1024 // Maximum number of a guest's volumes on one storage.
	prefix := "vm"
	if format == "subvol" {
		prefix = "subvol"
	}
	for n := range most {
		stem := fmt.Sprintf("%d-disk-%d", vmid, n)
		if s.hasStem(node, stem) {
			continue
		}
		return s.fileName(prefix+"-"+stem, format), nil
	}
	return "", fail("unable to allocate an image name for VM %d in storage '%s'", vmid, s.id)
}

func (s *storage) hasStem(node, stem string) bool {
	for _, v := range s.at(node) {
		_, rest, _ := strings.Cut(strings.TrimSuffix(v.file, "."+v.format), "-")
		if v.content == "images" && rest == stem {
			return true
		}
	}
	return false
}

// describe returns the volume's entry in a node's content list.
func (v *volume) describe(node string) map[string]any {
	out := map[string]any{"volid": v.volid, "content": v.content, "format": v.format, "size": v.size, "ctime": v.ctime}
	if v.content == "images" {
		if g := v.storage.lab.guests[v.vmid]; g != nil && g.kind == "lxc" {
			out["content"] = "rootdir"
		}
		out["vmid"] = v.vmid
		v.describeImage(node, out)
	}
	if v.vmid != 0 {
		out["vmid"] = v.vmid
	}
	if kind := v.subtype(); v.content == "backup" && kind != "" {
		out["subtype"] = kind
	}
	if v.notes != "" {
		out["notes"], _, _ = strings.Cut(v.notes, "\n")
	}
	if v.protected {
		out["protected"] = 1
	}
	if v.verification != nil {
		out["verification"] = v.verification
	}
	return out
}

// describeImage adds the fields of a content list that depend on the type of storage.
func (v *volume) describeImage(node string, out map[string]any) {
	switch s := v.storage; {
	case s.kind == typeISCSI:
		v.describeLUN(out)
	case s.isLVM():
		out["ctime"] = strconv.FormatInt(v.ctime, 10)
		if v.format == "qcow2" && s.lab.has(approximateSizes) && !v.isActiveOn(node) {
			delete(out, "size")
			out["approximate-size"] = v.size + extent // The logical volume also has the image's metadata.
		}
	case s.path == "":
		delete(out, "ctime")
		out["name"], out["parent"] = v.file, nil
		if v.parent != "" {
			out["parent"] = v.parent + "@__base__"
		}
	default:
		out["used"], out["parent"] = v.reportedUse(), nil
		if s.kind == typeBtrfs && v.format == "subvol" {
			delete(out, "ctime")
		}
		if v.parent != "" {
			out["parent"] = "../" + v.parent
		}
	}
}
