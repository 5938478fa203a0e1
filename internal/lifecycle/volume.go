package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// VolumeSpec describes a new volume with its own holder.
type VolumeSpec struct {
	Name, Node, Storage string
	// Format and Pool may be "".
	Format, Pool string
	Size         codec.Size
}

// volumeSlot is the slot of the volume in a new holder.
const volumeSlot = "scsi0"

func volumeHolderName(name string) string { return "volume-" + name }

// CreateVolume creates a volume. If a killed run left an unused one with the same name, it takes
// that over instead and returns a warning.
func CreateVolume(ctx context.Context, c *proxmox.Client, s VolumeSpec) (v HeldVolume, warnings []string, _ error) {
	v, found, err := takeOverVolume(ctx, c, s)
	if err == nil && !found {
		v, warnings, err = createHolder(ctx, c, s)
	}
	var unfinished *UnfinishedError
	if errors.As(err, &unfinished) { // PVE was still creating it during the first check.
		c.View.Drop(unfinished.Node)
		cause := err
		if v, found, err = takeOverVolume(ctx, c, s); err == nil && !found {
			err = cause
		}
	}
	if found {
		warnings = append(warnings, fmt.Sprintf("%s was left by an interrupted apply. No VM had used it, so the provider reused it "+
			"instead of creating another volume.", v.ID()))
	}
	return v, warnings, err
}

func createHolder(ctx context.Context, c *proxmox.Client, s VolumeSpec) (HeldVolume, []string, error) {
	const gib = 1 << 30
	disk, err := codec.NewVolume(s.Storage, strconv.FormatFloat(float64(s.Size)/gib, 'f', -1, 64))
	if err != nil {
		return HeldVolume{}, nil, err
	}
	if s.Format != "" {
		disk = withProperty(disk, "format", s.Format)
	}
	note := HeldVolume{Slot: volumeSlot, Name: s.Name, user: volumeNew}
	created, err := CreateVM(ctx, c, VMSpec{
		Node: s.Node, Pool: s.Pool, Name: volumeHolderName(s.Name), UID: codec.NewUID(),
		Description: "This VM owns a data volume that another VM uses. Do not start it. Destroying it destroys the data.\n\n" + note.line(),
		// Boot only from the network, which it lacks, so that an accidental start does not boot
		// from the data.
		Settings: map[string]string{volumeSlot: withProperty(disk, "backup", "0"), "protection": "1", "boot": "n"},
	})
	if err != nil {
		return HeldVolume{}, created.Warnings, err
	}
	config, err := c.Complete(ctx, created.Guest, created.Own.Completion())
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

// takeOverAge is how long a finished volume that was never attached is treated as left by a killed
// run. The provider may be killed after its last call, before Terraform saves the volume in the
// state.
const takeOverAge = 24 * time.Hour

// takeOverVolume finds a volume that a killed run created for the same request. The holder gets a
// new UID, so that two states never share it.
func takeOverVolume(ctx context.Context, c *proxmox.Client, s VolumeSpec) (_ HeldVolume, found bool, _ error) {
	listed, err := c.View.Guests(ctx)
	if err != nil {
		return HeldVolume{}, false, err
	}
	for _, guest := range listed {
		if guest.Type != string(guestconfig.KindVM) || !c.VMIDRange().Contains(guest.VMID) || c.IDs.IsOurs(guest.VMID) {
			continue
		}
		// Skip unreadable guests: the creation checks for unfinished guests itself.
		if named, err := mayBeNamed(ctx, c, guest, volumeHolderName(s.Name)); err != nil || !named {
			continue
		}
		config, err := c.VMs.Pending(ctx, guest.Node, guest.VMID)
		if err != nil || !HoldsVolumes(config) {
			continue
		}
		if v, found, err := takeOverHolder(ctx, c, s, config); err != nil || found {
			return v, found, err
		}
	}
	return HeldVolume{}, false, nil
}

// takeOverHolder takes over a holder whose volume matches the request and is unused. An unfinished
// holder whose volume does not match is deleted.
func takeOverHolder(ctx context.Context, c *proxmox.Client, s VolumeSpec, config *guestconfig.Config) (_ HeldVolume, found bool, _ error) {
	marker, _ := config.Marker()
	v, named := FindVolume(config, "", s.Name)
	fits := v.Holder.Node == s.Node && v.Disk.Storage() == s.Storage && v.Disk.Size != nil && v.Disk.Size.Satisfies(s.Size) &&
		(s.Format == "" || v.Disk.VolumeFormat() == s.Format)
	recent := c.Clock.Now().Sub(time.Unix(config.CTime(), 0)) < takeOverAge
	switch {
	case !named || v.user != volumeNew, !marker.Creating && (!fits || !recent):
		return HeldVolume{}, false, nil
	case !fits:
		return HeldVolume{}, false, DeleteVolume(ctx, c, v)
	}
	if users, err := VolumeUsers(ctx, c, v); err != nil || len(users) > 0 {
		return HeldVolume{}, false, err
	}
	uid := codec.NewUID()
	err := changeVolume(ctx, c, v, func(config *guestconfig.Config, now HeldVolume) (proxmox.ConfigUpdate, error) {
		if now.user != volumeNew {
			return proxmox.ConfigUpdate{}, fmt.Errorf("another run attached %s in the meantime: apply again", now.ID())
		}
		update, err := noteUpdate(config, uid, now.Slot, now.line())
		update.Set["protection"] = "1"
		return update, err
	})
	if proxmox.HasOwnership(err, proxmox.Gone) || proxmox.HasOwnership(err, proxmox.Stub) {
		return HeldVolume{}, false, nil // This run was deleting it.
	}
	v.Holder.UID, v.Secured = uid, true
	return v, err == nil, err
}

// GrowVolume grows a volume through the managed VM that has it attached, so that a running VM sees
// the new size. If there is none, it uses the holder.
func GrowVolume(ctx context.Context, c *proxmox.Client, v HeldVolume, size codec.Size) error {
	user, err := ResizingUser(ctx, c, v)
	switch {
	case err != nil:
		return err
	case user == nil:
		_, err = Grow(ctx, c, v.Holder, nil, v.Slot, size, nil)
	default:
		err = growAttached(ctx, c, v, *user, size)
	}
	if err != nil {
		return err
	}
	// PVE updates size= only in the guest used for the resize, so update it in the holder.
	return changeVolume(ctx, c, v, func(config *guestconfig.Config, now HeldVolume) (proxmox.ConfigUpdate, error) {
		if now.Disk.Size != nil && now.Disk.Size.Satisfies(size) {
			return proxmox.ConfigUpdate{}, nil
		}
		return proxmox.ConfigUpdate{Set: map[string]string{now.Slot: withProperty(config.Get(now.Slot), "size", size.String())}}, nil
	})
}

// ResizingUser returns the VM through which to resize a volume, or nil for its holder. It fails if
// another running guest has the volume open, because resizing an open image can corrupt it.
func ResizingUser(ctx context.Context, c *proxmox.Client, v HeldVolume) (*VolumeUser, error) {
	users, err := VolumeUsers(ctx, c, v)
	if err != nil {
		return nil, err
	}
	var through *VolumeUser
	for _, user := range slices.DeleteFunc(users, func(u VolumeUser) bool { return u.Slot == "" }) {
		if through == nil && user.Guest.UID != "" && user.Guest.GuestKind() == guestconfig.KindVM {
			through = &user
			continue
		}
		status, err := c.Status(ctx, user.Guest.GuestKind(), user.Guest.Node, user.Guest.VMID)
		if err != nil {
			return nil, err
		}
		if status.Running() {
			return nil, fmt.Errorf("%w, which is running and cannot be used to resize the volume: stop that guest first", &VolumeInUseError{Volume: v.ID(), Users: []VolumeUser{user}})
		}
	}
	return through, nil
}

func growAttached(ctx context.Context, c *proxmox.Client, v HeldVolume, user VolumeUser, size codec.Size) error {
	_, err := perform(ctx, c, user.Guest, nil, func(own *proxmox.Owned) error {
		slots := guestconfig.SlotsOf(own.Config().Current, v.ID())
		if len(slots) == 0 { // The attachment is only pending.
			_, err := Grow(ctx, c, v.Holder, nil, v.Slot, size, nil)
			return err
		}
		holder, err := c.Gate.Own(ctx, v.Holder)
		if err != nil {
			return err
		}
		volume, err := c.Gate.OwnAttachedVolume(ctx, own, slots[0], holder)
		if err != nil {
			return err
		}
		upid, err := c.VMs.Resize(ctx, volume, size)
		if err == nil {
			_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{})
		}
		return err
	})
	return err
}

// DeleteVolume deletes a volume that no guest references, and its holder unless that has other
// disks. After a failure, the holder's protection is restored.
func DeleteVolume(ctx context.Context, c *proxmox.Client, v HeldVolume) error {
	users, err := VolumeUsers(ctx, c, v)
	if err != nil {
		return err
	}
	if len(users) > 0 {
		return &VolumeInUseError{Volume: v.ID(), Users: users}
	}
	before, err := setProtection(ctx, c, v.Holder, false)
	if err != nil {
		return err
	}
	if onlyHolds(before, v) == nil {
		_, err = Destroy(ctx, c, v.Holder, DestroyOptions{Check: func(config *guestconfig.Config) error { return onlyHolds(config, v) }})
		if err != nil {
			_, again := setProtection(ctx, c, v.Holder, true)
			return errors.Join(err, again)
		}
		return nil
	}
	err = DeleteVolumes(ctx, c, v.Holder, nil, func(config *guestconfig.Config) []string { return guestconfig.SlotsOf(config.Current, v.ID()) })
	_, again := Configure(ctx, c, v.Holder, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		// Keep the last line: without any, the holder would look like an ordinary VM.
		if config.Get(v.Slot) != "" || len(volumeLines(config.Description())) == 1 {
			return proxmox.ConfigUpdate{Set: map[string]string{"protection": "1"}}, nil
		}
		update, err := noteUpdate(config, v.Holder.UID, v.Slot, "")
		update.Set["protection"] = "1"
		return update, err
	})
	return errors.Join(err, again)
}

// onlyHolds returns an error if a holder owns any volume other than v.
func onlyHolds(config *guestconfig.Config, v HeldVolume) error {
	disks := config.Disks()
	maps.Copy(disks, config.Unused())
	for slot, disk := range disks {
		if disk.Volume != v.ID() && !codec.IsForeign(disk.Volume, config.VMID) {
			return fmt.Errorf("the helper VM that owns the volume is not destroyed, because it also owns %s in %s", disk.Volume, slot)
		}
	}
	return nil
}

func setProtection(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, on bool) (*guestconfig.Config, error) {
	return Configure(ctx, c, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if protected(config) == on {
			return proxmox.ConfigUpdate{}, nil
		}
		return proxmox.ConfigUpdate{Set: map[string]string{"protection": codec.FormatBool(on)}}, nil
	})
}
