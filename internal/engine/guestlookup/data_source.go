// Package guestlookup implements the data source and the list resource of VMs and containers.
package guestlookup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework-validators/datasourcevalidator"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// DataSource reads one guest, managed or not. It includes the inherited values that the resource's
// state omits.
type DataSource struct {
	tfbase.DataSourceBase
	kind *guests.Kind
	// table returns the declarations of the VM or container settings that PVE stores. They are built on first use.
	table func() *settings.Group
}

var _ datasource.DataSourceWithConfigValidators = (*DataSource)(nil)

// NewDataSource returns the data source of a kind.
func NewDataSource(k *guests.Kind) *DataSource {
	return &DataSource{tfbase.DataSourceBase{Name: strings.ToLower(k.String())}, k, sync.OnceValue(k.Table.Effective)}
}

// Schema returns the data source's schema: the settings of the VM or container resource, plus the computed attributes.
func (d *DataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	attributes := map[string]schema.Attribute{}
	for _, table := range []*settings.Group{d.table(), guestschema.Services.Effective()} {
		for name, attribute := range table.ComputedAttributes() {
			attributes[name] = attribute
		}
	}
	for name, attribute := range guestschema.Attributes(guestschema.Texts{}) {
		if slices.Contains([]string{"addresses", "ipv4_address", "ipv6_address", "reboot_required"}, name) {
			attributes[name] = attribute
		}
	}
	maps.Copy(attributes, map[string]schema.Attribute{
		"vmid": schema.Int64Attribute{
			Optional: true, Computed: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: "The guest's VMID.",
		},
		"uid": schema.StringAttribute{
			Optional: true, Computed: true,
			MarkdownDescription: "The random id in the guest's marker, the line that this provider writes into the notes of its guests; null for other guests. " +
				"A lookup by `uid` requires the provider's `vmid_range`, and costs one API call per guest in that range.",
		},
		d.kind.NameAttribute: schema.StringAttribute{
			Optional: true, Computed: true, MarkdownDescription: "The guest's name. If several guests have the same name, set `vmid` or `uid` instead.",
		},
		"node":            computed.String("The node that the guest is on."),
		"pool":            computed.String("The guest's pool; null if it is in none."),
		"status":          computed.String("The power state: `running` or `stopped`. During a backup, this is the state that the guest will have after the backup."),
		"addresses_stale": computed.Bool("`true` if the guest did not report its addresses. `addresses` then contains only the configured ones, if any."),
		"devices":         computed.StringMap("All volumes, drives and network devices by slot, in PVE's configuration syntax."),
	})
	resp.Schema = schema.Schema{
		MarkdownDescription: fmt.Sprintf("Reads one %[1]s, managed or not, by `vmid`, `uid` or `%[2]s`.\n\nIt returns all settings of the resource `proxmox_%[3]s`, whose page describes them in full. "+
			"The resource's state contains only what is configured; use this data source for values that were inherited from a template or set manually.", d.kind, d.kind.NameAttribute, strings.ToLower(d.kind.String())),
		Attributes: attributes,
	}
}

// ConfigValidators requires exactly one of the attributes by which a guest can be looked up.
func (d *DataSource) ConfigValidators(context.Context) []datasource.ConfigValidator {
	return []datasource.ConfigValidator{
		datasourcevalidator.ExactlyOneOf(path.MatchRoot("vmid"), path.MatchRoot("uid"), path.MatchRoot(d.kind.NameAttribute)),
	}
}

// Read finds the guest and reads it.
func (d *DataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	state := settings.Load(ctx, req.Config, &resp.Diagnostics)
	client := d.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := d.WithReadTimeout(ctx)
	defer cancel()

	listed, err := d.find(ctx, client, state)
	if errors.Is(err, errUnlisted) { // Another provider block may have created the guest since this one has listed them.
		client.View.Drop("")
		listed, err = d.find(ctx, client, state)
	}
	if err != nil {
		explain.AddError(&resp.Diagnostics, "find the "+d.kind.String(), err)
		return
	}
	config, err := client.Pending(ctx, d.kind.Kind, listed.Node, listed.VMID)
	if err != nil {
		explain.AddError(&resp.Diagnostics, fmt.Sprintf("read %s %d", d.kind, listed.VMID), err)
		return
	}
	status, err := client.Status(ctx, d.kind.Kind, listed.Node, listed.VMID)
	if err != nil {
		explain.AddError(&resp.Diagnostics, fmt.Sprintf("read the status of %s %d", d.kind, listed.VMID), err)
		return
	}
	state.Values = state.Nulls()
	r := &settings.Reader{Values: guests.EffectiveValues(config), Purpose: settings.Importing, IsOnARMNode: client.View.IsARMNode(ctx, listed.Node)}
	state.Put(r.Object(d.table(), "", nil))
	unread := errors.Join(r.Err(), d.kind.ReadReported(ctx, client, state, config, status))
	explain.AddWarningAs(&resp.Diagnostics, "Cannot read all settings of the guest", fmt.Sprintf("read all settings of %s %d", d.kind, listed.VMID), unread)
	state.Values["vmid"], state.Values["node"] = types.Int64Value(int64(listed.VMID)), types.StringValue(listed.Node)
	state.SetStatus(client.OwnPower(ctx, config, status, ""))
	if listed.Pool != "" {
		state.Values["pool"] = types.StringValue(listed.Pool)
	}
	if marker, marked := config.Marker(); marked {
		state.Values["uid"] = types.StringValue(marker.UID)
	}
	state.Save(ctx, &resp.State.Raw, &resp.Diagnostics)
}

var errUnlisted = errors.New("the guest does not exist, or the token lacks VM.Audit on it")

// find looks up the requested guest in the cluster's list.
func (d *DataSource) find(ctx context.Context, client *proxmox.Client, asked settings.Document) (proxmox.Resource, error) {
	vmid, name := asked.VMID(), asked.Text(d.kind.NameAttribute)
	if uid := asked.UID(); uid != "" {
		found, err := client.FindByUID(ctx, d.kind.Kind, uid)
		if err != nil {
			return proxmox.Resource{}, err
		}
		if len(found) != 1 {
			return proxmox.Resource{}, fmt.Errorf("%d %ss in the provider's vmid_range have the uid %s, but exactly one must: check the uid, or set vmid instead", len(found), d.kind, uid)
		}
		vmid = found[0].VMID
	}
	if vmid == 0 {
		return d.findByName(ctx, client, name)
	}
	guest, _, err := client.View.Guest(ctx, vmid)
	if err == nil && guest.Type != string(d.kind.Kind) {
		err = fmt.Errorf("the token sees no %s %d in the cluster: %w", d.kind, vmid, errUnlisted)
	}
	return guest, err
}

// findByName returns the only guest with that name. Nodes that do not respond cause an error only if no other node has
// a guest of that name.
func (d *DataSource) findByName(ctx context.Context, client *proxmox.Client, name string) (proxmox.Resource, error) {
	all, unknown, err := client.View.Search(ctx, func(each proxmox.Resource) bool { return each.Type == string(d.kind.Kind) })
	if err != nil {
		return proxmox.Resource{}, err
	}
	found := slices.DeleteFunc(all, func(each proxmox.KnownGuest) bool { return each.Name != name })
	switch {
	case len(found) == 1:
		return found[0].Resource, nil
	case len(found) > 1:
		var ids []string
		for _, each := range found {
			ids = append(ids, fmt.Sprintf("%d on %s", each.VMID, each.Node))
		}
		return proxmox.Resource{}, fmt.Errorf("%d %ss have the name %q: %s. Set vmid instead of name to select one of them", len(found), d.kind, name, strings.Join(ids, ", "))
	case len(unknown) > 0:
		return proxmox.Resource{}, fmt.Errorf("no other node has a %s named %q, and %w", d.kind, name, unknown[0])
	}
	return proxmox.Resource{}, fmt.Errorf("the token sees no %s named %q in the cluster: %w", d.kind, name, errUnlisted)
}
