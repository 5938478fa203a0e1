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

// Every method in this file spends a permission from the gate on one call, which is not retried
// once it may have reached PVE. If the error satisfies [CanResendChange] or [IsNoWorker], the
// caller gets a new permission and calls again.

// Update changes the configuration synchronously. PVE rejects the change if the configuration
// differs from the one that the gate read ([IsDigestMismatch]). A change that fails because it
// cannot be hotplugged into a running VM is still stored as pending. Removing an unused volume
// needs a [*DeletableVolumes].
func (s *GuestService) Update(ctx context.Context, own *Owned, u ConfigUpdate) error {
	if u.deletesVolume() {
		return ErrNoPermission
	}
	return s.update(ctx, own, u)
}

func (s *GuestService) update(ctx context.Context, own *Owned, u ConfigUpdate) error {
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
	params = granted.params(params, withDigest)
	err = s.c.call(granted.guard(ctx, params), http.MethodPut, path, params, nil)
	granted.record(ctx, Write{Op: OpConfigure, Update: u}, err)
	return err
}

// Resize grows a volume to a size. If the volume is already larger, the task fails for a VM, and
// the call itself for a container.
func (s *GuestService) Resize(ctx context.Context, volume *OwnedVolume, size codec.Size) (codec.UPID, error) {
	own, slot := volume.open()
	params := url.Values{"disk": {slot}, "size": {size.String()}}
	return s.task(ctx, own, Write{Op: OpResize, Slot: slot}, http.MethodPut, []string{"resize"}, params, withDigest)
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
	return s.task(ctx, own, Write{Op: OpDestroy}, http.MethodDelete, nil, params, withoutDigest)
}

// Start starts a guest. If it is already running, the task fails for a VM, and the call itself for
// a container ([IsRunning]).
func (s *GuestService) Start(ctx context.Context, p PowerPermission) (codec.UPID, error) {
	return s.power(ctx, p, OpStart, "start", nil)
}

// Stop stops a guest immediately. If it is already stopped, this succeeds for a VM and fails for a
// container ([IsStopped]).
func (s *GuestService) Stop(ctx context.Context, p PowerPermission) (codec.UPID, error) {
	return s.power(ctx, p, OpStop, "stop", nil)
}

// Shutdown asks a guest's OS to shut down. Without ForceStop, the task fails if it does not do so
// in time.
func (s *GuestService) Shutdown(ctx context.Context, p PowerPermission, o ShutdownOptions) (codec.UPID, error) {
	params := timeoutParams(o.Timeout)
	if o.ForceStop {
		params.Set("forceStop", codec.FormatBool(true))
	}
	return s.power(ctx, p, OpStop, "shutdown", params)
}

// Suspend pauses a running VM. PVE would checkpoint a container, which fails.
func (s *GuestService) Suspend(ctx context.Context, p PowerPermission) (codec.UPID, error) {
	return s.power(ctx, p, OpOther, "suspend", nil)
}

// Resume resumes a paused guest.
func (s *GuestService) Resume(ctx context.Context, p PowerPermission) (codec.UPID, error) {
	return s.power(ctx, p, OpOther, "resume", nil)
}

// Reboot shuts a guest down and starts it, which applies pending changes. A timeout of 0 means
// PVE's default of one minute. If the guest does not shut down in time, the task fails for a VM
// ([IsStillRunning]), and a container is stopped forcibly.
func (s *GuestService) Reboot(ctx context.Context, p PowerPermission, timeout time.Duration) (codec.UPID, error) {
	return s.power(ctx, p, OpStop, "reboot", timeoutParams(timeout))
}

// timeoutParams returns the parameters for a shutdown timeout, rounded up to whole seconds.
func timeoutParams(timeout time.Duration) url.Values {
	params := url.Values{}
	if timeout > 0 {
		params.Set("timeout", strconv.Itoa(int((timeout+time.Second-1)/time.Second)))
	}
	return params
}

func (s *GuestService) power(ctx context.Context, p PowerPermission, op WriteOp, verb string, params url.Values) (codec.UPID, error) {
	return s.task(ctx, p, Write{Op: op}, http.MethodPost, []string{"status", verb}, params, withoutDigest)
}

// SnapshotRequest describes a snapshot to create.
type SnapshotRequest struct {
	Name, Description string
	// Memory includes the memory of a running VM.
	Memory bool
}

// Snapshot creates a snapshot of a guest's volumes and configuration. The task fails if the name is
// taken or a storage does not support snapshots.
func (s *GuestService) Snapshot(ctx context.Context, own *Owned, r SnapshotRequest) (codec.UPID, error) {
	params := url.Values{"snapname": {r.Name}}
	setNonEmpty(params, "description", r.Description)
	if r.Memory {
		params.Set("vmstate", codec.FormatBool(true))
	}
	return s.task(ctx, own, Write{Op: OpOther}, http.MethodPost, []string{"snapshot"}, params, withoutDigest)
}

// SetSnapshotDescription changes a snapshot's description.
func (s *GuestService) SetSnapshotDescription(ctx context.Context, own *Owned, name, description string) error {
	granted, err := s.grantOf(own)
	if err != nil {
		return err
	}
	defer s.c.View.dropGuest(granted.node, granted.vmid)
	path := s.path(granted.node, granted.vmid, "snapshot", name, "config")
	return s.c.call(granted.guard(ctx, nil), http.MethodPut, path, url.Values{"description": {description}}, nil)
}

// DeleteSnapshot removes a snapshot. The task fails if it does not exist.
func (s *GuestService) DeleteSnapshot(ctx context.Context, own *Owned, name string) (codec.UPID, error) {
	return s.task(ctx, own, Write{Op: OpOther}, http.MethodDelete, []string{"snapshot", name}, nil, withoutDigest)
}

// Rollback rolls a guest back to a snapshot. PVE stops the guest, and everything written since the
// snapshot is lost. A VM resumes if the snapshot includes its memory. The notes are not rolled
// back.
func (s *GuestService) Rollback(ctx context.Context, own *Owned, name string) (codec.UPID, error) {
	return s.task(ctx, own, Write{Op: OpOther}, http.MethodPost, []string{"snapshot", name, "rollback"}, nil, withoutDigest)
}

// BackupRequest describes a backup of one guest. Empty fields use PVE's defaults.
type BackupRequest struct {
	Storage string
	// Mode is "snapshot", "suspend" or "stop", Compress "zstd", "gzip", "lzo" or "0".
	Mode, Compress string
	// Notes may contain {{guestname}}, {{vmid}}, {{node}} and {{cluster}}.
	Notes string
	// Protected protects the backup from removal.
	Protected bool
	// Keep is the retention for the guest's backups on the storage, such as "keep-last=3". It needs
	// Datastore.Allocate on the storage.
	Keep Retention
	// SkipsPruning keeps all older backups. PVE then fails if the guest has as many as the retention allows.
	SkipsPruning bool
}

// BackUp backs up a guest. On failure the task's exit status is only "job errors", and the cause is
// in its log.
func (s *GuestService) BackUp(ctx context.Context, own *Owned, r BackupRequest) (codec.UPID, error) {
	granted, err := s.grantOf(own)
	if err != nil {
		return codec.UPID{}, err
	}
	params := url.Values{"vmid": {strconv.Itoa(granted.vmid)}}
	for name, value := range map[string]string{
		// Escape newlines and backslashes so that PVE writes them to the notes literally.
		"notes-template": strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace(r.Notes),
		"storage":        r.Storage, "mode": r.Mode, "compress": r.Compress, "prune-backups": string(r.Keep),
	} {
		setNonEmpty(params, name, value)
	}
	if r.SkipsPruning {
		params.Set("remove", codec.FormatBool(false))
	}
	if r.Protected {
		params.Set("protected", codec.FormatBool(true))
	}
	return s.c.startTask(granted.guard(ctx, params), http.MethodPost, at("nodes", granted.node, "vzdump"), params)
}

// digestParam makes PVE reject a change if the configuration has changed since it was read.
const digestParam = "digest"

// digestUse says whether a call takes a digest.
type digestUse bool

const (
	withDigest    digestUse = true
	withoutDigest digestUse = false
)

// task spends a permission on a call that starts a task. w describes the call for the journal.
func (s *GuestService) task(ctx context.Context, p PowerPermission, w Write, method string, rest []string, params url.Values, use digestUse) (codec.UPID, error) {
	granted, err := s.grantOf(p)
	if err != nil {
		return codec.UPID{}, err
	}
	if granted.fence && !isFenceCall(method, rest) {
		return codec.UPID{}, ErrNoPermission
	}
	defer s.c.View.dropGuest(granted.node, granted.vmid)
	params = granted.params(params, use)
	upid, err := s.c.startTask(granted.guard(ctx, params), method, s.path(granted.node, granted.vmid, rest...), params)
	granted.record(ctx, w, err)
	return upid, err
}

// grantOf spends a permission. It fails if the permission is nil or for the other kind of guest.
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

// guard marks the context of the call that spends the grant. See [wire.Guarded] and [wire.GuardedUntil].
func (g grant) guard(ctx context.Context, params url.Values) context.Context {
	if (params.Has(digestParam) && !g.isForRule) || g.read.IsZero() {
		return wire.Guarded(ctx)
	}
	return wire.GuardedUntil(ctx, g.gate.renew(ctx, g).Add(permissionLifetime))
}

func (g grant) params(params url.Values, use digestUse) url.Values {
	if use == withDigest {
		params.Set(digestParam, g.digest)
	}
	return params
}

// params returns the parameters of the update. An empty update is an error, because PVE rejects it.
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
		return nil, errors.New("the update of the guest's configuration contains no changes")
	}
	return params, nil
}
