package vm

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// customizeSeeds lists the seeds of a template's customization that no VM has in a drive.
func customizeSeeds(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, storage string) ([]string, error) {
	images, err := client.Storage.Content(ctx, guest.Node, storage, "iso")
	if err != nil && !apierrors.IsNoStorage(err) {
		return nil, err
	}
	var unused []string
	for _, image := range images {
		if name, ok := records.ParseSeed(image.VolID); !ok || name.UID != records.SeedOwner(guest.UID) {
			continue
		}
		users, err := otherUsers(ctx, client, vmmodel.SeedImage{Node: guest.Node, VolID: image.VolID})
		if err != nil {
			return nil, err
		}
		if len(users) == 0 {
			unused = append(unused, image.VolID)
		}
	}
	return unused, nil
}

func deleteCustomizeSeeds(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, storage string) error {
	seeds, err := customizeSeeds(ctx, client, guest, storage)
	if err != nil {
		return fmt.Errorf("cannot look for the seed on %s: %w", storage, err)
	}
	for _, volid := range seeds {
		if err := client.Storage.Delete(ctx, guest.Node, volid); err != nil {
			return fmt.Errorf("cannot delete the seed %s: %w", volid, err)
		}
	}
	return nil
}

// destroyFailedBuild destroys the VM of a failed customization. Its seed goes first, because nothing
// would lead to it afterwards.
func destroyFailedBuild(ctx context.Context, client *proxmox.Client, failed lifecycle.Created, record records.Customization, progress func(string)) error {
	err := deleteCustomizeSeeds(ctx, client, failed.Guest, record.Storage)
	if err == nil {
		_, err = lifecycle.Destroy(ctx, client, failed.Guest, lifecycle.DestroyOptions{Progress: progress})
	}
	if err != nil {
		return fmt.Errorf("remove the failed build of an earlier run, %s: %w", failed.Guest, err)
	}
	client.IDs.Retire(failed.Guest.VMID)
	return nil
}

// unfinishedSeed returns where an unfinished template may have a seed. The storage is "" if nowhere.
// The marker knows it for an imported template, and the state for one that is gone.
func unfinishedSeed(ctx context.Context, client *proxmox.Client, state settings.Document) (guest proxmox.Guest, storage string) {
	guest = proxmox.Guest{VMID: state.VMID(), Node: state.Node(), UID: state.UID()}
	if state.Provisioned() || guest.UID == "" {
		return guest, ""
	}
	if config, err := client.View.GuestConfig(ctx, vmmodel.TemplateKind.Kind, guest.Node, guest.VMID); err == nil && proxmox.OwnershipOf(guest, config).Owned() {
		record, _ := lifecycle.CustomizationOf(config)
		return guest, record.Storage
	}
	return guest, settings.TextOf(settings.Fields(state.Values[vmmodel.CustomizeName])["storage"])
}

// leavesCustomizeSeed reports whether an unfinished template that no longer exists has left its seed.
func leavesCustomizeSeed(ctx context.Context, client *proxmox.Client, state settings.Document, diags *diag.Diagnostics) bool {
	guest, storage := unfinishedSeed(ctx, client, state)
	if storage == "" {
		return false
	}
	seeds, err := customizeSeeds(ctx, client, guest, storage)
	action := "look for the seed of " + vmmodel.TemplateKind.Describe(state)
	if apierrors.IsStorageInactive(err) {
		explain.AddWarningAs(diags, "Cannot look for the seed of a deleted template", action, err)
	} else {
		explain.AddError(diags, action, err)
	}
	return err != nil || len(seeds) > 0
}
