package vmsettings

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// The capabilities that the table's rows require.
var (
	hardware = settings.Use{Capability: "vm.hardware", Action: "set the VM's hardware"}
	images   = settings.Use{Capability: "vm.cdrom", Action: "insert images into the VM's CD-ROM drives", Object: "iso", Name: func(drive map[string]attr.Value) string {
		storage, _, _ := codec.SplitVolID(settings.TextOf(drive["volume_id"]))
		return storage
	}}
	hostCDROM = settings.Use{Capability: "vm.host-cdrom", Action: "give the VM the node's optical drive", If: attributeIsOneOf("volume_id", hostDrive)}
	// The node's hardware RNG requires a separate privilege.
	hardwareRNG = settings.Use{Capability: "vm.hwrng", Action: "give the VM the node's hardware RNG", If: attributeIsOneOf("source", "/dev/hwrng")}
	customCPU   = settings.Use{
		Capability: "vm.cpu-model", Action: "give the VM a custom CPU model", Object: "cpu", Name: customCPUModel,
		If: func(cpu map[string]attr.Value) bool { return customCPUModel(cpu) != "" },
	}
	waitUses = []settings.Use{
		{Capability: "vm.addresses", Action: "wait for the VM's agent", If: attributeIsOneOf("wait_for", WaitAgent, WaitCloudInit, guestschema.WaitAddresses)},
		{Capability: "vm.cloud-init-status", Action: "wait for cloud-init", If: attributeIsOneOf("wait_for", WaitCloudInit)},
	}
)

func customCPUModel(cpu map[string]attr.Value) string {
	return proxmox.CustomCPUModel(settings.TextOf(cpu["type"]))
}

// mapped returns the capability for a device from one of the cluster's resource mappings.
func mapped(capability, action, object string) settings.Use {
	return settings.Use{Capability: capability, Action: action, Object: object, Name: func(device map[string]attr.Value) string { return settings.TextOf(device["mapping"]) }}
}

// attributeIsOneOf returns a predicate that matches devices whose attribute has one of the given values.
func attributeIsOneOf(attribute string, words ...string) func(map[string]attr.Value) bool {
	return func(device map[string]attr.Value) bool {
		return slices.Contains(words, settings.TextOf(device[attribute]))
	}
}
