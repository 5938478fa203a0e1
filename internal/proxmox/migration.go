package proxmox

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Migration is what PVE says of moving a VM to another node.
type Migration struct {
	Running codec.Bool `json:"running"`
	// Allowed are the nodes that the VM can move to.
	Allowed []string `json:"allowed_nodes"`
	// Refused says what speaks against each other node. PVE lists those that are
	// allowed here, too, with nothing against them.
	Refused map[string]struct {
		UnavailableStorages []string `json:"unavailable_storages"`
		// UnavailableResources are devices whose resource mappings lack the node.
		UnavailableResources []string `json:"unavailable-resources"`
	} `json:"not_allowed_nodes"`
	LocalDisks []LocalDisk `json:"local_disks"`
	// LocalResources are devices of the node itself that the VM has, those of
	// resource mappings among them. MappedResources bind a VM that runs alone.
	LocalResources  []string `json:"local_resources"`
	MappedResources []string `json:"mapped-resources"`
}

// LocalDisk is a volume or an ISO image of a VM on a storage that is not shared.
type LocalDisk struct {
	VolID     string     `json:"volid"`
	CDROM     codec.Bool `json:"cdrom"`
	VMState   codec.Bool `json:"is_vmstate"`
	Replicate codec.Bool `json:"replicate"`
	// Snapshots are those that refer to it, by name.
	Snapshots map[string]codec.Bool `json:"referenced_in_snapshot"`
}

// SnapshotNames lists the snapshots that refer to the volume for a message, "" for none.
func (d LocalDisk) SnapshotNames() string {
	return strings.Join(slices.Sorted(maps.Keys(d.Snapshots)), ", ")
}

// CheckMigration asks whether a VM could move. It needs VM.Migrate, and the
// node whom the VM is on has to answer.
func (s *VMService) CheckMigration(ctx context.Context, node string, vmid int, target string) (Migration, error) {
	var m Migration
	err := s.c.get(ctx, s.path(node, vmid, "migrate"), url.Values{"target": {target}}, &m)
	return m, err
}

// Refusal says why the VM cannot move to a node; "" when it can. storage is for the
// volumes that have to be copied, "" for the one of the same name there.
func (m Migration) Refusal(target, storage string) string {
	if devices := m.bound(); len(devices) > 0 {
		return "it has devices of its node: " + strings.Join(devices, ", ")
	}
	if disks := m.linked(); len(disks) > 0 {
		return "it is a linked clone that depends on its template's disks there: " + strings.Join(disks, ", ")
	}
	if slices.Contains(m.Allowed, target) {
		return ""
	}
	switch refused, known := m.Refused[target]; {
	case len(refused.UnavailableStorages) > 0 && storage != "":
		return ""
	case len(refused.UnavailableStorages) > 0:
		return "that node has no storage " + strings.Join(refused.UnavailableStorages, ", ")
	case len(refused.UnavailableResources) > 0:
		return "that node is in no resource mapping of " + strings.Join(refused.UnavailableResources, ", ")
	case known:
		return "Proxmox VE does not allow it there (HA rules may bind it to other nodes)"
	}
	return ""
}

// bound are the devices that keep the VM on its node.
func (m Migration) bound() []string {
	devices := slices.DeleteFunc(slices.Clone(m.LocalResources), func(slot string) bool {
		return !bool(m.Running) && slices.Contains(m.MappedResources, slot)
	})
	for _, disk := range m.LocalDisks {
		if strings.HasPrefix(disk.VolID, "/") { // PVE lists it among the volumes, and refuses it in the task.
			devices = append(devices, disk.VolID)
		}
	}
	return devices
}

// linked are the volumes that stand on others of their node. PVE copies none of them.
func (m Migration) linked() []string {
	var volumes []string
	for _, disk := range m.LocalDisks {
		if (codec.Disk{Volume: disk.VolID}).IsLinked() {
			volumes = append(volumes, disk.VolID)
		}
	}
	return volumes
}

// Copied are the volumes that have to be copied, since their storage is not
// shared.
func (m Migration) Copied() []string {
	var volumes []string
	for _, disk := range m.LocalDisks {
		if !bool(disk.CDROM) {
			volumes = append(volumes, disk.VolID)
		}
	}
	return volumes
}

// Images are the images in the VM's drives that are on no shared storage. PVE
// copies none of them, and moves no VM that has one.
func (m Migration) Images() []string {
	var images []string
	for _, disk := range m.LocalDisks {
		if bool(disk.CDROM) && !(codec.Disk{Volume: disk.VolID}).IsCloudInit() {
			images = append(images, disk.VolID)
		}
	}
	slices.Sort(images)
	return images
}

// Migrate starts the move of a VM to another node, while it runs if it does.
// Volumes on storages that are not shared are copied to the storage, "" for the one of
// the same name there.
func (s *VMService) Migrate(ctx context.Context, own *Owned, target, storage string, running bool) (codec.UPID, error) {
	params := url.Values{"target": {target}, "with-local-disks": {codec.FormatBool(true)}}
	setGiven(params, "targetstorage", storage)
	if running {
		params.Set("online", codec.FormatBool(true))
	}
	return s.task(ctx, own, http.MethodPost, []string{"migrate"}, params, undigested)
}

// Migrate starts the move of a container to another node. PVE moves none while it
// runs: one that does is shut down, at most for the timeout, whole seconds, and
// started anew there. The storage is as in [VMService.Migrate].
func (s *ContainerService) Migrate(ctx context.Context, own *Owned, target, storage string, running bool, timeout time.Duration) (codec.UPID, error) {
	params := url.Values{"target": {target}}
	setGiven(params, "target-storage", storage)
	if running {
		params.Set("restart", codec.FormatBool(true))
		params.Set("timeout", strconv.Itoa(max(1, int(timeout.Seconds()))))
	}
	return s.task(ctx, own, http.MethodPost, []string{"migrate"}, params, undigested)
}
