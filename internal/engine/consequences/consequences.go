// Package consequences prints what an apply does to a guest that it keeps. Each consequence has a summary of its
// own, because the CLI shows only the first of the warnings that share one. For the same reason, a summary names the
// guest if that guest loses service or data, and does not otherwise.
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

// The consequences.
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
	Deletion
	UserDataRun
	// Count is the number of consequences.
	Count
)

// summaries has the summary of each consequence if it is certain, and if it is not. None is in the future tense,
// because the CLI may print it after the work. Pipelines match these texts, so they never change: the manual promises
// that, and internal/suites/manual pins them.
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
	Deletion:              {"The update deletes volumes with their data: {guest}", "The update may delete volumes with their data: {guest}"},
	UserDataRun:           {"The next boot runs the user data again, and creates new SSH host keys", "The next boot may run the user data again, and create new SSH host keys"},
}

// Statement is what a plan says about one consequence.
type Statement struct {
	Of Consequence
	// Holds is [predict.Maybe] if an unknown value or the guest's own cooperation decides.
	Holds predict.Fact
	// At is the attribute that the warning points to. It may be empty.
	At path.Path
	// Detail has whole sentences.
	Detail string
}

// Warn adds the statement as a warning, unless it does not hold. guest names the guest within a sentence.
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

// WarnOfHAMigration announces that HA migrates a running container for a cause outside its own plan.
func WarnOfHAMigration(diags *diag.Diagnostics, guest, detail string) {
	Statement{Of: MigrationWithDowntime, Holds: predict.Yes, Detail: detail}.Warn(diags, guestconfig.KindContainer, guest)
}
