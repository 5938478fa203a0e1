package firewall

import (
	"context"
	"errors"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
)

// update is a planned update, without the imported values that the resource does not manage.
type update struct{ planned, state model }

// errReported means that a check has added its error to the diagnostics.
var errReported = errors.New("a check has rejected the change")

// keepUnplanned makes the job leave the parts that the plan does not change as they were just read.
// Someone may have changed them since the plan, which did not show that this is reverted.
func (j *job) keepUnplanned(ctx context.Context) error {
	if j.update == nil || !j.cur.groupExists {
		return nil
	}
	j.want = j.update.planned.ruleset()
	has := j.found()
	for i, rule := range has.rules {
		has.rules[i].Enabled = rule.Enabled || j.pausedRules[rule]
	}
	drifted := j.isAround && !slices.Equal(selected(j.cur.rules.Rules, j.ownedAt(j.cur.rules.Rules), false), j.shared.others())
	if has.equal(j.want) && !drifted {
		return nil
	}
	drifted = keepUnchanged(j.want.aliases, j.was.aliases, has.aliases, sameText) || drifted
	drifted = keepUnchanged(j.want.sets, j.was.sets, has.sets, maps.Equal[members, members]) || drifted
	keepUnchanged(j.want.comments, j.was.comments, has.comments, sameText)
	for key, value := range j.want.options {
		if value == j.was.options[key] && value != has.options[key] {
			j.want.options[key], drifted = has.options[key], true
		}
	}
	maps.DeleteFunc(j.want.options, func(_, value string) bool { return value == "" })
	if j.want.comment == j.was.comment {
		j.want.comment = has.comment
	}
	planKeepsRules := j.want.managed && j.was.managed && slices.Equal(j.want.rules, j.was.rules)
	if planKeepsRules && !slices.Equal(j.want.rules, has.rules) {
		j.want.rules, drifted = has.rules, true
	}
	if drifted && !j.checkLockout(ctx, j.update.planned, j.update.state) {
		return errReported
	}
	return nil
}

// savePaused records the rules that the job is about to disable for a while, so that its next attempt
// does not treat that as someone else's change.
func (j *job) savePaused(names map[string]bool) {
	j.pausedRules = map[proxmox.FirewallRule]bool{}
	for i, rule := range paused(j.want.rules, names) {
		if rule != j.want.rules[i] {
			j.pausedRules[rule] = true
		}
	}
}

// keepUnchanged replaces each wanted entry that the plan does not change with the actual one, and
// reports whether any differed. A deleted entry stays wanted, because rules may refer to it.
func keepUnchanged[T any](want, was, has map[string]T, same func(a, b T) bool) (drifted bool) {
	for name, wanted := range want {
		before, planned := was[name]
		planKeepsEntry := planned && same(wanted, before)
		if now, exists := has[name]; planKeepsEntry && exists && !same(wanted, now) {
			want[name], drifted = now, true
		}
	}
	return drifted
}
