package vmreinstall

import (
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const (
	provenDisk  = "tank:vm-20000-disk-0"
	tankContent = "/nodes/pve1/storage/tank/content"
)

// diskFacts are what a storage reports about provenDisk. Without a size, it is missing.
type diskFacts struct {
	size, used, ctime int
	isUnreadable      bool
}

// cluster returns a cluster that reports these facts for a storage of the given type.
func (d diskFacts) cluster(storageType string) clienttest.Cluster {
	cluster := clienttest.NewCluster()
	cluster.Find("/storage", "tank")["type"] = storageType
	cluster[tankContent+"/"+provenDisk] = pvetest.On("").Fail(http.StatusInternalServerError, "volume_size_info failed")
	switch {
	case d.isUnreadable:
		cluster[tankContent] = pvetest.On("").Fail(http.StatusInternalServerError, "not now")
	case d.size != 0:
		cluster.Add(tankContent, clienttest.Entry{"volid": provenDisk, "vmid": 20000, "content": "images", "size": d.size << 30, "ctime": d.ctime})
		cluster[tankContent+"/"+provenDisk] = clienttest.Entry{"size": d.size << 30, "used": d.used << 30}
	}
	return cluster
}

// TestLaterRunDeletesOnlyTheDiskThatWasDetached records a disk as a swap does, and lets a later run find a volume with
// its name. A disk that differs is not attached again either.
func TestLaterRunDeletesOnlyTheDiskThatWasDetached(t *testing.T) {
	t.Parallel()
	const (
		proven = iota
		unproven
		differing
	)
	file, dataset, full, unreadable := diskFacts{size: 8, used: 2, ctime: 100}, diskFacts{size: 8, used: 2}, diskFacts{size: 8, used: 8}, diskFacts{isUnreadable: true}
	for name, test := range map[string]struct {
		storage   string
		then, now diskFacts
		// isRefined is set if the fingerprint was read again after the start.
		isProvisional, isRefined bool
		want                     int
	}{
		"the same logical volume":                {storage: "lvmthin", then: file, now: file, want: proven},
		"a later logical volume":                 {storage: "lvmthin", then: file, now: diskFacts{size: 8, used: 2, ctime: 200}, want: differing},
		"a logical volume that was not readable": {storage: "lvmthin", then: unreadable, now: file, want: unproven},
		"the same file":                          {storage: "dir", then: file, now: file, isProvisional: true, want: proven},
		"the same file, known by its ctime":      {storage: "dir", then: file, now: file, isProvisional: true, isRefined: true, want: proven},
		"a file with other data":                 {storage: "dir", then: file, now: diskFacts{size: 8, used: 3, ctime: 200}, isProvisional: true, want: differing},
		"a missing file":                         {storage: "dir", then: file, isProvisional: true, want: differing},
		"the same dataset":                       {storage: "zfspool", then: dataset, now: dataset, want: proven},
		"a dataset that was not readable":        {storage: "zfspool", then: unreadable, now: dataset, isProvisional: true, want: unproven},
		"a full dataset of the same size":        {storage: "zfspool", then: full, now: full, want: unproven},
		"a full dataset of another size":         {storage: "zfspool", then: full, now: diskFacts{size: 9, used: 9}, want: differing},
		"a full dataset that is missing":         {storage: "zfspool", then: full, want: differing},
		"a full dataset that is not readable":    {storage: "zfspool", then: full, now: unreadable, want: unproven},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, attached := test.then.cluster(test.storage).Client(t), vmWith("", bySlot{"scsi0": provenDisk + ",size=8G"})
			outgoing := ReadOutgoing(t.Context(), c, attached, []string{"scsi0", "scsi1"})
			swap := records.Swap{Source: "b", Phase: records.SwapSwapped, Old: []string{provenDisk}, Fingerprints: outgoing.AfterStop(t.Context())}
			if outgoing.IsProvisional != test.isProvisional || len(swap.Fingerprints) != 1 {
				t.Errorf("got the fingerprints %v, provisional: %t", swap.Fingerprints, outgoing.IsProvisional)
			}
			if test.isRefined {
				swap.Fingerprints = Fingerprints(t.Context(), c, attached, provenDisk)
			}

			c, detached := test.now.cluster(test.storage).Client(t), vmWith(swap.Encode()[len("reinstall:"):], bySlot{"unused0": provenDisk})
			kept, err := Unproven(t.Context(), c, detached)
			pvetest.NoError(t, err)
			changed, err := Differing(t.Context(), c, detached)
			pvetest.NoError(t, err)
			if slices.Contains(kept, provenDisk) != (test.want != proven) || slices.Contains(changed, provenDisk) != (test.want == differing) {
				t.Errorf("got the unproven disks %v and the differing disks %v", kept, changed)
			}
		})
	}
}

func TestOldDiskWithoutARecordedFingerprint(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		record     string
		facts      diskFacts
		isUnproven bool
	}{
		"this release could not read it":          {"b-swapped-0:" + provenDisk + ",fingerprints=------------", diskFacts{size: 8, ctime: 100}, true},
		"an earlier release went by name":         {"b:" + provenDisk, diskFacts{size: 8, ctime: 100}, false},
		"that release's disk is missing, as well": {"b:" + provenDisk, diskFacts{}, false},
	} {
		c, config := test.facts.cluster("lvmthin").Client(t), vmWith(test.record, bySlot{"unused0": provenDisk})
		kept, err := Unproven(t.Context(), c, config)
		pvetest.NoError(t, err)
		changed, err := Differing(t.Context(), c, config)
		if err != nil || len(changed) > 0 || (len(kept) > 0) != test.isUnproven {
			t.Errorf("%s: got the unproven disks %v and the differing disks %v, %v", name, kept, changed, err)
		}
	}
}

// TestOneFileMakesTheFingerprintsProvisional swaps out a fully allocated file, which only its ctime can prove later, and
// a dataset, whose fingerprint is final.
func TestOneFileMakesTheFingerprintsProvisional(t *testing.T) {
	t.Parallel()
	const file = "files:20000/vm-20000-disk-0.raw"
	cluster := diskFacts{size: 8, used: 2}.cluster("zfspool")
	cluster.Add("/storage", clienttest.Entry{"storage": "files", "type": "dir", "content": "images"})
	cluster["/nodes/pve1/storage/files/content/"+file] = clienttest.Entry{"size": 8 << 30, "used": 8 << 30}
	c, config := cluster.Client(t), vmWith("", bySlot{"scsi0": file + ",size=8G", "scsi1": provenDisk + ",size=8G"})
	for _, slots := range [][]string{{"scsi0", "scsi1"}, {"scsi1", "scsi0"}} {
		outgoing := ReadOutgoing(t.Context(), c, config, slots)
		if recorded := outgoing.AfterStop(t.Context()); !outgoing.IsProvisional {
			t.Errorf("%v: the fingerprints %v count as final", slots, recorded)
		}
	}
}
