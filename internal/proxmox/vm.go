package proxmox

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// VMService reads and changes VMs.
type VMService struct {
	GuestService

	// processes maps each [processID] to the last [*Process] that got it.
	processes sync.Map
}

// ConvertToTemplate irreversibly converts a stopped VM to a template, and its volumes to base images.
// Proxmox VE renames every volume, so the permission must cover them all.
func (s *VMService) ConvertToTemplate(ctx context.Context, volumes *OwnedVolumes) (codec.UPID, error) {
	own, slots := volumes.open()
	if own == nil || len(slots) != len(own.Config().Volumes()) {
		return codec.UPID{}, ErrNoPermission
	}
	return s.task(ctx, own, Write{Op: OpRename}, http.MethodPost, []string{"template"}, url.Values{}, withoutDigest)
}

// ConvertToBase converts one volume of a template to a base image, which finishes a conversion that
// failed halfway. It does nothing on a storage that has no base images.
func (s *VMService) ConvertToBase(ctx context.Context, volume *OwnedVolume) (codec.UPID, error) {
	own, slot := volume.open()
	return s.task(ctx, own, Write{Op: OpRename}, http.MethodPost, []string{"template"}, url.Values{"disk": {slot}}, withoutDigest)
}

// CreateVMRequest describes a new VM that is not a clone.
type CreateVMRequest struct {
	Node              string
	VMID              int
	Name, Description string
	// Settings are configuration keys, including volumes.
	Settings map[string]string
	Pool     string
}

// Create starts creating a VM. The VMID must be unused, so no permission from the gate is needed. A
// VMID outside the client's range is rejected before any call. The task's UPID contains the new
// VM's VMID.
func (s *VMService) Create(ctx context.Context, r CreateVMRequest) (codec.UPID, error) {
	if allowed := s.c.VMIDRange(); !allowed.Contains(r.VMID) {
		return codec.UPID{}, &OutOfRangeError{VMID: r.VMID, Range: allowed}
	}
	params := url.Values{"vmid": {strconv.Itoa(r.VMID)}, "name": {r.Name}, "description": {r.Description}}
	for key, value := range r.Settings {
		params.Set(key, value)
	}
	setNonEmpty(params, "pool", r.Pool)
	defer s.c.View.dropGuest(r.Node, r.VMID)
	upid, err := s.c.startTask(ctx, http.MethodPost, at("nodes", r.Node, string(guestconfig.KindVM)), params)
	grant{kind: s.kind, node: r.Node, vmid: r.VMID}.record(ctx, Write{Op: OpCreate, Update: ConfigUpdate{Set: r.Settings}}, err)
	return upid, err
}

// UpdateAsync changes the configuration in a task, which may create volumes. It deletes none but that
// of a cloud-init drive.
func (s *VMService) UpdateAsync(ctx context.Context, own *Owned, u ConfigUpdate) (codec.UPID, error) {
	if u.deletesVolume() {
		return codec.UPID{}, ErrNoPermission
	}
	params, err := u.params()
	if err != nil {
		return codec.UPID{}, err
	}
	return s.task(ctx, own, Write{Op: OpConfigure, Update: u}, http.MethodPost, []string{"config"}, params, withDigest)
}

// RegenerateCloudInit rebuilds the image in a VM's cloud-init drive from the current configuration,
// as PVE does at each start. A running VM gets the new image and reads it at its next boot. A VM
// without such a drive is unchanged. It needs VM.Config.Cloudinit, even if VM.Config.Network was
// enough to write the settings in the image.
func (s *VMService) RegenerateCloudInit(ctx context.Context, own *Owned) error {
	granted, err := s.grantOf(own)
	if err != nil {
		return err
	}
	return s.c.call(granted.guard(ctx, nil), http.MethodPut, s.path(granted.node, granted.vmid, "cloudinit"), nil, nil)
}

// MoveDisk copies a disk's volume to another storage, another format or both. If format is "", the storage chooses.
// The source becomes an unused volume if keepsSource is set. Otherwise it is deleted, which PVE rejects if a snapshot
// references it.
func (s *VMService) MoveDisk(ctx context.Context, volume *OwnedVolume, storage, format string, keepsSource bool) (codec.UPID, error) {
	own, slot := volume.open()
	params := url.Values{"disk": {slot}, "storage": {storage}, "delete": {codec.FormatBool(!keepsSource)}}
	setNonEmpty(params, "format", format)
	return s.task(ctx, own, Write{Op: OpMove, Slot: slot}, http.MethodPost, []string{"move_disk"}, params, withDigest)
}

// Reassign moves a disk of a stopped VM to a free slot of another VM on the same node, where it is pending if that VM runs
// and cannot hot-plug it. It spends both permissions, whose digests PVE checks. The volume keeps its data and options, but is renamed.
func (s *VMService) Reassign(ctx context.Context, volume *OwnedVolume, to *Owned, target string) (codec.UPID, error) {
	return s.reassign(ctx, volume, to, target, "disk")
}

// DeleteVolumes removes disks, attached or unused, and deletes their volumes. The same call sets
// the keys of set, which may be nil.
func (s *VMService) DeleteVolumes(ctx context.Context, volumes *DeletableVolumes, set map[string]string) (codec.UPID, error) {
	own, slots := volumes.open()
	u := ConfigUpdate{Delete: slots, Set: set}
	params, err := u.params()
	if err != nil {
		return codec.UPID{}, err
	}
	if len(slots) > 0 {
		params.Set("force", codec.FormatBool(true))
	}
	return s.task(ctx, own, Write{Op: OpConfigure, Update: u}, http.MethodPost, []string{"config"}, params, withDigest)
}
