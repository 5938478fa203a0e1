// Package firewalllog implements the proxmox_firewall_log data source.
package firewalllog

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the proxmox_firewall_log data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "firewall_log"}}
}

// Read reads the requested log lines.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	state := tfbase.Get[model](ctx, req.Config, &resp.Diagnostics)
	client := d.Client(&resp.Diagnostics)
	query := state.query(&resp.Diagnostics)
	if client == nil || resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := d.WithReadTimeout(ctx)
	defer cancel()

	scope, err := state.scope(ctx, client)
	if err == nil {
		err = state.read(ctx, client, scope, query)
	}
	if err != nil {
		explain.AddError(&resp.Diagnostics, "read the firewall log of "+state.subject(), err)
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
}

func (m *model) subject() string {
	if m.VMID != nil {
		return fmt.Sprintf("guest %d", *m.VMID)
	}
	return "node " + *m.Node
}

// query parses the time range.
func (m *model) query(diags *diag.Diagnostics) proxmox.FirewallLogQuery {
	var query proxmox.FirewallLogQuery
	for into, text := range map[*time.Time]*string{&query.Since: m.Since, &query.Until: m.Until} {
		if text == nil {
			continue
		}
		parsed, err := time.Parse(time.RFC3339, *text)
		if err != nil {
			diags.AddError("Invalid time", fmt.Sprintf("%q is not an RFC 3339 time, such as 2026-01-02T15:04:05Z.", *text))
		}
		*into = parsed
	}
	return query
}

// scope locates the log. A guest's lines are in the log of its node.
func (m *model) scope(ctx context.Context, client *proxmox.Client) (proxmox.FirewallScope, error) {
	if m.VMID == nil {
		return proxmox.FirewallScope{Kind: proxmox.FirewallNode, Node: *m.Node}, nil
	}
	vmid := int(*m.VMID)
	guest, listed, err := client.View.Guest(ctx, vmid)
	if err != nil {
		return proxmox.FirewallScope{}, err
	}
	if !listed {
		return proxmox.FirewallScope{}, fmt.Errorf("guest %d does not exist, or the token lacks VM.Audit to see it", vmid)
	}
	m.Node = &guest.Node
	kind := proxmox.FirewallVM
	if guest.Type == string(guestconfig.KindContainer) {
		kind = proxmox.FirewallContainer
	}
	return proxmox.FirewallScope{Kind: kind, VMID: vmid, Node: guest.Node}, nil
}

// defaultLines is the default number of lines.
const defaultLines = 50

// read reads the last lines. PVE cannot filter by text, so with a filter it fetches all lines in
// the time range.
func (m *model) read(ctx context.Context, client *proxmox.Client, scope proxmox.FirewallScope, query proxmox.FirewallLogQuery) error {
	last := defaultLines
	if m.Last != nil {
		last = int(*m.Last)
	}
	if m.Contains == nil {
		query.Limit = last
	}
	lines, total, err := client.Firewall.Log(ctx, scope, query)
	if err == nil && m.Contains == nil && total > last {
		query.Start = total - last
		lines, _, err = client.Firewall.Log(ctx, scope, query)
	}
	if err != nil {
		return err
	}
	m.Lines = []lineModel{}
	for _, line := range lines {
		if m.Contains == nil || strings.Contains(line.Text, *m.Contains) {
			m.Lines = append(m.Lines, fromLine(line))
		}
	}
	m.Lines = m.Lines[max(0, len(m.Lines)-last):]
	return nil
}
