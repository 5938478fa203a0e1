package container

import (
	"cmp"
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
)

// isClone reports whether a container is or will be a clone.
func isClone(d settings.Document) bool { return !settings.IsNull(d.Values["clone_from"]) }

// inherits reports whether a container takes settings from a source: the container it is cloned
// from, or its backup.
func inherits(d settings.Document) bool { return isClone(d) || guests.IsRestored(d) }

// clone clones the container on its source's node. If it is planned for another node, it is
// migrated before its first start.
func (a *containerApply) clone(ctx context.Context) error {
	source, err := readSource(ctx, a.Client, a.Plan.Integer("clone_from"))
	if err != nil {
		return err
	}
	if a.Plan.Values["node"].IsUnknown() { // The source was created in this run.
		a.Plan.SetNode(guests.NodeOfClone(a.Managed, source.Node))
	}
	a.ExpectVolumesOf(source)
	return a.RecordCreated(lifecycle.CreateClone(ctx, a.Client, lifecycle.CloneSpec{
		Kind: guestconfig.KindContainer, TemplateNode: source.Node, Template: source.VMID, Linked: isLinked(a.Plan),
		Storage: storageOfClone(a.Managed, a.Defaults), Pool: a.Pool(), LimitKiB: a.Plan.Integer(guestschema.CopyLimit.Name),
		Name: cmp.Or(a.Plan.Text("hostname"), source.Name()), Description: a.DescriptionFrom(source), UID: records.NewUID(), VMID: a.Plan.VMID(), Progress: a.Progress(ctx),
	}))
}

// storageOfClone returns the storage that a clone's volumes are copied to, or "" for the source's
// storages.
func storageOfClone(config settings.Document, defaults tfbase.Defaults) string {
	return defaults.StorageOfClone(settings.TextOf(settings.Fields(config.Values["root_volume"])["storage"]), isLinked(config))
}

// storageOfNew returns the storage that a volume is created on, or "" if it has none. The plan and the
// apply both ask it.
func storageOfNew(volume map[string]attr.Value, defaults tfbase.Defaults) string {
	return cmp.Or(settings.TextOf(volume["storage"]), defaults.Storage)
}

// readSource finds and reads a clone source. It rejects a running container, which PVE cannot
// clone.
func readSource(ctx context.Context, client *proxmox.Client, vmid int) (*guestconfig.Config, error) {
	guest, listed, err := client.View.Guest(ctx, vmid)
	switch {
	case err != nil:
		return nil, err
	case !listed:
		return nil, fmt.Errorf("there is no guest %d in the cluster, or the token cannot see it, which requires VM.Audit on /vms/%d: "+
			"set clone_from to the VMID of an existing container (`pct list` on a node), or grant the privilege", vmid, vmid)
	case guest.Type != string(guestconfig.KindContainer):
		return nil, fmt.Errorf("guest %d is a VM, not a container", vmid)
	}
	config, err := client.View.GuestConfig(ctx, guestconfig.KindContainer, guest.Node, vmid)
	if err != nil || config.Template() {
		return config, err
	}
	live, err := client.View.LiveGuests(ctx, guest.Node, guestconfig.KindContainer)
	if err == nil && live[vmid].Status == guests.PowerRunning {
		err = fmt.Errorf("container %d %q is running, and Proxmox VE cannot clone a running container: stop it, or convert it to a template", vmid, config.Name())
	}
	return config, err
}
