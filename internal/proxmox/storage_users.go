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
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// VolumeUser is a guest whose configuration refers to a volume.
type VolumeUser struct {
	Kind guestconfig.Kind
	VMID int
	Name string
	Node string
	// Slot is the drive or mount point that contains the volume. It is "" if only Snapshots refer to the volume.
	Slot      string
	Snapshots []string
	// UID is the UID in the guest's marker, or "" for an unmanaged guest.
	UID string
}

func (u VolumeUser) String() string {
	return fmt.Sprintf("%s (at %s)", NameGuest(u.Kind, u.VMID, u.Name, u.Node), u.Slot)
}

// UncheckedVMsError reports that some guests may use a volume, but could not be checked because their node
// is unreachable.
type UncheckedVMsError struct{ Err error }

func (e *UncheckedVMsError) Error() string { return e.Err.Error() }

// Unwrap returns the joined errors of those VMs.
func (e *UncheckedVMsError) Unwrap() error { return e.Err }

// IsUncheckedVMs reports whether the only problem is that some VMs could not be checked.
func IsUncheckedVMs(err error) bool {
	return errors.As(err, new(*UncheckedVMsError))
}

// drivesTTL is how long after the end of a scan its configurations are trusted to show that a volume is unused.
const drivesTTL = 5 * time.Second

// VolumeSearch selects where to search for the users of a volume. The drives of VMs are always searched.
type VolumeSearch struct {
	VolID string
	// Node has the volume. Unless IsShared is set, only that node's guests can use it.
	Node     string
	IsShared bool
	// Except is the VMID of a guest that is not read, such as the volume's owner, or 0.
	Except                    int
	InContainers, InSnapshots bool
}

// VolumeUsers returns the sorted list of guests whose current or pending configuration refers to a volume. Guests that the
// token cannot read are omitted. If some are unreachable, it returns the users that it found and an [*UncheckedVMsError].
//
// The guest list is never cached. The configurations of a scan are cached for five seconds after its end, and a deletion
// gets only what was read since its [View.ForDeletion]. A guest is read again if it refers to the volume or is locked, and
// this client's own changes are seen immediately.
func (s *StorageService) VolumeUsers(ctx context.Context, search VolumeSearch) ([]VolumeUser, error) {
	quorate := s.c.withQuorum(ctx) // It begins before the list, so that the list's check of the quorum serves it too.
	guests, err := s.c.Cluster.AllGuests(ctx)
	if err != nil {
		return nil, err
	}
	cacheValue(s.c.View, searchedGuestsKey, guests)
	return volumeScan{search, s.c}.run(quorate, guests)
}

// SnapshotUsers describes the snapshots of VMs that refer to a volume, sorted. It is meant to follow
// [StorageService.VolumeUsers], whose list of guests and configurations it reuses.
func (s *StorageService) SnapshotUsers(ctx context.Context, search VolumeSearch) ([]string, error) {
	ctx = wire.RequireRecentQuorum(ctx)
	guests, isCached := cached(s.c.View, searchedGuestsKey)
	var err error
	if !isCached {
		guests, err = s.c.Cluster.AllGuests(ctx)
	}
	if err != nil {
		return nil, err
	}
	search.InSnapshots = true
	users, err := volumeScan{search, s.c}.run(ctx, guests)
	var snapshots []string
	for _, user := range users {
		for _, snapshot := range user.Snapshots {
			snapshots = append(snapshots, fmt.Sprintf("snapshot %q of %s", snapshot, NameGuest(user.Kind, user.VMID, user.Name, user.Node)))
		}
	}
	slices.Sort(snapshots)
	return snapshots, err
}

// searchedGuestsKey has the list of the latest [StorageService.VolumeUsers].
var searchedGuestsKey = viewKey[[]Resource]{viewID{what: "searched guests", ttl: drivesTTL}}

// volumeScan carries out a [VolumeSearch].
type volumeScan struct {
	VolumeSearch
	c *Client
}

func (s volumeScan) run(ctx context.Context, guests []Resource) ([]VolumeUser, error) {
	ctx, end := s.c.View.BeginScan(ctx)
	defer end()
	var (
		mu              sync.Mutex
		users           []VolumeUser
		unchecked, errs []error
	)
	readEach(slices.DeleteFunc(slices.Clone(guests), s.skips), func(guest Resource) {
		user, err := s.check(ctx, guest)
		if err != nil {
			err = fmt.Errorf("%s may use %s: %w", guest.Describe(), s.VolID, err)
		}
		mu.Lock()
		defer mu.Unlock()
		switch {
		case apierrors.IsUnavailable(err), HasOwnership(err, Unreachable):
			unchecked = append(unchecked, err)
		case err != nil:
			errs = append(errs, err)
		case user.Slot != "" || len(user.Snapshots) > 0:
			users = append(users, user)
		}
	})
	slices.SortFunc(users, func(a, b VolumeUser) int { return a.VMID - b.VMID })
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	if err := errors.Join(unchecked...); err != nil {
		return users, &UncheckedVMsError{err}
	}
	return users, nil
}

func (s volumeScan) skips(guest Resource) bool {
	isSearched := s.InContainers || guest.Type == string(guestconfig.KindVM)
	return !isSearched || guest.VMID == s.Except || !s.isReachedFrom(guest.Node)
}

// isReachedFrom reports whether a node has the volume. On a local storage, the same ID names another volume on each node.
func (s volumeScan) isReachedFrom(node string) bool { return s.IsShared || node == s.Node }

// check returns how a guest refers to the volume. It follows a guest that has migrated since it was listed.
func (s volumeScan) check(ctx context.Context, guest Resource) (user VolumeUser, _ error) {
	config, err := s.c.View.drives(ctx, guest)
	if config != nil && (config.Lock() != "" || s.slotIn(config) != "") {
		config, err = s.c.readDrives(ctx, guest)
	}
	if err == nil {
		user, err = s.userIn(ctx, guest, config)
	}
	if !apierrors.IsNotFound(err) {
		return user, err
	}
	if config, err = s.c.ConfigElsewhere(ctx, guest); err != nil {
		return VolumeUser{}, err
	}
	return s.userIn(ctx, guest, config)
}

// userIn returns how a configuration, which may be nil, and its snapshots refer to the volume.
func (s volumeScan) userIn(ctx context.Context, guest Resource, config *guestconfig.Config) (VolumeUser, error) {
	if config == nil || !s.isReachedFrom(config.Node) {
		return VolumeUser{}, nil
	}
	snapshots, err := s.snapshotsIn(ctx, config)
	marker, _ := config.Marker()
	return VolumeUser{
		Kind: config.Kind, VMID: guest.VMID, Name: cmp.Or(config.Name(), guest.name), Node: config.Node, UID: marker.UID,
		Slot: s.slotIn(config), Snapshots: snapshots,
	}, err
}

func (s volumeScan) slotIn(config *guestconfig.Config) string {
	if config.Kind != guestconfig.KindContainer {
		return config.SlotOf(s.VolID)
	}
	for _, values := range []map[string]string{config.Pending, config.Current} {
		for slot, value := range values {
			if guestconfig.IsMount(slot) && codec.VolumeIn(value) == s.VolID {
				return slot
			}
		}
	}
	return ""
}

// snapshotsIn returns the snapshots that have the volume. Even a guest without a parent snapshot may have some, on a branch
// that it was rolled back from.
func (s volumeScan) snapshotsIn(ctx context.Context, config *guestconfig.Config) ([]string, error) {
	if !s.InSnapshots {
		return nil, nil
	}
	snapshots, err := s.c.View.SnapshotsByVolume(ctx, config)
	if len(snapshots[s.VolID]) > 0 { // That of a container's backup may be gone by now.
		snapshots, err = s.c.Guests(config.Kind).SnapshotsByVolume(ctx, config.Node, config.VMID)
	}
	if apierrors.IsPermission(err) {
		return nil, nil
	}
	return slices.Compact(snapshots[s.VolID]), err
}

// drives returns a guest's configuration for a scan, or nil if the token cannot read it. A missing guest is an error and
// is not cached, because another guest may get its VMID.
func (v *View) drives(ctx context.Context, guest Resource) (*guestconfig.Config, error) {
	return shared(ctx, v, drivesKey(guest.Node, guest.VMID), func(ctx context.Context) (*guestconfig.Config, error) {
		return v.c.readDrives(ctx, guest)
	})
}

// scannedConfig is [View.GuestConfig], unless a search for a volume has just read the guest.
func (v *View) scannedConfig(ctx context.Context, guest Resource) (*guestconfig.Config, error) {
	if config, _ := cached(v, drivesKey(guest.Node, guest.VMID)); config != nil && !isForDeletion(ctx) {
		return config, nil
	}
	return v.GuestConfig(ctx, guestconfig.Kind(guest.Type), guest.Node, guest.VMID)
}

// VMWithUID finds the VM in the client's range whose marker has a UID. It leaves out those that cannot be read.
func (v *View) VMWithUID(ctx context.Context, uid string) (owner Guest, found bool, _ error) {
	guests, err := v.Guests(ctx)
	guests = slices.DeleteFunc(slices.Clone(guests), func(guest Resource) bool {
		return guest.Type != string(guestconfig.KindVM) || !v.c.options.VMIDRange.Contains(guest.VMID)
	})
	ctx, end := v.BeginScan(ctx)
	defer end()
	var mu sync.Mutex
	readEach(guests, func(guest Resource) {
		config, _ := v.drives(ctx, guest)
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

func (c *Client) readDrives(ctx context.Context, guest Resource) (*guestconfig.Config, error) {
	config, err := c.Pending(ctx, guestconfig.Kind(guest.Type), guest.Node, guest.VMID)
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
