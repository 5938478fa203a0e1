package guestapply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// recoverNICs handles the network devices that a rejected write has left disconnected. before is
// the configuration before that write.
func (a *Apply) recoverNICs(ctx context.Context, before *guestconfig.Config, err error) {
	slots := slices.DeleteFunc(apierrors.FailedPlugs(err), func(slot string) bool { return before.Get(slot) == "" })
	if len(slots) == 0 {
		return
	}
	if a.Kind.Kind == guestconfig.KindContainer {
		a.restoreNICs(ctx, before, slots)
		return
	}
	// A VM's configuration still has the old device, so writing it changes nothing. QEMU may also keep the
	// host's side of the rejected device, which blocks the slot until the process ends.
	lost := guests.CloudInitChanges{Keys: map[string]guests.CloudInitChange{}}
	for _, slot := range slots {
		lost.Keys[slot] = guests.CloudInitChange{Before: before.Get(slot)}
	}
	a.RecordCloudInit(ctx, lost)
	a.lostNICs = slots
}

// restoreNICs gives a container its old interfaces back, which PVE has also taken out of its configuration.
func (a *Apply) restoreNICs(ctx context.Context, before *guestconfig.Config, slots []string) {
	_, err := lifecycle.Configure(proxmox.Recovering(ctx), a.Client, a.Guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for _, slot := range slots {
			if config.Get(slot) != before.Get(slot) {
				update.Set[slot] = before.Get(slot)
			}
		}
		return update, nil
	})
	if err != nil {
		a.lostNICs = slots
	}
}

// lostNICAdvice returns what an error has to add about devices that stay disconnected.
func (a *Apply) lostNICAdvice() []string {
	if len(a.lostNICs) == 0 {
		return nil
	}
	lost := fmt.Sprintf("Proxmox VE had already disconnected %s, so the running %s is left without that network. ", strings.Join(a.lostNICs, ", "), a.Kind)
	if a.Kind.Kind == guestconfig.KindContainer {
		return []string{lost + "The old interface could not be restored either. Fix the cause and apply again, which adds the interface as it is configured."}
	}
	return []string{lost + fmt.Sprintf("The VM gets the old device back at its next start, and reboot_required lists it until then. "+
		"Reboot the VM from Proxmox VE, or revert the change and apply with reboot = %q.", guestschema.RebootAuto)}
}
