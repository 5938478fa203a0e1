package lifecycle

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// VMSpec describes a VM to create without a template.
type VMSpec struct {
	Node string
	// Settings are PVE's configuration keys, including volumes: "scsi0", "ide2", "net0" and so on. If Pool is set,
	// "tags" is not sent and the caller has to write it afterwards, because PVE checks the privilege for tags only on
	// the guest, which is not in the pool yet.
	Settings map[string]string
	Pool     string
	Name     string
	// Description is the user's text for the VM's notes, without the ownership marker.
	Description string
	// UID is the unique ID in the new VM's ownership marker. See [records.NewUID].
	UID string
	// Source is written to the Progress field of the ownership marker. It may be empty.
	Source string
	// VMID is a free VMID in the client's range, or 0 to allocate one.
	VMID int
	// Progress receives status messages and the lines of the task log. It may be nil.
	Progress func(line string)
}

// CreateVM creates a VM without a template. As with [CreateClone], its ownership marker contains "creating" until the
// caller's last configuration write. PVE writes the configuration once all volumes exist, and removes them if one
// cannot be created.
func CreateVM(ctx context.Context, c *proxmox.Client, s VMSpec) (Created, error) {
	o := createRequest{
		kind: guestconfig.KindVM, node: s.Node, taskNode: s.Node, storages: storagesOf(s.Settings),
		name: s.Name, description: s.Description, uid: s.UID, source: s.Source, vmid: s.VMID, pool: s.Pool, progress: s.Progress,
		operation: "create", capability: "vm.create-without-template", scope: privileges.Scope{},
		filled: func(*guestconfig.Config) []string { return storagesOf(importsIn(s.Settings)) },
		call: func(ctx context.Context, vmid int, description string) (codec.UPID, error) {
			if err := checkImportSources(ctx, c, s.Node, s.Settings); err != nil {
				return codec.UPID{}, err
			}
			settings := maps.Clone(s.Settings)
			if s.Pool != "" {
				delete(settings, "tags")
			}
			return c.VMs.Create(ctx, proxmox.CreateVMRequest{
				Node: s.Node, VMID: vmid, Name: s.Name, Description: description, Settings: settings, Pool: s.Pool,
			})
		},
	}
	o.scope["images"] = o.storages
	return createGuest(ctx, c, o)
}

// storagesOf returns the storages on which a new VM's disks are created.
func storagesOf(settings map[string]string) []string {
	var storages []string
	for _, slot := range slices.Sorted(maps.Keys(settings)) {
		if !guestconfig.VolumeSlots.Has(slot) {
			continue
		}
		disk, err := codec.ParseDisk(settings[slot])
		if err != nil || disk.IsCDROM() || disk.IsCloudInit() {
			continue
		}
		if disk.Storage() != "" && !slices.Contains(storages, disk.Storage()) {
			storages = append(storages, disk.Storage())
		}
	}
	return storages
}
