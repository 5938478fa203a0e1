package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-log/tflog"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Log forwards the client's events to Terraform's log at debug level. The client has already
// redacted secrets, except in the URLs that a task's log quotes.
func Log(ctx context.Context, msg string, fields map[string]any) {
	tflog.Debug(ctx, codec.HideURLSecrets(msg), fields)
}

// LogInfo logs what a user who watches an apply wants to know: the progress of a long task, or what
// it waits for.
func LogInfo(ctx context.Context, msg string) { tflog.Info(ctx, msg) }
