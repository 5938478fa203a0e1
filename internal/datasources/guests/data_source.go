// Package guests implements the proxmox_guests data source.
package guests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/diag"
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
	state.warnOfUnknown(&resp.Diagnostics)
}

// read lists the guests. Their configurations take one call each for all data sources, and are read only if needed.
func (m *model) read(ctx context.Context, client *proxmox.Client) error {
	guests, err := client.View.Guests(ctx)
	if err != nil {
		return err
	}
	if err := client.View.CheckPoolFilter(ctx, m.Pool.ValueString()); err != nil {
		return err
	}
	var listed []proxmox.Resource
	for i := range guests {
		if m.matches(&guests[i]) {
			listed = append(listed, guests[i])
		}
	}
	slices.SortFunc(listed, func(a, b proxmox.Resource) int { return a.VMID - b.VMID })
	found := make([]*guest, len(listed))
	ctx, end := client.View.BeginScan(ctx)
	defer end()
	var all errgroup.Group
	all.SetLimit(concurrency)
	for i, r := range listed {
		all.Go(func() (err error) {
			found[i], err = m.readGuest(ctx, client, r)
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	if err := m.setGuests(found); err != nil {
		return err
	}
	return m.readHAStates(ctx, client)
}

// ownStatus returns a guest's own power state. The cluster lists the temporary state that a backup,
// migration or rollback has put it in, and keeps doing so for a few seconds afterward.
func ownStatus(ctx context.Context, client *proxmox.Client, r proxmox.Resource) string {
	mayBeTemporary := proxmox.IsOperationLock(r.Lock) || r.Status == "prelaunch"
	if r.Status == statusUnknown || !mayBeTemporary {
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

// setGuests stores the guests that match the marked filter, and skips nil entries. It fails if a filter cannot be
// applied: a shorter list would destroy what depends on a guest, and a longer one would act on unrelated guests.
func (m *model) setGuests(found []*guest) error {
	wantsOnlyTemplates := m.Templates.ValueBool() && !m.IncludeTemplates.ValueBool()
	matching := []guest{}
	for _, g := range found {
		if g == nil {
			continue
		}
		cannotFilterMarked := !m.Marked.IsNull() && g.Marked == nil
		cannotFilterTemplates := wantsOnlyTemplates && g.Template == nil
		if cannotFilterMarked || cannotFilterTemplates {
			return fmt.Errorf("node %s does not respond, so the filters marked and templates cannot be applied to its guest %d "+
				"(node, pool and tags can exclude it): %w", g.Node, g.VMID, g.silence)
		}
		if m.Marked.IsNull() || *g.Marked == m.Marked.ValueBool() {
			matching = append(matching, *g)
		}
	}
	m.Guests = matching
	return nil
}

// warnOfUnknown names the nodes whose guests are listed with null values.
func (m *model) warnOfUnknown(diags *diag.Diagnostics) {
	nodes := map[string]bool{}
	for _, g := range m.Guests {
		if g.silence != nil {
			nodes[g.Node] = true
		}
	}
	if len(nodes) > 0 {
		diags.AddWarning("Some guests are listed with null values, because their node does not respond",
			"What only "+strings.Join(slices.Sorted(maps.Keys(nodes)), " and ")+" can report is null, such as name, template and marked, so the list may include templates. "+
				"Check what the plan derives from these guests.")
	}
}

// concurrency is the number of configurations read concurrently. The client's request limit also
// applies.
const concurrency = 16

// readGuest completes an entry of the cluster's list. It returns nil for a guest that the templates filter excludes,
// or that is gone.
func (m *model) readGuest(ctx context.Context, client *proxmox.Client, listed proxmox.Resource) (*guest, error) {
	r, err := client.View.Known(ctx, listed)
	if silent, ok := errors.AsType[*proxmox.SilentGuestError](err); ok {
		g := newGuest(silent.Guest)
		g.silence = silent.Err
		return g, nil
	}
	if isWanted := r.Template == m.Templates.ValueBool() || m.IncludeTemplates.ValueBool(); err != nil || !isWanted {
		return nil, err
	}
	r.Status = ownStatus(ctx, client, r.Resource)
	g := newGuest(r.Resource)
	g.Name, g.Template = new(r.Name), new(r.Template)
	if !m.Details.ValueBool() && m.Marked.IsNull() {
		return g, nil
	}
	config, err := client.View.GuestConfig(ctx, guestconfig.Kind(r.Type), r.Node, r.VMID)
	switch {
	case apierrors.IsUnavailable(err):
		g.silence = err
		return g, nil
	case client.HasLeft(ctx, r.VMID, err):
		return nil, nil //nolint:nilnil // The guest went between two calls.
	case err != nil:
		return nil, err
	}
	g.setDetails(config)
	return g, nil
}

// matches applies the filters that do not need the guest's node.
func (m *model) matches(r *proxmox.Resource) bool {
	isOfKind := m.Kind.IsNull() || m.Kind.ValueString() == kindWord(*r)
	isOnNode := m.Node.IsNull() || m.Node.ValueString() == r.Node
	isInPool := m.Pool.IsNull() || m.Pool.ValueString() == r.Pool
	return isOfKind && isOnNode && isInPool && m.hasTags(r.Tags)
}

// hasTags splits only the tags of a guest that may match, because each block filters all guests.
func (m *model) hasTags(tags string) bool {
	for _, wanted := range m.Tags {
		if !strings.Contains(tags, wanted) || !slices.Contains(codec.SplitList(tags), wanted) {
			return false
		}
	}
	return true
}
