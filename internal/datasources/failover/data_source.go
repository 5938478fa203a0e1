// Package failover implements the proxmox_failover data source.
package failover

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the proxmox_failover data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "failover"}}
}

// model contains the arguments and the results.
type model struct {
	VMIDs    []int            `tfsdk:"vmids"`
	MaxLag   types.String     `tfsdk:"max_lag"`
	Safe     types.Bool       `tfsdk:"safe"`
	Problems []string         `tfsdk:"problems"`
	Guests   map[string]guest `tfsdk:"guests"`
}

type guest struct {
	VMID              int      `tfsdk:"vmid"`
	Name              *string  `tfsdk:"name"`
	Node              *string  `tfsdk:"node"`
	Status            string   `tfsdk:"status"`
	Safe              bool     `tfsdk:"safe"`
	Nodes             []string `tfsdk:"nodes"`
	Problems          []string `tfsdk:"problems"`
	ReplicaAgeSeconds *int64   `tfsdk:"replica_age_seconds"`
}

// Read predicts the failover of each guest.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	var state model
	d.ReadModel(ctx, req, resp, "check the failover of guests", &state, state.read)
}

func (m *model) read(ctx context.Context, client *proxmox.Client) error {
	maxLag, _ := time.ParseDuration(m.MaxLag.ValueString())
	forecasts, err := failover.Forecasts(ctx, client, m.VMIDs, maxLag)
	if err != nil {
		return err
	}
	m.Guests, m.Problems = map[string]guest{}, []string{}
	for _, forecast := range forecasts {
		one, who := newGuest(forecast), fmt.Sprint("guest ", forecast.Guest.VMID)
		if listed := forecast.Guest; listed.Node != "" {
			if current, err := client.View.Current(ctx, listed); err == nil {
				listed, one.Name = current.Resource, &current.Name
			}
			one.Node = &listed.Node
			who = listed.Describe()
		}
		m.Guests[strconv.Itoa(one.VMID)] = one
		for _, problem := range one.Problems {
			m.Problems = append(m.Problems, who+": "+problem)
		}
	}
	if len(forecasts) == 0 && m.VMIDs == nil {
		m.Problems = append(m.Problems, "HA manages no guest that the token can see.")
	}
	m.Safe = types.BoolValue(len(m.Problems) == 0)
	return nil
}

func newGuest(forecast failover.Forecast) guest {
	one := guest{
		VMID: forecast.Guest.VMID, Nodes: append([]string{}, forecast.Nodes...),
		Problems: append([]string{}, slices.Concat(forecast.Problems, forecast.Unknowns)...),
	}
	switch {
	case len(forecast.Problems) > 0:
		one.Status = "unsafe"
	case len(forecast.Unknowns) > 0:
		one.Status = "unknown"
	default:
		one.Status, one.Safe = "safe", true
	}
	if age := forecast.ReplicaAge; age != nil {
		one.ReplicaAgeSeconds = new(int64(*age / time.Second))
	}
	return one
}
