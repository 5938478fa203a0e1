package failover

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

const (
	seedWaits = "An outdated seed stays until a node is back"
	seedStays = "A seed stays on an offline node"
	seedIsDue = "An outdated seed is deleted by this apply"
)

func localSeed(user string) o { return o{"storage": "local", "user": user} }

// wantSeeds checks the number of ISO images on a node's local storage that belong to the provider.
func (c cluster) wantSeeds(node string, want int) {
	c.t.Helper()
	images, err := c.Hand.Images(c.t.Context(), node, "local")
	protocol.Must(c.t, err)
	var seeds []string
	for _, image := range images {
		if _, isSeed := records.ParseSeed(image.VolID); isSeed {
			seeds = append(seeds, image.VolID)
		}
	}
	if len(seeds) != want {
		c.t.Errorf("%s has the seeds %v, want %d", node, seeds, want)
	}
}

func (c cluster) revive(node string) {
	c.t.Helper()
	protocol.Must(c.t, c.Faults().NodeOnline(node))
	time.Sleep(settling)
}

// failOverWithSeed lets HA move a VM with a local seed from pve3 to pve2.
func (c cluster) failOverWithSeed() (*protocol.Resource, o) {
	c.t.Helper()
	guest := c.Manage(c.t, vm)
	config := with(onStorage(vm, "shared-nfs"), o{"allowed_nodes": []any{"pve2", "pve3"}, "seed": localSeed("ops"), "ha": o{"state": "stopped"}})
	c.apply(guest, config)
	c.do("POST", "/cluster/ha/rules", params{"type": "node-affinity", "rule": "home", "resources": "vm:20000", "nodes": "pve2,pve3", "strict": "1"})
	c.kill("pve3")
	return guest, config
}

func TestSeedOnAFailedNodeIsDeletedWhenItIsBack(t *testing.T) {
	t.Parallel()
	for name, replaces := range map[string]bool{"update": false, "replacement": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
				guest, config := c.failOverWithSeed()
				if replaces {
					config["node"] = "pve2"
					c.promptly(guest, protocol.Step{Config: config, Replace: true}).Applying.WantContains(t, seedStays)
				} else {
					c.promptly(guest, protocol.Step{Config: config}).Applying.Without(mayNotStart).Single(t, seedWaits, "pve3")
				}
				wantNone(t, c.wantNoChanges(guest, config), "outdated seed")
				config["seed"] = localSeed("admin")
				c.promptly(guest, protocol.Step{Config: config}).Applying.WantContains(t, seedWaits)

				c.revive("pve3")
				c.wantSeeds("pve3", 1)
				c.apply(guest, config).WantContains(t, seedIsDue)
				c.wantSeeds("pve3", 0)
				c.wantSeeds("pve2", 1)
			})
		})
	}
}

func TestDestroyNamesTheSeedOnAFailedNode(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		guest, _ := c.failOverWithSeed()
		volid, _ := guest.State.Get(t, "seed.volume_id").(string)
		c.promptly(guest, protocol.Step{}).Applying.Single(t, seedStays, "When pve3 is back", "pvesm free "+volid)
		if guest.State != nil {
			t.Error("the VM is still in the state")
		}
		c.revive("pve3")
		protocol.Must(t, c.Hand.DeleteImage(t.Context(), "pve3", volid))
		c.wantSeeds("pve3", 0)
	})
}

func TestVMThatReturnsToItsOldSeedKeepsOnlyThat(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		guest, config := c.failOverWithSeed()
		c.apply(guest, config)
		c.revive("pve3")
		c.kill("pve2")
		wantNone(t, c.wantNoChanges(guest, config), "outdated seed")
		c.revive("pve2")
		c.apply(guest, config)
		c.wantSeeds("pve3", 1)
		c.wantSeeds("pve2", 0)
	})
}

func TestSeedDeletionEndsWithItsFailedNode(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		guest, config := c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"seed": localSeed("ops"), "power": "stopped"})
		c.apply(guest, config)
		config["node"] = "pve2"
		c.Hold(t, pvelab.TaskFault{Type: "imgdel"})
		time.AfterFunc(time.Minute, func() { _ = c.Faults().NodeOffline("pve3") }) // The node exists.
		c.promptly(guest, protocol.Step{Config: config}).Applying.WantContains(t, seedWaits)
		c.wantNoChanges(guest, config)
	})
}

func TestSharedSeedLeavesAFailedNode(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		kept, destroyed := c.Manage(t, "proxmox_seed_iso"), c.Manage(t, "proxmox_seed_iso")
		config := with(localSeed("ops"), o{"node": "pve3"})
		c.apply(kept, config)
		c.apply(destroyed, config)
		c.kill("pve3")
		config["node"] = "pve2"
		c.promptly(destroyed, protocol.Step{Config: config})
		c.promptly(destroyed, protocol.Step{}).Applying.Single(t, seedStays, "pvesm free")
		c.promptly(kept, protocol.Step{Config: config}).Applying.Single(t, seedWaits)
		c.wantNoChanges(kept, config)
		c.revive("pve3")
		c.apply(kept, config).WantContains(t, seedIsDue)
		c.wantSeeds("pve3", 1)
		c.wantSeeds("pve2", 1)
	})
}
