package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) { acctest.Main(m) }

const (
	// fast shortens the lab's tasks so that a lot happens in the available time.
	fast = 500
	// logFile is the provider's log file in the workspace.
	logFile = "provider.log"
)

// number reads a number from an environment variable.
func number(t *testing.T, name string, otherwise uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	value, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return value
}

// trial is one run of the test.
type trial struct {
	t         *testing.T
	seed      uint64
	version   string
	random    *rand.Rand
	target    *acctest.Target
	workspace *cli.Workspace
	// hand uses a different user than the provider.
	hand   *byhand.Hand
	wanted wanted
	// kept identifies the content of the container's data volume, once it has existed.
	kept string
	// imagesBefore lists the unmanaged images.
	imagesBefore []string
	// gone lists the UIDs of managed guests that others destroyed. Nothing is left to delete their
	// seeds.
	gone []string
	// output is the output of the last command.
	output string
	// succeeded is whether the last apply succeeded, and fencedAt when each fence was performed.
	succeeded bool
	fencedAt  map[string]string
	// lentVolume is the volume of the lender guest.
	lentVolume string

	mu        sync.Mutex
	unmanaged map[int]unmanagedGuest
	loans     map[int]loan
	// holds are the faults that hold this round's backups.
	holds []int
	// tally counts events.
	tally   map[string]int
	history []string
	// mayLeakVolumes means that this round may leave volumes behind: PVE does not free those that a lost or
	// failed task created, or those on an unreachable storage. loose lists the volumes that were
	// left.
	mayLeakVolumes bool
	leakedVolumes  map[string]bool
	// owed are the volumes that a failed apply named as left behind, for the next one to delete.
	owed map[string]bool
	// detached has the VMs from which an operator detached a disk.
	detached map[int]bool
	// rollBack lists the guests that an operator rolls back after this round.
	rollBack []int
	// begun is when the last round started.
	begun time.Time
}

func TestAccChaos(t *testing.T) {
	if os.Getenv("CHAOS_SECONDS") == "" {
		t.Skip("CHAOS_SECONDS is not set: see make chaos")
	}
	acctest.NeedLab(t, "TestAccStorm is the part that can run on a real node")
	t.Parallel()
	seed := number(t, "CHAOS_SEED", uint64(time.Now().UnixNano()))
	t.Logf("CHAOS_SEED=%d", seed)
	labtest.EachVersion(t, func(t *testing.T, version string) {
		newTrial(t, version, seed).run(time.Duration(number(t, "CHAOS_SECONDS", 15)) * time.Second)
	})
}

func newTrial(t *testing.T, version string, seed uint64) *trial {
	t.Helper()
	target := acctest.New(t, pvelab.Options{Version: version, Speed: fast, Nodes: allNodes})
	random := rand.New(rand.NewPCG(seed, 0))
	c := &trial{
		t: t, seed: seed, version: version, random: random, target: target, workspace: target.Workspace(t), wanted: firstWanted(random),
		tally: map[string]int{}, unmanaged: map[int]unmanagedGuest{}, leakedVolumes: map[string]bool{}, hand: otherHand(t, target),
		fencedAt: map[string]string{}, loans: map[int]loan{}, owed: map[string]bool{}, detached: map[int]bool{},
	}
	c.workspace.Setenv("TF_LOG_PROVIDER", "TRACE")
	c.workspace.Setenv("TF_LOG_PATH", filepath.Join(c.workspace.Dir(), logFile))
	t.Cleanup(c.report)
	c.createUnmanagedGuests()
	c.imagesBefore = c.images()
	if c.wanted.pool != "" {
		acctest.Must(t, c.hand.Call(t.Context(), "POST", "/pools", byhand.Params{"poolid": c.wanted.pool}, nil))
	}
	return c
}

// otherHand returns a client for an operator with a separate token, on the node that never goes
// offline.
func otherHand(t *testing.T, target *acctest.Target) *byhand.Hand {
	t.Helper()
	var token struct {
		Value string `json:"value"`
	}
	acctest.Must(t, target.Hand.Call(t.Context(), "POST", "/access/users/root@pam/token/hand", byhand.Params{"privsep": 0}, &token))
	hand, err := byhand.New(target.Lab.NodeURL(nodes[2]), "root@pam!hand", token.Value, target.Lab.CAPEM())
	acctest.Must(t, err)
	return hand
}

func (c *trial) run(length time.Duration) {
	for end := time.Now().Add(length); time.Now().Before(end) && !c.t.Failed(); {
		c.wanted.change(c.random)
		r := draw(c.random)
		for _, each := range backupInterferences {
			r.add(each, c.random)
		}
		c.begin(r.String())
		c.mayLeakVolumes = r.mayLeakVolumes()
		acctest.Must(c.t, c.workspace.Write(c.wanted.configuration(c.target)))
		c.followErrorAdvice()
		outcome := c.applyUnderFaults(r)
		c.mayLeakVolumes = c.mayLeakVolumes || r.hidesLeftovers(outcome)
		c.tally[outcome]++
		c.settle()
		c.check(outcome)
		c.finishRollbacks()
	}
	if c.t.Failed() {
		return
	}
	c.heal()
	c.end()
	c.t.Logf("%d rounds: %v", len(c.history), c.tally)
}

// heal applies without faults, following the instructions in the last run's errors as a user would.
func (c *trial) heal() {
	c.begin("heal")
	c.mayLeakVolumes = false
	output, err := "", error(nil)
	for range 4 {
		c.followErrorAdvice()
		if output, err = c.apply(); err == nil {
			break
		}
		c.note("%s", output)
	}
	if err != nil {
		c.t.Fatalf("the apply still fails without faults: %v\n%s", err, output)
	}
	c.check("heal")
	if changes, output, err := c.workspace.Plan(context.Background()); err != nil || changes {
		c.t.Errorf("the plan is not empty: %v\n%s", err, output)
	}
	c.checkComplete()
}

func (c *trial) apply() (string, error) {
	var err error
	c.output, err = c.workspace.Apply(context.Background())
	c.succeeded = err == nil
	c.settle()
	return c.output, err
}

// end destroys everything, and checks that nothing managed remains and the unmanaged guests do.
func (c *trial) end() {
	c.begin("end")
	c.wanted.protection = false
	acctest.Must(c.t, c.workspace.Write(c.wanted.configuration(c.target)))
	if output, err := c.apply(); err != nil {
		c.t.Fatalf("cannot remove the protection: %v\n%s", err, output)
	}
	acctest.MustRun(c.t, c.workspace, "destroy", "-auto-approve")
	c.settle()
	for _, left := range c.ours() {
		c.t.Errorf("%s %d %q still exists after the destroy", left.Type, left.VMID, left.Name)
	}
	c.checkImages(cli.State{})
	c.check("end")
}

// followErrorAdvice follows the instructions in a failed run's errors. It clears stale locks, gives up lost
// data and forgets resources that are gone. Managed guests that a killed run left outside the state
// are imported, or destroyed if no longer configured.
func (c *trial) followErrorAdvice() {
	c.unlock()
	c.endLoans()
	state, err := c.workspace.State()
	acctest.Must(c.t, err)
	c.keep(state)
	c.dropLostVolume()
	c.disown(state)
	there := map[int]bool{}
	for _, each := range c.ours() {
		there[each.VMID] = true
	}
	for _, each := range c.ours() {
		address := addressOf(each.Name)
		if address == "" {
			continue // It holds the volumes of a container that is being rebuilt.
		}
		held, saved := state.Resource(address)
		vmid, _ := held.Values["vmid"].(float64)
		switch {
		case saved && int(vmid) == each.VMID:
			continue
		case saved && there[int(vmid)]:
			c.t.Errorf("%s has VMID %v in the state, but guest %d also exists for it", address, vmid, each.VMID)
			continue
		case saved:
			acctest.MustRun(c.t, c.workspace, "destroy", "-auto-approve", "-target", address) // This deletes the seed.
		}
		if !slices.Contains(c.wanted.names(), each.Name) {
			acctest.Must(c.t, c.destroy(each))
			continue
		}
		acctest.MustRun(c.t, c.workspace, "import", address, strconv.Itoa(each.VMID))
		c.tally["imported"]++
	}
}

// keep remembers the content of a fully created container's data volume. Before that, there is
// nothing to lose.
func (c *trial) keep(state cli.State) {
	held, saved := state.Resource(addressOf(hostname))
	if !saved || held.Tainted {
		c.kept = ""
		return
	}
	vmid, _ := held.Values["vmid"].(float64)
	if data := c.target.Lab.Contents(int(vmid))["mp0"]; data != "" && held.Values["provisioned"] == true {
		c.kept, c.wanted.givenUp = data, false
	}
}

// dropLostVolume stops keeping the data volume once it was destroyed with its container and the provider
// reports that.
func (c *trial) dropLostVolume() {
	if !strings.Contains(c.output, "a volume in reinstall.keep is missing") {
		return
	}
	if c.kept != "" {
		c.t.Errorf("the provider reports the kept volume as missing, but the test did not destroy it:\n%s", c.output)
	}
	c.wanted.givenUp = true
	acctest.Must(c.t, c.workspace.Write(c.wanted.configuration(c.target)))
	c.tally["lost volume dropped"]++
}

// disown treats an image as unmanaged if the resource uploaded it but was killed before it reached
// the state. Only the storage's list still shows it.
func (c *trial) disown(state cli.State) {
	if _, saved := state.Resource("proxmox_seed_iso.it"); saved {
		return
	}
	ours := c.ours()
	for _, image := range c.images() {
		if !slices.ContainsFunc(ours, func(g guest) bool { return strings.Contains(image, g.uid) }) {
			c.imagesBefore = append(c.imagesBefore, image)
		}
	}
}

// unlock acts as an operator who cleans up after lost tasks: it destroys half-created guests and
// clears other locks.
func (c *trial) unlock() {
	ctx := context.Background()
	guests, err := c.hand.Guests(ctx)
	acctest.Must(c.t, err)
	for _, each := range guests {
		g := guest{Guest: each, config: c.config(each)}
		lock := g.config["lock"]
		if lock == "" || c.isStranger(each.VMID) {
			c.dropBackupSnapshot(g)
			continue
		}
		c.note("%s %d has the stale lock %q", each.Type, each.VMID, lock)
		c.tally["stale lock removed"]++
		c.target.Lab.Faults().Unlock(each.VMID)
		if lock == "clone" || lock == "create" || lock == "destroyed" {
			acctest.Must(c.t, c.hand.Task(ctx, "DELETE", g.path(), byhand.Params{"destroy-unreferenced-disks": 1}))
		}
	}
}

// settle waits until PVE has finished all running work.
func (c *trial) settle() {
	for range 1200 {
		if c.idle() {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	c.t.Fatal("timed out waiting for the lab's tasks to end")
}

func (c *trial) idle() bool {
	for _, node := range allNodes {
		var tasks []struct{}
		err := c.hand.Call(context.Background(), "GET", fmt.Sprintf("/nodes/%s/tasks", node), byhand.Params{"source": "active"}, &tasks)
		acctest.Must(c.t, err)
		if len(tasks) > 0 {
			return false
		}
	}
	return true
}
