package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// PlanNodeOfClone plans the node of a clone that has none yet, see [guests.NodeOfClone]. It returns the source
// as the clone will find it: on another node if the run migrates it first.
func (d *Draft) PlanNodeOfClone(source *guestconfig.Config) *guestconfig.Config {
	if node, changes := guests.ChangingTemplate.Get(d.Client.Facts, source.VMID); changes {
		if node == "" {
			return source
		}
		source = new(*source)
		source.Node = node
	}
	if d.needsNode() {
		d.Plan.SetNode(guests.NodeOfClone(d.Config, source.Node))
	}
	return source
}

// CheckNodeOfNew requires a node for a new guest that has no source to take one from. It reports
// whether the node can be queried.
func (c *Checker) CheckNodeOfNew(ctx context.Context) bool {
	d := c.draft
	switch {
	case d.needsNode():
		d.Diags.AddAttributeError(settings.At("node"), "No node is configured", fmt.Sprintf("A %s needs a node to be created on: set node, or the provider's defaults.node.", d.Kind))
	case c.Node != "" && !tfbase.CheckNode(ctx, c.Client, c.Node, settings.At("node"), d.Diags):
		c.Node = "" // Skip further checks on this node.
	}
	return c.Node != ""
}

// canMigrate rejects a migration if the target node does not exist or the token lacks the
// privileges. It returns false while the target is unknown.
func (c *Checker) canMigrate(ctx context.Context) bool {
	d, target := c.draft, c.draft.Plan.Node()
	use := tfbase.Use{Capability: d.Kind.Capability("migrate"), Action: fmt.Sprintf("migrate the %s to %s", d.Kind, target)}
	var obstacles diag.Diagnostics
	can := target != "" && tfbase.CheckNode(ctx, c.Client, target, settings.At("node"), &obstacles) && c.scoped(ctx, use).Check(ctx, c.Client, &obstacles)
	for _, obstacle := range obstacles {
		d.Diags.AddAttributeError(settings.At("node"), obstacle.Summary(), obstacle.Detail()+"\n\n"+d.withoutMigration())
	}
	return can
}

// CheckMove rejects an impossible migration, and otherwise announces it in a warning. describe
// returns how the guest will migrate, or in refusal why it cannot.
func (c *Checker) CheckMove(ctx context.Context, describe func(context.Context, *Checker) (how, refusal string, err error)) bool {
	if !c.canMigrate(ctx) {
		return false
	}
	how, refusal, err := describe(ctx, c)
	d := c.draft
	from, target := d.State.Node(), d.Plan.Node()
	here := settings.At("node")
	if err == nil && refusal == "" {
		refusal, err = d.tiedByLinkedClones(ctx)
	}
	if err == nil {
		var along, byHA string
		along, byHA, err = c.checkHAMove(ctx, target)
		how, refusal = how+along, cmp.Or(byHA, refusal)
	}
	switch {
	case apierrors.IsLocked(err):
		d.Diags.AddAttributeWarning(here, "The guest is locked, so its migration is only checked during the apply",
			fmt.Sprintf("%s %d is locked, so its migration to %s is only checked during the apply. ", d.Kind.Title(), d.State.VMID(), target)+
				"A task is running on it, perhaps a migration to that node: "+err.Error())
		return true
	case apierrors.IsNotFound(err) && d.hasLeft(ctx):
		changed := &guests.ChangedError{Changes: []string{"it is no longer on " + from}}
		changed.Report("migrate "+d.Kind.Describe(d.State), d.Diags)
	case apierrors.IsUnavailable(err) && d.isOnOfflineNode(ctx):
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot migrate the %s to %s: its node %s is offline", d.Kind, target, from),
			fmt.Sprintf("Only the node that has a guest can migrate it, even if its volumes are on a shared storage. Start %s, and plan again. "+
				"To leave the guest where it is until then, %s.\n\nIf the node is off for good, run `pvecm delnode %[1]s` on another node. "+
				"The next plan then tells how to recover its guests, or to create them again.", from, d.howToStay()))
	case err != nil:
		explain.AddAttributeError(d.Diags, here, fmt.Sprintf("check whether the %s can migrate from %s to %s", d.Kind, from, target), err)
	case refusal != "":
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot migrate the %s from %s to %s", d.Kind, from, target),
			fmt.Sprintf("The migration is not possible: %s. The provider does not recreate the guest on the other node instead. %s", refusal, d.withoutMigration()))
	case d.choice != nil:
		d.choice.how[target] = how
		return true
	default:
		d.announceMigration(target, how)
		return true
	}
	return false
}

func (d *Draft) announceMigration(target, how string) {
	d.Diags.AddAttributeWarning(settings.At("node"), "The guest is migrated when this plan is applied",
		fmt.Sprintf("%s %d is migrated from %s to %s when this plan is applied. %s", d.Kind.Title(), d.State.VMID(), d.State.Node(), target, how))
}

// isOnOfflineNode reports whether the cluster is known to have lost the node in the state.
func (d *Draft) isOnOfflineNode(ctx context.Context) bool {
	inventory, err := d.Client.View.Inventory(ctx)
	return err == nil && slices.Contains(inventory.OfflineNodes, d.State.Node())
}

// hasLeft reports whether the node in the state says that it does not have the guest.
func (d *Draft) hasLeft(ctx context.Context) bool {
	_, err := d.Client.Pending(ctx, d.Kind.Kind, d.State.Node(), d.State.VMID())
	return apierrors.IsNotFound(err)
}

// explainDeparture replaces the errors of the steps that could not read a guest because it was
// migrated or destroyed after the refresh. The plan that an apply repeats has no refresh of its own.
func (d *Draft) explainDeparture(ctx context.Context) {
	missesGuest := func(each diag.Diagnostic) bool {
		return each.Severity() == diag.SeverityError && strings.Contains(each.Detail(), fmt.Sprintf("/%d.conf", d.State.VMID()))
	}
	if d.Creates() || d.Client == nil || !slices.ContainsFunc(*d.Diags, missesGuest) || !d.hasLeft(ctx) {
		return
	}
	*d.Diags = slices.DeleteFunc(*d.Diags, missesGuest)
	changed := &guests.ChangedError{Changes: []string{"it is no longer on " + d.State.Node()}}
	changed.Report("update "+d.Kind.Describe(d.State), d.Diags)
}

// ExplainNode reports a failed query of the node, with the node's own problem as the cause if it
// has one.
func (c *Checker) ExplainNode(ctx context.Context, err error) {
	if tfbase.CheckNode(ctx, c.Client, c.Node, settings.At("node"), c.draft.Diags) {
		explain.AddAttributeError(c.draft.Diags, settings.At("node"), "query node "+c.Node, err)
	}
}

// checkStorages checks the storages that volumes will be created on. For a new guest, the cluster
// list already fetched to find its template suffices if it shows no problem. The node's own list
// costs another call, in which the node probes every storage.
func (c *Checker) checkStorages(ctx context.Context) {
	wanted := maps.Clone(c.storages)
	if c.draft.Creates() {
		maps.DeleteFunc(wanted, func(name string, _ path.Path) bool {
			return c.Client.View.Offers(ctx, c.Node, name, c.draft.Kind.Content)
		})
	}
	if len(wanted) == 0 {
		return
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		c.ExplainNode(ctx, err)
		return
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		tfbase.FindStorage(ctx, c.Client, storages, c.Node, name, c.draft.Kind.Content, wanted[name], c.draft.Diags)
	}
}

// canUseBridge rejects a bridge that the token is not allowed to use. PVE omits such bridges from its list.
func (c *Checker) canUseBridge(ctx context.Context, bridge string) bool {
	use := tfbase.Use{
		Capability: c.draft.Kind.Capability("create"), Action: "attach the " + c.draft.Kind.String() + " to " + bridge, Scope: privileges.Scope{"bridge": {bridge}},
		Skip: func(need privileges.Need) bool { return need.Object() != "bridge" },
	}
	return use.Check(ctx, c.Client, c.draft.Diags)
}

// newBridges maps each bridge that a device is newly attached to to the attribute that names it. It
// rejects a new device without a bridge.
func (c *Checker) newBridges() map[string]path.Path {
	d := c.draft
	wanted := map[string]path.Path{}
	prior := d.State.Network()
	inherited, seen := settings.Entries(settings.Fields(d.Actual)["network"]), !d.Creates() || d.Actual != nil || !d.Kind.Clones(d.Config)
	if !d.Creates() && d.Actual != nil {
		prior = inherited
	}
	for slot, device := range d.Elements("network") {
		bridge, here := device["bridge"], settings.At("network").AtMapKey(slot).AtName("bridge")
		_, given := inherited[slot]
		exists := d.Device(slot) != "" || d.Kind.OnlyTemplates && !settings.IsNull(prior[slot]) // A template has no devices attribute.
		isNew := seen && !given && !exists && !d.Unfinished()
		switch {
		case settings.IsKnown(bridge) && !bridge.Equal(settings.Fields(prior[slot])["bridge"]):
			wanted[settings.TextOf(bridge)] = here
		case !isNew || !settings.IsNull(bridge):
		case d.Defaults.Bridge != "":
			wanted[d.Defaults.Bridge] = here
		default:
			d.Diags.AddAttributeError(here, "Cannot add the network device "+slot+": it needs a bridge", "Set bridge, or the provider's defaults.bridge.")
		}
	}
	return wanted
}

// movedBridges returns the bridges that a migrating guest needs on the target node. Only a stopped
// guest can switch to other bridges as it migrates.
func (c *Checker) movedBridges() map[string]path.Path {
	d := c.draft
	wanted := map[string]path.Path{}
	if !d.Moves() {
		return wanted
	}
	configured := d.Config.Network()
	for key, device := range d.State.Devices() {
		slot, isNIC := d.Kind.Network.Slots.SlotOf(key, settings.TextOf(device))
		bridge, _ := settings.Prop{Name: "bridge"}.Get(settings.TextOf(device))
		given := settings.Fields(configured[slot])["bridge"]
		stays := settings.IsNull(given) || settings.TextOf(given) == bridge || d.State.Status() == guests.PowerRunning
		if isNIC && bridge != "" && stays {
			wanted[bridge] = settings.At("node")
		}
	}
	return wanted
}

// checkBridges checks that the bridges exist on the guest's node.
func (c *Checker) checkBridges(ctx context.Context, wanted map[string]path.Path) {
	d := c.draft
	if len(wanted) == 0 {
		return
	}
	bridges, err := c.Client.View.Bridges(ctx, c.Node)
	if err != nil {
		c.ExplainNode(ctx, err)
		return
	}
	var all []string
	for _, each := range bridges {
		all = append(all, each.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if !slices.Contains(all, name) && !runfacts.Bridges.Expects(c.Client.Facts, name, c.Node) && c.canUseBridge(ctx, name) {
			d.Diags.AddAttributeError(wanted[name], fmt.Sprintf("There is no bridge %q on node %s", name, c.Node),
				"The token can use these bridges on that node: "+strings.Join(all, ", ")+".")
		}
	}
}
