package guestplan

import (
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// WarnOfNamesake warns that a new guest gets the name of another managed guest. The text is the same whether or not the
// run destroys the other guest, because the CLI may plan that destroy only later.
func WarnOfNamesake(k *guests.Kind, other proxmox.Guest, name string, diags *diag.Diagnostics) {
	diags.AddAttributeWarning(settings.At(k.NameAttribute), fmt.Sprintf("Another %s has the same name", k),
		fmt.Sprintf("This provider has already created %s, whose data the new %s of that name does not get. If this plan destroys it at another address, "+
			"create_before_destroy does not keep it until the new one works.\n\n"+
			"To go on using it, add a moved block, or, if its state was lost, import it with the id %d.",
			proxmox.NameGuest(k.Kind, other.VMID, name, other.Node), k, other.VMID))
}

// warnOfNewKey warns that a new guest takes the name of a guest that is removed from the Terraform configuration, as
// after a change of a for_each key. It runs in the removed guest's plan, if the new guest was planned first and did not
// warn, because it mistook the removed guest for a tainted guest that it replaces. It does not warn if another guest of
// that name is tainted, because the removed guest is then a deposed object.
func warnOfNewKey(r *guests.Resource, guest run.ManagedGuest, diags *diag.Diagnostics) {
	isNamesake := func(other run.ManagedGuest) bool { return other.Name == guest.Name }
	if r.Data.Run().Guest(guest.VMID).IsTreatedAsTainted && !slices.ContainsFunc(r.Data.Run().MayBeTainted(r.Data.ForTemplates), isNamesake) {
		WarnOfNamesake(r.Kind, guest.Guest, guest.Name, diags)
	}
}
