package proxmox

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// GuestService has the calls that are common to VMs and containers.
type GuestService struct {
	c    *Client
	kind guestconfig.Kind
}

// Guests returns the service for a kind of guest.
func (c *Client) Guests(kind guestconfig.Kind) *GuestService {
	if kind == guestconfig.KindContainer {
		return &c.Containers.GuestService
	}
	return &c.VMs.GuestService
}

// Pending reads a VM's or container's current values, pending changes and digest in one call.
func (c *Client) Pending(ctx context.Context, kind guestconfig.Kind, node string, vmid int) (*guestconfig.Config, error) {
	return c.Guests(kind).Pending(ctx, node, vmid)
}

// Status reads the status of a VM or container, including whether it is paused. This is a protected
// call in PVE, so use it only where needed.
func (c *Client) Status(ctx context.Context, kind guestconfig.Kind, node string, vmid int) (GuestStatus, error) {
	return c.Guests(kind).Status(ctx, node, vmid)
}

// GuestStatus is a guest's current state as its node reports it.
type GuestStatus struct {
	VMID int    `json:"vmid"`
	Name string `json:"name"`
	// Status is "running" or "stopped".
	Status string `json:"status"`
	// QMPStatus distinguishes "paused" and other states from "running". Only [GuestService.Status]
	// sets it.
	QMPStatus string     `json:"qmpstatus"`
	Template  codec.Bool `json:"template"`
	Lock      string     `json:"lock"`
	// Tags are separated by ";".
	Tags   string    `json:"tags"`
	Uptime codec.Int `json:"uptime"`
	PID    codec.Int `json:"pid"`
	// HA is the guest's HA state. Only [GuestService.Status] sets it.
	HA HAManaged `json:"ha"`
	// Drives has the statistics of a running VM's drives, by slot. Only [GuestService.Status] sets
	// it, and not if QEMU takes over two seconds to respond.
	Drives map[string]DriveStatistics `json:"blockstat"`
	// QEMUVersion is set under the same conditions, also for a VM without drives.
	QEMUVersion string `json:"running-qemu"`
}

// DriveStatistics are the totals of a drive since its VM was started.
type DriveStatistics struct {
	Reads     codec.Int `json:"rd_operations"`
	ReadBytes codec.Int `json:"rd_bytes"`
}

// Running reports whether the guest is running or paused.
func (s GuestStatus) Running() bool { return s.Status == "running" }

// Paused reports whether the guest's CPUs are stopped. It is valid only for a status read by
// [GuestService.Status].
func (s GuestStatus) Paused() bool { return s.QMPStatus == "paused" }

// Halted returns the state of a VM whose process runs and whose CPUs do not, such as "paused" or "io-error", or
// else "". It is valid only for a status read by [GuestService.Status].
func (s GuestStatus) Halted() string {
	if !s.Running() || s.QMPStatus == StatusRunning {
		return ""
	}
	return s.QMPStatus
}

// ConfigUpdate is a change of a guest's configuration.
type ConfigUpdate struct {
	Set map[string]string
	// Delete resets keys to PVE's defaults. A disk becomes "unusedN".
	Delete []string
	// Revert drops pending changes.
	Revert []string
}

// ShutdownOptions configures a guest's shutdown.
type ShutdownOptions struct {
	// Timeout is how long the guest may take, rounded up to whole seconds. 0 means PVE's default.
	Timeout time.Duration
	// ForceStop stops the guest if it does not shut down in time.
	ForceStop bool
}

// DeleteOptions selects what is deleted along with the guest.
type DeleteOptions struct {
	// Purge also removes the guest from the backup, replication and HA configuration.
	Purge bool
	// DestroyUnreferencedDisks deletes volumes that have the guest's VMID but are not in its
	// configuration.
	DestroyUnreferencedDisks bool
}

// OutOfRangeError reports a VMID outside the client's range. It is returned before any call.
type OutOfRangeError struct {
	VMID  int
	Range VMIDRange
}

func (e *OutOfRangeError) Error() string {
	if !e.Range.Configured() {
		return fmt.Sprintf("cannot create guest %d: no VMID range is configured", e.VMID)
	}
	return fmt.Sprintf("VMID %d is outside the range %s", e.VMID, e.Range)
}

// List reads the guests of the service's kind on a node, bypassing the cache. It omits guests that
// the token cannot read.
func (s *GuestService) List(ctx context.Context, node string) ([]GuestStatus, error) {
	var guests []GuestStatus
	err := s.c.get(ctx, at("nodes", node, string(s.kind)), nil, &guests)
	return guests, err
}

// Status reads a guest's status, including whether it is paused. This is a protected call in PVE,
// so use it only where needed.
func (s *GuestService) Status(ctx context.Context, node string, vmid int) (GuestStatus, error) {
	var status GuestStatus
	err := s.c.get(ctx, s.path(node, vmid, "status", "current"), nil, &status)
	return status, err
}

// Config reads a guest's configuration with pending changes merged in.
func (s *GuestService) Config(ctx context.Context, node string, vmid int) (*guestconfig.Config, error) {
	var values map[string]json.RawMessage
	if err := s.c.get(ctx, s.path(node, vmid, "config"), nil, &values); err != nil {
		return nil, err
	}
	config := guestconfig.New(s.kind, node, vmid)
	for key, raw := range values {
		if value, err := codec.Scalar(raw); err == nil {
			config.Set(key, value)
		}
	}
	config.HideSetup()
	return config, nil
}

// Pending reads a guest's current values, pending changes and digest in one call.
func (s *GuestService) Pending(ctx context.Context, node string, vmid int) (*guestconfig.Config, error) {
	var items []struct {
		Key     string      `json:"key"`
		Value   *codec.Text `json:"value"`
		Pending *codec.Text `json:"pending"`
		// Delete is 1, or 2 for a deletion that removes the volume.
		Delete codec.Int `json:"delete"`
	}
	if err := s.c.get(ctx, s.path(node, vmid, "pending"), nil, &items); err != nil {
		return nil, err
	}
	config := guestconfig.New(s.kind, node, vmid)
	for _, item := range items {
		if item.Value != nil {
			config.Set(item.Key, string(*item.Value))
		}
		if item.Pending != nil && item.Key != "meta" { // An unfinished restore leaves meta pending, and PVE never applies it.
			config.Pending[item.Key] = string(*item.Pending)
		}
		if item.Delete != 0 {
			config.PendingDelete = append(config.PendingDelete, item.Key)
		}
		if item.Delete > 1 {
			config.PendingDestroy = append(config.PendingDestroy, item.Key)
		}
	}
	slices.Sort(config.PendingDelete)
	config.HideSetup()
	return config, nil
}

func (s *GuestService) path(node string, vmid int, rest ...string) wire.Route {
	return at(append([]string{"nodes", node, string(s.kind), strconv.Itoa(vmid)}, rest...)...)
}

// CloneRequest describes a clone to create.
type CloneRequest struct {
	// TemplateNode is the template's node, and Template its VMID.
	TemplateNode string
	Template     int
	NewID        int
	Name         string
	Description  string
	// Target is the clone's node, or "" for the template's node. Another node requires the template
	// to be on shared storage.
	Target string
	// Storage and Format apply to full clones, Format only to VMs.
	Storage string
	Pool    string
	Full    bool
	Format  string
	// LimitKiB is the bandwidth limit in KiB/s, or 0 for PVE's own.
	LimitKiB int
}

// nameParams maps each kind of guest to the PVE parameter for its name.
var nameParams = map[guestconfig.Kind]string{guestconfig.KindVM: "name", guestconfig.KindContainer: "hostname"}

// Clone starts a clone. The VMID must be unused, so no permission from the gate is needed. A VMID
// outside the client's range is rejected before any call. The task's UPID contains the template's
// VMID, not the clone's.
func (s *GuestService) Clone(ctx context.Context, r CloneRequest) (codec.UPID, error) {
	if allowed := s.c.VMIDRange(); !allowed.Contains(r.NewID) {
		return codec.UPID{}, &OutOfRangeError{VMID: r.NewID, Range: allowed}
	}
	params := url.Values{"newid": {strconv.Itoa(r.NewID)}, "full": {codec.FormatBool(r.Full)}}
	for name, value := range map[string]string{
		nameParams[s.kind]: r.Name, "description": r.Description, "target": r.Target,
		"storage": r.Storage, "pool": r.Pool, "format": r.Format,
	} {
		setNonEmpty(params, name, value)
	}
	setLimit(params, r.LimitKiB)
	defer s.c.View.dropGuest(r.TemplateNode, r.NewID)
	defer s.c.View.dropGuest(r.Target, r.NewID)
	return s.c.startTask(ctx, http.MethodPost, s.path(r.TemplateNode, r.Template, "clone"), params)
}

// setLimit sets a bandwidth limit in KiB/s. PVE would treat 0 as unlimited.
func setLimit(params url.Values, kib int) {
	if kib > 0 {
		params.Set("bwlimit", strconv.Itoa(kib))
	}
}

// RestoreRequest describes a guest to restore from a backup.
type RestoreRequest struct {
	// Settings override those in the backup. If they have a root volume, a container gets only their mount points.
	Settings map[string]string
	// Credentials replace those in a container's backup. PVE ignores them before 9.3.
	Credentials RootCredentials
	// KeepsIdentity keeps the MAC addresses and the system UUID in the backup. Otherwise the guest gets new ones.
	KeepsIdentity bool
	// IsTemporary is set for a guest that is destroyed again. It gets neither the backup's protection and start at boot, nor
	// its tags, which would make it a member of the original's groups.
	IsTemporary bool

	Node string
	VMID int
	// Archive is a volume with the content type "backup".
	Archive string
	// Name and Description override those in the backup.
	Name, Description string
	// Storage is the target for all volumes. If it is "", a VM's volumes go to their original
	// storages. It is required for a container.
	Storage string
	Pool    string
	// LimitKiB is the bandwidth limit in KiB/s, or 0 for PVE's own.
	LimitKiB int
}

// Restore starts restoring a backup to a new guest.
// The VMID must be unused, so no permission from the gate is needed. A VMID outside the client's
// range is rejected before any call. The task's UPID contains the new VMID.
//
// PVE writes the name and description after it has restored the data. On failure it removes a
// container, but leaves an empty VM behind ([guestconfig.Config.IsBlank]).
func (s *GuestService) Restore(ctx context.Context, r RestoreRequest) (codec.UPID, error) {
	if allowed := s.c.VMIDRange(); !allowed.Contains(r.VMID) {
		return codec.UPID{}, &OutOfRangeError{VMID: r.VMID, Range: allowed}
	}
	params := url.Values{"vmid": {strconv.Itoa(r.VMID)}, "unique": {codec.FormatBool(!r.KeepsIdentity)}}
	if s.kind == guestconfig.KindContainer {
		params.Set("ostemplate", r.Archive)
		params.Set("restore", codec.FormatBool(true))
	} else {
		params.Set("archive", r.Archive)
	}
	for name, value := range map[string]string{nameParams[s.kind]: r.Name, "description": r.Description, "storage": r.Storage, "pool": r.Pool} {
		setNonEmpty(params, name, value)
	}
	setNonEmpty(params, "password", r.Credentials.Password)
	setNonEmpty(params, "ssh-public-keys", strings.Join(r.Credentials.SSHKeys, "\n"))
	if r.IsTemporary {
		params.Set("onboot", codec.FormatBool(false))
		params.Set("protection", codec.FormatBool(false))
		params.Set("tags", "temporary")
	}
	for key, value := range r.Settings {
		params.Set(key, value)
	}
	setLimit(params, r.LimitKiB)
	defer s.c.View.dropGuest(r.Node, r.VMID)
	upid, err := s.c.startTask(ctx, http.MethodPost, at("nodes", r.Node, string(s.kind)), params)
	if len(r.Settings) > 0 {
		grant{kind: s.kind, node: r.Node, vmid: r.VMID}.record(ctx, Write{Op: OpCreate, Update: ConfigUpdate{Set: r.Settings}}, err)
	}
	return upid, err
}

// Snapshot is a saved state that a guest can be rolled back to.
type Snapshot struct {
	Name        string `json:"name"`
	Description string `json:"description"`
	// Time is the creation time in Unix seconds.
	Time codec.Int `json:"snaptime"`
	// Memory is set if the snapshot includes the VM's memory.
	Memory codec.Bool `json:"vmstate"`
}

// Snapshots lists a guest's snapshots, oldest first.
func (s *GuestService) Snapshots(ctx context.Context, node string, vmid int) ([]Snapshot, error) {
	var snapshots []Snapshot
	if err := s.c.get(ctx, s.path(node, vmid, "snapshot"), nil, &snapshots); err != nil {
		return nil, err
	}
	// PVE lists the current state under this name.
	snapshots = slices.DeleteFunc(snapshots, func(snapshot Snapshot) bool { return snapshot.Name == "current" })
	slices.SortFunc(snapshots, func(a, b Snapshot) int { return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.Name, b.Name)) })
	return snapshots, nil
}

// SnapshotNames returns the names of the snapshots.
func SnapshotNames(snapshots []Snapshot) []string {
	names := make([]string, len(snapshots))
	for i, snapshot := range snapshots {
		names[i] = snapshot.Name
	}
	return names
}

// CanSnapshot reports whether all of a guest's volumes are on storages that support snapshots.
func (s *GuestService) CanSnapshot(ctx context.Context, node string, vmid int) (bool, error) {
	var response struct {
		HasFeature codec.Bool `json:"hasFeature"`
	}
	err := s.c.get(ctx, s.path(node, vmid, "feature"), url.Values{"feature": {"snapshot"}}, &response)
	return bool(response.HasFeature), err
}

// SnapshotsByVolume returns the names of a guest's snapshots that refer to each volume or ISO
// image, by volume ID. It makes one call, plus one per snapshot.
func (s *GuestService) SnapshotsByVolume(ctx context.Context, node string, vmid int) (map[string][]string, error) {
	snapshots, err := s.Snapshots(ctx, node, vmid)
	if err != nil {
		return nil, err
	}
	names := map[string][]string{}
	for _, snapshot := range snapshots {
		volumes, err := s.SnapshotVolumes(ctx, node, vmid, snapshot.Name)
		if err != nil && !s.lostSnapshot(ctx, node, vmid, snapshot.Name, err) {
			return nil, err
		}
		for _, volid := range volumes {
			names[volid] = append(names[volid], snapshot.Name)
		}
	}
	return names, nil
}

// lostSnapshot reports whether a snapshot could not be read because it was deleted after it was
// listed, as at the end of a container's backup.
func (s *GuestService) lostSnapshot(ctx context.Context, node string, vmid int, name string, cause error) bool {
	if apierrors.IsUnavailable(cause) {
		return false
	}
	snapshots, err := s.Snapshots(ctx, node, vmid)
	return err == nil && !slices.Contains(SnapshotNames(snapshots), name)
}

// SnapshotVolumes returns the sorted IDs of the volumes and images in a snapshot.
func (s *GuestService) SnapshotVolumes(ctx context.Context, node string, vmid int, name string) ([]string, error) {
	var values map[string]json.RawMessage
	if err := s.c.get(ctx, s.path(node, vmid, "snapshot", name, "config"), nil, &values); err != nil {
		return nil, fmt.Errorf("cannot read snapshot %s: %w", name, err)
	}
	var volumes []string
	for slot, raw := range values {
		value, err := codec.Scalar(raw)
		isVolumeSlot := guestconfig.VolumeSlots.Has(slot) || guestconfig.IsMount(slot)
		if volid := codec.VolumeIn(value); err == nil && volid != "" && isVolumeSlot {
			volumes = append(volumes, volid)
		}
	}
	slices.Sort(volumes)
	return slices.Compact(volumes), nil
}
