package volumes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// PVE deletes a volume together with the guest whose VMID is in the volume's name. A volume that must outlive the VMs
// that use it therefore belongs to a holder VM: a protected VM with an ownership marker that never starts. The holder's
// notes have a [records.Volume] line for each such volume.

// bootNetwork is the boot setting that makes a holder VM boot only from the network, so that it never boots from the
// data volume.
const bootNetwork = "n"

// HeldVolume is a volume that a holder VM owns, so that it outlives the VMs that use it.
type HeldVolume struct {
	Holder proxmox.Guest
	Slot   string
	Disk   codec.Disk
	// Name is the volume's name as recorded in the holder VM's notes, or "" if the notes have no line for the slot.
	Name string
	// Secured is set if the holder VM has the settings that [SecureVolume] writes. The guards against a start or
	// migration are not checked.
	Secured bool
	// Former lists the IDs that the volume had before it was moved to another storage, as far as the caller knows them.
	Former []string

	// user is the VMID of the VM that attached the volume last, or [records.NeverAttached], as recorded in the holder
	// VM's notes. It may be "".
	user string
	// move is the last move that the holder VM's notes record for the slot.
	move records.Move
	// sourceUsers are the VMs that still have the source of the move that has returned this volume.
	sourceUsers []proxmox.Guest
	// config is the holder VM's configuration.
	config *guestconfig.Config
}

// ID returns the volume ID.
func (v HeldVolume) ID() string { return v.Disk.Volume }

// PassOn keeps the holder VM's configuration for the next step of the volume's import.
func (v HeldVolume) PassOn(c *proxmox.Client) { c.View.PassOn(v.config) }

// HolderHas reports whether the holder VM of v has the volume volid among its disks.
func (v HeldVolume) HolderHas(volid string) bool { return v.config.SlotOf(volid) != "" }

// OldCopies returns the old copies that earlier moves of v to another storage have left as unused disks of its holder
// VM.
func (v HeldVolume) OldCopies() []string {
	var copies []string
	for _, slot := range lifecycle.UnusedSlotsOf(v.Former...)(v.config) {
		copies = append(copies, codec.VolumeIn(v.config.Get(slot)))
	}
	return copies
}

// VolumesKeepingHolder returns the other volumes of the holder VM of v, which keep that VM from being destroyed when v
// is deleted. It returns nil if the holder VM's notes list one of them, because the VM is then still needed as a
// holder.
func (v HeldVolume) VolumesKeepingHolder() []string {
	if slices.ContainsFunc(OwnDisks(v.config), func(other HeldVolume) bool { return other.Name != "" && other.Slot != v.Slot }) {
		return nil
	}
	return otherVolumes(v.config, v)
}

func (v HeldVolume) line() string {
	return records.Volume{Slot: v.Slot, Name: v.Name, User: v.user}.String()
}

// HoldsVolumes reports whether a guest is a holder VM, which exists only to own volumes, rather than an ordinary VM.
func HoldsVolumes(config *guestconfig.Config) bool {
	_, marked := config.Marker()
	return marked && config.Kind == guestconfig.KindVM && len(records.VolumesIn(config.Description())) > 0
}

// OwnDisks returns the disks whose volumes a VM owns, sorted by slot, whether or not its notes list
// them.
func OwnDisks(config *guestconfig.Config) []HeldVolume {
	marker, marked := config.Marker()
	holder := proxmox.Guest{
		Kind: guestconfig.KindVM, VMID: config.VMID, Node: config.Node, UID: marker.UID, SMBIOSUUID: config.SMBIOSUUID(), CTime: config.CTime(),
	}
	isFinished := marked && !marker.Creating
	neverBootsData := config.Get("onboot") != "1" && config.Wanted("boot") == bootNetwork
	safe := isFinished && lifecycle.IsProtected(config) && neverBootsData
	noted, moves := records.VolumesIn(config.Description()), records.MovesIn(config.Description())
	disks := disksWithSources(config, moves)
	var volumes []HeldVolume
	for _, slot := range slices.Sorted(maps.Keys(disks)) {
		v := HeldVolume{Holder: holder, Slot: slot, Disk: disks[slot], Name: noted[slot].Name, user: noted[slot].User, move: moves[slot], config: config}
		backup, _ := v.Disk.Get("backup")
		isSettled := v.Name != "" && !v.IsMoving()
		v.Secured = safe && isSettled && backup == "0"
		if v.Disk.Storage() != "" && !codec.IsForeign(v.ID(), config.VMID) {
			volumes = append(volumes, v)
		}
	}
	return volumes
}

// FindVolume finds a holder VM's volume by ID, or else by name, because a move to another storage changes the ID. If
// name is "", only the current ID counts.
func FindVolume(config *guestconfig.Config, volid, name string) (HeldVolume, bool) {
	volumes := OwnDisks(config)
	i := slices.IndexFunc(volumes, func(v HeldVolume) bool { return v.ID() == volid })
	if i < 0 && name != "" {
		i = slices.IndexFunc(volumes, func(v HeldVolume) bool { return v.Name == name })
	}
	if i < 0 && name != "" { // One apply may have both moved and renamed it.
		i = slices.IndexFunc(volumes, func(v HeldVolume) bool { return v.move.IsDone && codec.VolumeIn(v.move.Source) == volid })
	}
	if i < 0 {
		return HeldVolume{}, false
	}
	return volumes[i], true
}

// ErrNotHeld reports a volume whose owner exists but is not its holder VM.
var ErrNotHeld = errors.New("is not a proxmox_volume")

// LookUpVolume finds a volume and its holder VM by volume ID. It fails unless the owner is a managed holder.
func LookUpVolume(ctx context.Context, c *proxmox.Client, volid string) (HeldVolume, error) {
	owner := proxmox.Guest{Kind: guestconfig.KindVM, VMID: codec.VolumeOwner(volid)}
	if owner.VMID == 0 {
		return HeldVolume{}, fmt.Errorf("%s is not the ID of a VM volume, or its storage plugin does not put the owner's VMID into the name. Use a proxmox_volume on another storage, or a disk of the VM itself", volid)
	}
	if err := c.Gate.CheckRange(owner); err != nil {
		return HeldVolume{}, fmt.Errorf("%s belongs to an unmanaged guest: %w", volid, err)
	}
	owner.Node = c.View.LikelyNode(owner.VMID)
	s, err := c.Gate.Observe(ctx, owner)
	switch {
	case err != nil:
		return HeldVolume{}, err
	case s.Config() == nil:
		return HeldVolume{}, fmt.Errorf("cannot read the VM that owns volume %s: %w", volid, c.Gate.Refusal(owner, s))
	}
	v, _ := FindVolume(s.Config(), volid, "")
	if v.Name == "" || !HoldsVolumes(s.Config()) {
		return HeldVolume{}, fmt.Errorf("%s %w: its owner, VM %d, is not one of the stopped helper VMs that the provider keeps for volumes", volid, ErrNotHeld, owner.VMID)
	}
	return v, nil
}

// recordUpdate returns the update that replaces the line about one slot's volume in a holder VM's notes. The update
// also writes an ownership marker with the given UID, which shows the holder VM as fully created.
func recordUpdate(config *guestconfig.Config, uid, slot, line string) (proxmox.ConfigUpdate, error) {
	update := proxmox.ConfigUpdate{Set: map[string]string{}}
	description, err := records.JoinDescription(records.WithVolumeLine(config.Description(), slot, line), records.Marker{UID: uid, VMID: config.VMID})
	if description != strings.TrimSpace(config.Description()) {
		update.Set["description"] = description
	}
	return update, err
}

// changeVolume changes the configuration of a volume's holder VM. The function build receives the holder's
// configuration and the volume as they were just read, and returns the update.
func changeVolume(ctx context.Context, c *proxmox.Client, v HeldVolume, build func(*guestconfig.Config, HeldVolume) (proxmox.ConfigUpdate, error)) error {
	_, err := lifecycle.Configure(ctx, c, v.Holder, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		now, found := FindVolume(config, v.ID(), "")
		if !found {
			return proxmox.ConfigUpdate{}, fmt.Errorf("%s, the helper VM that owned volume %s, no longer has it", v.Holder, v.ID())
		}
		return build(config, now)
	})
	return err
}

// withProperty returns a disk's property string with one property set.
func withProperty(line, name, value string) string {
	kept := slices.DeleteFunc(strings.Split(line, ","), func(each string) bool { return strings.HasPrefix(each, name+"=") })
	return strings.Join(append(kept, name+"="+value), ",")
}

// SecureVolume records a volume's name in the notes of its holder VM. It also turns on the holder's protection, adds
// its guards against a start or migration, and turns off its start at boot. It excludes the volume from the holder's
// backups, because the backups of the VM that uses the volume include it.
func SecureVolume(ctx context.Context, c *proxmox.Client, v HeldVolume, name string) error {
	return changeVolume(ctx, c, v, func(config *guestconfig.Config, now HeldVolume) (proxmox.ConfigUpdate, error) {
		guards, err := guardUpdate(ctx, c, now)
		needsOnlyGuards := now.Secured && now.Name == name
		if err != nil || needsOnlyGuards {
			return guards, err
		}
		renames := config.Name() == records.VolumeHolderName(now.Name) && now.Name != name
		now.Name = name
		update, err := recordUpdate(config, v.Holder.UID, now.Slot, now.line())
		maps.Copy(update.Set, guards.Set)
		update.Set["protection"], update.Delete = "1", guards.Delete
		if renames {
			update.Set["name"] = records.VolumeHolderName(name)
		}
		if backup, _ := now.Disk.Get("backup"); backup != "0" {
			update.Set[now.Slot] = withProperty(config.Get(now.Slot), "backup", "0")
		}
		if config.Get("onboot") == "1" {
			update.Delete = append(update.Delete, "onboot")
		}
		if config.Get("boot") != bootNetwork {
			update.Set["boot"] = bootNetwork
		}
		return update, err
	})
}

// AdoptVolume marks an unmanaged VM as the holder VM of one of its volumes, in one write. v.Holder has the UID to
// assign. It returns the holder's actual UID, which differs if another volume of the same VM was adopted first.
func AdoptVolume(ctx context.Context, c *proxmox.Client, v HeldVolume) (uid string, _ error) {
	s, err := c.Gate.Observe(ctx, v.Holder)
	if err != nil {
		return "", err
	}
	if config := s.Config(); config != nil && HoldsVolumes(config) && config.SMBIOSUUID() == v.Holder.SMBIOSUUID {
		marker, _ := config.Marker()
		return marker.UID, nil
	}
	return v.Holder.UID, c.MarkAndEdit(ctx, v.Holder, func(description string) string { return records.WithVolumeLine(description, v.Slot, v.line()) })
}

// RecordVolumeUser records in the holder VM's notes that a VM has attached a volume. If two VMs attach the volume
// concurrently, the second gets a [*VolumeInUseError] before it starts.
func RecordVolumeUser(ctx context.Context, c *proxmox.Client, volid string, vmid int) error {
	v, err := LookUpVolume(ctx, c, volid)
	if err != nil {
		return err
	}
	return changeVolume(ctx, c, v, func(config *guestconfig.Config, now HeldVolume) (proxmox.ConfigUpdate, error) {
		if err := checkNotedUser(ctx, c, now, vmid); err != nil {
			return proxmox.ConfigUpdate{}, err
		}
		now.user = strconv.Itoa(vmid)
		return recordUpdate(config, v.Holder.UID, now.Slot, now.line())
	})
}
