package guestapply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// warnOfOtherNamesakes warns of the guests with the new one's name, except the one that the plan has warned of.
// With create_before_destroy, any of them may be the guest that the new one replaces.
func (a *Apply) warnOfOtherNamesakes(found []string) {
	others := slices.DeleteFunc(slices.Clone(found), func(other string) bool {
		return a.Decided.Namesake != "" && strings.HasPrefix(other, a.Decided.Namesake)
	})
	if len(others) == 0 {
		return
	}
	a.Diags.AddWarning(fmt.Sprintf("Another %s has the same name", a.Kind),
		fmt.Sprintf("Another %s has the same name as %s %d. ", a.Kind, a.Kind, a.Guest.VMID)+
			fmt.Sprintf("The other guest was also created by this provider: %s.\n\n"+
				"This is expected if the new guest replaces it with create_before_destroy, or if another configuration or workspace manages it. "+
				"If no Terraform state contains the other guest, an earlier run was killed before saving it: import it, or destroy it in Proxmox VE.", strings.Join(others, "; ")))
}

// DescriptionFrom returns the description of a guest that is cloned or restored from source: the
// configured one, or else the source's without its marker.
func (a *Apply) DescriptionFrom(source *guestconfig.Config) string {
	if settings.IsNull(a.Managed.Values["description"]) {
		return records.SplitDescription(source.Description())
	}
	return a.Plan.Text("description")
}

// loadTask returns the creation task, or zero if none is known.
func loadTask(ctx context.Context, from tfbase.PrivateReader, diags *diag.Diagnostics) codec.UPID {
	text, ok := guests.PrivateTask.Lookup(ctx, from, diags)
	if !ok {
		return codec.UPID{}
	}
	upid, err := codec.ParseUPID(text)
	explain.AddWarning(diags, "read the task that created the guest", err)
	return upid
}
