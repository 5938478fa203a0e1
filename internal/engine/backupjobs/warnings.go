package backupjobs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// StopMode is the backup mode that shuts a guest down.
const StopMode = "stop"

// Plan records a backup job that is created or changed, and warns of its conflicts with other jobs and with HA. The
// argument prior is the job before the change. The warning that jobs prune each other's backups is omitted if the
// change keeps the retention and adds no guest, because CI pipelines stop at that warning.
func Plan(ctx context.Context, client *proxmox.Client, job, prior Job, diags *diag.Diagnostics) {
	started := recordJob(client, job.ID, &job)
	inventory, _ := client.View.Inventory(ctx)
	if job.Storage != "" && !job.isWithin(prior) {
		storage, _, _ := client.View.Planned().StorageConfig(ctx, job.Storage)
		inherited := cmp.Or(storage.Retention, proxmox.KeepAll)
		for _, other := range job.conflicting(ctx, client, inherited, inventory) {
			if other.ID != job.ID && other.Storage == job.Storage && job.sharesGuests(other, inventory) {
				checkPruning(job, other, inherited, diags)
			}
		}
	}
	if job.Mode != StopMode {
		return
	}
	var failing []string
	for _, guest := range started {
		if job.covers(guest.Resource) {
			failing = append(failing, describe(guest))
		}
	}
	for _, guest := range inventory.Guests {
		if job.covers(guest) && IsStartedByHA(ctx, client, guest) {
			failing = append(failing, describeListed(guest))
		}
	}
	if slices.Sort(failing); len(failing) > 0 {
		WarnOfStopMode(diags, "Backup job "+job.ID, strings.Join(slices.Compact(failing), ", "))
	}
}

// checkPruning reports two jobs of which one prunes the backups of the other. Either of them may be planned first.
func checkPruning(a, b Job, inherited proxmox.Retention, diags *diag.Diagnostics) {
	switch {
	case a.NeedsConsent && a.prunes(b, inherited):
		rejectPruningOfJob(a, b, inherited, diags)
		return
	case b.NeedsConsent && b.prunes(a, inherited):
		rejectPruningOfJob(b, a, inherited, diags)
		return
	case !a.conflictsWith(b, inherited):
		return
	}
	detail := fmt.Sprintf("The jobs %s (%s) and %s (%s) back up some of the same guests to storage %s. Proxmox VE applies a job's retention to all of a guest's backups there, whichever job created them.\n\n"+
		"Give each job its own storage, or its own guests. Or give both the same retention, with the periods of both and without keep_last.",
		a.ID, cmp.Or(a.Retention, inherited), b.ID, cmp.Or(b.Retention, inherited), a.Storage)
	if b.isListed {
		detail += fmt.Sprintf("\n\nThis warning compares with %s as it is now, and cannot see a change of that job in the same plan. "+
			"If this plan already changes it as advised, no action is needed. To avoid the warning, apply that change first.", b.ID)
	}
	diags.AddWarning("A backup job prunes the backups of another job", detail)
}

// PlanHAGuest records a planned guest that HA will keep running. It warns of the backup jobs in stop mode that cover
// the guest, because they fail for such a guest.
func PlanHAGuest(ctx context.Context, client *proxmox.Client, guest proxmox.KnownGuest, diags *diag.Diagnostics) {
	run := runfacts.Of[plans](client.Facts)
	run.mu.Lock()
	if !slices.Contains(run.started, guest) { // A guest may be planned twice.
		run.started = append(run.started, guest)
	}
	run.mu.Unlock()
	for _, job := range enabled(ctx, client) {
		if job.Mode == StopMode && job.covers(guest.Resource) {
			WarnOfStopMode(diags, "Backup job "+job.ID, describe(guest))
		}
	}
}

// IsStartedByHA reports whether the requested HA state of a listed guest is started.
func IsStartedByHA(ctx context.Context, client *proxmox.Client, guest proxmox.Resource) bool {
	status, err := client.View.HA(ctx)
	if err != nil {
		return guest.HAState == proxmox.HAStarted
	}
	return status.Services[proxmox.HASID(guestconfig.Kind(guest.Type), guest.VMID)].WantsUp()
}

// WarnOfStopMode warns that a backup in stop mode fails for guests that HA keeps running. The argument subject starts
// the message, and names the backup job or the backup action.
func WarnOfStopMode(diags *diag.Diagnostics, subject, guests string) {
	diags.AddWarning("A backup in stop mode fails for a guest that HA keeps started",
		subject+` has mode = "stop", which Proxmox VE rejects while a guest's requested HA state is started. It creates no backup of `+guests+`. Back such guests up with mode = "snapshot".`)
}

// WarnOfPoolChange warns of the backup jobs that no longer cover a guest once it has left its pool. It does not warn if
// another job starts to cover the guest. A job that already covers the guest is no substitute, because it may run less
// often, or keep fewer backups. The job of the new pool may be planned later, and is then not seen.
func WarnOfPoolChange(ctx context.Context, client *proxmox.Client, old proxmox.Resource, planned proxmox.KnownGuest, isCertain bool, diags *diag.Diagnostics) {
	var left []string
	for _, job := range enabled(ctx, client) {
		switch before, after := job.covers(old), job.covers(planned.Resource); {
		case after && !before:
			return
		case before && !after && job.Pool == old.Pool:
			left = append(left, job.ID)
		}
	}
	if len(left) == 0 {
		return
	}
	summary := "A guest leaves the pool of its backup job"
	if !isCertain {
		summary = "A guest may leave the pool of its backup job"
	}
	diags.AddWarning(summary, fmt.Sprintf("Outside pool %s, the %s loses these backup jobs: %s. Make sure that another job selects it or its new pool, or set pool = %[1]q.",
		old.Pool, describe(planned), strings.Join(left, ", ")))
}

func describeListed(guest proxmox.Resource) string {
	if reported, isKnown := guest.Reported(); isKnown {
		return describe(reported)
	}
	return fmt.Sprint("guest ", guest.VMID)
}

func describe(guest proxmox.KnownGuest) string {
	if guest.VMID == 0 {
		return fmt.Sprintf("guest %q", guest.Name)
	}
	return fmt.Sprintf("guest %d %q", guest.VMID, guest.Name)
}
