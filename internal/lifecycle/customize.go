package lifecycle

import (
	"context"
	"errors"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// CustomizationOf reads from a VM's ownership marker how far its customization has got, which is the one boot that the
// VM has before it becomes a template. It also reports whether the marker records a customization.
func CustomizationOf(config *guestconfig.Config) (records.Customization, bool) {
	marker, _ := config.Marker()
	return records.ParseCustomization(marker.Progress)
}

// WithCustomization returns a VM's description with an ownership marker that records r, the progress of the VM's
// customization before it becomes a template.
func WithCustomization(config *guestconfig.Config, guest proxmox.Guest, r records.Customization) (string, error) {
	marker := records.Marker{UID: guest.UID, VMID: guest.VMID, Creating: true, Progress: r.Encode()}
	return records.JoinDescription(records.SplitDescription(config.Description()), marker)
}

// isOtherBuild reports whether an unfinished VM with the new VM's name was being customized to become a different
// template, and so must not block the creation. That is the case if the Build value in its ownership marker differs,
// and the VM is either on another node or tainted in a Terraform state, as it is after every failed customization.
func (o createRequest) isOtherBuild(config *guestconfig.Config) bool {
	found, ok := CustomizationOf(config)
	own, _ := records.ParseCustomization(o.source)
	if !ok || found.Build == own.Build {
		return false
	}
	isTainted := found.InState || found.Stage == records.CustomizeFailed
	return isTainted || config.Node != o.node
}

// SameBuild checks whether an error of [CreateVM] was caused by an unfinished VM from an earlier attempt to build
// exactly the template that the argument own describes. If so, it returns that VM, the progress of its customization,
// and true.
func SameBuild(err error, own records.Customization) (proxmox.Guest, records.Customization, bool) {
	left, isLeft := errors.AsType[*UnfinishedError](err)
	if !isLeft {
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
			record.InState = false // No Terraform state has the new UID.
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
