package guestcheck

import (
	"context"
	"fmt"
	"slices"
	"strconv"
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
	"terraform-provider-proxmox/internal/runfacts"
)

// valuesForFailover returns the guest's configuration in PVE after the apply, for the failover check. It omits a device
// if unknown values decide what the device needs of a node.
func valuesForFailover(c *guestplan.Change) map[string]string {
	values := map[string]string{}
	for key, value := range c.After().Wanted.All() {
		isNIC := guestconfig.NetworkSlots.Has(key)
		hasKnownBridge := isNIC && value.Knows("bridge")
		isOtherSetting := !isNIC && !guestconfig.IsDrive(key) && !predict.IsUnnamed(value.Text)
		switch {
		case hasKnownBridge && (!value.Knows("mtu") || isSetToUnknown(value, "model")):
			bridge, _ := value.Property("bridge")
			values[key] = "bridge=" + bridge
		case hasKnownBridge, isOtherSetting && (value.Open || value.IsKnown()):
			values[key] = value.Text
		}
	}
	for slot, drive := range drivesOf(c) {
		hasUnknownVolume := drive.Volume() == "" || strings.HasPrefix(drive.Volume(), predict.Unnamed)
		isUndecided := hasUnknownVolume || isExcluded(drive) == predict.Maybe || isSetToUnknown(drive, "shared")
		seed, isSeed := records.ParseSeed(drive.Volume())
		isNewSeed := drive.IsCDROM() && predict.IsUnnamed(drive.Volume()) && !drive.IsCloudInit()
		isOwnSeed := isNewSeed || (isSeed && seed.UID == c.Plan.UID())
		if !isUndecided && !isOwnSeed {
			values[slot] = drive.Text
		}
	}
	if storage := settings.TextOf(c.Plan.Seed()["storage"]); storage != "" { // The seed image's slot may be unknown, so it gets a fixed key.
		values[failover.SeedKey] = storage + ":iso/" + predict.Unnamed + ",media=cdrom"
	}
	return values
}

// isSetToUnknown reports whether a property of a device is unknown although the rest of the device is known. It is
// false for a device whose inherited properties have not been read.
func isSetToUnknown(device predict.Value, property string) bool {
	return !device.Open && !device.Knows(property)
}

// FailoverProblemsFromRefresh warns of two problems that the refresh has found. One is that the guest could not start
// on another node if its node failed; for a guest with changes, [Failover] checks that instead. The other is a
// replication job that copies nothing; that is not reported if the plan changes the guest's replication.
func FailoverProblemsFromRefresh(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client == nil {
		return
	}
	guests.RecordUnchecked(c.Client, c.Plan, c.Plan.VMID())
	standing := failoverProblemsOf(c)
	if !c.Changes() {
		warnOfRisk(c, f, c.State.Node(), standing.Risk, standing.Advice)
	}
	for _, job := range standing.Jobs {
		at, who := settings.At(guestschema.Replication.Name).AtMapKey(job.Key), c.Kind.Describe(c.State)
		f.IsFirst(jobSubject + job.ID) // This keeps later checks from warning of the same job.
		if job.Absence == "" {
			f.AddAttributeWarning(at, "A replication job fails",
				fmt.Sprintf("%s has no current replica on %s, so a failover loses more of its data, or cannot start it. "+
					"Fix the cause; Proxmox VE repeats the job within half an hour.\n\nThe last run of the job %s has failed: %s", who, job.Target, job.ID, job.Cause))
			continue
		}
		f.AddAttributeWarning(at, "A replication job has lost its target",
			fmt.Sprintf("%s is not replicated, because its job %s replicates to %s, which %s. %s"+
				"If %[3]s does not return, replace the key %[6]s in replication with another node. To do without the job for now, set its enabled to false.",
				who, job.ID, job.Target, job.Absence, explainReversal(job.Key, job.Target), job.Key))
	}
}

// explainReversal returns a sentence that explains why a job's key in the replication attribute differs from the job's
// target node, or "" if they are equal.
func explainReversal(key, target string) string {
	if key == target {
		return ""
	}
	return fmt.Sprintf("The job is configured as %s, and Proxmox VE reversed it when the guest moved there. ", key)
}

// jobSubject is the prefix of the key under which [guestplan.Findings.IsFirst] records that a replication job was
// reported, so that each job gets one warning. The job's ID follows it.
const jobSubject = "replication job "

// failoverProblemsOf returns the failover risks and failing replication jobs that the refresh has found. It returns
// none if the plan creates or migrates the guest, or changes its replication.
func failoverProblemsOf(c *guestplan.Change) failover.Standing {
	if c.Creates() || c.Plan.Node() != c.State.Node() || c.ServiceChanged(guestschema.Replication) {
		return failover.Standing{}
	}
	standing, _ := failover.Standings.Get(c.Client.Facts, c.State.VMID())
	return standing
}

// Failover warns if a new or changed guest may start late or not at all after a failover, or if its replication would
// fail on a target node. The CLI plans an HA rule after the rule's guests. So a new risk that an HA rule could remove
// is not reported here, but by the rule's plan and by the guest's next plan.
func Failover(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	isChecked := guests.ChecksFailover(c.Plan)
	hasNothingToCheck := !isChecked && len(guests.ReplicaTargets(c.Plan)) == 0
	if hasNothingToCheck || c.HasUnknown(guestschema.Replication.Name) || f.HasError() {
		return
	}
	cluster, err := failover.ForPlan(ctx, c.Client)
	if f.CouldNotCheck("whether the guest can start on other nodes", err) {
		return
	}
	read, err := c.Read(ctx)
	f.CouldNotCheck("what the guest has beyond its configuration", err)
	guest := failover.Guest{VMID: c.Plan.VMID(), Node: c.Node, Values: valuesForFailover(read), Targets: plannedTargets(ctx, c), AwaitsSystem: awaitsSourceArchitecture(c)}
	if problems := cluster.Unreplicable(ctx, guest); len(problems) > 0 {
		f.AddAttributeWarning(settings.At(guestschema.Replication.Name), "A replication job will fail",
			fmt.Sprintf("Proxmox VE cannot replicate %s.\n\n%s", plannedName(c), strings.Join(problems, "\n\n")))
	}
	if !isChecked {
		return
	}
	guest.Group = plannedHAGroup(ctx, c)
	c.Data.Run().RecordFailover(guest)
	risk := cluster.Judge(ctx, guest)
	if risk.IsFinal || len(failoverProblemsOf(c).Risk.Problems) > 0 {
		warnOfRisk(c, f, c.Node, risk, cluster.AdviseRule(ctx, guest, risk))
	}
	if !risk.IsFinal || !risk.IsCertain {
		warnOfDelay(ctx, read, f, cluster.DelayingDrive(ctx, guest))
	}
}

func plannedName(c *guestplan.Change) string {
	return strings.TrimSuffix(fmt.Sprintf("the %s %q", c.Kind, c.Plan.Text(c.Kind.NameAttribute)), ` ""`)
}

func warnOfRisk(c *guestplan.Change, f *guestplan.Findings, node string, risk failover.Risk, advice string) {
	isRemoved := func(vmid int) bool { return c.Data.Run().Guest(vmid).IsDestroyed }
	if len(risk.Problems) == 0 {
		return
	}
	if risk.IsConfined && slices.ContainsFunc(risk.Blockers, isRemoved) {
		return
	}
	if vmid := strconv.Itoa(c.Plan.VMID()); risk.IsConfined {
		if runfacts.ConfinedByRule.Has(c.Client.Facts, vmid) {
			return
		}
		runfacts.ConfinedByGuest.Add(c.Client.Facts, vmid)
	}
	outcome := "If %s fails, HA may move %s to a node where it cannot start."
	if risk.IsCertain {
		outcome = "If %s fails, %s stays down."
	}
	if !risk.IsFinal { // The CLI plans an HA rule after its guests, so this run may still change the rules.
		outcome = strings.Replace(outcome, "If", "With the HA rules as they are before this apply, if", 1)
	}
	paragraphs := slices.Concat([]string{fmt.Sprintf(outcome, node, plannedName(c))}, risk.Problems,
		[]string{advice, "If that is deliberate, set ha.check_failover = false."})
	f.AddAttributeWarning(settings.At(guestschema.HA.Name), "A guest may not start after a failover",
		strings.Join(slices.DeleteFunc(paragraphs, func(text string) bool { return text == "" }), "\n\n"))
}

// warnOfDelay warns if the plan gives an HA guest a cloud-init drive on a storage that delays the guest's failover, or
// puts a guest with such a drive under HA.
func warnOfDelay(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, storage string) {
	if storage == "" {
		return
	}
	for _, device := range c.Before().Wanted.All() {
		isSameDrive := device.IsCloudInit() && device.Storage() == storage
		if !c.Creates() && guests.HasHAFailover(c.State) && isSameDrive {
			return
		}
	}
	if version, err := c.Client.Cluster.Version(ctx); err != nil || !version.AtLeast(9, 2) { // Other checks report the error.
		return
	}
	f.AddAttributeWarning(settings.At(guestschema.HA.Name), "A cloud-init drive delays the failover by five minutes",
		fmt.Sprintf("After a failure of %s, %s starts five minutes late, and four such VMs hold up all other guests of their new node.\n\n"+
			"Set cloud_init.drive_storage to a shared storage, or to one that is not ZFS, or use a seed on a shared storage.\n\n"+
			"The drive is on the ZFS storage %s, and is not replicated. Proxmox VE waits for its device before it creates the drive again.", c.Node, plannedName(c), storage))
}

// plannedHAGroup returns the guest's HA group after the apply. If the group is unknown, it returns a placeholder that
// matches no group.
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

// plannedTargets returns the nodes that the guest is replicated to after the apply, by managed and unmanaged jobs. If
// the guest migrates to a job's target, PVE reverses the direction of that job.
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

// managedJobs returns the replication jobs that the state's replication attribute manages, by their keys in it.
func managedJobs(c *guestplan.Change, jobs []proxmox.ReplicationJob) map[string]proxmox.ReplicationJob {
	return proxmox.ReplicationsTo(jobs, proxmox.Guest{VMID: c.State.VMID(), Node: c.State.Node(), Jobs: c.Jobs}, guests.ReplicaTargets(c.State))
}
