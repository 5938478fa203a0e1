package ctreinstall

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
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

// templateFault returns why the new template cannot serve, as far as an empty holder container from it shows that: PVE
// has looked for an operating system and found none, or would reject the write of the variables.
func (r *Reinstallation) templateFault(ctx context.Context) (fault, _ error) {
	needsSystem := r.spec.New.Settings["ostype"] != unmanagedSystem
	if r.holder.VMID == 0 || !r.spec.ChangesTemplate || (!needsSystem && len(r.spec.Variables) == 0) {
		return nil, nil
	}
	config, err := r.c.Containers.Pending(ctx, r.holder.Node, r.holder.VMID)
	if err != nil || len(heldSlots(config)) > 0 {
		return nil, err
	}
	if fault := guestconfig.CheckAddedVariables(config.Get(guestconfig.EnvironmentKey), r.spec.Variables); fault != nil {
		return fault, nil
	}
	if !needsSystem || config.Get("ostype") != unmanagedSystem {
		return nil, nil
	}
	keys, err := r.c.Containers.RawKeys(ctx, r.holder.Node, r.holder.VMID)
	if err != nil || slices.Contains(keys, ociKey) {
		return nil, err
	}
	return fmt.Errorf("%w was found in %s. "+
		"The archive needs /etc/os-release at its top level, not below a directory such as rootfs. "+
		"If it boots without that file, set os_type = %q", errNoSystem, r.spec.New.Template, unmanagedSystem), nil
}

// requireUsableTemplate returns an error, and destroys the new holder container, if the new template has a fault.
func (r *Reinstallation) requireUsableTemplate(ctx context.Context) error {
	fault, err := r.templateFault(ctx)
	if fault == nil {
		return err
	}
	return errors.Join(fmt.Errorf("the container was not stopped, because %w", fault), r.destroyHolder(ctx))
}

// discardUselessHolder destroys an earlier run's empty holder container that proves nothing about the configured
// source: the trial of another backup, or one that has not passed [Reinstallation.requireUsableTemplate].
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
		if fault, err := r.templateFault(ctx); fault == nil {
			return err
		}
	}
	r.holdsAccess, r.recordsStopped = false, false
	return r.destroyHolder(ctx)
}
