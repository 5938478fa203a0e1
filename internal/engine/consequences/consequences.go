// Package consequences builds the warnings about what an apply does to an existing guest, such as a restart. Each
// consequence has its own summary, because the CLI shows only the first of several warnings with the same summary. For
// the same reason, a summary names the guest only if the guest loses service or data.
package consequences

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Consequence is something that an apply does to a guest, and that the plan's diff does not show.
type Consequence int

// These are the consequences that a plan can warn of.
const (
	Restart Consequence = iota
	Shutdown
	Pause
	LiveMigration
	MigrationWithDowntime
	Disconnection
	Unplug
	Pending
	Reinstall
	Restore
	Deletion
	UserDataRun
	// Count is the number of consequences.
	Count
)

// summaries has two warning summaries for each consequence: the field will is used if the consequence is certain, and
// the field may otherwise. No summary is in the future tense, because the CLI may print the warning after the apply. CI
// pipelines match these texts, so they must never change. The manual promises that, and internal/suites/manual tests
// it.
var summaries = [Count]struct{ will, may string }{
	Restart:               {"{Guest} is restarted by this apply", "{Guest} may be restarted"},
	Shutdown:              {"{Guest} is shut down by this apply", "{Guest} may be shut down"},
	Pause:                 {"{Guest} is paused by this apply", "{Guest} may be paused"},
	LiveMigration:         {"A VM is migrated live by this apply", "A VM may be migrated live"},
	MigrationWithDowntime: {"{Guest} is migrated with downtime by this apply", "{Guest} may be migrated with downtime"},
	Disconnection:         {"{Guest} is disconnected from a network by this apply", "{Guest} may be disconnected from a network"},
	Unplug:                {"{Guest} has a disk unplugged by this apply", "{Guest} may have a disk unplugged"},
	Pending:               {"Changes are pending until the {kind} is rebooted", "Changes may be pending until the {kind} is rebooted"},
	Reinstall:             {"{Guest} is reinstalled by this apply", "{Guest} may be reinstalled"},
	Restore:               {"{Guest} is restored from a backup by this apply", "{Guest} may be restored from a backup"},
	Deletion:              {"The update deletes volumes with their data: {guest}", "The update may delete volumes with their data: {guest}"},
	UserDataRun:           {"The next boot runs the user data again, and creates new SSH host keys", "The next boot may run the user data again, and create new SSH host keys"},
}

// Statement is a plan's warning about one consequence for one guest.
type Statement struct {
	Of Consequence
	// Holds is whether the consequence occurs. It is [predict.Maybe] if that depends on an unknown value, or on the
	// guest's operating system.
	Holds predict.Fact
	// At is the attribute that the warning points to. It may be empty.
	At path.Path
	// Detail is the warning's detail, in whole sentences.
	Detail string
	// IsImplied is set if another warning of the plan has all that this one would report.
	IsImplied bool
}

// Warn adds the statement as a warning, unless the consequence is known not to occur. guest is the guest's name as it
// appears within a sentence.
func (s Statement) Warn(diags *diag.Diagnostics, kind guestconfig.Kind, guest string) {
	if s.Holds == predict.No {
		return
	}
	summary := summaries[s.Of].will
	if s.Holds == predict.Maybe {
		summary = summaries[s.Of].may
	}
	summary = strings.NewReplacer("{Guest}", Capitalized(guest), "{guest}", guest, "{kind}", kind.String()).Replace(summary)
	if detail := strings.TrimRight(s.Detail, " "); len(s.At.Steps()) == 0 {
		diags.AddWarning(summary, detail)
	} else {
		diags.AddAttributeWarning(s.At, summary, detail)
	}
}

// Capitalized returns a guest's name for the start of a sentence.
func Capitalized(guest string) string {
	if guest == "" {
		return ""
	}
	return strings.ToUpper(guest[:1]) + guest[1:]
}

// WarnOfHAMigration warns that HA migrates a running container, which restarts it, although the container's own diff
// shows no migration.
func WarnOfHAMigration(diags *diag.Diagnostics, guest, detail string) {
	Statement{Of: MigrationWithDowntime, Holds: predict.Yes, Detail: detail}.Warn(diags, guestconfig.KindContainer, guest)
}
