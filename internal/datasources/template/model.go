package template

import (
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// model describes a template. Unknown values are nil.
type model struct {
	VMID         int64                   `tfsdk:"vmid"`
	Name         string                  `tfsdk:"name"`
	Node         string                  `tfsdk:"node"`
	Tags         []string                `tfsdk:"tags"`
	WithTags     []string                `tfsdk:"with_tags"`
	MostRecent   *bool                   `tfsdk:"most_recent"`
	AllowMissing *bool                   `tfsdk:"allow_missing"`
	BootDisk     *string                 `tfsdk:"boot_disk"`
	Disks        map[string]diskModel    `tfsdk:"disks"`
	Network      map[string]networkModel `tfsdk:"network"`
	CloudInit    bool                    `tfsdk:"cloud_init"`
	Shared       *bool                   `tfsdk:"shared"`
}

type diskModel struct {
	VolumeID string   `tfsdk:"volume_id"`
	Storage  string   `tfsdk:"storage"`
	SizeGiB  *float64 `tfsdk:"size_gib"`
}

type networkModel struct {
	Model  string  `tfsdk:"model"`
	Bridge *string `tfsdk:"bridge"`
}

// fromConfig builds the model from a template's configuration and its node's storages.
func fromConfig(config *guestconfig.Config, storages proxmox.NodeStorages) model {
	m := model{
		VMID:    int64(config.VMID),
		Name:    config.Get("name"),
		Node:    config.Node,
		Tags:    tags(config.Get("tags")),
		Disks:   map[string]diskModel{},
		Network: map[string]networkModel{},
	}
	if slot, found := config.BootDisk(); found {
		m.BootDisk = &slot
	}
	for slot, disk := range config.Disks() {
		m.Disks[slot] = fromDisk(disk)
	}
	for slot, nic := range config.NICs() {
		m.Network[slot] = networkModel{Model: nic.Model, Bridge: nic.Bridge}
	}
	for _, drive := range config.CDROMs() {
		m.CloudInit = m.CloudInit || drive.IsCloudInit()
	}
	m.Shared = allShared(m.Disks, storages)
	return m
}

func fromDisk(disk codec.Disk) diskModel {
	m := diskModel{VolumeID: disk.Volume, Storage: disk.Storage()}
	if disk.Size != nil {
		m.SizeGiB = new(settings.InGiB(*disk.Size))
	}
	return m
}

// allShared reports whether all disks are on shared storages. It returns nil if any of the storages
// is unknown.
func allShared(disks map[string]diskModel, storages proxmox.NodeStorages) *bool {
	all := true
	for _, disk := range disks {
		storage, known := storages.Lookup(disk.Storage)
		if !known {
			return nil
		}
		all = all && bool(storage.Shared)
	}
	return &all
}

// tags splits PVE's semicolon-separated list. PVE may return an empty list as a space.
func tags(list string) []string {
	all := codec.SplitList(list)
	slices.Sort(all)
	return append([]string{}, all...)
}
