package lifecycle

import (
	"context"
	"errors"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// CustomizationOf returns the record of a template's customization from a VM's ownership marker, and whether the
// marker has such a record.
func CustomizationOf(config *guestconfig.Config) (records.Customization, bool) {
	marker, _ := config.Marker()
	return records.ParseCustomization(marker.Progress)
}

// WithCustomization returns a VM's description with the customization record r in its ownership marker.
func WithCustomization(config *guestconfig.Config, guest proxmox.Guest, r records.Customization) (string, error) {
	marker := records.Marker{UID: guest.UID, VMID: guest.VMID, Creating: true, Progress: r.Encode()}
	return records.JoinDescription(records.SplitDescription(config.Description()), marker)
}

// isOtherBuild reports whether an unfinished VM that has the new VM's name belongs to the customization of a
// different template, and so must not block the creation. That is the case if its build differs, and it is either
// tainted in a Terraform state, as every failed customization is, or on another node.
func (o createRequest) isOtherBuild(config *guestconfig.Config) bool {
	found, ok := CustomizationOf(config)
	own, _ := records.ParseCustomization(o.source)
	if !ok || found.Build == own.Build {
		return false
	}
	isTainted := found.InState || found.Stage == records.CustomizeFailed
	return isTainted || config.Node != o.node
}

// SameBuild inspects an error of [CreateVM]. If an unfinished VM has blocked the creation, and that VM is an earlier
// attempt at exactly the template that own describes, it returns the VM, its customization record and true.
func SameBuild(err error, own records.Customization) (proxmox.Guest, records.Customization, bool) {
	var left *UnfinishedError
	if !errors.As(err, &left) {
		return proxmox.Guest{}, records.Customization{}, false
	}
	found, ok := records.ParseCustomization(left.source)
	return proxmox.Guest{Kind: left.Kind, VMID: left.VMID, Node: left.Node, UID: left.UID}, found, ok && found.Build == own.Build
}

// TakeOver adopts the unfinished VM that a killed run has left. It gives the VM a new UID, because a Terraform state
// may have the old UID after all, as a tainted or deposed object, and the destroy of that object must not reach the
// finished template. Created.Guest is empty if the VM is gone, or another run has adopted it first.
func TakeOver(ctx context.Context, c *proxmox.Client, left proxmox.Guest) (Created, error) {
	if !c.IDs.Adopt(left.VMID) {
		return Created{}, nil
	}
	guest := left
	guest.UID = records.SuccessorUID(left.UID)
	settled, err := ResumeClone(ctx, c, left, codec.UPID{})
	if err == nil {
		_, err = Configure(ctx, c, left, settled.Own, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
			record, unfinished := CustomizationOf(config)
			if !unfinished {
				return proxmox.ConfigUpdate{}, nil // A run that is still alive has finished the VM.
			}
			record.InState = false // No state has the new UID.
			description, err := WithCustomization(config, guest, record)
			return proxmox.ConfigUpdate{Set: map[string]string{"description": description}}, err
		})
	}
	// If the response to the write was lost, the retry finds the new UID and reports the VM as unmanaged. That is no
	// failure.
	if err != nil && !isGoneOrUnmanaged(err) {
		return Created{}, err
	}
	created, err := ResumeClone(ctx, c, guest, codec.UPID{})
	if isGoneOrUnmanaged(err) {
		return Created{}, nil
	}
	return created, err
}

func isGoneOrUnmanaged(err error) bool {
	return proxmox.HasOwnership(err, proxmox.Unmanaged) || proxmox.HasOwnership(err, proxmox.Gone)
}
