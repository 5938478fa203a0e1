package failover

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) {
	tier.LongPackage(
		TestJobThatHasLostItsTarget, TestDeadTargetIsReplacedInOneApply, TestApplyLeavesAUsableReplica, TestMTUOfTheTargetsBridge,
		TestWhatOnlyOneNodeHasIsNamed, TestGuestIsMovedWhileHAStillStartsIt, TestApplyEndsWhenHAHasFinished,
		TestGuestIsKeptIfTheNodeOfItsReplacementFails, TestNodeInMaintenanceGetsNoGuest, TestRuleKeepsAGuestWithItsReplica,
	)
	acctest.Main(m)
}

// blocksOf returns the code blocks of a guide in one language.
func blocksOf(t *testing.T, guide, language string) string {
	t.Helper()
	var blocks strings.Builder
	for _, found := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllSubmatch(checkout.Read(t, "templates/guides/"+guide), -1) {
		blocks.Write(found[1])
	}
	return blocks.String()
}

// reader follows the manual with the CLI.
type reader struct {
	*acctest.Target
	t         *testing.T
	workspace *cli.Workspace
}

func newReader(t *testing.T, config string) reader {
	t.Helper()
	acctest.NeedLab(t, "it takes nodes down")
	target := acctest.New(t, pvelab.Options{Nodes: drillNodes, Speed: 100})
	r := reader{target, t, target.Workspace(t)}
	r.workspace.Setenv("PROXMOX_CHECK_KEYS", "") // The plan and the apply then each have a process of their own.
	acctest.Must(t, r.workspace.Write(target.Provider()+config))
	return r
}

func (r reader) apply(args ...string) string {
	r.t.Helper()
	output, err := r.workspace.Apply(r.t.Context(), args...)
	if err != nil || strings.Contains(output, mayNotStart) || strings.Contains(output, "where they cannot start") || strings.Contains(output, delays) {
		r.t.Fatalf("%v\n%s", err, output)
	}
	return output
}

func (r reader) wantEmptyPlan(checkWarns bool, args ...string) {
	r.t.Helper()
	changes, output, err := r.workspace.Plan(r.t.Context(), args...)
	if err != nil || changes || strings.Contains(output, "Check block assertion failed") != checkWarns {
		r.t.Fatalf("want no changes, and a warning of the check: %t. %v\n%s", checkWarns, err, output)
	}
}

func (r reader) await(what string, holds func() bool) {
	r.t.Helper()
	for range 2400 {
		if holds() {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	r.t.Fatalf("timed out waiting for %s; HA has started %v", what, started(r.t, r.Lab))
}

func (r reader) awaitReplicas(count int, node string) {
	r.t.Helper()
	r.await("the replicas on "+node, func() bool {
		return len(slices.DeleteFunc(r.Lab.Replicas(), func(v pvelab.Volume) bool { return v.Node != node })) == count
	})
}

func (r reader) awaitGuests(count int, notOn string) {
	r.t.Helper()
	r.await("the guests to leave "+notOn, func() bool {
		nodes := slices.Collect(maps.Values(started(r.t, r.Lab)))
		return len(nodes) == count && !slices.Contains(nodes, notOn)
	})
}

// TestAccNodeFailureGuide loses one node and retires another. TestGuestThatDidNotComeBack has the guide's other steps.
func TestAccNodeFailureGuide(t *testing.T) {
	t.Parallel()
	r := newReader(t, blocksOf(t, "node-failure.md", "terraform"))
	faults := r.Lab.Faults()
	r.apply()
	r.awaitReplicas(1, "pve3")
	r.wantEmptyPlan(false)

	acctest.Must(t, faults.NodeOffline("pve2"))
	r.awaitGuests(1, "pve2")
	r.wantEmptyPlan(true)
	if output := r.apply(strings.Fields(blocksOf(t, "node-failure.md", "sh"))[2:]...); !strings.Contains(output, "Replicas stay") {
		t.Errorf("the replicas on the dead node are not named:\n%s", output)
	}
	acctest.Must(t, errors.Join(faults.RemoveNode("pve2"), faults.DeleteNodeDirectory("pve2")))
	r.awaitReplicas(1, "pve1")

	acctest.Must(t, faults.NodeMaintenance("pve3", true))
	r.awaitGuests(1, "pve3")
	retired := []string{"-var=home=pve1", "-var=standby=pve4"}
	r.apply(retired...)
	r.awaitReplicas(0, "pve3")
	r.awaitReplicas(1, "pve4")
	r.wantEmptyPlan(false, retired...)
}

func TestAccHAExamplesSurvive(t *testing.T) {
	t.Parallel()
	_, example, _ := strings.Cut(string(checkout.Read(t, "examples/resources/proxmox_vm/resource.tf")), "# Example: High availability with replication")
	config := blocksOf(t, "high-availability.md", "terraform") + strings.ReplaceAll(example, "data.proxmox_template.debian.vmid", "9000")
	r := newReader(t, config)
	r.apply()
	r.awaitReplicas(2, "pve2")
	acctest.Must(t, r.Lab.Faults().NodeOffline("pve1"))
	r.awaitGuests(5, "pve1")
}

// TestAccRuleOfNewGuestsIsCheckedByTheApply has a rule whose guest has no VMID before the apply.
func TestAccRuleOfNewGuestsIsCheckedByTheApply(t *testing.T) {
	t.Parallel()
	config := strings.Replace(blocksOf(t, "node-failure.md", "terraform"), "(var.home) = 1,", "(var.home) = 1, pve1 = 1,", 1)
	r := newReader(t, config)
	if output, err := r.workspace.Apply(t.Context()); err != nil || !strings.Contains(output, "where they cannot start") {
		t.Errorf("no warning of pve1: %v\n%s", err, output)
	}
	config = strings.Replace(config, "= {}", "= { check_failover = false }", 1)
	acctest.Must(t, r.workspace.Write(r.Provider()+config))
	r.apply()
	acctest.Must(t, r.workspace.Write(r.Provider()+strings.Replace(config, "pve1 = 1,", "pve4 = 1,", 1)))
	r.apply() // It repeats the plan of the rule, but not that of the guest.
}
