package server_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestAddresses of suites/contract runs every resource type against another cluster.

const refusal = "The state belongs to another cluster"

var pool = protocol.Step{Config: protocol.Object{"name": "web"}}

// newPool returns a new lab, and the resource of a pool in it.
func newPool(t *testing.T, standalone bool) (*protocol.Lab, *protocol.Resource) {
	t.Helper()
	lab := newClustersLab(t, pvelab.Options{Standalone: standalone})
	r := lab.Manage(t, "proxmox_pool")
	if diagnostics := r.Run(t, pool).Diagnostics(); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	return lab, r
}

func TestStateLearnsItsCluster(t *testing.T) {
	t.Parallel()
	alone, released := newPool(t, true)
	asReleased(t, released, "standalone:pve1 10.99.0.1")
	cluster, killed := newPool(t, false)
	killed.LosePrivate()
	for _, r := range []*protocol.Resource{released, killed} {
		r.HandTo(cluster.Server)
		r.WantEmpty(t, pool.Config)
		r.HandTo(alone.Server)
		r.Refresh(t).Single(t, refusal, `in the cluster "lab" with the CA`)
	}
}

func TestTokenThatCannotReadTheNameKeepsTheRecord(t *testing.T) {
	t.Parallel()
	alone, _ := newPool(t, true)
	lab, r := newPool(t, false)
	lab.Restrict(t, map[string]string{"/pool": "Pool.Allocate Pool.Audit"})
	changed := protocol.Step{Config: pool.Config.With(t, "comment", "new")}
	if diagnostics := r.Run(t, changed).Diagnostics(); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	r.WantSettled(t, changed)
	r.HandTo(alone.Server)
	r.Refresh(t).Single(t, refusal)
}

func TestNameIsReadAgainBeforeAChange(t *testing.T) {
	t.Parallel()
	alone, namesake := newPool(t, true)
	_, r := newPool(t, false)
	asReleased(t, r, "lab")
	r.HandTo(alone.Server)
	heal := alone.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: "/cluster/status", Status: http.StatusInternalServerError, Text: "no status", Times: -1})
	r.Run(t, protocol.Step{}).Applying.Single(t, `connected to the cluster "lab"`, "no status")
	heal()
	r.Save(t, protocol.Step{}).Apply(t).Single(t, refusal)
	namesake.WantSettled(t, pool)
}

func TestAccStateOfAnotherCluster(t *testing.T) {
	t.Parallel()
	const resources = `
resource "proxmox_vm" "db" {
  name     = "db"
  template = 9000
  power    = "stopped"
}
resource "proxmox_backup_job" "nightly" {
  id       = "nightly"
  schedule = "02:30"
  storage  = "local"
  all      = true
}
`
	staging, production := acctest.OnlyLab(t, "needs two clusters"), acctest.OnlyLab(t, "needs two clusters", pvelab.Options{Standalone: true})
	workspace, other := staging.Workspace(t), production.Workspace(t)
	acctest.Must(t, workspace.Write(staging.Provider()+resources))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.Must(t, other.Write(production.Provider()+resources))
	acctest.MustRun(t, other, "apply", "-auto-approve")

	acctest.Must(t, workspace.Write(production.Provider()+resources))
	for _, args := range [][]string{{"destroy"}, {"destroy", "-refresh=false"}, {"apply", "-refresh-only"}, {"apply", "-refresh=false"}} {
		output, err := workspace.Run(t.Context(), append(args, "-auto-approve")...)
		if err == nil {
			t.Fatalf("%v succeeds:\n%s", args, output)
		}
		acctest.OutputContains(t, output, refusal)
	}
	acctest.EmptyPlan(t, other)
	acctest.Resource(t, workspace, "proxmox_vm.db")

	// The second lab now stands for a rebuilt cluster, which has the job but not the VM.
	acctest.MustRun(t, other, "destroy", "-auto-approve", "-target=proxmox_vm.db")
	acctest.Must(t, workspace.Write(production.Provider(`previous_cluster = "lab"`)+resources))
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "A resource of the previous cluster is removed from the state")
	acctest.Must(t, workspace.Write(production.Provider()+resources))
	acctest.EmptyPlan(t, workspace)
}

func TestAccRestartedLab(t *testing.T) {
	t.Parallel()
	const resources = `
resource "proxmox_cluster_options" "all" { keyboard = "de" }
resource "proxmox_vm" "db" {
  name     = "db"
  template = 9000
  power    = "stopped"
}
`
	before, after := acctest.OnlyLab(t, "needs two clusters"), acctest.OnlyLab(t, "needs two clusters")
	workspace := before.Workspace(t)
	for _, target := range []*acctest.Target{before, after} {
		acctest.Must(t, workspace.Write(target.Provider()+resources))
		acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "2 added, 0 changed, 0 destroyed")
	}
	acctest.EmptyPlan(t, workspace)
}

// TestAccRenamedCluster checks that an apply without changes records the new name.
func TestAccRenamedCluster(t *testing.T) {
	t.Parallel()
	const resources = `resource "proxmox_pool" "web" { name = "web" }`
	before, after := acctest.OnlyLab(t, "needs two clusters"), acctest.OnlyLab(t, "needs two clusters", pvelab.Options{Standalone: true})
	_, err := after.Lab.Do(http.MethodPost, "/pools", map[string]string{"poolid": "web"})
	acctest.Must(t, err)
	workspace := before.Workspace(t)
	for _, block := range []string{before.Provider(), after.Provider(`previous_cluster = "lab"`)} {
		acctest.Must(t, workspace.Write(block+resources))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
	}
	acctest.Must(t, workspace.Write(after.Provider()+resources))
	acctest.EmptyPlan(t, workspace)
}

// TestNodeOfTheSameNameAtAnotherAddress has a state without a CA.
func TestNodeOfTheSameNameAtAnotherAddress(t *testing.T) {
	t.Parallel()
	const warning = "The state may belong to another node"
	alone, r := newPool(t, true)
	asReleased(t, r, "standalone:pve1 10.99.0.1")
	other := newClustersLab(t, pvelab.Options{Nodes: []string{"pve2", "pve1"}})
	_, err := other.Do(http.MethodPost, "/pools", map[string]string{"poolid": "web"})
	protocol.Must(t, err)
	wantQuiet := func() {
		t.Helper()
		if diagnostics := r.Run(t, pool).Diagnostics(); len(diagnostics) != 0 {
			t.Error(diagnostics)
		}
	}
	r.HandTo(other.Server)
	r.Run(t, pool).Planning.Warnings().Single(t, warning, "10.99.0.1", "10.99.0.2", `previous_cluster = "standalone:pve1"`)
	for _, step := range []protocol.Step{{}, {NoRefresh: true}, commented} {
		r.Run(t, step).Planning.Errors().Single(t, warning)
	}
	r.HandTo(alone.Server)
	wantQuiet()

	asReleased(t, r, "standalone:pve1 10.99.0.1")
	r.HandTo(other.Server)
	for _, previous := range []any{"standalone:pve1", nil} {
		other.Configure(t, other.Block().With(t, "previous_cluster", previous))
		wantQuiet()
	}
}
