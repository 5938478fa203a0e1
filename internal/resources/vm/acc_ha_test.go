package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

// service returns a guest's HA status, or nil if HA does not manage it.
func service(t *testing.T, target *acctest.Target, sid string) map[string]any {
	t.Helper()
	var entries []map[string]any
	acctest.Must(t, target.Hand.List(context.Background(), "/cluster/ha/status/current", nil, &entries))
	for _, entry := range entries {
		if entry["sid"] == sid {
			return entry
		}
	}
	return nil
}

// jobs returns a guest's replication jobs, by target.
func jobs(t *testing.T, target *acctest.Target, vmid int) map[string]map[string]any {
	t.Helper()
	var all []map[string]any
	acctest.Must(t, target.Hand.List(context.Background(), "/cluster/replication", nil, &all))
	found := map[string]map[string]any{}
	for _, job := range all {
		if fmt.Sprint(job["guest"]) == fmt.Sprint(vmid) {
			found[fmt.Sprint(job["target"])] = job
		}
	}
	return found
}

// has checks that an API object has the given values, compared as printed.
func has(t *testing.T, what string, object map[string]any, want map[string]string) {
	t.Helper()
	for key, value := range want {
		if got := fmt.Sprint(object[key]); got != value {
			t.Errorf("%s: %s is %s, want %s", what, key, got, value)
		}
	}
}

// onZFS configures a VM whose disks can be replicated.
func onZFS(target *acctest.Target, name, body string) string {
	return target.Provider() + vmBlock("test", target, name, "node = \"pve1\"\nstorage = \"local-zfs\"\n"+body)
}

// TestAccVM_ha covers the lifecycle of a VM with HA and replication.
func TestAccVM_ha(t *testing.T) {
	t.Parallel()
	acctest.EachVersion(t, func(t *testing.T, target *acctest.Target) {
		target.NeedHAAndReplication(t)
		ctx := context.Background()
		config := func(body string) string { return onZFS(target, "acc-ha", body) }
		workspace, vm := applied(t, target, config(`
  ha          = { max_restart = 3, comment = "the web" }
  replication = { pve2 = { schedule = "*/5", comment = "a copy" }, pve3 = {} }
`))
		vmid := vmidOf(vm)
		sid := fmt.Sprintf("vm:%d", vmid)
		has(t, "HA", service(t, target, sid), map[string]string{"request_state": "started", "max_restart": "3", "max_relocate": "1", "comment": "the web"})
		made := jobs(t, target, vmid)
		if len(made) != 2 {
			t.Errorf("the replication jobs are %v, want 2", made)
		}
		has(t, "the job", made[target.Translate("pve2")], map[string]string{"schedule": "*/5", "comment": "a copy"})
		acctest.EmptyPlan(t, workspace)

		// Each setting is updated in place, and reset to PVE's default when removed.
		wantInOutput(t, apply(t, workspace, config(`
  ha          = { max_relocate = 2 }
  replication = { pve2 = { rate_mbps = 10, enabled = false } }
`)), "0 added, 1 changed")
		has(t, "HA", service(t, target, sid), map[string]string{"request_state": "started", "max_restart": "1", "max_relocate": "2", "comment": "<nil>"})
		made = jobs(t, target, vmid)
		if len(made) != 1 {
			t.Errorf("the replication jobs are %v, want 1", made)
		}
		has(t, "the job", made[target.Translate("pve2")], map[string]string{"rate": "10", "disable": "1", "comment": "<nil>", "schedule": "<nil>"})
		acctest.EmptyPlan(t, workspace)

		// Drift is detected and corrected.
		acctest.Must(t, target.Hand.Call(ctx, http.MethodDelete, "/cluster/ha/resources/"+sid, nil, nil))
		acctest.Must(t, target.Hand.Call(ctx, http.MethodPut, "/cluster/replication/"+fmt.Sprint(made[target.Translate("pve2")]["id"]), byhand.Params{"rate": 5}, nil))
		output := acctest.MustRun(t, workspace, applyArgs...)
		wantInOutput(t, output, "+ ha", "rate_mbps", "0 added, 1 changed")
		has(t, "HA", service(t, target, sid), map[string]string{"request_state": "started", "max_relocate": "2"})
		has(t, "the job", jobs(t, target, vmid)[target.Translate("pve2")], map[string]string{"rate": "10"})
		acctest.EmptyPlan(t, workspace)

		// HA follows power and ha.state.
		apply(t, workspace, config("power = \"stopped\"\nstop = { force = true }\nha = {}\nreplication = { pve2 = {} }"))
		has(t, "HA", service(t, target, sid), map[string]string{"request_state": "stopped"})
		acctest.EmptyPlan(t, workspace)
		apply(t, workspace, config("ha = { state = \"started\" }\nreplication = { pve2 = {} }"))
		if status, err := target.Hand.Status(ctx, vmid); err != nil || status != "running" {
			t.Errorf("the VM is %s (%v), want running", status, err)
		}
		acctest.EmptyPlan(t, workspace)
		acctest.Must(t, workspace.Write(config("power = \"stopped\"\nha = { state = \"started\" }")))
		planFails(t, workspace, "HA would keep the guest running")

		// Removing them leaves the VM running. What others set up afterwards stays unmanaged.
		apply(t, workspace, config(""))
		if left := service(t, target, sid); left != nil || len(jobs(t, target, vmid)) > 0 {
			t.Errorf("got HA resource %v and replication jobs %v, want none", left, jobs(t, target, vmid))
		}
		if status, err := target.Hand.Status(ctx, vmid); err != nil || status != "running" {
			t.Errorf("the VM is %s (%v), want running", status, err)
		}
		acctest.Must(t, target.Hand.Call(ctx, http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": sid, "max_restart": 5}, nil))
		acctest.EmptyPlan(t, workspace)
		expectCommandFails(t, workspace, destroyArgs, "The HA manager manages it", "set up outside this Terraform resource")

		// Once configured, existing HA and replication are taken over, and deleted with the VM.
		apply(t, workspace, config("ha = {}\nreplication = { pve2 = {} }"))
		has(t, "HA", service(t, target, sid), map[string]string{"max_restart": "5"})
		acctest.EmptyPlan(t, workspace)
		acctest.MustRun(t, workspace, destroyArgs...)
		if left := service(t, target, sid); left != nil || len(jobs(t, target, vmid)) > 0 {
			t.Errorf("got HA resource %v and replication jobs %v, want none", left, jobs(t, target, vmid))
		}
		checkNoOrphanedVolumes(t, target)
	})
}

// TestAccVM_haMoves checks that the plan stays empty when HA moves a VM to its replication target
// and the job reverses direction.
func TestAccVM_haMoves(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	target.NeedHAAndReplication(t)
	config := onZFS(target, "acc-ha-moves", `
  allowed_nodes = ["pve1", "pve2"]
  ha            = {}
  replication   = { pve2 = {} }
`)
	workspace, vm := applied(t, target, config)
	move(t, target, vmidOf(vm), target.Translate("pve2"))
	acctest.Eventually(t, "the job reverses its direction", func() bool { return jobs(t, target, vmidOf(vm))[target.Node] != nil })
	acctest.EmptyPlan(t, workspace)
	if jobs(t, target, vmidOf(vm))[target.Node] == nil {
		t.Errorf("the replication jobs are %v, want one with the target pve1", jobs(t, target, vmidOf(vm)))
	}
	acctest.MustRun(t, workspace, destroyArgs...)
	if left := jobs(t, target, vmidOf(vm)); len(left) > 0 {
		t.Errorf("the replication jobs are %v, want none", left)
	}
}

// TestAccVM_invalidHAFailsPlan checks that invalid HA and replication settings fail the plan.
func TestAccVM_invalidHAFailsPlan(t *testing.T) {
	t.Parallel()
	acctest.EachVersion(t, func(t *testing.T, target *acctest.Target) {
		target.NeedNodes(t, 2)
		target.NeedSharedStorage(t)
		target.NeedStorageType(t, "local-zfs", "zfspool")
		target.NeedStorageType(t, "local-lvm", "lvmthin")
		workspace := target.Workspace(t)
		tries := map[string]string{
			`replication = { pve1 = {} }`:                           "to its own node, pve1",
			`replication = { pve9 = {} }`:                           "There is no node pve9",
			"storage = \"shared-nfs\"\nreplication = { pve2 = {} }": "There is nothing to replicate",
			`replication = { "a b" = {} }`:                          "node",
			"storage = \"local-lvm\"\nreplication = { pve2 = {} }":  "Volumes on local-lvm cannot be replicated",
			"power = \"running\"\nha = { state = \"disabled\" }":    "HA would keep the guest stopped",
		}
		if target.Release(t) == "8.4" {
			tries[`ha = { failback = true }`] = "does not support ha.failback"
			tries[`ha = { group = "nowhere" }`] = "no HA group"
		} else {
			tries[`ha = { group = "nowhere" }`] = "HA rules replace them"
		}
		for body, want := range tries {
			if !strings.Contains(body, "storage") {
				body = "storage = \"local-zfs\"\n" + body
			}
			acctest.Must(t, workspace.Write(target.Provider()+vmBlock("test", target, "acc-refused", "node = \"pve1\"\n"+body)))
			planFails(t, workspace, target.Translate(want))
		}
		// HA requires more privileges than a VM.
		other := restricted(t, target, "Plain", "VM.Audit,VM.Allocate,VM.Clone,VM.Config.Options,VM.PowerMgmt,VM.Config.Disk,Datastore.Audit,Datastore.AllocateSpace,SDN.Use")
		acctest.Must(t, workspace.Write(strings.ReplaceAll(onZFS(target, "acc-refused", "ha = {}\nreplication = { pve2 = {} }"), providerSecret(target), providerSecret(other))))
		planFails(t, workspace, "Sys.Console on /", "guest.ha")
	})
}

// TestAccVM_haImported checks that an import takes over HA and replication.
func TestAccVM_haImported(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	target.NeedHAAndReplication(t)
	config := onZFS(target, "acc-ha-imported", "ha = { max_restart = 2 }\nreplication = { pve2 = {}, pve3 = { comment = \"x\" } }")
	workspace, vm := applied(t, target, config)
	acctest.MustRun(t, workspace, "state", "rm", address)
	acctest.MustRun(t, workspace, "import", address, fmt.Sprint(vmidOf(vm)))
	acctest.RecordsOnly(t, workspace, address, "template")
	acctest.MustRun(t, workspace, destroyArgs...)
	if left := jobs(t, target, vmidOf(vm)); len(left) > 0 || service(t, target, fmt.Sprintf("vm:%d", vmidOf(vm))) != nil {
		t.Errorf("the HA resource or a replication job still exists; jobs: %v", left)
	}
}

// TestAccVM_haBudget checks that HA and replication are each read with one list call for all VMs,
// and not at all if no VM uses them.
func TestAccVM_haBudget(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	target.NeedHAAndReplication(t)
	config := func(body string) string {
		blocks := target.Provider()
		for i := range 4 {
			blocks += vmBlock(fmt.Sprintf("test%d", i), target, fmt.Sprintf("acc-ha-%d", i), "power = \"stopped\"\nnode = \"pve1\"\nstorage = \"local-zfs\"\n"+body)
		}
		return blocks
	}
	workspace := target.Workspace(t)
	const status, replications = "GET /cluster/ha/status/current", "GET /cluster/replication"
	for body, want := range map[string]int{"": 0, "ha = {}\nreplication = { pve2 = {} }": 1} {
		apply(t, workspace, config(body))
		count := counted(t, target, workspace, "plan")
		if count.Requests[status] != want || count.Requests[replications] != want {
			t.Errorf("with %q, a refresh of 4 VMs made the wrong number of HA or replication calls: %v", body, count.Requests)
		}
	}
	acctest.MustRun(t, workspace, destroyArgs...)
}
