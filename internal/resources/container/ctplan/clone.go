package ctplan

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// inherits reports whether a container takes settings from a source: the container it is cloned
// from, or its backup.
func inherits(d settings.Document) bool { return ctmodel.IsClone(d) || guests.IsRestored(d) }

// planClone plans clone_from, which only matters at creation.
func (d *containerDraft) planClone(ctx context.Context) {
	const name = "clone_from"
	config := d.Config.Values[name]
	switch {
	case d.Creates(), settings.IsNull(config) && d.unpacksTemplate():
		d.Plan.Values[name] = config
	case settings.IsNull(config):
	case knowsSource(d.Change) && !guests.HasBackupAsSource(d.Config, d.State):
		d.PlanSource(ctx, settings.At(name))
	default:
		d.Plan.Values[name] = config
	}
}

// unpacksTemplate reports whether the configured OS template takes the place of an existing container's clone_from. It
// does not while the container keeps its source.
func (d *containerDraft) unpacksTemplate() bool {
	isUsed := !settings.IsNull(d.Config.Values["reinstall"]) || guests.HasBackupAsSource(d.Config, d.State)
	return isUsed && !settings.IsNull(d.Config.Values["template"])
}

// knowsSource reports whether the state records the container's source, which it does unless the
// container was imported.
func knowsSource(c *guestplan.Change) bool {
	return c.State.Text("template") != "" || ctmodel.IsClone(c.State)
}

// checkCloned rejects settings that conflict with cloning or restoring, because they need an OS
// template.
func checkCloned(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if settings.IsTrue(c.Config.Values["linked_clone"]) && c.Creates() && !ctmodel.IsClone(c.Config) {
		f.AddAttributeError(settings.At("linked_clone"), "A linked clone needs clone_from", "Set clone_from to a container template's vmid, or remove linked_clone.")
	}
	if !inherits(c.Config) {
		return
	}
	if ctmodel.IsClone(c.Config) && !settings.IsNull(c.Config.Values["template"]) {
		f.AddAttributeError(settings.At("clone_from"), "template and clone_from are mutually exclusive", "A container is either created from a template or cloned from another container. Set only one of them.")
	}
	if ctmodel.IsClone(c.Config) && !settings.IsNull(c.Config.Values["reinstall"]) {
		f.AddAttributeError(settings.At("reinstall"), "Cannot use reinstall with clone_from", "A reinstall unpacks an OS template. Set template instead of clone_from, or remove reinstall.")
	}
	remedy := "Remove the attribute, or upgrade the node to 9.3, which also sets them in a restore."
	if ctmodel.IsClone(c.Config) {
		remedy = "Remove the attribute, and let a script in setup add keys to /root/.ssh/authorized_keys, or set the password with chpasswd."
	}
	for _, name := range []string{"ssh_keys", "password_wo"} {
		if !c.Creates() || settings.IsNull(c.Config.Values[name]) {
			continue
		}
		if !guests.IsRestored(c.Config) || !mayBeSince93(ctx, c) {
			f.AddAttributeError(settings.At(name), "A cloned or restored container cannot set "+name, "Proxmox VE sets credentials only when it unpacks an OS template. A clone or a restored container keeps the credentials of its source. "+remedy)
		}
	}
}

// mayBeSince93 reports whether the container's node has PVE 9.3, or cannot be asked before the apply repeats the plan.
func mayBeSince93(ctx context.Context, c *guestplan.Change) bool {
	if c.Client == nil {
		return true
	}
	if c.Node == "" {
		version, _ := c.Client.Cluster.Version(ctx) // An unread version counts as an older one.
		return version.AtLeast(9, 3)
	}
	version, _ := c.Client.View.NodeVersion(ctx, c.Node)
	return version.AtLeast(9, 3)
}

// Resolve reads the container that a new one is cloned from, and plans the node if that follows from it.
func (d *containerDraft) Resolve(ctx context.Context) {
	here, config := settings.At("clone_from"), d.Config.Values["clone_from"]
	createsClone := d.Creates() && !guests.IsRestored(d.Config) && settings.IsKnown(config)
	if !createsClone || d.Client == nil {
		return
	}
	vmid := d.Config.Integer("clone_from")
	if bounds := d.Client.VMIDRange(); bounds.Contains(vmid) {
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot clone container %d: it is inside vmid_range", vmid),
			fmt.Sprintf("The range %s is for guests that the provider creates and destroys, so a clone source is not safe in it. "+
				"Use a source outside the range, or change the range.", bounds))
		return
	}
	if expectsTemplate(d.Change, vmid) {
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
	d.PlanClone(source)
}

// deviceOf returns the device in a slot, in PVE's syntax. For a new container it is the source's.
func deviceOf(c *guestplan.Change, slot string) string {
	if c.Source != nil {
		return c.Source.Get(slot)
	}
	return c.DeviceOrTakenBack(slot)
}

// isNewVolume reports whether a configured volume would be new. It is false while the source is unknown,
// and for kept volumes that an interrupted reinstall left in its holder.
func isNewVolume(c *guestplan.Change, slot string) bool {
	unseen := c.Creates() && inherits(c.Config) && c.Source == nil
	inHolder := c.Unfinished() && slices.Contains(c.Decided.Keeps, slot) && (c.Held[slot] != "" || c.Applied.Has(ctmodel.VolumeAt(slot)))
	return !unseen && !inHolder && !isRestored(c, slot) && deviceOf(c, slot) == ""
}

// checkBackup checks the backup that the container is restored from.
func checkBackup(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	backup := guestcheck.Backup(ctx, c, f, ctmodel.StorageOfClone(c.Config, c.Defaults))
	if backup == nil {
		return
	}
	checkSizes(ctx, c, f)
	if here := settings.At("unprivileged"); !settings.IsNull(c.Config.Values["unprivileged"]) && ctmodel.IsUnprivileged(c.Config) != (backup.Get("unprivileged") == "1") {
		f.AddAttributeError(here, "Cannot change unprivileged when restoring a backup", "A restored container keeps the unprivileged setting of its backup. Remove the unprivileged attribute, or restore another backup.")
	}
	if refusal := firstBindMount(backup.Mounts()); refusal != "" && !c.Client.IsRoot() {
		f.Forecast(forecast.Privileges.Finds(settings.At("restore_from"), "The container in the backup cannot be restored", "Only root@pam, logged in with a password, can restore a container with bind mounts or devices: "+refusal+"."))
	}
	for slot, mount := range c.Elements("mount_points") {
		if isNewVolume(c, slot) {
			checkMount(c, f, settings.At("mount_points").AtMapKey(slot), slot, mount)
		}
	}
}

// usesOfRestore returns the capabilities that a restore requires besides reading the backup. PVE 9
// checks Sys.Modify only in the task, after the container being replaced was destroyed.
func usesOfRestore(ctx context.Context, c *guestplan.Change, backup *guestconfig.Config) []tfbase.Use {
	if backup == nil || backup.Get("unprivileged") == "1" {
		return nil
	}
	if version, err := c.Client.Cluster.Version(ctx); err != nil || !version.AtLeast(9, 0) {
		return nil // The login has read the version.
	}
	return []tfbase.Use{{
		Capability: "container.privileged", Action: "restore a privileged container",
		Skip: func(need privileges.Need) bool { return need.Privilege != "Sys.Modify" },
	}}
}

// checkClone checks a clone's node and storages. A clone for another node is created beside its source, and then migrated.
func checkClone(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Source == nil {
		return
	}
	guestcheck.CloneSource(ctx, c, f, "clone_from", c.Source, ctmodel.StorageOfClone(c.Config, c.Defaults))
	if here := settings.At("unprivileged"); !settings.IsNull(c.Config.Values["unprivileged"]) && ctmodel.IsUnprivileged(c.Config) != (c.Source.Get("unprivileged") == "1") {
		f.AddAttributeError(here, fmt.Sprintf("Cannot change unprivileged when cloning container %d", c.Source.VMID), "A clone keeps the unprivileged setting of its source. Remove the unprivileged attribute, or clone another container.")
	}
	if c.Node == "" {
		return
	}
	if !clustercheck.CheckNode(ctx, c.Client, c.Node, settings.At("node"), &f.Diagnostics) {
		f.Halt()
		return
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		guestcheck.ExplainNode(ctx, c, f, forecast.Storage, err)
		return
	}
	storage, mounts := ctmodel.StorageOfClone(c.Config, c.Defaults), c.Source.Mounts()
	root := c.Config.Values["root_volume"]
	knowsStorage := !settings.IsUnknown(root) && !settings.IsUnknown(settings.Field(root, "storage"))
	refusal := firstBindMount(mounts)
	if refusal == "" && storage == "" && knowsStorage {
		_, refusal = volumesToCopy(mounts, storages, nil)
	}
	if refusal != "" && f.Forecast(forecast.Storage.Finds(settings.At("clone_from"), fmt.Sprintf("Container %d cannot be cloned to %s", c.Source.VMID, c.Node),
		"PVE would reject it: "+refusal+".")) {
		return
	}
	if ctmodel.IsLinked(c.Config) {
		checkLinked(ctx, c, f)
	}
	isKnown := knowsStorage && !c.HasUnknown("linked_clone")
	if c.Node == c.Source.Node {
		if isKnown && !ctmodel.IsLinked(c.Config) {
			guestcheck.RoomBesideSource(ctx, c, f, storage, "root_volume.storage")
		}
		return
	}
	guestcheck.CloneTarget(ctx, c, f, c.Source)
	beside, err := c.Client.View.Storages(ctx, c.Source.Node)
	switch {
	case err != nil:
		f.Forecast(forecast.Storage.CannotRead(path.Empty(), "list the storages of node "+c.Source.Node, err))
		return
	case storage != "":
		clustercheck.FindStorage(ctx, c.Client, beside, c.Source.Node, storage, ctmodel.Kind.Content, settings.At("root_volume"), &f.Diagnostics)
	}
	if isKnown && !ctmodel.IsLinked(c.Config) {
		guestcheck.RoomForClone(ctx, c, f, storage, storage, "root_volume.storage")
	}
}

// usesOfClone returns the additional capabilities that cloning requires.
func usesOfClone(c *guestplan.Change) []tfbase.Use {
	uses := []tfbase.Use{{Capability: "container.clone", Action: "clone the container"}}
	vmid := c.Config.Integer("clone_from")
	isPlanned := vmid != 0 && (expectsTemplate(c, vmid) || c.AwaitsTemplate("clone_from"))
	if c.Source != nil || isPlanned {
		uses[0].Scope = privileges.Scope{"template": {strconv.Itoa(vmid)}}
	}
	if node := c.Plan.Node(); c.Source != nil && node != "" && node != c.Source.Node {
		uses = append(uses, tfbase.Use{Capability: "container.migrate", Action: "migrate the container to " + node})
	}
	return uses
}
