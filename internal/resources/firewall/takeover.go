package firewall

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// A resource takes over the list of rules, an IP set or an alias when it begins to manage it. The state has nothing of
// it, so the diff does not show what is deleted. The plan checks that, and the apply again with what it reads. Without a
// written ownership, it joins a list that has the rules of others, and deletes none.

// entry is a rule, a member of an IP set, or an alias with its address.
type entry struct {
	rule proxmox.FirewallRule
	// alias is in lower case, because PVE ignores its case.
	set, alias, address string
	isException         bool
}

func (e entry) isRule() bool { return e.set == "" && e.alias == "" }

func (e entry) String() string {
	switch {
	case e.isRule():
		return "rule `" + summaryOf(e.rule) + "`"
	case e.alias != "":
		return e.address + " of alias " + e.alias
	case e.isException:
		return "!" + e.address + " in IP set " + e.set
	}
	return e.address + " in IP set " + e.set
}

// entries returns the rules in their order, then the members and the aliases by name.
func (r ruleset) entries() []entry {
	var all []entry
	for _, rule := range r.rules {
		all = append(all, entry{rule: rule})
	}
	for _, name := range r.setNames() {
		for _, address := range slices.Sorted(maps.Keys(r.sets[name])) {
			all = append(all, entry{set: name, address: address, isException: r.sets[name][address]})
		}
	}
	for _, name := range names(r.aliases, nil) {
		all = append(all, entry{alias: strings.ToLower(name), address: r.aliases[name]})
	}
	return all
}

// withoutEntries deletes those of others from a list. A killed apply may have left one of their rules disabled.
func withoutEntries(list, others []entry) []entry {
	known := map[entry]bool{}
	for _, each := range others {
		known[each] = true
		each.rule.Enabled = false
		known[each] = true
	}
	return slices.DeleteFunc(list, func(each entry) bool { return known[each] })
}

// keptByDestroy has what the destroys of this run have managed. They keep a security group, set or alias that is
// in use, and its replacement finds it.
var keptByDestroy runfacts.Set[scopedEntry]

type scopedEntry struct {
	scope string
	entry
}

// recordKept adds the entries of a destroyed resource to [keptByDestroy].
func (j *job) recordKept() {
	if len(j.kept) == 0 {
		return
	}
	for _, each := range j.was.entries() {
		keptByDestroy.Add(j.client.Facts, scopedEntry{j.scope.String(), each})
	}
}

// takeover is the change of one firewall from a state, which may be empty, to a plan.
type takeover struct {
	client         *proxmox.Client
	scope          proxmox.FirewallScope
	planned, state model
	// deletesOthers is set if the resource has shared its list so far.
	deletesOthers bool
}

// parts returns the planned values of what is taken over, as far as they are known. It is empty for a guest that this run
// creates, which has only what it inherits.
func (t takeover) parts() ruleset {
	if guest := run.Of(t.client.Facts).Guest(t.scope.VMID); t.scope.IsGuest() && (guest.IsNew || guest.IsReplaced) {
		return ruleset{}
	}
	parts, was := t.planned.ruleset(), t.state.ruleset()
	hadList := t.state.hasUntaggedRules() && !t.deletesOthers
	_, hasPredecessor := predecessors.Get(t.client.Facts, t.scope.String())
	keepsSharing := hasPredecessor && t.planned.Ownership.IsNull()
	listsRules := t.planned.hasUntaggedRules() && !t.planned.Rules.IsUnknown()
	if hadList || keepsSharing || !listsRules {
		parts.managed, parts.rules = false, nil
	}
	for prefix, sets := range map[string]types.Map{"": t.planned.IPSets, filterSet: t.planned.Spoofing} {
		for name, value := range sets.Elements() {
			if _, had := was.sets[prefix+name]; had || hasUnknown(value) {
				delete(parts.sets, prefix+name)
			}
		}
	}
	hadAliases := lowerKeys(was.aliases)
	maps.DeleteFunc(parts.aliases, func(name, _ string) bool { return hadAliases[strings.ToLower(name)] })
	return parts
}

func lowerKeys(aliases map[string]string) map[string]bool {
	keys := make(map[string]bool, len(aliases))
	for name := range aliases {
		keys[strings.ToLower(name)] = true
	}
	return keys
}

// lost returns what the apply deletes from the parts of a firewall, and neither the plan nor the state has.
func (t takeover) lost(parts, has ruleset) []entry {
	aliases := lowerKeys(parts.aliases)
	lost := slices.DeleteFunc(has.entries(), func(each entry) bool {
		_, isInSet := parts.sets[each.set]
		isTakenOver := isInSet || aliases[each.alias] || (each.isRule() && parts.managed)
		return !isTakenOver || keptByDestroy.Has(t.client.Facts, scopedEntry{t.scope.String(), each})
	})
	if len(lost) == 0 {
		return nil
	}
	return t.planned.withoutUnknownRules(withoutEntries(lost, slices.Concat(parts.entries(), t.state.ruleset().entries())))
}

// withoutUnknownRules deletes the rules from a list that a planned rule with unknown values may turn out to be.
func (m model) withoutUnknownRules(list []entry) []entry {
	for _, planned := range m.Rules.Elements() {
		if rule, _ := planned.(types.Object); hasUnknown(rule) {
			list = slices.DeleteFunc(list, func(each entry) bool { return each.isRule() && mayBecome(rule, each.rule) })
		}
	}
	return list
}

// mayBecome reports whether a planned rule with unknown values may turn out to be an existing one.
func mayBecome(planned types.Object, existing proxmox.FirewallRule) bool {
	if planned.IsUnknown() {
		return true
	}
	values := planned.Attributes()
	for name, value := range ruleValue(existing).Attributes() {
		if values[name].IsUnknown() {
			values[name] = value
		}
	}
	filled := normalizeRule(ruleModelOf(types.ObjectValueMust(ruleTypes, values)).rule())
	return len(withoutEntries([]entry{{rule: existing}}, []entry{{rule: filled}})) == 0
}

// isAllowed reports whether the entries may be lost. A tagged resource leaves the entries of others alone, so only
// the other value of ownership is a consent.
func (t takeover) isAllowed(ctx context.Context, parts ruleset, lost []entry) bool {
	return len(lost) == 0 || t.planned.Ownership.ValueString() == ownsAll || t.isInherited(ctx, parts, lost)
}

// joins reports whether a resource without a written ownership leaves the rules among the lost entries in place.
func (t takeover) joins(ctx context.Context, parts ruleset, lost []entry) bool {
	return slices.ContainsFunc(lost, entry.isRule) && !t.isInherited(ctx, parts, lost)
}

const twinSummary = "Configured firewall rules already exist"

// twinRefusal returns the detail of the error about a list to join that has configured rules, or "". Another
// resource may manage those, and the destroy of one would delete them for both.
func (t takeover) twinRefusal(list []proxmox.FirewallRule) string {
	twins := selected(list, ownedByContent(list, nil, t.planned.ruleset().rules), true)
	if len(twins) == 0 || hasUnknown(t.planned.Rules) {
		return ""
	}
	return fmt.Sprintf("The firewall of %s has rules that are not configured, and also these, which another resource may manage: %s. ", t.scope, quoteRules(twins)) +
		`If they are somebody else's, remove them from rules, or set ownership = "tagged" and a tag. If an interrupted apply has left them, ` +
		"delete them in Proxmox VE. To manage the whole list, add the other rules to rules. " + orDeleteAll
}

// joinList makes a job that begins to manage a list write around the rules of others. It repeats the plan's checks.
func (j *job) joinList(ctx context.Context) error {
	if j.takeover == nil || j.isExclusive || j.isAround {
		return nil
	}
	t, list := *j.takeover, j.cur.rules.Rules
	t.scope = j.scope
	if parts := t.parts(); !t.joins(ctx, parts, t.lost(parts, j.found())) {
		return nil
	}
	if detail := t.twinRefusal(list); detail != "" {
		j.diags.AddError(twinSummary, detail)
		return errReported
	}
	if detail := unclearOrder(j.scope, list, nil, j.want.rules); detail != "" {
		j.diags.AddError(orderSummary, detail)
		return errReported
	}
	j.isAround, j.shared = true, attribute(list, nil, nil).record()
	if !j.checkLockout(ctx, t.planned, t.state) {
		return errReported
	}
	return nil
}

// isInherited reports whether one template has all of a guest's entries. An apply that ends between a clone and its
// firewall leaves them, and PVE does not record a clone's template.
func (t takeover) isInherited(ctx context.Context, parts ruleset, lost []entry) bool {
	if !t.scope.IsGuest() {
		return false
	}
	guests, _ := t.client.View.Guests(ctx) // Without the list, nothing is proven.
	return slices.ContainsFunc(guests, func(guest proxmox.Resource) bool {
		if !guest.IsKnownTemplate() || guest.Type != string(t.scope.GuestKind()) || guest.VMID == t.scope.VMID {
			return false
		}
		// Any node serves a guest's firewall, and the template's may be down.
		template := proxmox.FirewallScope{Kind: t.scope.Kind, VMID: guest.VMID, Node: t.scope.Node}
		name := fmt.Sprint("firewall of ", template, parts.managed, parts.setNames(), names(parts.aliases, nil))
		has, err := proxmox.Remember(ctx, t.client.View, name, func(ctx context.Context) (ruleset, error) { return readParts(ctx, t.client, template, parts) })
		return err == nil && len(withoutEntries(slices.Clone(lost), has.entries())) == 0
	})
}

// readParts reads what a firewall has of some parts.
func readParts(ctx context.Context, client *proxmox.Client, scope proxmox.FirewallScope, parts ruleset) (ruleset, error) {
	j := &job{client: client, scope: scope, want: parts, cur: current{sets: map[string]map[string]proxmox.FirewallMember{}}}
	if len(parts.sets) > 0 {
		existing, _, err := client.Firewall.Sets(ctx, scope)
		if err != nil {
			return ruleset{}, err
		}
		j.want.sets = maps.Clone(parts.sets)
		maps.DeleteFunc(j.want.sets, func(name string, _ members) bool {
			_, exists := existing[name]
			return !exists
		})
	}
	reads := []work{j.readSets, j.readAliases}
	if parts.managed {
		reads = append(reads, j.readRules)
	}
	err := sequence(ctx, reads...)
	return j.found(), err
}

// mostListed limits the entries that a message names.
const mostListed = 20

// describe returns a sentence that names the lost entries.
func (t takeover) describe(lost []entry) string {
	var listed []string
	for _, each := range lost[:min(len(lost), mostListed)] {
		listed = append(listed, each.String())
	}
	if more := len(lost) - len(listed); more > 0 {
		listed = append(listed, fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("The firewall of %s has %d %s that the configuration lacks, and that the diff does not show: %s.",
		t.scope, len(lost), explain.Plural(len(lost), "entry", "entries"), strings.Join(listed, ", "))
}

const takeoverSummary = "Existing firewall entries would be deleted"

// refusal returns the detail of the error about the lost entries.
func (t takeover) refusal(lost []entry) string {
	ways := []string{"To manage them, add them to the configuration."}
	if t.state.ID.IsNull() {
		ways = append(ways, fmt.Sprintf("To see them in the diff, import the firewall with the id %q.", t.planned.identifier(t.scope)))
	}
	ways = append(ways, "To leave an IP set or alias alone, give yours another name.")
	if t.planned.marker() == "" {
		ways = append(ways, `To delete them, set ownership = "exclusive".`)
	} else {
		ways = append(ways, `To delete them, configure them in a resource with ownership = "exclusive" and without rules.`)
	}
	return t.describe(lost) + " Choose one way:\n\n- " + strings.Join(ways, "\n- ")
}

// checkTakeover fails if the job would delete entries that the plan could not read, or that were added since.
func (j *job) checkTakeover(ctx context.Context) error {
	if j.takeover == nil || j.restoring {
		return nil
	}
	t := *j.takeover
	t.scope = j.scope
	parts := t.parts()
	parts.managed = parts.managed && !j.isAround
	if lost := t.lost(parts, j.found()); !t.isAllowed(ctx, parts, lost) {
		j.diags.AddError(takeoverSummary, t.refusal(lost))
		return errReported
	}
	return nil
}
