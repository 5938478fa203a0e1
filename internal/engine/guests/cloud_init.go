package guests

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// cloud-init reads its drive only at boot. PVE lists cloud-init changes as pending only until the drive is regenerated,
// which the apply does at once, and PVE knows nothing about seed images. So the provider records these changes itself,
// together with the VM's QEMU process, and reports them as pending until the VM runs in another process. The same
// record has the network devices that a failed change has left disconnected, and the changes that a running container
// has not read yet.

// SeedKey is the element of reboot_required that represents a changed seed image.
const SeedKey = "seed"

// CloudInitKey matches the keys whose values PVE writes into the cloud-init drive's image.
var CloudInitKey = lazyregexp.New(`^(ci[a-z]+|sshkeys|nameserver|searchdomain|ipconfig\d+|name)$`)

// IsCloudInitKey reports whether an element of reboot_required is a cloud-init change.
func (k *Kind) IsCloudInitKey(key string) bool {
	isInput := key == SeedKey || CloudInitKey.MatchString(key)
	return k.Kind == guestconfig.KindVM && isInput
}

// Medium returns the volume ID of the medium that a plan or state has in the CD-ROM drive of a slot, or "".
func Medium(d settings.Document, slot string) string {
	return settings.TextOf(settings.Fields(d.CDROMs()[slot])["volume_id"])
}

// CloudInitChange is the value of one input of cloud-init before and after an update.
type CloudInitChange struct{ Before, After string }

// CloudInitChanges are the inputs of cloud-init that an update has written.
type CloudInitChanges struct {
	// Keys has the changes by PVE's key, or by [SeedKey]. Addresses has the changes of IP addresses, by the slot of the
	// network device.
	Keys, Addresses map[string]CloudInitChange
}

// PrivateCloudInit contains the pending cloud-init changes and the disconnected devices. The apply and the
// refresh both read and write it, and the plan reads it.
// It outlives the record of the update, because the guest may boot many updates later.
const PrivateCloudInit tfbase.PrivateKey[PendingCloudInit] = "cloud_init"

// PendingCloudInit records the cloud-init changes that a running VM has not read yet.
type PendingCloudInit struct {
	// Node, PID and Uptime identify the VM's process. PID is 0 if it could not be read.
	Node   string `json:"node"`
	PID    int64  `json:"pid"`
	Uptime int64  `json:"uptime"`
	// Keys and Addresses contain a hash of each value that the VM booted with, so that a change that is
	// reverted is no longer pending.
	Keys      map[string]string `json:"keys"`
	Addresses map[string]string `json:"addresses,omitempty"`
	// Stale has the old values that a container still runs with, although its configuration has changed.
	Stale predict.Stale `json:"stale,omitempty"`
	// Unlisted has the devices that a VM still runs with, by slot: see [Kind.UnlistedChanges].
	Unlisted map[string]string `json:"unlisted,omitempty"`
}

// Save writes the changes to the private state, or removes the key if there are none.
func (p *PendingCloudInit) Save(ctx context.Context, to tfbase.PrivateWriter, diags *diag.Diagnostics) {
	if p.IsEmpty() {
		PrivateCloudInit.Drop(ctx, to, diags)
		return
	}
	PrivateCloudInit.Set(ctx, to, *p, diags)
}

// IsEmpty reports whether nothing is pending.
func (p *PendingCloudInit) IsEmpty() bool { return len(p.Keys)+len(p.Stale)+len(p.Unlisted) == 0 }

// SortedKeys returns the pending keys, sorted.
func (p *PendingCloudInit) SortedKeys() []string {
	return append(slices.Sorted(maps.Keys(p.Keys)), p.Stale.Keys()...) // Only a VM has Keys, and only a container has Stale.
}

// BootedWith reports whether a key has a pending change, and the VM booted with the given value of that key.
func (p *PendingCloudInit) BootedWith(key, value string) bool {
	return p.Keys[key] == hashOfInput(key, value)
}

// BootedWithAddress reports whether a network device has a pending change of its addresses, and the VM booted with these.
func (p *PendingCloudInit) BootedWithAddress(slot string, addressing guestnet.Addressing) bool {
	return p.Addresses[slot] == hashOfInput(slot, fmt.Sprint(addressing))
}

// Add records changes as pending. A change back to the value that the VM booted with removes the pending entry.
func (p *PendingCloudInit) Add(changes CloudInitChanges) {
	p.Keys, p.Addresses = withChanges(p.Keys, changes.Keys), withChanges(p.Addresses, changes.Addresses)
}

// withChanges returns the cloud-init keys that are still pending after more changes. The argument booted and the result
// map each key to a hash of the value that the VM booted with. A key that is changed back to that value is left out.
func withChanges(booted map[string]string, changes map[string]CloudInitChange) map[string]string {
	pending := map[string]string{}
	maps.Copy(pending, booted)
	for key, change := range changes {
		if pending[key] == "" {
			pending[key] = hashOfInput(key, change.Before)
		}
		if pending[key] == hashOfInput(key, change.After) {
			delete(pending, key)
		}
	}
	return pending
}

func hashOfInput(key, value string) string {
	if key == "ciupgrade" && value == "1" {
		value = "" // ciupgrade=1 is PVE's default, and so equals an unset key.
	}
	const enough = 8
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:enough])
}

// Observe forgets the pending changes if the guest was stopped or restarted since they were recorded. A VM's new
// process on another node does not prove a restart, because a live migration also starts a new process. A container on
// another node has restarted, because containers have no live migration.
func (p *PendingCloudInit) Observe(node string, status proxmox.GuestStatus) {
	isOtherProcess := int64(status.PID) != p.PID || int64(status.Uptime) < p.Uptime
	restarted := p.PID != 0 && node == p.Node && isOtherProcess
	isMigratedContainer := len(p.Stale) > 0 && p.Node != "" && node != p.Node
	if restarted || isMigratedContainer || !status.Running() {
		*p = PendingCloudInit{}
	}
	if p.PID == 0 || node != p.Node {
		p.Node, p.PID, p.Uptime = node, int64(status.PID), int64(status.Uptime)
	}
}

// observeAddresses forgets the pending changes if the guest agent reports a pending static address that the VM did not
// have in the last state. Such an address is the only sign of a reboot from inside the VM.
func (p *PendingCloudInit) observeAddresses(found guestnet.FoundAddresses, last settings.Document) {
	for slot := range p.Addresses {
		prior := settings.Fields(last.Addresses()[slot])
		had := slices.Concat(settings.ItemsOf(prior["ipv4"]), settings.ItemsOf(prior["ipv6"]))
		isNew := func(prefix netip.Prefix) bool {
			return slices.Contains(found.Given[slot].Static, prefix.Addr()) && !slices.Contains(had, prefix.Addr().String())
		}
		if found.FromAgent && len(had) > 0 && slices.ContainsFunc(found.Slots[slot], isNew) {
			maps.DeleteFunc(p.Keys, func(key, _ string) bool { return !guestconfig.NetworkSlots.Has(key) })
			p.Addresses = nil
			return
		}
	}
}

// Withhold removes the configured addresses that the VM gets only at its next boot from the argument found. The state
// then keeps the VM's last known addresses, and marks them as stale.
func (p *PendingCloudInit) Withhold(found guestnet.FoundAddresses) guestnet.FoundAddresses {
	if found.FromAgent {
		return found
	}
	for slot := range p.Addresses {
		delete(found.Slots, slot)
		found.Stale = true
	}
	return found
}

// CloudInitDrive returns the slot of PVE's cloud-init drive, or "".
func CloudInitDrive(devices map[string]attr.Value) string {
	for slot, device := range devices {
		if drive, err := codec.ParseDisk(settings.TextOf(device)); err == nil && drive.IsCloudInit() {
			return slot
		}
	}
	return ""
}
