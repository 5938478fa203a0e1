package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// vmApply is one create or update of a VM. It adds the parts that only a VM has, and its methods put the steps of all
// parts in order. Package guestapply has the rules for a part.
type vmApply struct {
	*guestapply.Apply
	bootOrder     *bootOrder
	followUps     *followUps
	seed          *seedWork
	drive         *cloudInitDrive
	customization *customization
	reinstall     *reinstallWork
	restore       *restoreWork
}

// newApply gives each part the parts that it uses, all of which are created before it.
func newApply(begun *guestapply.Apply) *vmApply {
	a := &vmApply{Apply: begun}
	a.bootOrder = &bootOrder{Shared: a.Shared, Config: a.Config}
	a.followUps = &followUps{Shared: a.Shared, Config: a.Config}
	a.seed = &seedWork{Shared: a.Shared, Permission: a.Permission, NextBoot: a.NextBoot, Notes: a.Notes, Config: a.Config, Volumes: a.Volumes, bootOrder: a.bootOrder}
	a.drive = &cloudInitDrive{Shared: a.Shared, Power: a.Power, NextBoot: a.NextBoot, Config: a.Config, seed: a.seed}
	a.customization = &customization{Shared: a.Shared, Permission: a.Permission, Power: a.Power, Config: a.Config, Creation: a.Creation}
	a.reinstall = &reinstallWork{Shared: a.Shared, Deadline: a.Deadline, Permission: a.Permission, Power: a.Power, Config: a.Config, Volumes: a.Volumes, DiskSwap: a.DiskSwap}
	a.restore = &restoreWork{Shared: a.Shared, Deadline: a.Deadline, Permission: a.Permission, DiskSwap: a.DiskSwap, reinstall: a.reinstall}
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
		return a.Creation.Restore(ctx, storageRule(a.Job).OfClone(), proxmox.RootCredentials{})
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
