package proxmox

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// StorageService reads storages.
type StorageService struct {
	c *Client
	// loading are the files that are being loaded, as [File].
	loading sync.Map
}

// NodeStorage is a storage as one node sees it. Sizes are in bytes.
type NodeStorage struct {
	Storage string `json:"storage"`
	// Type is the plugin: "dir", "lvmthin", "nfs" …
	Type string `json:"type"`
	// Content is what it may hold ("images", "rootdir", "iso" …).
	Content NameList   `json:"content"`
	Enabled codec.Bool `json:"enabled"`
	Active  codec.Bool `json:"active"`
	Shared  codec.Bool `json:"shared"`
	Total   codec.Int  `json:"total"`
	Used    codec.Int  `json:"used"`
	Avail   codec.Int  `json:"avail"`
	// Formats is filled by [StorageService.List] only.
	Formats codec.DiskFormats `json:"format"`
}

// ZFS is the type of the one kind of storage whose volumes PVE replicates.
const ZFS = "zfspool"

// NameList is a list of names, sorted, such as kinds of content; PVE sends it in
// an order that changes from call to call.
type NameList []string

// UnmarshalText reads PVE's comma-separated list.
func (l *NameList) UnmarshalText(text []byte) error {
	*l = strings.FieldsFunc(string(text), func(r rune) bool { return r == ',' })
	slices.Sort(*l)
	return nil
}

// Allows reports whether the storage may hold a kind of content.
func (s NodeStorage) Allows(content string) bool { return slices.Contains(s.Content, content) }

// StorageConfig is a storage as the cluster's configuration has it.
type StorageConfig struct {
	Storage  string     `json:"storage"`
	Disabled codec.Bool `json:"disable"`
	// Nodes are those that the storage is limited to; none means all.
	Nodes NameList `json:"nodes"`
	// Path is the folder of one that has files.
	Path string `json:"path"`
}

// Volume is a volume of a storage. Sizes are in bytes.
type Volume struct {
	// VolID is the volume's id, "storage:name".
	VolID   string    `json:"volid"`
	Content string    `json:"content"`
	Format  string    `json:"format"`
	Size    codec.Int `json:"size"`
	// Used is what it takes on the storage, 0 when that is not known.
	Used codec.Int `json:"used"`
	// VMID is the guest that owns it, 0 for none.
	VMID codec.Int `json:"vmid"`
	// CTime is the creation time, seconds since 1970.
	CTime     codec.Int  `json:"ctime"`
	Notes     string     `json:"notes"`
	Protected codec.Bool `json:"protected"`
}

// Written is when the volume was written.
func (v Volume) Written() string { return time.Unix(int64(v.CTime), 0).UTC().Format(time.RFC3339) }

// Same reports whether a volume has the size and the time of another one.
func (v Volume) Same(other Volume) bool { return v.Size == other.Size && v.CTime == other.CTime }

// List lists the storages of a node that the token may see.
func (s *StorageService) List(ctx context.Context, node string) ([]NodeStorage, error) {
	var storages []NodeStorage
	err := s.c.get(ctx, at("nodes", node, "storage"), url.Values{"format": {codec.FormatBool(true)}}, &storages)
	return storages, err
}

// Configs lists the storages that the token may see, whatever node they are on.
// A node's own list does not tell a disabled storage from one of other nodes.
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

// Content lists the volumes of a storage, of one kind of content or, with "",
// of all. It needs Datastore.Audit or Datastore.AllocateSpace; volumes of
// guests that the token may not read are left out. That the storage does not exist
// is believed only of a node with quorum.
func (s *StorageService) Content(ctx context.Context, node, storage, content string) ([]Volume, error) {
	query := url.Values{}
	setGiven(query, "content", content)
	var volumes []Volume
	path := at("nodes", node, "storage", storage, "content")
	err := s.c.get(ctx, path, query, &volumes)
	if apierrors.IsNoStorage(err) {
		err = s.c.get(s.c.Proving(ctx), path, query, &volumes)
	}
	return volumes, err
}

// Volume finds a volume in the content list of its storage, as the node sees
// it.
func (s *StorageService) Volume(ctx context.Context, node, volid string) (Volume, bool, error) {
	return findVolume(ctx, node, volid, s.Content)
}

// findVolume looks a volume up in a list that it has read.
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

// KindOf is the kind of the guest that a backup is of, "" where its name does not tell:
// backup/vzdump-lxc-110-….tar.zst, or backup/ct/110/… on a Proxmox Backup Server.
func KindOf(backup string) guestconfig.Kind {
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

// backupOwner finds the id of the guest that a backup is of in its name.
var backupOwner = regexp.MustCompile(`:backup/(?:vzdump-(?:qemu|lxc)-|vm/|ct/)(\d+)[-/]`)

// OwnerOf is the id of the guest that a backup is of, "" where its name does not tell.
func OwnerOf(backup string) string {
	found := backupOwner.FindStringSubmatch(backup)
	if found == nil {
		return ""
	}
	return found[1]
}

// BackupConfig reads the configuration of the guest that is in a backup, without the disks of
// a VM that are not. It needs VM.Backup
// on that guest's id, and Datastore.AllocateSpace on the storage, as restoring it does.
func (s *StorageService) BackupConfig(ctx context.Context, node, volid string) (*guestconfig.Config, error) {
	var file string
	if err := s.c.get(ctx, at("nodes", node, "vzdump", "extractconfig"), url.Values{"volume": {volid}}, &file); err != nil {
		return nil, err
	}
	config := guestconfig.New(KindOf(volid), node, 0)
	var notes []string
	for line := range strings.Lines(file) {
		line = strings.TrimRight(line, "\n")
		// VMs' have lines besides that say which data belongs to which drive.
		if note, isNote := strings.CutPrefix(line, "#"); isNote && !strings.HasPrefix(note, "qmdump#") {
			if text, err := url.PathUnescape(note); err == nil {
				note = text
			}
			notes = append(notes, note)
		}
		if key, value, isSetting := strings.Cut(line, ": "); isSetting && !strings.HasPrefix(line, "#") {
			config.Set(key, value)
		}
	}
	if len(notes) > 0 {
		config.Set("description", strings.Join(notes, "\n"))
	}
	for slot, disk := range config.Disks() {
		if included, told := disk.Get("backup"); told && included == "0" {
			delete(config.Current, slot)
		}
	}
	return config, nil
}

// Delete removes an ISO image whose name nobody else uses, and waits until it is gone. It
// returns nil where it is gone already. It needs Datastore.Allocate on the storage.
func (s *StorageService) Delete(ctx context.Context, node, volid string) error {
	storage, name, err := codec.SplitVolID(volid)
	if err != nil {
		return err
	}
	if !strings.HasPrefix(name, "iso/") {
		return fmt.Errorf("%s is no ISO image: only these are deleted by name", volid)
	}
	defer s.c.View.dropFiles(storage, 0)
	// Deleting what is gone succeeds, so that a lost answer is resolved by asking again: the
	// name is never given to another file.
	return s.c.Retry(ctx, func() (again bool, err error) {
		err = s.remove(ctx, node, storage, volid)
		return ctx.Err() == nil && apierrors.CanRetryChange(err), err
	})
}

// OtherFileError says that a file was left alone, since it is not the one that was meant.
type OtherFileError struct{ Meant, Found Volume }

func (e *OtherFileError) Error() string {
	return fmt.Sprintf("%s is not the file that it was: it had %d bytes, written at %s, and has %d, written at %s",
		e.Meant.VolID, int64(e.Meant.Size), e.Meant.Written(), int64(e.Found.Size), e.Found.Written())
}

// DeleteFile removes an ISO image, a container template or a disk image for import, as
// long as it has the size and the time that it had. Otherwise it is left alone, and the
// error is an [*OtherFileError]. It returns nil where it is gone already, and needs
// Datastore.Allocate on the storage, and Datastore.Audit.
func (s *StorageService) DeleteFile(ctx context.Context, node string, file Volume) error {
	storage, name, err := codec.SplitVolID(file.VolID)
	if err != nil {
		return err
	}
	if content, _, _ := strings.Cut(name, "/"); !slices.Contains([]string{"iso", "vztmpl", "import"}, content) {
		return fmt.Errorf("%s is neither an ISO image, a container template nor an image for import", file.VolID)
	}
	defer s.c.View.dropFiles(storage, 0)
	return s.c.Retry(ctx, func() (again bool, err error) {
		found, there, err := s.Volume(ctx, node, file.VolID)
		switch {
		case apierrors.IsNotFound(err): // Its storage is gone.
			return false, nil
		case err != nil || !there:
			return false, err
		case !file.Same(found):
			return false, &OtherFileError{Meant: file, Found: found}
		}
		err = s.remove(ctx, node, storage, file.VolID)
		return ctx.Err() == nil && apierrors.CanRetryChange(err), err
	})
}

func (s *StorageService) remove(ctx context.Context, node, storage, volid string) error {
	upid, err := s.c.startTask(ctx, http.MethodDelete, at("nodes", node, "storage", storage, "content", volid), nil)
	if err != nil {
		return err
	}
	_, err = s.c.Tasks.Wait(ctx, upid, WaitOptions{})
	return err
}

// Files lists the files of a storage of one kind of content, such as "iso", as a node
// sees them.
func (v *View) Files(ctx context.Context, node, storage, content string) ([]Volume, error) {
	key := viewKey[[]Volume]{viewPlace{what: "files", node: node, id: storage + ":" + content}}
	return shared(ctx, v, key, func(ctx context.Context) ([]Volume, error) {
		return v.c.Storage.Content(ctx, node, storage, content)
	})
}

// IsShared reports whether all nodes see the same files on a storage. One that is not
// listed has none.
func (v *View) IsShared(ctx context.Context, node, storage string) (bool, error) {
	storages, err := v.Storages(ctx, node)
	if err != nil {
		return false, err
	}
	i := slices.IndexFunc(storages, func(s NodeStorage) bool { return s.Storage == storage })
	return i >= 0 && bool(storages[i].Shared), nil
}

// File is [StorageService.Volume] out of a list that all readers share.
func (v *View) File(ctx context.Context, node, volid string) (Volume, bool, error) {
	return findVolume(ctx, node, volid, v.Files)
}

// Images lists the ISO images of a storage, as the node sees it.
func (v *View) Images(ctx context.Context, node, storage string) ([]Volume, error) {
	return v.Files(ctx, node, storage, "iso")
}

// Snippets lists the snippets of a storage, as the node sees it.
func (v *View) Snippets(ctx context.Context, node, storage string) ([]Volume, error) {
	return v.Files(ctx, node, storage, "snippets")
}

// Importable finds a volume that a disk may be a copy of, as the node sees it, with the size
// that the disk will have. A [PlannedFile] counts as there; its size may be 0 for unknown.
func (v *View) Importable(ctx context.Context, node, volid string) (Volume, bool, error) {
	if file, planned := v.PlannedFile(node, volid); planned {
		return Volume{VolID: volid, Content: "import", Size: codec.Int(file.DiskSize)}, true, nil
	}
	volume, exists, err := v.File(ctx, node, volid)
	if err != nil || !exists || volume.Content != "import" {
		return volume, exists, err
	}
	// The list has the size of the file.
	key := viewKey[codec.Int]{viewPlace{what: "files", node: node, id: volid}}
	volume.Size, err = shared(ctx, v, key, func(ctx context.Context) (codec.Int, error) { return v.c.Storage.virtualSize(ctx, node, volid) })
	return volume, true, err
}

// virtualSize is the size of the disk that is in a volume, in bytes.
func (s *StorageService) virtualSize(ctx context.Context, node, volid string) (codec.Int, error) {
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		return 0, err
	}
	var volume Volume
	err = s.c.get(ctx, at("nodes", node, "storage", storage, "content", volid), nil, &volume)
	return volume.Size, err
}

// dropFiles forgets what was read that long ago of the files of a storage, which may be
// shared by all nodes.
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
