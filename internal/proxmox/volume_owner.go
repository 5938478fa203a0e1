package proxmox

import (
	"context"
	"strconv"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Owner is the guest with which PVE deletes a volume.
type Owner struct {
	// VMID is 0 if the volume has no owner, like an ISO image or a LUN, or if that is unknown.
	VMID int
	// Unknown is set if neither the volume's name nor its storage tells.
	Unknown bool
}

// MayBe reports whether a guest is the owner, or could be.
func (o Owner) MayBe(vmid int) bool { return o.Unknown || o.VMID == vmid }

// MayBeOtherThan reports whether another guest is the owner, or could be.
func (o Owner) MayBeOtherThan(vmid int) bool {
	isOtherGuest := o.VMID != 0 && o.VMID != vmid
	return o.Unknown || isOtherGuest
}

func (o Owner) String() string {
	if o.Unknown {
		return "an unknown guest (its storage does not list it, or the token lacks Datastore.Audit there)"
	}
	return "VMID " + strconv.Itoa(o.VMID)
}

// findOwner finds the owner of a volume on a node. It calls lookUp only if the volume's name does not tell.
func findOwner(ctx context.Context, node, volid string, lookUp func(ctx context.Context, node, volid string) (Volume, bool, error)) (Owner, error) {
	if !codec.HidesOwner(volid) {
		return Owner{VMID: codec.VolumeOwner(volid)}, nil
	}
	volume, listed, err := lookUp(ctx, node, volid)
	return Owner{VMID: int(volume.VMID), Unknown: !listed}, err
}

// VolumeOwner finds the owner of a volume on a node, by its name or else in its storage's cached list.
func (v *View) VolumeOwner(ctx context.Context, node, volid string) Owner {
	owner, _ := findOwner(ctx, node, volid, v.File) // After an error the owner is unknown.
	return owner
}
