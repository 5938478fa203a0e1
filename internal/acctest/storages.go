package acctest

import (
	"net/http"
	"slices"
	"testing"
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
