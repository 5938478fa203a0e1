package lifecycle

import (
	"context"
	"errors"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// CustomizationOf returns the record in a VM's marker, if it has one.
func CustomizationOf(config *guestconfig.Config) (records.Customization, bool) {
	marker, _ := config.Marker()
	return records.ParseCustomization(marker.Progress)
}

// WithCustomization returns a VM's description with a record in its marker.
func WithCustomization(config *guestconfig.Config, guest proxmox.Guest, r records.Customization) (string, error) {
	marker := records.Marker{UID: guest.UID, VMID: guest.VMID, Creating: true, Progress: r.Encode()}
	return records.JoinDescription(records.SplitDescription(config.Description()), marker)
}

// isOtherBuild reports whether an unfinished VM with the name of a new one is the customization of
// another template: one that is tainted in a state, as every failed one is, or one on another node.
func (o createRequest) isOtherBuild(config *guestconfig.Config) bool {
	found, ok := CustomizationOf(config)
	own, _ := records.ParseCustomization(o.source)
	if !ok || found.Build == own.Build {
		return false
	}
	isTainted := found.InState || found.Stage == records.CustomizeFailed
	return isTainted || config.Node != o.node
}

// SameBuild returns the VM that kept [CreateVM] from creating a template, and its record, if it is
// an earlier attempt at exactly that template.
func SameBuild(err error, own records.Customization) (proxmox.Guest, records.Customization, bool) {
	var left *UnfinishedError
	if !errors.As(err, &left) {
		return proxmox.Guest{}, records.Customization{}, false
	}
	found, ok := records.ParseCustomization(left.source)
	return proxmox.Guest{Kind: left.Kind, VMID: left.VMID, Node: left.Node, UID: left.UID}, found, ok && found.Build == own.Build
}

// TakeOver continues with the VM of a killed run. It gives the VM a new UID, because a state may
// have it after all, as a tainted or deposed object, whose destroy must not reach the finished
// template. Created.Guest is empty if the VM has gone, or someone else was first.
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
				return proxmox.ConfigUpdate{}, nil // A run that is still alive has finished it.
			}
			record.InState = false // No state has the new UID.
			description, err := WithCustomization(config, guest, record)
			return proxmox.ConfigUpdate{Set: map[string]string{"description": description}}, err
		})
	}
	// After a lost response, the retry finds the new UID.
	if err != nil && !isLost(err) {
		return Created{}, err
	}
	created, err := ResumeClone(ctx, c, guest, codec.UPID{})
	if isLost(err) {
		return Created{}, nil
	}
	return created, err
}

func isLost(err error) bool {
	return proxmox.HasOwnership(err, proxmox.Unmanaged) || proxmox.HasOwnership(err, proxmox.Gone)
}
