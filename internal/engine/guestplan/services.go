package guestplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// planServices plans HA and replication.
func (d *Draft) planServices(p settings.Planner, config, state attr.Value) {
	if guests.HasServices(d.Plan) {
		d.Plan.Put(p.Object(guestschema.Services, path.Empty(), config, state))
	}
}

// serviceChanged reports whether the plan changes g, which is the HA or the replication group.
func (d *Draft) serviceChanged(g *settings.Group) bool {
	return guests.HasServices(d.Plan) && !settings.IsSame(d.Plan.Values[g.Name], d.State.Values[g.Name])
}

// haChangesPower reports whether the new HA settings will make HA start or stop the guest.
func (d *Draft) haChangesPower() bool {
	want := guests.HAPower(d.Plan)
	return d.State.Exists() && d.serviceChanged(guestschema.HA) && want != "" && (want == guests.PowerStopped) != (d.State.Status() == guests.PowerStopped)
}

// checkHAPower rejects a power that conflicts with ha.state.
func (d *Draft) checkHAPower() {
	power, want := d.Config.Power(), guests.HAPower(d.Config)
	if power == "" || want == "" || (power == guests.PowerStopped) == (want == guests.PowerStopped) {
		return
	}
	d.Diags.AddAttributeError(settings.At(guestschema.HA.Name).AtName("state"), "ha.state conflicts with power: HA would keep the guest "+want,
		fmt.Sprintf("power is %q. Remove ha.state, so that HA follows the power attribute.", power))
}

// haVerbs maps a power state to HA's action, for messages.
var haVerbs = map[string]string{guests.PowerRunning: "starts", guests.PowerStopped: "stops"}

// warnHAPowerChange warns if HA will start or stop the guest during the apply. HA acts every ten seconds.
func (d *Draft) warnHAPowerChange() {
	at, want := settings.At("power"), ""
	switch {
	case d.haChangesPower():
		at, want = settings.At(guestschema.HA.Name).AtName("state"), guests.HAPower(d.Plan)
	case !settings.IsNull(d.State.Values[guestschema.HA.Name]):
		want = d.Plan.Power()
	}
	if verb := haVerbs[want]; verb != "" {
		d.Diags.AddAttributeWarning(at, "The HA manager changes the guest's power state during the apply",
			fmt.Sprintf("The HA manager %s %s %d during the apply. ", verb, d.Kind, d.State.VMID())+
				fmt.Sprintf("The guest is currently %s. The HA manager acts every ten seconds, and the apply waits for it.", d.State.Status()))
	}
}

// serviceUses returns the capabilities that the HA and replication changes require.
func (d *Draft) serviceUses() []tfbase.Use {
	var uses []tfbase.Use
	if d.serviceChanged(guestschema.HA) {
		uses = append(uses, tfbase.Use{Capability: "guest.ha", Action: "configure HA for the " + d.Kind.String()})
	}
	if d.serviceChanged(guestschema.Replication) {
		uses = append(uses, tfbase.Use{Capability: "guest.replication", Action: "replicate the " + d.Kind.String()})
	}
	return uses
}

// checkServices checks the HA and replication settings against the cluster.
func (c *Checker) checkServices(ctx context.Context) {
	if c.draft.serviceChanged(guestschema.HA) && !settings.IsNull(c.draft.Config.Values[guestschema.HA.Name]) {
		c.checkHA(ctx)
	}
	c.warnOfBalancing(ctx)
	c.checkExistingJobs(ctx)
	if c.draft.serviceChanged(guestschema.Replication) {
		c.checkReplication(ctx)
	}
}

// haRulesSince is the major version of PVE that has replaced HA groups with rules.
const haRulesSince = 9

// warnOfBalancing warns if HA's automatic balancing works against the guest's node or its rolling updates.
func (c *Checker) warnOfBalancing(ctx context.Context) {
	d := c.draft
	ha := settings.Fields(d.Config.Values[guestschema.HA.Name])
	var effect string
	switch {
	case ha == nil, !settings.IsNull(ha["auto_rebalance"]):
		return
	case d.Kind.Kind == guestconfig.KindContainer && guests.RollingFields(d.Config) != nil:
		effect = "restarts it out of its turn in rolling_update"
	case d.Config.Node() != "" && settings.IsNull(d.Config.Values["allowed_nodes"]):
		effect = "the next apply undoes, because node is set without allowed_nodes"
	default:
		return
	}
	if balances, err := c.Client.View.Balances(ctx); err == nil && balances {
		d.Diags.AddAttributeWarning(settings.At(guestschema.HA.Name), "HA may migrate the guest to balance the load",
			fmt.Sprintf("The cluster has automatic balancing. HA may migrate the %s at any time, which %s. "+
				"Set ha.auto_rebalance to false to exempt it, or to true to accept that.", d.Kind, effect))
	}
}

// checkHA rejects settings that the cluster's version does not support. It warns if the guest is
// already under HA, or if its group will move it.
func (c *Checker) checkHA(ctx context.Context) {
	d, here := c.draft, settings.At(guestschema.HA.Name)
	config := settings.Fields(d.Config.Values[guestschema.HA.Name])
	version, err := c.Client.Cluster.Version(ctx)
	if err != nil {
		explain.AddError(d.Diags, "read the cluster's version", err)
		return
	}
	group := settings.TextOf(config["group"])
	switch hasRules := version.Major >= haRulesSince; {
	case hasRules && group != "":
		d.Diags.AddAttributeError(here.AtName("group"), fmt.Sprintf("PVE %s has no HA groups", version.Release),
			"HA rules replace them: use proxmox_ha_rule to bind the guest to the same nodes, and remove ha.group.")
	case !hasRules && settings.IsKnown(config["failback"]):
		d.Diags.AddAttributeError(here.AtName("failback"), fmt.Sprintf("PVE %s does not support %s", version.Release, here.AtName("failback")),
			"It requires PVE 9. Remove it here, and set nofailback on the HA group instead.")
	case settings.IsKnown(config["auto_rebalance"]) && !version.AtLeast(9, 2):
		d.Diags.AddAttributeError(here.AtName("auto_rebalance"), fmt.Sprintf("PVE %s does not support %s", version.Release, here.AtName("auto_rebalance")),
			"It requires PVE 9.2. Remove it: earlier versions do not balance running guests.")
	case group != "":
		c.checkGroup(ctx, group)
	}
	if d.Creates() || !settings.IsNull(d.State.Values[guestschema.HA.Name]) {
		return
	}
	if listed, ok, err := c.Client.View.Guest(ctx, d.State.VMID()); err == nil && ok && listed.HAState != "" {
		d.Diags.AddAttributeWarning(here, "HA already manages the guest",
			fmt.Sprintf("HA already manages %s %d. ", d.Kind, d.State.VMID())+
				"Its HA resource was created outside this configuration. This apply takes it over: configured settings are written, and the others stay as they are.")
	}
}

// checkGroup rejects an HA group that does not exist, and warns if the group will move the guest.
func (c *Checker) checkGroup(ctx context.Context, name string) {
	d, here := c.draft, settings.At(guestschema.HA.Name).AtName("group")
	groups, err := c.Client.HA.Groups(ctx)
	if err != nil {
		explain.AddAttributeError(d.Diags, here, "list the HA groups", err)
		return
	}
	i := slices.IndexFunc(groups, func(g proxmox.HAGroup) bool { return g.Name == name })
	if i < 0 && runfacts.HAGroups.Expects(c.Client.Facts, name, "") {
		return
	}
	if i < 0 {
		d.Diags.AddAttributeError(here, fmt.Sprintf("There is no HA group %q", name), "Create it first, or choose another group.")
		return
	}
	if nodes := groups[i].Preferred(); c.Node != "" && !slices.Contains(nodes, c.Node) {
		d.Diags.AddAttributeWarning(here, "The HA manager moves the guest once this plan is applied",
			fmt.Sprintf("The HA manager moves the %s to %s once this plan is applied. ", d.Kind, strings.Join(nodes, " or "))+
				fmt.Sprintf("The HA group %s prefers other nodes over %s. Add the preferred nodes to allowed_nodes, or the next apply migrates the guest back.", name, c.Node))
	}
}

// checkReplication rejects invalid replication targets, and warns about existing jobs that the
// apply will take over.
func (c *Checker) checkReplication(ctx context.Context) {
	d, here := c.draft, settings.At(guestschema.Replication.Name)
	prior := settings.Entries(d.State.Values[guestschema.Replication.Name])
	jobs, err := c.Client.View.ReplicationJobs(ctx)
	if err != nil {
		explain.AddAttributeError(d.Diags, here, "list the replication jobs", err)
		return
	}
	targets, kept := guests.ReplicaTargets(d.Config), c.keptJobs(jobs)
	there := proxmox.ReplicationsTo(jobs, proxmox.Guest{VMID: d.State.VMID(), Node: c.Node}, targets)
	// The holder of an interrupted reinstall may have a reversed job: see [guestapply.Apply.Release].
	mayBeReversed := d.HasHolder || d.Unfinished() && (d.HasUnknown("template") || d.HasUnknown("reinstall"))
	for _, target := range targets {
		at := here.AtMapKey(target)
		if prior[target] != nil || kept[target].ID != "" || !tfbase.CheckNode(ctx, c.Client, target, at, d.Diags) {
			continue
		}
		if job, exists := there[target]; exists && d.State.Exists() {
			d.Diags.AddAttributeWarning(at, "The guest is already replicated to that node",
				fmt.Sprintf("%s %d is already replicated to %s. ", d.Kind.Title(), d.State.VMID(), target)+
					fmt.Sprintf("The job %s was created outside this configuration. This apply takes it over: configured settings are written, and the others stay as they are.", job.ID))
		} else if target == c.Node && !mayBeReversed {
			d.Diags.AddAttributeError(at, fmt.Sprintf("Cannot replicate the %s to its own node, %s", d.Kind, target), "Choose another node as the replication target.")
		}
	}
}
