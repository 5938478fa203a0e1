package vmplan

import (
	"context"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/seedconfig"
)

// vmDraft is a VM's plan under construction.
type vmDraft struct {
	*guestplan.Draft
	seed vmmodel.SeedPrivate
	// seedDraft is what the seed was planned from, or nil.
	seedDraft *seedconfig.Draft
	// namedMachine is the value of [privateNamedMachine].
	namedMachine bool
	// keepsPassword is the result of [keepsImportedPassword].
	keepsPassword bool
	// cloned is a new clone's template, and migration an existing VM's migration, as Resolve read them.
	cloned    templateQuery
	migration migrationQuery
	// leavesSeed is set if the VM migrates, or may migrate, to a node that cannot access its seed.
	leavesSeed bool
	// relocates is set if a new VM is cloned on its template's node and then migrated.
	relocates bool
	// source is the configuration of a new guest's template or backup, or nil if it is not known.
	// template is what the guest keeps of it.
	source, template *guestconfig.Config

	// replacesSystem is set if a new VM replaces one that was cloned, restored or imported.
	replacesSystem bool

	reinstalls vmmodel.ReinstallDecision
	// vm is the VM being reinstalled and reinstallFrom its template, or nil. sources is the result
	// of [vmmodel.DiskSources], and sourcesKnown is set if that depends on no unknown value.
	vm, reinstallFrom *guestconfig.Config
	sources           map[string]string
	sourcesKnown      bool
}

// vmPlanner is the [guestplan.Planner] of a VM.
type vmPlanner struct {
	*vmDraft
	resource *guests.Resource
	req      resource.ModifyPlanRequest
	resp     *resource.ModifyPlanResponse
}

// Plan plans a VM.
func Plan(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	guestplan.Plan(ctx, r, req, resp, func(ctx context.Context, draft *guestplan.Draft) guestplan.Planner {
		d := &vmDraft{Draft: draft, seed: vmmodel.PrivateSeed.Get(ctx, req.Private, draft.Diags), reinstalls: vmmodel.LoadReinstalls(ctx, req.Private, draft.Diags)}
		return vmPlanner{d, r, req, resp}
	})
	planRelease(ctx, r, req, &resp.Diagnostics)
}

func (p vmPlanner) Fill(ctx context.Context) {
	p.trackSystem(ctx, p.req, p.resp)
	p.trackNamedMachine(ctx)
	p.keepsPassword = keepsImportedPassword(ctx, p.Config, p.Applied, p.req.Private, p.Diags)
	p.fill(ctx)
	p.recordAttaches(ctx, p.resp)
	if len(p.Replaces) == 0 {
		p.planMovedHeld()
	}
}

func (p vmPlanner) Resolve(ctx context.Context) {
	p.resource.RecordChanging(p.Plan.VMID(), p.RunsReinstall)
	p.planImportedPassword()
	if p.Client != nil && len(p.Replaces) == 0 {
		p.resolveTemplate(ctx)
		p.resolveMigration(ctx)
	}
}

func (p vmPlanner) CheckRun(ctx context.Context) {
	p.checkHeldInRun(ctx, p.resource.Data)
	p.warnOfUnsentSeed(ctx)
}

func (p vmPlanner) CheckSettings() {
	p.checkLinkedStorage()
	p.checkSettings()
	p.warnOfEditsWithoutEffect()
	p.warnOfDetachedDisks()
}

func (d *vmDraft) Needs() (privileges.Scope, map[string]path.Path) { return d.scope(), d.storages() }

func (p vmPlanner) CheckCluster(ctx context.Context, c *guestplan.Checker) {
	p.check(ctx, c)
	p.checkLUNs(ctx, c)
	p.checkHeld(ctx, c, p.resource.Data)
}

// fill computes the planned values.
func (d *vmDraft) fill(ctx context.Context) {
	d.dropReportedVolumes()
	d.PlanPlace(ctx)
	d.leavesSeed = d.State.Exists() && d.Plan.Values["node"].IsUnknown() && d.MigrationCandidate() == ""
	d.planStorage()
	d.planSeed(ctx)
	d.PlanRestore(vmmodel.KnowsTemplate(d.State))
	recordsReinstall := d.reinstalls.Unfinished || d.addsReinstall()
	movesDrive := d.Imported && vmmodel.MovesCloudInitDrive(d.Config, d.State) && !d.keepsRunning()
	if d.OnlyImported() && !recordsReinstall && !movesDrive {
		d.warnOfUnmovedDrive()
		return
	}
	d.PlanSettings()
	d.planTemplate(ctx)
	d.PlanLinked(vmmodel.KnowsTemplate(d.State))
	if d.Creates() {
		d.Plan.SetNullAt(vmmodel.ReinstallationName)
		d.planNew()
		return
	}
	d.warnTemplateMayBeGone(ctx)
	d.warnOfKeptMachineVersion()
	d.planImports()
	d.planReinstall(ctx)
	d.PlanReported(ctx)
	if d.RunsReinstall && d.reinstalls.Unfinished {
		d.PlanUnfinished()
	}
	d.planSwappedSlots()
	d.planDriveSlots()
	d.planCloudInitDrive()
	d.touchSeedDrive()
	d.planBootOrder()
	d.PlanRestart(d.cloudInitChanges(ctx)...)
	d.warnNextBoot(ctx)
	d.PlanApplied()
}

// check verifies the plan's prerequisites against the cluster.
func (d *vmDraft) check(ctx context.Context, c *guestplan.Checker) {
	d.relocates = false
	ok := d.checkSourceOrChanges(ctx, c)
	d.checkStartInCluster(ctx, c)
	c.CheckValues(ctx)
	if !ok || !c.CheckPlaced(ctx, append(d.uses(), d.usesOfCopy(ctx)...)) {
		return
	}
	d.checkReplicatedVolumes(ctx, c)
	c.CheckReplicatedHostPaths(ctx, d.source, "disks", "host_device")
	d.checkReinstall(ctx, c)
	d.checkVolumes(ctx, c)
	d.checkImages(ctx, c)
	d.checkImports(ctx, c)
	d.checkSeed(ctx, c)
	d.checkWindowsPassword(ctx, c)
	d.checkCertificates(ctx, c)
	d.warnOfChainsOnOldMachine(ctx, c)
	d.checkNode(ctx, c)
}

// checkSourceOrChanges checks the source of a new VM, or the changes to an existing one. It reports
// whether the remaining checks can run.
func (d *vmDraft) checkSourceOrChanges(ctx context.Context, c *guestplan.Checker) bool {
	if d.Creates() {
		if !c.CheckNew(ctx) {
			return false
		}
		switch {
		case guests.IsRestored(d.Plan):
			d.checkBackup(ctx, c)
		case vmmodel.IsClone(d.Plan):
			d.checkTemplate(ctx, c)
		default:
			d.checkNew(ctx, c)
		}
		d.recordPlanned(c)
		d.checkAddressConfigured()
		return true
	}
	if d.Moves() && !c.CheckMove(ctx, d.describeMigration) {
		return false
	}
	c.CheckMembership(ctx)
	d.checkDiskRemovals(ctx, c)
	d.checkMovesOfPending(ctx, c)
	d.checkHostDeviceOptions(c)
	d.checkPrerequisites(d.State.Object())
	return true
}

// planTemplate plans the template, which matters only at creation. Null means no template, and 0
// an unknown one, which is never a change from another.
func (d *vmDraft) planTemplate(ctx context.Context) {
	config, state := d.Config.Values["template"], d.State.Values["template"]
	forces := vmmodel.KnowsTemplate(d.State) && !d.inPlace()
	switch {
	case d.Creates():
		d.Plan.Values["template"] = config
	case settings.IsNull(config), vmmodel.HasUnknownSource(d.Config) && vmmodel.IsClone(d.State):
	case forces && d.FollowsTemplate(ctx, "template"):
		d.Plan.Values["template"] = config
		d.Replaces.Append(settings.At("template"))
	case d.KeepUndecided("template", forces):
	default:
		d.Plan.Values["template"] = config
		if forces && !config.Equal(state) {
			d.Replaces.Append(settings.At("template"))
		}
	}
}

// planBootOrder marks a boot order that came from an import as unknown when drives change: PVE
// appends each new CD-ROM drive to it, and drops removed devices.
func (d *vmDraft) planBootOrder() {
	imported := settings.IsNull(d.Config.Values["boot_order"]) && !settings.IsNull(d.Plan.Values["boot_order"])
	if imported && d.Differs("disks", vmsettings.CDROMGroup.Name) {
		d.Plan.SetUnknown("boot_order")
	}
}

// scope returns the privilege scope, which names the template.
func (d *vmDraft) scope() privileges.Scope {
	if !settings.IsKnown(d.Plan.Values["template"]) {
		return privileges.Scope{}
	}
	return privileges.Scope{"template": {strconv.Itoa(d.Plan.Integer("template"))}}
}

// storages returns the storages that the plan creates volumes on, each with the attribute that
// specifies it.
func (d *vmDraft) storages() map[string]path.Path {
	wanted := map[string]path.Path{}
	own := d.storage()
	if d.Creates() && inherits(d.Plan) && own != "" {
		wanted[own] = settings.At("storage")
	}
	d.eachVolume(func(slot string, at path.Path, volume map[string]attr.Value) {
		storage := volume["storage"]
		disk, exists := d.diskInState(slot)
		isThere := exists && disk.Storage() == settings.TextOf(storage)
		switch {
		case settings.IsKnown(storage) && !isThere:
			wanted[settings.TextOf(storage)] = at.AtName("storage")
		case settings.IsNull(storage) && d.Creates() && !inherits(d.Plan) && own != "":
			wanted[own] = settings.At("storage")
		case settings.IsNull(storage) && d.addsVolume(slot, volume) && d.storageOfNew(slot) != "":
			wanted[d.storageOfNew(slot)] = at.AtName("storage")
		}
	})
	if place := vmmodel.DriveLocationIn(d.Config); place.Storage != "" && place.Storage != vmmodel.DriveInState(d.State).Storage {
		wanted[place.Storage] = settings.At(vmsettings.CloudInitGroup.Name).AtName(vmsettings.DriveStorageName)
	}
	return wanted
}

// addsVolume reports whether the plan creates a volume in a slot of an existing VM.
func (d *vmDraft) addsVolume(slot string, volume map[string]attr.Value) bool {
	wasRead := !d.Creates() && !settings.IsNull(d.State.Values["devices"])
	return wasRead && d.Device(slot) == "" && settings.IsNull(volume["attach"])
}

// eachVolume visits the configured volumes, with the attributes of each.
func (d *vmDraft) eachVolume(visit func(slot string, at path.Path, volume map[string]attr.Value)) {
	for slot, disk := range d.Elements("disks") {
		if !isExternal(disk) {
			visit(slot, settings.At("disks").AtMapKey(slot), disk)
		}
	}
	for _, g := range vmmodel.VolumeGroups {
		if config := d.Config.Values[g.Name]; settings.IsKnown(config) {
			visit(g.Device, settings.At(g.Name), settings.Fields(config))
		}
	}
}
