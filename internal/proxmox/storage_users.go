package proxmox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// VolumeUser is a VM that names a volume in its configuration.
type VolumeUser struct {
	VMID int
	Name string
	Node string
	// Slot is the drive that holds it.
	Slot string
	// UID is what the VM's marker says, "" where it is nobody's.
	UID string
}

func (u VolumeUser) String() string {
	return fmt.Sprintf("%s (at %s)", NameGuest(guestconfig.KindVM, u.VMID, u.Name, u.Node), u.Slot)
}

// UnaskedError says that VMs may use a volume: they are on a node that cannot be
// asked.
type UnaskedError struct{ Err error }

func (e *UnaskedError) Error() string { return e.Err.Error() }

// Unwrap returns how each of them was not to be asked.
func (e *UnaskedError) Unwrap() error { return e.Err }

// IsUnasked reports whether all that is wrong is that some VMs could not be asked.
func IsUnasked(err error) bool {
	var unasked *UnaskedError
	return errors.As(err, &unasked)
}

// drivesLife is how long a VM's word that it does not name a volume is good for
// that volume to be deleted.
const drivesLife = 5 * time.Second

// VolumeUsers lists the VMs that name a volume, in force or pending, sorted. A
// volume of a storage that is not shared is used on its node alone. Guests that
// the token may not read are left out. Where VMs could not be asked the error is
// an [*UnaskedError], beside the users that were found.
//
// What nobody uses may be deleted, so that the list of guests is always read,
// and a VM's configuration is at most five seconds old: those who delete many
// volumes at once read each VM once. One that names the volume, or whose lock
// says that it is being changed, is asked again, and our own changes are seen at
// once.
func (s *StorageService) VolumeUsers(ctx context.Context, node string, shared bool, volid string) ([]VolumeUser, error) {
	ctx = s.c.Proving(ctx)
	guests, err := s.c.Cluster.Resources(ctx, "vm")
	if err != nil {
		return nil, err
	}
	census := &volumeCensus{c: s.c, volid: volid}
	if !shared {
		census.node = node
	}
	guests = slices.DeleteFunc(guests, func(guest Resource) bool {
		return guest.Type != string(guestconfig.KindVM) || !shared && guest.Node != node
	})
	readEach(guests, func(guest Resource) { census.ask(ctx, guest) })
	return census.result()
}

// SnapshotUsers describes the snapshots of VMs that refer to a volume, sorted. As with
// [StorageService.VolumeUsers], guests that the token may not read are left out, and the
// response of a VM without such a snapshot is reused for five seconds.
func (s *StorageService) SnapshotUsers(ctx context.Context, node string, onAllNodes bool, volid string) ([]string, error) {
	ctx = s.c.Proving(ctx)
	guests, err := s.c.Cluster.Resources(ctx, "vm")
	if err != nil {
		return nil, err
	}
	guests = slices.DeleteFunc(guests, func(guest Resource) bool {
		return guest.Type != string(guestconfig.KindVM) || !onAllNodes && guest.Node != node
	})
	var (
		mu    sync.Mutex
		users []string
		errs  []error
	)
	readEach(guests, func(guest Resource) {
		read := func(ctx context.Context) (map[string][]string, error) {
			return s.c.VMs.SnapshotsByVolume(ctx, guest.Node, guest.VMID)
		}
		snapshots, err := shared(ctx, s.c.View, snapshotsKey(guest.Node, guest.VMID), read)
		if len(snapshots[volid]) > 0 {
			snapshots, err = read(ctx)
		}
		name := NameGuest(guestconfig.KindVM, guest.VMID, guest.Name, guest.Node)
		mu.Lock()
		defer mu.Unlock()
		if err != nil && !apierrors.IsPermission(err) && !apierrors.IsNotFound(err) {
			errs = append(errs, fmt.Errorf("read the snapshots of %s: %w", name, err))
		}
		for _, snapshot := range slices.Compact(snapshots[volid]) {
			users = append(users, fmt.Sprintf("snapshot %q of %s", snapshot, name))
		}
	})
	slices.Sort(users)
	return users, errors.Join(errs...)
}

func snapshotsKey(node string, vmid int) viewKey[map[string][]string] {
	return viewKey[map[string][]string]{viewPlace{what: "snapshots", node: node, id: strconv.Itoa(vmid), life: drivesLife}}
}

// volumeCensus asks VMs whether they name a volume.
type volumeCensus struct {
	c     *Client
	volid string
	// node is the only one where the volume is; "" where it is on all.
	node string

	mu            sync.Mutex
	users         []VolumeUser
	unasked, errs []error
}

func (v *volumeCensus) ask(ctx context.Context, guest Resource) {
	config, err := v.c.View.drives(ctx, guest.Node, guest.VMID)
	if err == nil && config != nil && (config.Lock() != "" || config.SlotOf(v.volid) != "") {
		config, err = v.c.readDrives(ctx, guest.Node, guest.VMID)
	}
	if apierrors.IsNotFound(err) {
		config, err = v.c.ConfigElsewhere(ctx, guest)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if err != nil {
		err = fmt.Errorf("%s may use %s: %w", NameGuest(guestconfig.KindVM, guest.VMID, guest.Name, guest.Node), v.volid, err)
	}
	switch {
	case apierrors.IsUnavailable(err), HasOwnership(err, Unreachable):
		v.unasked = append(v.unasked, err)
	case err != nil:
		v.errs = append(v.errs, err)
	case config == nil:
	case v.node != "" && config.Node != v.node: // It moved, and means one of that name there.
	case config.SlotOf(v.volid) != "":
		marker, _ := config.Marker()
		v.users = append(v.users, VolumeUser{
			VMID: guest.VMID, Name: guest.Name, Node: config.Node, Slot: config.SlotOf(v.volid), UID: marker.UID,
		})
	}
}

func (v *volumeCensus) result() ([]VolumeUser, error) {
	slices.SortFunc(v.users, func(a, b VolumeUser) int { return a.VMID - b.VMID })
	if err := errors.Join(v.errs...); err != nil {
		return nil, err
	}
	if err := errors.Join(v.unasked...); err != nil {
		return v.users, &UnaskedError{err}
	}
	return v.users, nil
}

// drives is a VM's configuration as it was at most five seconds ago; nil where the
// token may not read it. That there is no such VM is an error, which is not kept:
// another one may get the id.
func (v *View) drives(ctx context.Context, node string, vmid int) (*guestconfig.Config, error) {
	return shared(ctx, v, drivesKey(node, vmid), func(ctx context.Context) (*guestconfig.Config, error) {
		return v.c.readDrives(ctx, node, vmid)
	})
}

func drivesKey(node string, vmid int) viewKey[*guestconfig.Config] {
	return viewKey[*guestconfig.Config]{viewPlace{what: "drives", node: node, id: strconv.Itoa(vmid), life: drivesLife}}
}

func (c *Client) readDrives(ctx context.Context, node string, vmid int) (*guestconfig.Config, error) {
	config, err := c.VMs.Pending(ctx, node, vmid)
	if apierrors.IsPermission(err) {
		return nil, nil
	}
	return config, err
}

// ConfigElsewhere is the configuration of a guest that has left its node since the
// list was read, as one does that migrates; nil where it is gone, or the token may
// not read it.
func (c *Client) ConfigElsewhere(ctx context.Context, guest Resource) (*guestconfig.Config, error) {
	where := Guest{Kind: guestconfig.Kind(guest.Type), VMID: guest.VMID}
	s, err := c.Gate.Look(ctx, where)
	if err == nil && s.ownership == Unreachable {
		err = c.Gate.Refusal(where, s)
	}
	return s.config, err
}
