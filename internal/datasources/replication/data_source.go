// Package replication implements the proxmox_replication data source.
package replication

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the proxmox_replication data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "replication"}}
}

// Read reads the jobs and evaluates their readiness.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	var state model
	d.ReadModel(ctx, req, resp, "read replication jobs", &state, state.read)
	if !state.Job.IsNull() && !jobID.MatchString(state.Job.ValueString()) {
		resp.Diagnostics.AddAttributeWarning(path.Root("job"), "No replication job can have this id",
			fmt.Sprintf(`%q is not the id of a replication job, so no job is listed and ready is false. `+
				`Set job to the guest's VMID and the job's number, such as "101-0", or set vmid to list all jobs of a guest.`, state.Job.ValueString()))
	}
}

var jobID = lazyregexp.New(`^[1-9][0-9]*-[0-9]+$`)

// read lists the matching jobs, each with the state from its node.
func (m *model) read(ctx context.Context, client *proxmox.Client) error {
	configured, err := client.View.ReplicationJobs(ctx)
	if err != nil {
		return err
	}
	maxLag, _ := time.ParseDuration(m.MaxLag.ValueString())
	replicas, err := failover.NewReplicas(ctx, client, maxLag)
	if err != nil {
		return err
	}
	ready := true
	m.Jobs = []job{}
	for _, c := range configured {
		if !m.matches(c) {
			continue
		}
		node := c.Source
		if guest, listed, err := client.View.Guest(ctx, int(c.Guest)); err == nil && listed {
			node = guest.Node
		}
		one, err := evaluate(ctx, replicas, node, c)
		if err != nil {
			return err
		}
		ready = ready && one.Ready
		m.Jobs = append(m.Jobs, one)
	}
	m.Ready = types.BoolValue(ready && len(m.Jobs) > 0)
	return nil
}

func (m *model) matches(j proxmox.ReplicationJob) bool {
	matchesGuest := m.VMID.IsNull() || m.VMID.ValueInt64() == int64(j.Guest)
	matchesJob := m.Job.IsNull() || m.Job.ValueString() == j.ID
	return matchesGuest && matchesJob
}

// evaluate evaluates whether the replica of a job on a node is ready. A job without a state is not.
func evaluate(ctx context.Context, replicas *failover.Replicas, node string, configured proxmox.ReplicationJob) (job, error) {
	states, now, err := replicas.Runs(ctx, node)
	i := slices.IndexFunc(states, func(state proxmox.ReplicationJob) bool { return state.ID == configured.ID })
	switch {
	case apierrors.IsUnavailable(err), apierrors.IsNoQuorum(err):
		return newJob(configured, nil, fmt.Sprintf("node %s, which keeps the state of job %s, cannot be reached", node, configured.ID)), nil
	case err != nil:
		return job{}, err
	case i < 0:
		return newJob(configured, nil, fmt.Sprintf("node %s has no state for job %s", node, configured.ID)), nil
	}
	state := states[i]
	if state.LastTry == 0 && state.NextSync != 0 { // PVE counts from the last try, and so from 1970.
		state.NextSync = codec.Int(now.Unix())
	}
	if state.Disabled {
		state.NextSync = 0
	}
	var lag *int64
	if age, ok := state.Lag(now); ok {
		lag = new(int64(age / time.Second))
	}
	problems := replicas.Problems(ctx, state, now)
	state.Error = replicas.Cause(ctx, state)
	return newJob(state, lag, problems...), nil
}
