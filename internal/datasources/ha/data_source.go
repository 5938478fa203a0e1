// Package ha implements the proxmox_ha data source.
package ha

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the proxmox_ha data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "ha"}}
}

// model is the status that the HA manager reports.
type model struct {
	Quorate bool              `tfsdk:"quorate"`
	Master  *string           `tfsdk:"master"`
	Nodes   map[string]string `tfsdk:"nodes"`
	Guests  map[string]guest  `tfsdk:"guests"`
}

type guest struct {
	VMID      int64  `tfsdk:"vmid"`
	Type      string `tfsdk:"type"`
	Node      string `tfsdk:"node"`
	Requested string `tfsdk:"requested_state"`
	State     string `tfsdk:"state"`
}

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Reads the status of the cluster's HA manager and of the guests that it manages.",
		Attributes: map[string]schema.Attribute{
			"quorate": computed.Bool("Whether the node that serves the API has quorum. Without quorum, all other values may be outdated."),
			"master":  computed.String("The node that runs the active HA manager. Null if HA was never used."),
			"nodes": computed.StringMap("The status of each node's local resource manager: `active`, `idle`, `maintenance mode`, `wait_for_agent_lock`, or `old timestamp - dead?` if it has " +
				"stopped reporting."),
			"guests": schema.MapNestedAttribute{
				Computed: true, MarkdownDescription: "The guests that HA manages, by VMID.",
				NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
					"vmid":            computed.Int64("The guest's VMID."),
					"type":            computed.String("The kind of guest: `vm`, or `ct` for a container."),
					"node":            computed.String("The node that the guest is on."),
					"requested_state": computed.String("The requested state: `started`, `stopped`, `disabled` or `ignored`."),
					"state":           computed.String("The current state: `started`, `stopped`, `migrate`, `fence`, `recovery`, `error` …, or `queued` before the HA manager has processed the guest."),
				}},
			},
		},
	}
}

// Read reads the HA manager's status.
func (d *dataSource) Read(ctx context.Context, _ datasource.ReadRequest, resp *datasource.ReadResponse) {
	client := d.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := d.WithReadTimeout(ctx)
	defer cancel()

	entries, err := client.View.List(ctx, "/cluster/ha/status/current", nil, nil)
	if err != nil {
		explain.AddError(&resp.Diagnostics, "read the HA status", err)
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, newModel(entries))...)
}

// newModel groups the entries of PVE's flat status list by type.
func newModel(entries []proxmox.Object) *model {
	m := &model{Nodes: map[string]string{}, Guests: map[string]guest{}}
	for _, entry := range entries {
		node := entry["node"]
		switch entry["type"] {
		case "quorum":
			m.Quorate = entry["quorate"] == "1"
		case "master":
			m.Master = &node
		case "lrm": // "pve1 (idle, watchdog standby, Tue Dec 22 19:14:58 2026)"
			_, doing, _ := strings.Cut(entry["status"], "(")
			m.Nodes[node], _, _ = strings.Cut(doing, ",")
		case "service":
			kind, id, _ := strings.Cut(entry["sid"], ":")
			vmid, _ := strconv.ParseInt(id, 10, 64)
			m.Guests[id] = guest{VMID: vmid, Type: kind, Node: node, Requested: entry["request_state"], State: cmp.Or(entry["crm_state"], entry["state"])}
		}
	}
	return m
}
