package failover

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// contentsOn returns the contents of a guest's disks that a node can reach, by volume ID.
func (c cluster) contentsOn(node, vmid string) map[string]pvelab.VolumeContents {
	contents := map[string]pvelab.VolumeContents{}
	for _, v := range slices.Concat(c.Volumes(), c.Replicas()) {
		if (v.Node == node || v.Node == "") && strings.Contains(v.ID, "-"+vmid+"-disk-") {
			contents[v.ID] = v.Contents
		}
	}
	return contents
}

func (c cluster) wantSynced() {
	c.t.Helper()
	c.wantReplica("")
	if source, target := c.contentsOn("pve3", "20000"), c.contentsOn("pve2", "20000"); !maps.Equal(source, target) {
		c.t.Errorf("the target has %v, want %v", target, source)
	}
}

func TestApplyLeavesAUsableReplica(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		c.apply(guest, config)
		time.Sleep(settling)
		for _, number := range []string{"1", "2"} {
			c.apply(guest, withVolumes(config, number))
			c.wantSynced()
		}
		c.Faults().FailReplication("20000-0", "out of space")
		for range 2 { // The second apply has nothing to delete, and finds the old replica.
			c.Restart(t)
			guest.Run(t, protocol.Step{Config: withVolumes(config, "3")}).Applying.Errors().Single(t, "out of space", "Repair or enable the job")
		}
		c.Faults().FailReplication("20000-0", "")
		c.apply(guest, withVolumes(config, "3"))
		c.wantSynced()

		c.kill("pve2")
		c.wantReplica("pve2, which is offline")
		c.plan(guest, withVolumes(config, "4")).Planning.Errors().Single(t, "Add the new volume in one apply")
		c.apply(guest, withVolumes(config, "3", "4")).WantContains(t, "not replicated yet")
		c.apply(guest, withVolumes(config, "4"))
		protocol.Must(t, c.Faults().NodeOnline("pve2"))
		time.Sleep(3 * settling)
		c.wantSynced()
	})
}

func TestReplicaWithoutANewDiskIsNotReady(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.apply(c.Manage(t, vm), replicated(vm))
		time.Sleep(settling)
		c.do("POST", "/nodes/pve3/qemu/20000/config", params{"scsi1": "local-zfs:1"})
		c.wantReplica("has not copied scsi1")
		c.Restrict(t, params{"/vms": "VM.Audit"})
		c.do("POST", "/nodes/pve3/replication/20000-0/schedule_now", nil)
		c.wantReplica("has not copied scsi1")
		time.Sleep(settling)
		c.wantSynced()
	})
}

func TestDeadTargetIsReplacedInOneApply(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		c.apply(guest, config)
		c.kill("pve2")
		c.apply(guest, with(config, o{"replication": o{"pve1": o{}}})).WantContains(t, "pve2 is offline", "-20000-disk-0")
		time.Sleep(settling)
		c.wantReplica("")
	})
}

func TestGuestWithADeadTargetIsDestroyed(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		c.apply(guest, config)
		c.kill("pve2")
		c.do("DELETE", "/cluster/replication/20000-0", nil) // As a destroy leaves it whose target died meanwhile.
		c.wantNoChanges(guest, config)
		c.apply(guest, nil).WantContains(t, "pve2 is offline", "-20000-disk-0")

		protocol.Must(t, c.Faults().NodeOnline("pve2"))
		c.apply(guest, config).WantContains(t, "A new replication job fails", "pvesm free")
		for volid := range c.contentsOn("pve2", "20000") {
			c.do("DELETE", "/nodes/pve2/storage/local-zfs/content/"+volid, nil)
		}
		time.Sleep(2 * settling)
		c.wantSynced()
	})
}

func TestJobToARemovedNodeIsReplaced(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.do("POST", "/nodes/pve1/qemu", params{"vmid": "110", "scsi0": "local-zfs:1"})
		job := c.Manage(t, "proxmox_replication_job")
		c.apply(job, o{"id": "110-0", "target": "pve2"})
		time.Sleep(settling)
		protocol.Must(t, c.Faults().RemoveNode("pve2"))
		c.wantReplica("has left the cluster")
		c.apply(job, o{"id": "110-0", "target": "pve3"}).WantContains(t, "local-zfs:vm-110-disk-0")
		time.Sleep(settling)
		c.wantReplica("")
	})
}

func TestLinkedCloneNeedsItsTemplateOnTheTarget(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.do("POST", "/nodes/pve3/qemu", params{"vmid": "9005", "name": "base", "scsi0": "local-zfs:1"})
		c.do("POST", "/nodes/pve3/qemu/9005/template", nil)
		time.Sleep(time.Minute)
		guest, config := c.Manage(t, vm), with(replicated(vm), o{"template": 9005, "linked_clone": true, "storage": nil})
		c.apply(guest, config).WantContains(t, "A replication job will fail", "template 9005")
		time.Sleep(settling)
		c.wantReplica("local origin")
		c.apply(c.Manage(t, "proxmox_replication_job"), o{"id": "9005-0", "target": "pve2"})
		time.Sleep(5 * settling)
		wantNone(t, c.apply(guest, with(config, o{"description": "replicated"})), "will fail")
		c.wantSynced()
	})
}
