package guestplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// PlanLocation plans the guest's node and pool, which change in place, and its VMID.
func (d *Draft) PlanLocation(ctx context.Context) {
	nodePlan{d}.plan(ctx)
	nodePlan{d}.planHome()
	// Without a configured pool, a guest stays where it is. A template's pool is not computed, so the CLI accepts no
	// prior value for it.
	if config := d.Config.Values["pool"]; d.Creates() || d.Kind.OnlyTemplates || !settings.IsNull(config) {
		d.Plan.Values["pool"] = config
	}
	d.planVMID()
}

// nodePlan plans the node on which a guest is created, or to which it migrates.
type nodePlan struct{ *Draft }

// plan plans the guest's node. A guest that has moved to another allowed node stays there. From any other node, the
// guest is migrated back, unless that is an unasked restart.
func (n nodePlan) plan(ctx context.Context) {
	config, state := n.Config.Values["node"], n.State.Values["node"]
	if !n.Kind.OnlyTemplates {
		n.Plan.Values["allowed_nodes"], n.Plan.Values[guestschema.PlacementName] = n.Config.Values["allowed_nodes"], n.Config.Values[guestschema.PlacementName]
	}
	allowed := n.Config.AllowedNodes()
	if settings.IsKnown(config) && !n.HasUnknownAllowedNodes() && !n.AllowsNode(settings.TextOf(config)) {
		n.Diags.AddAttributeError(settings.At("node"), "node is not one of allowed_nodes", fmt.Sprintf("node selects where the %s is created. Add that node to allowed_nodes.", n.Kind))
	}
	switch {
	case n.Creates():
		n.planNew(ctx)
	case slices.Contains(allowed, settings.TextOf(state)), config.Equal(state):
	case n.HasUnknownAllowedNodes(), config.IsUnknown():
		n.leaveUndecided(ctx)
	case settings.IsNull(config) && len(allowed) == 0:
	case n.restartsUnasked(ctx) == predict.Maybe:
		n.leaveUndecided(ctx)
	case n.restartsUnasked(ctx) == predict.Yes:
		n.warnOfStay()
	default:
		n.planMigration(ctx)
	}
}

// leaveUndecided plans an unknown node, also in place of a configured one.
func (n nodePlan) leaveUndecided(ctx context.Context) {
	handover.PlanOf(ctx).HasOtherKeys = settings.IsKnown(n.Config.Values["node"])
	n.Plan.SetUnknown("node")
}

// planNew plans the node of a new guest: the configured node, or else the provider's default node. If neither applies,
// the node stays unknown.
func (n nodePlan) planNew(ctx context.Context) {
	if n.Client != nil && len(n.Config.AllowedNodes()) > 1 {
		inventory, _ := n.Client.View.Inventory(ctx) // The checks report any error.
		n.offline = inventory.OfflineNodes
		n.Decided.ARMNodes, _ = n.Client.View.ARMNodes(ctx)
	}
	isChosenAtApply := guests.Spreads(n.Config) || n.HasUnknownAllowedNodes()
	switch config := n.Config.Values["node"]; {
	case !settings.IsNull(config):
		n.Plan.Values["node"] = config
	case !isChosenAtApply && n.allowsDefaultNode() && !n.allowsBothArchitectures():
		n.prefer(n.Defaults.Node)
	default:
		n.Plan.SetUnknown("node")
	}
}

func (n nodePlan) allowsDefaultNode() bool {
	return n.Defaults.Node != "" && n.AllowsNode(n.Defaults.Node)
}

// prefer plans a node for a new guest that configures none. If that node is offline, the apply chooses among the
// allowed nodes. The plan cannot name another node, because the plan that the CLI repeats during the apply would
// disagree if the preferred node were back by then.
func (n nodePlan) prefer(node string) {
	if n.leavesNodeToApply = len(n.Config.AllowedNodes()) > 1 && slices.Contains(n.offline, node); n.leavesNodeToApply {
		n.Plan.SetUnknown("node")
		return
	}
	n.Plan.SetNode(node)
}

// isPlacedByApply reports whether the apply chooses the node of a new guest.
func (c *Change) isPlacedByApply() bool { return c.leavesNodeToApply || guests.Spreads(c.Config) }

// AllowsNode reports whether allowed_nodes contains a node, or is not set.
func (c *Change) AllowsNode(node string) bool {
	allowed := c.Config.AllowedNodes()
	return len(allowed) == 0 || slices.Contains(allowed, node)
}

// HasUnknownAllowedNodes reports whether allowed_nodes, or one of its elements, is unknown until apply.
func (c *Change) HasUnknownAllowedNodes() bool {
	allowed := c.Config.Values["allowed_nodes"] // A template has no such attribute.
	return settings.IsUnknown(allowed) || slices.Contains(settings.ItemsOf(allowed), "")
}

// NeedsNode reports whether a new guest has no planned node yet, and this plan can choose the node.
func (c *Change) NeedsNode() bool {
	hasNoNode := c.Plan.Values["node"].IsUnknown() && settings.IsNull(c.Config.Values["node"])
	return hasNoNode && !c.isPlacedByApply() && !c.HasUnknownAllowedNodes()
}

// planMigration plans the node that the guest migrates to. The guest stays where it is while the target is offline, as
// after an HA failover, and while its HA resource stays in the error state. Both cases only warn: an error would block
// every other change, including a destroy and the way out of HA's error state.
func (n nodePlan) planMigration(ctx context.Context) {
	node, targets := n.Config.Node(), n.Config.AllowedNodes() // The best target is first.
	if node == n.State.Node() {
		return
	}
	if node != "" {
		targets = []string{node}
	}
	online := slices.DeleteFunc(slices.Clone(targets), func(node string) bool { return slices.Contains(n.offline, node) })
	hasChoice := len(online) > 0 && len(targets) > 1
	clearsHAError := guests.PrivateReopened.Get(ctx, n.Private, n.Diags) && n.Unfinished() && guests.ShouldRun(n.Config)
	switch judged := n.Kind.Found(n.State, n.states).Judge(gueststate.Only(gueststate.Migrate)); {
	case judged.Verdict == gueststate.Pending && !clearsHAError && !n.Decided.ClearsHAError:
		detail := fmt.Sprintf("%s stays on %s until a plan finds that state ended.", n.Kind.Describe(n.State), n.State.Node())
		if guests.HAPower(n.Config) != guests.PowerStopped {
			detail += " " + judged.Remedy
		}
		n.Diags.AddAttributeWarning(settings.At("node"), "A guest is not migrated, because its HA resource is in the error state", detail)
	case hasChoice && guests.Spreads(n.Config) && !n.Unfinished():
		// The apply chooses the target. When the CLI repeats the plan, other guests may have moved, so that plan could
		// not repeat a choice made here.
		n.Targets = online
		n.Plan.SetUnknown("node")
	case len(online) > 0:
		n.Plan.SetNode(online[0])
	case len(targets) > 0:
		condition := "is online again and out of maintenance mode"
		if guests.HasHAFailover(n.State) && len(n.Config.AllowedNodes()) > 1 {
			condition += ", no negative HA rule keeps the guest off that node"
		}
		n.Diags.AddAttributeWarning(settings.At("node"), "A guest is not migrated, because the target node is offline or in maintenance mode",
			fmt.Sprintf("%s stays on %s until %s %s, and a plan refreshes the guest. If it works on its current node and should stay there, %s.",
				n.Kind.Describe(n.State), n.State.Node(), strings.Join(targets, " or "), condition, n.HowToStay()))
	}
}

// PlanAllowedNode plans one of the allowed nodes for a new guest that configures no node, and has no template to take a
// node from. It does nothing until the provider is configured, because the provider's default node takes precedence.
// image is the file that the guest gets its operating system from, or "".
func (d *Draft) PlanAllowedNode(image string, isImageKnown bool) {
	n, allowed := nodePlan{d}, d.Config.AllowedNodes()
	switch {
	case len(allowed) == 0 || d.Client == nil || !d.NeedsNode():
	case n.allowsBothArchitectures() && (!isImageKnown || d.HasUnknown("architecture")):
		d.leavesNodeToApply = true // The architecture is known only when the CLI repeats the plan during the apply.
	default:
		n.prefer(n.suitableNode(slices.Min(allowed), proxmox.ArchitectureOfFile(image)))
	}
}

// Moves reports whether the update migrates the guest, or may do so.
func (c *Change) Moves() bool { return c.State.Exists() && c.Differs("node") }

// isCertainToMove reports whether the update migrates the guest, whatever the unknown values turn out to be.
func (c *Change) isCertainToMove() bool {
	return c.Moves() && (c.Plan.Node() != "" || c.Targets != nil)
}

// planVMID plans the VMID. Changing it forces replacement.
func (d *Draft) planVMID() {
	config := d.Config.Values["vmid"]
	switch {
	case d.Creates() && settings.IsNull(config):
		d.Plan.SetUnknown("vmid")
	case settings.IsNull(config), d.KeepUndecided("vmid", true):
	default:
		d.Plan.Values["vmid"] = config
		if d.State.Exists() && !config.Equal(d.State.Values["vmid"]) {
			d.Replaces.Append(settings.At("vmid"))
		}
	}
}

// PlanClone sets the template or container that a new guest is cloned from. It also plans the guest's node if there is
// none yet: see [guests.NodeOfClone]. If the run migrates the source first, the source's new node counts.
func (d *Draft) PlanClone(source *guestconfig.Config) {
	planned := d.Data.Run().Guest(source.VMID).Template
	node, changes := planned.Node, planned.AwaitsChange
	if changes && node != "" {
		source = new(*source)
		source.Node = node
	}
	n := nodePlan{d}
	isSourceNodeUnknown := changes && node == ""
	awaitsArchitecture := n.allowsBothArchitectures() && (changes || d.HasUnknown("architecture"))
	if d.NeedsNode() && !isSourceNodeUnknown && !awaitsArchitecture {
		n.prefer(n.suitableNode(guests.NodeOfClone(d.Config, source.Node), n.architectureOf(source)))
	}
	d.inherit(source)
}

// HasLeft reports whether the guest is no longer on the node that its state names. It queries that node.
func (c *Change) HasLeft(ctx context.Context) bool {
	_, err := c.Client.Pending(ctx, c.Kind.Kind, c.State.Node(), c.State.VMID())
	return apierrors.IsNotFound(err)
}

// checkOnActualNode runs the checks. If the apply has already changed an HA rule or group, HA may migrate the guest at
// any moment. So if the checks fail, and the guest turns out to be on its planned node, they run again for that node.
func (k checker) checkOnActualNode(ctx context.Context) {
	earlier := len(*k.Diags)
	k.check(ctx)
	isMovedByHA := k.Moves() && k.Plan.Node() != "" && guests.HasHAFailover(k.State)
	if !isMovedByHA || k.Client == nil || !(*k.Diags)[earlier:].HasError() {
		return
	}
	if _, err := k.Client.Pending(ctx, k.Kind.Kind, k.Plan.Node(), k.State.VMID()); err != nil {
		return
	}
	*k.Diags = (*k.Diags)[:earlier]
	arrived := *k.Draft
	arrived.Change = k.copied()
	arrived.State.SetNode(k.Plan.Node())
	arrived.prediction = k.prediction.reset()
	checker{&arrived, k.planner}.check(ctx)
	k.Decided = arrived.Decided
}

// explainMissingGuest replaces the errors about a missing guest with one error that explains them, if the guest was
// migrated or destroyed after the refresh. This can happen in the plan that the CLI repeats during the apply, which has
// no refresh of its own.
func (d *Draft) explainMissingGuest(ctx context.Context) {
	missesGuest := func(each diag.Diagnostic) bool {
		return each.Severity() == diag.SeverityError && strings.Contains(each.Detail(), fmt.Sprintf("/%d.conf", d.State.VMID()))
	}
	canLookForGuest := !d.Creates() && d.Client != nil
	if !canLookForGuest || !slices.ContainsFunc(*d.Diags, missesGuest) || !d.HasLeft(ctx) {
		return
	}
	*d.Diags = slices.DeleteFunc(*d.Diags, missesGuest)
	changed := &guests.ChangedError{Changes: []string{"it is no longer on " + d.State.Node()}}
	changed.Report("update "+d.Kind.Describe(d.State), d.Diags)
}

// HowToStay returns advice on the configuration edit that keeps a guest on its current node.
func (c *Change) HowToStay() string {
	if c.Kind.OnlyTemplates {
		return fmt.Sprintf("configure node = %q, or remove the node attribute", c.State.Node())
	}
	return fmt.Sprintf("configure node = %q, or add %[1]s to allowed_nodes", c.State.Node())
}
