package proxmox

import "testing"

func TestNamesOfOneLUN(t *testing.T) {
	t.Parallel()
	storages := []StorageConfig{
		{Storage: "san", Target: "iqn.2003-01.org.example:a"},
		{Storage: "again", Target: "iqn.2003-01.org.example:a"},
		{Storage: "direct", Target: "IQN.2003-01.org.example:A"},
		{Storage: "other", Target: "iqn.2003-01.org.example:b"},
	}
	lun := lunOf("san:0.0.1.scsi-36001405a", storages)
	for name, want := range map[string]bool{
		"other:0.0.7.scsi-36001405a":            true,
		"other:0.0.7.dm-uuid-mpath-36001405a":   true,
		"hidden:1.2.3.scsi-36001405a":           true,
		"again:0.0.1.scsi-SLIO-ORG_disk1_a":     true,
		"direct:lun1":                           true,
		"/dev/disk/by-id/scsi-36001405a":        true,
		"/dev/disk/by-id/wwn-0x6001405a-part1":  true,
		"/dev/disk/by-id/dm-name-36001405a":     true,
		"/dev/mapper/36001405a":                 true,
		"again:0.0.1.scsi-36001405b":            false,
		"other:0.0.1.scsi-SLIO-ORG_disk1_b":     false,
		"direct:lun2":                           false,
		"other:lun1":                            false,
		"/dev/disk/by-id/ata-Samsung_36001405a": false,
		"local-lvm:vm-100-disk-1":               false,
		"":                                      false,
	} {
		if other := lunOf(name, storages); other.Is(lun) != want || lun.Is(other) != want {
			t.Errorf("%q is the same disk: got %t, want %t", name, !want, want)
		}
	}
	if none := lunOf("", storages); none.Is(none) {
		t.Error("two storages without a base share a LUN")
	}
}
