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
