package lifecycle

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// RestoreSpec describes a guest to restore from a backup.
type RestoreSpec struct {
	Kind guestconfig.Kind
	Node string
	// Archive is a volume of content type "backup" that the node can read.
	Archive string
	// Storage receives all volumes. If it is "", a VM's volumes go to the storages recorded in the
	// backup.
	Storage, Pool, Name string
	// Description is the user's text for the guest's notes, without the ownership marker.
	Description string
	// UID is the unique ID in the new guest's ownership marker. See [records.NewUID].
	UID string
	// VMID is a free VMID in the client's range, or 0 to allocate one.
	VMID int
	// Settings is [proxmox.RestoreRequest.Settings].
	Settings map[string]string
	// Credentials is [proxmox.RestoreRequest.Credentials].
	Credentials proxmox.RootCredentials
	// Source and Stopped are as in [ContainerSpec].
	Source  string
	Stopped bool
	// KeepsIdentity is [proxmox.RestoreRequest.KeepsIdentity].
	KeepsIdentity bool
	// IsTemporary is [proxmox.RestoreRequest.IsTemporary].
	IsTemporary bool
	// LimitKiB is the bandwidth limit in KiB/s, or 0 for PVE's default.
	LimitKiB int
	// Progress receives status messages and the lines of the task log. It may be nil.
	Progress func(line string)
}

// Restore creates a guest from a backup. The new guest's ownership marker replaces the marker in the backup and, as
// with [CreateClone], contains "creating" until the caller's last configuration write.
func Restore(ctx context.Context, c *proxmox.Client, s RestoreSpec) (Created, error) {
	o := createRequest{
		kind: s.Kind, node: s.Node, taskNode: s.Node, restores: true, filled: StoragesOfVolumes,
		name: s.Name, description: s.Description, uid: s.UID, source: s.Source, stopped: s.Stopped, vmid: s.VMID, pool: s.Pool, progress: s.Progress,
		operation: "restore " + s.Archive + " to", capability: "vm.restore", scope: privileges.Scope{"source": {proxmox.BackupVMID(s.Archive)}},
		call: func(ctx context.Context, vmid int, description string) (codec.UPID, error) {
			return c.Guests(s.Kind).Restore(ctx, proxmox.RestoreRequest{
				Node: s.Node, VMID: vmid, Archive: s.Archive, Name: s.Name, Description: description, Storage: s.Storage, Pool: s.Pool, LimitKiB: s.LimitKiB,
				Settings: s.Settings, Credentials: s.Credentials, KeepsIdentity: s.KeepsIdentity, IsTemporary: s.IsTemporary,
			})
		},
	}
	content := "images"
	if s.Kind == guestconfig.KindContainer {
		o.capability, content = "container.restore", "rootdir"
	}
	if s.Storage != "" {
		o.storages = []string{s.Storage}
		for slot, value := range s.Settings {
			if guestconfig.IsMount(slot) {
				o.storages = appendNew(o.storages, codec.ParseMount(value).Storage())
			}
		}
		o.scope[content] = o.storages
	}
	if storage, _, err := codec.SplitVolID(s.Archive); err == nil {
		o.scope["backup"] = []string{storage}
	}
	return createGuest(ctx, c, o)
}

// removeFailedRestore removes the empty, unmarked VM that PVE leaves behind after a failed restore. Our own task
// created the VM, so it gets an ownership marker and is then destroyed like any managed guest. If the token cannot
// access the VM, because privileges granted through a pool do not cover it, a warning is added. The function returns
// what is found under the VMID after the removal, or s if it has removed nothing or cannot read the VMID.
func (k *creator) removeFailedRestore(ctx context.Context, s proxmox.Observation, cause error) proxmox.Observation {
	isLeft := s.Ownership() == proxmox.Unreadable || (s.Ownership() == proxmox.Stub && (s.Config().IsBlank() || s.Config().Lock() != ""))
	restoresVM := k.restores && k.kind == guestconfig.KindVM
	if !restoresVM || !errors.As(cause, new(*apierrors.TaskError)) || !isLeft {
		return s
	}
	err := k.c.Claim(ctx, k.guest())
	if err == nil {
		_, err = Destroy(ctx, k.c, k.guest(), DestroyOptions{})
	}
	if err != nil {
		k.warnings = append(k.warnings, k.describeFailedRestore(s))
		k.started = false
		return s
	}
	now, err := k.c.Gate.Observe(ctx, k.guest())
	if err != nil {
		return s
	}
	return now
}

// describeFailedRestore tells how to remove the VM of a failed restore. It keeps its lock if PVE's task was killed.
func (k *creator) describeFailedRestore(s proxmox.Observation) string {
	if s.Config() != nil && s.Config().Lock() != "" {
		return fmt.Sprintf("Proxmox VE left an empty VM with the lock %q behind after the failed restore: to remove it, run \"qm unlock %d && qm "+
			"destroy %[2]d\" on node %s", s.Config().Lock(), k.candidate, k.node)
	}
	return fmt.Sprintf("Proxmox VE left an empty VM behind after the failed restore: to remove it, run \"qm destroy %d\" on node %s", k.candidate, k.node)
}
