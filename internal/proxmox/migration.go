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
	"terraform-provider-proxmox/internal/runfacts"
)

// Migration is the result of PVE's precondition check for migrating a VM.
type Migration struct {
	Running codec.Bool `json:"running"`
	// Allowed lists the nodes that the VM can migrate to.
	Allowed []string `json:"allowed_nodes"`
	// Refused contains the obstacles for each other node. PVE also lists allowed nodes here,
	// without any.
	Refused map[string]struct {
		UnavailableStorages []string `json:"unavailable_storages"`
		// UnavailableResources are devices whose resource mappings do not include the node.
		UnavailableResources []string `json:"unavailable-resources"`
		// Outdated is set during an upgrade of the cluster.
		Outdated *OutdatedNodeError `json:"guest-identity-unsupported"`
	} `json:"not_allowed_nodes"`
	LocalDisks []LocalDisk `json:"local_disks"`
	// LocalResources are the VM's node-local devices, including mapped ones. MappedResources
	// prevent migration only while the VM is running.
	LocalResources  []string `json:"local_resources"`
	MappedResources []string `json:"mapped-resources"`
}

// LocalDisk is a volume or an ISO image of a VM on a storage that is not shared.
type LocalDisk struct {
	VolID     string     `json:"volid"`
	Slot      string     `json:"drivename"`
	Attached  codec.Bool `json:"is_attached"`
	CDROM     codec.Bool `json:"cdrom"`
	VMState   codec.Bool `json:"is_vmstate"`
	Replicate codec.Bool `json:"replicate"`
	// Snapshots are the snapshots that refer to the volume, by name.
	Snapshots map[string]codec.Bool `json:"referenced_in_snapshot"`
}

// SnapshotNames formats the snapshots that refer to the volume for a message. It returns "" if
// there are none.
func (d LocalDisk) SnapshotNames() string {
	return strings.Join(slices.Sorted(maps.Keys(d.Snapshots)), ", ")
}

// CheckMigration checks whether a VM can be migrated. It needs VM.Migrate, and the VM's node must
// be reachable.
func (s *VMService) CheckMigration(ctx context.Context, node string, vmid int, target string) (Migration, error) {
	var m Migration
	err := s.c.get(ctx, s.path(node, vmid, "migrate"), url.Values{"target": {target}}, &m)
	view := s.c.View
	if m.lacksNothing(target) && len(view.savedHARules()) > 0 {
		delete(m.Refused, target) // Only HA objects, and [HAService.Affinity] tells whether it still will.
	}
	return m.Without(target,
		func(storage string) bool { return view.plansStorageOn(ctx, storage, target) },
		func(slot string) bool { return view.plansMappingOn(ctx, Guest{Node: node, VMID: vmid}, slot, target) }), err
}

// Without returns the result without some of the storages and mapped devices that the target node lacks.
func (m Migration) Without(target string, isStorage, isSlot func(string) bool) Migration {
	if m.lacksNothing(target) {
		return m
	}
	lacks := m.Refused[target]
	lacks.UnavailableResources = slices.DeleteFunc(slices.Clone(lacks.UnavailableResources), isSlot)
	lacks.UnavailableStorages = slices.DeleteFunc(slices.Clone(lacks.UnavailableStorages), isStorage)
	m.Refused = maps.Clone(m.Refused)
	m.Refused[target] = lacks
	if m.lacksNothing(target) {
		delete(m.Refused, target)
	}
	return m
}

func (m Migration) lacksNothing(target string) bool {
	lacks := m.Refused[target]
	return len(lacks.UnavailableResources)+len(lacks.UnavailableStorages) == 0 && lacks.Outdated == nil
}

// plansStorageOn reports whether the plan enables a storage on a node.
func (v *View) plansStorageOn(ctx context.Context, storage, node string) bool {
	if !v.seesPlanned(StoragesPath, storage) {
		return false
	}
	config, isVisible, _ := v.StorageConfig(ctx, storage) // After an error, PVE's response stands.
	return isVisible && bool(config.on(node).Enabled)
}

// plansMappingOn reports whether the plan gives the mapping of a VM's device an entry for a node.
func (v *View) plansMappingOn(ctx context.Context, vm Guest, slot, node string) bool {
	kind := map[string]ObjectPath{"usb": "usb", "hostpci": "pci", "virtiofs": "dir"}[strings.TrimRight(slot, "0123456789")]
	return slices.ContainsFunc(v.planned("/cluster/mapping/"+kind), func(mapping runfacts.Object) bool {
		config, err := v.VMConfig(ctx, vm.Node, vm.VMID)
		namesIt := func(property string) bool {
			return slices.Contains([]string{"mapping=" + mapping.ID, "dirid=" + mapping.ID, mapping.ID}, property)
		}
		return err == nil && Object(mapping.Values).MapsNode(node) && slices.ContainsFunc(strings.Split(config.Get(slot), ","), namesIt)
	})
}

// Refusal returns why the VM cannot migrate to a node, or "" if it can. storage is the target for
// volumes that must be copied, or "" for the storage of the same name on that node.
func (m Migration) Refusal(target, storage string) string {
	if devices := m.localDevices(); len(devices) > 0 {
		return "it uses node-local devices: " + strings.Join(devices, ", ")
	}
	if disks := m.linked(); len(disks) > 0 {
		return "it is a linked clone that depends on its template's local disks: " + strings.Join(disks, ", ")
	}
	if slices.Contains(m.Allowed, target) {
		return ""
	}
	switch refused, known := m.Refused[target]; {
	case refused.Outdated != nil:
		return refused.Outdated.Error()
	case len(refused.UnavailableStorages) > 0 && storage != "":
		return ""
	case len(refused.UnavailableStorages) > 0:
		return "the target node has no storage " + strings.Join(refused.UnavailableStorages, ", ")
	case len(refused.UnavailableResources) > 0:
		return "the target node is not in the resource mapping of " + strings.Join(refused.UnavailableResources, ", ")
	case known:
		return "Proxmox VE does not allow it on that node (HA rules may restrict it to other nodes)"
	}
	return ""
}

// localDevices returns the devices that tie the VM to its node.
func (m Migration) localDevices() []string {
	devices := slices.DeleteFunc(slices.Clone(m.LocalResources), func(slot string) bool {
		return !bool(m.Running) && slices.Contains(m.MappedResources, slot)
	})
	for _, disk := range m.LocalDisks {
		if strings.HasPrefix(disk.VolID, "/") { // PVE lists it as a volume, but rejects it in the task.
			devices = append(devices, disk.VolID)
		}
	}
	return devices
}

// linked returns the linked-clone volumes, which depend on base volumes on their node. PVE cannot
// copy them.
func (m Migration) linked() []string {
	var volumes []string
	for _, disk := range m.LocalDisks {
		if (codec.Disk{Volume: disk.VolID}).IsLinked() {
			volumes = append(volumes, disk.VolID)
		}
	}
	return volumes
}

// Copied returns the volumes that must be copied because their storage is not shared.
func (m Migration) Copied() []string {
	var volumes []string
	for _, disk := range m.LocalDisks {
		if !bool(disk.CDROM) {
			volumes = append(volumes, disk.VolID)
		}
	}
	return volumes
}

// Images returns the ISO images in the VM's drives that are not on shared storage. PVE does not
// copy them, and does not migrate a VM that has one.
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

// Migrate starts migrating a VM to another node, online if it is running. Volumes on non-shared
// storage are copied to storage or, if that is "", to the storage of the same name on the target.
// storage may be a [StorageMap.Parameter].
func (s *VMService) Migrate(ctx context.Context, own *Owned, target, storage string, running bool) (codec.UPID, error) {
	params := url.Values{"target": {target}, "with-local-disks": {codec.FormatBool(true)}}
	setNonEmpty(params, "targetstorage", storage)
	if running {
		params.Set("online", codec.FormatBool(true))
	}
	return s.task(ctx, own, Write{Op: OpRename}, http.MethodPost, []string{"migrate"}, params, withoutDigest)
}

// Migrate starts migrating a container to another node. PVE cannot migrate containers live, so a
// running one is shut down, within the timeout in whole seconds, and restarted on the target.
// storage is as in [VMService.Migrate].
func (s *ContainerService) Migrate(ctx context.Context, own *Owned, target, storage string, running bool, timeout time.Duration) (codec.UPID, error) {
	params := url.Values{"target": {target}}
	setNonEmpty(params, "target-storage", storage)
	if running {
		params.Set("restart", codec.FormatBool(true))
		params.Set("timeout", strconv.Itoa(max(1, int(timeout.Seconds()))))
	}
	return s.task(ctx, own, Write{Op: OpRename}, http.MethodPost, []string{"migrate"}, params, withoutDigest)
}
