package firewall

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// firewallSwitch is the option of the cluster's or a node's firewall on which other firewalls depend.
type firewallSwitch struct {
	path           proxmox.ObjectPath
	node           string
	attribute, key string
}

var clusterSwitch = firewallSwitch{path: "/cluster/firewall/options", attribute: "enabled", key: keyEnable}

func nftablesSwitch(node string) firewallSwitch {
	return firewallSwitch{path: "/nodes/{node}/firewall/options", node: node, attribute: "nftables", key: "nftables"}
}

// plannedSwitches has the switches that the run has planned, and whether each may be on after the apply.
var plannedSwitches runfacts.Map[firewallSwitch, bool]

// effect finds out whether an enabled firewall filters. The cause may lie in another resource or in drift, so it runs in
// every plan, and reads the raw values.
type effect struct {
	client *proxmox.Client
	// scope has only its Kind if the guest, node or VNet is unknown.
	scope   proxmox.FirewallScope
	options map[string]tftypes.Value
	diags   *diag.Diagnostics
}

// warnWithoutEffect warns of an enabled firewall that filters nothing, or misses a device.
func (r *Resource) warnWithoutEffect(ctx context.Context, config tfsdk.Config, diags *diag.Diagnostics) {
	if !r.Ready() || r.Data.Command.Destroys {
		return
	}
	var configured model
	diags.Append(config.GetAttribute(ctx, path.Root("scope"), &configured.Scope)...)
	scope, _ := configured.scope(ctx, diags)
	scope.Kind, _ = configured.kind(ctx, diags)
	attributes := fields(config.Raw)
	e := effect{client: r.Data.Client, scope: scope, options: fields(attributes["options"]), diags: diags}
	e.recordSwitches()
	if e.dependsOnOthers(attributes["rules"]) {
		ctx, cancel := r.WithReadTimeout(ctx)
		defer cancel()
		e.warn(ctx)
	}
}

// recordSwitches tells the later plans what this one does with the cluster's switch, or with a node's choice of nftables.
func (e effect) recordSwitches() {
	s := clusterSwitch
	if e.scope.Kind == proxmox.FirewallNode {
		s = nftablesSwitch(e.scope.Node)
	} else if e.scope.Kind != proxmox.FirewallCluster {
		return
	}
	if value := e.options[s.attribute]; !value.IsNull() {
		plannedSwitches.Put(e.client.Facts, s, !value.Equal(isFalse))
	}
}

var isTrue, isFalse = tftypes.NewValue(tftypes.Bool, true), tftypes.NewValue(tftypes.Bool, false)

// dependsOnOthers reports whether the firewall is enabled, and is not the cluster's. A node's is enabled by default.
func (e effect) dependsOnOthers(rules tftypes.Value) bool {
	if e.scope.Kind == proxmox.FirewallNode && e.options["enabled"].IsNull() {
		return !rules.IsNull()
	}
	return e.scope.Kind != proxmox.FirewallCluster && e.options["enabled"].Equal(isTrue)
}

func (e effect) warn(ctx context.Context) {
	if e.scope.VMID != 0 {
		e.warnOfUnfiltered(ctx)
	}
	if handover.IsRepeated(ctx) { // An apply plans the other firewalls only when their turn comes.
		return
	}
	if e.isOff(ctx, clusterSwitch) {
		tfbase.OnceInPlans(ctx, e.client.Facts, "the cluster's firewall is off", func() {
			e.diags.AddWarning("An enabled firewall filters nothing while the cluster's firewall is off",
				"Unless this plan enables the cluster's firewall, the rules of guests, nodes and VNets have no effect. Enable it with options.enabled "+
					"in a proxmox_firewall with scope = { cluster = true }, or under Datacenter > Firewall > Options. The guide \"The firewall\" shows how to do that without a lockout.")
		})
	}
	if e.scope.Kind == proxmox.FirewallVNet {
		e.warnWithoutNftables(ctx)
	}
}

// isOff reports whether a switch is known to be off after the apply, as far as the run has been planned.
func (e effect) isOff(ctx context.Context, s firewallSwitch) bool {
	options, err := e.client.View.List(ctx, s.path, map[string]string{"node": s.node}, nil)
	if mayBeOn, isPlanned := plannedSwitches.Get(e.client.Facts, s); isPlanned { // The read has given other plans time.
		return !mayBeOn
	}
	isOn := func(values proxmox.Object) bool { return values[s.key] != "" && values[s.key] != "0" }
	return err == nil && !slices.ContainsFunc(options, isOn)
}

func (e effect) warnWithoutNftables(ctx context.Context) {
	nodes, err := e.client.View.Nodes(ctx)
	mayFilter := func(node proxmox.Node) bool {
		return !node.Online() || !e.isOff(ctx, nftablesSwitch(node.Node))
	}
	if err == nil && !slices.ContainsFunc(nodes, mayFilter) {
		e.diags.AddWarning("A VNet's firewall filters nothing without nftables",
			"Unless this plan changes that, no node uses nftables. Set options.nftables = true in the proxmox_firewall of each node that has the VNet.")
	}
}

func (e effect) warnOfUnfiltered(ctx context.Context) {
	if slots := e.unfiltered(ctx); len(slots) > 0 {
		e.diags.AddWarning("The firewall does not filter every network device",
			fmt.Sprintf("The firewall of %s does not filter %s. Set firewall = true for each of these devices in the guest's network attribute. "+
				"To leave a device unfiltered without this warning, set firewall = false.", e.scope, strings.Join(slots, ", ")))
	}
}

// unfiltered returns the slots of the devices that the guest's firewall is known to miss after the apply.
func (e effect) unfiltered(ctx context.Context) []string {
	guest := run.Of(e.client.Facts).Guest(e.scope.VMID)
	filtering := guest.Filtering
	switch {
	case filtering.IsPredicted:
		return filtering.WithoutExempt(filtering.Unfiltered)
	case guest.IsNew: // The apply has just created it.
	case guest.IsReplaced, handover.IsRepeated(ctx): // An apply does not plan an unchanged guest, so its exempt devices are unknown.
		return nil
	}
	seen, isSeen, err := e.client.View.Place(ctx, e.scope.VMID)
	if err != nil || !isSeen {
		return nil
	}
	config, err := e.client.View.GuestConfig(ctx, e.scope.GuestKind(), seen.Node, e.scope.VMID)
	if err != nil { // The guest's own refresh reports that.
		return nil
	}
	return filtering.WithoutExempt(config.UnfilteredNICs())
}
