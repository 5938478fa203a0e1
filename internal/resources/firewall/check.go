package firewall

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// check holds the inputs for checking a plan.
type check struct {
	client         *proxmox.Client
	planned, state model
	scope          proxmox.FirewallScope
	want           ruleset
	diags          *diag.Diagnostics
	// findsOwnRules is set if the firewall already has rules, all of which are configured.
	findsOwnRules bool
	// hasOthers is set if the list has rules that the resource has not applied.
	hasOthers bool
	// sharedRules is that whole list, if those rules stay.
	sharedRules []proxmox.FirewallRule
}

// run checks a plan that changes something.
func (c *check) run(ctx context.Context, data *tfbase.ProviderData, creates bool) {
	c.macros(ctx)
	scope, ok := c.planned.scope(ctx, c.diags)
	if !ok {
		return
	}
	c.scope = scope
	c.inRange(data)
	c.kindOfGuest(ctx, data)
	c.guest(ctx)
	c.vnet(ctx)
	c.privileges(ctx)
	c.names(ctx)
	c.inUse(ctx)
	if data.Command.Destroys { // The CLI discards this plan, and an error would block the destroy.
		return
	}
	c.takeover(ctx)
	c.order()
	c.lockout(ctx, runfacts.Of[plannedDefinitions](data.Facts), creates)
	c.nodeLockout(ctx, runfacts.Of[plannedDefinitions](data.Facts))
	c.forwardInterfaces(ctx)
	c.logRateLimit(ctx)
	c.betweenNodes(ctx, creates)
	if creates {
		c.secondOwner(ctx)
	}
}

// macros rejects macros that the node does not know, or knows in a different case.
func (c *check) macros(ctx context.Context) {
	for i, each := range c.planned.ruleModels() {
		name := each.Macro.ValueString()
		if name == "" {
			continue
		}
		known, err := c.client.View.FirewallMacros(ctx)
		if err != nil {
			explain.AddWarning(c.diags, "check the macros of the rules", err)
			return
		}
		if slices.Contains(known, name) {
			continue
		}
		text := fmt.Sprintf("Proxmox VE has no firewall macro %q.", name)
		if at := slices.IndexFunc(known, func(k string) bool { return strings.EqualFold(k, name) }); at >= 0 {
			text = fmt.Sprintf("Macro names are case-sensitive: use %q.", known[at])
		}
		c.diags.AddAttributeError(path.Root("rules").AtListIndex(i).AtName("macro"), "Unknown macro", text)
	}
}

// inRange rejects guests outside the provider's vmid_range.
func (c *check) inRange(data *tfbase.ProviderData) {
	if !c.scope.IsGuest() || !data.RequireVMIDRange(c.diags) || data.VMIDRange.Contains(c.scope.VMID) {
		return
	}
	c.diags.AddAttributeError(path.Root("scope"), "The guest is outside vmid_range",
		fmt.Sprintf("Guest %d is not in %s, and the provider changes no guest outside that range.", c.scope.VMID, data.VMIDRange))
}

// kindOfGuest rejects scope.vm for a container, and the reverse, unless the run may give the VMID to another guest.
func (c *check) kindOfGuest(ctx context.Context, data *tfbase.ProviderData) {
	planned := data.Run().Guest(c.scope.VMID)
	mayBeOtherGuest := planned.IsNew || planned.IsReplaced || planned.IsDestroyed
	if data.Command.Destroys || mayBeOtherGuest {
		return
	}
	explain.AddAttributeError(c.diags, path.Root("scope"), "manage the firewall of "+c.scope.String(), otherKind(ctx, c.client, c.scope))
}

// otherKind returns an error if the cluster lists a scope's guest as one of the other kind.
func otherKind(ctx context.Context, client *proxmox.Client, scope proxmox.FirewallScope) error {
	if !scope.IsGuest() {
		return nil
	}
	seen, exists, _ := client.View.Place(ctx, scope.VMID) // Without the list, the gate decides.
	if !exists || seen.Kind == scope.GuestKind() {
		return nil
	}
	return fmt.Errorf("guest %d is a %s, so its firewall needs scope.%s", scope.VMID, seen.Kind, strings.ToLower(seen.Kind.String()))
}

// guest records the node of an existing guest for later requests.
func (c *check) guest(ctx context.Context) {
	if !c.scope.IsGuest() {
		return
	}
	if seen, isSeen, _ := c.client.View.Place(ctx, c.scope.VMID); isSeen { // Without the list, the apply finds the node.
		c.scope.Node = seen.Node
	}
}

// capabilities maps each kind of firewall to the capability that it requires.
var capabilities = map[proxmox.FirewallKind]string{
	proxmox.FirewallVM: "firewall", proxmox.FirewallContainer: "firewall", proxmox.FirewallNode: "firewall.node",
	proxmox.FirewallCluster: "firewall.cluster", proxmox.FirewallGroup: "firewall.cluster", proxmox.FirewallVNet: "firewall.vnet",
}

// privileges rejects a plan for which the token definitely lacks privileges. A guest that is not
// listed may not have been created yet.
func (c *check) privileges(ctx context.Context) {
	use := tfbase.Use{Capability: capabilities[c.scope.Kind], Action: "write the firewall of " + c.scope.String(), Scope: privileges.Scope{}}
	switch {
	case c.scope.Kind == proxmox.FirewallNode:
		use.Scope["node"] = []string{c.scope.Node}
	case c.scope.IsGuest() && c.scope.Node != "":
		use.Scope["vmid"] = []string{strconv.Itoa(c.scope.VMID)}
	}
	use.Check(ctx, c.client, c.diags)
}

// isOfUnlocatedGuest reports whether the firewall belongs to a guest whose node is not known.
func (c *check) isOfUnlocatedGuest() bool { return c.scope.IsGuest() && c.scope.Node == "" }

// lockout rejects a change after which the cluster's firewall is active, and is not known to allow the provider's
// API and SSH traffic. If this resource enables the firewall, the plan only warns, and the apply fails.
func (c *check) lockout(ctx context.Context, run *plannedDefinitions, creates bool) {
	isGroup := c.scope.Kind == proxmox.FirewallGroup
	if !isGroup && c.scope.Kind != proxmox.FirewallCluster {
		return
	}
	isPartOfGroup := isGroup && c.planned.marker() != ""
	run.add(c.defined(), !c.fullyKnown() || isPartOfGroup)
	isNewGroup := isGroup && creates
	if isNewGroup || c.planned.AcceptRisk.ValueBool() {
		return
	}
	planned, undecided := run.merged()
	if undecided {
		return
	}
	enables, judge := c.want.options[keyEnable] == "1", c.newBlockReason
	if enables {
		judge = c.lockoutReason
	}
	switch why, err := judge(ctx, planned); {
	case err != nil && (enables || !apierrors.IsPermission(err)):
		explain.AddWarning(c.diags, "check whether the cluster's firewall locks the provider out", err)
	case why != "" && enables:
		c.diags.AddAttributeWarning(path.Root("options").AtName("enabled"), lockoutSummary, "The apply will fail. "+why)
	case why != "":
		c.diags.AddError("This change of the cluster's firewall may lock the provider out",
			fmt.Sprintf("The firewall is enabled, and after this change to %s, %s. Keep the provider's address in the rule, IP set or alias that "+
				"allows it now, or first add a new rule for it in a separate apply. If something else keeps the nodes reachable, set accept_lockout_risk = true.", c.scope, why))
	}
}

const lockoutSummary = "The cluster's firewall would lock the provider out"

// lockoutReason returns the reason why the cluster's firewall would lock the provider out, with the
// remedy. It returns "" if access is known to remain or the risk is accepted.
func (c *check) lockoutReason(ctx context.Context, planned definitions) (why string, err error) {
	if c.scope.Kind != proxmox.FirewallCluster || c.want.options[keyEnable] != "1" || c.planned.AcceptRisk.ValueBool() {
		return "", nil
	}
	from, err := c.client.LocalAddress(ctx)
	if err == nil {
		why, err = c.blockReason(ctx, from, planned)
	}
	if err != nil || why == "" || c.takesOverUnchanged(ctx) {
		return "", err
	}
	return fmt.Sprintf("Enabling the cluster's firewall affects all nodes at once, and %s.\n\nAdd a rule that accepts TCP ports 8006 and 22 from that "+
		"address, before any rule that blocks them, or add the address to the IP set `management`, which Proxmox VE allows unless "+
		"a rule blocks it. If another resource configures the rule, set, alias or security group, add that resource to depends_on. If "+
		"something else keeps the nodes reachable, set accept_lockout_risk = true.", why), nil
}

// checkLockout reports whether the provider and the nodes keep their access, and adds an error if not. It runs before
// anything is changed.
func (j *job) checkLockout(ctx context.Context, planned, state model) bool {
	c := check{client: j.client, planned: planned, state: state, scope: j.scope, want: j.want, diags: j.diags}
	c.sharedRules = j.sharedRules()
	why, err := c.lockoutReason(ctx, newDefinitions())
	explain.AddError(j.diags, "check whether the cluster's firewall locks the provider out", err)
	if why != "" {
		j.diags.AddAttributeError(path.Root("options").AtName("enabled"), lockoutSummary, "Nothing was changed. "+why)
	}
	enablesCluster := j.scope.Kind == proxmox.FirewallCluster && j.want.options[keyEnable] == "1"
	if enablesCluster && !j.diags.HasError() {
		explain.AddError(j.diags, cutOffAction, c.rejectCutOff(ctx, c.defined(), []check{c}))
	}
	return !j.diags.HasError()
}

// fullyKnown reports whether all values that affect access to the nodes are known.
func (c *check) fullyKnown() bool {
	values := []attr.Value{c.planned.Rules, c.planned.IPSets, c.planned.Aliases, c.planned.Options}
	return !slices.ContainsFunc(values, hasUnknown)
}

// hasUnknown reports whether a value is unknown or contains an unknown value.
func hasUnknown(value attr.Value) bool {
	switch value := value.(type) {
	case types.List:
		return value.IsUnknown() || slices.ContainsFunc(value.Elements(), hasUnknown)
	case types.Set:
		return value.IsUnknown() || slices.ContainsFunc(value.Elements(), hasUnknown)
	case types.Map:
		return value.IsUnknown() || slices.ContainsFunc(slices.Collect(maps.Values(value.Elements())), hasUnknown)
	case types.Object:
		return value.IsUnknown() || slices.ContainsFunc(slices.Collect(maps.Values(value.Attributes())), hasUnknown)
	}
	return value.IsUnknown()
}
