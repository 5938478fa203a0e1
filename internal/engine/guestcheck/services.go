package guestcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// keptJobs returns the managed replication jobs that the apply keeps, by their planned keys in the replication
// attribute.
func keptJobs(c *guestplan.Change, jobs []proxmox.ReplicationJob) map[string]proxmox.ReplicationJob {
	kept, wanted := managedJobs(c, jobs), guests.ReplicaTargets(c.Plan)
	for key, old := range guests.RenamedJobs(jobs, kept, proxmox.Guest{VMID: c.State.VMID(), Node: c.Node, Jobs: c.Jobs}, wanted) {
		kept[key] = kept[old]
	}
	maps.DeleteFunc(kept, func(key string, _ proxmox.ReplicationJob) bool { return !slices.Contains(wanted, key) })
	return kept
}

// checkExistingJobs rejects removing a replication job whose replicas may be the last copy of the data. It warns of a
// job that PVE has reversed, if the configuration no longer names the job's target node.
func checkExistingJobs(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	here := settings.At(guestschema.Replication.Name)
	if !c.UpdatesInPlace() || len(guests.ReplicaTargets(c.State)) == 0 || c.HasUnknown(guestschema.Replication.Name) {
		return
	}
	jobs, _ := c.Client.View.ReplicationJobs(ctx) // The refresh reports an error.
	kept := keptJobs(c, jobs)
	removesJob := len(kept) < len(managedJobs(c, jobs))
	destroysGuest := c.Recreates()
	if removesJob || destroysGuest {
		if config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, c.State.Node(), c.State.VMID()); err == nil { // The apply checks again.
			explain.AddAttributeError(&f.Diagnostics, here, "remove a replication job", lifecycle.CheckReplicasAreNotLastCopy(ctx, c.Client, config, c.Client.View.Files))
		}
	}
	allowed := c.Config.Values["allowed_nodes"]
	if settings.IsNull(allowed) || !settings.IsFullyKnown(allowed) { //nolint:contextcheck // It makes no call.
		return
	}
	named := slices.Concat(settings.ItemsOf(allowed), guests.ReplicaTargets(c.Plan))
	for key, job := range kept {
		if target := job.TargetFrom(c.Node); !slices.Contains(named, target) && f.IsFirst(jobSubject+job.ID) {
			f.AddAttributeWarning(here.AtMapKey(key), "A replication job keeps a target that the configuration no longer names",
				fmt.Sprintf("The key %s stands for the job %s. That replicates to %s, because Proxmox VE reverses a job when the guest moves to its target. "+
					"To replicate to another node, replace the key %[1]s in replication with that node.", key, job.ID, target))
		}
	}
}

// serviceUses returns the operations for which the changes of HA and replication need privileges.
func serviceUses(c *guestplan.Change) []tfbase.Use {
	var uses []tfbase.Use
	if c.ServiceChanged(guestschema.HA) {
		uses = append(uses, tfbase.Use{Capability: "guest.ha", Action: "configure HA for the " + c.Kind.String()})
	}
	if c.ServiceChanged(guestschema.Replication) {
		uses = append(uses, tfbase.Use{Capability: "guest.replication", Action: "replicate the " + c.Kind.String()})
	}
	return uses
}

// Services checks the HA and replication settings against the cluster.
func Services(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.ServiceChanged(guestschema.HA) && !settings.IsNull(c.Config.Values[guestschema.HA.Name]) {
		checkHA(ctx, c, f)
	}
	warnOfBalancing(ctx, c, f)
	checkExistingJobs(ctx, c, f)
	if c.ServiceChanged(guestschema.Replication) {
		checkReplication(ctx, c, f)
		checkFreeze(ctx, c, f)
	}
}

// checkFreeze rejects freeze_fs before PVE 9.3. The apply would fail only after it has created the guest.
func checkFreeze(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	jobs := settings.Entries(c.Config.Values[guestschema.Replication.Name])
	for _, target := range guests.ReplicaTargets(c.Config) {
		if !settings.IsKnown(settings.Field(jobs[target], "freeze_fs")) {
			continue
		}
		at := settings.At(guestschema.Replication.Name).AtMapKey(target).AtName("freeze_fs")
		if version, err := c.Client.Cluster.Version(ctx); err == nil && !version.AtLeast(9, 3) {
			f.Forecast(forecast.Settings.Finds(at, fmt.Sprintf("PVE %s does not support %s", version.Release, at), "It requires PVE 9.3. Remove it, or upgrade the cluster."))
		}
	}
}

// haRulesSince is the major version in which PVE replaced HA groups with HA rules.
const haRulesSince = 9

// warnOfBalancing warns if HA's automatic load balancing may migrate the guest away from its configured node, or
// restart it outside its rolling update.
func warnOfBalancing(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	ha := settings.Fields(c.Config.Values[guestschema.HA.Name])
	var effect string
	switch {
	case ha == nil, !settings.IsNull(ha["auto_rebalance"]):
		return
	case c.Kind.Kind == guestconfig.KindContainer && guests.RollingFields(c.Config) != nil:
		effect = "restarts it out of its turn in rolling_update"
	case c.Config.Node() != "" && settings.IsNull(c.Config.Values["allowed_nodes"]):
		effect = "the next apply undoes, because node is set without allowed_nodes"
	default:
		return
	}
	if balances, err := c.Client.View.Balances(ctx); !f.CouldNotCheck("whether HA balances the load", err) && balances {
		f.AddAttributeWarning(settings.At(guestschema.HA.Name), "HA may migrate the guest to balance the load",
			fmt.Sprintf("The cluster has automatic balancing. HA may migrate the %s at any time, which %s. "+
				"Set ha.auto_rebalance to false to exempt it, or to true to accept that.", c.Kind, effect))
	}
}

// checkHA rejects settings that the cluster's version does not support. It warns if the guest's
// group will move it.
func checkHA(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	here := settings.At(guestschema.HA.Name)
	config := settings.Fields(c.Config.Values[guestschema.HA.Name])
	version, err := c.Client.Cluster.Version(ctx)
	if err != nil {
		f.Forecast(forecast.Settings.CannotRead(path.Empty(), "read the cluster's version", err))
		return
	}
	group := settings.TextOf(config["group"])
	switch hasRules := version.Major >= haRulesSince; {
	case hasRules && group != "" && !awaitsConversion(ctx, c):
		f.Forecast(forecast.Settings.Finds(here.AtName("group"), fmt.Sprintf("PVE %s has no HA groups", version.Release), remedyForHAGroup(ctx, c, group)))
	case !hasRules && settings.IsKnown(config["failback"]):
		f.Forecast(forecast.Settings.Finds(here.AtName("failback"), fmt.Sprintf("PVE %s does not support %s", version.Release, here.AtName("failback")),
			"It requires PVE 9. Remove it here, and set nofailback on the HA group instead."))
	case settings.IsKnown(config["auto_rebalance"]) && !version.AtLeast(9, 2):
		f.Forecast(forecast.Settings.Finds(here.AtName("auto_rebalance"), fmt.Sprintf("PVE %s does not support %s", version.Release, here.AtName("auto_rebalance")),
			"It requires PVE 9.2. Remove it: earlier versions do not balance running guests."))
	case group != "":
		checkGroup(ctx, c, f, group)
	}
}

// checkGroup rejects an HA group that does not exist, and warns if the group will move the guest.
func checkGroup(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, name string) {
	here := settings.At(guestschema.HA.Name).AtName("group")
	group, exists, err := c.Client.View.HAGroup(ctx, name)
	if err != nil {
		f.Forecast(forecast.Cluster.CannotRead(here, "list the HA groups", err))
		return
	}
	if !exists {
		clustercheck.ReportMissing(ctx, c.Client, forecast.Cluster, here, fmt.Sprintf("There is no HA group %q", name), "Create it first, or choose another group.", &f.Diagnostics)
		return
	}
	nodes := group.Preferred()
	if c.Node == "" || len(nodes) == 0 || slices.Contains(nodes, c.Node) {
		return
	}
	detail := fmt.Sprintf("The HA manager moves the %s to %s. Add the preferred nodes to allowed_nodes, or the next apply migrates the guest back. "+
		"The HA group %s prefers them over %s.", c.Kind, strings.Join(nodes, " or "), name, c.Node)
	if c.Kind.Kind == guestconfig.KindContainer && c.UpdatesInPlace() && c.KeepsRunning() {
		consequences.WarnOfHAMigration(&f.Diagnostics, c.Kind.Describe(c.State), detail)
		return
	}
	f.AddAttributeWarning(here, "The HA manager moves the guest once this plan is applied", detail)
}

// checkTarget checks the target node of a new replication job, and reports whether the plan can continue. An offline
// node causes only a warning, because Proxmox VE creates a job for any member of the cluster.
func checkTarget(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, target string) bool {
	nodes, _ := c.Client.View.Nodes(ctx) // The check of the node reports the error.
	if !slices.ContainsFunc(nodes, func(node proxmox.Node) bool { return node.Node == target && !node.Online() }) {
		return clustercheck.CheckNode(ctx, c.Client, target, at, &f.Diagnostics)
	}
	if !settings.IsFalse(settings.Field(c.Config.At(at), "enabled")) {
		f.AddAttributeWarning(at, "A guest has no replica until its replication target is back",
			fmt.Sprintf("Start the node, or choose another target. Node %s is offline, so the replication job of %s %q is created, but cannot run yet.", target, c.Kind, c.Plan.Text(c.Kind.NameAttribute)))
	}
	return true
}

// checkReplication rejects invalid replication targets. A job that already exists for a target is no error, because the
// apply adopts it.
func checkReplication(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	here := settings.At(guestschema.Replication.Name)
	prior := settings.Entries(c.State.Values[guestschema.Replication.Name])
	jobs, err := c.Client.View.ReplicationJobs(ctx)
	if err != nil {
		f.Forecast(forecast.Replication.CannotRead(here, "list the replication jobs", err))
		return
	}
	targets, kept := guests.ReplicaTargets(c.Config), keptJobs(c, jobs)
	there := proxmox.ReplicationsTo(jobs, proxmox.Guest{VMID: c.State.VMID(), Node: c.Node}, targets)
	// After an interrupted reinstall, the temporary container that holds the volumes may have a reversed job: see
	// [guestapply.Services.Release].
	mayResumeReinstall := c.Unfinished() && (c.HasUnknown("template") || c.HasUnknown("reinstall"))
	mayBeReversed := c.HasHolder || mayResumeReinstall
	for _, target := range targets {
		at := here.AtMapKey(target)
		if prior[target] != nil || kept[target].ID != "" || !checkTarget(ctx, c, f, at, target) {
			continue
		}
		_, exists := there[target]
		needsNewJob := !exists || c.Creates()
		if needsNewJob && target == c.Node && !mayBeReversed {
			f.AddAttributeError(at, fmt.Sprintf("Cannot replicate the %s to its own node, %s", c.Kind, target), "Choose another node as the replication target.")
		}
	}
}
