package proxmox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// VolumeUser is a VM whose configuration refers to a volume.
type VolumeUser struct {
	VMID int
	Name string
	Node string
	// Slot is the drive that contains the volume.
	Slot string
	// UID is the UID in the VM's marker, or "" for an unmanaged VM.
	UID string
}

func (u VolumeUser) String() string {
	return fmt.Sprintf("%s (at %s)", NameGuest(guestconfig.KindVM, u.VMID, u.Name, u.Node), u.Slot)
}

// UncheckedVMsError reports that some VMs may use a volume, but could not be checked because their node
// is unreachable.
type UncheckedVMsError struct{ Err error }

func (e *UncheckedVMsError) Error() string { return e.Err.Error() }

// Unwrap returns the joined errors of those VMs.
func (e *UncheckedVMsError) Unwrap() error { return e.Err }

// IsUncheckedVMs reports whether the only problem is that some VMs could not be checked.
func IsUncheckedVMs(err error) bool {
	return errors.As(err, new(*UncheckedVMsError))
}

// drivesTTL is how long a cached VM configuration is trusted to show that a volume is unused.
const drivesTTL = 5 * time.Second

// VolumeUsers returns the sorted list of VMs whose current or pending configuration refers to a
// volume. A volume on non-shared storage can be used only on its own node. Guests that the token
// cannot read are omitted. If some VMs are unreachable, it returns the users that it found and an
// [*UncheckedVMsError].
//
// The guest list is never cached. A VM's configuration is cached for at most five seconds, and a
// deletion gets only what was read since its [View.ForDeletion]. A VM is
// read again if it refers to the volume or is locked, and this client's own changes are seen
// immediately. The VMs in except, such as the volume's owner, are not read.
func (s *StorageService) VolumeUsers(ctx context.Context, node string, shared bool, volid string, except ...int) ([]VolumeUser, error) {
	quorate := s.c.withQuorum(ctx) // It begins before the list, so that the list's check of the quorum serves it too.
	guests, err := s.c.Cluster.AllGuests(ctx)
	if err != nil {
		return nil, err
	}
	cacheValue(s.c.View, searchedGuestsKey, guests)
	inventory := &volumeSearch{c: s.c, volid: volid}
	if !shared {
		inventory.node = node
	}
	others := slices.DeleteFunc(vmsThatReach(guests, node, shared), func(guest Resource) bool { return slices.Contains(except, guest.VMID) })
	readEach(others, func(guest Resource) { inventory.checkVM(quorate, guest) })
	return inventory.result()
}

// SnapshotUsers describes the snapshots of VMs that refer to a volume, sorted. As with
// [StorageService.VolumeUsers], guests that the token may not read are left out, and the
// response of a VM without such a snapshot is reused for five seconds. So is that method's list of guests.
func (s *StorageService) SnapshotUsers(ctx context.Context, node string, onAllNodes bool, volid string) ([]string, error) {
	ctx = wire.RequireRecentQuorum(ctx)
	guests, isCached := cached(s.c.View, searchedGuestsKey)
	var err error
	if !isCached {
		guests, err = s.c.Cluster.AllGuests(ctx)
	}
	if err != nil {
		return nil, err
	}
	var (
		mu    sync.Mutex
		users []string
		errs  []error
	)
	readEach(vmsThatReach(guests, node, onAllNodes), func(guest Resource) {
		read := func(ctx context.Context) (map[string][]string, error) {
			return s.c.VMs.SnapshotsByVolume(ctx, guest.Node, guest.VMID)
		}
		snapshots, err := shared(ctx, s.c.View, snapshotsKey(guest.Node, guest.VMID), read)
		if len(snapshots[volid]) > 0 {
			snapshots, err = read(ctx)
		}
		name := guest.Describe()
		mu.Lock()
		defer mu.Unlock()
		if err != nil && !apierrors.IsPermission(err) && !apierrors.IsNotFound(err) {
			errs = append(errs, fmt.Errorf("cannot read the snapshots of %s: %w", name, err))
		}
		for _, snapshot := range slices.Compact(snapshots[volid]) {
			users = append(users, fmt.Sprintf("snapshot %q of %s", snapshot, name))
		}
	})
	slices.Sort(users)
	return users, errors.Join(errs...)
}

// searchedGuestsKey has the list of the latest [StorageService.VolumeUsers].
var searchedGuestsKey = viewKey[[]Resource]{viewID{what: "searched guests", ttl: drivesTTL}}

// vmsThatReach selects the VMs that can refer to a volume of a node.
func vmsThatReach(guests []Resource, node string, isShared bool) []Resource {
	return slices.DeleteFunc(slices.Clone(guests), func(guest Resource) bool {
		reachesVolume := isShared || guest.Node == node
		return guest.Type != string(guestconfig.KindVM) || !reachesVolume
	})
}

func snapshotsKey(node string, vmid int) viewKey[map[string][]string] {
	return viewKey[map[string][]string]{viewID{what: "snapshots", node: node, id: strconv.Itoa(vmid), ttl: drivesTTL, showsUsers: true}}
}

// volumeSearch checks which VMs refer to a volume.
type volumeSearch struct {
	c     *Client
	volid string
	// node is the only node that has the volume, or "" if it is shared.
	node string

	mu              sync.Mutex
	users           []VolumeUser
	unchecked, errs []error
}

func (v *volumeSearch) checkVM(ctx context.Context, guest Resource) {
	config, err := v.c.View.drives(ctx, guest.Node, guest.VMID)
	wasRead := err == nil && config != nil
	if wasRead && (config.Lock() != "" || config.SlotOf(v.volid) != "") {
		config, err = v.c.readDrives(ctx, guest.Node, guest.VMID)
	}
	if apierrors.IsNotFound(err) {
		config, err = v.c.ConfigElsewhere(ctx, guest)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if err != nil {
		err = fmt.Errorf("%s may use %s: %w", guest.Describe(), v.volid, err)
	}
	switch {
	case apierrors.IsUnavailable(err), HasOwnership(err, Unreachable):
		v.unchecked = append(v.unchecked, err)
	case err != nil:
		v.errs = append(v.errs, err)
	case config == nil:
	case v.node != "" && config.Node != v.node: // The VM migrated, and refers to that node's volume of the same name.
	case config.SlotOf(v.volid) != "":
		marker, _ := config.Marker()
		v.users = append(v.users, VolumeUser{
			VMID: guest.VMID, Name: cmp.Or(config.Name(), guest.name), Node: config.Node, Slot: config.SlotOf(v.volid), UID: marker.UID,
		})
	}
}

func (v *volumeSearch) result() ([]VolumeUser, error) {
	slices.SortFunc(v.users, func(a, b VolumeUser) int { return a.VMID - b.VMID })
	if err := errors.Join(v.errs...); err != nil {
		return nil, err
	}
	if err := errors.Join(v.unchecked...); err != nil {
		return v.users, &UncheckedVMsError{err}
	}
	return v.users, nil
}

// drives returns a VM's configuration, at most five seconds old, or nil if the token cannot read
// it. A missing VM is an error and is not cached, because another VM may get its VMID.
func (v *View) drives(ctx context.Context, node string, vmid int) (*guestconfig.Config, error) {
	return shared(ctx, v, drivesKey(node, vmid), func(ctx context.Context) (*guestconfig.Config, error) {
		return v.c.readDrives(ctx, node, vmid)
	})
}

// VMWithUID finds the VM in the client's range whose marker has a UID. It leaves out those that cannot be read.
func (v *View) VMWithUID(ctx context.Context, uid string) (owner Guest, found bool, _ error) {
	guests, err := v.Guests(ctx)
	guests = slices.DeleteFunc(slices.Clone(guests), func(guest Resource) bool {
		return guest.Type != string(guestconfig.KindVM) || !v.c.options.VMIDRange.Contains(guest.VMID)
	})
	var mu sync.Mutex
	readEach(guests, func(guest Resource) {
		config, _ := v.drives(ctx, guest.Node, guest.VMID)
		if marker, marked := markerOf(config); marked && marker.UID == uid {
			mu.Lock()
			defer mu.Unlock()
			owner, found = Guest{Kind: guestconfig.KindVM, VMID: guest.VMID, Node: guest.Node, UID: uid}, true
		}
	})
	return owner, found, err
}

func drivesKey(node string, vmid int) viewKey[*guestconfig.Config] {
	return viewKey[*guestconfig.Config]{viewID{what: "drives", node: node, id: strconv.Itoa(vmid), ttl: drivesTTL, showsUsers: true}}
}

func (c *Client) readDrives(ctx context.Context, node string, vmid int) (*guestconfig.Config, error) {
	config, err := c.VMs.Pending(ctx, node, vmid)
	if apierrors.IsPermission(err) {
		return nil, nil
	}
	return config, err
}

// ConfigElsewhere returns the configuration of a guest that has left its node since the list was
// read, as in a migration. It returns nil if the guest no longer exists or the token cannot read
// it.
func (c *Client) ConfigElsewhere(ctx context.Context, guest Resource) (*guestconfig.Config, error) {
	where := Guest{Kind: guestconfig.Kind(guest.Type), VMID: guest.VMID}
	s, err := c.Gate.Observe(ctx, where)
	if err == nil && apierrors.IsBalanced(s.noQuorum) { // Gone or hidden makes no difference here, and the list proves one of them.
		if _, isListed, failed := c.Gate.listed(c.withQuorum(ctx), guest.VMID); failed == nil && !isListed {
			return nil, nil
		}
	}
	if err == nil && s.ownership == Unreachable {
		err = c.Gate.Refusal(where, s)
	}
	return s.config, err
}
