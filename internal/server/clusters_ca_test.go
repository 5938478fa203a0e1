package server_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const (
	caPath  = "/nodes/localhost/certificates/info"
	removed = "A resource of the previous cluster is removed from the state"
)

var (
	commented  = protocol.Step{Config: protocol.Object{"name": "web", "comment": "new"}}
	guest      = protocol.Step{Config: protocol.Object{"name": "db", "vmid": 20001, "template": 9000, "power": "stopped"}}
	options    = protocol.Step{Config: protocol.Object{"keyboard": "de"}}
	poolRights = map[string]string{"/pool": "Pool.Allocate Pool.Audit"}
	advice     = regexp.MustCompile(`previous_cluster = "([^"]+)"`)
)

func newClustersLab(t *testing.T, o pvelab.Options) *protocol.Lab {
	t.Helper()
	o.Speed = 100
	return protocol.NewLabOf(t, o, provider.New("test")(), "full", protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20999}})
}

// quietly runs a step, which must succeed without a message, and leave an empty plan.
func quietly(t *testing.T, r *protocol.Resource, step protocol.Step) *protocol.Resource {
	t.Helper()
	if diagnostics := r.Run(t, step).Diagnostics(); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	r.WantSettled(t, step)
	return r
}

// wantRefused runs each command that would change a pool, and returns the value of previous_cluster that the error advises.
func wantRefused(t *testing.T, r *protocol.Resource) (previous string) {
	t.Helper()
	for _, step := range []protocol.Step{
		pool, commented, {}, {NoRefresh: true}, {Config: commented.Config, NoRefresh: true}, {Config: pool.Config, Replace: true},
	} {
		diagnostics := r.Run(t, step).Planning
		if diagnostics.Single(t, refusal); t.Failed() {
			t.FailNow()
		}
		previous = advice.FindStringSubmatch(diagnostics[0].Detail)[1]
	}
	return previous
}

func setPrevious(t *testing.T, lab *protocol.Lab, previous any) {
	t.Helper()
	lab.Configure(t, lab.Block().With(t, "previous_cluster", previous))
}

// asReleased gives a resource the private state of a release that recorded only a name.
func asReleased(t *testing.T, r *protocol.Resource, cluster string) {
	t.Helper()
	r.SetPrivate(t, "cluster_ca", "")
	r.SetPrivate(t, "cluster_ca_key", "")
	r.SetPrivate(t, "cluster", cluster)
}

func TestNamesakesInAnotherCluster(t *testing.T) {
	t.Parallel()
	for name, standalone := range map[string][2]bool{
		"two clusters of one name": {false, false}, "two nodes of one name": {true, true}, "the node has joined a cluster": {true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			home, r := newPool(t, standalone[0])
			vm := quietly(t, home.Manage(t, "proxmox_vm"), guest)
			settings := quietly(t, home.Manage(t, "proxmox_cluster_options"), options)
			other, namesake := newPool(t, standalone[1])
			theirVM := quietly(t, other.Manage(t, "proxmox_vm"), guest)
			theirSettings := quietly(t, other.Manage(t, "proxmox_cluster_options"), options)

			destroy := r.Save(t, protocol.Step{})
			r.HandTo(other.Server)
			destroy.Apply(t).Single(t, refusal)
			wantRefused(t, r)
			r.Tainted = true
			r.Run(t, pool).Planning.Single(t, refusal)
			r.Tainted = false
			for _, each := range []*protocol.Resource{vm, settings} {
				each.HandTo(other.Server)
				each.Run(t, protocol.Step{}).Planning.Single(t, refusal)
			}

			namesake.WantSettled(t, pool)
			theirVM.WantSettled(t, guest)
			theirSettings.WantSettled(t, options)
			for each, step := range map[*protocol.Resource]protocol.Step{r: pool, vm: guest, settings: options} {
				each.HandTo(home.Server)
				each.WantSettled(t, step)
			}
		})
	}
}

func TestEveryTokenReadsTheCAInOneCall(t *testing.T) {
	t.Parallel()
	home := newClustersLab(t, pvelab.Options{})
	other, namesake := newPool(t, false)
	protocol.Must(t, other.Faults().NodeOffline("pve2"))
	home.Restrict(t, poolRights)
	r := quietly(t, home.Manage(t, "proxmox_pool"), pool)

	before := home.Counters().Snapshot()
	home.Restart(t)
	r.Save(t, commented).Apply(t)
	if calls := home.Counters().Snapshot().Sub(before).Requests; calls["GET /nodes/{node}/certificates/info"] != 1 {
		t.Errorf("want one read of the CA, got %v", calls)
	}

	r.HandTo(other.Server)
	for _, rights := range []map[string]string{poolRights, nil} {
		other.Restrict(t, rights)
		wantRefused(t, r)
	}
	other.NextRun(t)
	namesake.WantSettled(t, pool)
}

func TestRenameAndFoundingNeedNoStep(t *testing.T) {
	t.Parallel()
	lab, r := newPool(t, true)
	declared := protocol.Step{Config: protocol.Object{}}
	connection := quietly(t, lab.Manage(t, "proxmox_connection"), declared)
	for _, name := range []string{"founded", "renamed"} {
		lab.Faults().RenameCluster(name)
		quietly(t, r, protocol.Step{Config: pool.Config.With(t, "comment", name)})
		quietly(t, connection, declared).State.Want(t, protocol.Object{"identity": name})
	}

	lab.Faults().RenameCluster("") // A node that is separated from its cluster keeps a copy of the CA.
	setPrevious(t, lab, wantRefused(t, r))
	quietly(t, r, pool)
}

func TestRegeneratedCA(t *testing.T) {
	t.Parallel()
	for name, previous := range map[string]string{"as advised": "", "by name": "standalone:pve1"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab, r := newPool(t, true)
			vm := quietly(t, lab.Manage(t, "proxmox_vm"), guest)
			protocol.Must(t, lab.Faults().RegenerateCA())
			if advised := wantRefused(t, r); previous == "" {
				previous = strings.ToLower(advised)
			}
			setPrevious(t, lab, previous)
			quietly(t, r, pool)
			if plan := vm.Run(t, guest); plan.Verb != protocol.NoOp {
				t.Errorf("the VM's plan is %s: %s", plan.Verb, plan.Diagnostics())
			}

			// The setting stays in the block, and the check is on again.
			for _, standalone := range []bool{true, false} {
				other, namesake := newPool(t, standalone)
				setPrevious(t, other, previous)
				r.HandTo(other.Server)
				wantRefused(t, r)
				namesake.WantSettled(t, pool)
			}
			r.HandTo(lab.Server)
			setPrevious(t, lab, nil)
			quietly(t, r, commented)
			vm.WantSettled(t, guest)
		})
	}
}

func TestRebuiltClusterGetsEverythingAgain(t *testing.T) {
	t.Parallel()
	old, rebuilt := newClustersLab(t, pvelab.Options{}), newClustersLab(t, pvelab.Options{})
	steps := map[*protocol.Resource]protocol.Step{}
	for kind, step := range map[string]protocol.Step{"pool": pool, "vm": guest, "cluster_options": options, "connection": {Config: protocol.Object{}}} {
		steps[quietly(t, old.Manage(t, "proxmox_"+kind), step)] = step
	}
	var plans []*protocol.Saved
	for r, step := range steps {
		r.HandTo(rebuilt.Server)
		plan := r.Save(t, step)
		plan.Planning.Warnings().WantContains(t, removed)
		if plan.Verb != protocol.Create {
			t.Fatalf("the plan of %v is %s: %s", step.Config, plan.Verb, plan.Planning)
		}
		plans = append(plans, plan)
	}
	rebuilt.Restart(t)
	for _, plan := range plans {
		if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
			t.Error(diagnostics)
		}
	}
	for r, step := range steps {
		r.WantSettled(t, step)
		r.HandTo(old.Server)
		r.Refresh(t).Single(t, refusal)
	}
}

func TestDestroyInAnEmptyClusterKeepsTheState(t *testing.T) {
	t.Parallel()
	old, empty := newClustersLab(t, pvelab.Options{}), newClustersLab(t, pvelab.Options{})
	vm := quietly(t, old.Manage(t, "proxmox_vm"), guest)
	empty.Destroys = true
	empty.Restart(t)
	vm.HandTo(empty.Server)
	refused := vm.Run(t, protocol.Step{}).Planning
	if refused.Single(t, refusal); vm.State == nil {
		t.Fatal("the VM has left the state")
	}
	setPrevious(t, empty, advice.FindStringSubmatch(refused[0].Detail)[1])
	if failed := vm.Run(t, protocol.Step{}).Diagnostics().Errors(); len(failed) > 0 || vm.State != nil {
		t.Errorf("the destroy with previous_cluster has not emptied the state: %s", failed)
	}
}

func TestNamesakesInARebuiltCluster(t *testing.T) {
	t.Parallel()
	firewall := protocol.Step{Config: protocol.Object{
		"scope": protocol.Object{"cluster": true}, "foreign": true, "rules": []any{protocol.Object{"direction": "in", "action": "ACCEPT", "macro": "SSH"}},
	}}
	old, r := newPool(t, false)
	rules, settings := quietly(t, old.Manage(t, "proxmox_firewall"), firewall), quietly(t, old.Manage(t, "proxmox_cluster_options"), options)
	rebuilt, namesake := newPool(t, false)
	theirRules := quietly(t, rebuilt.Manage(t, "proxmox_firewall"), firewall)
	for _, each := range []*protocol.Resource{r, rules} {
		each.HandTo(rebuilt.Server)
		each.Run(t, protocol.Step{}).Planning.Single(t, refusal, "terraform state rm")
	}
	wantRefused(t, r)
	quietly(t, rebuilt.Manage(t, "proxmox_pool"), protocol.Step{Config: protocol.Object{"name": "ours"}})
	namesake.WantSettled(t, pool)
	theirRules.WantSettled(t, firewall)

	// A token that sees no guests cannot tell that the cluster is empty.
	rebuilt.Restrict(t, map[string]string{"/": "Sys.Audit Sys.Modify"})
	settings.HandTo(rebuilt.Server)
	settings.Run(t, options).Planning.Single(t, refusal)
}

func TestReleasedStateLearnsTheCA(t *testing.T) {
	t.Parallel()
	for _, rights := range []map[string]string{nil, poolRights} {
		lab, r := newPool(t, false)
		if rights != nil {
			lab.Restrict(t, rights)
		}
		asReleased(t, r, "lab")
		if plan := r.Run(t, pool); plan.Verb != protocol.NoOp || len(plan.Diagnostics()) != 0 {
			t.Errorf("the plan is %s: %s", plan.Verb, plan.Diagnostics())
		}
		other, _ := newPool(t, false)
		r.HandTo(other.Server)
		wantRefused(t, r)
	}
}

func TestUnreadableCA(t *testing.T) {
	t.Parallel()
	lab, r := newPool(t, false)
	other, namesake := newPool(t, false)
	blocked := pvelab.Fault{Method: http.MethodGet, Path: caPath, Status: http.StatusForbidden, Text: "blocked", Times: -1}
	heal := other.InjectFault(t, blocked)
	r.HandTo(other.Server)
	r.Run(t, protocol.Step{}).Applying.Single(t, `connected to the cluster "lab"`, "blocked")
	heal()
	r.Save(t, protocol.Step{}).Apply(t).Single(t, refusal)
	namesake.WantSettled(t, pool)

	lab.InjectFault(t, blocked)
	r.HandTo(lab.Server)
	quietly(t, r, pool)
	diagnostics := r.Run(t, commented).Applying
	diagnostics.Single(t, caPath, "previous_cluster")
	setPrevious(t, lab, advice.FindStringSubmatch(diagnostics[0].Detail)[1])
	quietly(t, r, commented)
	setPrevious(t, lab, nil)
	quietly(t, r, pool)
}

func TestRenewedCAIsTheSameCluster(t *testing.T) {
	t.Parallel()
	for _, hasKey := range []bool{true, false} {
		lab, r := newPool(t, false)
		quietly(t, lab.Manage(t, "proxmox_vm"), guest)
		if !hasKey {
			r.SetPrivate(t, "cluster_ca_key", "") // Only ca_pem has the key of the recorded certificate.
		}
		for range 2 { // After the first renewal, ca_pem no longer has the recorded certificate.
			protocol.Must(t, lab.Faults().RenewCA())
			lab.Restart(t)
			r.WantSettled(t, pool)
			quietly(t, r, pool)
		}
	}
}

func TestAnotherKeyIsAnotherCluster(t *testing.T) {
	t.Parallel()
	for _, hasKey := range []bool{true, false} {
		lab, r := newPool(t, false)
		quietly(t, lab.Manage(t, "proxmox_vm"), guest)
		if !hasKey {
			r.SetPrivate(t, "cluster_ca_key", "")
		}
		protocol.Must(t, lab.Faults().RegenerateCA())
		lab.Restart(t)
		setPrevious(t, lab, wantRefused(t, r))
		quietly(t, r, pool)
	}
}
