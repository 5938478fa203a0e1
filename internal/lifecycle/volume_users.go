package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// VolumeUser is a guest, other than the holder, that references a volume.
type VolumeUser struct {
	// Guest has a UID if it is managed.
	Guest proxmox.Guest
	Name  string
	// Slot contains the volume. It is "" if only Snapshots reference it.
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

// AttachedVMs lists the VMs that have a volume in a current or pending drive. If a node does not
// respond, it returns the VMs found so far and a [*proxmox.UncheckedVMsError].
func AttachedVMs(ctx context.Context, c *proxmox.Client, v HeldVolume) ([]VolumeUser, error) {
	shared, err := c.View.IsShared(ctx, v.Holder.Node, v.Disk.Storage())
	if err != nil {
		return nil, err
	}
	found, err := c.Storage.VolumeUsers(ctx, v.Holder.Node, shared, v.ID())
	var users []VolumeUser
	for _, each := range found {
		if each.VMID != v.Holder.VMID {
			users = append(users, userOf(c, proxmox.Guest{Kind: guestconfig.KindVM, VMID: each.VMID, Node: each.Node, UID: each.UID}, each.Name, each.Slot))
		}
	}
	return users, err
}

// userOf builds a VolumeUser, treating a marked guest outside the range as unmanaged.
func userOf(c *proxmox.Client, guest proxmox.Guest, name, slot string) VolumeUser {
	if !c.VMIDRange().Contains(guest.VMID) {
		guest.UID = ""
	}
	return VolumeUser{Guest: guest, Name: name, Slot: slot}
}

// VolumeUsers extends [AttachedVMs] with the containers that mount the volume and the guests whose
// snapshots reference it. It fails if a guest cannot be reached.
func VolumeUsers(ctx context.Context, c *proxmox.Client, v HeldVolume) ([]VolumeUser, error) {
	users, err := AttachedVMs(ctx, c, v)
	if err != nil {
		return nil, err
	}
	shared, err := c.View.IsShared(ctx, v.Holder.Node, v.Disk.Storage())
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
	others := make([]VolumeUser, len(listed))
	for i, guest := range listed {
		known := slices.ContainsFunc(users, func(u VolumeUser) bool { return u.Guest.VMID == guest.VMID })
		if known || guest.VMID == v.Holder.VMID || !shared && guest.Node != v.Holder.Node {
			continue
		}
		all.Go(func() (err error) {
			others[i], err = otherUse(ctx, c, guest, v.ID())
			if err == nil || apierrors.IsNotFound(err) || apierrors.IsPermission(err) {
				return nil
			}
			return fmt.Errorf("cannot check whether %s uses %s: %w", proxmox.NameGuest(guestconfig.Kind(guest.Type), guest.VMID, guest.Name, guest.Node), v.ID(), err)
		})
	}
	err = all.Wait()
	return append(users, slices.DeleteFunc(others, func(u VolumeUser) bool { return u.Slot == "" && len(u.Snapshots) == 0 })...), err
}

// otherUse finds a volume among a guest's mount points and snapshots.
func otherUse(ctx context.Context, c *proxmox.Client, guest proxmox.Resource, volid string) (VolumeUser, error) {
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
	// Even a guest without a parent may have snapshots, on a branch that it was rolled back from.
	snapshots, err := c.Guests(kind).SnapshotsByVolume(ctx, guest.Node, guest.VMID)
	user.Snapshots = snapshots[volid]
	return user, err
}

// CheckVolumeFree returns a [*VolumeInUseError] unless a VM may attach the volume. vmid is 0 for a
// VM that does not exist yet. On a node that does not respond, only the VM that attached the volume
// last counts; otherwise any node being down would block every attachment.
func CheckVolumeFree(ctx context.Context, c *proxmox.Client, v HeldVolume, vmid int) error {
	users, err := AttachedVMs(ctx, c, v)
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
	if users = slices.DeleteFunc(users, func(u VolumeUser) bool { return u.Guest.VMID == vmid }); len(users) > 0 {
		return &VolumeInUseError{Volume: v.ID(), Users: users}
	}
	return nil
}

// checkNotedUser returns an error if another VM attached the volume last and either still has it or
// cannot be read.
func checkNotedUser(ctx context.Context, c *proxmox.Client, v HeldVolume, vmid int) error {
	last, _ := strconv.Atoi(v.user)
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
