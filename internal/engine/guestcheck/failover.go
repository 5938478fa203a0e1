package guestcheck

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// neededValues returns the resulting guest's configuration, without the devices of which it is unknown what they need
// of a node.
func neededValues(c *guestplan.Change) map[string]string {
	values := map[string]string{}
	for key, value := range c.After().Wanted.All() {
		switch isNIC := guestconfig.NetworkSlots.Has(key); {
		case isNIC && value.Knows("bridge") && (!value.Knows("mtu") || !value.Open && !value.Knows("model")):
			bridge, _ := value.Property("bridge")
			values[key] = "bridge=" + bridge
		case isNIC && value.Knows("bridge"), !isNIC && !guestconfig.IsDrive(key) && !predict.IsUnnamed(value.Text) && (value.Open || value.IsKnown()):
			values[key] = value.Text
		}
	}
	for slot, drive := range drivesOf(c) {
		isUndecided := drive.Volume() == "" || strings.HasPrefix(drive.Volume(), predict.Unnamed) || isExcluded(drive) == predict.Maybe || !drive.Open && !drive.Knows("shared")
		seed, isSeed := records.ParseSeed(drive.Volume())
		isOwnSeed := drive.IsCDROM() && predict.IsUnnamed(drive.Volume()) && !drive.IsCloudInit() || isSeed && seed.UID == c.Plan.UID()
		if !isUndecided && !isOwnSeed {
			values[slot] = drive.Text
		}
	}
	if storage := settings.TextOf(c.Plan.Seed()["storage"]); storage != "" { // Its slot may be unknown.
		values[failover.SeedKey] = storage + ":iso/" + predict.Unnamed + ",media=cdrom"
	}
	return values
}

// Failover warns if HA may put the guest on a node where it cannot start, or if its replication would
// fail on a target.
func Failover(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	ha := settings.Fields(c.Plan.Values[guestschema.HA.Name])
	recovers := ha != nil && !slices.Contains([]string{proxmox.HADisabled, proxmox.HAIgnored}, settings.TextOf(ha["state"]))
	if !recovers && len(guests.ReplicaTargets(c.Plan)) == 0 || c.HasUnknown(guestschema.Replication.Name) || f.HasError() {
		return
	}
	cluster, err := failover.ForPlan(ctx, c.Client)
	if f.CouldNotCheck("whether the guest can start on other nodes", err) {
		return
	}
	read, err := c.Read(ctx)
	f.CouldNotCheck("what the guest has beyond its configuration", err)
	guest := failover.Guest{VMID: c.Plan.VMID(), Node: c.Node, Values: neededValues(read), Targets: plannedTargets(ctx, c)}
	name := c.Plan.Text(c.Kind.NameAttribute)
	who := strings.TrimSuffix(fmt.Sprintf("the %s %q", c.Kind, name), ` ""`)
	if problems := cluster.Unreplicable(ctx, guest); len(problems) > 0 {
		f.AddAttributeWarning(settings.At(guestschema.Replication.Name), "A replication job will fail",
			fmt.Sprintf("Proxmox VE cannot replicate %s.\n\n%s", who, strings.Join(problems, "\n\n")))
	}
	if !recovers {
		return
	}
	guest.Group = plannedHAGroup(ctx, c)
	failover.PlannedGuests.Put(c.Client.Facts, guest.VMID, guest)
	if verdict := cluster.CheckPlanned(ctx, guest, name); len(verdict.Problems) > 0 {
		f.AddAttributeWarning(settings.At(guestschema.HA.Name), "A guest may not start after a failover",
			fmt.Sprintf("If %s fails, HA may move %s to a node where it cannot start.\n\n%s%s",
				c.Node, who, strings.Join(verdict.Problems, "\n\n"), adviseRule(ctx, c, cluster.Online(verdict.Nodes))))
	}
}

// adviseRule returns a paragraph with the rule or group that keeps the guest on its node and the fit ones.
func adviseRule(ctx context.Context, c *guestplan.Change, fit []string) string {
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

// plannedHAGroup returns the guest's HA group after the apply. An unknown one gets a name that no group has.
func plannedHAGroup(ctx context.Context, c *guestplan.Change) string {
	switch group := settings.Fields(c.Config.Values[guestschema.HA.Name])["group"]; {
	case settings.IsUnknown(group):
		return group.String()
	case settings.IsKnown(group), c.Creates(), c.Applied.Has(settings.At(guestschema.HA.Name).AtName("group")):
		return settings.TextOf(group)
	}
	status, _ := c.Client.View.HA(ctx) // The refresh reports an error.
	return status.Services[proxmox.HASID(c.Kind.Kind, c.State.VMID())].Group
}

// plannedTargets returns the nodes that the guest is replicated to after the apply, by any job. PVE
// reverses the job to a node that the guest migrates to.
func plannedTargets(ctx context.Context, c *guestplan.Change) []string {
	targets := guests.ReplicaTargets(c.Plan)
	if c.Creates() {
		return targets
	}
	jobs, _ := c.Client.View.ReplicationJobs(ctx) // The refresh reports an error.
	removed := map[string]bool{}
	for _, job := range managedJobs(c, jobs) {
		removed[job.ID] = true
	}
	for target, job := range keptJobs(c, jobs) {
		delete(removed, job.ID)
		targets = slices.DeleteFunc(targets, func(each string) bool { return each == target })
	}
	for _, job := range jobs {
		if int(job.Guest) == c.State.VMID() && job.Removing == "" && !removed[job.ID] {
			targets = append(targets, job.TargetFrom(c.Node))
		}
	}
	return targets
}

// managedJobs returns the jobs that the state's replication stands for, by configured target.
func managedJobs(c *guestplan.Change, jobs []proxmox.ReplicationJob) map[string]proxmox.ReplicationJob {
	return proxmox.ReplicationsTo(jobs, proxmox.Guest{VMID: c.State.VMID(), Node: c.State.Node(), Jobs: c.Jobs}, guests.ReplicaTargets(c.State))
}
