package ha

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// A deleted rule moves guests through the rules that remain: it may have kept a guest from the nodes
// that another prefers, or have contradicted another, so that the manager ignored both.
var ruleDeletion = objects.Deletion{Refuse: refuseDeletion, AllowedInDestroy: true, Warn: warnOfDeletion}

// asDeleted is a change that has the same effect on the manager as a deletion.
var asDeleted = proxmox.DeletedHARule.Params()

func refuseDeletion(ctx context.Context, change *objects.Change) {
	name, of := change.State.Text("name"), linkedGuests
	if change.Rechecks {
		of = freshGuests
	}
	rules, err := readRules(ctx, change.Client, name, asDeleted, of)
	if err != nil || len(linkedTo(name, rules.Saved)) == 0 {
		explain.AddError(change.Diags, checkingMoves, err)
		return
	}
	c, err := readCluster(ctx, change.Client, name, asDeleted, of)
	if err != nil {
		explain.AddError(change.Diags, checkingMoves, err)
		return
	}
	c.rejectOutages(ctx, change.Diags, "deletion")
}

func warnOfDeletion(ctx context.Context, change *objects.Change) {
	if change.Diags.HasError() {
		return
	}
	name := change.State.Text("name")
	if !change.Plan.Exists() {
		forgetRule(change)
	}
	if !change.IsRecreated() {
		change.Client.View.PlanObject(proxmox.HARulesPath, name, proxmox.DeletedHARule)
	}
	c, err := readCluster(ctx, change.Client, name, asDeleted, linkedGuests)
	if err != nil {
		explain.AddError(change.Diags, checkingMoves, err)
		return
	}
	c.planned[name] = asDeleted
	c.warnOfMoves(change.Diags, "deleted", c.planned)
	if !change.Plan.Exists() && !change.IsInDestroy() {
		c.warnOfFailover(ctx, change.Diags)
	}
}

// linkedTo returns the names of the other enabled rules that share a guest with a rule, also through
// each other. A change of the rule has no effect on any other.
func linkedTo(name string, rules []proxmox.HARule) (names []string) {
	linked := slices.DeleteFunc(slices.Clone(rules), func(rule proxmox.HARule) bool { return rule.Name != name })
	for i := 0; i < len(linked); i++ {
		for _, rule := range rules {
			isLinked := rule.Name == name || slices.Contains(names, rule.Name)
			if !rule.Disabled && !isLinked && rule.AppliesTo(linked[i].Guests) {
				linked, names = append(linked, rule), append(names, rule.Name)
			}
		}
	}
	return names
}
