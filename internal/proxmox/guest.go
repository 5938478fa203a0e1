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
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// GuestService is what the services of both kinds of guests have in common.
type GuestService struct {
	c    *Client
	kind guestconfig.Kind
}

// Guests is the service for a kind of guests.
func (c *Client) Guests(kind guestconfig.Kind) *GuestService {
	if kind == guestconfig.KindContainer {
		return &c.Containers.GuestService
	}
	return &c.VMs.GuestService
}

// Pending reads the configuration of a guest of either kind: values in force,
// pending changes and the digest in one call.
func (c *Client) Pending(ctx context.Context, kind guestconfig.Kind, node string, vmid int) (*guestconfig.Config, error) {
	return c.Guests(kind).Pending(ctx, node, vmid)
}

// Status reads the state of a guest of either kind, paused or not. It is a
// protected call: use it only where that is needed.
func (c *Client) Status(ctx context.Context, kind guestconfig.Kind, node string, vmid int) (GuestStatus, error) {
	return c.Guests(kind).Status(ctx, node, vmid)
}

// GuestStatus is a guest's state as its node sees it now.
type GuestStatus struct {
	VMID int    `json:"vmid"`
	Name string `json:"name"`
	// Status is "running" or "stopped".
	Status string `json:"status"`
	// QMPStatus tells "paused" and others from "running"; only Status fills it.
	QMPStatus string     `json:"qmpstatus"`
	Template  codec.Bool `json:"template"`
	Lock      string     `json:"lock"`
	// Tags are separated by ";".
	Tags   string    `json:"tags"`
	Uptime codec.Int `json:"uptime"`
	PID    codec.Int `json:"pid"`
	// HA is what the HA manager makes of the guest; only Status fills it.
	HA HAManaged `json:"ha"`
}

// Running reports whether the guest runs (or is paused).
func (s GuestStatus) Running() bool { return s.Status == "running" }

// Paused reports whether the guest's processors are stopped. Only a status read
// by Status can tell.
func (s GuestStatus) Paused() bool { return s.QMPStatus == "paused" }

// ConfigUpdate is a change of a guest's configuration.
type ConfigUpdate struct {
	Set map[string]string
	// Delete returns keys to PVE's default; a disk becomes "unusedN".
	Delete []string
	// Revert drops pending changes.
	Revert []string
}

// ShutdownOptions is how to shut a guest down.
type ShutdownOptions struct {
	// Timeout is how long the guest may take, whole seconds; 0 is PVE's default.
	Timeout time.Duration
	// ForceStop stops the guest when it has not shut down in time.
	ForceStop bool
}

// DeleteOptions says what goes with the guest.
type DeleteOptions struct {
	// Purge removes it from backup, replication and HA configuration too.
	Purge bool
	// DestroyUnreferencedDisks removes volumes with its vmid that its
	// configuration does not name.
	DestroyUnreferencedDisks bool
}

// OutOfRangeError is a guest id outside the client's range: refused before any
// call.
type OutOfRangeError struct {
	VMID  int
	Range VMIDRange
}

func (e *OutOfRangeError) Error() string {
	if !e.Range.Configured() {
		return fmt.Sprintf("cannot create guest %d: no range of guest ids is configured", e.VMID)
	}
	return fmt.Sprintf("guest id %d lies outside the range %s", e.VMID, e.Range)
}

// List reads the guests of the service's kind on a node, live. Guests that the
// token may not read are left out.
func (s *GuestService) List(ctx context.Context, node string) ([]GuestStatus, error) {
	var guests []GuestStatus
	err := s.c.get(ctx, at("nodes", node, string(s.kind)), nil, &guests)
	return guests, err
}

// Status reads a guest's state, paused or not. It is a protected call: use it only
// where that is needed.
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
	return config, nil
}

// Pending reads a guest's configuration: values in force, pending changes and the
// digest in one call.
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
		if item.Pending != nil {
			config.Pending[item.Key] = string(*item.Pending)
		}
		if item.Delete != 0 {
			config.PendingDelete = append(config.PendingDelete, item.Key)
		}
	}
	slices.Sort(config.PendingDelete)
	return config, nil
}

func (s *GuestService) path(node string, vmid int, rest ...string) wire.Route {
	return at(append([]string{"nodes", node, string(s.kind), strconv.Itoa(vmid)}, rest...)...)
}

// CloneRequest asks for a clone.
type CloneRequest struct {
	// TemplateNode is where the template is, Template its vmid.
	TemplateNode string
	Template     int
	NewID        int
	Name         string
	Description  string
	// Target is the node for the clone, "" for the template's own; another
	// node needs the template on a shared storage.
	Target string
	// Storage and Format apply to full clones, the latter to those of VMs.
	Storage string
	Pool    string
	Full    bool
	Format  string
}

// nameParams are what PVE calls a guest's name.
var nameParams = map[guestconfig.Kind]string{guestconfig.KindVM: "name", guestconfig.KindContainer: "hostname"}

// Clone starts a clone. No guest of that id may exist, so it needs no
// permission of the gate; an id outside the client's range is refused before
// any call. The task carries the template's vmid, not the clone's.
func (s *GuestService) Clone(ctx context.Context, r CloneRequest) (codec.UPID, error) {
	if allowed := s.c.VMIDRange(); !allowed.Contains(r.NewID) {
		return codec.UPID{}, &OutOfRangeError{VMID: r.NewID, Range: allowed}
	}
	params := url.Values{"newid": {strconv.Itoa(r.NewID)}, "full": {codec.FormatBool(r.Full)}}
	for name, value := range map[string]string{
		nameParams[s.kind]: r.Name, "description": r.Description, "target": r.Target,
		"storage": r.Storage, "pool": r.Pool, "format": r.Format,
	} {
		setGiven(params, name, value)
	}
	defer s.c.View.Drop(r.TemplateNode)
	defer s.c.View.Drop(r.Target)
	return s.c.startTask(ctx, http.MethodPost, s.path(r.TemplateNode, r.Template, "clone"), params)
}

// RestoreRequest asks for a guest that is made from a backup.
type RestoreRequest struct {
	Node string
	VMID int
	// Archive is a volume of the content "backup".
	Archive string
	// Name and Description take the place of the backup's.
	Name, Description string
	// Storage is for all volumes. "" leaves a VM's where the backup had them; a container
	// needs one.
	Storage string
	Pool    string
}

// Restore starts the making of a guest from a backup, with network addresses of its own and
// a system UUID of its own. No guest of that id may exist, so it needs no permission of the
// gate; an id outside the client's range is refused before any call. The task carries the
// new guest's id. PVE writes name and description when the data is there; where it fails it
// removes a container, and leaves of a VM one without anything ([guestconfig.Config.IsBlank]).
func (s *GuestService) Restore(ctx context.Context, r RestoreRequest) (codec.UPID, error) {
	if allowed := s.c.VMIDRange(); !allowed.Contains(r.VMID) {
		return codec.UPID{}, &OutOfRangeError{VMID: r.VMID, Range: allowed}
	}
	params := url.Values{"vmid": {strconv.Itoa(r.VMID)}, "unique": {codec.FormatBool(true)}}
	if s.kind == guestconfig.KindContainer {
		params.Set("ostemplate", r.Archive)
		params.Set("restore", codec.FormatBool(true))
	} else {
		params.Set("archive", r.Archive)
	}
	for name, value := range map[string]string{nameParams[s.kind]: r.Name, "description": r.Description, "storage": r.Storage, "pool": r.Pool} {
		setGiven(params, name, value)
	}
	defer s.c.View.Drop(r.Node)
	return s.c.startTask(ctx, http.MethodPost, at("nodes", r.Node, string(s.kind)), params)
}

// Snapshot is a state that a guest can be brought back to.
type Snapshot struct {
	Name        string `json:"name"`
	Description string `json:"description"`
	// Time is when it was made, seconds since 1970.
	Time codec.Int `json:"snaptime"`
	// Memory is whether it holds that of a VM.
	Memory codec.Bool `json:"vmstate"`
}

// Snapshots lists a guest's snapshots, the oldest first.
func (s *GuestService) Snapshots(ctx context.Context, node string, vmid int) ([]Snapshot, error) {
	var snapshots []Snapshot
	if err := s.c.get(ctx, s.path(node, vmid, "snapshot"), nil, &snapshots); err != nil {
		return nil, err
	}
	// That is PVE's name for the state of now.
	snapshots = slices.DeleteFunc(snapshots, func(snapshot Snapshot) bool { return snapshot.Name == "current" })
	slices.SortFunc(snapshots, func(a, b Snapshot) int { return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.Name, b.Name)) })
	return snapshots, nil
}

// SnapshotNames are the names of snapshots.
func SnapshotNames(snapshots []Snapshot) []string {
	names := make([]string, len(snapshots))
	for i, snapshot := range snapshots {
		names[i] = snapshot.Name
	}
	return names
}

// CanSnapshot reports whether all volumes of a guest are on storages that make snapshots.
func (s *GuestService) CanSnapshot(ctx context.Context, node string, vmid int) (bool, error) {
	var answer struct {
		HasFeature codec.Bool `json:"hasFeature"`
	}
	err := s.c.get(ctx, s.path(node, vmid, "feature"), url.Values{"feature": {"snapshot"}}, &answer)
	return bool(answer.HasFeature), err
}

// SnapshotsByVolume names the snapshots of a guest that refer to each volume or ISO image, by
// volume id. It takes one call, and one more for each snapshot.
func (s *GuestService) SnapshotsByVolume(ctx context.Context, node string, vmid int) (map[string][]string, error) {
	snapshots, err := s.Snapshots(ctx, node, vmid)
	if err != nil {
		return nil, err
	}
	names := map[string][]string{}
	for _, snapshot := range snapshots {
		var values map[string]json.RawMessage
		if err := s.c.get(ctx, s.path(node, vmid, "snapshot", snapshot.Name, "config"), nil, &values); err != nil {
			return nil, fmt.Errorf("read snapshot %s: %w", snapshot.Name, err)
		}
		for slot, raw := range values {
			value, err := codec.Scalar(raw)
			if volid := codec.VolumeIn(value); err == nil && volid != "" && (guestconfig.VolumeSlots.Has(slot) || guestconfig.IsMount(slot)) {
				names[volid] = append(names[volid], snapshot.Name)
			}
		}
	}
	return names, nil
}
