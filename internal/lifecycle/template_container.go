package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// MakeContainerTemplate converts a stopped, managed container to a template, unless it already is
// one.
//
// PVE renames the volumes one by one, and writes the configuration last. If it fails in between,
// the container can only be destroyed. The renamed volumes are then added to it as unused ones, so
// that they are destroyed with it.
func MakeContainerTemplate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, progress func(line string)) error {
	own, err := c.Gate.Own(ctx, guest)
	if err != nil || own.Config().Template() {
		return err
	}
	config := own.Config()
	return c.Retry(ctx, func() (again bool, err error) {
		failed := c.RunHeavy(ctx, limiter.Site{Node: guest.Node, Storages: ownStorages(config)}, func(ctx context.Context) error {
			return convertContainer(ctx, c, guest, progress)
		})
		// Despite an error, the container may have been converted, by a request whose response was lost or by a
		// killed run.
		own, err := c.Gate.Own(ctx, guest)
		switch {
		case err != nil:
			return false, errors.Join(failed, err)
		case own.Config().Template():
			return false, CheckVolumesExist(ctx, c, own.Config(), volumeSlots(own.Config())...)
		case failed == nil:
			return false, errors.New("the conversion task ended, but the container is not a template")
		}
		renamed := renamedVolumes(ctx, c, own.Config())
		if len(renamed) == 0 {
			return apierrors.IsLockTimeout(failed), failed
		}
		failed = fmt.Errorf("only %s could be converted, so the container must be replaced: %w", strings.Join(renamed, ", "), failed)
		return false, errors.Join(failed, addUnused(ctx, c, guest, own, renamed))
	})
}

// convertContainer makes one attempt to convert a container to a template, and waits for the task.
func convertContainer(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, progress func(line string)) error {
	asked := false
	_, failed := Perform(ctx, c, guest, nil, func(own *proxmox.Owned) error {
		if own.Config().Template() {
			return nil
		}
		volumes, err := c.Gate.OwnVolumes(ctx, own, volumeSlots(own.Config())...)
		if err != nil {
			return err
		}
		asked = true
		return c.Containers.ConvertToTemplate(ctx, volumes)
	})
	if !asked {
		return failed
	}
	// PVE responds before the task ends, and does not return the task's ID.
	tasks, err := c.Tasks.List(ctx, guest.Node, proxmox.TaskFilter{VMID: guest.VMID, TypeFilter: "vztemplate"})
	if err == nil && len(tasks) > 0 {
		_, err = c.Tasks.Wait(ctx, tasks[0].UPID, proxmox.WaitOptions{Progress: progress})
	}
	return errors.Join(failed, err)
}

// volumePrefix matches the part of a volume's name that a conversion changes.
var volumePrefix = lazyregexp.New(`^(vm|subvol|base|basevol)-`)

// renamedVolumes returns the base volumes to which a failed conversion has renamed the volumes in a container's
// configuration. They are matched by their number, because PVE never gives two volumes of a guest the same number on
// one storage.
func renamedVolumes(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) (renamed []string) {
	for _, volid := range missingVolumes(ctx, c, config, referencesOf(config).deleted) {
		key := keyOf(volid)
		// The storage has just been listed without an error.
		listed, _ := c.Storage.VolumesOf(ctx, config.Node, key.storage, config.Kind, config.VMID)
		if i := slices.IndexFunc(listed, func(v proxmox.Volume) bool {
			return volumePrefix.ReplaceAllString(keyOf(v.VolID).name, "") == volumePrefix.ReplaceAllString(key.name, "")
		}); i >= 0 {
			renamed = append(renamed, listed[i].VolID)
		}
	}
	return renamed
}
