package ctplan

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// inherits reports whether a container takes settings from a source: the container it is cloned
// from, or its backup.
func inherits(d settings.Document) bool { return ctmodel.IsClone(d) || guests.IsRestored(d) }

// planClone plans clone_from, which only matters at creation.
func (d *containerDraft) planClone(ctx context.Context) {
	const name = "clone_from"
	config, state := d.Config.Values[name], d.State.Values[name]
	// A source that was configured alongside a backup was never used.
	forces := d.knowsSource() && !guests.IsRestored(d.State)
	switch {
	case d.Creates(), settings.IsNull(config) && !settings.IsNull(d.Config.Values["template"]):
		d.Plan.Values[name] = config
	case forces && d.FollowsTemplate(ctx, name):
		d.Plan.Values[name] = config
		d.Replaces.Append(settings.At(name))
	case settings.IsNull(config), d.KeepUndecided(name, forces):
	default:
		d.Plan.Values[name] = config
		if forces && !config.Equal(state) {
			d.Replaces.Append(settings.At(name))
		}
	}
}

// knowsSource reports whether the state records the container's source, which it does unless the
// container was imported.
func (d *containerDraft) knowsSource() bool {
	return d.State.Text("template") != "" || ctmodel.IsClone(d.State)
}

// checkCloned rejects settings that conflict with cloning or restoring, because they need an OS
// template.
func (d *containerDraft) checkCloned() {
	if settings.IsTrue(d.Config.Values["linked_clone"]) && d.Creates() && !ctmodel.IsClone(d.Config) {
		d.Diags.AddAttributeError(settings.At("linked_clone"), "A linked clone needs clone_from", "Set clone_from to a container template's vmid, or remove linked_clone.")
	}
	if !inherits(d.Config) {
		return
	}
	if ctmodel.IsClone(d.Config) && !settings.IsNull(d.Config.Values["template"]) {
		d.Diags.AddAttributeError(settings.At("clone_from"), "template and clone_from are mutually exclusive", "A container is either created from a template or cloned from another container. Set only one of them.")
	}
	if ctmodel.IsClone(d.Config) && !settings.IsNull(d.Config.Values["reinstall"]) {
		d.Diags.AddAttributeError(settings.At("reinstall"), "Cannot use reinstall with clone_from", "A reinstall unpacks an OS template. Set template instead of clone_from, or remove reinstall.")
	}
	for _, name := range []string{"ssh_keys", "password_wo"} {
		if d.Creates() && !settings.IsNull(d.Config.Values[name]) {
			d.Diags.AddAttributeError(settings.At(name), "A cloned or restored container cannot set "+name, "Proxmox VE sets credentials only when it unpacks an OS template. A clone or a restored container keeps the credentials of its source. Remove the attribute.")
		}
	}
}

// Resolve reads the container that a new one is cloned from, and plans the node if that follows from it.
func (d *containerDraft) Resolve(ctx context.Context) {
	here, config := settings.At("clone_from"), d.Config.Values["clone_from"]
	if !d.Creates() || guests.IsRestored(d.Config) || d.Client == nil || !settings.IsKnown(config) {
		return
	}
	vmid := d.Config.Integer("clone_from")
	if bounds := d.Client.VMIDRange(); bounds.Contains(vmid) {
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot clone container %d: it is inside vmid_range", vmid),
			fmt.Sprintf("The range %s is for guests that the provider creates and destroys, so a clone source is not safe in it. "+
				"Use a source outside the range, or change the range.", bounds))
		return
	}
	if d.expectsTemplate(vmid) {
		return // It is checked once the template exists.
	}
	source, err := ctmodel.ReadSource(ctx, d.Client, vmid)
	if d.FinishesTemplate(source) {
		return
	}
	if err != nil {
		explain.AddAttributeError(d.Diags, here, fmt.Sprintf("clone container %d", vmid), err)
		return
	}
	d.source, d.Actual = d.PlanNodeOfClone(source), ctmodel.Kind.AllSettings(guests.EffectiveValues(d.Inherited(source)))
}

// Device returns the device in a slot, in PVE's syntax. For a new container it is the source's.
func (d *containerDraft) Device(slot string) string {
	if d.source != nil {
		return d.source.Get(slot)
	}
	return d.Draft.Device(slot)
}

// isNewVolume reports whether a configured volume would be new. It is false while the source is unknown,
// and for kept volumes that an interrupted reinstall left in its holder.
func (d *containerDraft) isNewVolume(slot string) bool {
	unseen := d.Creates() && inherits(d.Config) && d.source == nil
	inHolder := d.Unfinished() && slices.Contains(ctmodel.KeptSlots(d.Plan), slot) && d.Applied.Has(ctmodel.VolumeAt(slot))
	return !unseen && !inHolder && d.Device(slot) == ""
}

// checkBackup checks the backup that the container is restored from.
func (d *containerDraft) checkBackup(ctx context.Context, c *guestplan.Checker) {
	backup := c.CheckBackup(ctx, ctmodel.StorageOfClone(d.Config, d.Defaults))
	if backup == nil {
		return
	}
	d.source, d.Actual = backup, ctmodel.Kind.AllSettings(guests.EffectiveValues(d.Inherited(backup)))
	d.checkSizes()
	c.CheckSourceAccess(ctx, backup, ctmodel.StorageOfClone(d.Config, d.Defaults))
	if here := settings.At("unprivileged"); !settings.IsNull(d.Config.Values["unprivileged"]) && ctmodel.IsUnprivileged(d.Config) != (backup.Get("unprivileged") == "1") {
		d.Diags.AddAttributeError(here, "Cannot change unprivileged when restoring a backup", "A restored container keeps the unprivileged setting of its backup. Remove the unprivileged attribute, or restore another backup.")
	}
	if refusal := firstBindMount(backup.Mounts()); refusal != "" && !c.Client.IsRoot() {
		d.Diags.AddAttributeError(settings.At("restore_from"), "The container in the backup cannot be restored", "Only root@pam, logged in with a password, can restore a container with bind mounts or devices: "+refusal+".")
	}
	var lacking []string
	for slot, mount := range d.Elements("mount_points") {
		if mount := backup.Mounts()[slot]; mount.Backup == nil || !*mount.Backup {
			lacking = append(lacking, slot)
		}
		if d.isNewVolume(slot) {
			d.checkMount(settings.At("mount_points").AtMapKey(slot), slot, mount)
		}
	}
	c.WarnMissingFromBackup(lacking)
}

// usesOfRestore returns the capabilities that a restore requires besides reading the backup. PVE 9
// checks Sys.Modify only in the task, after the container being replaced was destroyed.
func (d *containerDraft) usesOfRestore(ctx context.Context, c *guestplan.Checker) []tfbase.Use {
	if d.source == nil || d.source.Get("unprivileged") == "1" {
		return nil
	}
	if version, err := c.Client.Cluster.Version(ctx); err != nil || !version.AtLeast(9, 0) {
		return nil
	}
	return []tfbase.Use{{
		Capability: "container.privileged", Action: "restore a privileged container",
		Skip: func(need privileges.Need) bool { return need.Privilege != "Sys.Modify" },
	}}
}

// checkClone checks a clone's node and storages, and warns if it will be migrated.
func (d *containerDraft) checkClone(ctx context.Context, c *guestplan.Checker) {
	if d.source == nil {
		return
	}
	c.CheckSourceAccess(ctx, d.source, ctmodel.StorageOfClone(d.Config, d.Defaults))
	if here := settings.At("unprivileged"); !settings.IsNull(d.Config.Values["unprivileged"]) && ctmodel.IsUnprivileged(d.Config) != (d.source.Get("unprivileged") == "1") {
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot change unprivileged when cloning container %d", d.source.VMID), "A clone keeps the unprivileged setting of its source. Remove the unprivileged attribute, or clone another container.")
	}
	if c.Node == "" {
		return
	}
	if !tfbase.CheckNode(ctx, c.Client, c.Node, settings.At("node"), d.Diags) {
		c.Node = "" // Skip further checks on this node.
		return
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		c.ExplainNode(ctx, err)
		return
	}
	storage, mounts := ctmodel.StorageOfClone(d.Config, d.Defaults), d.source.Mounts()
	refusal := firstBindMount(mounts)
	if refusal == "" && storage == "" {
		_, refusal = volumesToCopy(mounts, storages)
	}
	if refusal != "" {
		d.Diags.AddAttributeError(settings.At("clone_from"), fmt.Sprintf("Container %d cannot be cloned to %s", d.source.VMID, c.Node), "PVE would reject it: "+refusal+".")
		return
	}
	if ctmodel.IsLinked(d.Config) {
		d.checkLinked(ctx, c)
	}
	if c.Node == d.source.Node {
		return
	}
	d.Diags.AddAttributeWarning(settings.At("node"), "The container is cloned on another node, and migrated before its first start",
		fmt.Sprintf("The container is cloned on %s, and migrated to %s before its first start. ", d.source.Node, c.Node)+
			fmt.Sprintf("The source, container %d, is on %s. One apply both clones and migrates.", d.source.VMID, d.source.Node))
	beside, err := c.Client.View.Storages(ctx, d.source.Node)
	switch {
	case err != nil:
		explain.AddError(d.Diags, "list the storages of node "+d.source.Node, err)
	case storage != "":
		tfbase.FindStorage(ctx, c.Client, beside, d.source.Node, storage, ctmodel.Kind.Content, settings.At("root_volume"), d.Diags)
	}
}

// usesOfClone returns the additional capabilities that cloning requires.
func (d *containerDraft) usesOfClone() []tfbase.Use {
	uses := []tfbase.Use{{Capability: "container.clone", Action: "clone the container"}}
	vmid := d.Config.Integer("clone_from")
	isPlanned := vmid != 0 && (d.expectsTemplate(vmid) || d.AwaitsTemplate("clone_from"))
	if d.source != nil || isPlanned {
		uses[0].Scope = privileges.Scope{"template": {strconv.Itoa(vmid)}}
	}
	if node := d.Plan.Node(); d.source != nil && node != "" && node != d.source.Node {
		uses = append(uses, tfbase.Use{Capability: "container.migrate", Action: "migrate the container to " + node})
	}
	return uses
}
