package network

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// announcedUsers passes the users that a plan has found to its apply, by the import ID of each deleted interface.
const announcedUsers tfbase.PlanField[map[string]objects.ShownUsers] = "interface_users"

// listed has the import IDs of the interfaces that are in the state of a proxmox_node_network, and are deleted with it.
var listed runfacts.Set[string]

func recordListed(data *tfbase.ProviderData, state settings.Document) {
	for name, entry := range entriesOf(state) {
		if !isKept(entry) {
			listed.Add(data.Facts, state.Text("node")+"/"+name)
		}
	}
}

// ModifyPlan plans the configured attributes, and judges the network that results. A plan without changes sends no request.
func (r *NodeNetwork) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	state, config := settings.Load(ctx, req.State, diags), settings.Load(ctx, req.Config, diags)
	if diags.HasError() {
		return
	}
	var plan settings.Document
	if !req.Plan.Raw.IsNull() {
		nodeSettings.CheckTexts(config, state, diags)
		var mayKeep path.Paths
		plan = planned(config, state, &mayKeep)
		listedPlan(ctx, plan, config).Save(ctx, &resp.Plan.Raw, diags)
		if state.Exists() && !settings.IsSame(plan.Values["node"], state.Values["node"]) {
			resp.RequiresReplace.Append(path.Root("node"))
		} else if state.Exists() {
			handover.PlanOf(ctx).AllowPrior(&resp.Plan.Raw, req.State.Raw, mayKeep)
		}
		if state.Exists() && tfbase.PlanUndecided(ctx, r, req, resp, tfbase.Stake{}) {
			return
		}
	}
	if !r.Ready() || diags.HasError() {
		return
	}
	recordListed(r.Data, state)
	if len(resp.RequiresReplace) > 0 {
		plan = settings.Document{} // The second plan checks the new node.
	}
	e := newEdit(r.Data, state, plan, diags)
	for _, name := range e.names() {
		manager := nodeResource
		if plan.Exists() && e.isRemoved(name) {
			manager = removedEntry
		}
		e.check(name, func(c *objects.Change) { claimFor(c, manager, blankEntry(types.StringValue(e.node), name)) })
	}
	if len(e.edited()) == 0 || diags.HasError() {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	if users := e.checkPlan(ctx, !state.Exists()); len(users) > 0 {
		announcedUsers.Set(ctx, resp.Private, users, diags)
	}
}

// planned returns the plan for a configuration.
func planned(config, state settings.Document, mayKeep *path.Paths) settings.Document {
	plan := config.Clone()
	planner := settings.Planner{Applied: nodeSettings.ConfiguredPaths(state), MayKeep: mayKeep}
	plan.Put(planner.Object(&nodeSettings, path.Empty(), config.Object(), state.Object()))
	all := settings.Entries(plan.Values["interfaces"])
	for name, entry := range settings.Entries(config.Values["interfaces"]) {
		if entry.IsUnknown() {
			continue
		}
		fields := settings.Fields(all[name])
		fields["name"] = types.StringValue(name)
		for _, group := range typeGroups {
			if given := settings.Field(entry, group); given.IsNull() { // The planner would keep an empty object.
				fields[group] = given
			}
		}
		all[name] = entrySettings.Object(fields)
	}
	if len(all) > 0 {
		plan.Values["interfaces"] = entrySettings.Mapping(all)
	}
	return plan
}

// listedPlan returns the plan with the null entries that the CLI needs: Terraform requires them, and OpenTofu crashes on them.
func listedPlan(ctx context.Context, plan, config settings.Document) settings.Document {
	cli := handover.PlanOf(ctx)
	if !cli.OmitsNullEntries {
		return plan
	}
	plan, undecided := plan.Unlisted(config)
	cli.HasOtherKeys = undecided || config.HasNullEntries()
	return plan
}

// checkPlan reports what would fail or do harm in the apply. It returns the value for [announcedUsers].
func (e *networkEdit) checkPlan(ctx context.Context, isCreation bool) map[string]objects.ShownUsers {
	for _, name := range e.edited() {
		if !e.planned[name].Exists() {
			e.data.Run().RecordDestroyed(e.idOf(name))
			continue
		}
		e.check(name, func(c *objects.Change) {
			checkSettings(c)
			refuseOtherIdentity(c)
			c.RecordPlanned()
		})
	}
	if e.node == "" || e.diags.HasError() {
		return nil
	}
	if !e.data.RequireQuorum(ctx, e.diags) || !manageUse(e.node).Check(ctx, e.data.Client, e.diags) {
		return nil
	}
	network, isRead := e.readInPlan(ctx)
	if !isRead {
		return nil
	}
	if isCreation && e.checkForcedReplacement(ctx, network) {
		return e.announceDeletions(ctx, true)
	}
	e.changesNode = isCreation && handover.PlanOf(ctx).IsSecond
	e.followsDeletion = e.changesNode
	e.refuseTakeovers(network)
	e.checkNetwork(ctx, network)
	if e.diags.HasError() {
		return nil
	}
	return e.announceDeletions(ctx, false)
}

// refuseOtherIdentity rejects a change for which proxmox_network_interface replaces its interface. A reload
// would see the same name before and after, and does not recreate the device.
func refuseOtherIdentity(c *objects.Change) {
	if !c.State.Exists() || !c.ForcesReplacement() {
		return
	}
	for _, group := range typeGroups {
		if !settings.IsFullyKnown(c.Plan.Values[group]) {
			return
		}
	}
	c.Diags.AddError("Cannot change the type, parent or VLAN id of network interface "+c.State.Text("name"),
		"A reload cannot change these in an existing device. Give the new interface another name, or remove the entry in one apply and add it in the next.")
}

// checkForcedReplacement reports whether a creation is that of a resource which is tainted, or named by -replace or
// replace_triggered_by. The CLI plans these without their state, and destroys them first.
func (e *networkEdit) checkForcedReplacement(ctx context.Context, network proxmox.NetworkConfig) bool {
	current := layoutOf(network)
	old := entries{}
	for _, name := range e.planned.names() {
		if listed.Has(e.data.Facts, e.node+"/"+name) && current[name] != nil {
			old[name] = refreshed(blankEntry(types.StringValue(e.node), name), current[name])
		}
	}
	if len(old) == 0 {
		return false
	}
	e.prior = old
	e.refuseTakeovers(network)
	e.planned = entries{}
	vital := e.vitalInterfaces(ctx, network)
	for _, name := range old.names() {
		e.data.Run().RecordDestroyed(e.idOf(name))
		if link, is := vital[name]; is && !e.diags.HasError() {
			e.diags.AddAttributeError(entryPath(name), link.Risk(e.node), link.Why+", and a replacement deletes the interfaces in a reload of its own. "+
				"Change the resource without replacing it, or run `terraform untaint <address>`. If another proxmox_node_network lists "+name+", remove it here.")
		}
	}
	return true
}

// announceDeletions checks the guests and SDN zones that lose their bridge.
func (e *networkEdit) announceDeletions(ctx context.Context, isRecreated bool) map[string]objects.ShownUsers {
	users := map[string]objects.ShownUsers{}
	for _, name := range e.deleted() {
		e.check(name, func(c *objects.Change) { users[e.node+"/"+name] = c.AnnounceDeletion(ctx, isRecreated) })
	}
	return users
}
