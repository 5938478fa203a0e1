package successor

import (
	"context"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// oldGuest is a guest that is to be destroyed, and that a new guest may replace.
type oldGuest struct {
	kind   *guests.Kind
	client *proxmox.Client
	groups *rolling.Run
	state  settings.Document
	// policy has the old guest's name and rolling update group, and its readiness checks, which can also run on another
	// member.
	policy rolling.Policy
	// isDeposed is set if create_before_destroy has replaced the guest. It is false for a guest that is removed from
	// the Terraform configuration.
	isDeposed bool
	// recorded has the replacement guests that earlier runs have recorded in the old guest's private state.
	recorded []Guest
	// toCreate has the names of those recorded replacement guests that this run creates.
	toCreate []string
}

// Check rejects the destroy of a guest if the new guest that replaces it is not ready.
func Check(ctx context.Context, r *guests.Resource, client *proxmox.Client, state settings.Document, private guests.PrivateState, diags *diag.Diagnostics) {
	vmid, who := strconv.Itoa(state.VMID()), r.Kind.Describe(state)
	isDeposed := r.Data.Run().Guest(state.VMID()).IsDestroyed
	// `terraform destroy` destroys the replacement guest too.
	isInDestroy := r.Data.Command.Destroys || guests.PrivateInDestroy.Get(ctx, private, diags)
	toCreate, isRemoved := guests.PlannedRemoval.Lookup(ctx, private, diags)
	mayHaveSuccessorElsewhere := isRemoved && !isInDestroy && state.Provisioned()
	if !isDeposed && !mayHaveSuccessorElsewhere {
		return
	}
	o := &oldGuest{kind: r.Kind, client: client, groups: runfacts.Of[rolling.Run](r.Data.Facts), state: state, policy: guests.PolicyOf(state), isDeposed: isDeposed, toCreate: toCreate}
	o.policy.Name = state.Text(r.Kind.NameAttribute)
	o.policy.Checks.Wait = func(ctx context.Context, config *guestconfig.Config) (string, error) {
		return r.Kind.Awaited(ctx, client, config, settings.Document{}, o.policy.Checks.WaitFor)
	}
	if !isInDestroy {
		o.recorded = privateSuccessors.Get(ctx, private, diags)
	}
	remedy := removedRemedy
	if isDeposed {
		// A recorded replacement guest without a VMID was never created: it was planned under a new for_each key, and
		// the user has since gone back to the old key.
		o.recorded, remedy = slices.DeleteFunc(o.recorded, func(guest Guest) bool { return guest.VMID == 0 }), DeposedRemedy(vmid)
		o.groups.Depose(o.policy.Group, state.VMID())
	}

	created, hasClaimed := o.pair(runfacts.Of[createdGuests](r.Data.Facts).candidatesFor(o), o.policy.Group)
	unready, toRecord := o.unready(ctx, created, len(created))
	stillUnready, stillRecorded := o.unready(ctx, o.recordedBesides(created), 1)
	unready = append(unready, stillUnready...)
	privateSuccessors.SetOrDrop(ctx, private, append(toRecord, stillRecorded...), diags)

	var doubt string
	switch isByName := len(created) > 0 && created[0].Name == o.policy.Name; {
	case isByName, len(created) == 0 && len(unready) > 0:
	case len(unready) > 0:
		doubt = "\n\nNo new guest has the old one's name, so the provider cannot tell which one replaces it."
		if isDeposed {
			doubt += " If it is none of these, apply this resource alone, with -target."
		}
	case isDeposed && !isInDestroy:
		// The replacement guest may come from an earlier run, and be a member of a rolling update group.
		var err error
		unready, err = o.unreadyMembers(ctx, created, hasClaimed)
		explain.AddError(diags, "check the successor of "+who, err)
		doubt = "\n\nTerraform does not tell which member of the group replaces this guest. If these members are to be destroyed too, apply again, with a -parallelism above their number. " +
			"If none of them is the successor, repair them, or destroy the old guest in Proxmox VE."
	}
	if len(unready) == 0 {
		return
	}
	detail := "The guest was not stopped or destroyed, because the guest that replaces it is not ready:\n\n" + rolling.Lines(unready)
	guests.Refusal{Cause: "its successor is not ready", Remedy: detail + doubt}.Report(who, "\n\n"+remedy, diags)
}

// DeposedRemedy returns advice on how to proceed while a deposed guest is kept because its replacement is not ready.
func DeposedRemedy(oldVMID string) string {
	return "To go on, repair or destroy the new guest, or correct its source or its checks, and apply again. The old guest is destroyed once a new one is ready.\n\n" +
		KeepRemedy(oldVMID)
}

// KeepRemedy returns advice on how to keep a deposed guest permanently, in place of its replacement.
func KeepRemedy(oldVMID string) string {
	return "To keep the old guest and its data instead, revert the configuration, run `terraform state rm <address>` and " +
		"`terraform import <address> " + oldVMID + "`, and destroy the new guest in Proxmox VE. A revert alone would replace both guests."
}

const removedRemedy = "To go on, repair the new guest, or correct its source or its checks, and apply again. " +
	"The old guest is destroyed once a new one is ready, which takes one more apply if Terraform reaches the old guest first. " +
	"To keep the old guest instead, revert the configuration. To destroy it regardless, run `terraform destroy -target=<its address>`."
