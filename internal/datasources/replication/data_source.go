// Package replication implements the proxmox_replication data source.
package replication

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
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
}

// read lists the matching jobs, each with the state from its node.
func (m *model) read(ctx context.Context, client *proxmox.Client) error {
	configured, err := client.View.ReplicationJobs(ctx)
	if err != nil {
		return err
	}
	maxLag, _ := time.ParseDuration(m.MaxLag.ValueString())
	nodes := map[string]*nodeJobs{}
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
		if nodes[node] == nil {
			if nodes[node], err = readNode(ctx, client, node); err != nil {
				return err
			}
		}
		one := nodes[node].evaluate(c, maxLag)
		ready = ready && one.Ready
		m.Jobs = append(m.Jobs, one)
	}
	m.Ready = types.BoolValue(ready && len(m.Jobs) > 0)
	return nil
}

func (m *model) matches(j proxmox.ReplicationJob) bool {
	return (m.VMID.IsNull() || m.VMID.ValueInt64() == int64(j.Guest)) && (m.Job.IsNull() || m.Job.ValueString() == j.ID)
}

// nodeJobs contains a node's job states and current time, or the error that prevented reading them.
type nodeJobs struct {
	name    string
	now     time.Time
	states  map[string]proxmox.ReplicationJob
	problem error
}

func readNode(ctx context.Context, client *proxmox.Client, node string) (*nodeJobs, error) {
	n := &nodeJobs{name: node, states: map[string]proxmox.ReplicationJob{}}
	jobs, err := client.Replication.OnNode(ctx, node, 0)
	if err == nil {
		n.now, err = client.Replication.Now(ctx, node)
	}
	if apierrors.IsUnavailable(err) {
		n.problem = err
		return n, nil
	}
	for _, j := range jobs {
		n.states[j.ID] = j
	}
	return n, err
}

// evaluate evaluates whether a job's replica is ready. A job without a state is not.
func (n *nodeJobs) evaluate(configured proxmox.ReplicationJob, maxLag time.Duration) job {
	state, known := n.states[configured.ID]
	switch {
	case n.problem != nil:
		return newJob(configured, nil, fmt.Sprintf("node %s, which keeps the state of job %s, cannot be reached", n.name, configured.ID))
	case !known:
		return newJob(configured, nil, fmt.Sprintf("node %s has no state for job %s", n.name, configured.ID))
	}
	var lag *int64
	if age, ok := state.Lag(n.now); ok {
		lag = new(int64(age / time.Second))
	}
	return newJob(state, lag, state.Problems(n.now, maxLag)...)
}
