package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// A seed and Proxmox VE's cloud-init drive have the same label, and cloud-init reads only the one with the higher
// device name. So a new VM loses the drive, and an existing one that has both gets a warning.

// mayGetSeed reports whether a VM has an image that cloud-init reads, or an unknown one.
func mayGetSeed(c *guestplan.Change) bool {
	return vmmodel.HasSeed(c.Plan) || guestplan.SwapsSharedSeed(c.Plan, settings.Document{})
}

// hasSeed is [mayGetSeed] for a warning, which not every unknown image deserves.
func hasSeed(c *guestplan.Change) bool {
	return vmmodel.HasSeed(c.Plan) || slices.ContainsFunc(plannedDrives(c), func(slot string) bool { return expectsSeed(c, slot) })
}

// resolveDisplacedDrive finds out whether the token may remove a new VM's cloud-init drive.
func (d *vmDraft) resolveDisplacedDrive(ctx context.Context) {
	if !d.Creates() || !inherits(d.Plan) || !mayGetSeed(d.Change) {
		return
	}
	scope := privileges.Scope{}
	if vmid := d.Plan.VMID(); vmid != 0 && !d.HasUnknown("pool") {
		scope["vmid"] = []string{strconv.Itoa(vmid)}
	}
	if pool := guests.PoolOf(d.Plan, d.Defaults); pool != "" {
		scope["pool"] = []string{pool}
	}
	d.keepsDrive = !tfbase.Use{Capability: "vm.cloud-init", Scope: scope}.IsGranted(ctx, d.Client)
}

// removeDisplacedDrive predicts that a new VM loses its cloud-init drive. before has the values from before the
// settings were written.
func (v *vmFacts) removeDisplacedDrive(c *guestplan.Change, values *predict.Values, before map[string]string) {
	isNewVM := c.IsAsCopied() && !c.Kind.OnlyTemplates
	if !isNewVM || v.keepsDrive || !mayGetSeed(c) {
		return
	}
	slot := vmmodel.DisplacedDrive(before, "", c.Config)
	switch drive := values.Get(slot); {
	case slot == "", drive.Volume() != "" && !drive.IsCloudInit(): // The seed has taken its slot.
	case c.Creates() && drive.IsCloudInit() && vmmodel.HasSeed(c.Plan):
		values.Set(slot, predict.Value{})
	default:
		values.Set(slot, predict.Unknown)
	}
}

const (
	twoDrivesSummary = "cloud-init may ignore the seed: the VM also has a cloud-init drive"
	twoDrivesCause   = " Both drives have the label cidata, and cloud-init reads only the one with the higher device name."
)

// warnOfSecondDrive warns of an existing VM that has both a seed and a cloud-init drive after the apply.
func warnOfSecondDrive(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.UpdatesInPlace() || !hasSeed(c) {
		return
	}
	switch slot, who := c.After().CloudInitDrive(), c.Kind.Describe(c.State); {
	case slot == "":
	case settings.IsNull(c.Config.Values["cloud_init"]):
		f.AddWarning(twoDrivesSummary, fmt.Sprintf("%s may boot with the data of Proxmox VE's cloud-init drive in %s, and without its seed. "+
			`To replace that drive with an empty one, add %[2]s = { volume_id = "none" } to cdrom.`, who, slot)+twoDrivesCause)
	case c.Differs("cdrom") || settings.IsNull(c.State.Values["cloud_init"]):
		warnOfConfiguredDrive(f, who, slot)
	}
}

// warnOfInheritedDrive warns of a new VM that keeps its cloud-init drive beside a seed.
func (v *vmFacts) warnOfInheritedDrive(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Creates() || !hasSeed(c) || f.HasError() {
		return
	}
	switch slot, who := c.After().CloudInitDrive(), fmt.Sprintf("The new VM %q", c.Plan.Name()); {
	case slot == "":
	case !settings.IsNull(c.Config.Values["cloud_init"]):
		warnOfConfiguredDrive(f, who, slot)
	case v.keepsDrive:
		f.AddWarning(twoDrivesSummary, fmt.Sprintf("%s keeps the inherited cloud-init drive in %s, and may boot without its seed. "+
			"Grant the token %s on the VM or its pool, so that the apply removes that drive.", who, slot, strings.Join(vmmodel.DrivePrivileges, " and "))+twoDrivesCause)
	}
}

func warnOfConfiguredDrive(f *guestplan.Findings, who, slot string) {
	f.AddAttributeWarning(settings.At("cloud_init"), twoDrivesSummary,
		fmt.Sprintf("%s gets either cloud_init, through the drive in %s, or the seed in cdrom. Remove one of them.", who, slot)+twoDrivesCause)
}
