package guests

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// NewGuest identifies a new guest by its configured name and VMID, because the plan that the CLI repeats during the
// apply gets nothing but the Terraform configuration. AnyName and AnyVMID are set if the name or the VMID is unknown in
// the first plan. Any name or VMID then matches.
type NewGuest struct {
	Kind             guestconfig.Kind
	IsTemplate       bool
	Name             string
	VMID             int
	AnyName, AnyVMID bool
}

// NewGuestOf returns the identity of the guest that a configuration creates.
func (k *Kind) NewGuestOf(config settings.Document) NewGuest {
	return NewGuest{
		Kind: k.Kind, IsTemplate: k.IsTemplate(config), Name: config.Text(k.NameAttribute), VMID: config.VMID(),
		AnyName: settings.IsUnknown(config.Values[k.NameAttribute]), AnyVMID: settings.IsUnknown(config.Values["vmid"]),
	}
}

// newGuestsAfterDestroy has the planned replacement guests whose old guests this apply has already destroyed.
var newGuestsAfterDestroy runfacts.Set[NewGuest]

// replacements has the same guests, by the VMIDs of their old guests.
var replacements runfacts.Map[int, NewGuest]

// RecordPredecessorDestroyed records that the guest which g replaces, and which had vmid, is gone.
func (g NewGuest) RecordPredecessorDestroyed(facts *runfacts.Store, vmid int) {
	newGuestsAfterDestroy.Add(facts, g)
	replacements.Put(facts, vmid, g)
}

// Replaces reports whether g is the replacement of the guest that had vmid until this apply destroyed it.
func (g NewGuest) Replaces(facts *runfacts.Store, vmid int) bool {
	planned, isReplaced := replacements.Get(facts, vmid)
	return isReplaced && slices.Contains(g.asPlanned(), planned)
}

// FollowsDestroy reports whether this apply has destroyed the guest that g replaces.
func (g NewGuest) FollowsDestroy(facts *runfacts.Store) bool {
	return slices.ContainsFunc(g.asPlanned(), func(planned NewGuest) bool { return newGuestsAfterDestroy.Has(facts, planned) })
}

// asPlanned returns the identities that g may have had in the first plan.
func (g NewGuest) asPlanned() []NewGuest {
	anyName, anyVMID := g, g
	anyName.Name, anyName.AnyName = "", true
	anyVMID.VMID, anyVMID.AnyVMID = 0, true
	anyGuest := NewGuest{Kind: g.Kind, IsTemplate: g.IsTemplate, AnyName: true, AnyVMID: true}
	return []NewGuest{g, anyName, anyVMID, anyGuest}
}

// AfterDestroy returns the context for planning or creating a guest whose old guest is already destroyed. With this
// context, API calls to the nodes of the guest and of its source are retried until the deadline: see
// [proxmox.WhileDown].
func (k *Kind) AfterDestroy(ctx context.Context, client *proxmox.Client, d settings.Document) context.Context {
	ctx = proxmox.WhileDown(ctx, d.Node())
	if vmid := d.Integer(k.SourceAttribute); vmid != 0 {
		source, _, _ := client.View.Guest(ctx, vmid) // The read of the source reports the error.
		return proxmox.WhileDown(ctx, source.Node)
	}
	return ctx
}
