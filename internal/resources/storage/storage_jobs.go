package storage

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/backupjobs"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// A backup job refers to a storage by the content type that it needs there: backups, or the images of fleecing.

func backupsOn(storage string) run.Reference { return run.Reference{Device: "backup", Name: storage} }

func fleecingOn(storage string) run.Reference { return run.Reference{Device: "images", Name: storage} }

// referencesOfListed returns what a job of the cluster's list needs. A disabled one needs nothing.
func referencesOfListed(job proxmox.Object) []run.Reference {
	if job["enabled"] == "0" {
		return nil
	}
	job = maps.Clone(job)
	job.FlattenProperties()
	references := []run.Reference{backupsOn(job["storage"])}
	if enabled, _ := (settings.Prop{Name: "enabled", Bare: true}).Get(job["fleecing"]); enabled == "1" {
		storage, _ := settings.Prop{Name: "storage"}.Get(job["fleecing"])
		references = append(references, fleecingOn(storage))
	}
	return references
}

// referencesOfJob is [referencesOfListed] for a state or a plan.
func referencesOfJob(job settings.Document) []run.Reference {
	if !isEnabled(job) {
		return nil
	}
	references := []run.Reference{backupsOn(job.Text("storage"))}
	if fleecing := settings.Fields(job.Values["fleecing"]); settings.IsTrue(fleecing["enabled"]) {
		references = append(references, fleecingOn(settings.TextOf(fleecing["storage"])))
	}
	return references
}

// outlookOfJob returns what an update or a replacement does to the storages that a job needs.
func outlookOfJob(state, plan settings.Document) (outlook run.Outlook) {
	changes := func(name string) bool { return !settings.IsSame(state.Values[name], plan.Values[name]) }
	outlook.MayLeaveNode = slices.ContainsFunc([]string{"node", "all", "pool", "guests"}, changes)
	if changes("node") {
		outlook.OnlyOn = plan.Text("node")
	}
	isUndecided := slices.ContainsFunc([]string{"enabled", "storage", "fleecing"}, func(name string) bool {
		return !settings.IsFullyKnown(plan.Values[name])
	})
	if isUndecided {
		outlook.Undecided = referencesOfJob(state)
		return outlook
	}
	kept := referencesOfJob(plan)
	outlook.Dropped = slices.DeleteFunc(referencesOfJob(state), func(each run.Reference) bool { return slices.Contains(kept, each) })
	return outlook
}

// jobsOfStorage returns the backup jobs that fail after the change. A job works just as well in a new location.
func jobsOfStorage(ctx context.Context, c *objects.Change) (users []objects.User, _ objects.Effect) {
	name, loss := c.State.Text("name"), c.Loss()
	if loss.Data = false; !loss.TakesAnywhere("backup") && !loss.TakesAnywhere("images") {
		return nil, objects.Effect{}
	}
	jobs, failed := c.Client.View.List(ctx, "/cluster/backup", nil, nil)
	for _, job := range jobs {
		blocker, err := blockerOfJob(ctx, c.Client, job, name, loss)
		if failed = cmp.Or(failed, err); blocker == nil {
			continue
		}
		user := objects.Users(blocker.Object.Type, "backup job", []string{job["id"]})[0]
		if keepsUsers(c) {
			user.Blocker = blocker
		}
		users = append(users, user)
	}
	if !apierrors.IsPermission(failed) { // Omit what the token may not see, as PVE does in most lists.
		explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check which backup jobs use storage "+name, failed)
	}
	slices.SortFunc(users, func(a, b objects.User) int { return cmp.Compare(a.Name, b.Name) })
	const remedy = "Give the jobs another storage, or disable them."
	return users, objects.Effect{
		Summary: "Backup jobs fail without their storage", Consequence: "These jobs use storage " + name, Remedy: remedy,
		IfBlocked: "Without it, the backups would fail. " + remedy + " " + howToGiveUp(c),
	}
}

// blockerOfJob returns nil unless a job needs what a storage loses.
func blockerOfJob(ctx context.Context, client *proxmox.Client, job proxmox.Object, storage string, loss objects.Loss) (*objects.Blocker, error) {
	blocker := &objects.Blocker{Object: run.ResourceID{Type: "backup_job", ID: job["id"]}, IsManaged: true}
	onStorage := slices.DeleteFunc(referencesOfListed(job), func(each run.Reference) bool { return each.Name != storage })
	blocker.Tie.References = slices.DeleteFunc(slices.Clone(onStorage), func(each run.Reference) bool { return !loss.TakesEverywhere(each.Device) })
	if len(blocker.Tie.References) > 0 {
		return blocker, nil
	}
	if len(onStorage) == 0 || len(loss.Nodes) == 0 {
		return nil, nil
	}
	guests, runs, err := backupjobs.GuestsOn(ctx, client, job, loss.Nodes)
	if !runs {
		return nil, err
	}
	blocker.Tie, blocker.ForGuests = run.Tie{References: onStorage, IsOfNode: true, OnNodes: loss.Nodes}, guests
	return blocker, err
}
