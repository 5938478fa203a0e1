package guests

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// A volume is outgoing while a pending change removes it from its slot, and incoming while a pending change adds it.
// The guest still has an outgoing volume, which is destroyed with the guest, so the devices attribute lists that volume
// under a separate key.

// UntilReboot is appended to the slot to form the key of an outgoing volume in the devices attribute.
const UntilReboot = "_until_reboot"

// PrivatePendingVolumes contains the volumes that are deleted, attached or unmounted at the guest's next
// start, if there are any. It is written when the guest is read, for the plan.
const PrivatePendingVolumes tfbase.PrivateKey[PendingVolumes] = "pending_volumes"

// PendingVolumes has the facts about pending changes of volumes that the devices attribute does not show.
type PendingVolumes struct {
	// Deleted are the slots whose volumes a pending change deletes, rather than detaches.
	Deleted []string `json:"deleted,omitempty"`
	// Incoming are the slots whose volumes are not attached yet.
	Incoming []string `json:"incoming,omitempty"`
	// Foreign are the IDs of other guests' volumes that a container unmounts, and then lists as unused.
	Foreign []string `json:"foreign,omitempty"`
}

// PrivateHotplugInputs contains the guest's current values of the [HotplugInputs], and of all keys with pending changes
// that are not confidential. The plan that the CLI repeats during the apply has no refresh. These values let it reach
// the same decision about a restart as the first plan, even if the values are inherited, or the update cancels a
// pending change.
const PrivateHotplugInputs tfbase.PrivateKey[map[string]string] = "hotplug_inputs"

// HotplugInputs are the PVE keys whose current values most often decide whether a change is hotplugged or stays
// pending.
var HotplugInputs = []string{"agent", "balloon", "boot", "cores", "features", "hotplug", "machine", "memory", "ostype", "sockets", "vcpus"}

// PrivateArchitecture contains the value of PVE's key arch, if the VM has that key. The state omits an inherited
// architecture, but the plan needs it to choose the slot of a new seed image or cloud-init drive.
const PrivateArchitecture tfbase.PrivateKey[string] = "architecture"

// SavePending writes [PrivateHotplugInputs], [PrivateArchitecture] and [PrivatePendingVolumes].
func (k *Kind) SavePending(ctx context.Context, to tfbase.PrivateWriter, config *guestconfig.Config, diags *diag.Diagnostics) {
	inputs := map[string]string{}
	for _, key := range HotplugInputs {
		if value := config.Get(key); value != "" {
			inputs[key] = value
		}
	}
	for _, key := range config.PendingKeys() {
		if !k.IsCloudInitKey(key) && !slices.ContainsFunc(k.Table.Settings, func(s settings.Setting) bool { return s.Key == key && s.IsConfidential() }) {
			inputs[key] = config.Get(key)
		}
	}
	PrivateHotplugInputs.Set(ctx, to, inputs, diags)
	if config.Kind == guestconfig.KindVM {
		PrivateArchitecture.SetOrDrop(ctx, to, config.Wanted("arch"), diags)
	}

	var incoming, foreign []string
	for _, slot := range config.PendingKeys() {
		if guestconfig.IsDrive(slot) && IsIncoming(config, slot) {
			incoming = append(incoming, slot)
		}
		if volid := codec.VolumeIn(config.Get(slot)); guestconfig.IsMount(slot) && IsOutgoing(config, slot) && codec.IsForeign(volid, config.VMID) {
			foreign = append(foreign, volid)
		}
	}
	if len(incoming) == 0 && len(foreign) == 0 && len(config.PendingDestroy) == 0 {
		PrivatePendingVolumes.Drop(ctx, to, diags)
		return
	}
	PrivatePendingVolumes.Set(ctx, to, PendingVolumes{Deleted: config.PendingDestroy, Incoming: incoming, Foreign: foreign}, diags)
}

// outgoingDevices returns the entries of the devices attribute for a guest's own outgoing volumes.
func (k *Kind) outgoingDevices(config *guestconfig.Config) map[string]string {
	devices := map[string]string{}
	for _, slot := range config.PendingKeys() {
		device := config.Get(slot)
		if k.IsOwnVolume(config.VMID, slot, device) && IsOutgoing(config, slot) {
			devices[slot+UntilReboot] = device
		}
	}
	return devices
}

// IsOutgoing reports whether a pending change takes the current volume out of a slot. The size and storage that are
// configured for the slot then describe the volume that replaces it.
func IsOutgoing(config *guestconfig.Config, slot string) bool {
	return config.Get(slot) != "" && codec.VolumeIn(config.Get(slot)) != codec.VolumeIn(config.Wanted(slot))
}

// DetachedByAStop returns the slots whose outgoing volumes become unused when the guest stops.
func (k *Kind) DetachedByAStop(config *guestconfig.Config) []string {
	pending := config.PendingKeys()
	return slices.DeleteFunc(slices.Clone(pending), func(slot string) bool {
		device := config.Get(slot)
		staysAttached := slices.ContainsFunc(pending, func(to string) bool { return codec.VolumeIn(config.Wanted(to)) == codec.VolumeIn(device) })
		return !k.IsOwnVolume(config.VMID, slot, device) || staysAttached || slices.Contains(config.PendingDestroy, slot)
	})
}

// IsIncoming reports whether a volume enters a slot only by a pending change. PVE can neither grow nor move it.
func IsIncoming(config *guestconfig.Config, slot string) bool {
	return config.Wanted(slot) != "" && codec.VolumeIn(config.Wanted(slot)) != codec.VolumeIn(config.Get(slot))
}

// IncomingRemedy explains how to grow a volume that is attached only at the guest's next start.
const IncomingRemedy = `Set reboot = "auto" or power = "stopped" for this apply, or keep the volume's size until the guest has been rebooted`
