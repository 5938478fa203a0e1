package explain

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/proxmox"
)

// WatchTasks returns a context for an apply or an action, and a function that returns a warning for each failure that its
// successful tasks have only logged.
func WatchTasks(ctx context.Context) (context.Context, func() []*tfprotov6.Diagnostic) {
	ctx, log := proxmox.WithFailureLog(ctx)
	return ctx, func() (warnings []*tfprotov6.Diagnostic) {
		for _, failure := range log.All() {
			detail := failure.Remedy
			if len(failure.Lines) > 0 {
				detail += fmt.Sprintf("\n\nTask %s has succeeded, but logged:\n%s", failure.Task, strings.Join(failure.Lines, "\n"))
			}
			warnings = append(warnings, &tfprotov6.Diagnostic{Severity: tfprotov6.DiagnosticSeverityWarning, Summary: failure.Effect, Detail: detail})
		}
		return warnings
	}
}
