package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

// fences maps the address of each fence to the guest that it keeps stopped.
var fences = map[string]byhand.Guest{
	"proxmox_fence_action.it":   {VMID: fenced, Type: "qemu", Node: "pve2"},
	"proxmox_fence_action.node": {VMID: fencedContainer, Type: "lxc", Node: fencedNode},
}

// backupInterferences run in every round, in addition to the random ones.
var backupInterferences = []interference{
	{name: "back up a fenced guest", early: true, do: backUpFenced},
	{name: "back up", do: backUpManaged},
}

var backupPhases = []pvelab.BackupPhase{pvelab.BackupLocked, pvelab.BackupStopped, pvelab.BackupPrelaunch, pvelab.BackupCopying, pvelab.BackupUnlocked}

func backUpManaged(c *trial, random *rand.Rand) (func() error, error) {
	g, err := c.one(random, "")
	if err != nil {
		return nil, err
	}
	return nil, c.backUp(g.Guest, []string{"snapshot", "suspend", "stop"}[random.IntN(3)], random)
}

// backUpFenced backs up a fenced guest in stop mode, usually after starting it manually.
func backUpFenced(c *trial, random *rand.Rand) (func() error, error) {
	g := fences[[]string{"proxmox_fence_action.it", "proxmox_fence_action.node"}[random.IntN(2)]]
	if random.IntN(4) > 0 && c.status(g) == "stopped" {
		if err := c.hand.Task(context.Background(), http.MethodPost, guest{Guest: g}.path()+"/status/start", nil); err != nil {
			return nil, err
		}
	}
	return nil, c.backUp(g, "stop", random)
}

// backUp starts a backup that stays in one of its phases for up to four seconds.
func (c *trial) backUp(g byhand.Guest, mode string, random *rand.Rand) error {
	faults, phase := c.target.Lab.Faults(), backupPhases[random.IntN(len(backupPhases))]
	hold, err := faults.AddTask(pvelab.TaskFault{Type: "vzdump", ID: strconv.Itoa(g.VMID), Hold: true, Phase: phase})
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.holds = append(c.holds, hold)
	c.mu.Unlock()
	time.AfterFunc(time.Duration(random.IntN(4000))*time.Millisecond, func() { faults.Remove(hold) })
	c.note("backup of %d in mode %s, held in phase %s", g.VMID, mode, phase)
	params := byhand.Params{"vmid": g.VMID, "mode": mode, "storage": "local", "prune-backups": "keep-last=1"}
	return c.hand.Call(context.Background(), http.MethodPost, "/nodes/"+g.Node+"/vzdump", params, nil)
}

// endBackups lets the backups finish, because their locks would block undoing other interference.
func (c *trial) endBackups() {
	for _, hold := range c.holds {
		c.target.Lab.Faults().Remove(hold)
	}
	c.holds = nil
	c.settle()
}

// dropBackupSnapshot acts as an operator who deletes the snapshot left by a container's lost
// backup.
func (c *trial) dropBackupSnapshot(g guest) {
	if g.Type == "lxc" && g.config["parent"] == "vzdump" {
		acctest.Must(c.t, c.hand.Task(context.Background(), http.MethodDelete, g.path()+"/snapshot/vzdump", nil))
	}
}

// checkFences checks that a guest is stopped if the last run verified it as fenced. Guests are
// started manually only before a run, so anything that started it since was already in progress
// during the verification.
func (c *trial) checkFences(when string) {
	c.t.Helper()
	state, err := c.workspace.State()
	acctest.Must(c.t, err)
	for address, g := range fences {
		fence, saved := state.Resource(address)
		at := fmt.Sprint(fence.Values["fenced_at"])
		// A failed run may have left an earlier run's result in the state.
		proven := saved && (c.succeeded || at != c.fencedAt[address])
		c.fencedAt[address] = at
		if !proven || fence.Values["state"] != "fenced" {
			continue
		}
		c.tally["fence checked"]++
		if status := c.status(g); status != "stopped" {
			c.t.Errorf("%s: %s reported fenced, but %s %d is %s, want stopped", when, address, g.Type, g.VMID, status)
		}
	}
}

// isFenced reports whether the configuration fences a guest.
func isFenced(vmid int) bool { return slices.Contains([]int{fenced, fencedContainer}, vmid) }
