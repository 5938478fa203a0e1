package firewall

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// checkLateEntries fails if an update, a destroy or a rollback would remove or overwrite an entry that is in neither
// state nor plan, so that the plan did not show it. What an earlier attempt wrote is in the plan.
func (j *job) checkLateEntries(context.Context) error {
	if j.update == nil && !j.destroying && !j.restoring {
		return nil
	}
	late := slices.Concat(j.lateRules(), j.lateMembers(), j.lateAliases())
	if len(late) == 0 {
		return nil
	}
	return fmt.Errorf("the firewall has changed since the plan, and the apply would remove or overwrite what the plan did not show: %s. "+
		"Plan again, and add to the configuration what should stay", strings.Join(late, ", "))
}

// lateRules ignores a list that the resource only now takes over, of which the state has nothing.
func (j *job) lateRules() []string {
	changesMarker := j.update != nil && j.update.state.marker() != j.own
	takesOver := !j.was.managed || changesMarker
	if !j.want.managed || takesOver {
		return nil
	}
	shown := map[proxmox.FirewallRule]bool{}
	for _, rule := range slices.Concat(j.was.rules, j.want.rules) {
		shown[rule] = true
		rule.Enabled = false // The job disables rules while it moves them or changes their sets.
		shown[rule] = true
	}
	var late []string
	isConcerned := j.concernedRules()
	for position, rule := range j.cur.rules.Rules {
		// A refresh may put a rule into the state in another form.
		if (isConcerned == nil || isConcerned[position]) && !shown[rule] && !shown[normalizeRule(j.own.put(ruleModelOf(ruleValue(j.own.strip(rule))).rule()))] {
			late = append(late, fmt.Sprintf("rule %d (%s)", position, summaryOf(rule)))
		}
	}
	return late
}

// concernedRules is [job.ownedAt] for the current list. Before the job's first write of a shared list, it includes the
// edits of the state's rules, which would otherwise stay beside them as somebody else's.
func (j *job) concernedRules() []bool {
	list := j.cur.rules.Rules
	owned := j.ownedAt(list)
	keepsRules := !j.destroying && slices.Equal(j.owned(list), j.want.rules)
	if !j.isAround || j.changed || keepsRules {
		return owned
	}
	for at, each := range attribute(list, j.was.rules, j.shared.others()).origins {
		owned[at] = owned[at] || each.kind != theirs
	}
	return owned
}

func summaryOf(rule proxmox.FirewallRule) string {
	parts := []string{rule.Type, rule.Action}
	for _, field := range [][2]string{
		{"macro", rule.Macro}, {"protocol", rule.Protocol}, {"from", rule.Source}, {"to", rule.Destination}, {"port", rule.DestinationPort}, {"#", rule.Comment},
	} {
		if field[1] != "" {
			parts = append(parts, field[0], field[1])
		}
	}
	return strings.Join(parts, " ")
}

func (j *job) lateMembers() []string {
	var late []string
	for name, prior := range j.was.sets {
		for cidr, member := range j.cur.sets[name] {
			isIn := func(set members) bool {
				except, listed := set[cidr]
				return listed && except == bool(member.NoMatch)
			}
			if !isIn(prior) && !isIn(j.want.sets[name]) {
				late = append(late, member.CIDR+" in IP set "+name)
			}
		}
	}
	slices.Sort(late)
	return late
}

func (j *job) lateAliases() []string {
	var late []string
	for name, prior := range j.was.aliases {
		if alias, exists := j.cur.aliases[name]; exists && alias.CIDR != prior && alias.CIDR != j.want.aliases[name] {
			late = append(late, alias.CIDR+" of alias "+name)
		}
	}
	slices.Sort(late)
	return late
}
