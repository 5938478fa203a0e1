package guests

import (
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/runfacts"
)

// A guest that is replaced by a restore of its own backup gets a new uid. So no other state mistakes it for the old
// guest, and the resources that depend on it see a new guest. The backups keep the old uids, so the state lists them in
// earlier_uids. If an operator restores such a backup under the guest's VMID, the refresh switches the state to the
// backup's uid. The ownership check (the gate) accepts only the state's current uid.

// destroyedGuest is what a guest passes on to the one that is restored from its backup.
type destroyedGuest struct {
	// uids are its current and earlier uids.
	uids     []string
	restores records.RestoreHistory
}

// destroyedGuests has the guests that the run has destroyed, by VMID.
var destroyedGuests runfacts.Map[int, destroyedGuest]

// RecordDestroyed records a destroyed guest for the guest that is restored from its backup. The CLI passes
// no prior state to a create.
func RecordDestroyed(client *proxmox.Client, state settings.Document) {
	destroyedGuests.Put(client.Facts, state.VMID(), destroyedGuest{uidsOf(state), RestoreHistoryOf(state)})
}

// WasDestroyed reports whether the run has destroyed the guest that had vmid, and whose backup has these notes.
func WasDestroyed(client *proxmox.Client, vmid int, notes string) bool {
	destroyed, _ := destroyedGuests.Get(client.Facts, vmid)
	marker, isOfVMID := records.ParseMarker(notes, vmid)
	return isOfVMID && slices.Contains(destroyed.uids, marker.UID)
}

// EarlierUIDs returns the value of earlier_uids for a guest that is restored to vmid. notes are the guest's notes in
// the backup.
func EarlierUIDs(client *proxmox.Client, vmid int, notes string) attr.Value {
	destroyed, _ := destroyedGuests.Get(client.Facts, vmid)
	uids := destroyed.uids
	if marker, isOfVMID := records.ParseMarker(notes, vmid); isOfVMID {
		uids = append(slices.Clip(uids), marker.UID)
	}
	return uidSet(uids, "")
}

// EarlierRestores returns the requests for a restore that the guest in a backup has had, as far as the notes in the backup
// and the run's destroy of that guest show them. vmid is that guest's.
func EarlierRestores(client *proxmox.Client, vmid int, notes string) records.RestoreHistory {
	destroyed, _ := destroyedGuests.Get(client.Facts, vmid)
	return records.RestoreHistoryIn(notes, vmid).With(destroyed.restores...)
}

func uidsOf(state settings.Document) []string {
	return append(state.List(guestschema.EarlierUIDsName), state.UID())
}

// uidSet returns the set of uids without the current one, or null if it is empty.
func uidSet(uids []string, current string) attr.Value {
	uids = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(uids))), func(uid string) bool { return uid == "" || uid == current })
	if len(uids) == 0 {
		return types.SetNull(types.StringType)
	}
	return types.SetValueMust(types.StringType, settings.Texts(uids))
}

// IsRecovered reports whether the guest of a state has had other uids before, which a restore from its backup causes.
func IsRecovered(state settings.Document) bool {
	return len(state.List(guestschema.EarlierUIDsName)) > 0
}

// IsFromOwnBackup reports whether the guest of a plan or state was recovered from a backup of its own VMID.
func IsFromOwnBackup(d settings.Document, vmid int) bool {
	return IsRecovered(d) && proxmox.BackupVMID(BackupOf(d)) == strconv.Itoa(vmid)
}

// HasEarlierUID reports whether the guest that now has the state's VMID has one of the uids in earlier_uids.
func HasEarlierUID(state settings.Document, inspection proxmox.Inspection) bool {
	if inspection.Ownership != proxmox.Unmanaged || inspection.Config == nil {
		return false
	}
	marker, marked := inspection.Config.Marker()
	return marked && slices.Contains(state.List(guestschema.EarlierUIDsName), marker.UID)
}

// returnToEarlierUID switches the state to the uid of the guest that now has its VMID, if that uid is in earlier_uids.
// It reports whether it changed the state.
func returnToEarlierUID(state settings.Document, inspection proxmox.Inspection) bool {
	if !HasEarlierUID(state, inspection) {
		return false
	}
	marker, _ := inspection.Config.Marker()
	state.Values[guestschema.EarlierUIDsName] = uidSet(uidsOf(state), marker.UID)
	state.Values["uid"] = types.StringValue(marker.UID)
	return true
}
