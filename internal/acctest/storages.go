package acctest

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
)

// StorageType returns the type of the storage that stands for one of the lab's, such as "zfspool".
func (target *Target) StorageType(t *testing.T, storage string) string {
	t.Helper()
	var config struct {
		Type string `json:"type"`
	}
	Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/storage/"+target.Translate(storage), nil, &config))

	return config.Type
}

// SnapshotFormat returns the format of a disk that can have snapshots on the storage that stands for
// one of the lab's.
func (target *Target) SnapshotFormat(t *testing.T, storage string) string {
	t.Helper()
	if slices.Contains([]string{"dir", "nfs", "cifs"}, target.StorageType(t, storage)) {
		return "qcow2"
	}

	return "raw"
}

// Volumes returns the sorted IDs of the volumes of the test's VMIDs on a storage, as the target's
// node sees it.
func (target *Target) Volumes(t *testing.T, storage string) (volids []string) {
	t.Helper()
	var listed []struct {
		VolID   string `json:"volid"`
		VMID    int    `json:"vmid"`
		Content string `json:"content"`
	}
	Must(t, target.Hand.List(t.Context(), "/nodes/"+target.Node+"/storage/"+target.Translate(storage)+"/content", nil, &listed))
	for _, volume := range listed {
		if target.InRange(volume.VMID) && volume.Content != "backup" {
			volids = append(volids, volume.VolID)
		}
	}
	slices.Sort(volids)

	return volids
}

// BackupLists returns how many lists show all backups of the cluster: one for a shared storage, and one for each node of a
// local one. A run reads them once for all its new guests.
func (target *Target) BackupLists(t *testing.T) int {
	t.Helper()
	var listed []struct {
		ID, Storage, Content string
		Shared               int
	}
	Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/cluster/resources", byhand.Params{"type": "storage"}, &listed))
	lists := map[string]bool{}
	for _, each := range listed {
		if each.Shared == 1 {
			each.ID = each.Storage
		}
		if strings.Contains(each.Content, "backup") {
			lists[each.ID] = true
		}
	}
	return len(lists)
}
