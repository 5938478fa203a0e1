package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
)

// apply writes a configuration and applies it.
func apply(t *testing.T, workspace *cli.Workspace, config string) (output string) {
	t.Helper()
	acctest.Must(t, workspace.Write(config))

	return acctest.MustRun(t, workspace, "apply", "-auto-approve")
}

// expectCommandFails expects a command to fail with the given messages.
func expectCommandFails(t *testing.T, workspace *cli.Workspace, args []string, want ...string) {
	t.Helper()
	output, err := workspace.Run(context.Background(), args...)
	if err == nil {
		t.Fatalf("%v succeeded:\n%s", args, output)
	}
	wantInOutput(t, output, want...)
}

var (
	destroyArgs = []string{"destroy", "-auto-approve"}
	applyArgs   = []string{"apply", "-auto-approve"}
)

// TestAccVM_unknownDisks manually adds one disk and detaches another. Destroy and replace report
// them and do nothing, until unknown_disks allows deleting them.
func TestAccVM_unknownDisks(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx, storage := context.Background(), target.Translate("local-lvm:")
	config := func(body string) string {
		return plain(target, "acc-disks", "disks = { scsi3 = { size_gib = 1, storage = \"local-lvm\" } }\n"+body)
	}
	workspace, vm := applied(t, target, config(""))
	vmid := vmidOf(vm)
	acctest.Must(t, target.Hand.Configure(ctx, vmid, byhand.Params{"scsi5": storage + "1"}))
	acctest.Must(t, target.Hand.Configure(ctx, vmid, byhand.Params{"virtio7": storage + "1"}))
	acctest.Must(t, target.Hand.Configure(ctx, vmid, byhand.Params{"virtio7": nil}))
	before := volumes(t, target)
	acctest.EmptyPlan(t, workspace)

	expectCommandFails(t, workspace, destroyArgs, "scsi5="+storage, "unused0="+storage, "unknown_disks")
	expectCommandFails(t, workspace, append(applyArgs, "-replace="+address), "scsi5="+storage, "unused0="+storage)
	// The disks are checked again right before the call.
	expectCommandFails(t, workspace, append(destroyArgs, "-refresh=false"), "scsi5="+storage, "Nothing was stopped")
	if after := volumes(t, target); len(after) != len(before) {
		t.Errorf("the volumes are %v, want %v", after, before)
	}

	apply(t, workspace, config(`on_destroy = { unknown_disks = "destroy" }`))
	acctest.MustRun(t, workspace, destroyArgs...)
	checkNoOrphanedVolumes(t, target)
}

// TestAccVM_haOrReplicationBlocksDestroy checks that the plan rejects destroying a VM that HA or replication depends on,
// and stops nothing.
func TestAccVM_haOrReplicationBlocksDestroy(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	target.NeedHAAndReplication(t)
	ctx := context.Background()
	config := func(body string) string {
		return target.Provider() + vmBlock("test", target, "acc-managed", "storage = \"local-zfs\"\n"+body)
	}
	workspace, vm := applied(t, target, config(""))
	vmid := vmidOf(vm)
	acctest.Must(t, target.Hand.Call(ctx, http.MethodPost, "/cluster/replication",
		byhand.Params{"id": fmt.Sprintf("%d-0", vmid), "type": "local", "target": target.Translate("pve2"), "schedule": "*/15"}, nil))
	expectCommandFails(t, workspace, destroyArgs, fmt.Sprintf("job %d-0", vmid))
	acctest.Must(t, target.Hand.Call(ctx, http.MethodDelete, fmt.Sprintf("/cluster/replication/%d-0", vmid), byhand.Params{"force": 1}, nil))
	acctest.Must(t, target.Hand.Call(ctx, http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": fmt.Sprintf("vm:%d", vmid)}, nil))
	acctest.Eventually(t, "HA manages the VM", func() bool {
		var status struct {
			HA struct {
				Managed int `json:"managed"`
			} `json:"ha"`
		}
		path := fmt.Sprintf("/nodes/%s/qemu/%d/status/current", target.Node, vmid)
		acctest.Must(t, target.Hand.Call(ctx, http.MethodGet, path, nil, &status))
		var guests []struct {
			VMID    int    `json:"vmid"`
			HAState string `json:"hastate"`
		}
		acctest.Must(t, target.Hand.Call(ctx, http.MethodGet, "/cluster/resources", byhand.Params{"type": "vm"}, &guests))
		for _, guest := range guests {
			if guest.VMID == vmid && guest.HAState != "" {
				return status.HA.Managed == 1
			}
		}

		return false
	})
	expectCommandFails(t, workspace, destroyArgs, "HA manager")
	if status, err := target.Hand.Status(ctx, vmid); err != nil || status != "running" {
		t.Errorf("the VM is %s (%v), want running", status, err)
	}
	apply(t, workspace, config("on_destroy = { purge = true }"))
	acctest.Must(t, target.Hand.Call(ctx, http.MethodDelete, fmt.Sprintf("/cluster/ha/resources/vm:%d", vmid), nil, nil))
	acctest.MustRun(t, workspace, destroyArgs...)
}

// TestAccVM_power cycles through the power states. A VM that was stopped outside Terraform stays
// stopped, unless that drift is to be repaired.
func TestAccVM_power(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	config := func(body string) string {
		return target.Provider() + vmBlock("test", target, "acc-power", body)
	}
	workspace := target.Workspace(t)
	status := func(want string) {
		t.Helper()
		if got := acctest.Resource(t, workspace, address).Values["status"]; got != want {
			t.Errorf("status is %v, want %s", got, want)
		}
		acctest.EmptyPlan(t, workspace)
	}
	apply(t, workspace, config(`power = "paused"`))
	status("paused")
	target.PowerByHand(t, "acc-power", "resume")
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-refresh-only")
	status("running")
	apply(t, workspace, config(`power = "running"`))
	status("running")
	apply(t, workspace, config(`power = "paused"`))
	apply(t, workspace, config("power = \"stopped\"\nstop = { force = true }")) // A paused system cannot shut down.
	status("stopped")
	apply(t, workspace, config(`power = "running"`))
	target.PowerByHand(t, "acc-power", "stop")
	acctest.EmptyPlan(t, workspace)
	apply(t, workspace, config("power = \"running\"\nenforce_power = true"))
	status("running")
	target.PowerByHand(t, "acc-power", "stop")
	output := acctest.MustRun(t, workspace, applyArgs...)
	wantInOutput(t, output, "1 changed", `"stopped"`)
	status("running")
	acctest.MustRun(t, workspace, destroyArgs...)
}

// TestAccVM_hardStop checks that a guest that ignores the shutdown is either stopped after the
// timeout or causes an error. A protected guest is not shut down at all.
func TestAccVM_hardStop(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	config := func(body string) string {
		return target.Provider() + vmBlock("test", target, "acc-deaf", "acpi = false\nagent = { enabled = false }\n"+body)
	}
	workspace, vm := applied(t, target, config(`stop = { shutdown_timeout = "5s", force = false }`))
	if target.Lab != nil { // A real VM without ACPI and agent ignores shutdowns anyway.
		target.Lab.Faults().IgnoreShutdown(vmidOf(vm), true)
	}
	expectCommandFails(t, workspace, destroyArgs, "timeout")
	apply(t, workspace, config("protection = true\nstop = { shutdown_timeout = \"5s\" }"))
	expectCommandFails(t, workspace, destroyArgs, "protected", "apply that first")
	if status, err := target.Hand.Status(ctx, vmidOf(vm)); err != nil || status != "running" {
		t.Errorf("the VM is %s (%v), want running", status, err)
	}
	apply(t, workspace, config("protection = false\nstop = { shutdown_timeout = \"5s\" }"))
	acctest.MustRun(t, workspace, destroyArgs...)
	onlyTemplatesLeft(t, target)
}

// TestAccVM_cloudInit waits for cloud-init: the VM is installing, then running. A cloud-init
// failure fails the apply with the guest's own message.
func TestAccVM_cloudInit(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "cloud-init has to fail in the guest")
	config := func(name, body string) string {
		return target.Provider() + vmBlock("test", target, name, "agent = { enabled = true }\ncloud_init = { user = \"ops\" }\nwait_for = \"cloud-init\"\n"+body)
	}
	workspace := target.Workspace(t)
	target.Lab.Faults().MuteAgent(target.First, true)
	output := apply(t, workspace, config("acc-cloud-init", `timeouts = { create = "30s" }`)) // Long enough for a busy machine to reach the wait.
	wantInOutput(t, output, "warning", "waiting for cloud-init")
	vm := acctest.Resource(t, workspace, address)
	if vm.Values["status"] != "installing" || vm.Values["provisioned"] != false || vm.Tainted {
		t.Errorf("got status %v, provisioned %v, tainted %t; want installing, false, false", vm.Values["status"], vm.Values["provisioned"], vm.Tainted)
	}
	target.Lab.Faults().MuteAgent(target.First, false)
	apply(t, workspace, config("acc-cloud-init", ""))
	vm = acctest.Resource(t, workspace, address)
	if vm.Values["status"] != "running" || vm.Values["provisioned"] != true || vmidOf(vm) != target.First || vm.Values["addresses_stale"] != false {
		t.Errorf("got VM %d, status %v, provisioned %v; want the same VM, running, provisioned and with current addresses", vmidOf(vm), vm.Values["status"], vm.Values["provisioned"])
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, destroyArgs...)

	for vmid := target.First; vmid < target.First+3; vmid++ {
		target.Lab.Faults().FailCloudInit(vmid, "('scripts_user', RuntimeError('Runparts: 1 failures'))")
	}
	acctest.Must(t, workspace.Write(config("acc-cloud-fails", "")))
	expectCommandFails(t, workspace, applyArgs, "cloud-init failed", "Runparts: 1 failures")
	for vmid := target.First; vmid < target.First+3; vmid++ {
		target.Lab.Faults().FailCloudInit(vmid, "")
	}
	checkRecoversOnApply(t, target, workspace, "acc-cloud-fails")

	// Without the privilege, the plan fails and names it.
	blind := restricted(t, target, "Blind", privilegesWithoutAgent)
	acctest.Must(t, workspace.Write(strings.ReplaceAll(config("acc-blind", ""), providerSecret(target), providerSecret(blind))))
	planFails(t, workspace, "VM.GuestAgent.FileRead", "cloud-init")
}

// privilegesWithoutAgent are all privileges except those for the guest agent.
const privilegesWithoutAgent = "VM.Audit,VM.Clone,VM.Allocate,VM.Config.Options,VM.Config.CPU,VM.Config.Memory,VM.Config.Disk,VM.Config.Network,VM.Config.Cloudinit,VM.Config.CDROM,VM.PowerMgmt,Datastore.AllocateSpace,Datastore.Audit,SDN.Use"

// restricted returns the target with a new token that has the given privileges on all paths,
// through a role of the given name.
func restricted(t *testing.T, target *acctest.Target, role, privileges string) *acctest.Target {
	t.Helper()
	var token struct {
		ID    string `json:"full-tokenid"`
		Value string `json:"value"`
	}
	call := func(method, path string, params byhand.Params, response any) {
		t.Helper()
		acctest.Must(t, target.Hand.Call(context.Background(), method, path, params, response))
	}
	user := "acc-" + strings.ToLower(role) + "@pve"
	call(http.MethodPost, "/access/roles", byhand.Params{"roleid": role, "privs": privileges}, nil)
	t.Cleanup(func() { call(http.MethodDelete, "/access/roles/"+role, nil, nil) })
	call(http.MethodPost, "/access/users", byhand.Params{"userid": user}, nil)
	t.Cleanup(func() { call(http.MethodDelete, "/access/users/"+user, nil, nil) })
	call(http.MethodPut, "/access/acl", byhand.Params{"path": "/", "users": user, "roles": role}, nil)
	call(http.MethodPost, "/access/users/"+user+"/token/acc", byhand.Params{"privsep": 0}, &token)
	other := *target
	other.TokenID, other.TokenSecret = token.ID, token.Value

	return &other
}

// providerSecret returns the credential lines of the provider block.
func providerSecret(target *acctest.Target) string {
	return fmt.Sprintf("token_id     = %q\n  token_secret = %q", target.TokenID, target.TokenSecret)
}
