package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guests"
)

// vmApply is the apply of a VM.
type vmApply struct {
	*guests.Apply
	seed       seedWork
	reinstalls reinstalls
	// keepsPassword is set where the configured password is taken for that of an imported VM.
	keepsPassword bool
	// withoutUpgrade is set once the node turned out not to know ciupgrade.
	withoutUpgrade bool
	// writesDrive is whether the last write sets a CD-ROM drive.
	writesDrive bool
	// movedDrive is where the cloud-init drive was, if the apply has removed it.
	movedDrive drivePlace
	// outdatesImage is set once something of what is in the cloud-init drive's
	// image was written.
	outdatesImage bool
}

// Create makes the VM, from a backup, as a clone of its template or without one, configures and starts
// it, and waits for what wait_for names. What was made is in the state even where that
// fails.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	begun := r.BeginCreate(ctx, req, resp)
	if begun == nil {
		return
	}
	a := &vmApply{Apply: begun}
	finished := a.Run(ctx, func(ctx context.Context) error {
		if err := a.make(ctx); err != nil {
			return err
		}
		return a.finish(ctx)
	})
	if a.Guest.VMID != 0 {
		a.save(ctx, finished)
	}
}

func (a *vmApply) make(ctx context.Context) error {
	if err := a.checkHeldFree(ctx); err != nil {
		return err
	}
	switch {
	case guests.IsRestored(a.Plan):
		return a.Restore(ctx, a.storageOfClone())
	case isClone(a.Plan):
		return a.clone(ctx)
	}
	return a.build(ctx)
}

// finish configures and starts a new VM, waits as configured, and then says in its
// marker that it is finished.
func (a *vmApply) finish(ctx context.Context) error {
	if err := a.configure(ctx); err != nil {
		return err
	}
	if err := a.regenerateImage(ctx); err != nil {
		return err
	}
	if err := a.Start(ctx); err != nil {
		return err
	}
	if err := a.wait(ctx); err != nil {
		return err
	}
	return a.Complete(ctx)
}
