package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-log/tflog"
)

// Log forwards the client's events to Terraform's log at debug level. The client has already
// redacted secrets.
func Log(ctx context.Context, msg string, fields map[string]any) {
	tflog.Debug(ctx, msg, fields)
}
