package storage

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// Pipelines match the summaries in this file, so they never change.

// announceJob warns of the downtime and the lost backups that a plan adds to the later runs of a job.
func announceJob(ctx context.Context, c *objects.Change) {
	id, mode := cmp.Or(c.Plan.Text("id"), "(known after apply)"), c.Plan.Text("mode")
	interrupts := mode != "" && mode != "snapshot"
	isNewMode := mode != c.State.Text("mode") || settings.IsFalse(c.State.Values["enabled"])
	switch at := path.Root("mode"); {
	case settings.IsFalse(c.Plan.Values["enabled"]):
	case c.Plan.Values["mode"].IsUnknown():
		c.Diags.AddAttributeWarning(at, "A backup job may interrupt its guests at each run: "+id, `The mode is unknown until apply, and only "snapshot" keeps them running.`)
	case interrupts && isNewMode:
		c.Diags.AddAttributeWarning(at, "A backup job interrupts its guests at each run: "+id, `To keep them running, set mode = "snapshot".`)
	}
	name := c.State.Text("storage")
	isEdited := !settings.IsSame(c.Plan.Values["retention"], c.State.Values["retention"]) || settings.IsFalse(c.State.Values["prune"])
	if keepsStorage := name != "" && cmp.Or(c.Plan.Text("storage"), name) == name; keepsStorage && isEdited && !settings.IsFalse(c.Plan.Values["prune"]) {
		config, _, _ := c.Client.View.StorageConfig(ctx, name) // One that cannot be read counts as keeping all.
		announceRetention(c, "backup job "+id, config.Retention)
	}
}

// announceRetention warns if an existing job or storage keeps fewer backups. inherited applies if it has no retention.
func announceRetention(c *objects.Change, subject string, inherited proxmox.Retention) {
	const remedy = "Protect the backups that you still need in Proxmox VE. "
	before, after := cmp.Or(retentionOf(c.State), inherited, proxmox.KeepAll), cmp.Or(retentionOf(c.Plan), inherited)
	if settings.IsFalse(c.State.Values["prune"]) {
		before = proxmox.KeepAll
	}
	if at := path.Root("retention"); !settings.IsFullyKnown(c.Plan.Values["retention"]) {
		c.Diags.AddAttributeWarning(at, "A shorter retention may prune backups: "+subject, remedy+"The retention is unknown until apply.")
	} else if after.KeepsLess(before) {
		c.Diags.AddAttributeWarning(at, "A shorter retention prunes backups: "+subject,
			remedy+fmt.Sprintf("The retention changes from %s to %s, and a guest's next backup deletes those that it no longer covers.", before, after))
	}
}

// retentionOf returns the known part of a job's or storage's own retention.
func retentionOf(d settings.Document) proxmox.Retention {
	var kept []string
	counts := settings.Fields(d.Values["retention"])
	for _, row := range retention {
		if count := counts[row.Name]; settings.IsKnown(count) {
			kept = append(kept, strings.ReplaceAll(row.Name, "_", "-")+"="+row.Form.Print(count))
		}
	}
	return proxmox.Retention(strings.Join(kept, ","))
}
