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

// A recovery gives a guest a new uid, so that no other state takes it for the guest that it had, and what depends on
// the guest sees a new one. The backups keep the old uids. So the state lists those, and if an operator restores such
// a backup under the guest's VMID, the refresh continues with that uid. The gate only ever accepts the state's own.

// destroyedUIDs has the current and earlier uids of the guests that the run has destroyed, by VMID.
var destroyedUIDs runfacts.Map[int, []string]

// RecordDestroyed passes the uids of a destroyed guest to its recovery. The CLI gives a create no prior state.
func RecordDestroyed(client *proxmox.Client, state settings.Document) {
	destroyedUIDs.Put(client.Facts, state.VMID(), uidsOf(state))
}

// EarlierUIDs returns the attribute earlier_uids of a guest that is restored to vmid from a backup with these notes.
func EarlierUIDs(client *proxmox.Client, vmid int, notes string) attr.Value {
	uids, _ := destroyedUIDs.Get(client.Facts, vmid)
	if marker, isOfVMID := records.ParseMarker(notes, vmid); isOfVMID {
		uids = append(slices.Clip(uids), marker.UID)
	}
	return uidSet(uids, "")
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

// IsRecovered reports whether a state's guest has had other uids.
func IsRecovered(state settings.Document) bool {
	return len(state.List(guestschema.EarlierUIDsName)) > 0
}

// IsFromOwnBackup reports whether the guest of a plan or state was recovered from a backup of its own VMID.
func IsFromOwnBackup(d settings.Document, vmid int) bool {
	return IsRecovered(d) && proxmox.BackupVMID(d.Text(guestschema.RestoreFromName)) == strconv.Itoa(vmid)
}

// HasEarlierUID reports whether the guest that has a state's VMID has one of its earlier uids.
func HasEarlierUID(state settings.Document, inspection proxmox.Inspection) bool {
	if inspection.Ownership != proxmox.Unmanaged || inspection.Config == nil {
		return false
	}
	marker, marked := inspection.Config.Marker()
	return marked && slices.Contains(state.List(guestschema.EarlierUIDsName), marker.UID)
}

// returnToEarlierUID changes the state's uid if the guest that has its VMID has one of its earlier uids, and reports
// whether it did.
func returnToEarlierUID(state settings.Document, inspection proxmox.Inspection) bool {
	if !HasEarlierUID(state, inspection) {
		return false
	}
	marker, _ := inspection.Config.Marker()
	state.Values[guestschema.EarlierUIDsName] = uidSet(uidsOf(state), marker.UID)
	state.Values["uid"] = types.StringValue(marker.UID)
	return true
}
