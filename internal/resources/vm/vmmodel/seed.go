package vmmodel

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-framework/types/basetypes"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

// PrivateSeed contains the details of a VM's seed, if it has one. The apply and the refresh write it, and
// every step reads it.
const PrivateSeed tfbase.PrivateKey[SeedPrivate] = "seed"

// SeedPrivate is the private state of a seed.
type SeedPrivate struct {
	// Node is the node that has the image.
	Node string `json:"node,omitempty"`
	// CTime is when the image was written there, in Unix seconds, or 0 if unknown.
	CTime int64 `json:"ctime,omitempty"`
	// Given is set if the instance ID was configured.
	Given bool `json:"instance_id_given,omitempty"`
	// AlwaysUpdates is the [seedconfig.Former.AlwaysUpdates], which only stored states have.
	AlwaysUpdates bool `json:"current,omitempty"`
	// FirstKeys are the [seedconfig.Former.FirstKeys].
	FirstKeys []string `json:"first_keys,omitzero"`
	// Unrevoked are the SSH keys that were removed from ssh_keys, until the VM is seen to have booted with that change.
	// See [SeedPrivate.UnrevokedIn].
	Unrevoked []string `json:"unrevoked,omitempty"`
	// BuiltFor is the [seedconfig.Model.BuiltFor] of an image whose name does not tell its inputs. The first refresh
	// takes it from the prior state, before that learns of changes outside Terraform.
	BuiltFor string `json:"built_for,omitempty"`
	// LostDigest is the digest of an image that has left the state.
	LostDigest string `json:"lost,omitempty"`
	// Outdated lists images that were replaced but may still be in the drive.
	Outdated []SeedImage `json:"outdated,omitempty"`
	// Deferred lists the outdated images whose deletion waits for something that a refresh can see.
	Deferred []DeferredSeed `json:"deferred,omitempty"`
}

// DeferredSeed is an outdated image that could not be deleted, because its node was offline or another VM used it.
type DeferredSeed struct {
	SeedImage

	// User is the VMID of the other VM, or 0.
	User int `json:"user,omitempty"`
	// Due is set by a refresh that finds the obstacle gone, so that the plan has an update.
	Due bool `json:"due,omitempty"`
}

// Defer lists an image as outdated and deferred.
func (n *SeedPrivate) Defer(image SeedImage) {
	n.Forget(image)
	n.Outdated, n.Deferred = append(n.Outdated, image), append(n.Deferred, DeferredSeed{SeedImage: image})
}

// Forget removes an image from those to delete.
func (n *SeedPrivate) Forget(image SeedImage) {
	n.Outdated = slices.DeleteFunc(n.Outdated, func(each SeedImage) bool { return each == image })
	n.Deferred = slices.DeleteFunc(n.Deferred, func(each DeferredSeed) bool { return each.SeedImage == image })
}

// Due names the deferred images that can be deleted now.
func (n *SeedPrivate) Due() (names []string) {
	for _, each := range n.Deferred {
		if each.Due {
			names = append(names, each.VolID+" on "+each.Node)
		}
	}
	return names
}

// IsEmpty reports whether there is nothing to save.
func (n *SeedPrivate) IsEmpty() bool {
	return n.Node == "" && n.CTime == 0 && !n.Given && !n.AlwaysUpdates && n.BuiltFor == "" && n.FirstKeys == nil && n.LostDigest == "" && len(n.Outdated)+len(n.Unrevoked) == 0
}

// UnrevokedIn returns the removed SSH keys that only a boot with the seed revokes. There are none once a state shows
// the VM running with its present seed.
func (n *SeedPrivate) UnrevokedIn(state settings.Document, pending guests.PendingCloudInit) []string {
	isUnread := slices.Contains(state.RebootRequired(), guests.SeedKey) || pending.Keys[guests.SeedKey] != ""
	if guests.WasSeenUp(state) && !isUnread {
		return nil
	}
	return n.Unrevoked
}

// Former returns what a state and its private state tell of the seed. prior is the state's seed.
func (n *SeedPrivate) Former(state settings.Document, prior SeedModel) seedconfig.Former {
	return seedconfig.Former{
		Model: prior.Model, Digest: cmp.Or(prior.SHA256.ValueString(), n.LostDigest), HasGuest: state.Provisioned(), AlwaysUpdates: n.AlwaysUpdates, FirstKeys: n.FirstKeys,
	}
}

// IsDisplaced reports whether the VM has another of its seeds in place of the state's. It has booted with
// that one after a rollback, but perhaps not after a killed update.
func (n *SeedPrivate) IsDisplaced(state settings.Document) bool {
	isLost := func(image SeedImage) bool {
		name, _ := records.ParseSeed(image.VolID)
		return name.UID == state.UID() && name.Digest == n.LostDigest // Under an earlier uid, the same values give another digest.
	}
	if !settings.IsNull(state.Seed()["volume_id"]) || !slices.ContainsFunc(n.Outdated, isLost) {
		return false
	}
	devices := guests.DevicesIn(state)
	return slices.ContainsFunc(SeedDrives(devices, state.UID(), state), func(slot string) bool {
		name, _ := records.ParseSeed(MediumIn(devices[slot]))
		return seedconfig.Identity(name.Digest) != seedconfig.Identity(n.LostDigest)
	})
}

// WasBuiltFor returns BuiltFor, which is the state's until a refresh has recorded it. It returns "" if the
// image's name tells its inputs, or the state does not.
func (n *SeedPrivate) WasBuiltFor(state settings.Document, prior SeedModel) string {
	if !n.Former(state, prior).IsOpaque() || prior.IsImported() {
		return ""
	}
	if lacksMACs := strings.HasSuffix(n.BuiltFor, "="); n.BuiltFor != "" && !lacksMACs {
		return n.BuiltFor
	}
	macs := guestnet.MACs(state)
	for slot := range prior.Interfaces.Elements() { // The oldest states have no addresses.
		if nic, err := codec.ParseNIC(settings.TextOf(state.Devices()[slot])); err == nil && nic.MAC != nil {
			macs[slot] = cmp.Or(macs[slot], *nic.MAC)
		}
	}
	return prior.BuiltFor(seedconfig.Context{HostName: state.Name(), MACs: macs})
}

// SeedImage is a seed's image on a node.
type SeedImage struct {
	Node  string `json:"node"`
	VolID string `json:"volid"`
}

// SeedModel is the value of the seed attribute.
type SeedModel struct {
	seedconfig.Model
	Slot            types.String `tfsdk:"slot"`
	ReplaceOnChange types.Bool   `tfsdk:"replace_on_change"`
}

// SeedOf decodes the seed attribute. It returns false if that is null or unknown.
func SeedOf(ctx context.Context, value attr.Value, diags *diag.Diagnostics) (SeedModel, bool) {
	object, ok := value.(types.Object)
	if !ok || object.IsNull() || object.IsUnknown() {
		return SeedModel{}, false
	}
	var m SeedModel
	diags.Append(object.As(ctx, &m, basetypes.ObjectAsOptions{})...)
	return m, true
}

// SeedType returns the types of the seed's nested attributes.
func SeedType(d settings.Document) map[string]attr.Type {
	typ, _ := d.Types["seed"].(types.ObjectType)
	return typ.AttrTypes
}

// SeedValue encodes the seed attribute.
func SeedValue(ctx context.Context, d settings.Document, m SeedModel, diags *diag.Diagnostics) attr.Value {
	value, problems := types.ObjectValueFrom(ctx, SeedType(d), m)
	diags.Append(problems...)
	return value
}

// MediumIn returns the medium in a CD-ROM drive's value.
func MediumIn(drive string) string {
	volume, _ := vmsettings.Medium{}.Get(drive)
	return volume
}

// HasNoMedium reports whether a slot has no device, or an empty drive.
func HasNoMedium(device string) bool { return device == "" || MediumIn(device) == vmsettings.NoMedium }

// Recorded returns the plan of a seed for which no image is built.
func (m SeedModel) Recorded() SeedModel {
	m.HideSecrets()
	m.ClearImage()
	m.InstanceID, m.Slot = types.StringNull(), types.StringNull()
	return m
}

// HasSeedImage reports whether a plan or state has a seed with a drive. A seed without one is only
// recorded, because the VM keeps Proxmox VE's own.
func HasSeedImage(d settings.Document) bool {
	seed := d.Seed()
	isOnlyRecorded := settings.IsTrue(seed["replace_on_change"]) && settings.IsNull(seed["slot"]) && settings.IsNull(seed["volume_id"])
	return !settings.IsNull(d.Values["seed"]) && !isOnlyRecorded
}

// A shared seed is a proxmox_seed_iso in one of the VM's CD-ROM drives.

// SharedSeedSlots returns the drives of a plan or state that are known to have a shared seed.
func SharedSeedSlots(d settings.Document) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.CDROMs())), func(slot string) bool { return records.SeedDigest(guests.Medium(d, slot)) == "" })
}

// SeedDrives returns the drives that contain a seed of the VM with the uid, except those in a
// document's cdrom.
func SeedDrives(values map[string]string, uid string, d settings.Document) []string {
	return slices.DeleteFunc(vmsettings.CDROMGroup.Slots.Found(values), func(slot string) bool {
		name, isSeed := records.ParseSeed(MediumIn(values[slot]))
		return !isSeed || name.UID != uid || d.CDROMs()[slot] != nil
	})
}

// InheritedSeeds visits the drives that contain another VM's seed, in the order of their slots, except those
// in a configuration's cdrom.
func InheritedSeeds(values map[string]string, uid string, config settings.Document) iter.Seq2[string, records.Seed] {
	return func(yield func(string, records.Seed) bool) {
		for _, slot := range vmsettings.CDROMGroup.Slots.Found(values) {
			name, isSeed := records.ParseSeed(MediumIn(values[slot]))
			isInherited := isSeed && name.UID != uid && config.CDROMs()[slot] == nil
			if isInherited && !yield(slot, name) {
				return
			}
		}
	}
}

// SlotForSeed picks the drive for a seed without a configured slot, or returns "" if none is free. obsolete are
// the drives whose inherited seeds are ejected.
func SlotForSeed(values map[string]string, uid string, obsolete []string, config settings.Document, isARM bool) string {
	if own := SeedDrives(values, uid, config); len(own) > 0 {
		return own[0] // An apply that failed has inserted it.
	}
	if len(obsolete) > 0 {
		return obsolete[0]
	}
	drive := DriveLocationOf(&guestconfig.Config{Current: values}).Slot
	if isUsable := !isARM || !slices.Contains(ideDriveSlots, drive); drive != "" && isUsable && config.CDROMs()[drive] == nil {
		return drive
	}
	for _, slot := range CloudInitSlots(isARM) {
		if config.CDROMs()[slot] == nil && config.Disks()[slot] == nil && HasNoMedium(values[slot]) {
			return slot
		}
	}
	return ""
}

// HasSeed reports whether a plan or state is known to have an image that cloud-init reads: its own, or a shared one.
func HasSeed(d settings.Document) bool {
	for slot := range d.CDROMs() {
		if name, isSeed := records.ParseSeed(guests.Medium(d, slot)); isSeed && !name.OtherLabel {
			return true
		}
	}
	return HasSeedImage(d)
}

// HasOwnCloudInitData reports whether a VM is known to get a seed or cloud_init, beside which it cannot keep
// another VM's seed.
func HasOwnCloudInitData(plan, config settings.Document) bool {
	cloudInit := config.Values[vmsettings.CloudInitGroup.Name]
	return HasSeed(plan) || settings.IsKnown(cloudInit)
}

// DisplacedDrive returns the slot of the cloud-init drive that a new VM with a seed does without, or "". Both have the
// label cidata, and cloud-init reads only one. It omits a drive whose slot the seed or a configured drive takes anyway.
func DisplacedDrive(values map[string]string, seedSlot string, config settings.Document) string {
	slot := DriveLocationOf(&guestconfig.Config{Current: values}).Slot
	if slot == seedSlot || config.CDROMs()[slot] != nil || !settings.IsNull(config.Values[vmsettings.CloudInitGroup.Name]) {
		return ""
	}
	return slot
}

// DrivePrivileges are what it takes to remove a cloud-init drive.
var DrivePrivileges = []string{"VM.Config.Cloudinit", "VM.Config.CDROM"}
