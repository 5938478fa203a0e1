package guestplan

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/successor"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// planDestroy checks the destroy of a guest, or its replacement because of a configuration change. It returns what the
// destroy deletes, for the caller to warn of, or nil.
func planDestroy(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) *losses.Loss {
	diags := &resp.Diagnostics
	state, config := settings.Load(ctx, req.State, diags), settings.Load(ctx, req.Config, diags)
	if diags.HasError() || !state.Exists() || state.Status() == guests.StatusGone {
		return nil
	}
	guest := r.Kind.Managed(ctx, state, req.Private, diags)
	l := losses.Loss{Guest: guest, Replaced: config.Exists(), KeepsID: config.VMID() == guest.VMID}
	if r.Ready() {
		if !r.Data.RequireQuorum(ctx, diags) {
			return nil
		}
		r.Data.Run().TakeManaged(guest.VMID)
		r.Data.Run().RecordDestroyed(run.GuestID(guest.VMID))
		if !l.Replaced {
			successor.PlanRemoval(ctx, r, state, req, resp)
			warnOfNewKey(r, guest, diags)
		}
		loss, wasRead := checkLoss(ctx, r, l, diags)
		if !diags.HasError() {
			if refusals := destroyRefusals(ctx, r, state, guests.PrivateStates.Get(ctx, req.Private, diags)); refusals != nil {
				rejectLoss(l, refusals, diags)
				return nil
			}
		}
		if wasRead {
			saveUsesChecked(ctx, resp.Private, diags)
			return loss
		}
	}
	last := lastKnown(state, guest)
	rejectLoss(l, refusalsOf(r.Kind, guests.WithProvenVolumes(ctx, nil, guest, last), last), diags)
	return nil
}

// lastKnown builds a guest's PVE configuration from the devices and the protection in its state. It is used if the real
// configuration cannot be read.
func lastKnown(state settings.Document, guest run.ManagedGuest) *guestconfig.Config {
	values := map[string]string{}
	for slot, device := range state.Devices() {
		values[slot] = settings.TextOf(device)
	}
	if settings.IsTrue(state.Values["protection"]) {
		values["protection"] = "1"
	}
	return &guestconfig.Config{Kind: guest.Kind, Node: guest.Node, VMID: guest.VMID, Current: values}
}

// checkLoss rejects a destroy that would fail during the apply. Otherwise it returns what the destroy deletes, for the
// caller to warn of. wasRead reports whether the guest could be read.
func checkLoss(ctx context.Context, r *guests.Resource, l losses.Loss, diags *diag.Diagnostics) (_ *losses.Loss, wasRead bool) {
	client, guest := r.Data.Client, l.Guest
	config, err := client.View.GuestConfig(ctx, guest.Kind, guest.Node, guest.VMID)
	if err != nil {
		listed, exists, _ := client.View.Guest(ctx, guest.VMID)
		switch {
		case exists && listed.Node != guest.Node: // Without a refresh, the state has the node from before a migration.
			guest.Node, l.Guest.Node = listed.Node, listed.Node
			config, err = client.View.GuestConfig(ctx, guest.Kind, guest.Node, guest.VMID)
		case exists && apierrors.IsNodeRemoved(err):
			explain.AddError(diags, "destroy "+l.Who(), err)
		}
	}
	if err != nil {
		return nil, false // The guest is gone or unreachable, which the refresh reports.
	}
	l.Data, l.Config = r.Data, config
	var refusals []guests.Refusal
	switch ownership := proxmox.OwnershipOf(guest.Guest, config); {
	case ownership == proxmox.Damaged && !guest.RestoresMarker:
		refusals = []guests.Refusal{r.Kind.Unmarked(guest)}
	case !ownership.Owned() && ownership != proxmox.Damaged:
		return nil, true // The apply finds out whether the guest still exists.
	case !checkInRange(r.Data, r.Kind, guest.VMID, "destroy "+l.Who(), diags):
		return nil, true
	case ownership == proxmox.Ours && r.Data.ForTemplates && !config.Template():
		refusals = []guests.Refusal{r.Kind.NoTemplate()}
	default:
		guest.Adopting = false
		refusals = append(refusalsOf(r.Kind, guests.WithProvenVolumes(ctx, client, guest, config), config), r.ForeignUses(ctx, guest.VMID, diags)...)
		if refused, found := guests.UnmanagedServices(ctx, client, guest, guests.ListedHA(ctx, client, guest.VMID)); found {
			refusals = append(refusals, refused)
		}
		if refused, found := guests.LastCopy(ctx, client, guest, config); found {
			refusals = append(refusals, refused)
		}
		if err := lifecycle.CheckStorages(ctx, client, config, r.Kind.Content); err != nil {
			refusals = append(refusals, guests.Refusal{Cause: "its storage does not exist", Remedy: explain.Sentence(err.Error())})
		}
	}
	rejectLoss(l, refusals, diags)
	if len(refusals) > 0 {
		return nil, true
	}
	return &l, true
}

// checkInRange rejects an action on a guest whose VMID is no longer in the provider's VMID range, and reports whether
// the action is allowed.
func checkInRange(data *tfbase.ProviderData, kind *guests.Kind, vmid int, action string, diags *diag.Diagnostics) bool {
	err := data.Client.Gate.CheckRange(proxmox.Guest{Kind: kind.Kind, VMID: vmid})
	explain.AddError(diags, action, err)
	return err == nil
}

// rejectLoss adds an error for each reason that prevents a destroy. If the plan may turn out only to remove the guest
// from the state, it adds no error, and the apply reports the reasons instead.
func rejectLoss(l losses.Loss, refusals []guests.Refusal, diags *diag.Diagnostics) {
	if l.MayBeForgotten {
		return
	}
	for _, refused := range refusals {
		refused.Report(l.Who(), l.Advice(), diags)
	}
}

// refusalsOf returns the reasons why a guest with this PVE configuration cannot be destroyed.
func refusalsOf(k *guests.Kind, guest run.ManagedGuest, config *guestconfig.Config) []guests.Refusal {
	if guest.Adopting {
		return []guests.Refusal{k.Unmarked(guest)}
	}
	var refusals []guests.Refusal
	if err := k.CheckVolumes(guest, config); err != nil {
		refusals = append(refusals, guests.Refusal{Cause: "it has disks that are not configured", Remedy: fmt.Sprintf("The %s is kept because %s.", k, err)})
	}
	if config.Get("protection") == "1" {
		refusals = append(refusals, guests.Refusal{Cause: "it is protected", Remedy: "Turn off Protection under Options in Proxmox VE, or set protection = false and apply that first."})
	}
	return refusals
}

// saveUsesChecked records when the plan of a destroy checked that no other guest uses the guest's volumes: see
// [guests.Resource.ForeignUses].
func saveUsesChecked(ctx context.Context, private tfbase.PrivateWriter, diags *diag.Diagnostics) {
	guests.PlannedUsesChecked.Set(ctx, private, time.Now().Unix(), diags)
}
