package failover

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// Standing is what a refresh has found out about a guest's failover. The guest's plan reports it, because only
// that knows whether the run repairs, destroys or excuses the guest.
type Standing struct {
	Risk Risk
	// Advice is the rule or group that would end the risk, or "".
	Advice string
	Jobs   []FailingJob
}

// FailingJob is a replication job that copies nothing.
type FailingJob struct {
	// Key is the job's key in the guest's replication.
	Key, ID, Target string
	// Absence is why the target cannot be reached. If it is "", Cause is why the last run has failed.
	Absence, Cause string
}

// Standings has the guests that the run has refreshed, by VMID.
var Standings runfacts.Map[int, Standing]

// ReadRisk judges an existing HA guest. All guests share its calls, and what cannot be read is no risk.
func (s *Standing) ReadRisk(ctx context.Context, client *proxmox.Client, listed proxmox.Resource) {
	c, nodesErr := ForPlan(ctx, client)
	status, statusErr := client.View.HA(ctx)
	g, err := ReadGuest(ctx, client, listed)
	if nodesErr != nil || statusErr != nil || err != nil {
		return
	}
	c.isRefresh, g.Group = true, status.Service(g.VMID).Group
	s.Risk = c.Judge(ctx, g)
	s.Advice = c.AdviseRule(ctx, g, s.Risk)
}

// ReadJobs finds those of a guest's jobs for the given keys that are enabled, but fail or have no target.
func (s *Standing) ReadJobs(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, keys []string) {
	nodes, nodesErr := client.View.Nodes(ctx)
	jobs, err := client.View.ReplicationJobs(ctx)
	if nodesErr != nil || err != nil {
		return
	}
	managed := proxmox.ReplicationsTo(jobs, guest, keys)
	for _, key := range keys {
		job, exists := managed[key]
		if !exists || bool(job.Disabled) || job.Removing != "" {
			continue
		}
		found := FailingJob{Key: key, ID: job.ID, Target: job.TargetFrom(guest.Node)}
		if found.Absence = proxmox.AbsenceOf(nodes, found.Target); found.Absence == "" {
			found.Cause = causeOfFailure(ctx, client, guest.Node, job.ID)
		}
		if found.Absence != "" || found.Cause != "" {
			s.Jobs = append(s.Jobs, found)
		}
	}
}

func causeOfFailure(ctx context.Context, client *proxmox.Client, node, id string) string {
	runs, _ := client.View.ReplicationRuns(ctx, node) // What cannot be read is no failure.
	for _, run := range runs {
		if run.ID == id && run.FailCount > 0 {
			return client.Replication.Cause(ctx, run)
		}
	}
	return ""
}

// AdviseRule returns a paragraph with the rule or group that ends a guest's risk, or "" if none would.
func (c *Cluster) AdviseRule(ctx context.Context, g Guest, risk Risk) string {
	fit := c.Online(risk.Fit)
	if !risk.NeedsRule || len(fit) == 0 {
		return ""
	}
	nodes := "nodes = { " + strings.Join(slices.Sorted(slices.Values(append(fit, g.Node))), " = 1, ") + " = 1 }"
	advice := "add its vmid to the guests of a proxmox_ha_rule with:\n  " + nodes + "\n  strict = true\nA rule counts once it is applied."
	if version, err := c.client.Cluster.Version(ctx); err == nil && !version.AtLeast(9, 0) {
		advice = "set ha.group to a proxmox_ha_group with:\n  " + nodes + "\n  restricted = true"
	}
	return "HA knows neither replication nor allowed_nodes. To keep the guest on the nodes where it can start, " + advice
}
