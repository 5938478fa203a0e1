package vm_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestPoolMoves checks that changing pool moves the VM in place, and moves it back after drift.
// Without pool, the VM stays where it is.
func TestPoolMoves(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		d := newDevice(t, version)
		pools := func(params byhand.Params) {
			t.Helper()
			method := http.MethodPut
			if params["vms"] == nil {
				method = http.MethodPost
			}
			protocol.Must(t, d.lab.Hand.Call(t.Context(), method, "/pools", params, nil))
		}
		in := func(want string) {
			t.Helper()
			if pool, err := d.lab.Hand.Pool(t.Context(), 20000); err != nil || pool != want {
				t.Errorf("the VM is in the pool %q, want %q: %v", pool, want, err)
			}
		}
		pools(byhand.Params{"poolid": "one"})
		pools(byhand.Params{"poolid": "two"})
		pooled := func(pool any) block { return config(block{"pool": pool, "power": "running"}) }

		d.apply(t, pooled("one"))
		uid := d.State["uid"]
		d.apply(t, pooled("two"))
		in("two")
		if d.State["uid"] != uid || d.State["status"] != "running" {
			t.Errorf("the state is %v, want the same uid and the status running", d.State)
		}

		pools(byhand.Params{"poolid": "one", "vms": 20000, "allow-move": 1})
		d.lab.NextRun(t)
		d.Refresh(t)
		d.State.Want(t, block{"pool": "one"})
		d.apply(t, pooled("two"))
		in("two")

		pools(byhand.Params{"poolid": "two", "vms": 20000, "delete": 1})
		d.lab.NextRun(t)
		d.Refresh(t)
		d.State.Want(t, block{"pool": nil})
		d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: "/pools", Drop: pvelab.DropAfter})
		d.apply(t, pooled("two"))
		in("two")

		d.run(t, protocol.Step{Config: pooled(nil)}).Planning.Single(t, "stays in the pool two")
		in("two")
		d.State.Want(t, block{"pool": "two"})

		d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: "/pools", Drop: pvelab.DropAfter})
		d.apply(t, pooled(""))
		in("")
	})
}

// TestPoolOfTheSameRun checks that the plan accepts a pool that the same run creates, and rejects
// any other missing pool.
func TestPoolOfTheSameRun(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	pooled := config(block{"pool": "web"})
	d.wantPlanError(t, pooled, `There is no pool "web"`, "refer to its resource")
	if plan, diagnostics := d.Plan(t, config(block{"pool": protocol.Unknown})); plan == nil {
		t.Errorf("the plan rejects an unknown pool value: %s", diagnostics)
	}
	pool := d.lab.Manage(t, "proxmox_pool")
	made, diagnostics := pool.Plan(t, block{"name": "web"})
	if made == nil {
		t.Fatal(diagnostics)
	}
	plan, diagnostics := d.Plan(t, pooled)
	if plan == nil {
		t.Fatal(diagnostics)
	}
	for _, next := range []*protocol.Plan{made, plan} {
		if diagnostics := next.Apply(t); len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
	}
	if in, err := d.lab.Hand.Pool(t.Context(), 20000); err != nil || in != "web" {
		t.Errorf("the VM is in the pool %q, want web: %v", in, err)
	}
}

// TestPoolMoveNeedsPrivilegesOnBothPools checks that the plan verifies the privileges that PVE requires on both pools.
func TestPoolMoveNeedsPrivilegesOnBothPools(t *testing.T) {
	t.Parallel()
	const guest = "VM.Allocate VM.Audit VM.Config.Options VM.PowerMgmt "
	for name, test := range map[string]struct{ one, two, says string }{
		"all privileges":                   {guest + "Pool.Allocate Pool.Audit", guest + "Pool.Allocate Pool.Audit", ""},
		"no Pool.Allocate on the old pool": {guest + "Pool.Audit", guest + "Pool.Allocate Pool.Audit", "Pool.Allocate on /pool/one"},
		"no Pool.Allocate on the new pool": {guest + "Pool.Allocate Pool.Audit", guest + "Pool.Audit", "Pool.Allocate on /pool/two"},
		"no VM.Audit on the new pool":      {guest + "Pool.Allocate Pool.Audit", "Pool.Allocate Pool.Audit", "would lose access"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			for _, pool := range []string{"one", "two"} {
				protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/pools", byhand.Params{"poolid": pool}, nil))
			}
			d.apply(t, config(block{"pool": "one"}))
			d.lab.Restrict(t, map[string]string{"/pool/one": test.one, "/pool/two": test.two, "/": "Sys.Audit"})
			d.Refresh(t)
			plan, said := d.Plan(t, config(block{"pool": "two"}))
			if test.says != "" {
				said.Errors().Single(t, test.says)
				return
			}
			if plan == nil {
				t.Fatal(said)
			}
			if said := plan.Apply(t); len(said) != 0 || !strings.Contains(d.State["pool"].(string), "two") {
				t.Errorf("the VM is in the pool %v, want two and no diagnostics: %s", d.State["pool"], said)
			}
		})
	}
}
