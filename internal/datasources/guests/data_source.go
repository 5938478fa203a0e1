// Package guests holds the data source proxmox_guests.
package guests

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the data source proxmox_guests.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "guests"}}
}

// Read lists the guests that are asked for.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	var state model
	d.ReadModel(ctx, req, resp, "list guests", &state, state.read)
}

// read lists guests. Their configurations are read one by one, and only where
// they are asked for.
func (m *model) read(ctx context.Context, client *proxmox.Client) error {
	listed, err := client.View.Guests(ctx)
	if err != nil {
		return err
	}
	listed = slices.DeleteFunc(slices.Clone(listed), func(r proxmox.Resource) bool { return !m.wants(r) })
	slices.SortFunc(listed, func(a, b proxmox.Resource) int { return a.VMID - b.VMID })
	for i, r := range listed {
		listed[i].Status = ownStatus(ctx, client, r)
	}
	found := make([]*guest, len(listed))
	if m.Details.ValueBool() || !m.Marked.IsNull() {
		err = readAll(ctx, client, listed, found)
	} else {
		for i, r := range listed {
			found[i] = newGuest(r)
		}
	}
	if err != nil {
		return err
	}
	m.take(found)
	return m.askHA(ctx, client)
}

// ownStatus is a guest's own power state. The cluster lists the one that a backup, migration or
// rollback has given it, and that for some seconds longer.
func ownStatus(ctx context.Context, client *proxmox.Client, r proxmox.Resource) string {
	if r.Status == statusUnknown || !proxmox.IsOperationLock(r.Lock) && r.Status != "prelaunch" {
		return r.Status
	}
	a, err := client.Activity(ctx, proxmox.Guest{Kind: guestconfig.Kind(r.Type), VMID: r.VMID, Node: r.Node})
	if err != nil || a.Power == "" {
		return statusUnknown
	}
	return a.Power
}

const statusUnknown = "unknown"

// askHA adds what HA is asked for, one call for all; a token that may not know
// that leaves it open.
func (m *model) askHA(ctx context.Context, client *proxmox.Client) error {
	if len(m.Guests) == 0 {
		return nil
	}
	ha, err := client.View.HA(ctx)
	if apierrors.IsPermission(err) {
		return nil
	}
	for i := range m.Guests {
		m.Guests[i].wanted(ha.Services)
	}
	return err
}

// take keeps what was found; a guest that went meanwhile is nil.
func (m *model) take(found []*guest) {
	m.Guests = []guest{}
	for _, g := range found {
		if g == nil || !m.Marked.IsNull() && (g.Marked == nil || *g.Marked != m.Marked.ValueBool()) {
			continue
		}
		m.Guests = append(m.Guests, *g)
	}
}

// atOnce is how many configurations are asked for at a time; the client bounds
// its requests besides.
const atOnce = 16

// readAll reads the configurations of guests, a few at a time.
func readAll(ctx context.Context, client *proxmox.Client, listed []proxmox.Resource, found []*guest) error {
	var all errgroup.Group
	all.SetLimit(atOnce)
	for i, r := range listed {
		all.Go(func() (err error) {
			found[i], err = readGuest(ctx, client, r)
			return err
		})
	}
	return all.Wait()
}

// readGuest reads a guest's configuration. One on a node that does not answer is
// listed without.
func readGuest(ctx context.Context, client *proxmox.Client, r proxmox.Resource) (*guest, error) {
	g := newGuest(r)
	config, err := client.Pending(ctx, guestconfig.Kind(r.Type), r.Node, r.VMID)
	switch {
	case apierrors.IsUnavailable(err):
		return g, nil
	case apierrors.IsNotFound(err):
		return nil, nil //nolint:nilnil // The guest went between two calls.
	case err != nil:
		return nil, err
	}
	g.details(config)
	return g, nil
}

// wants applies the filters that need no configuration.
func (m *model) wants(r proxmox.Resource) bool {
	kind := kindWord(r)
	return bool(r.Template) == m.Templates.ValueBool() && (m.Kind.IsNull() || m.Kind.ValueString() == kind) &&
		(m.Node.IsNull() || m.Node.ValueString() == r.Node) && (m.Pool.IsNull() || m.Pool.ValueString() == r.Pool) && m.hasTags(r)
}

func (m *model) hasTags(r proxmox.Resource) bool {
	tags := codec.SplitList(r.Tags)
	for _, wanted := range m.Tags {
		if !slices.Contains(tags, wanted) {
			return false
		}
	}
	return true
}
