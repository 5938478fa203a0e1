package guests

import (
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// Decision is what a plan decided beyond its planned state. The apply carries it out, and decides
// nothing again: its configuration differs from the plan's, which has ignore_changes applied.
type Decision struct {
	// Configured tells which planned values the configuration sets.
	Configured settings.Shape
	// Applied is the set of paths that the apply records as applied.
	Applied settings.Applied
	// Removed is the set of devices that the apply removes, and of settings that it resets.
	Removed settings.Applied
	// Touches lists the slots whose devices the apply compares with the prior state, because it adds,
	// changes or removes them. NeedsUnprotected lists the drives whose change protection prevents.
	Touches, NeedsUnprotected []string
	// Deletes is the one list of the volumes that the apply may delete, apart from those that it creates
	// itself. The plan's warning shows it. It follows from the prior state and private state alone, so
	// that the plan that the apply repeats has the same.
	Deletes proxmox.Deletions
	// DeletedSlots are the removed devices whose volumes are in Deletes because of on_removal.
	DeletedSlots []string
	// Missing lists the volumes that the guest refers to although they do not exist, if a new volume
	// could get the name of one. The update then fails before its first change.
	Missing []string
	// RunsReinstall is set if the update reinstalls the guest, or finishes an earlier reinstall.
	RunsReinstall bool `json:"Rebuilds"`
	// ReplacesVolumes is set if that reinstall replaces volumes.
	ReplacesVolumes bool `json:"Reinstalls"`
	// UndoesReinstall is set if the apply restores a container as it was before an unfinished
	// reinstall.
	UndoesReinstall bool
	// CopiesEFIDisk is set if a reinstall turns a VM's linked EFI disk into a full copy.
	CopiesEFIDisk bool
	// Restarts is set if the apply may reboot the guest for changes that are pending.
	Restarts bool
	// NeedsRestart is set if a change is certain to be pending, and Restarts too.
	NeedsRestart bool
	// Disconnects is set if the update of a member removes or reconnects a network device.
	Disconnects bool
	// SourceDigest identifies what a VM is reinstalled from.
	SourceDigest string `json:"Source"`
	// RestoresOldDisks is set if it gets its old disks back instead, because they are from that source.
	RestoresOldDisks bool `json:"Returns"`
	// OldDisks is when a VM's reinstall may be finished, which deletes its old disks.
	OldDisks OldDisks
	// StopsToMove is set if a running container is stopped while its volumes move.
	StopsToMove bool
	// Ejects are the drives whose local images a VM gives up before its migration, and Unplugs the devices of its
	// node that it does. The update would change or remove them afterwards anyway.
	Ejects, Unplugs []string
	// KeepsPassword is set if the configured password is treated as the one that an imported VM
	// already has.
	KeepsPassword bool
	// Namesake is the guest with the same name that the plan has warned of, so that the apply does not.
	Namesake string `json:",omitempty"`
	// Nodes are the candidates for a new guest with placement, and Memory is its memory in bytes.
	Nodes  []string
	Memory int64
}

// Record writes the plan to the response, with its decision if there is anything to apply.
func (d *Draft) Record(ctx context.Context, resp *resource.ModifyPlanResponse) {
	d.listedPlan(ctx).Save(ctx, &resp.Plan.Raw, d.Diags)
	if !d.Changes() && !d.Config.HasNullEntries() && !d.State.HasNullEntries() {
		return
	}
	d.reportForgotten()
	d.Decided.NeedsRestart = policyOf(d.Plan).Group != "" && d.needsRestart()
	d.Decided.Disconnects = policyOf(d.Plan).Group != "" && d.disconnects()
	d.Decided.Configured, d.Decided.Applied, d.Decided.RunsReinstall = settings.ShapeOf(d.Config), d.appliedAfter(), d.RunsReinstall
	d.Decided.Removed, d.Decided.Namesake = d.removedPaths(), d.namesake
	if d.updatesInPlace() {
		d.Decided.Touches = d.touchedSlots()
	}
	tfbase.RecordDecision(ctx, resp.Private, d.Decided, d.Diags)
}

// appliedAfter returns the paths that count as applied once the plan is.
func (d *Draft) appliedAfter() settings.Applied {
	applied := d.Kind.configuredPaths(d.Config)
	if d.State.Provisioned() {
		for _, at := range d.Kind.Table.RepeatedKept(d.Applied, d.Config, d.State, d.Imported) {
			applied.Forget(at)
		}
	}
	applied.MarkEmptySlots(d.keptNullEntries)
	// ignore_changes turns a write-only value into null, and no plan shows that. So a secret is
	// removed only together with another change of its object.
	d.Kind.Table.EachSecret(path.Empty(), d.Plan.Object(), d.State.Object(), func(at path.Path, planned, prior attr.Value) {
		if d.Applied.Has(at) && settings.IsSame(planned, prior) {
			applied[at.String()] = true
		}
	})
	return applied
}

// removedPaths returns the applied paths that are no longer configured. One that the state lacks as well
// is left alone, since the plan cannot show its removal. Only secrets are never in a state.
func (d *Draft) removedPaths() settings.Applied {
	removed := maps.Clone(d.Applied)
	maps.DeleteFunc(removed, func(at string, _ bool) bool { return d.Decided.Applied[at] })
	if len(removed) == 0 {
		return removed
	}
	shown := d.Kind.configuredPaths(d.State)
	d.Kind.Table.EachSecret(path.Empty(), d.Plan.Object(), d.State.Object(), func(at path.Path, _, _ attr.Value) { shown[at.String()] = true })
	maps.DeleteFunc(removed, func(at string, _ bool) bool { return !shown[at] })
	return removed
}
