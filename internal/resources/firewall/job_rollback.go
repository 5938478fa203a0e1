package firewall

import (
	"context"
	"maps"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// snapshot returns the parts that the job may change, as they were just read.
func (j *job) snapshot() *ruleset {
	has := j.found()
	has.ofCluster, has.options = j.want.ofCluster, maps.Clone(has.options)
	maps.DeleteFunc(has.options, func(key, _ string) bool { return j.want.options[key] == "" && j.was.options[key] == "" })
	for name := range j.was.aliases {
		if alias, exists := j.cur.aliases[name]; exists {
			has.aliases[name] = alias.CIDR
		}
	}
	for key := range j.was.comments {
		has.comments[key] = j.cur.commentOn(subjectOf(key))
	}
	return &has
}

// rollBack returns the firewall to what a failed create or update found. The state lacks the options and
// names that it has added, so no plan would show them if the configuration is reverted.
func (j *job) rollBack(ctx context.Context) {
	if !j.changed {
		return
	}
	ctx, cancel := objects.Undoing(j.client.View.ForDeletion(ctx))
	defer cancel()

	isNewGroup := j.update == nil && j.createdGroup
	if j.update != nil {
		j.want = j.update.planned.ruleset() // Without what keepUnplanned has found, which is somebody else's.
	}
	for key, value := range j.was.options {
		if j.want.options[key] == value {
			delete(j.want.options, key)
			delete(j.before.options, key)
		}
	}
	j.was, j.want = j.want, *j.before
	j.update, j.restoring = nil, true
	if isNewGroup {
		explain.AddWarningAs(j.diags, "Cannot remove a new security group", "remove "+j.scope.String()+", which this apply created", j.clear(ctx))
		return
	}
	explain.AddWarningAs(j.diags, "A failed change of a firewall is partly in effect",
		"restore the firewall of "+j.scope.String()+" (apply the same configuration again before you revert it)", j.run(ctx))
}
