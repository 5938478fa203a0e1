package chaos

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

// drawLock returns timeouts on the storages' locks.
func drawLock(random *rand.Rand) pvelab.StorageLockFault {
	ops := []pvelab.StorageOp{"", pvelab.StorageFree, pvelab.StorageFree}
	return pvelab.StorageLockFault{Op: ops[random.IntN(len(ops))], Skip: random.IntN(2), Times: 1 + random.IntN(3)}
}

// hidesLeftovers reports whether a lock timeout may leave a volume that the provider cannot know
// of, or cannot reach: in the task of another user, or of a run that is cut short.
func (r round) hidesLeftovers(outcome string) bool {
	return len(r.locks) > 0 && (outcome != endedByItself && r.kill != 0 || slices.ContainsFunc(r.interferences, func(d interference) bool {
		return slices.Contains([]string{"migrate", "bulk migrate", "clone manually", "destroy manually", "revoke the privileges"}, d.name)
	}))
}

// holdsLeftovers reports whether a guest is the temporary owner of the volumes that another left.
func holdsLeftovers(config map[string]string) bool {
	return strings.Contains(config["description"], " creating leftovers:")
}

// checkNothingIsLeft checks that after an apply that succeeded, the managed guests have no unused
// volumes, and no temporary VM has any.
func (c *trial) checkNothingIsLeft(when string) {
	c.t.Helper()
	if !c.succeeded || c.mayLeakVolumes {
		return
	}
	guests, err := c.hand.Guests(context.Background())
	acctest.Must(c.t, err)
	for _, each := range guests {
		g := guest{Guest: each, config: c.config(each)}
		switch name := g.config["name"]; {
		case !holdsLeftovers(g.config):
		case addressOf(name) != "" && !slices.Contains(c.wanted.names(), name):
			acctest.Must(c.t, c.destroy(g)) // The guest that could not be created is no longer configured.
		default:
			c.t.Errorf("%s: VM %d still holds leftovers: %v", when, g.VMID, g.config)
		}
	}
	for _, g := range c.ours() {
		for slot, volid := range g.config {
			if strings.HasPrefix(slot, "unused") && !c.detached[g.VMID] && !c.leakedVolumes[volid] && !strings.Contains(g.config["description"], " creating") {
				c.t.Errorf("%s: %s %d has %s: %s", when, g.Type, g.VMID, slot, volid)
			}
		}
	}
}

// bulk runs one of a node's bulk actions on all its guests that have a marker.
func bulk(action string) func(*trial, *rand.Rand) (func() error, error) {
	return func(c *trial, random *rand.Rand) (func() error, error) {
		g, err := c.one(random, "")
		if err != nil {
			return nil, err
		}
		var ids []string
		for _, each := range c.ours() {
			ids = append(ids, strconv.Itoa(each.VMID))
		}
		params := byhand.Params{"vms": strings.Join(ids, ",")}
		switch action {
		case "startall":
			params["force"] = 1
		case "migrateall":
			others := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return node == g.Node })
			maps.Copy(params, byhand.Params{"target": others[random.IntN(len(others))], "maxworkers": 2, "with-local-disks": 1})
		}
		return nil, c.hand.Task(context.Background(), http.MethodPost, "/nodes/"+g.Node+"/"+action, params)
	}
}

// rollBackRun takes a snapshot of a guest before the run, and rolls back to it afterwards. The operator
// then deletes the snapshot, and the disks that the rollback detached.
func rollBackRun(c *trial, random *rand.Rand) (func() error, error) {
	g, err := c.one(random, "")
	if err != nil {
		return nil, err
	}
	if _, lent := c.loans[g.VMID]; lent || g.config["parent"] != "" || strings.Contains(g.config["description"], " creating") {
		return nil, errors.New("the guest is unfinished, or has a snapshot or another's volume")
	}
	ctx := context.Background()
	if err := c.hand.Task(ctx, http.MethodPost, g.path()+"/snapshot", byhand.Params{"snapname": operatorSnapshot}); err != nil {
		return nil, err
	}
	return func() error {
		c.rollBack = append(c.rollBack, g.VMID)
		return nil
	}, nil
}

const operatorSnapshot = "before"

// finishRollbacks rolls back once the run's faults are over, and its result has been checked.
func (c *trial) finishRollbacks() {
	ctx := context.Background()
	c.unlock()
	c.endLoans()
	for _, g := range c.ours() {
		if !slices.Contains(c.rollBack, g.VMID) || g.config["parent"] != operatorSnapshot {
			continue
		}
		snapshot := g.path() + "/snapshot/" + operatorSnapshot
		err := c.hand.Task(ctx, http.MethodPost, snapshot+"/rollback", nil)
		c.note("roll back %d: %v", g.VMID, err)
		if err == nil {
			c.tally["rolled back"]++
		}
		acctest.Must(c.t, c.hand.Task(ctx, http.MethodDelete, snapshot, nil))
		for slot := range c.config(g.Guest) {
			if strings.HasPrefix(slot, "unused") { // The next apply restores the protection.
				acctest.Must(c.t, c.configure(g, byhand.Params{"protection": 0}))
				acctest.Must(c.t, c.configure(g, byhand.Params{"delete": slot}))
			}
		}
	}
	c.rollBack = nil
}
