package scans_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const (
	// login is the number of requests with which a process starts.
	login = 3
	// sharedLists is the number of requests that the plans of all new guests share, including the login.
	sharedLists = 17
)

func TestSnapshotsOfManyVMs(t *testing.T) {
	atEachSize(t, 5, func(t *testing.T, c cluster) {
		c.addManagedVMs(t, c.size, "local-lvm")
		all, config := c.manage(t, "proxmox_snapshot"), func(i int) object { return object{"vmid": firstVMID + i, "name": "before"} }
		plan, apply := c.run(t, all, protocol.Create, config)
		plan.wantAtMost(t, 1, guestList)
		apply.wantAtMost(t, 1, guestList)
		plan, _ = c.run(t, all, protocol.NoOp, config)
		plan.wantAtMost(t, login+1+2*c.size) // Each has the marker of its guest, and its list of snapshots.
		plan, apply = c.run(t, all, protocol.Delete, nil)
		plan.wantAtMost(t, c.guestsOn(t, "pve1"), vmConfig)
		apply.wantAtMost(t, 2, guestList)
		apply.wantAtMost(t, c.guestsOn(t, "pve1")+2*c.size, vmConfig)
	})
}

func TestActions(t *testing.T) {
	for name, config := range map[string]object{
		"proxmox_vm_power": {"command": "start"},
		"proxmox_backup":   {"storage": "local"},
		"proxmox_migrate":  {"node": "pve2"},
	} {
		t.Run(name, func(t *testing.T) {
			atEachSize(t, 5, func(t *testing.T, c cluster) {
				c.addManagedVMs(t, c.size, "local-lvm")
				spent := c.command(t, "invoke", func(i int) {
					if _, diagnostics := c.InvokeAction(t, name, config.With(t, "vmid", firstVMID+i)); len(diagnostics.Errors()) > 0 {
						t.Error(diagnostics)
					}
				})
				spent.wantAtMost(t, 1, guestList)
			})
		})
	}
}

func TestSeeds(t *testing.T) {
	atEachSize(t, 10, func(t *testing.T, c cluster) {
		all := c.manage(t, "proxmox_seed_iso")
		c.run(t, all, protocol.Create, func(i int) object {
			return object{"storage": "seeds", "user_data": fmt.Sprintf("#!/bin/sh\necho %d\n", i)}
		})
		plan, apply := c.run(t, all, protocol.Delete, nil)
		plan.wantAtMost(t, 1, guestList)
		apply.wantAtMost(t, c.size/2, guestList) // A deletion needs a list that is newer than its start.
		// It also needs a scan that is newer, which those share that wait at the same time.
		scans := 2*c.waves() - 1
		apply.wantAtMost(t, scans*2*c.guestsOn(t, "pve1"), vmConfig, snapshotList)
	})
}

func TestContainers(t *testing.T) {
	atEachSize(t, 5, func(t *testing.T, c cluster) {
		with := func(cores int) func(int) object {
			return func(i int) object {
				return object{
					"vmid": firstVMID + i, "hostname": fmt.Sprint("ct-", i), "template": containerTemplate, "power": "stopped",
					"root_volume": object{"storage": "local-lvm", "size_gib": 1}, "cpu": object{"cores": cores}, "network": object{"net0": object{"bridge": "vmbr0"}},
				}
			}
		}
		all := c.manage(t, "proxmox_container")
		plan, apply := c.run(t, all, protocol.Create, with(1))
		plan.wantAtMost(t, sharedLists+c.size)
		// Each has the check of its VMID, the request, two polls, the gate's read, the finished marker and the result.
		apply.wantAtMost(t, sharedLists+7*c.size+5*c.waves())
		plan, apply = c.run(t, all, protocol.Update, with(2))
		plan.wantAtMost(t, login+2+c.size)
		apply.wantAtMost(t, login+1+3*c.size)
		plan, apply = c.run(t, all, protocol.Delete, nil)
		plan.wantAtMost(t, c.guestsOn(t, "pve1"), vmConfig)
		apply.wantAtMost(t, 0, vmConfig)
	})
}
