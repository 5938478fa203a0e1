package vm

import (
	"cmp"
	"context"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// clone clones the VM from its template.
func (a *vmApply) clone(ctx context.Context) error {
	template, err := vmmodel.ReadTemplate(ctx, a.Client, a.Plan.Integer("template"))
	if err != nil {
		return err
	}
	way, err := vmmodel.FindCloneRoute(ctx, a.Client, template, a.Plan.Node(), storageRule(a.Job).OfClone())
	if err != nil {
		return err
	}
	if !vmmodel.IsLinked(a.Plan) {
		way.Format = cmp.Or(way.Format, vmmodel.FormatOfClone(a.Managed, a.Kind.AsCopied(a.Managed, template), way.Storage, a.Decided.FileStorages))
		if err := a.Creation.AwaitRoom(ctx, template, way.Storage); err != nil {
			return err
		}
	}
	a.Creation.CopyFrom(template)
	return a.Creation.Record(lifecycle.CreateClone(ctx, a.Client, a.cloneSpec(ctx, template, way)))
}

// migrationStorage returns the target storage for volumes that a migration copies, or "" for the storage of
// the same name. This is how a VM that was cloned on its template's node reaches its configured
// storage.
func (a *vmApply) migrationStorage() string {
	if !a.Unprovisioned {
		return ""
	}
	return storageRule(a.Job).OfClone()
}

// cloneSpec describes the clone.
func (a *vmApply) cloneSpec(ctx context.Context, template *guestconfig.Config, way vmmodel.CloneRoute) lifecycle.CloneSpec {
	return lifecycle.CloneSpec{
		TemplateNode: template.Node, Template: template.VMID,
		Node: way.Node, Storage: way.Storage, Format: way.Format, Pool: a.Pool(), Linked: vmmodel.IsLinked(a.Plan),
		Name: a.Plan.Name(), Description: a.DescriptionFrom(template),
		UID: records.NewUID(), VMID: a.Plan.VMID(),
		LimitKiB: a.Plan.Integer(guestschema.CopyLimit.Name), Progress: a.Progress(ctx),
	}
}
