package objecttest

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/pvelab"
)

// AddDisks gives pve1 and pve2 the unused disks /dev/sdb to /dev/sdg, with the serial numbers S1 to S6.
func AddDisks(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	for _, node := range []string{"pve1", "pve2"} {
		for i := range 6 {
			protocol.Must(t, lab.Faults().SetDisk(node, pvelab.Disk{Device: fmt.Sprintf("/dev/sd%c", 'b'+i), Serial: fmt.Sprint("S", i+1)}))
		}
	}
}

var zfsPoolCourse = Course{
	Kind: "proxmox_zfs_pool", ID: "pve1/tank", Prepare: AddDisks,
	Config:      protocol.Object{"node": "pve1", "name": "tank", "raid_level": "mirror", "disks": []any{"S1", "/dev/sdc"}, "on_destroy": "wipe"},
	changes:     []protocol.Object{{"disks": []any{"S1", "/dev/disk/by-id/ata-LAB_DISK_S2"}}},
	NotImported: []string{"disks", "raid_level", "on_destroy"},
}

// LDAPRealm returns the request that creates an LDAP realm.
func LDAPRealm(name string) Call {
	return Creating("/access/domains", byhand.Params{"realm": name, "type": "ldap", "server1": "ldap.example.com", "base_dn": "dc=example", "user_attr": "uid"})
}

var realmSyncCourse = Course{
	Kind: "proxmox_realm_sync", ID: "corp", alwaysExists: true, importable: true, scope: privileges.Scope{"realm": {"corp"}},
	Before:      []Call{LDAPRealm("corp")},
	Config:      protocol.Object{"realm": "corp", "scope": "both", "remove_vanished": "acl;entry"},
	changes:     []protocol.Object{{"triggers": protocol.Object{"run": "2"}}, {"scope": nil, "remove_vanished": nil, "enable_new": false}},
	NotImported: []string{"scope", "remove_vanished", "removes"},
}
