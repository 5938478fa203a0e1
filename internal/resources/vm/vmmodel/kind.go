package vmmodel

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// Kind describes how VMs differ from containers.
var Kind = &guests.Kind{
	Kind:             guestconfig.KindVM,
	NameAttribute:    "name",
	SourceAttribute:  "template",
	FallbackIdentity: vmsettings.FallbackIdentity,
	Table:            vmsettings.Table,
	Network:          vmsettings.NetworkGroup,
	MAC:              vmsettings.NICMAC{}.Get,
	Clones:           func(settings.Document) bool { return true },
	Content:          "images",
	Addresses:        findAddresses,
	CanAwait:         canAwait, ExpectedAtCreation: expectedAtCreation,
	Awaited: unmetCondition, AddressInputs: addressInputs,
}

// TemplateTable contains the VM settings that clones inherit, and the sources of the template's
// disks.
var TemplateTable = configuredOnly(vmsettings.Table.Without(func(s *settings.Setting) bool {
	if slices.Contains([]string{"host_device", vmsettings.HeldName, vmsettings.LUNName, vmsettings.CertificatesName}, s.Name) {
		return true
	}
	kept := []string{"import_from", guests.MovedFromName, "unknown_disks", "password_wo_version", vmsettings.DriveSlotName, vmsettings.DriveStorageName}
	return s.Source == settings.Local && !slices.Contains(kept, s.Name)
}, "on_boot", vmsettings.StartupGroup.Name, vmsettings.MigrationGroup.Name))

// configuredOnly changes a table so that it reports only configured settings.
func configuredOnly(g *settings.Group) *settings.Group {
	for i := range g.Settings {
		g.Settings[i].Filled = false
	}
	for _, sub := range g.Groups {
		configuredOnly(sub)
	}
	return g
}

// TemplateKind is the VM kind with fewer settings.
var TemplateKind = &guests.Kind{
	Kind: guestconfig.KindVM, NameAttribute: "name", FallbackIdentity: vmsettings.FallbackIdentity, Table: TemplateTable, Network: vmsettings.NetworkGroup, MAC: vmsettings.NICMAC{}.Get, Content: "images",
	OnlyTemplates: true, RenewClones: "change reinstall.trigger of the VMs", VolumesWithoutSource: disksWithoutImage,
}

// disksWithoutImage is the template's [guests.Kind.VolumesWithoutSource]. The state decides for a disk that the
// configuration does not list.
func disksWithoutImage(config, state settings.Document, actual attr.Value) (slots []string, hasSource bool) {
	configured, prior := config.Disks(), state.Disks()
	existing := slices.AppendSeq(slices.Collect(maps.Keys(prior)), maps.Keys(settings.Entries(settings.Fields(actual)["disks"])))
	for _, slot := range existing {
		disk := configured[slot]
		if !settings.IsKnown(disk) {
			disk = prior[slot]
		}
		if settings.IsNull(settings.Fields(disk)["import_from"]) {
			slots = append(slots, slot)
		}
	}
	return slots, len(slots) < len(existing)
}

// unmetCondition is the VM's [guests.Kind.Awaited].
func unmetCondition(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, d settings.Document, what string) (string, error) {
	switch what {
	case vmsettings.WaitAgent:
		return "", client.VMs.AgentPing(ctx, config.Node, config.VMID)
	case vmsettings.WaitCloudInit:
		if !HasSeed(d) && !mayHaveCloudInitData(config.Current) && !mayHaveCloudInitData(config.Pending) {
			return "", client.VMs.AgentPing(ctx, config.Node, config.VMID) // cloud-init does not run without a datasource.
		}
		if isDone, err := client.VMs.CloudInitDone(ctx, config.Node, config.VMID); isDone || err != nil {
			return "", err
		}
		return "cloud-init has not finished", nil
	}
	found, err := agentAddresses(ctx, client, config, d)
	return Expected(guests.EffectiveValues(config), d).Missing(found), err
}

// mayHaveCloudInitData reports whether a VM's settings may give cloud-init a datasource. Besides Proxmox VE's drive, any
// medium may be a seed, and the serial number or QEMU's arguments may name a server.
func mayHaveCloudInitData(values map[string]string) bool {
	for slot, value := range values {
		drive, err := codec.ParseDisk(value)
		isDrive := guestconfig.DiskSlots.Has(slot) && err == nil
		hasMedium := drive.IsCDROM() && !HasNoMedium(value)
		if isDrive && (drive.IsCloudInit() || hasMedium) {
			return true
		}
	}
	_, hasSerial := settings.Prop{Name: "serial"}.Get(values["smbios1"])
	return hasSerial || values["args"] != ""
}
