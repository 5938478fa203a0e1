package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// vmApply carries the state of one create or update of a VM.
type vmApply struct {
	*guestapply.Apply
	// Each part owns the fields and steps of one subject.
	seed          seedWork
	reinstall     reinstallWork
	customization customization
	drive         cloudInitDrive

	// withoutUpgrade is set once the node has rejected ciupgrade as unknown.
	withoutUpgrade bool
	// postponesPassword is set if the last write has left out the password.
	postponesPassword bool
	// postponesProtection is set if a write has left out protection.
	postponesProtection bool
	// writesDrive is set once a write has set a CD-ROM drive. After a lost response, the repeated write no longer does.
	writesDrive bool
	// createsEFIDisk is set once a write has requested a new EFI disk.
	createsEFIDisk bool
}

func newApply(begun *guestapply.Apply) *vmApply {
	a := &vmApply{Apply: begun}
	a.seed.vmApply, a.reinstall.vmApply, a.customization.vmApply, a.drive.vmApply = a, a, a, a
	return a
}

// Create creates the VM from a backup, from a template or from scratch. It then configures and
// starts the VM, and waits as wait_for specifies. A VM that was created is saved to the state even
// if a later step fails.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	begun := guestapply.BeginCreate(ctx, &r.Resource, req, resp)
	if begun == nil {
		return
	}
	a := newApply(begun)
	a.seed.inheritLeftoverSeedImages()
	r.Data.Run().RecordApplying()
	finished := a.Run(ctx, a.create)
	if a.Guest.VMID != 0 {
		a.save(ctx, finished)
	}
}

func (a *vmApply) create(ctx context.Context) error {
	if err := a.checkAttachedFree(ctx); err != nil {
		return err
	}
	if err := a.createFromSource(ctx); err != nil {
		return err
	}
	return a.finish(ctx)
}

// checkAttachedFree fails if another VM has a proxmox_volume or a LUN that the apply attaches.
func (a *vmApply) checkAttachedFree(ctx context.Context) error {
	if err := a.checkHeldFree(ctx); err != nil {
		return err
	}
	return a.checkLUNsFree(ctx)
}

func (a *vmApply) createFromSource(ctx context.Context) error {
	switch {
	case guests.IsRestored(a.Plan):
		return a.Restore(ctx, a.storageRule().OfClone())
	case vmmodel.IsClone(a.Plan):
		return a.clone(ctx)
	}
	return a.build(ctx)
}

// finish configures and starts a new VM, waits as configured, and then marks the VM as finished in
// its marker.
func (a *vmApply) finish(ctx context.Context) error {
	if err := a.configure(ctx); err != nil {
		return err
	}
	if err := a.drive.regenerate(ctx); err != nil {
		return err
	}
	if err := a.StartConfigured(ctx); err != nil {
		return err
	}
	if err := a.wait(ctx); err != nil {
		return err
	}
	if err := a.Turn.AwaitReady(ctx); err != nil {
		return err
	}
	return a.Complete(ctx)
}
