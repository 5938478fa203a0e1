package ctplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// planReinstall shows in the plan what happens to each volume of a container that is, or may be,
// reinstalled.
func (d *containerDraft) planReinstall(happens predict.Fact) {
	effects := effectsOf(d.Change)
	d.planEffects(effects)
	d.setVolumesUnknown(func(string) bool { return true })
	d.planReinstallDeletions()
	d.Reinstall = guestplan.Reinstall{Happens: happens, How: "It is stopped, destroyed and created again under the same VMID. " +
		"The apply keeps its firewall, its ACL entries, and the volumes that are listed as kept.\n\n" + describeEffects(d.Change, effects)}
}

// planEffects plans the attribute reinstallation.
func (d *containerDraft) planEffects(effects map[string]string) {
	values := make(map[string]attr.Value, len(effects))
	for slot, effect := range effects {
		values[slot] = types.StringValue(effect)
	}
	d.Plan.Values["reinstallation"] = types.MapValueMust(types.StringType, values)
}

// describeEffects returns one line for each volume of a reinstall or restore.
func describeEffects(c *guestplan.Change, effects map[string]string) string {
	var lines []string
	for _, slot := range slices.Sorted(maps.Keys(effects)) {
		line := fmt.Sprintf("  %s: %s", slot, effects[slot])
		switch mount := codec.ParseMount(deviceOf(c, slot)); {
		case effects[slot] == volumeRestored && c.Held[slot] != "":
			line += " (the volume that an earlier apply has kept stays as an unused volume)"
		case effects[slot] != volumeKept && mount.Volume != "" && survives(c, mount):
			line += fmt.Sprintf(" (%s does not belong to the container, and keeps its data)", mount.Volume)
		case effects[slot] == volumeDetached:
			line += " (it stays as an unused volume)"
		case effects[slot] == volumeRebuilt && isErased(c, slot) == predict.Maybe:
			line += " " + ifErased
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// planReinstallDeletions adds the volumes that are destroyed with the old container to the deletions.
func (d *containerDraft) planReinstallDeletions() {
	when := ""
	if !d.Decided.Rebuild.Exchanges() && !d.Unfinished() {
		when = "if the container is reinstalled"
	}
	effects := effectsOf(d.Change)
	for slot := range volumesOf(d.Change) {
		switch keeping := slotThatKeeps(d.Change, d.OwnVolume(slot)); {
		case keepsData(effects[slot]):
			d.Decided.Touches = append(d.Decided.Touches, slot)
			d.KeptVolumes = append(d.KeptVolumes, d.OwnVolume(slot))
		case keeping != "":
			d.PlanDeletion(slot, "but its data is kept in "+keeping+", under a new name")
		case when == "" && isErased(d.Change, slot) == predict.Maybe:
			d.PlanDeletion(slot, ifErased)
		default:
			d.PlanDeletion(slot, when)
		}
	}
}

const ifErased = "if the configuration, which is unknown until apply, asks for that"

// setVolumesUnknown marks the IDs of the renamed volumes as unknown. A volume gets a new name when it
// is moved back from a holder or to another storage.
func (d *containerDraft) setVolumesUnknown(renamed func(slot string) bool) {
	if root := settings.Fields(d.Plan.Values["root_volume"]); root != nil && renamed(ctmodel.RootSlot) {
		root["volume"] = types.StringUnknown()
		d.Plan.Values["root_volume"] = ctmodel.RootGroup.Object(root)
	}
	mounts := map[string]attr.Value{}
	configured := d.Config.MountPoints()
	for slot, mount := range d.Plan.MountPoints() {
		attributes := settings.Fields(mount)
		if attributes == nil {
			mounts[slot] = mount
			continue
		}
		if renamed(slot) && settings.IsNull(settings.Fields(configured[slot])["volume"]) {
			attributes["volume"] = types.StringUnknown()
		}
		mounts[slot] = ctmodel.MountGroup.Object(attributes)
	}
	if len(mounts) > 0 {
		d.Plan.Values["mount_points"] = ctmodel.MountGroup.Mapping(mounts)
	}
}

// verbOf returns "restore" or "reinstall", and the attribute that asks for it.
func verbOf(c *guestplan.Change) (verb string, at path.Path) {
	if restores(c) {
		return "restore", settings.At(guestschema.RestoreFromName)
	}
	return "reinstall", settings.At("reinstall")
}

// reject fails the plan of a reinstall or restore. The argument cause follows "Cannot reinstall" in the summary.
func reject(c *guestplan.Change, f *guestplan.Findings, at path.Path, cause, detail string) {
	if restores(c) { // The error blocks -replace too, for which the CLI first plans this update.
		detail += "\n\nTo destroy the container with all its volumes before the restore instead, run `terraform taint` with its address, and apply."
	}
	verb, _ := verbOf(c)
	f.AddAttributeError(at, "Cannot "+verb+" "+cause, detail)
}

// checkReinstall rejects, before anything is changed, a container with anything that its reinstall or restore would lose.
func checkReinstall(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if restoresUnfinished := c.Backup != nil && !c.IsLost(); !c.Recreates() && !restoresUnfinished {
		return
	}
	if !guestcheck.CanCreate(ctx, c, f) {
		f.Halt()
		return
	}
	verb, here := verbOf(c)
	vmid := c.State.VMID()
	if !restores(c) {
		checkTemplate(ctx, c, f)
	}
	if !rejectKeptTwice(c, f) {
		checkLists(c, f)
		checkKept(c, f)
	}
	config, err := c.Client.Containers.Pending(ctx, c.Node, vmid)
	if err != nil {
		explain.AddAttributeError(&f.Diagnostics, here, "read the container before its "+verb, err)
		return
	}
	if config.Get("protection") == "1" && !c.MayTurnProtectionOff() {
		f.AddAttributeError(settings.At("protection"), "Cannot "+verb+" the container: it is protected", guestplan.UnprotectRemedy)
	}
	if lost := unwritable(c, config); len(lost) > 0 {
		reject(c, f, here, "the container: some of its settings require root@pam",
			"Only root@pam, logged in with a password, can set these, so the new container would lack them: "+strings.Join(lost, ", ")+". Remove them in Proxmox VE first, or log in as root@pam.")
	}
	checkPendingKept(c, f, config)
	checkSnapshots(ctx, c, f, config)
	checkRawLines(ctx, c, f)
	checkUnmanagedHA(ctx, c, f)
	checkReplicationTargets(ctx, c, f)
	checkACL(ctx, c, f)
	warnOfLostAddresses(ctx, c, f, config)
}

// checkReinstallVMIDs rejects a reinstall for which the cluster forbids the container's VMID, or has none for the holder.
func checkReinstallVMIDs(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Recreates() && !c.HasOldContainer {
		return
	}
	verb, here := verbOf(c)
	guestcheck.VMIDIsReusable(ctx, c, f, here, c.State.VMID(), explain.NextIDRemedy+" Or revert the edit that causes the "+verb+".")
	switch {
	case c.HasHolder, f.HasError():
	case keepsVolumes(c), restores(c):
		guestcheck.AllowedVMIDIsLeft(ctx, c, f, "the temporary container of the "+verb)
	case ctmodel.ChangesTemplate(c.Plan, c.State):
		warnOfUntriedTemplate(ctx, c, f)
	}
}

// warnOfUntriedTemplate warns if no VMID can be spared for the holder that would try the new template. A holder that
// is needed anyway takes any VMID that is left.
func warnOfUntriedTemplate(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	ctx = proxmox.IgnoringNewGuests(ctx)
	err := c.Client.IDs.CheckSpare(ctx)
	if err != nil && (ctmodel.ForcesHolder(c.Plan) || ctreinstall.HasAccessToKeep(ctx, c.Client, guestOf(c))) {
		err = c.Client.IDs.CheckAvailable(ctx)
	}
	if err = cmp.Or(err, c.Client.IDs.CheckAllowed(ctx)); proxmox.IsOutOfVMIDs(err) {
		f.AddAttributeWarning(settings.At("template"), "A reinstall cannot try the new template first",
			fmt.Sprintf("No VMID can be spared for a temporary container. If Proxmox VE rejects the template, %s is already destroyed. %s",
				ctmodel.Kind.Describe(c.State), explain.Sentence(err.Error())))
	}
}

// backupSnapshot is the snapshot that a backup creates, and deletes at its end.
const backupSnapshot = "vzdump"

// checkSnapshots rejects a container with snapshots. A running backup's snapshot is ignored,
// because the apply waits for the backup.
func checkSnapshots(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, config *guestconfig.Config) {
	verb, here := verbOf(c)
	snapshots, err := c.Client.Containers.Snapshots(ctx, config.Node, config.VMID)
	explain.AddAttributeError(&f.Diagnostics, here, "list the container's snapshots", err)
	names := slices.DeleteFunc(proxmox.SnapshotNames(snapshots), func(name string) bool { return proxmox.IsSnapshotOfRunningBackup(config, name) })
	if len(names) > 0 {
		reject(c, f, here, "the container: it has snapshots",
			"A "+verb+" cannot move volumes that have snapshots, and would lose these snapshots: "+strings.Join(names, ", ")+". Delete them first.")
	}
}

// checkRawLines rejects a container with raw lxc.* lines, except those from an OCI image.
func checkRawLines(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if getsLinesOfBackup := restores(c) && c.Client.IsRoot(); getsLinesOfBackup {
		return
	}
	verb, here := verbOf(c)
	vmid := c.State.VMID()
	keys, err := c.Client.Containers.RawKeys(ctx, c.Node, vmid)
	explain.AddAttributeError(&f.Diagnostics, here, "read the container's raw lxc.* lines", err)
	if lost := slices.DeleteFunc(keys, ctmodel.IsFromImage); len(lost) > 0 {
		reject(c, f, here, fmt.Sprintf("container %d: its raw lxc.* lines would be lost", vmid),
			fmt.Sprintf("It has %s. %s.", strings.Join(lost, ", "), ctmodel.RawRemedy(verb, vmid)))
	}
}

// checkUnmanagedHA rejects a container whose HA resource is not configured in ha. PVE would refuse
// to destroy it, but only after it was stopped.
func checkUnmanagedHA(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	vmid := c.State.VMID()
	listed, _, err := c.Client.View.Guest(ctx, vmid)
	if f.CouldNotCheck("whether HA manages the container", err) || listed.HAState == "" || !settings.IsNull(c.State.Values["ha"]) {
		return
	}
	// The cluster's list still shows the HA resource for a few seconds after an interrupted
	// reinstall removed it.
	if status, err := c.Client.View.HA(ctx); err == nil && status.Services[proxmox.HASID(guestconfig.KindContainer, vmid)].Settings() == nil {
		return
	}
	verb, _ := verbOf(c)
	reject(c, f, settings.At("ha"), fmt.Sprintf("container %d: its HA resource is not configured here", vmid),
		"A "+verb+" removes the HA resource and creates it again from the ha attribute. "+
			"Configure ha and apply that first, "+withoutTheCause(c)+", or remove the container from HA.")
}

// withoutTheCause describes a configuration that does not ask for the reinstall or restore yet.
func withoutTheCause(c *guestplan.Change) string {
	if restores(c) {
		return "with restore_from and restore_trigger as they were"
	}
	return "with the old template and reinstall.trigger"
}

// checkReplicationTargets rejects a reinstall while the target of a replication job is absent. PVE would keep the job
// marked for removal, and delete it with its replicas when the node returns, even after a revert.
func checkReplicationTargets(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Decided.Rebuild.Exchanges() {
		return // The repeated plan knows whether the container is reinstalled.
	}
	jobs, jobsErr := c.Client.View.ReplicationJobs(ctx)
	nodes, nodesErr := c.Client.View.Nodes(ctx)
	if f.CouldNotCheck("whether the replication targets are online", cmp.Or(jobsErr, nodesErr)) {
		return
	}
	for _, job := range jobs {
		isAbandoned := job.Removing == "local"
		if int(job.Guest) != c.State.VMID() || isAbandoned {
			continue
		}
		target := job.TargetFrom(c.State.Node())
		if absence := proxmox.AbsenceOf(nodes, target); absence != "" {
			verb, here := verbOf(c)
			reject(c, f, here, fmt.Sprintf("container %d: its replication target %s %s", c.State.VMID(), target, absence),
				fmt.Sprintf("A %[2]s has to delete the replication job %[1]s and its replicas on that node. Apply when the node is back. "+
					"Or remove the job from the configuration and apply that first, %[3]s. "+
					"If Terraform does not manage the job, remove it with `pvesr delete %[1]s --keep`, which leaves the replicas on that node.", job.ID, verb, withoutTheCause(c)))
		}
	}
}

// checkACL warns about ACL entries that the token may be unable to restore on the new container.
func checkACL(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	vmid := c.State.VMID()
	if granted, err := c.Client.View.Permissions(ctx); f.CouldNotCheck("whether the ACL entries can be restored", err) || granted.Holds(proxmox.GuestACLPath(vmid), "Permissions.Modify") {
		return
	}
	verb, here := verbOf(c)
	entries, err := c.Client.Access.GuestACL(ctx, vmid)
	explain.AddAttributeError(&f.Diagnostics, here, "list the container's ACL entries", err)
	if len(entries) == 0 {
		return
	}
	names := make([]string, len(entries))
	for i, entry := range entries {
		names[i] = entry.String()
	}
	f.AddAttributeWarning(here, "A "+verb+" may lose ACL entries",
		fmt.Sprintf("Container %d has %s. The token lacks Permissions.Modify, so it can restore only roles whose privileges it holds itself. "+
			"The apply names the entries that it could not keep.", vmid, strings.Join(names, ", ")))
}

// usesOfReinstall returns the capabilities for restoring what the resource did not configure:
// replication jobs, and mounts of other guests' volumes.
func usesOfReinstall(ctx context.Context, c *guestplan.Change) []tfbase.Use {
	var uses []tfbase.Use
	if targets, err := guestcheck.ReplicationTargets(ctx, c); err == nil && len(targets) > 0 { // The reinstall reads them before its first change.
		uses = append(uses, tfbase.Use{Capability: "guest.replication", Action: "keep the container's replication jobs"})
	}
	effects := effectsOf(c)
	for slot, mount := range volumesOf(c) {
		if effects[slot] == volumeKept && mount.IsVolume() && survives(c, mount) {
			uses = append(uses, clustercheck.UseOfVolume(ctx, c.Client, mount.Volume))
		}
	}
	return uses
}

// unwritable returns the keys that the current credentials could not write again.
func unwritable(c *guestplan.Change, config *guestconfig.Config) []string {
	if c.Client.IsRoot() {
		return nil
	}
	var lost []string
	for key, value := range config.Current {
		switch {
		case ctmodel.MountGroup.Has(key) && !ctmodel.IsVolume(value):
			lost = append(lost, key+" (bind mount or device)")
		case restores(c): // PVE takes the others from a backup, whoever restores it.
		case key == "hookscript" || ctmodel.DeviceGroup.Has(key):
			lost = append(lost, key)
		case key == "features" && value != "nesting=1" && value != "nesting=0":
			lost = append(lost, "features")
		}
	}
	slices.Sort(lost)
	return lost
}
