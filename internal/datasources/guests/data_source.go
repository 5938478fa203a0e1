// Package guests implements the proxmox_guests data source.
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

// NewDataSource returns the proxmox_guests data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "guests"}}
}

// Read lists the guests that match the filters.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	var state model
	d.ReadModel(ctx, req, resp, "list guests", &state, state.read)
}

// read lists the guests. Their configurations take one call each, and are read only if needed.
func (m *model) read(ctx context.Context, client *proxmox.Client) error {
	listed, err := client.View.Guests(ctx)
	if err != nil {
		return err
	}
	listed = slices.DeleteFunc(slices.Clone(listed), func(r proxmox.Resource) bool { return !m.matches(r) })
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
	m.setGuests(found)
	return m.readHAStates(ctx, client)
}

// ownStatus returns a guest's own power state. The cluster lists the temporary state that a backup,
// migration or rollback has put it in, and keeps doing so for a few seconds afterward.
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

// readHAStates adds the requested HA state of all guests with one call. It stays null if the token lacks
// the privilege.
func (m *model) readHAStates(ctx context.Context, client *proxmox.Client) error {
	if len(m.Guests) == 0 {
		return nil
	}
	ha, err := client.View.HA(ctx)
	if apierrors.IsPermission(err) {
		return nil
	}
	for i := range m.Guests {
		m.Guests[i].setHARequested(ha.Services)
	}
	return err
}

// setGuests stores the guests that match the marked filter. Entries are nil for guests deleted in the
// meantime.
func (m *model) setGuests(found []*guest) {
	m.Guests = []guest{}
	for _, g := range found {
		if g == nil || !m.Marked.IsNull() && (g.Marked == nil || *g.Marked != m.Marked.ValueBool()) {
			continue
		}
		m.Guests = append(m.Guests, *g)
	}
}

// concurrency is the number of configurations read concurrently. The client's request limit also
// applies.
const concurrency = 16

// readAll reads the guests' configurations concurrently.
func readAll(ctx context.Context, client *proxmox.Client, listed []proxmox.Resource, found []*guest) error {
	var all errgroup.Group
	all.SetLimit(concurrency)
	for i, r := range listed {
		all.Go(func() (err error) {
			found[i], err = readGuest(ctx, client, r)
			return err
		})
	}
	return all.Wait()
}

// readGuest reads a guest's configuration. A guest on an unreachable node is listed without it.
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
	g.setDetails(config)
	return g, nil
}

// matches applies the filters that do not need the guest's configuration.
func (m *model) matches(r proxmox.Resource) bool {
	kind := kindWord(r)
	return (bool(r.Template) == m.Templates.ValueBool() || m.IncludeTemplates.ValueBool()) &&
		(m.Kind.IsNull() || m.Kind.ValueString() == kind) &&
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
