package volumes

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

const tankContent = "/nodes/pve1/storage/tank/content"

func TestReadVolumeReportsWhatEndangersIt(t *testing.T) {
	t.Parallel()
	// The holder is listed as running. Another disk with backups keeps it from getting the machine type.
	startable := settings{"machine": "", "scsi1": secondDisk}
	for name, test := range map[string]struct {
		changes settings
		// content replaces the storage's list.
		content                         any
		isSecured, isMissing, isStarted bool
		readSays, existsSays            string
	}{
		"nothing":                    {isSecured: true},
		"no protection":              {changes: settings{"protection": ""}},
		"no guard":                   {changes: settings{"usb0": ""}},
		"a running holder":           {changes: startable, isStarted: true},
		"a backup of the holder":     {changes: settings{"machine": "", "scsi1": secondDisk, "lock": "backup"}, isSecured: true},
		"a missing volume":           {content: []clienttest.Entry{}, isMissing: true, existsSays: "no longer exists on its storage"},
		"a storage that is hidden":   {content: pvetest.On("").Fail(http.StatusForbidden, "Permission check failed"), isSecured: true},
		"a storage that has a fault": {content: pvetest.On("").Fail(http.StatusInternalServerError, "not now"), isSecured: true, readSays: "not now", existsSays: "cannot check whether"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster, v := clusterWithTank(false, maySetBoth), OwnDisks(holderWith(test.changes))[0]
			cluster["/nodes/pve1/storage/tank/status"] = clienttest.Entry{"active": 1, "enabled": 1, "content": "images"}
			if test.content != nil {
				cluster[tankContent] = test.content
			}
			s, err := ReadVolume(t.Context(), cluster.Client(t), v)
			wantOutcome(t, err, test.readSays)
			if s.Secured != test.isSecured || s.Missing != test.isMissing || s.Started != test.isStarted || *s.Disk.Size != 1<<30 {
				t.Errorf("got secured: %t, missing: %t, started: %t, and the size %s", s.Secured, s.Missing, s.Started, s.Disk.Size)
			}
			wantOutcome(t, CheckVolumeExists(t.Context(), cluster.Client(t), v), test.existsSays)
		})
	}
}

func TestReadVolumeFailsIfItsGuardsAreUnknown(t *testing.T) {
	t.Parallel()
	cluster := clusterWithTank(false, nil)
	cluster["/access/permissions"] = pvetest.On("").Fail(http.StatusInternalServerError, "not now")
	_, err := ReadVolume(t.Context(), cluster.Client(t), OwnDisks(holderWith(settings{"machine": ""}))[0])
	wantOutcome(t, err, "not now")
}

func TestReadVolumeTellsAResizeFromRounding(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	for name, test := range map[string]struct {
		disk         string
		listed, want codec.Size
	}{
		"it has grown":            {heldDisk + ",size=1G", 2048 * mib, 2048 * mib},
		"it was rolled back":      {heldDisk + ",size=1G", 512 * mib, 512 * mib},
		"the holder has no size":  {heldDisk, 512 * mib, 512 * mib},
		"a whole extent":          {heldDisk + ",size=1M", 4 * mib, mib},
		"the storage's overhead":  {heldDisk + ",size=1G", 1032 * mib, 1024 * mib},
		"qcow2 on a block device": {heldDisk + ".qcow2,size=1G", 1200 * mib, 1024 * mib},
	} {
		cluster, v := clusterWithTank(false, maySetBoth), OwnDisks(holderWith(settings{"scsi0": test.disk}))[0]
		cluster[tankContent] = []clienttest.Entry{{"volid": v.ID(), "vmid": 101, "content": "images", "size": int64(test.listed)}}
		if s, err := ReadVolume(t.Context(), cluster.Client(t), v); err != nil || s.Disk.Size == nil || *s.Disk.Size != test.want {
			t.Errorf("%s: got %v, %v, want %s", name, s.Disk.Size, err, test.want)
		}
	}
}
