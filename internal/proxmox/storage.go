package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/sharedread"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// StorageService reads storages.
type StorageService struct {
	c *Client
	// transfers contains each [File] that is being downloaded or uploaded.
	transfers sync.Map
	results   *resultLists
	// fileLists has a [*sharedread.Flight] for each [resultKey].
	fileLists sync.Map
}

// NodeStorage is a storage as one node sees it. Sizes are in bytes.
type NodeStorage struct {
	Storage string `json:"storage"`
	// Type is the plugin: "dir", "lvmthin", "nfs" …
	Type string `json:"type"`
	// Content lists the allowed content types, such as "images", "rootdir" and "iso".
	Content NameList   `json:"content"`
	Enabled codec.Bool `json:"enabled"`
	Active  codec.Bool `json:"active"`
	Shared  codec.Bool `json:"shared"`
	Total   codec.Int  `json:"total"`
	Used    codec.Int  `json:"used"`
	Avail   codec.Int  `json:"avail"`
	// Formats is filled by [StorageService.List] only.
	Formats codec.DiskFormats `json:"format"`
	// Unprobed is set if the node did not report the storage in time. The sizes are then 0, and an
	// enabled storage is assumed to be active.
	Unprobed bool `json:"-"`

	// isPlanned is set if the run changes the storage. currentContent is then what the node can use it for already.
	isPlanned      bool
	currentContent NameList
}

// NodeStorages is the storages of one node that the token can see. Each name occurs once.
type NodeStorages []NodeStorage

// Lookup returns the storage of a name, even if it is disabled or inactive, and reports whether it is listed.
func (l NodeStorages) Lookup(name string) (NodeStorage, bool) {
	for _, s := range l {
		if s.Storage == name {
			return s, true
		}
	}
	return NodeStorage{}, false
}

// Named is like Lookup, for callers that treat a missing storage as the zero value: it is not enabled,
// active or shared, allows no content, and has no features.
func (l NodeStorages) Named(name string) NodeStorage {
	s, _ := l.Lookup(name)
	return s
}

// Usable is like Named, but also returns the zero value for a disabled or inactive storage.
func (l NodeStorages) Usable(name string) NodeStorage {
	if s := l.Named(name); s.Enabled && s.Active {
		return s
	}
	return NodeStorage{}
}

// NameList is a sorted list of names, such as content types. PVE's order changes from call to call.
type NameList []string

// UnmarshalText reads PVE's comma-separated list.
func (l *NameList) UnmarshalText(text []byte) error {
	*l = strings.FieldsFunc(string(text), func(r rune) bool { return r == ',' })
	slices.Sort(*l)
	return nil
}

// Allows reports whether the storage accepts a content type.
func (s NodeStorage) Allows(content string) bool { return AllowsContent(s.Content, content) }

// AllowsContent reports whether a storage with these content types accepts one. From PVE 9.3 on, "vm-vol" is enough
// for the disks of VMs, and "ct-vol" for the volumes of containers.
func AllowsContent(allowed []string, content string) bool {
	return slices.ContainsFunc(allowed, func(each string) bool {
		coversVMDisks := each == "vm-vol" && content == "images"
		coversContainerVolumes := each == "ct-vol" && content == "rootdir"
		return each == content || coversVMDisks || coversContainerVolumes
	})
}

// StorageConfig is a storage's entry in the cluster configuration.
type StorageConfig struct {
	Storage  string     `json:"storage"`
	Type     string     `json:"type"`
	Content  NameList   `json:"content"`
	Shared   codec.Bool `json:"shared"`
	Disabled codec.Bool `json:"disable"`
	// VolumeChains is set if snapshots are chains of qcow2 volumes.
	VolumeChains codec.Bool `json:"snapshot-as-volume-chain"`
	// Sparse is set if ZFS does not reserve the size of a VM's disk.
	Sparse codec.Bool `json:"sparse"`
	// WipesRemoved is set if LVM overwrites a volume before it reuses its space.
	WipesRemoved codec.Bool `json:"saferemove"`
	// VolumeGroup and Pool are what a block storage is built on.
	VolumeGroup string `json:"vgname"`
	Pool        string `json:"pool"`
	// Base is the volume ID of the LUN under an LVM storage, if PVE knows it.
	Base string `json:"base"`
	// Target is the name of an iSCSI storage's target.
	Target string `json:"target"`
	// Nodes are the nodes that the storage is restricted to. Empty means all.
	Nodes NameList `json:"nodes"`
	// Retention is what backups without a retention of their own keep.
	Retention Retention `json:"prune-backups"`
	// MaxProtected is how many protected backups a guest may have, or "" for PVE's default. -1 is no limit.
	MaxProtected codec.Text `json:"max-protected-backups"`
	// Path is the directory of a file-based storage.
	Path string `json:"path"`
}

// Volume is a volume of a storage. Sizes are in bytes.
type Volume struct {
	// VolID is the volume ID, "storage:name".
	VolID   string `json:"volid"`
	Content string `json:"content"`
	Format  string `json:"format"`
	// Size is 0 if the storage reports only ApproximateSize, as LVM does for a qcow2 volume that is
	// not active on the node. That includes the image's metadata.
	Size            codec.Int `json:"size"`
	ApproximateSize codec.Int `json:"approximate-size"`
	// Used is the space used on the storage, or 0 if unknown.
	Used codec.Int `json:"used"`
	// VMID is the guest that owns the volume, or 0 if there is none.
	VMID codec.Int `json:"vmid"`
	// CTime is the creation time in Unix seconds.
	CTime     codec.Int  `json:"ctime"`
	Notes     string     `json:"notes"`
	Protected codec.Bool `json:"protected"`
	// Verification is the last verification of a backup by Proxmox Backup Server.
	Verification Verification `json:"verification"`
}

// Verification is the result of verifying a backup.
type Verification struct {
	// State is "ok" or "failed", or empty if the backup was never verified.
	State string `json:"state"`
}

// SizeToShow returns the size in bytes, or else the approximate one. Do not compare it.
func (v Volume) SizeToShow() int64 { return int64(cmp.Or(v.Size, v.ApproximateSize)) }

// Written returns when the volume was written, in RFC 3339 format.
func (v Volume) Written() string { return time.Unix(int64(v.CTime), 0).UTC().Format(time.RFC3339) }

// Same reports whether two volumes have the same size and timestamp.
func (v Volume) Same(other Volume) bool { return v.Size == other.Size && v.CTime == other.CTime }

// List lists the storages of a node that the token may see.
func (s *StorageService) List(ctx context.Context, node string) (NodeStorages, error) {
	var storages NodeStorages
	err := s.c.get(ctx, at("nodes", node, "storage"), url.Values{"format": {codec.FormatBool(true)}}, &storages)
	return storages, err
}

// Configs lists the storages that the token can see, on all nodes. A node's own list does not
// distinguish a disabled storage from one that is restricted to other nodes.
func (s *StorageService) Configs(ctx context.Context) ([]StorageConfig, error) {
	var configs []StorageConfig
	err := s.c.get(ctx, at("storage"), nil, &configs)
	return configs, err
}

// Status reads one storage of a node.
func (s *StorageService) Status(ctx context.Context, node, storage string) (NodeStorage, error) {
	status := NodeStorage{Storage: storage}
	err := s.c.get(ctx, at("nodes", node, "storage", storage, "status"), nil, &status)
	return status, err
}

// Content lists a storage's volumes of one content type, or all of them if content is "". It needs
// Datastore.Audit or Datastore.AllocateSpace, and omits volumes of guests that the token cannot
// read. A missing storage is confirmed on a quorate node.
func (s *StorageService) Content(ctx context.Context, node, storage, content string) ([]Volume, error) {
	query := url.Values{}
	setNonEmpty(query, "content", content)
	var volumes []Volume
	err := s.onContent(ctx, node, storage, func(node string) error {
		path := at("nodes", node, "storage", storage, "content")
		err := s.c.get(ctx, path, query, &volumes)
		if apierrors.IsNoStorage(err) {
			err = s.c.get(s.c.withQuorum(ctx), path, query, &volumes)
		}
		return err
	})
	return volumes, err
}

// Volume looks up a volume in its storage's content list on a node, which is never older than the call.
func (s *StorageService) Volume(ctx context.Context, node, volid string) (Volume, bool, error) {
	return findVolume(ctx, node, volid, s.Files)
}

// Files is [StorageService.Content], and concurrent callers share a list of files. The result must not be modified.
func (s *StorageService) Files(ctx context.Context, node, storage, content string) ([]Volume, error) {
	list := func(ctx context.Context) ([]Volume, error) { return s.Content(ctx, node, storage, content) }
	if content == "" || wire.NeedOf(ctx) != wire.NeedsNothing { // A proof has demands of its own.
		return list(ctx)
	}
	flight, _ := s.fileLists.LoadOrStore(resultKey{node, storage, content}, &sharedread.Flight[[]Volume]{})
	return flight.(*sharedread.Flight[[]Volume]).Do(ctx, list)
}

// findVolume looks up a volume in the result of list.
func findVolume(
	ctx context.Context, node, volid string, list func(ctx context.Context, node, storage, content string) ([]Volume, error),
) (Volume, bool, error) {
	storage, name, err := codec.SplitVolID(volid)
	if err != nil {
		return Volume{}, false, err
	}
	content, _, isFile := strings.Cut(name, "/")
	if !isFile || !slices.Contains([]string{"iso", "vztmpl", "import", "backup", "snippets"}, content) {
		content = ""
	}
	volumes, err := list(ctx, node, storage, content)
	if err != nil {
		return Volume{}, false, err
	}
	i := slices.IndexFunc(volumes, func(v Volume) bool { return v.VolID == volid })
	if i < 0 {
		return Volume{}, false, nil
	}
	return volumes[i], true, nil
}

// BackupKind returns the kind of guest in a backup, or "" if the name does not show it. Names look like
// backup/vzdump-lxc-110-….tar.zst, or backup/ct/110/… on a Proxmox Backup Server.
func BackupKind(backup string) guestconfig.Kind {
	_, name, _ := strings.Cut(backup, ":")
	for prefix, kind := range map[string]guestconfig.Kind{
		"backup/vzdump-qemu-": guestconfig.KindVM, "backup/vm/": guestconfig.KindVM, "backup/vzdump-lxc-": guestconfig.KindContainer, "backup/ct/": guestconfig.KindContainer,
	} {
		if strings.HasPrefix(name, prefix) {
			return kind
		}
	}
	return ""
}

// backupOwner matches the VMID in a backup's name.
var backupOwner = lazyregexp.New(`:backup/(?:vzdump-(?:qemu|lxc)-|vm/|ct/)(\d+)[-/]`)

// BackupVMID returns the VMID of the guest in a backup, or "" if the name does not show it.
func BackupVMID(backup string) string {
	found := backupOwner.FindStringSubmatch(backup)
	if found == nil {
		return ""
	}
	return found[1]
}

// BackupTime is when a backup was begun, according to its name.
type BackupTime struct {
	// Clock has the date and the time of day that the name shows.
	Clock time.Time
	// IsUTC is set for Proxmox Backup Server. A file is named after its node's local time.
	IsUTC bool
}

// backupClock matches the time in a backup's name.
var backupClock = lazyregexp.New(`:backup/(?:vzdump-(?:qemu|lxc)-\d+-(\d{4}_\d\d_\d\d-\d\d_\d\d_\d\d)|(?:vm|ct)/\d+/(.+))`)

// BackupTimeOf returns the time in a backup's name, and reports whether the name has one.
func BackupTimeOf(backup string) (BackupTime, bool) {
	found := backupClock.FindStringSubmatch(backup)
	if found == nil {
		return BackupTime{}, false
	}
	if found[1] == "" {
		clock, err := time.Parse(time.RFC3339, found[2])
		return BackupTime{Clock: clock, IsUTC: true}, err == nil
	}
	clock, err := time.Parse("2006-01-02-15-04-05", strings.ReplaceAll(found[1], "_", "-"))
	return BackupTime{Clock: clock}, err == nil
}

// RawLinesKey is the key under which [StorageService.BackupConfig] returns a container's lxc.* lines. The
// values of variables are masked in them.
const RawLinesKey = "lxc"

// rawVariable matches an lxc.* line that sets an environment variable. The groups are the key, the name with "=", and the value.
var rawVariable = lazyregexp.New(`^(lxc\.environment[a-z.]*)(?::|\s*=)\s*([^=]*=?)(.*?)\s*$`)

// addRawLine adds an lxc.* line of a container's file to its configuration. PVE stores the key env as such lines.
func addRawLine(config *guestconfig.Config, line string) {
	key, separator := RawLinesKey, "\n"
	switch variable := rawVariable.FindStringSubmatch(line); {
	case variable == nil:
	case variable[1] == "lxc.environment.runtime":
		key, separator, line = "env", "\x00", variable[2]+variable[3]
	case variable[3] != "":
		line = variable[1] + ": " + variable[2] + "(sensitive value)"
	}
	config.Set(key, strings.TrimPrefix(config.Get(key)+separator+line, separator))
}

// BackupConfig reads the guest configuration in a backup, omitting VM disks that were excluded from
// it. Like a restore, it needs VM.Backup on that guest's VMID and Datastore.AllocateSpace on the
// storage.
func (s *StorageService) BackupConfig(ctx context.Context, node, volid string) (*guestconfig.Config, error) {
	var file string
	if err := s.c.get(ctx, at("nodes", node, "vzdump", "extractconfig"), url.Values{"volume": {volid}}, &file); err != nil {
		return nil, err
	}
	config := guestconfig.New(BackupKind(volid), node, 0)
	var notes []string
	for line := range strings.Lines(file) {
		line = strings.TrimRight(line, "\n")
		// A VM's backup has extra comment lines that map data to drives.
		if note, isNote := strings.CutPrefix(line, "#"); isNote && !strings.HasPrefix(note, "qmdump#") {
			if text, err := url.PathUnescape(note); err == nil {
				note = text
			}
			notes = append(notes, note)
		}
		if strings.HasPrefix(line, "lxc.") {
			addRawLine(config, line)
		} else if key, value, isSetting := strings.Cut(line, ": "); isSetting && !strings.HasPrefix(line, "#") {
			config.Set(key, value)
		}
	}
	config.HideSetup()
	if len(notes) > 0 {
		config.Set("description", strings.Join(notes, "\n"))
	}
	for slot, disk := range config.Disks() {
		if included, isSet := disk.Get("backup"); isSet && included == "0" {
			delete(config.Current, slot)
		}
	}
	return config, nil
}

// Delete removes an ISO image whose name is unique to its creator, and waits until it is gone. A
// missing image is not an error. It needs Datastore.Allocate on the storage.
func (s *StorageService) Delete(ctx context.Context, node, volid string) error {
	storage, name, err := codec.SplitVolID(volid)
	if err != nil {
		return err
	}
	if !strings.HasPrefix(name, "iso/") {
		return fmt.Errorf("%s is not an ISO image: only ISO images can be deleted by name", volid)
	}
	defer s.c.View.dropFiles(storage, 0)
	// Deleting a missing file succeeds, and the name is never reused, so it is safe to resend the
	// request after a lost response.
	return s.c.Retry(ctx, func() (again bool, err error) {
		err = s.remove(ctx, node, storage, volid)
		return ctx.Err() == nil && apierrors.CanRetryChange(err), err
	})
}

// FileChangedError reports that a file was left alone because it is not the expected one.
type FileChangedError struct{ Expected, Found Volume }

func (e *FileChangedError) Error() string {
	return fmt.Sprintf("%s has been replaced or modified: expected %d bytes, written at %s, but found %d bytes, written at %s",
		e.Expected.VolID, int64(e.Expected.Size), e.Expected.Written(), int64(e.Found.Size), e.Found.Written())
}

// DeleteFile removes an ISO image, container template or import image if its size and timestamp are
// unchanged. Otherwise it returns an [*FileChangedError]. A missing file is not an error. It needs
// Datastore.Allocate and Datastore.Audit on the storage.
func (s *StorageService) DeleteFile(ctx context.Context, node string, file Volume) error {
	storage, name, err := codec.SplitVolID(file.VolID)
	if err != nil {
		return err
	}
	if content, _, _ := strings.Cut(name, "/"); !slices.Contains([]string{"iso", "vztmpl", "import"}, content) {
		return fmt.Errorf("%s is not an ISO image, a container template or an import image", file.VolID)
	}
	defer s.c.View.dropFiles(storage, 0)
	return s.c.Retry(ctx, func() (again bool, err error) {
		found, there, err := s.Volume(ctx, node, file.VolID)
		switch {
		case apierrors.IsNotFound(err): // The storage no longer exists.
			return false, nil
		case err != nil || !there:
			return false, err
		case !file.Same(found):
			return false, &FileChangedError{Expected: file, Found: found}
		}
		err = s.remove(ctx, node, storage, file.VolID)
		return ctx.Err() == nil && apierrors.CanRetryChange(err), err
	})
}

func (s *StorageService) remove(ctx context.Context, node, storage, volid string) error {
	return s.onContent(ctx, node, storage, func(node string) error {
		upid, err := s.c.startTask(ctx, http.MethodDelete, at("nodes", node, "storage", storage, "content", volid), nil)
		if err != nil {
			return err
		}
		_, err = s.c.Tasks.Wait(ctx, upid, WaitOptions{WhileOnline: true})
		return err
	})
}

// Files lists a storage's files of one content type, such as "iso", as a node sees them.
func (v *View) Files(ctx context.Context, node, storage, content string) ([]Volume, error) {
	key := viewKey[[]Volume]{viewID{what: "files", node: node, id: storage + ":" + content}}
	return shared(ctx, v, key, func(ctx context.Context) ([]Volume, error) {
		return v.c.Storage.Content(ctx, node, storage, content)
	})
}

// IsShared reports whether all nodes see the same files on a storage. It returns false for an
// unlisted storage.
func (v *View) IsShared(ctx context.Context, node, storage string) (bool, error) {
	storages, err := v.Storages(ctx, node)
	if wire.IsNodeLost(err) {
		storages, err = v.configuredStorages(ctx, node)
	}
	if err != nil {
		return false, err
	}
	return bool(storages.Named(storage).Shared), nil
}

// File is the cached form of [StorageService.Volume].
func (v *View) File(ctx context.Context, node, volid string) (Volume, bool, error) {
	return findVolume(ctx, node, volid, v.Files)
}

// Importable looks up a volume that a disk can be imported from, as the node sees it, with the size
// that the disk will have. A [PlannedFile] is treated as existing; its size is 0 if unknown.
func (v *View) Importable(ctx context.Context, node, volid string) (Volume, bool, error) {
	if file, planned := v.PlannedFile(node, volid); planned {
		return Volume{VolID: volid, Content: "import", Size: codec.Int(file.DiskSize)}, true, nil
	}
	volume, exists, err := v.File(ctx, node, volid)
	if err != nil || !exists || volume.Content != "import" {
		return volume, exists, err
	}
	// The list has the file's size, not the disk's.
	key := viewKey[codec.Int]{viewID{what: "files", node: node, id: volid}}
	volume.Size, err = shared(ctx, v, key, func(ctx context.Context) (codec.Int, error) { return v.c.Storage.virtualSize(ctx, node, volid) })
	return volume, true, err
}

// virtualSize returns the size in bytes of the disk in a volume.
func (s *StorageService) virtualSize(ctx context.Context, node, volid string) (codec.Int, error) {
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		return 0, err
	}
	var volume Volume
	err = s.c.get(ctx, at("nodes", node, "storage", storage, "content", volid), nil, &volume)
	return volume.Size, err
}

// dropFiles invalidates a storage's cached file lists that are at least age old. It does so for all
// nodes, because the storage may be shared.
func (v *View) dropFiles(storage string, age time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	now := v.c.Clock.Now()
	for key, entry := range v.entries {
		if read := key.of(); now.Sub(entry.start) >= age && read.what == "files" && strings.HasPrefix(read.id, storage+":") {
			delete(v.entries, key)
		}
	}
}
