package vmmodel

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// ErrNoGuest is the error for a template's VMID that no guest has.
var ErrNoGuest = errors.New("there is no guest")

var errTemplateNotFound = errors.New("template is 0, which stands for a template that was not found, and can neither create nor reinstall a VM: " +
	"create the template that the data source proxmox_template looks for, start its node, or choose another one")

// ReadTemplate finds and reads a template by its VMID. For a VM that is no template, it returns both the
// configuration and an error.
func ReadTemplate(ctx context.Context, client *proxmox.Client, vmid int) (*guestconfig.Config, error) {
	if vmid == 0 {
		return nil, errTemplateNotFound
	}
	guest, listed, err := client.View.Guest(ctx, vmid)
	switch {
	case err != nil:
		return nil, err
	case listed && guest.Type != string(guestconfig.KindVM):
		return nil, fmt.Errorf("guest %d is a container, not a VM template", vmid)
	case listed:
		config, err := client.View.VMConfig(ctx, guest.Node, vmid)
		if err != nil || config.Template() {
			return config, err
		}
		if guests.IsUnfinishedTemplate(config) {
			return config, fmt.Errorf("VM %d is not a template, and its creation is not finished: if it is a proxmox_template, refer to its vmid attribute, and apply again", vmid)
		}
		return config, fmt.Errorf("VM %d %q is not a template: convert it in Proxmox VE, or choose another template", vmid, config.Get("name"))
	}
	free, err := client.Cluster.VMIDFree(ctx, vmid)
	if err != nil {
		return nil, err
	}
	if free {
		return nil, fmt.Errorf("%w %d in the cluster: set template to the VMID of an existing template (`qm list` on a node, or the data source "+
			"proxmox_template), or create it with the resource proxmox_template", ErrNoGuest, vmid)
	}
	return nil, fmt.Errorf("guest %d exists, but the token cannot see it: the privilege VM.Audit on /vms/%d is missing, and VM.Clone is needed too", vmid, vmid)
}

// IsLinked reports whether a VM is, or will be, a linked clone.
func IsLinked(d settings.Document) bool { return settings.IsTrue(d.Values["linked_clone"]) }

// ControllerKey is the configuration key of scsi_controller.
const ControllerKey = "scsihw"

// FirmwareKey is the configuration key of bios.
const FirmwareKey = "bios"

// IsClone reports whether a VM is, or will be, cloned from a template.
func IsClone(d settings.Document) bool { return !settings.IsNull(d.Values["template"]) }

// KnowsTemplate reports whether a change of an existing VM's template counts. It does not after an import, while a backup
// takes precedence, or if a backup is the only source that the VM has ever had.
func KnowsTemplate(config, state settings.Document) bool {
	hasOnlyBackup := guests.IsRestored(state) && !IsClone(state) && len(imagesExcept(state, nil)) == 0
	return !hasOnlyBackup && !guests.HasBackupAsSource(config, state) && !HasUnknownSource(state)
}

// HasUnknownSource reports whether template is 0: the VM was imported, or its template was not found.
func HasUnknownSource(d settings.Document) bool {
	return settings.IsKnown(d.Values["template"]) && d.Integer("template") == 0
}
