package objects

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// hidesValues reports whether a refresh has found other values only because the token may not see them: see
// [Section.NeedsAudit]. The privileges are read only if the state would change.
func (k *Kind) hidesValues(ctx context.Context, client *proxmox.Client, state settings.Document, found proxmox.Object) bool {
	mayHide := slices.ContainsFunc(k.Sections, func(s Section) bool { return s.NeedsAudit })
	if !mayHide || k.read(state, found, false, new(diag.Diagnostics)).Equal(state) {
		return false
	}
	granted, err := client.View.Permissions(ctx)
	return err == nil && !granted.Holds("/", "Sys.Audit")
}
