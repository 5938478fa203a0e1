package proxmox_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestHABinding checks that a rule, or before PVE 9 a group, binds a guest.
func TestHABinding(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		c := newCluster(t, version)
		for strict, name := range []string{"loose", "strict"} {
			vmid := 500 + strict
			sid := proxmox.HASID(guestconfig.KindVM, vmid)
			pvetest.NoError(t, c.hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{}))
			if version == "8.4" {
				c.post(t, "/cluster/ha/groups", byhand.Params{"group": name, "nodes": "pve1:2,pve2", "restricted": strict})
				c.post(t, "/cluster/ha/resources", byhand.Params{"sid": sid, "state": "ignored", "group": name})
				continue
			}
			c.post(t, "/cluster/ha/resources", byhand.Params{"sid": sid, "state": "ignored"})
			c.post(t, "/cluster/ha/rules", byhand.Params{"rule": name, "type": "node-affinity", "resources": sid, "nodes": "pve1:2,pve2", "strict": strict})
		}
		for vmid, name := range map[int]string{500: "loose", 501: "strict"} {
			binding, err := c.HA.Binding(t.Context(), guestconfig.KindVM, vmid)
			if err != nil || binding.Name != name || binding.Strict != (name == "strict") || !binding.Failback || binding.Priorities["pve1"] != 2 {
				t.Errorf("%d is bound by %+v, %v", vmid, binding, err)
			}
		}
	})
}

// TestBackupConfig checks that a backup's configuration has the guest's notes, and only the disks
// that were backed up.
func TestBackupConfig(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "9.2")
	const notes = "owner: Zoë\n100 % ours"
	pvetest.NoError(t, c.hand.CreateVM(t.Context(), "pve1", 500, byhand.Params{"description": notes, "scsi0": "local-lvm:1", "scsi1": "local-lvm:1,backup=0"}))
	pvetest.NoError(t, c.hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/vzdump", byhand.Params{"vmid": 500, "storage": "local"}))
	backups, err := c.View.Files(t.Context(), "pve1", "local", "backup")
	i := slices.IndexFunc(backups, func(backup proxmox.Volume) bool { return proxmox.BackupVMID(backup.VolID) == "500" })
	if i < 0 {
		t.Fatalf("the backups are %v, %v", backups, err)
	}
	config, err := c.Storage.BackupConfig(t.Context(), "pve1", backups[i].VolID)
	pvetest.NoError(t, err)
	if has := config.Current; config.Kind != guestconfig.KindVM || has["description"] != notes || has["scsi0"] == "" || has["scsi1"] != "" {
		t.Errorf("got a %s with %q, want a VM with its notes and scsi0, but no scsi1", config.Kind, has)
	}
}

// TestNetworkConfig checks that a staged interface is listed and appears in the pending diff.
func TestNetworkConfig(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "9.2")
	c.post(t, "/nodes/pve2/network", byhand.Params{"iface": "vmbr77", "type": "bridge"})
	for node, waits := range map[string]bool{"pve1": false, "pve2": true} {
		config, err := c.View.NetworkConfig(t.Context(), node)
		if err != nil || (config.Interface("vmbr77") != nil) != waits || strings.Contains(config.PendingDiff, "vmbr77") != waits {
			t.Errorf("%s has %+v, %v", node, config, err)
		}
	}
}

// TestPlannedObjectsCountAsExisting checks that planned objects are treated as existing, on their planned nodes.
func TestPlannedObjectsCountAsExisting(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "9.2")
	c.post(t, "/pools", byhand.Params{"poolid": "there"})
	c.View.PlanObject("/pools", "planned", nil)
	c.View.PlanObject("/nodes/{node}/network", "pve2/vmbr77", map[string]string{"type": "bridge"})
	for pool, want := range map[string]bool{"there": true, "planned": true, "vmbr77": false} {
		if exists, err := c.View.Planned().PoolExists(t.Context(), pool); err != nil || exists != want {
			t.Errorf("pool %s exists: %t, %v", pool, exists, err)
		}
	}
	for node, want := range map[string]bool{"pve1": false, "pve2": true} {
		bridges, err := c.View.Planned().Bridges(t.Context(), node)
		if has := slices.ContainsFunc(bridges, func(each proxmox.Interface) bool { return each.Name == "vmbr77" }); err != nil || has != want {
			t.Errorf("%s has the planned bridge: %t, %v", node, has, err)
		}
	}
	if exists, err := c.View.PoolExists(t.Context(), "planned"); err != nil || exists {
		t.Errorf("the planned pool exists in the real cluster: %t, %v", exists, err)
	}
}
