package proxmox

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Every method of this file spends a permission of the gate: it makes one call,
// and is not repeated once that may have reached PVE. When [CanResendChange] or
// [IsNoWorker] holds for its error, the caller asks the gate anew and calls
// again.

// Update changes the configuration and returns when that is done. PVE refuses
// when the configuration is no longer the one that the gate read
// ([IsDigestMismatch]). A change that fails on a running VM, for it cannot be
// made in flight, is pending all the same.
func (s *GuestService) Update(ctx context.Context, own *Owned, u ConfigUpdate) error {
	params, err := u.params()
	if err != nil {
		return err
	}
	granted, err := s.grantOf(own)
	if err != nil {
		return err
	}
	defer s.c.View.dropGuest(granted.node, granted.vmid)
	path := s.path(granted.node, granted.vmid, "config")
	params = granted.params(params, digested)
	return s.c.call(granted.guard(ctx, params), http.MethodPut, path, params, nil)
}

// Resize grows a volume to a size. A larger one already makes a VM's task fail, and
// a container's call.
func (s *GuestService) Resize(ctx context.Context, volume *OwnedVolume, size codec.Size) (codec.UPID, error) {
	own, slot := volume.open()
	params := url.Values{"disk": {slot}, "size": {size.String()}}
	return s.task(ctx, own, http.MethodPut, []string{"resize"}, params, digested)
}

// Delete destroys a stopped guest and its volumes.
func (s *GuestService) Delete(ctx context.Context, own *Owned, o DeleteOptions) (codec.UPID, error) {
	params := url.Values{}
	if o.Purge {
		params.Set("purge", codec.FormatBool(true))
	}
	if o.DestroyUnreferencedDisks {
		params.Set("destroy-unreferenced-disks", codec.FormatBool(true))
	}
	return s.task(ctx, own, http.MethodDelete, nil, params, undigested)
}

// Start starts a guest. Starting a running one fails ([IsRunning]): a VM's in the
// task, a container's in the call.
func (s *GuestService) Start(ctx context.Context, p PowerPermission) (codec.UPID, error) {
	return s.power(ctx, p, "start", nil)
}

// Stop stops a guest at once. Stopping a stopped VM succeeds, a stopped container
// fails ([IsStopped]).
func (s *GuestService) Stop(ctx context.Context, p PowerPermission) (codec.UPID, error) {
	return s.power(ctx, p, "stop", nil)
}

// Shutdown asks a guest's system to shut down. Without ForceStop the task fails
// when the system has not done so in time.
func (s *GuestService) Shutdown(ctx context.Context, p PowerPermission, o ShutdownOptions) (codec.UPID, error) {
	params := within(o.Timeout)
	if o.ForceStop {
		params.Set("forceStop", codec.FormatBool(true))
	}
	return s.power(ctx, p, "shutdown", params)
}

// Suspend pauses a running VM. PVE would checkpoint a container, which fails.
func (s *GuestService) Suspend(ctx context.Context, p PowerPermission) (codec.UPID, error) {
	return s.power(ctx, p, "suspend", nil)
}

// Resume lets a paused guest go on.
func (s *GuestService) Resume(ctx context.Context, p PowerPermission) (codec.UPID, error) {
	return s.power(ctx, p, "resume", nil)
}

// Reboot shuts a guest down and starts it, which applies pending changes. The task fails
// when the system of a VM has not shut down in time ([IsStillRunning]), which is PVE's
// minute for 0; a container is stopped hard then.
func (s *GuestService) Reboot(ctx context.Context, p PowerPermission, timeout time.Duration) (codec.UPID, error) {
	return s.power(ctx, p, "reboot", within(timeout))
}

// within says how long a guest may take to shut down, in whole seconds.
func within(timeout time.Duration) url.Values {
	params := url.Values{}
	if timeout > 0 {
		params.Set("timeout", strconv.Itoa(int((timeout+time.Second-1)/time.Second)))
	}
	return params
}

func (s *GuestService) power(ctx context.Context, p PowerPermission, verb string, params url.Values) (codec.UPID, error) {
	return s.task(ctx, p, http.MethodPost, []string{"status", verb}, params, undigested)
}

// SnapshotRequest asks for a snapshot.
type SnapshotRequest struct {
	Name, Description string
	// Memory keeps that of a VM that runs, too.
	Memory bool
}

// Snapshot makes a snapshot of a guest's volumes and configuration. A name that is taken
// and a storage without snapshots fail in the task.
func (s *GuestService) Snapshot(ctx context.Context, own *Owned, r SnapshotRequest) (codec.UPID, error) {
	params := url.Values{"snapname": {r.Name}}
	setGiven(params, "description", r.Description)
	if r.Memory {
		params.Set("vmstate", codec.FormatBool(true))
	}
	return s.task(ctx, own, http.MethodPost, []string{"snapshot"}, params, undigested)
}

// DescribeSnapshot changes a snapshot's description.
func (s *GuestService) DescribeSnapshot(ctx context.Context, own *Owned, name, description string) error {
	granted, err := s.grantOf(own)
	if err != nil {
		return err
	}
	path := s.path(granted.node, granted.vmid, "snapshot", name, "config")
	return s.c.call(granted.guard(ctx, nil), http.MethodPut, path, url.Values{"description": {description}}, nil)
}

// DeleteSnapshot removes a snapshot. One that is not there fails in the task.
func (s *GuestService) DeleteSnapshot(ctx context.Context, own *Owned, name string) (codec.UPID, error) {
	return s.task(ctx, own, http.MethodDelete, []string{"snapshot", name}, nil, undigested)
}

// Rollback brings a guest back to a snapshot: PVE stops it, and what was written since is
// lost. A VM whose memory is in the snapshot goes on with it. The notes stay as they are.
func (s *GuestService) Rollback(ctx context.Context, own *Owned, name string) (codec.UPID, error) {
	return s.task(ctx, own, http.MethodPost, []string{"snapshot", name, "rollback"}, nil, undigested)
}

// BackupRequest asks for a backup of one guest. Empty fields are PVE's defaults.
type BackupRequest struct {
	Storage string
	// Mode is "snapshot", "suspend" or "stop", Compress "zstd", "gzip", "lzo" or "0".
	Mode, Compress string
	// Notes may name {{guestname}}, {{vmid}}, {{node}} and {{cluster}}.
	Notes string
	// Protected keeps the backup from being removed.
	Protected bool
	// Keep says which of the guest's backups on the storage are kept, such as
	// "keep-last=3"; it needs Datastore.Allocate there.
	Keep string
}

// BackUp backs up a guest. What fails is told by the task's log: its exit status is "job
// errors".
func (s *GuestService) BackUp(ctx context.Context, own *Owned, r BackupRequest) (codec.UPID, error) {
	granted, err := s.grantOf(own)
	if err != nil {
		return codec.UPID{}, err
	}
	params := url.Values{"vmid": {strconv.Itoa(granted.vmid)}}
	for name, value := range map[string]string{
		// A line's end and a backslash stand for themselves in the notes, as PVE writes them.
		"notes-template": strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace(r.Notes),
		"storage":        r.Storage, "mode": r.Mode, "compress": r.Compress, "prune-backups": r.Keep,
	} {
		setGiven(params, name, value)
	}
	if r.Protected {
		params.Set("protected", codec.FormatBool(true))
	}
	return s.c.startTask(granted.guard(ctx, params), http.MethodPost, at("nodes", granted.node, "vzdump"), params)
}

// digestParam makes PVE refuse a change of what is no longer as it was read.
const digestParam = "digest"

// digestUse tells the calls that take a digest.
type digestUse bool

const (
	digested   digestUse = true
	undigested digestUse = false
)

func (s *GuestService) task(ctx context.Context, p PowerPermission, method string, rest []string, params url.Values, use digestUse) (codec.UPID, error) {
	granted, err := s.grantOf(p)
	if err != nil {
		return codec.UPID{}, err
	}
	if granted.fence && !fences(method, rest) {
		return codec.UPID{}, ErrNoPermission
	}
	defer s.c.View.dropGuest(granted.node, granted.vmid)
	params = granted.params(params, use)
	return s.c.startTask(granted.guard(ctx, params), method, s.path(granted.node, granted.vmid, rest...), params)
}

// grantOf spends a permission, of which there may be none, or one for a guest of
// the other kind.
func (s *GuestService) grantOf(p PowerPermission) (grant, error) {
	if p == nil {
		return grant{}, ErrNoPermission
	}
	granted, err := p.spend()
	if err == nil && granted.kind != s.kind {
		return grant{}, ErrWrongKind
	}
	return granted, err
}

// guard marks the call that the grant is spent on, see [guarded] and [timely].
func (g grant) guard(ctx context.Context, params url.Values) context.Context {
	if params.Has(digestParam) || g.read.IsZero() {
		return wire.Guarded(ctx)
	}
	return wire.Timely(ctx, g.read.Add(permitLife))
}

func (g grant) params(params url.Values, use digestUse) url.Values {
	if use == digested {
		params.Set(digestParam, g.digest)
	}
	return params
}

// params are the parameters of a change. PVE refuses one that changes nothing.
func (u ConfigUpdate) params() (url.Values, error) {
	params := url.Values{}
	for key, value := range u.Set {
		params.Set(key, value)
	}
	for name, keys := range map[string][]string{"delete": u.Delete, "revert": u.Revert} {
		if i := slices.IndexFunc(keys, func(key string) bool { return !wire.IsWord(key) }); i >= 0 {
			return nil, &codec.PropError{Value: keys[i]}
		}
		if len(keys) > 0 {
			params.Set(name, strings.Join(slices.Sorted(slices.Values(keys)), ","))
		}
	}
	if len(params) == 0 {
		return nil, errors.New("a change of a VM's configuration that changes nothing")
	}
	return params, nil
}
