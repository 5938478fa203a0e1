package vmmodel

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// CloneRoute describes how a clone gets to its target node.
type CloneRoute struct {
	// Node is where PVE creates the clone, or "" for the template's node. If that is not the target
	// Node, the VM is migrated before its first start.
	Node string
	// Storage and Format apply to the clone's disks on that node. "" keeps the template's.
	Storage, Format string
	// Local is the storage that prevents a direct clone to the target node, or "" if there is none.
	Local string
}

// FindCloneRoute works out how to clone a template to a node and storage, or why that is impossible. PVE
// clones to another node only between shared storages. Anything else is cloned on the template's
// node, and a migration then copies its disks.
func FindCloneRoute(ctx context.Context, client *proxmox.Client, template *guestconfig.Config, node, storage string) (CloneRoute, error) {
	drives := driveStorages(template)
	if len(drives) == 0 {
		return CloneRoute{Node: node}, nil // PVE would reject a storage of another node.
	}
	if node == "" || node == template.Node {
		return CloneRoute{Node: node, Storage: storage}, nil
	}
	here, err := client.View.Storages(ctx, template.Node)
	if err != nil {
		return CloneRoute{}, err
	}
	locals := slices.DeleteFunc(append(slices.Sorted(maps.Values(drives)), storage), func(name string) bool {
		return name == "" || bool(here.Usable(name).Shared)
	})
	if len(locals) == 0 {
		return CloneRoute{Node: node, Storage: storage}, nil
	}
	if device := HostDeviceSlot(template); device != "" {
		return CloneRoute{}, fmt.Errorf("the template's %s is a host device of %s, which prevents the clone's migration to the target node", device, template.Node)
	}
	there, err := client.View.Storages(ctx, node)
	if err != nil {
		return CloneRoute{}, err
	}
	found := CloneRoute{Node: template.Node, Storage: storage, Local: locals[0]}
	if storage != "" && !here.Usable(storage).Allows(Kind.Content) {
		found.Storage = ""
		if !there.Usable(storage).Features().Files {
			found.Format = "raw" // PVE does not convert disks when it copies them.
		}
	}
	for _, slot := range slices.Sorted(maps.Keys(drives)) {
		beside := here.Usable(cmp.Or(found.Storage, drives[slot]))
		if beside.Features().Thick && !bool(beside.Shared) && slices.Contains(beside.Formats.Supported(), "qcow2") {
			found.Format = "raw" // PVE cannot copy a stopped VM's qcow2 volumes from LVM.
		}
		if err := checkCopy(template, slot, found, storage, here, there); err != nil {
			return CloneRoute{}, fmt.Errorf("the template's %s is on the storage %s of %s: %w", slot, drives[slot], template.Node, err)
		}
	}
	return found, nil
}

// HostDeviceSlot returns a slot in which the template uses a host device without a resource mapping,
// or "" if there is none.
func HostDeviceSlot(template *guestconfig.Config) string {
	for _, slot := range slices.Sorted(maps.Keys(template.Current)) {
		value := template.Get(slot)
		switch {
		case slot == "ivshmem", vmsettings.ParallelGroup.Has(slot), vmsettings.SerialGroup.Has(slot) && value != vmsettings.SerialSocket, IsPassthrough(slot, value):
			return slot
		}
	}
	return ""
}

// IsPassthrough reports whether a slot contains a PCI or USB device given by its host address.
func IsPassthrough(slot, value string) bool {
	host, _ := settings.Prop{Name: "host", Bare: true}.Get(value)
	if vmsettings.USBGroup.Has(slot) {
		return host != "" && !strings.EqualFold(host, "spice")
	}
	return host != "" && vmsettings.PCIGroup.Has(slot)
}

// checkCopy returns an error if PVE cannot copy one of a template's drives to the target node and
// storage.
func checkCopy(template *guestconfig.Config, slot string, found CloneRoute, storage string, here, there proxmox.NodeStorages) error {
	disk, err := codec.ParseDisk(template.Get(slot))
	if err != nil {
		return err
	}
	from := here.Usable(disk.Storage())
	to := there.Usable(cmp.Or(storage, disk.Storage()))
	isImage := disk.IsCDROM() && !disk.IsCloudInit()
	switch {
	case isImage && !bool(from.Shared):
		return fmt.Errorf("PVE does not copy ISO images, so %s has to be ejected from the template's drive", disk.Volume)
	case isImage, found.Storage != "", bool(from.Shared) && storage == "":
		return nil // The drive stays where it is, or is cloned directly to its storage.
	case bool(from.Shared):
		return fmt.Errorf("PVE does not copy disks from a shared storage during a migration, and the template's node has no storage %s to clone them to", storage)
	case to.Storage == "" && storage != "":
		return nil // The general storage check reports a storage that is misspelled or missing on that node.
	case !to.Allows(Kind.Content):
		return fmt.Errorf("the target node has no storage %s for disks, so set the VM's storage attribute to one of that node's storages", disk.Storage())
	case from.Features().ZFSStreams != to.Features().ZFSStreams:
		return fmt.Errorf("PVE copies disks from ZFS only to ZFS, and to ZFS only from ZFS, but the target storage %s is of type %s", to.Storage, to.Type)
	}
	return nil
}

// driveStorages returns the storages of a template's disks, firmware volumes and ISO images, by
// slot. Cloning a template that has none creates no volumes.
func driveStorages(template *guestconfig.Config) map[string]string {
	storages := map[string]string{}
	for slot, value := range template.Current {
		drive, err := codec.ParseDisk(value)
		isDrive := vmsettings.DisksGroup.Has(slot) || vmsettings.EFIGroup.Has(slot) || vmsettings.TPMGroup.Has(slot)
		if err == nil && isDrive && drive.Storage() != "" {
			storages[slot] = drive.Storage()
		}
	}
	return storages
}
