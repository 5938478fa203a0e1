package ha

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// cluster is what decides where HA runs guests, and a change to one of its rules or groups.
type cluster struct {
	client *proxmox.Client
	// before and after are the rules without and with the change, which is the first of after.
	before, after []proxmox.HARule
	// planned has the parameters that the run has planned for those rules, by name. It is nil in a guard of the apply.
	planned map[string]url.Values
	online  []string
	status  proxmox.HAStatus
	listed  map[int]proxmox.Resource
	// afterUpdates is set in a plan, which expects the guests' own updates to come first.
	afterUpdates bool
}

// extent is how much of the cluster a check reads.
type extent int

const (
	// linkedGuests are those of the rules that are linked to the changed one. A plan shares its reads with the other plans.
	linkedGuests extent = iota
	// allGuests is for a group, and for a rule whose guests are unknown.
	allGuests
	// freshGuests is for a guard of the apply, which may have moved guests.
	freshGuests
)

// extentOf returns what the plan of a rule or a group reads.
func extentOf(plan settings.Document) extent {
	if settings.IsKnown(plan.Values["guests"]) {
		return linkedGuests
	}
	return allGuests
}

// readRules returns the saved rules, of which a plan gets only those that the change of the named one concerns.
func readRules(ctx context.Context, client *proxmox.Client, name string, params url.Values, of extent) (proxmox.LinkedRules, error) {
	if of == freshGuests {
		rules, err := client.HA.Rules(ctx)
		return proxmox.LinkedRules{Saved: rules}, err
	}
	return client.View.HARulesAround(ctx, proxmox.HARule{Name: name}.After(params))
}

// readCluster reads the cluster, and changes the named rule as a request with the parameters would.
func readCluster(ctx context.Context, client *proxmox.Client, name string, params url.Values, of extent) (*cluster, error) {
	if of == freshGuests {
		client.View.Drop("")
	}
	var (
		reads                          sync.WaitGroup
		status                         proxmox.HAStatus
		nodes                          []proxmox.Node
		inventory                      proxmox.Inventory
		statusErr, nodesErr, guestsErr error
	)
	reads.Go(func() { status, statusErr = client.View.HA(ctx) })
	reads.Go(func() { nodes, nodesErr = client.View.Nodes(ctx) })
	reads.Go(func() { inventory, guestsErr = client.View.Inventory(ctx) })
	rules, rulesErr := readRules(ctx, client, name, params, of)
	reads.Wait()
	c := &cluster{client: client, before: rules.Saved, after: changed(rules.Saved, name, params), planned: rules.Changes, status: status, listed: map[int]proxmox.Resource{}}
	for _, node := range nodes {
		if node.Online() {
			c.online = append(c.online, node.Node)
		}
	}
	slices.Sort(c.online)
	if of == linkedGuests {
		c.keepGuestsOf(slices.Concat(c.before, c.after[:1], rules.Planned()), inventory)
	} else {
		for _, guest := range inventory.Guests {
			c.listed[guest.VMID] = guest
		}
	}
	return c, cmp.Or(rulesErr, statusErr, nodesErr, guestsErr)
}

// keepGuestsOf limits the cluster's guests to those of some rules.
func (c *cluster) keepGuestsOf(rules []proxmox.HARule, inventory proxmox.Inventory) {
	services := map[string]proxmox.HAResource{}
	for _, rule := range rules {
		for _, vmid := range rule.Guests {
			if guest, isListed := inventory.Guest(vmid); isListed {
				c.listed[vmid] = guest
			}
			for _, kind := range []guestconfig.Kind{guestconfig.KindVM, guestconfig.KindContainer} {
				sid := proxmox.HASID(kind, vmid)
				if service, isManaged := c.status.Services[sid]; isManaged {
					services[sid] = service
				}
			}
		}
	}
	c.status.Services = services
}

// changed returns the rules after a request for the named one, which comes first. If the manager has
// ignored that one, the rules that may have contradicted it count as in effect again.
func changed(rules []proxmox.HARule, name string, params url.Values) []proxmox.HARule {
	own, _ := proxmox.HARules(rules).Named(name)
	var revived []string
	if own.Conflicts {
		revived = linkedTo(name, rules)
	}
	after := []proxmox.HARule{own.After(params)}
	for _, rule := range rules {
		if rule.Name != name {
			rule.Conflicts = rule.Conflicts && !slices.Contains(revived, rule.Name)
			after = append(after, rule)
		}
	}
	return after
}

// services returns the guests that HA keeps running, or will once the change is made, and the
// guests of each group.
func (c *cluster) services() (services map[int]service, groups map[string][]int) {
	services, groups = map[int]service{}, map[string][]int{}
	known := maps.Clone(c.status.Services)
	for _, vmid := range c.after[0].Guests {
		guest := c.listed[vmid]
		sid := proxmox.HASID(guestconfig.Kind(guest.Type), vmid)
		if _, managed := known[sid]; !managed && guest.IsUp() {
			known[sid] = proxmox.HAResource{Requested: proxmox.HAStarted}
		}
	}
	for sid, resource := range known {
		_, vmid := proxmox.ParseHASID(sid)
		// The manager learns of a migration only in its next round.
		each := service{sid: sid, node: cmp.Or(c.listed[vmid].Node, resource.Node), failback: resource.Failback == nil || bool(*resource.Failback)}
		each.isStuck = resource.State == proxmox.HAError
		runs, group := resource.WantsUp(), resource.Group
		if update := run.Of(c.client.Facts).Guest(vmid).Update; update != nil && c.afterUpdates {
			each.node, runs, group = update.Node, update.Runs, cmp.Or(update.Group, group)
			if update.Failback != nil {
				each.failback = *update.Failback
			}
		}
		if runs {
			services[vmid], groups[group] = each, append(groups[group], vmid)
		}
	}
	return services, groups
}

// moves returns the guests that HA migrates because of the change, with their possible nodes.
func (c *cluster) moves() map[int][]string {
	services, groups := c.services()
	online := without(c.online, c.status.InMaintenance)
	withGroups := func(rules []proxmox.HARule) []proxmox.HARule {
		rules = slices.Clone(rules)
		for i, rule := range rules {
			rules[i].Guests = slices.Concat(rule.Guests, groups[rule.Name])
		}
		return rules
	}
	before, after := withGroups(c.before), withGroups(c.after)
	affected := guestsLinkedTo(after[0].Name, slices.Concat(before, after))
	maps.DeleteFunc(services, func(vmid int, _ service) bool { return !affected[vmid] })
	under := func(rules []proxmox.HARule) map[int][]string {
		m := manager{online: online, services: services}
		for _, rule := range rules {
			if !rule.Disabled && !rule.Conflicts {
				m.rules = append(m.rules, rule)
			}
		}
		return m.moves()
	}
	moves, anyway := under(after), under(before)
	maps.DeleteFunc(moves, func(vmid int, nodes []string) bool { return slices.Equal(nodes, anyway[vmid]) })
	return moves
}

// guestsLinkedTo returns the guests of a rule, and those of the rules that are [linkedTo] it. A change of the rule moves no other.
func guestsLinkedTo(name string, rules []proxmox.HARule) map[int]bool {
	names, guests := append(linkedTo(name, rules), name), map[int]bool{}
	for _, rule := range rules {
		if slices.Contains(names, rule.Name) {
			for _, vmid := range rule.Guests {
				guests[vmid] = true
			}
		}
	}
	return guests
}

// outageError is a change that would take too many members of a rolling update group down.
type outageError struct {
	rolling.Outage
	// movers are the rules that may move the members once the changed one is deleted or disabled.
	movers []string
}

func (e *outageError) Error() string {
	text := fmt.Sprintf("HA would restart these members of the group %q without taking turns: %s.", e.Group, strings.Join(e.Restarted, ", "))
	if len(e.Unavailable) > 0 {
		text += " These are already unavailable: " + strings.Join(e.Unavailable, ", ") + "."
	}
	if len(e.movers) > 0 {
		return text + " Other rules move them once this one no longer applies. First apply enabled = false to those, or delete them: " + strings.Join(e.movers, ", ")
	}
	return text + " Migrate them with their node or allowed_nodes, which takes turns. If the current rule or group prevents that, first apply " +
		"enabled = false to the rule, or failback = false and restricted = false to the group"
}

// checkOutages returns an [*outageError] if the moves leave more than one member of a group
// unavailable. A group's max_unavailable is not in PVE, so the apply of a rule cannot know it. A
// guest that this run creates does not serve yet.
func (c *cluster) checkOutages(ctx context.Context, moves map[int][]string) error {
	serving := slices.DeleteFunc(slices.Collect(maps.Keys(moves)), func(vmid int) bool { return run.Of(c.client.Facts).Guest(vmid).IsNew })
	outages, err := rolling.OutagesOf(ctx, c.client, serving)
	for _, outage := range outages {
		if len(outage.Restarted)+len(outage.Unavailable) > 1 {
			failure := &outageError{Outage: outage}
			if own := c.after[0]; own.Disabled {
				failure.movers = linkedTo(own.Name, c.before)
			}
			return failure
		}
	}
	return err
}

// describe returns a line for each move.
func (c *cluster) describe(moves map[int][]string) string {
	var lines []string
	for _, vmid := range slices.Sorted(maps.Keys(moves)) {
		name, how := fmt.Sprint("guest ", vmid), ""
		if guest, visible := c.listed[vmid]; visible {
			name, how = guest.Describe(), "; it keeps running"
		}
		lines = append(lines, fmt.Sprintf("  %s to %s%s", name, strings.Join(moves[vmid], " or "), how))
	}
	return strings.Join(lines, "\n")
}

// plannedParams returns the planned settings by PVE's keys. It reports false if one that decides on
// nodes is unknown.
func plannedParams(rows []settings.Setting, plan settings.Document) (_ url.Values, known bool) {
	params := url.Values{}
	for _, row := range rows {
		switch value := plan.Values[row.Name]; {
		case row.Name == "comment", row.Name == "type":
		case !settings.IsFullyKnown(value):
			return nil, false
		case settings.IsNull(value):
			params.Set("delete", params.Get("delete")+","+row.Key)
		default:
			params.Set(row.Key, row.Form.Print(value))
		}
	}
	return params, true
}

// plannedRule returns the [objects.Kind.Planned] of rules or groups. It has no keys while a value is unknown.
func plannedRule(rows []settings.Setting) func(*objects.Change) proxmox.Object {
	return func(c *objects.Change) proxmox.Object {
		params, _ := plannedParams(rows, c.Plan)
		planned := proxmox.Object{}
		for key := range params {
			planned[key] = params.Get(key)
		}
		return planned
	}
}

// checkMoves names the guests that a new or changed rule or group moves, and rejects one that takes a
// rolling update group down. That includes a replacement: the CLI drops the warnings of its second plan.
func checkMoves(ctx context.Context, change *objects.Change, rows []settings.Setting) {
	decidesOnNodes := func(row settings.Setting) bool { return row.Name != "comment" && changes(change, row.Name) }
	if !change.Plan.Exists() || change.Diags.HasError() || !slices.ContainsFunc(rows, decidesOnNodes) {
		return
	}
	params, known := plannedParams(rows, change.Plan)
	if !known {
		checkUnknownRule(ctx, change, rows)
		return
	}
	name := change.Plan.Text("name")
	c, err := readCluster(ctx, change.Client, name, params, extentOf(change.Plan))
	if err != nil {
		explain.AddError(change.Diags, checkingMoves, err)
		return
	}
	c.afterUpdates = true
	c.rejectLateRelease(change.Diags)
	if c.rejectOutages(ctx, change.Diags, "change"); !change.Diags.HasError() {
		c.warnOfMoves(change.Diags, "saved", c.planned)
		c.warnOfFailover(ctx, change.Diags)
	}
}

const checkingMoves = "check which guests HA would migrate"

// rejectOutages adds an error if the change, which noun names, takes a rolling update group down.
func (c *cluster) rejectOutages(ctx context.Context, diags *diag.Diagnostics, noun string) {
	var outage *outageError
	switch err := c.checkOutages(ctx, c.moves()); {
	case errors.As(err, &outage):
		diags.AddError(fmt.Sprintf("The %s of %q would take the rolling update group %q down", noun, c.after[0].Name, outage.Group), outage.Error()+".")
	case err != nil:
		explain.AddError(diags, checkingMoves, err)
	}
}

// warnOfMoves names the guests that move once the rule is saved or deleted, as verb has it. The apply
// may do that before or after the other planned changes.
func (c *cluster) warnOfMoves(diags *diag.Diagnostics, verb string, planned map[string]url.Values) {
	name, moves := c.after[0].Name, c.moves()
	rules := slices.Clone(c.before)
	for _, each := range slices.Sorted(maps.Keys(planned)) {
		rules = append(rules, proxmox.HARule{Name: each}.After(planned[each]))
	}
	if others := slices.DeleteFunc(linkedTo(name, rules), func(other string) bool { return planned[other] == nil }); len(others) > 0 {
		last := *c
		for _, other := range others {
			last.before = changed(last.before, other, planned[other])
		}
		last.after = changed(last.before, name, planned[name])
		addMoves(moves, last.moves())
	}
	for _, vmid := range slices.Sorted(maps.Keys(moves)) {
		if guest := c.listed[vmid]; guestconfig.Kind(guest.Type) == guestconfig.KindContainer {
			consequences.WarnOfHAMigration(diags, guest.DescribeWithoutNode(), fmt.Sprintf("Seconds after %q is %s, HA migrates it to %s, which restarts it. The apply does not wait for that. "+
				"Its node or allowed_nodes must allow that.", name, verb, strings.Join(moves[vmid], " or ")))
			delete(moves, vmid)
		}
	}
	if len(moves) > 0 {
		diags.AddWarning("HA migrates guests when this plan is applied", fmt.Sprintf("Seconds after %q is %s, HA migrates these guests at the same time, "+
			"and the apply does not wait for it:\n%s\n\nTheir node or allowed_nodes must allow that.", name, verb, c.describe(moves)))
	}
}

// guardRequest checks a request against where the guests are now, and waits until PVE can accept it. It returns the
// cluster's guests, unless only the comment changes.
func guardRequest(ctx context.Context, req objects.Request, name string) ([]proxmox.Resource, error) {
	if req.IsUpdate && changesOnlyComment(req.Params) {
		return nil, nil
	}
	guests, err := proxmox.ReadFresh(ctx, req.Client, "guests", func(ctx context.Context) ([]proxmox.Resource, error) {
		return req.Client.Cluster.Resources(ctx, "vm")
	})
	if err != nil {
		return nil, err
	}
	mayNeedManager := cmp.Or(req.Params.Get("affinity"), req.Found["affinity"]) == proxmox.HANegative
	if mayNeedManager || slices.ContainsFunc(guests, rolling.SuffersFromMigration) {
		err = guardMoves(ctx, req, name)
	}
	return guests, err
}

// guardMoves is the part of [guardRequest] that needs the rules and HA's status.
func guardMoves(ctx context.Context, req objects.Request, name string) error {
	c, err := readCluster(ctx, req.Client, name, req.Params, freshGuests)
	if err != nil {
		return err
	}
	if c.needsManager() {
		if err := awaitManager(ctx, req.Client); err != nil {
			return err
		}
	}
	return c.checkOutages(ctx, c.moves())
}

// changesOnlyComment reports whether an update leaves everything that decides where guests run.
func changesOnlyComment(params url.Values) bool {
	keys := slices.AppendSeq(codec.SplitList(params.Get("delete")), maps.Keys(params))
	return len(without(keys, []string{"comment", "delete", "type"})) == 0
}

// needsManager reports whether PVE would reject the change because the manager has not run yet: a
// negative rule is checked against the nodes in its status. The first HA resource starts it.
func (c *cluster) needsManager() bool {
	rule := c.after[0]
	isNegative := rule.Affinity == proxmox.HANegative || rule.Avoids
	awaitsFirstRun := c.status.Nodes == 0 && len(c.status.Services) > 0
	return isNegative && !rule.Disabled && awaitsFirstRun
}

// managerTimeout is how long the HA manager may take to start.
const managerTimeout = 3 * time.Minute

func awaitManager(ctx context.Context, client *proxmox.Client) error {
	for since := client.Clock.Now(); client.Clock.Now().Sub(since) < managerTimeout; {
		if err := client.Clock.Sleep(ctx, time.Second); err != nil {
			return fmt.Errorf("wait for the HA manager to start: %w", err)
		}
		if status, err := client.HA.Status(ctx); err != nil || status.Nodes > 0 {
			return err
		}
	}
	return fmt.Errorf("the HA manager did not start within %s, and Proxmox VE accepts no negative rule before: check the service pve-ha-crm", managerTimeout)
}
