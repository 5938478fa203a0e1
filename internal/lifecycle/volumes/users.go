package volumes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// VolumeUser is a guest that refers to a volume which a holder VM owns. It is never the holder VM itself.
type VolumeUser struct {
	// Guest has a UID only if the provider manages the guest.
	Guest proxmox.Guest
	Name  string
	// Slot is where the guest has the volume attached. It is "" if only the guest's Snapshots reference the volume.
	Slot      string
	Snapshots []string
}

func (u VolumeUser) String() string {
	where := u.Slot
	if where == "" {
		where = "snapshot " + strings.Join(u.Snapshots, ", ")
	}
	return fmt.Sprintf("%s (%s)", proxmox.NameGuest(u.Guest.GuestKind(), u.Guest.VMID, u.Name, u.Guest.Node), where)
}

// VolumeInUseError reports that a volume cannot be attached or deleted because guests reference it.
type VolumeInUseError struct {
	Volume string
	Users  []VolumeUser
}

func (e *VolumeInUseError) Error() string {
	names := make([]string, len(e.Users))
	for i, user := range e.Users {
		names[i] = user.String()
	}
	return fmt.Sprintf("%s is in use by %s", e.Volume, strings.Join(names, ", "))
}

// attachedGuests lists the guests, other than the one whose VMID is in the argument except, that have a volume in a
// current or pending slot. The argument node is a node on which the volume exists. If a node does not respond, it
// returns the guests found so far and a [*proxmox.UncheckedVMsError].
func attachedGuests(ctx context.Context, c *proxmox.Client, node, volid string, except int) ([]VolumeUser, error) {
	return searchUsers(ctx, c, proxmox.VolumeSearch{VolID: volid, Node: node, Except: except})
}

// VolumeUsers is like [attachedGuests], and also lists the guests that have a volume in a snapshot, after the others.
func VolumeUsers(ctx context.Context, c *proxmox.Client, v HeldVolume) ([]VolumeUser, error) {
	return searchUsers(ctx, c, proxmox.VolumeSearch{VolID: v.ID(), Node: v.Holder.Node, Except: v.Holder.VMID, InSnapshots: true})
}

// searchUsers completes a search, and carries it out among VMs and containers.
func searchUsers(ctx context.Context, c *proxmox.Client, search proxmox.VolumeSearch) (_ []VolumeUser, err error) {
	search.InContainers = true
	if search.IsShared, err = c.View.SharesStorage(ctx, search.Node, codec.Disk{Volume: search.VolID}.Storage()); err != nil {
		return nil, err
	}
	found, err := c.Storage.VolumeUsers(ctx, search)
	var attached, inSnapshots []VolumeUser
	for _, each := range found {
		user := userOf(c, proxmox.Guest{Kind: each.Kind, VMID: each.VMID, Node: each.Node, UID: each.UID}, each.Name, each.Slot)
		if user.Snapshots = each.Snapshots; user.Slot != "" {
			attached = append(attached, user)
		} else {
			inSnapshots = append(inSnapshots, user)
		}
	}
	return append(attached, inSnapshots...), err
}

// userOf describes a guest that refers to a volume. A guest outside the provider's VMID range counts as unmanaged, even
// if it has an ownership marker.
func userOf(c *proxmox.Client, guest proxmox.Guest, name, slot string) VolumeUser {
	if !c.VMIDRange().Contains(guest.VMID) {
		guest.UID = ""
	}
	return VolumeUser{Guest: guest, Name: name, Slot: slot}
}

// CheckVolumeFree returns an error unless a VM may attach the volume: a [*VolumeInUseError] if
// another guest has it, or has a snapshot whose rollback would erase it. vmid is 0 for a VM that
// does not exist yet.
func CheckVolumeFree(ctx context.Context, c *proxmox.Client, v HeldVolume, vmid int) error {
	if err := CheckVolumeExists(ctx, c, v); err != nil {
		return err
	}
	return checkUsers(ctx, c, v, vmid, true)
}

// checkUsers returns a [*VolumeInUseError] if a guest other than vmid has the volume. Among the guests of a node that
// does not respond, only the VM that attached the volume last counts. Otherwise any node that is down would block
// every attachment.
func checkUsers(ctx context.Context, c *proxmox.Client, v HeldVolume, vmid int, withSnapshots bool) (err error) {
	var users []VolumeUser
	if withSnapshots {
		users, err = VolumeUsers(ctx, c, v)
	} else {
		users, err = attachedGuests(ctx, c, v.Holder.Node, v.ID(), v.Holder.VMID)
	}
	if proxmox.IsUncheckedVMs(err) {
		err = checkNotedUser(ctx, c, v, vmid)
	}
	if err != nil {
		return err
	}
	holder, err := c.VMs.Status(ctx, v.Holder.Node, v.Holder.VMID)
	if err != nil {
		return err
	}
	if holder.Running() && holder.Lock == "" { // A backup starts a stopped VM in the paused state.
		users = append(users, VolumeUser{Guest: proxmox.Guest{VMID: v.Holder.VMID, Node: v.Holder.Node}, Name: holder.Name, Slot: "the helper VM that owns the volume, which must stay stopped"})
	}
	users = slices.DeleteFunc(users, func(u VolumeUser) bool { return u.Guest.VMID == vmid })
	if len(users) > 0 {
		return &VolumeInUseError{Volume: v.ID(), Users: users}
	}
	return nil
}

// checkNotedUser returns an error if the holder VM's notes say that a VM other than vmid attached the volume last, and
// that VM either still has the volume or cannot be read.
func checkNotedUser(ctx context.Context, c *proxmox.Client, v HeldVolume, vmid int) error {
	last := v.LastUser()
	if last == 0 || last == vmid {
		return nil
	}
	config, err := c.ConfigElsewhere(ctx, proxmox.Resource{Type: string(guestconfig.KindVM), VMID: last})
	if err != nil {
		return fmt.Errorf("cannot check whether VM %d still uses %s: %w", last, v.ID(), err)
	}
	if config == nil || config.SlotOf(v.ID()) == "" {
		return nil
	}
	marker, _ := config.Marker()
	user := userOf(c, proxmox.Guest{Kind: guestconfig.KindVM, VMID: last, Node: config.Node, UID: marker.UID}, config.Name(), config.SlotOf(v.ID()))
	return &VolumeInUseError{Volume: v.ID(), Users: []VolumeUser{user}}
}
