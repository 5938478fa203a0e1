package ctreinstall

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/records"
)

const (
	// unmanagedSystem is the OS type that PVE falls back to if it finds no operating system in a template. The creation
	// succeeds all the same.
	unmanagedSystem = "unmanaged"
	// ociKey is a raw key that PVE writes for every OCI image. Such an image needs no operating system.
	ociKey = "lxc.signal.halt"
)

var errNoSystem = errors.New("no operating system")

// lacksSystem reports whether the holder container is empty, and was unpacked from a new template in which PVE has
// looked for an operating system and found none.
func (r *Reinstallation) lacksSystem(ctx context.Context) (bool, error) {
	if r.holder.VMID == 0 || !r.spec.ChangesTemplate || r.spec.New.Settings["ostype"] == unmanagedSystem {
		return false, nil
	}
	config, err := r.c.Containers.Pending(ctx, r.holder.Node, r.holder.VMID)
	if err != nil || config.Get("ostype") != unmanagedSystem || len(heldSlots(config)) > 0 {
		return false, err
	}
	keys, err := r.c.Containers.RawKeys(ctx, r.holder.Node, r.holder.VMID)
	return err == nil && !slices.Contains(keys, ociKey), err
}

// requireSystem returns an error, and destroys the new holder container, if the new template has no operating system.
func (r *Reinstallation) requireSystem(ctx context.Context) error {
	if lacks, err := r.lacksSystem(ctx); !lacks {
		return err
	}
	return errors.Join(fmt.Errorf("the container was not stopped, because Proxmox VE has found %w in %s. "+
		"The archive needs /etc/os-release at its top level, not below a directory such as rootfs. "+
		"If it boots without that file, set os_type = %q", errNoSystem, r.spec.New.Template, unmanagedSystem), r.destroyHolder(ctx))
}

// discardUselessHolder destroys an earlier run's empty holder container that proves nothing about the configured
// source: the trial of another backup, or one that has not passed [Reinstallation.requireSystem].
func (r *Reinstallation) discardUselessHolder(ctx context.Context) error {
	if r.holder.VMID == 0 {
		return nil
	}
	config, err := r.c.Containers.Pending(ctx, r.holder.Node, r.holder.VMID)
	if err != nil {
		return err
	}
	isUseless := isTrialOfBackup(config) && records.TriedBackupIn(config.Description()).VolID != r.spec.Backup.VolID
	if !isUseless {
		if isUseless, err = r.lacksSystem(ctx); !isUseless {
			return err
		}
	}
	r.holdsAccess, r.recordsStopped = false, false
	return r.destroyHolder(ctx)
}
