package container

import (
	"cmp"
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// clone clones the container on its source's node. If it is planned for another node, it is
// migrated before its first start.
func (a *containerApply) clone(ctx context.Context) error {
	source, err := ctmodel.ReadSource(ctx, a.Client, a.Plan.Integer("clone_from"))
	if err != nil {
		return err
	}
	if a.Plan.Values["node"].IsUnknown() { // The source was created in this run.
		a.Plan.SetNode(guests.NodeOfClone(a.Managed, source.Node))
	}
	if !ctmodel.IsLinked(a.Plan) {
		if err := a.Creation.AwaitRoom(ctx, source, ctmodel.StorageOfClone(a.Managed, a.Defaults)); err != nil {
			return err
		}
	}
	a.Creation.CopyFrom(source)
	return a.Creation.Record(lifecycle.CreateClone(ctx, a.Client, lifecycle.CloneSpec{
		Kind: guestconfig.KindContainer, TemplateNode: source.Node, Template: source.VMID, Linked: ctmodel.IsLinked(a.Plan),
		Storage: ctmodel.StorageOfClone(a.Managed, a.Defaults), Pool: a.Pool(), LimitKiB: a.Plan.Integer(guestschema.CopyLimit.Name),
		Name: cmp.Or(a.Plan.Text("hostname"), source.Name()), Description: a.DescriptionFrom(source), UID: records.NewUID(), VMID: a.Plan.VMID(), Progress: a.Progress(ctx),
		Source: ctmodel.NewProgress(a.Plan, false),
	}))
}

// storageOfNew returns the storage that a volume is created on, or "" if it has none.
func storageOfNew(volume map[string]attr.Value, defaults tfbase.Defaults) string {
	return cmp.Or(settings.TextOf(volume["storage"]), defaults.Storage)
}
