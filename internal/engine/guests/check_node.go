package guests

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// PlaceClone plans where a clone is that configures no node: where its source is, or on
// another node that is allowed.
func (c *Checker) PlaceClone(source string) {
	d := c.draft
	if !settings.IsNull(d.Config.Values["node"]) || d.Defaults.Node != "" {
		return
	}
	c.Node = source
	if allowed := d.Config.List("allowed_nodes"); len(allowed) > 0 && !slices.Contains(allowed, source) {
		c.Node = slices.Min(allowed)
	}
	d.Plan.Values["node"] = types.StringValue(c.Node)
}

// CheckNodeOfNew wants a node for a guest that is made from nothing that is on one already.
// It reports whether the node can be asked.
func (c *Checker) CheckNodeOfNew(ctx context.Context) bool {
	d := c.draft
	switch {
	case c.Node == "" && settings.IsNull(d.Config.Values["node"]):
		d.Diags.AddAttributeError(settings.At("node"), "No node is configured", fmt.Sprintf("A %s needs a node to be created on: set node, or the provider's defaults.node.", d.Kind))
	case c.Node != "" && !tfbase.CheckNode(ctx, c.Client, c.Node, settings.At("node"), d.Diags):
		c.Node = "" // Nothing else can be asked of it.
	}
	return c.Node != ""
}

// CanMigrate refuses a move to a node that is not there, or that the token may not make.
func (c *Checker) CanMigrate(ctx context.Context) bool {
	d, target := c.draft, c.draft.Plan.Text("node")
	return tfbase.CheckNode(ctx, c.Client, target, settings.At("node"), d.Diags) &&
		c.can(ctx, tfbase.Use{Capability: d.Kind.capability("migrate"), Action: fmt.Sprintf("migrate the %s to %s", d.Kind, target)})
}

// CheckMove refuses a move to another node that PVE would refuse, and says in the plan
// what moves: how it does so, or why it cannot, is what the kind found out.
func (c *Checker) CheckMove(ctx context.Context, how, refusal string, err error) bool {
	d := c.draft
	from, target := d.State.Text("node"), d.Plan.Text("node")
	here := settings.At("node")
	if err == nil && refusal == "" {
		refusal = c.boundByHA(ctx, target)
	}
	switch {
	case apierrors.IsLocked(err):
		d.Diags.AddAttributeWarning(here, fmt.Sprintf("%s %d is locked, so its migration to %s is only checked during the apply", d.Kind.title(), d.State.Integer("vmid"), target),
			"A task is running on it, perhaps a migration to that node: "+err.Error())
		return true
	case err != nil:
		explain.AddAttributeError(d.Diags, here, fmt.Sprintf("check whether the %s can migrate from %s to %s", d.Kind, from, target), err)
	case refusal != "":
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot migrate the %s from %s to %s", d.Kind, from, target),
			fmt.Sprintf("It is neither migrated nor replaced: %s. Configure node = %q, or add %s to allowed_nodes.", refusal, from, from))
	default:
		d.Diags.AddAttributeWarning(here, fmt.Sprintf("%s %d is migrated from %s to %s", d.Kind.title(), d.State.Integer("vmid"), from, target), how)
		return true
	}
	return false
}

// boundByHA says why the HA manager would move the guest back from a node: PVE calls
// such a node allowed, and moves the guest there first. What the token may not ask
// shows afterwards.
func (c *Checker) boundByHA(ctx context.Context, target string) string {
	d := c.draft
	vmid := d.State.Integer("vmid")
	if listed, ok, err := c.Client.View.Guest(ctx, vmid); err != nil || !ok || listed.HAState == "" {
		return ""
	}
	binding, err := c.Client.HA.Binding(ctx, d.Kind.Kind, vmid)
	if err != nil || binding.Allows(target) {
		return ""
	}
	return fmt.Sprintf("HA keeps it on %s (%s), and would move it back", strings.Join(binding.Nodes, ", "), binding.Name)
}

// ExplainNode turns the failure to ask a node into what is wrong with it.
func (c *Checker) ExplainNode(ctx context.Context, err error) {
	if tfbase.CheckNode(ctx, c.Client, c.Node, settings.At("node"), c.draft.Diags) {
		explain.AddAttributeError(c.draft.Diags, settings.At("node"), "query node "+c.Node, err)
	}
}

// checkStorages checks the storages that volumes are made on. For a new guest the
// list that found its template does, where it tells that all is well: the node's
// own is a call more, for which it looks at each of its storages.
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

// sees refuses a bridge that the token may not use: PVE leaves it out of its list.
func (c *Checker) sees(ctx context.Context, bridge string) bool {
	use := tfbase.Use{
		Capability: c.draft.Kind.capability("create"), Action: "attach the " + c.draft.Kind.String() + " to " + bridge, Scope: privileges.Scope{"bridge": {bridge}},
		Spare: func(need privileges.Need) bool { return need.Object() != "bridge" },
	}
	return use.Check(ctx, c.Client, c.draft.Diags)
}

// newBridges are the bridges that devices are attached to anew, with the attribute
// that names each. A new device without one is refused.
func (c *Checker) newBridges() map[string]path.Path {
	d := c.draft
	wanted := map[string]path.Path{}
	held := settings.Entries(d.State.Values["network"])
	inherited, seen := settings.Entries(settings.Fields(d.Has)["network"]), !d.Creates() || d.Has != nil || !d.Kind.Clones(d.Config)
	if !d.Creates() && d.Has != nil {
		held = inherited
	}
	for slot, device := range d.Elements("network") {
		bridge, here := device["bridge"], settings.At("network").AtMapKey(slot).AtName("bridge")
		_, given := inherited[slot]
		isNew := seen && !given && d.Device(slot) == "" && !d.Unfinished()
		switch {
		case settings.IsKnown(bridge) && !bridge.Equal(settings.Fields(held[slot])["bridge"]):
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

// movedBridges are those that a guest is attached to which moves to another node. Only
// one that is stopped can be attached to others there.
func (c *Checker) movedBridges() map[string]path.Path {
	d := c.draft
	wanted := map[string]path.Path{}
	if !d.Moves() {
		return wanted
	}
	configured := settings.Entries(d.Config.Values["network"])
	for key, device := range settings.Entries(d.State.Values["devices"]) {
		slot, isNIC := d.Kind.Network.Slots.SlotOf(key, settings.TextOf(device))
		bridge, _ := settings.Prop{Name: "bridge"}.Get(settings.TextOf(device))
		given := settings.Fields(configured[slot])["bridge"]
		stays := settings.IsNull(given) || settings.TextOf(given) == bridge || d.State.Text("status") == PowerRunning
		if isNIC && bridge != "" && stays {
			wanted[bridge] = settings.At("node")
		}
	}
	return wanted
}

// checkBridges looks for the bridges on the guest's node.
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
		if !slices.Contains(all, name) && !c.Client.View.Expects("bridge", name, c.Node) && c.sees(ctx, name) {
			d.Diags.AddAttributeError(wanted[name], fmt.Sprintf("There is no bridge %q on node %s", name, c.Node),
				"The token can use these bridges on that node: "+strings.Join(all, ", ")+".")
		}
	}
}
