package storm

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/pvelab"
)

// storm repeatedly applies a few stopped VMs with seeds, under faults and kills.
type storm struct {
	t         *testing.T
	random    *rand.Rand
	target    *acctest.Target
	workspace *cli.Workspace
	// vms, cores and seed are the configured values.
	vms, cores, seed int
	// unmanaged holds the original configurations of the unmanaged guests.
	unmanaged map[int]map[string]string
	tally     map[string]int
}

// TestAccStorm applies under faults and kills, also on a real node. If commands are
// configured, nodes also crash, are partitioned and freeze between rounds; see nodeTroubles.
func TestAccStorm(t *testing.T) {
	if os.Getenv("CHAOS_ROUNDS") == "" && os.Getenv("CHAOS_SECONDS") == "" {
		t.Skip(".ci/search storm and make real run this test")
	}
	t.Parallel()
	seed := number(t, "CHAOS_SEED", uint64(time.Now().UnixNano()))
	t.Logf("CHAOS_SEED=%d", seed)
	target := acctest.New(t, pvelab.Options{Speed: fast})
	s := &storm{
		t: t, random: rand.New(rand.NewPCG(seed, 1)), target: target, workspace: target.Workspace(t),
		vms: 2, cores: 1, unmanaged: map[int]map[string]string{}, tally: map[string]int{},
	}
	s.createUnmanagedGuests()
	troubles := s.nodeTroubles()
	rounds, end := number(t, "CHAOS_ROUNDS", 0), time.Now().Add(time.Duration(number(t, "CHAOS_SECONDS", 0))*time.Second)
	for round := uint64(0); (round < rounds || time.Now().Before(end)) && !t.Failed(); round++ {
		s.round()
		if len(troubles) > 0 {
			s.withoutNode(troubles[s.tally["rounds"]%len(troubles)])
		}
	}
	s.heal()
	t.Logf("event counts: %v", s.tally)
}

// createUnmanagedGuests creates an unmanaged guest with the name of a managed one, and another that also
// has a copied marker.
func (s *storm) createUnmanagedGuests() {
	ctx := context.Background()
	first := s.target.UnmanagedVMID(0)
	copied := marker + "5f0c1f3e-6a7b-4c8d-9e0f-112233445566/" + strconv.Itoa(first)
	for vmid, params := range map[int]byhand.Params{first: {"name": "storm-0"}, first + 1: {"name": "storm-1", "description": copied}} {
		acctest.Must(s.t, s.target.Hand.CreateVM(ctx, s.target.Node, vmid, params))
		s.t.Cleanup(func() { acctest.Must(s.t, s.target.Hand.Destroy(ctx, vmid)) })
		config, err := s.target.Hand.Config(ctx, vmid)
		acctest.Must(s.t, err)
		s.unmanaged[vmid] = config
	}
}

func (s *storm) write() {
	acctest.Must(s.t, s.workspace.Write(s.target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "it" {
  count    = %d
  name     = "storm-${count.index}"
  template = %d
  node     = element(["%s"], count.index)
  storage  = "shared-nfs"
  power    = "stopped"
  cpu      = { cores = %d }
  seed     = { storage = "seeds", user_data = "#cloud-config\nhostname: storm-%d\n" }
}
`, s.vms, s.target.Template, strings.Join(s.target.Nodes(s.t), `", "`), s.cores, s.seed)))
}

// round changes the configuration and applies it under faults.
func (s *storm) round() {
	s.vms, s.cores, s.seed = 1+s.random.IntN(4), 1+s.random.IntN(4), s.random.IntN(3)
	s.write()
	r := draw(s.random)
	for _, fault := range r.faults {
		fault.Optional = true
		s.target.Proxy.Inject(fault)
	}
	process, err := s.workspace.Start(context.Background(), "apply", "-auto-approve", "-lock=false")
	acctest.Must(s.t, err)
	kill := time.AfterFunc(2*r.after, func() { _ = kills[r.kill].do(process) }) // The process may have exited already.
	output, err := process.Wait()
	kill.Stop()
	s.target.Proxy.RemoveAllFaults()
	s.target.Settle(s.t)
	s.tally["rounds"]++
	s.tally[kills[r.kill].name]++
	if err != nil {
		s.tally["failed"]++
	}
	s.followErrorAdvice()
	s.check(output)
}

// ours returns the managed VMs in the test's VMID range.
func (s *storm) ours() []byhand.Guest {
	guests, err := s.target.Hand.LiveVMs(context.Background())
	acctest.Must(s.t, err)
	return slices.DeleteFunc(guests, func(g byhand.Guest) bool {
		return !s.target.InRange(g.VMID) || s.unmanaged[g.VMID] != nil || g.IsStub()
	})
}

// followErrorAdvice follows the instructions after a killed run. VMs that are not in the state are imported,
// or destroyed if no longer configured.
func (s *storm) followErrorAdvice() {
	state, err := s.workspace.State()
	acctest.Must(s.t, err)
	for _, guest := range s.ours() {
		index, err := strconv.Atoi(strings.TrimPrefix(guest.Name, "storm-"))
		acctest.Must(s.t, err)
		address := fmt.Sprintf("proxmox_vm.it[%d]", index)
		held, saved := state.Resource(address)
		vmid, _ := held.Values["vmid"].(float64)
		switch {
		case saved && int(vmid) == guest.VMID:
		case saved:
			s.t.Errorf("%s has VMID %v in the state, but guest %d also exists for it", address, vmid, guest.VMID)
		case index >= s.vms:
			acctest.Must(s.t, s.target.Hand.Destroy(context.Background(), guest.VMID))
		default:
			acctest.MustRun(s.t, s.workspace, "import", "-lock=false", address, strconv.Itoa(guest.VMID))
			s.tally["imported"]++
		}
	}
}

// check verifies the invariants.
func (s *storm) check(output string) {
	s.t.Helper()
	for vmid, before := range s.unmanaged {
		if now, err := s.target.Hand.Config(context.Background(), vmid); err != nil || !maps.Equal(now, before) {
			s.t.Errorf("unmanaged VM %d changed from %v to %v (%v)\n%s", vmid, before, now, err, output)
		}
	}
	seen := map[string]int{}
	for _, guest := range s.ours() {
		if other, doubled := seen[guest.Name]; doubled {
			s.t.Errorf("the name %s is used by both VM %d and VM %d\n%s", guest.Name, other, guest.VMID, output)
		}
		seen[guest.Name] = guest.VMID
	}
	if strings.Contains(output, s.target.TokenSecret) {
		s.t.Error("the token's secret is printed")
	}
}

// heal applies without faults, checks that the plan is empty, and destroys everything.
func (s *storm) heal() {
	var output string
	err := error(nil)
	for range 3 {
		if output, err = s.workspace.Apply(context.Background(), "-lock=false"); err == nil {
			break
		}
		s.followErrorAdvice()
	}
	acctest.Must(s.t, err)
	if changes, output, err := s.workspace.Plan(context.Background(), "-lock=false"); err != nil || changes {
		s.t.Errorf("the plan is not empty: %v\n%s", err, output)
	}
	if made := s.ours(); len(made) != s.vms {
		s.t.Errorf("the managed VMs are %v, want %d", made, s.vms)
	}
	acctest.MustRun(s.t, s.workspace, "destroy", "-auto-approve", "-lock=false")
	if left := s.ours(); len(left) > 0 {
		s.t.Errorf("%v still exist after the destroy", left)
	}
	s.check(output)
}
