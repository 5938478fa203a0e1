package failover

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestLastCopyIsKept(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		config = with(config, o{"ha": o{}, "allowed_nodes": []any{"pve1", "pve2", "pve3"}})
		c.apply(guest, config)
		c.kill("pve3")
		c.plan(guest, with(config, o{"replication": o{}})).Planning.Errors().Single(t, "last copy", "mv /etc/pve/nodes/pve1/")
		c.apply(guest, with(config, o{"ha": o{"state": "disabled"}}))
		protocol.Must(t, c.Faults().MoveGuestConfig(20000, "pve2"))
		time.Sleep(settling)
		config = with(config, o{"ha": o{"state": "started"}})
		c.apply(guest, config)
		c.apply(guest, with(config, o{"replication": o{"pve1": o{}}}))
		time.Sleep(settling)
		c.wantOn("pve2")
		c.wantReplica("")
	})
}

// TestLastCopyIsKeptByTheApply loses the guest's volumes after the last plan, as during the wait for a turn.
func TestLastCopyIsKeptByTheApply(t *testing.T) {
	t.Parallel()
	for name, each := range map[string]struct {
		kind   string
		change o
	}{
		"job of a VM":              {vm, o{"replication": o{}}},
		"job of a container":       {container, o{"replication": o{}}},
		"reinstall of a container": {container, o{"reinstall": o{"trigger": "2", "keep": []any{"mp1"}}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
				guest, config := c.Manage(t, each.kind), withVolumes(replicated(each.kind), "1")
				config["allowed_nodes"] = []any{"pve1", "pve2", "pve3"}
				if each.kind == container {
					config["reinstall"] = o{"trigger": "1", "keep": []any{"mp1"}}
				}
				c.apply(guest, config)
				time.Sleep(settling)
				replicas := c.contentsOn("pve2", "20000")
				plan, planning := guest.Plan(t, with(config, each.change))
				wantNone(t, planning, "last copy")
				for volid := range replicas {
					c.do("DELETE", "/nodes/pve3/storage/local-zfs/content/"+volid, nil)
				}
				time.Sleep(time.Minute)
				plan.Apply(t).Errors().Single(t, "last copy")
				c.plan(guest, with(config, each.change)).Planning.Errors().WantContains(t, "last copy")
				time.Sleep(settling)
				if left := c.contentsOn("pve2", "20000"); len(left) < 2 || !maps.Equal(left, replicas) {
					t.Errorf("the target has %v, want %v", left, replicas)
				}
			})
		})
	}
}

func TestDestroyKeepsTheLastCopy(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		config = with(config, o{"ha": o{}, "allowed_nodes": []any{"pve1", "pve2", "pve3"}})
		c.apply(guest, config)
		time.Sleep(settling)
		replicas, earlier := c.contentsOn("pve2", "20000"), c.plan(guest, nil)
		c.kill("pve3")
		c.Restart(t)
		earlier.Apply(t).Errors().Single(t, "last copy")
		c.plan(guest, nil).Planning.Errors().Single(t, "last copy", "mv /etc/pve/nodes/pve1/", "pvesr delete 20000-0")
		c.Restart(t)
		guest.Run(t, protocol.Step{Config: with(config, o{"node": "pve1"}), Replace: true}).Diagnostics().Errors().WantContains(t, "last copy")
		c.wantContents("pve2", replicas)

		c.apply(guest, with(config, o{"ha": o{"state": "disabled"}}))
		protocol.Must(t, c.Faults().MoveGuestConfig(20000, "pve2"))
		time.Sleep(settling)
		c.apply(guest, with(config, o{"ha": o{"state": "started"}}))
		c.apply(guest, nil)
	})
}

func TestGuestWithoutItsVolumesIsDestroyedAfterItsJob(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		c.apply(guest, with(config, o{"ha": o{}, "allowed_nodes": []any{"pve1", "pve2", "pve3"}}))
		c.kill("pve3")
		c.plan(guest, nil).Planning.Errors().Single(t, "pvesr delete 20000-0")
		c.do("DELETE", "/cluster/replication/20000-0", nil)
		time.Sleep(settling)
		c.apply(guest, nil)
		if left := c.contentsOn("pve2", "20000"); len(left) > 0 {
			t.Errorf("the target still has %v", left)
		}
	})
}

func TestJobResourceKeepsTheLastCopy(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.do("POST", "/nodes/pve3/qemu", params{"vmid": "110", "scsi0": "local-zfs:1"})
		job := c.Manage(t, "proxmox_replication_job")
		c.apply(job, o{"id": "110-0", "target": "pve2"})
		c.kill("pve3")
		protocol.Must(t, c.Faults().MoveGuestConfig(110, "pve1"))
		time.Sleep(settling)
		c.plan(job, nil).Planning.Errors().Single(t, "last copy")
		protocol.Must(t, c.Faults().MoveGuestConfig(110, "pve2"))
		time.Sleep(settling)
		c.apply(job, nil)
	})
}

func TestSwappedNodesKeepTheReplica(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		config = with(config, underHA)
		c.apply(guest, config)
		time.Sleep(settling)
		before := c.contentsOn("pve2", "20000")
		wantNone(t, c.apply(guest, with(config, o{"node": "pve2", "replication": o{"pve3": o{}}})), "outside this configuration")
		if jobs, err := c.Do("GET", "/cluster/replication", nil); err != nil || strings.Contains(fmt.Sprint(jobs), "03:00") {
			t.Errorf("the jobs are %v (%v), want the default schedule", jobs, err)
		}
		c.apply(guest, config)
		if after := c.contentsOn("pve2", "20000"); !maps.Equal(before, after) {
			t.Errorf("the target has %v, want %v", after, before)
		}
		c.wantSynced()
	})
}

func TestReversedJobToAReplacedNodeIsNamed(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		config, rule := with(config, underHA), c.Manage(t, "proxmox_ha_rule")
		c.apply(guest, config)
		c.apply(rule, confining)
		c.kill("pve3")
		config = with(config, o{"node": "pve1", "allowed_nodes": []any{"pve1", "pve2"}})
		c.apply(guest, config).WantContains(t, "replicates to pve3", "replace the key pve2")
		c.apply(rule, with(confining, o{"nodes": o{"pve1": 1, "pve2": 1}})).WantContains(t, "can start only on pve2.")
		c.apply(guest, with(config, o{"replication": o{"pve1": o{}}})).WantContains(t, "its original volumes")
		time.Sleep(settling)
		c.wantReplica("")
	})
}

func TestStorageMustAllowAndHaveTheDisk(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.do("POST", "/storage", params{"storage": "marked", "type": "dir", "path": "/mnt/marked", "shared": "1", "content": "images"})
		c.apply(c.Manage(t, vm), with(onStorage(vm, "marked"), o{"ha": o{}}))
		c.wantStatus("safe", "")
		for volid := range c.contentsOn("pve3", "20000") {
			c.do("DELETE", "/nodes/pve3/storage/marked/content/"+volid, nil)
		}
		time.Sleep(time.Minute)
		c.wantStatus("unsafe", "marked as shared")
	})
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.apply(c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"ha": o{}}))
		c.do("PUT", "/storage/shared-nfs", params{"content": "iso,backup"})
		c.wantStatus("unsafe", "content type images")
		c.kill("pve3")
		c.wantOn("")
	})
}

func TestRuleThatStopsProtectingWarns(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		rule := c.Manage(t, "proxmox_ha_rule")
		c.apply(guest, with(config, underHA))
		c.apply(c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"ha": o{}, "vmid": 20001, "name": "other"}))
		c.apply(rule, confining)
		c.plan(rule, nil).Planning.WantContains(t, "Guest 20000", "On pve1:")
		c.plan(rule, with(confining, o{"guests": []any{20001}})).Planning.WantContains(t, "Guest 20000", "On pve1:")
		c.plan(rule, with(confining, o{"nodes": o{"pve3": 1}})).Planning.WantContains(t, "permits only pve3")
		rule.WantEmpty(t, confining)
		c.apply(rule, with(confining, o{"nodes": o{"pve3": 1}}))
		wantNone(t, c.plan(rule, with(confining, o{"nodes": o{"pve3": 1}, "comment": "edited"})).Planning, "permits only")
	})
}

func TestEarlyHANamesWhatItLacks(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{EarlyHA: true}, func(t *testing.T, c cluster) {
		guest, rule, config := c.Manage(t, vm), c.Manage(t, "proxmox_ha_rule"), with(onStorage(vm, "shared-nfs"), underHA)
		c.apply(guest, config)
		guest.Run(t, protocol.Step{Config: with(config, o{"ha": o{"auto_rebalance": false}})}).Applying.Errors().Single(t, "does not support auto-rebalance")
		rule.Run(t, protocol.Step{Config: with(confining, o{"nodes": o{"pve1": 0}, "affinity": "negative"})}).Applying.Errors().Single(t, "does not support affinity")
		c.apply(guest, config)
		c.apply(rule, confining)
	})
}

func TestUnchangedCloudInitIsNotPending(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		guest, config := c.Manage(t, vm), with(replicated(vm), o{"cloud_init": o{"drive_storage": "shared-nfs"}})
		c.apply(guest, config)
		wantNone(t, c.apply(guest, with(config, o{"description": "a"})), "pending")
		wantNone(t, c.apply(guest, with(config, o{"description": "b", "reboot": "auto-cloud-init"})), "restarted")
		c.apply(guest, with(config, o{"cloud_init": o{"drive_storage": "shared-nfs", "user": "ops"}})).WantContains(t, "next start: cloud_init")
	})
}
