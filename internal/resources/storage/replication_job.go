package storage

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var replicationJob = objects.Kind{
	Name: "replication_job", Noun: "replication job", ID: "{id}",
	Doc: "Manages a storage replication job for a guest that this provider does not manage.\n\nFor a guest managed by `proxmox_vm` or " +
		"`proxmox_container`, use that resource's `replication` attribute. Only volumes on ZFS are replicated. " +
		"Destroying the job deletes its replicas, which takes Proxmox VE a few minutes. They stay on a target that is offline or has left the cluster. An existing job has to be imported.",
	List: "/cluster/replication", Item: "/cluster/replication/{id}", Lookup: objects.ItemOnChange,
	Adjust: keepTarget, Check: checkReplicationJob, Encode: encodeReplicationJob, AfterDelete: awaitRemoval, Inspect: warnOfRemoval, Guests: guestOfReplication,
	Deletion: objects.Deletion{Refuse: refuseLastCopy, Warn: warnOfLeftReplicas, Options: objects.Keys("skip-freeze-fs")},
	Settings: settings.Group{Settings: []settings.Setting{
		{
			Name: "id", Key: "id", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Doc: "The guest's VMID and the job's number, such as `110-0`.",
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[1-9][0-9]{2,8}-[0-9]{1,9}$`), `must be a guest's id and a number, such as "110-0"`)}},
		},
		{
			Name: "target", Key: "target", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: settings.Text{Validators: []validator.String{validators.NodeName()}},
			Doc: "The node to replicate to. Proxmox VE swaps the targets of a guest's jobs when the guest migrates. The plan therefore " +
				"shows no diff while the guest is on this node or any of the guest's jobs has this target.",
		},
		{Name: "schedule", Key: "schedule", Place: settings.Whole{}, Form: rows.CalendarEvent, Absent: types.StringValue("*/15"), Doc: "The replication schedule, as a calendar event such as `*/5` or `mon..fri 22:00`."},
		{Name: "rate_mbps", Key: "rate", Place: settings.Whole{}, Form: settings.Number{Least: 1}, Doc: "The bandwidth limit in megabytes per second, not megabits. Defaults to no limit."},
		{Name: "enabled", Key: "disable", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true), Doc: "Whether the job is enabled."},
		{
			Name: "freeze_fs", Key: "skip-freeze-fs", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true), Policy: settings.ResetOnceConfigured, Since: "9.3",
			Doc: "Whether the guest's file systems are frozen for each run, as far as the guest supports that. Without it, a replica is like a disk after a power failure. Needs Proxmox VE 9.3 or later.",
		},
		rows.Comment(settings.Comment),
		{Name: "source", Key: "source", Place: settings.Whole{}, Source: settings.Reported, Form: settings.Text{}, Doc: "The node that the guest is on."},
	}},
}

// keepTarget avoids replacing a job whose target a migration has changed. PVE points the job that
// targeted the guest's new node at the old one, so targets move among a guest's jobs. The
// configured node has a copy as long as the guest is on it, or one of the jobs targets it.
func keepTarget(ctx context.Context, c *objects.Change) {
	wanted, guest := c.Plan.Text("target"), guestOfReplication(c.State)
	isSameJob := c.State.Exists() && c.Plan.Text("id") == c.State.Text("id")
	hasOtherTarget := wanted != "" && wanted != c.State.Text("target")
	if !isSameJob || !hasOtherTarget || guest == nil {
		return
	}
	jobs, err := c.Client.View.ReplicationJobs(ctx)
	explain.AddError(c.Diags, "list the replication jobs", err)
	listed, _, _ := c.Client.View.Guest(ctx, guest[0]) // If the token may not see the guest, the job's source is used.
	if wanted == cmp.Or(listed.Node, c.State.Text("source")) || slices.ContainsFunc(jobs, func(job proxmox.ReplicationJob) bool {
		return int(job.Guest) == guest[0] && job.Target == wanted && job.Removing == ""
	}) {
		c.Plan.Values["target"] = c.State.Values["target"]
	}
}

// encodeReplicationJob adds the type of a new job; "local" is the only one.
func encodeReplicationJob(_ context.Context, req objects.Request) error {
	if !req.IsUpdate {
		req.Params.Set("type", "local")
	}
	return nil
}

// checkReplicationJob rejects a job for a managed guest, whose resource manages its jobs.
func checkReplicationJob(ctx context.Context, c *objects.Change) {
	job := c.Plan
	if job.Exists() && job.Text("id") == "" {
		job = c.State // The guest is being replaced, and the job would be rejected at apply.
	}
	id, _, _ := strings.Cut(job.Text("id"), "-")
	vmid, _ := strconv.Atoi(id)
	guest, there, err := c.Client.View.Guest(ctx, vmid)
	if err != nil || !there {
		return // PVE reports it at apply.
	}
	config, err := c.Client.View.GuestConfig(ctx, guestconfig.Kind(guest.Type), guest.Node, vmid)
	if err != nil {
		return
	}
	if _, ours := config.Marker(); ours {
		c.Diags.AddAttributeError(path.Root("id"), fmt.Sprintf("Cannot manage a replication job for guest %d: use the replication "+
			"attribute of the guest's resource", vmid),
			"This provider manages the guest, and the two resources would undo each other's changes. Remove this resource, and add this "+
				"to the guest's resource:\n"+
				fmt.Sprintf("  replication = { %s = {} }", c.Plan.Text("target")))
	}
}

// replicatedGuest returns the configuration of a job's guest, or nil if it cannot be read.
func replicatedGuest(ctx context.Context, c *objects.Change) *guestconfig.Config {
	for _, vmid := range guestOfReplication(c.State) {
		if guest, listed, _ := c.Client.View.Guest(ctx, vmid); listed {
			if config, err := c.Client.View.GuestConfig(ctx, guestconfig.Kind(guest.Type), guest.Node, vmid); err == nil {
				return config
			}
		}
	}
	return nil
}

// refuseLastCopy keeps a job whose guest is on a node without its volumes.
func refuseLastCopy(ctx context.Context, c *objects.Change) {
	if config := replicatedGuest(ctx, c); config != nil {
		explain.AddError(c.Diags, "remove the replication job", lifecycle.CheckReplicasAreNotLastCopy(ctx, c.Client, config, c.Client.View.Files))
	}
}

// warnOfLeftReplicas names the replicas that a job's deletion cannot reach.
func warnOfLeftReplicas(ctx context.Context, c *objects.Change) {
	target, guests := c.State.Text("target"), guestOfReplication(c.State)
	nodes, err := c.Client.View.Nodes(ctx)
	absence := proxmox.AbsenceOf(nodes, target)
	if err != nil || absence == "" || len(guests) == 0 {
		return
	}
	config := cmp.Or(replicatedGuest(ctx, c), &guestconfig.Config{VMID: guests[0]})
	c.Diags.AddWarning("Replicas stay on a node that cannot be reached", lifecycle.DescribeLeftReplicas(ctx, c.Client, config, target, absence))
}

// warnOfRemoval warns of a job that is only listed until its next run, as after a destroy that timed out.
func warnOfRemoval(_ context.Context, c *objects.Change) {
	if c.Found()["remove_job"] != "" {
		c.Diags.AddWarning("A replication job is being removed", "Proxmox VE removes job "+c.State.Text("id")+" at its next run, and no longer replicates with it. "+
			"To keep the job, apply again in a few minutes, which creates it anew.")
	}
}

// awaitRemoval waits until a deleted job is gone. PVE only marks it, and removes it with its
// replicas at its next run, which never succeeds without the target.
func awaitRemoval(ctx context.Context, client *proxmox.Client, object settings.Document) error {
	jobs, err := client.Replication.Jobs(ctx)
	i := slices.IndexFunc(jobs, func(job proxmox.ReplicationJob) bool { return job.ID == object.Text("id") && job.Removing != "" })
	if err != nil || i < 0 {
		return err
	}
	nodes, err := proxmox.ReadFresh(ctx, client, "nodes", client.Nodes.List)
	if err == nil && proxmox.AbsenceOf(nodes, jobs[i].Target) != "" {
		how := "keep" // The source still deletes its snapshots.
		if proxmox.AbsenceOf(nodes, jobs[i].Source) != "" {
			how = "force"
		}
		err = client.Objects.Delete(ctx, "/cluster/replication/{id}", map[string]string{"id": jobs[i].ID}, url.Values{how: {"1"}})
	}
	if err != nil {
		return err
	}
	return lifecycle.AwaitRemoval(ctx, client, proxmox.Guest{VMID: int(jobs[i].Guest), Node: jobs[i].Source}, []string{jobs[i].ID})
}

// guestOfReplication returns the VMID in a job's id.
func guestOfReplication(d settings.Document) []int {
	id, _, _ := strings.Cut(d.Text("id"), "-")
	return objects.GuestID(id)
}
