package volumes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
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
	storage, _, _ := codec.SplitVolID(volid)
	shared, err := c.View.SharesStorage(ctx, node, storage)
	if err != nil {
		return nil, err
	}
	found, unchecked := c.Storage.VolumeUsers(ctx, node, shared, volid, except)
	if unchecked != nil && !proxmox.IsUncheckedVMs(unchecked) {
		return nil, unchecked
	}
	var users []VolumeUser
	for _, each := range found {
		users = append(users, userOf(c, proxmox.Guest{Kind: guestconfig.KindVM, VMID: each.VMID, Node: each.Node, UID: each.UID}, each.Name, each.Slot))
	}
	containers, err := searchUsers(ctx, c, node, volid, func(guest proxmox.Resource) (VolumeUser, error) {
		if guest.Type != string(guestconfig.KindContainer) || guest.VMID == except {
			return VolumeUser{}, nil
		}
		return readUser(ctx, c, guest, volid)
	})
	return append(users, containers...), cmp.Or(err, unchecked)
}

// userOf describes a guest that refers to a volume. A guest outside the provider's VMID range counts as unmanaged, even
// if it has an ownership marker.
func userOf(c *proxmox.Client, guest proxmox.Guest, name, slot string) VolumeUser {
	if !c.VMIDRange().Contains(guest.VMID) {
		guest.UID = ""
	}
	return VolumeUser{Guest: guest, Name: name, Slot: slot}
}

// VolumeUsers lists the guests that have a volume attached or in a snapshot. If a node does not
// respond, it returns the guests found so far and a [*proxmox.UncheckedVMsError].
func VolumeUsers(ctx context.Context, c *proxmox.Client, v HeldVolume) ([]VolumeUser, error) {
	users, unchecked := attachedGuests(ctx, c, v.Holder.Node, v.ID(), v.Holder.VMID)
	if unchecked != nil && !proxmox.IsUncheckedVMs(unchecked) {
		return nil, unchecked
	}
	others, err := searchUsers(ctx, c, v.Holder.Node, v.ID(), func(guest proxmox.Resource) (VolumeUser, error) {
		if guest.VMID == v.Holder.VMID || slices.ContainsFunc(users, func(u VolumeUser) bool { return u.Guest.VMID == guest.VMID }) {
			return VolumeUser{}, nil
		}
		// Even a guest without a parent snapshot may have snapshots, on a branch that it was rolled back from.
		kind := guestconfig.Kind(guest.Type)
		snapshots, err := c.View.SnapshotsByVolume(ctx, kind, guest.Node, guest.VMID)
		if err != nil || len(snapshots[v.ID()]) == 0 {
			return VolumeUser{}, err
		}
		user, err := readUser(ctx, c, guest, v.ID())
		user.Snapshots = snapshots[v.ID()]
		return user, err
	})
	return append(users, others...), cmp.Or(err, unchecked)
}

// searchUsers calls the function read for each guest that can reach a volume, and returns those that use it. Its error
// is a [*proxmox.UncheckedVMsError] if the only problem is a node that does not respond.
func searchUsers(ctx context.Context, c *proxmox.Client, node, volid string, read func(proxmox.Resource) (VolumeUser, error)) ([]VolumeUser, error) {
	storage, _, _ := codec.SplitVolID(volid)
	shared, err := c.View.SharesStorage(ctx, node, storage)
	if err != nil {
		return nil, err
	}
	listed, err := c.View.Guests(ctx)
	if err != nil {
		return nil, err
	}
	const atOnce = 8
	var all errgroup.Group
	all.SetLimit(atOnce)
	users, unchecked := make([]VolumeUser, len(listed)), make([]error, len(listed))
	for i, guest := range listed {
		if !shared && guest.Node != node {
			continue
		}
		all.Go(func() error {
			user, err := read(guest)
			if shared && apierrors.IsNotFound(err) {
				user, err = readMigrated(ctx, c, guest, read)
			}
			if err == nil || apierrors.IsNotFound(err) || apierrors.IsPermission(err) {
				users[i] = user
				return nil
			}
			err = fmt.Errorf("cannot check whether %s uses %s: %w", guest.Describe(), volid, err)
			if apierrors.IsUnavailable(err) || proxmox.HasOwnership(err, proxmox.Unreachable) {
				unchecked[i] = &proxmox.UncheckedVMsError{Err: err}
				return nil
			}
			return err
		})
	}
	err = all.Wait()
	users = slices.DeleteFunc(users, func(u VolumeUser) bool {
		refersToVolume := u.Slot != "" || len(u.Snapshots) > 0
		return u.Guest.VMID == 0 || !refersToVolume
	})
	return users, cmp.Or(err, cmp.Or(unchecked...))
}

// readMigrated calls the function read for a guest that has left the node on which the cached list has it. A guest
// that no longer exists is no user.
func readMigrated(ctx context.Context, c *proxmox.Client, guest proxmox.Resource, read func(proxmox.Resource) (VolumeUser, error)) (VolumeUser, error) {
	config, err := c.ConfigElsewhere(ctx, guest)
	if err != nil || config == nil {
		return VolumeUser{}, err
	}
	guest.Node = config.Node
	return read(guest)
}

// readUser reads a guest and returns it as a VolumeUser. Its Slot is the mount point that contains the volume, if
// any.
func readUser(ctx context.Context, c *proxmox.Client, guest proxmox.Resource, volid string) (VolumeUser, error) {
	kind := guestconfig.Kind(guest.Type)
	config, err := c.View.GuestConfig(ctx, kind, guest.Node, guest.VMID)
	if err != nil {
		return VolumeUser{}, err
	}
	marker, _ := config.Marker()
	user := userOf(c, proxmox.Guest{Kind: kind, VMID: guest.VMID, Node: guest.Node, UID: marker.UID}, config.Name(), "")
	for _, values := range []map[string]string{config.Current, config.Pending} {
		for slot, value := range values {
			if guestconfig.IsMount(slot) && codec.VolumeIn(value) == volid {
				user.Slot = slot
			}
		}
	}
	return user, nil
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
