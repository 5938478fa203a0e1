package pvelab

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// A bulk action calls the API for each guest of a node. Its task ends OK even if theirs fail. The
// lab handles one guest at a time, without startup delays.
func (l *Lab) routeBulk() {
	l.handle("POST", "/nodes/{node}/startall", bulkStart)
	l.handle("POST", "/nodes/{node}/stopall", bulkStop)
	l.handle("POST", "/nodes/{node}/migrateall", bulkMigrate)
}

// requireBulk requires a privilege on /, or else on each guest in vms.
func (c *call) requireBulk(privilege string) error {
	vms := c.params.list("vms")
	if len(vms) == 0 || c.can("/", privilege) {
		return c.require("/", privilege)
	}
	for _, vmid := range vms {
		if err := c.require(guestPath(number(vmid)), privilege); err != nil {
			return err
		}
	}
	return nil
}

// bulkGuests returns the node's guests by VMID, or only those in vms.
func (c *call) bulkGuests() []*guest {
	var guests []*guest
	for _, vmid := range slices.Sorted(maps.Keys(c.lab.guests)) {
		if g := c.lab.guests[vmid]; g.node == c.node && (!c.params.has("vms") || slices.Contains(c.params.list("vms"), strconv.Itoa(vmid))) {
			guests = append(guests, g)
		}
	}
	return guests
}

// startOrder returns the guests of a bulk start or stop in their startup order. It omits templates,
// and HA guests unless vms names them.
func (c *call) startOrder() []*guest {
	guests := slices.DeleteFunc(c.bulkGuests(), func(g *guest) bool { return g.isTemplate() || !c.params.has("vms") && c.lab.haManages(g) })
	order := func(g *guest) int {
		n, err := strconv.Atoi(guestconf.ParseProps(g.conf["startup"], "order")["order"])
		if err != nil {
			return math.MaxInt
		}
		return n
	}
	slices.SortStableFunc(guests, func(a, b *guest) int { return cmp.Compare(order(a), order(b)) })
	return guests
}

// forGuest returns a call for one guest of a bulk action.
func (c *call) forGuest(g *guest, p params) *call {
	p["vmid"] = strconv.Itoa(g.vmid)
	return &call{lab: c.lab, ctx: c.lab.server.ctx, auth: c.auth, node: c.node, via: c.via, instant: c.instant, params: p}
}

// runChild calls begin under the lab's lock, and waits for the task that it starts. It returns that
// task's exit status, or "" if none started. Its error is that of an interrupted bulk action.
func (t *task) runChild(begin func() (any, error)) (exit string, _ error) {
	var upid string
	t.lab.locked(func() {
		data, err := begin()
		if upid, _ = data.(string); err != nil {
			t.logf("%s", strings.TrimSuffix(err.Error(), "\n"))
		}
	})
	child, _ := t.lab.tasks.find(t.node, upid)
	if child == nil {
		return "", nil
	}
	select {
	case <-child.done:
		_, exit = child.running()
		return exit, nil
	case <-t.ctx.Done():
		return "", context.Cause(t.ctx)
	}
}

// byKind returns the handler for a guest's kind.
func (g *guest) byKind(vm, ct handler) handler {
	if g.kind == kindLXC {
		return ct
	}
	return vm
}

func bulkStart(c *call) (any, error) {
	if err := c.requireBulk("VM.PowerMgmt"); err != nil {
		return nil, err
	}
	guests := slices.DeleteFunc(c.startOrder(), func(g *guest) bool {
		return g.run != nil || !c.params.boolean("force") && g.conf["onboot"] != "1"
	})
	return c.lab.startTask(c, c.node, "startall", "", func(t *task) error {
		for _, g := range guests {
			t.logf("Starting %s %d", g.typeName(), g.vmid)
			exit, err := t.runChild(func() (any, error) { return g.byKind(startVM, startCT)(c.forGuest(g, params{})) })
			if err != nil {
				return err
			}
			if exit != "" && exit != statusOK && !strings.HasPrefix(exit, "WARNINGS") {
				t.logf("Starting %s %d failed: %s", g.typeName(), g.vmid, exit)
			}
		}
		return nil
	}), nil
}

func bulkStop(c *call) (any, error) {
	if err := c.requireBulk("VM.PowerMgmt"); err != nil {
		return nil, err
	}
	guests := slices.DeleteFunc(c.startOrder(), func(g *guest) bool { return g.run == nil })
	return c.lab.startTask(c, c.node, "stopall", "", func(t *task) error {
		for _, g := range slices.Backward(guests) {
			_, err := t.runChild(func() (any, error) {
				timeout := cmp.Or(guestconf.ParseProps(g.conf["startup"], "order")["down"], c.params.str("timeout"), "180")
				t.logf("Stopping %s %d (timeout = %s seconds)", g.typeName(), g.vmid, timeout)
				return g.byKind(shutdownVM, shutdownCT)(c.forGuest(g, params{"timeout": timeout, "forceStop": cmp.Or(c.params.str("force-stop"), "1")}))
			})
			if err != nil {
				return err
			}
		}
		return nil
	}), nil
}

func bulkMigrate(c *call) (any, error) {
	if err := c.requireBulk("VM.Migrate"); err != nil {
		return nil, err
	}
	switch target := c.params.str("target"); {
	case target == c.node:
		return nil, badParams(map[string]string{"target": "target is local node."})
	case !c.lab.isMember(target):
		return nil, fail("no such cluster node '%s'", target)
	case !c.params.has("max-workers") && !c.params.has("maxworkers") && c.lab.clusterState.options["max_workers"] == "":
		return nil, fail("either 'max-workers' parameter or max_workers in datacenter.cfg must be set!")
	}
	guests := c.bulkGuests()
	return c.lab.startTask(c, c.node, "migrateall", "", func(t *task) error {
		if len(guests) == 0 {
			t.logf("no virtual guests matched, nothing to do..")
			return nil
		}
		started := 0
		for _, g := range guests {
			exit, err := t.runChild(func() (any, error) { return c.migrateOne(t, g) })
			if err != nil {
				return err
			}
			if exit != "" {
				started++
			}
		}
		if started == 0 {
			return fail("no migrations worker started...")
		}
		t.logf("All jobs finished, used %d workers in total.", started)
		return nil
	}), nil
}

// migrateOne starts the migration of one guest of a bulk migration, unless the guest is skipped.
func (c *call) migrateOne(t *task, g *guest) (any, error) {
	target, running := c.params.str("target"), strconv.Itoa(boolInt(g.run != nil))
	if g.kind == kindLXC {
		t.logf("Migrating CT %d", g.vmid)
		return migrateCT(c.forGuest(g, params{"target": target, "restart": running}))
	}
	if err := cmp.Or(g.checkLock(), c.checkBulkMigration(g)); err != nil {
		return nil, fail("Check VM %d: %s", g.vmid, err)
	}
	t.logf("Check VM %d: precondition check passed\nMigrating VM %[1]d", g.vmid)
	withDisks := strconv.Itoa(boolInt(c.params.boolean("with-local-disks")))
	return migrateVM(c.forGuest(g, params{"target": target, "online": running, "with-local-disks": withDisks}))
}

// checkBulkMigration returns why a bulk migration skips a VM.
func (c *call) checkBulkMigration(g *guest) error {
	var disks []string
	if g.run != nil && !c.params.boolean("with-local-disks") {
		for _, disk := range c.lab.localDisks(g) {
			disks = append(disks, fmt.Sprint(disk["volid"]))
		}
	}
	devices, _ := g.localResources()
	obstacles := map[string][]string{
		"local disks": disks, "local resources": devices, "unavailable storages": c.lab.unusableStorages(g.conf, c.params.str("target")),
	}
	var reasons strings.Builder
	for _, what := range sortedKeys(obstacles) {
		if len(obstacles[what]) > 0 {
			fmt.Fprintf(&reasons, "\n  Has %s: %s", what, strings.Join(obstacles[what], ", "))
		}
	}
	if reasons.Len() == 0 {
		return nil
	}
	return fail("skip VM %d - precondition check failed:%s", g.vmid, reasons.String())
}
