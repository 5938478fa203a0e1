package ctreinstall

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestUndoIsTooLateOnlyIfAnOwnVolumeIsMissing uses a storage that lists only the container's root volume.
func TestUndoIsTooLateOnlyIfAnOwnVolumeIsMissing(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		mount          string
		isHidden, want bool
	}{
		"it has all its volumes":             {mount: "/srv/data", want: true},
		"a destroy has deleted one":          {mount: "tank:subvol-150-disk-1"},
		"another guest's volume is unlisted": {mount: "tank:subvol-160-disk-0", want: true},
		"the token may not see volumes":      {mount: "tank:subvol-150-disk-1", isHidden: true, want: true},
	} {
		cluster := clienttest.NewCluster()
		addContainer(cluster, "pve1", 150, "db", keys{"description": markerLine(150), "rootfs": "tank:subvol-150-disk-0", "mp0": test.mount + ",mp=/data"})
		cluster.Add("/nodes/pve1/storage/tank/content", clienttest.Entry{"volid": "tank:subvol-150-disk-0", "vmid": 150, "content": "rootdir"})
		if test.isHidden {
			cluster["/access/permissions"] = clienttest.Entry{"/": clienttest.Entry{"Sys.Audit": 1, "VM.Audit": 1}}
		}
		got, err := CanUndoReinstall(t.Context(), cluster.Client(t), listedGuest, Holder{})
		pvetest.NoError(t, err)
		if got != test.want {
			t.Errorf("%s: the reinstall can be undone: %t", name, got)
		}
	}
}
