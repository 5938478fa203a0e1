package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// checkFailover warns if HA may put the guest on a node where it cannot start, or if its replication would
// fail on a target. The arguments are those of [Checker.CheckReplicatedVolumes].
func (c *Checker) checkFailover(ctx context.Context, source *guestconfig.Config, slots []string, storageOf func(slot string) string) {
	d := c.draft
	ha := settings.Fields(d.Plan.Values[guestschema.HA.Name])
	recovers := ha != nil && !slices.Contains([]string{proxmox.HADisabled, proxmox.HAIgnored}, settings.TextOf(ha["state"]))
	if !recovers && len(guests.ReplicaTargets(d.Plan)) == 0 || d.HasUnknown(guestschema.Replication.Name) || d.Diags.HasError() || d.warnedOfFailover {
		return
	}
	cluster, err := failover.ForPlan(ctx, c.Client)
	if err != nil {
		return // What cannot be read is no cause for a warning.
	}
	guest := failover.Guest{VMID: d.Plan.VMID(), Node: c.Node, Values: c.plannedValues(ctx, source, slots, storageOf), Targets: c.plannedTargets(ctx)}
	name := d.Plan.Text(d.Kind.NameAttribute)
	who := strings.TrimSuffix(fmt.Sprintf("the %s %q", d.Kind, name), ` ""`)
	if problems := cluster.Unreplicable(ctx, guest); len(problems) > 0 {
		d.Diags.AddAttributeWarning(settings.At(guestschema.Replication.Name), "A replication job will fail",
			fmt.Sprintf("Proxmox VE cannot replicate %s.\n\n%s", who, strings.Join(problems, "\n\n")))
	}
	if !recovers {
		return
	}
	guest.Group = c.plannedGroup(ctx)
	failover.PlannedGuests.Put(c.Client.Facts, guest.VMID, guest)
	if verdict := cluster.CheckPlanned(ctx, guest, name); len(verdict.Problems) > 0 {
		d.warnedOfFailover = true
		d.Diags.AddAttributeWarning(settings.At(guestschema.HA.Name), "A guest may not start after a failover",
			fmt.Sprintf("If %s fails, HA may move %s to a node where it cannot start.\n\n%s%s",
				c.Node, who, strings.Join(verdict.Problems, "\n\n"), c.adviseRule(ctx, cluster.Online(verdict.Nodes))))
	}
}

// adviseRule returns a paragraph with the rule or group that keeps the guest on its node and the fit ones.
func (c *Checker) adviseRule(ctx context.Context, fit []string) string {
	if len(fit) == 0 {
		return ""
	}
	nodes := "nodes = { " + strings.Join(slices.Sorted(slices.Values(append([]string{c.Node}, fit...))), " = 1, ") + " = 1 }"
	advice := "add its vmid to the guests of a proxmox_ha_rule with:\n  " + nodes + "\n  strict = true"
	if version, err := c.Client.Cluster.Version(ctx); err == nil && version.Major < haRulesSince {
		advice = "set ha.group to a proxmox_ha_group with:\n  " + nodes + "\n  restricted = true"
	}
	return "\n\nHA knows neither replication nor allowed_nodes. To keep the guest on the nodes where it can start, " + advice
}

// plannedGroup returns the guest's HA group after the apply. An unknown one gets a name that no group has.
func (c *Checker) plannedGroup(ctx context.Context) string {
	d := c.draft
	switch group := settings.Fields(d.Config.Values[guestschema.HA.Name])["group"]; {
	case settings.IsUnknown(group):
		return group.String()
	case settings.IsKnown(group), d.Creates(), d.Applied.Has(settings.At(guestschema.HA.Name).AtName("group")):
		return settings.TextOf(group)
	}
	status, _ := c.Client.View.HA(ctx) // The refresh reports an error.
	return status.Services[proxmox.HASID(d.Kind.Kind, d.State.VMID())].Group
}

// plannedTargets returns the nodes that the guest is replicated to after the apply, by any job. PVE
// reverses the job to a node that the guest migrates to.
func (c *Checker) plannedTargets(ctx context.Context) []string {
	d := c.draft
	targets := guests.ReplicaTargets(d.Plan)
	if d.Creates() {
		return targets
	}
	jobs, _ := c.Client.View.ReplicationJobs(ctx) // The refresh reports an error.
	removed := map[string]bool{}
	for _, job := range d.managedJobs(jobs) {
		removed[job.ID] = true
	}
	for target, job := range c.keptJobs(jobs) {
		delete(removed, job.ID)
		targets = slices.DeleteFunc(targets, func(each string) bool { return each == target })
	}
	for _, job := range jobs {
		if int(job.Guest) == d.State.VMID() && job.Removing == "" && !removed[job.ID] {
			targets = append(targets, job.TargetFrom(c.Node))
		}
	}
	return targets
}

// managedJobs returns the jobs that the state's replication stands for, by configured target.
func (d *Draft) managedJobs(jobs []proxmox.ReplicationJob) map[string]proxmox.ReplicationJob {
	return proxmox.ReplicationsTo(jobs, proxmox.Guest{VMID: d.State.VMID(), Node: d.State.Node(), Jobs: d.jobs}, guests.ReplicaTargets(d.State))
}

// plannedValues returns the guest's configuration after the apply, as far as a node has to provide for it.
// It lacks what is unknown.
func (c *Checker) plannedValues(ctx context.Context, source *guestconfig.Config, slots []string, storageOf func(slot string) string) map[string]string {
	d := c.draft
	w := &settings.Writer{Applied: maps.Clone(d.Applied), Desired: c.priorValues(ctx, source, storageOf)}
	w.Create = func(g *settings.Group, slot string, _ attr.Value) (string, error) {
		switch {
		case g.Volume != nil:
			return volumeOn(storageOf(slot)), nil
		case g == d.Kind.Network && d.Defaults.Bridge != "":
			return "bridge=" + d.Defaults.Bridge, nil
		}
		return "", nil
	}
	w.Object(d.Kind.Table, path.Empty(), "", d.Config.Object(), d.Plan.Object())
	values := w.Desired
	for _, slot := range slots {
		values[slot] = cmp.Or(values[slot], volumeOn(storageOf(slot)))
	}
	for slot, device := range values {
		values[slot] = d.relocated(slot, device)
	}
	if seed := d.State.Seed(); seed != nil {
		delete(values, settings.TextOf(seed["slot"]))
	}
	values[failover.SeedKey] = volumeOn(settings.TextOf(d.Plan.Seed()["storage"])) + ",media=cdrom"
	return values
}

// volumeOn returns a placeholder for a new volume on a storage, or an empty drive if the storage is unknown.
func volumeOn(storage string) string {
	if storage == "" {
		return "none"
	}
	return storage + ":new"
}

// priorValues returns the configuration that the apply begins with: the guest's, or a copy of its source's.
func (c *Checker) priorValues(ctx context.Context, source *guestconfig.Config, storageOf func(slot string) string) map[string]string {
	d, values := c.draft, map[string]string{}
	if !d.Creates() {
		if config, err := c.Client.View.GuestConfig(ctx, d.Kind.Kind, d.State.Node(), d.State.VMID()); err == nil {
			return guests.EffectiveValues(config)
		}
	}
	if source == nil || d.HasUnknown(guestschema.DropName) {
		return values
	}
	dropped := d.Kind.Dropped(d.Config, source.Current)
	for key, value := range source.Current {
		backup, _ := settings.Prop{Name: "backup"}.Get(value)
		switch disk := (codec.Disk{Volume: codec.VolumeIn(value)}); {
		case slices.Contains(dropped, key), disk.IsCloudInit(), guests.IsRestored(d.Plan) && backup == "0":
		case disk.Volume == "", key != guests.RootSlot && !d.Kind.IsVolume(key, value):
			values[key] = value
		case settings.IsTrue(d.Plan.Values["linked_clone"]):
			values[key] = strings.Replace(value, disk.Volume, fmt.Sprintf("%s/vm-%d-new", disk.Volume, d.Plan.VMID()), 1)
		default:
			values[key] = strings.Replace(value, disk.Volume, volumeOn(storageOf(key)), 1)
		}
	}
	return values
}

// relocated returns a device with the volume or storage that the configuration names, or "" if what the
// device needs is unknown.
func (d *Draft) relocated(slot, device string) string {
	configured := d.Kind.DeviceIn(d.Config, slot)
	wanted := settings.Fields(configured)
	deciding := []string{"storage", "volume", "volume_id", "attach", "host_device", "lun", "replicate", "shared", "bridge", "mapping"}
	if settings.IsUnknown(configured) || slices.ContainsFunc(deciding, func(name string) bool { return settings.IsUnknown(wanted[name]) }) {
		return ""
	}
	current, options, _ := strings.Cut(device, ",")
	volume := cmp.Or(settings.TextOf(wanted["volume"]), settings.TextOf(wanted["host_device"]), settings.TextOf(wanted["lun"]))
	if d.Device(slot) == "" {
		volume = cmp.Or(volume, settings.TextOf(wanted["attach"]))
	}
	if storage := settings.TextOf(wanted["storage"]); storage != "" && storage != (codec.Disk{Volume: cmp.Or(volume, current)}).Storage() {
		volume = volumeOn(storage)
	}
	if volume == "" {
		return device
	}
	return volume + "," + options
}
