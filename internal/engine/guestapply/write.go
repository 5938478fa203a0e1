package guestapply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Config is the part of an apply that writes the guest's PVE configuration, and knows which attributes are not written.
type Config struct {
	*Shared
	Permission *Permission
	Notes      *Notes
	NextBoot   *NextBoot

	// unchanged is the set of attribute paths that the Terraform configuration sets and the plan does not change.
	unchanged settings.Applied
	// lostNICs are the slots of the network devices that a rejected write has left disconnected.
	lostNICs []string
}

// findUnchanged finds the attributes that an update does not change.
func (c *Config) findUnchanged() {
	c.unchanged = c.Kind.Unchanged(c.Managed, c.Plan, c.State, c.Decided)
}

// Write writes the update that the function build returns to the guest's PVE configuration, together with the
// update's record. The caller interprets the error if PVE rejects a value, or if the node does not know a key. If the
// plan allows a restart, a change that cannot be hotplugged stays pending until that restart.
func (c *Config) Write(ctx context.Context, build func(*guestconfig.Config) (proxmox.ConfigUpdate, error)) error {
	own, configure := c.Permission.Take(), lifecycle.Configure
	if c.Decided.Restarts {
		configure = lifecycle.ConfigureForRestart
	}
	var update proxmox.ConfigUpdate
	withRecord := func(config *guestconfig.Config) (_ proxmox.ConfigUpdate, err error) {
		if update, err = build(config); err != nil {
			return update, err
		}
		return c.Notes.addTo(ctx, config, update), nil
	}
	before, err := configure(ctx, c.Client, c.Guest, own, withRecord)
	if c.Notes.giveUp(err) {
		before, err = configure(ctx, c.Client, c.Guest, nil, build)
	}
	c.Permission.recordWrite(own)
	if before != nil {
		c.recordIdentity(before)
		c.recoverNICs(ctx, before, err)
	}
	if before != nil && err == nil {
		c.NextBoot.recordUnlisted(ctx, before, update)
	}
	return err
}

// writeRecord writes the update's record ahead of a change that is not one of the guest's configuration.
func (c *Config) writeRecord(ctx context.Context) error {
	return c.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if c.Notes.isDenied {
			return proxmox.ConfigUpdate{}, nil
		}
		return proxmox.ConfigUpdate{Set: map[string]string{notesKey: config.Description()}}, nil
	})
}

// RecordSeed is called before a seed is uploaded to a storage, so that a later run finds the seed after a kill.
func (c *Config) RecordSeed(ctx context.Context, storage string) error {
	if !c.Notes.expectSeed(storage) {
		return nil
	}
	return c.writeRecord(ctx)
}

// Leaves reports whether the apply skips writing a configured attribute because the plan does not change it. The
// attribute is skipped even if someone has changed its value in PVE since the plan.
func (c *Config) Leaves(at path.Path) bool {
	return c.changesOnly() && c.unchanged.Has(at) && !c.isReinstalled(at.String())
}

// leftPaths returns all attribute paths that the apply skips: see [Config.Leaves].
func (c *Config) leftPaths() settings.Applied {
	if !c.changesOnly() {
		return nil
	}
	left := maps.Clone(c.unchanged)
	maps.DeleteFunc(left, func(at string, _ bool) bool { return c.isReinstalled(at) })
	return left
}

// RewriteAll makes the apply write every configured setting, because a restore or its undoing replaces the guest's own.
func (c *Config) RewriteAll() { c.unchanged = nil }

// Rewrite makes the apply write a configured attribute although the plan does not change it, because PVE has changed
// its value as a side effect.
func (c *Config) Rewrite(at path.Path) { delete(c.unchanged, at.String()) }

// recoverNICs handles the network devices that a rejected write has left disconnected. The argument before is the
// guest's PVE configuration before that write.
func (c *Config) recoverNICs(ctx context.Context, before *guestconfig.Config, err error) {
	slots := slices.DeleteFunc(apierrors.FailedPlugs(err), func(slot string) bool { return before.Get(slot) == "" })
	if len(slots) == 0 {
		return
	}
	if c.Kind.Kind == guestconfig.KindContainer {
		c.restoreNICs(ctx, before, slots)
		return
	}
	// A VM's configuration still has the old device, so writing the device again changes nothing. QEMU may also keep
	// the host's side of the rejected device, which blocks the slot until the QEMU process ends.
	lost := guests.CloudInitChanges{Keys: map[string]guests.CloudInitChange{}}
	for _, slot := range slots {
		lost.Keys[slot] = guests.CloudInitChange{Before: before.Get(slot)}
	}
	c.NextBoot.RecordCloudInit(ctx, lost)
	c.lostNICs = slots
}

// restoreNICs gives a container its old network interfaces back. PVE has not only disconnected them, but also removed
// them from the configuration.
func (c *Config) restoreNICs(ctx context.Context, before *guestconfig.Config, slots []string) {
	_, err := lifecycle.Configure(proxmox.Recovering(ctx), c.Client, c.Guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for _, slot := range slots {
			if config.Get(slot) != before.Get(slot) {
				update.Set[slot] = before.Get(slot)
			}
		}
		return update, nil
	})
	if err != nil {
		c.lostNICs = slots
	}
}

// lostNICAdvice returns the advice to add to an error if network devices stay disconnected.
func (c *Config) lostNICAdvice() []string {
	if len(c.lostNICs) == 0 {
		return nil
	}
	lost := fmt.Sprintf("Proxmox VE had already disconnected %s, so the running %s is left without that network. ", strings.Join(c.lostNICs, ", "), c.Kind)
	if c.Kind.Kind == guestconfig.KindContainer {
		return []string{lost + "The old interface could not be restored either. Fix the cause and apply again, which adds the interface as it is configured."}
	}
	return []string{lost + fmt.Sprintf("The VM gets the old device back at its next start, and reboot_required lists it until then. "+
		"Reboot the VM from Proxmox VE, or revert the change and apply with reboot = %q.", guestschema.RebootAuto)}
}

// deleteKeys deletes the matching keys of the guest's configuration.
func (c *Config) deleteKeys(ctx context.Context, matches func(key, value string) bool) error {
	return c.Write(ctx, func(config *guestconfig.Config) (update proxmox.ConfigUpdate, _ error) {
		for _, key := range slices.Sorted(maps.Keys(config.Current)) {
			if matches(key, config.Get(key)) {
				update.Delete = append(update.Delete, key)
			}
		}
		return update, nil
	})
}
