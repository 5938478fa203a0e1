// Package volumes manages the volumes that outlive the VMs which use them. Each such volume is owned by a holder VM,
// which never starts. The package also takes, deletes and rolls back snapshots, because those operations must not harm
// such volumes.
package volumes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// VolumeSpec describes a new volume, for which a holder VM is created.
type VolumeSpec struct {
	Name, Node, Storage string
	// Format and Pool may be "".
	Format, Pool string
	Size         codec.Size
}

// volumeSlot is the slot in which a new holder VM has its volume.
const volumeSlot = "scsi0"

// CreateVolume creates a volume and its holder VM. If a killed run has left an unused volume with the same name,
// CreateVolume adopts that volume instead and returns a warning.
func CreateVolume(ctx context.Context, c *proxmox.Client, s VolumeSpec) (HeldVolume, []string, error) {
	v, warnings, err := takeOverVolume(ctx, c, s)
	if err != nil || v.Secured {
		return v, warnings, err
	}
	v, more, err := createEmptyVolume(ctx, c, s)
	if unfinished, ok := errors.AsType[*lifecycle.UnfinishedError](err); ok { // PVE was still creating the killed run's holder during the first check.
		c.View.Drop(unfinished.Node)
		if v, warnings, again := takeOverVolume(ctx, c, s); again != nil || v.Secured {
			return v, warnings, again
		}
	}
	return v, append(warnings, more...), err
}

func createEmptyVolume(ctx context.Context, c *proxmox.Client, s VolumeSpec) (HeldVolume, []string, error) {
	const gib = 1 << 30
	disk, err := codec.NewVolume(s.Storage, strconv.FormatFloat(float64(s.Size)/gib, 'f', -1, 64))
	if err != nil {
		return HeldVolume{}, nil, err
	}
	if s.Format != "" {
		disk = withProperty(disk, "format", s.Format)
	}
	return createHolder(ctx, c, s, proxmox.Guest{UID: records.NewUID()}, disk, records.NeverAttached)
}

// RestoreHolder recreates the holder VM of an existing volume, on s.Node and under the VMID in the volume's name. If
// the holder still exists and only lacks the volume, the volume is attached to it again.
func RestoreHolder(ctx context.Context, c *proxmox.Client, s VolumeSpec, holder proxmox.Guest, volid string) error {
	_, err := lifecycle.Configure(ctx, c, holder, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if config.RefersTo(volid) {
			return proxmox.ConfigUpdate{}, nil
		}
		note := HeldVolume{Slot: volumeSlot, Name: s.Name}
		for i := 1; config.Wanted(note.Slot) != ""; i++ {
			note.Slot = "scsi" + strconv.Itoa(i)
		}
		update, err := recordUpdate(config, holder.UID, note.Slot, note.line())
		update.Set[note.Slot] = withProperty(volid, "backup", "0")
		return update, err
	})
	if proxmox.HasOwnership(err, proxmox.Gone) {
		_, _, err = createHolder(ctx, c, s, holder, volid, "")
	}
	return err
}

// createHolder creates a holder VM with one disk. The argument holder has the UID to use, and the VMID, or 0 to
// allocate one. The argument user is written to the holder VM's notes as the VM that attached the volume last.
func createHolder(ctx context.Context, c *proxmox.Client, s VolumeSpec, holder proxmox.Guest, disk, user string) (HeldVolume, []string, error) {
	settings, _, err := NewGuards(ctx, c, s)
	if err != nil {
		return HeldVolume{}, nil, err
	}
	maps.Copy(settings, map[string]string{volumeSlot: withProperty(disk, "backup", "0"), "protection": "1", "boot": bootNetwork})
	note := HeldVolume{Slot: volumeSlot, Name: s.Name, user: user}
	created, err := lifecycle.CreateVM(ctx, c, lifecycle.VMSpec{
		Node: s.Node, Pool: s.Pool, Name: records.VolumeHolderName(s.Name), UID: holder.UID, VMID: holder.VMID, Settings: settings,
		Description: "This VM owns a data volume that another VM uses. Do not start it. Destroying it destroys the data. " +
			"Its machine type and its USB device, if any, prevent a start and a migration.\n\n" + note.line(),
	})
	if err != nil {
		return HeldVolume{}, created.Warnings, err
	}
	var config *guestconfig.Config
	err = withReceipt(c, created.Guest.UID, func() (err error) {
		config, err = c.Complete(ctx, created.Guest, created.Own.Completion())
		return err
	})
	if err != nil {
		return HeldVolume{}, created.Warnings, err
	}
	v, found := FindVolume(config, "", s.Name)
	if !found {
		return v, created.Warnings, fmt.Errorf("%s was created without its volume", created.Guest)
	}
	v.Secured = true
	return v, created.Warnings, nil
}

// takeOverVolume finds a volume that a killed run has created for the same spec, and adopts it. The result has
// Secured set if there was such a volume. Its holder VM gets a new UID, so that two states never share the volume.
func takeOverVolume(ctx context.Context, c *proxmox.Client, s VolumeSpec) (_ HeldVolume, warnings []string, _ error) {
	listed, err := c.View.Guests(ctx)
	if err != nil {
		return HeldVolume{}, nil, err
	}
	for _, guest := range listed {
		if guest.Type != string(guestconfig.KindVM) || !c.VMIDRange().Contains(guest.VMID) || c.IDs.IsOurs(guest.VMID) {
			continue
		}
		// Skip unreadable guests: the creation checks for unfinished guests itself.
		if named, err := lifecycle.MayBeNamed(ctx, c, guest, records.VolumeHolderName(s.Name)); err != nil || !named {
			continue
		}
		config, err := c.VMs.Pending(ctx, guest.Node, guest.VMID)
		if err != nil || !HoldsVolumes(config) {
			continue
		}
		v, _ := FindVolume(config, "", s.Name)
		if v.user != records.NeverAttached {
			continue
		}
		marker, _ := config.Marker()
		if interrupted := takeReceipt(c, marker.UID); !marker.Creating && !interrupted {
			warnings = append(warnings, fmt.Sprintf("%s has the same name, and was never attached. It is left alone, because it may be in another "+
				"Terraform state. If an interrupted apply left it, import it and destroy it.", v.ID()))
			continue
		}
		if v, found, err := takeOverHolder(ctx, c, s, v); err != nil {
			return HeldVolume{}, nil, err
		} else if found {
			return v, []string{v.ID() + " was left by an interrupted apply. No VM had used it, so the provider reused it instead of creating another volume."}, nil
		}
	}
	return HeldVolume{}, warnings, nil
}

// fits reports whether a volume has the node, storage, size and format that the spec requests.
func (s VolumeSpec) fits(v HeldVolume) bool {
	isInPlace := v.Holder.Node == s.Node && v.Disk.Storage() == s.Storage
	hasSize := v.Disk.Size != nil && v.Disk.Size.Satisfies(s.Size)
	hasFormat := s.Format == "" || v.Disk.VolumeFormat() == s.Format
	return isInPlace && hasSize && hasFormat
}

// takeOverHolder adopts the holder VM of an interrupted creation, if no guest uses its volume. If the volume does not
// match the spec, the volume is deleted instead.
func takeOverHolder(ctx context.Context, c *proxmox.Client, s VolumeSpec, v HeldVolume) (_ HeldVolume, found bool, _ error) {
	if !s.fits(v) {
		return HeldVolume{}, false, DeleteVolume(ctx, c, v)
	}
	if users, err := VolumeUsers(ctx, c, v); err != nil || len(users) > 0 {
		return HeldVolume{}, false, err
	}
	before, _ := v.config.Marker()
	uid, wasCreating := records.NewUID(), before.Creating
	build := func(config *guestconfig.Config, now HeldVolume) (proxmox.ConfigUpdate, error) {
		marker, _ := config.Marker()
		wasFinishedMeanwhile := wasCreating && !marker.Creating
		if now.user != records.NeverAttached || wasFinishedMeanwhile {
			return proxmox.ConfigUpdate{}, fmt.Errorf("another run finished or attached %s in the meantime: apply again", now.ID())
		}
		guards, err := guardUpdate(ctx, c, now)
		if err != nil {
			return guards, err
		}
		update, err := recordUpdate(config, uid, now.Slot, now.line())
		maps.Copy(update.Set, guards.Set)
		update.Set["protection"] = "1"
		return update, err
	}
	err := withReceipt(c, uid, func() error { return changeVolume(ctx, c, v, build) })
	if proxmox.HasOwnership(err, proxmox.Gone) || proxmox.HasOwnership(err, proxmox.Stub) {
		return HeldVolume{}, false, nil // This run was deleting the holder.
	}
	v.Holder.UID, v.Secured = uid, true
	if proxmox.HasOwnership(err, proxmox.Unmanaged) {
		if _, unowned := c.Gate.Own(ctx, v.Holder); unowned == nil { // The write arrived, and its response was lost.
			return v, true, nil
		}
	}
	return v, err == nil, err
}

// GrowVolume grows a volume through the managed VM that has it attached, so that a running VM sees the new size. If
// no such VM exists, it grows the volume through its holder VM. v must have the actual size: see [ReadVolume].
func GrowVolume(ctx context.Context, c *proxmox.Client, v HeldVolume, size codec.Size) error {
	defer c.View.DropDisks(v.Disk.Storage())
	err := growWhereAttached(ctx, c, v, size)
	// While the resize waits for the lock of the VM that uses the volume, the same apply may migrate or destroy that
	// VM, or detach the volume.
	for attempt := 1; attempt < growAttempts && (apierrors.IsNotFound(err) || proxmox.HasOwnership(err, proxmox.Gone)); attempt++ {
		c.View.Drop("")
		err = growWhereAttached(ctx, c, v, size)
	}
	if err != nil {
		return err
	}
	// PVE updates size= only in the guest used for the resize, so update it in the holder VM.
	return changeVolume(ctx, c, v, func(config *guestconfig.Config, now HeldVolume) (proxmox.ConfigUpdate, error) {
		if now.Disk.Size != nil && now.Disk.Size.Satisfies(size) {
			return proxmox.ConfigUpdate{}, nil
		}
		return proxmox.ConfigUpdate{Set: map[string]string{now.Slot: withProperty(config.Get(now.Slot), "size", size.String())}}, nil
	})
}

// growAttempts is how often a resize is tried. It allows for an apply that both migrates the VM and detaches the
// volume.
const growAttempts = 3

func growWhereAttached(ctx context.Context, c *proxmox.Client, v HeldVolume, size codec.Size) error {
	user, err := ResizingUser(ctx, c, v)
	if err != nil || (v.Disk.Size != nil && v.Disk.Size.Satisfies(size)) {
		return err
	}
	through := v.Holder
	if user != nil {
		through = user.Guest
	}
	return lifecycle.RepeatResize(ctx, c, func(bool) error { return growThrough(ctx, c, v, through, size) })
}

// ResizingUser returns the VM through which to resize a volume, or nil to resize it through its holder VM. It fails
// if another running guest has the volume open, because resizing an open image can corrupt it.
func ResizingUser(ctx context.Context, c *proxmox.Client, v HeldVolume) (*VolumeUser, error) {
	users, err := attachedGuests(ctx, c, v.Holder.Node, v.ID(), v.Holder.VMID)
	if err != nil {
		return nil, err
	}
	var through *VolumeUser
	for _, user := range users {
		if through == nil && user.Guest.UID != "" && user.Guest.GuestKind() == guestconfig.KindVM {
			through = &user
			continue
		}
		status, err := c.Status(ctx, user.Guest.GuestKind(), user.Guest.Node, user.Guest.VMID)
		if c.HasVanished(ctx, user.Guest.VMID, err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if status.Running() {
			return nil, fmt.Errorf("%w, which is running and cannot be used to resize the volume: stop that guest first", &VolumeInUseError{Volume: v.ID(), Users: []VolumeUser{user}})
		}
	}
	return through, nil
}

// growThrough resizes a volume with a request to the VM in the argument through. Unlike [lifecycle.Grow], it ignores
// the size in that VM's PVE configuration, which is too large after another VM has rolled the volume back to a
// snapshot.
func growThrough(ctx context.Context, c *proxmox.Client, v HeldVolume, through proxmox.Guest, size codec.Size) error {
	_, err := lifecycle.Perform(ctx, c, through, nil, func(own *proxmox.Owned) error {
		slots := guestconfig.SlotsOf(own.Config().Current, v.ID())
		switch {
		case len(slots) > 0:
		case through.VMID == v.Holder.VMID:
			return fmt.Errorf("%s no longer has %s", v.Holder, v.ID())
		default: // The attachment is only pending.
			return growThrough(ctx, c, v, v.Holder, size)
		}
		holder := own
		if through.VMID != v.Holder.VMID {
			var err error
			if holder, err = c.Gate.Own(ctx, v.Holder); err != nil {
				return err
			}
		}
		volume, err := c.Gate.OwnAttachedVolume(ctx, own, slots[0], holder)
		if err != nil {
			return err
		}
		upid, err := c.VMs.Resize(ctx, volume, size)
		if err == nil {
			_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{})
		}
		if lifecycle.HasSizeAlready(err, v.Disk.Size, size) {
			return nil
		}
		return err
	})
	return err
}

// DeleteVolume deletes a volume that no guest references, together with its [HeldVolume.OldCopies]. It also destroys
// the holder VM, unless the holder has other disks. After a failure, the holder's protection is restored.
func DeleteVolume(ctx context.Context, c *proxmox.Client, v HeldVolume) (err error) {
	if v.IsMoving() {
		if v, err = UndoMove(ctx, c, v); err != nil {
			return err
		}
	}
	deleting := c.View.ForDeletion(ctx)
	for _, volid := range append(v.OldCopies(), v.ID()) {
		each := v
		each.Disk = codec.Disk{Volume: volid}
		users, err := VolumeUsers(deleting, c, each)
		if err != nil {
			return err
		}
		if len(users) > 0 {
			return &VolumeInUseError{Volume: volid, Users: users}
		}
	}
	before, err := setProtection(ctx, c, v.Holder, false)
	if err != nil {
		return err
	}
	if checkHoldsOnly(before, v) == nil {
		_, err = lifecycle.Destroy(ctx, c, v.Holder, lifecycle.DestroyOptions{Check: func(config *guestconfig.Config) error { return checkHoldsOnly(config, v) }})
		if err != nil && !errors.As(err, new(*lifecycle.LeftoverError)) {
			_, again := setProtection(ctx, c, v.Holder, true)
			return errors.Join(err, again)
		}
		return err
	}
	list := append(lifecycle.DeletionsIn(before, guestconfig.SlotsOf(before.Current, v.ID())...), proxmox.AsUnused(v.OldCopies()...)...)
	err = lifecycle.DeleteVolumes(ctx, c, v.Holder, nil, list)
	_, again := lifecycle.Configure(ctx, c, v.Holder, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		// Keep the last line about a volume in the holder VM's notes. Without such a line, it would look like an
		// ordinary VM.
		if config.Get(v.Slot) != "" || len(records.VolumesIn(config.Description())) == 1 {
			return proxmox.ConfigUpdate{Set: map[string]string{"protection": "1"}}, nil
		}
		update, err := recordUpdate(config, v.Holder.UID, v.Slot, "")
		update.Set["protection"] = "1"
		return update, err
	})
	return errors.Join(err, again)
}

// checkHoldsOnly returns an error if a holder VM owns any volume other than v and its old copies.
func checkHoldsOnly(config *guestconfig.Config, v HeldVolume) error {
	if others := otherVolumes(config, v); len(others) > 0 {
		return fmt.Errorf("the helper VM that owns the volume is not destroyed, because it also owns %s", others[0])
	}
	return nil
}

// otherVolumes returns the sorted IDs of a holder VM's own disks, except v and its old copies.
func otherVolumes(config *guestconfig.Config, v HeldVolume) []string {
	disks, copies := config.Disks(), append(v.OldCopies(), v.unprovenCopy())
	maps.Copy(disks, config.Unused())
	var others []string
	for _, disk := range disks {
		if disk.Volume != v.ID() && !slices.Contains(copies, disk.Volume) && !codec.IsForeign(disk.Volume, config.VMID) {
			others = append(others, disk.Volume)
		}
	}
	slices.Sort(others)
	return others
}

func setProtection(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, on bool) (*guestconfig.Config, error) {
	return lifecycle.Configure(ctx, c, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if lifecycle.IsProtected(config) == on {
			return proxmox.ConfigUpdate{}, nil
		}
		return proxmox.ConfigUpdate{Set: map[string]string{"protection": codec.FormatBool(on)}}, nil
	})
}
