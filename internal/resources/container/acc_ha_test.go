package container_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// wantHAAndReplication checks the container's HA and replication settings, formatted as the HA resource's
// requested state and restarts, then each job's target and schedule.
func wantHAAndReplication(t *testing.T, target *acctest.Target, vmid int, want string) {
	t.Helper()
	ctx := context.Background()
	var services, jobs []map[string]any
	acctest.Must(t, target.Hand.List(ctx, "/cluster/ha/status/current", nil, &services))
	acctest.Must(t, target.Hand.List(ctx, "/cluster/replication", nil, &jobs))
	got := ""
	for _, each := range services {
		if each["sid"] == fmt.Sprintf("ct:%d", vmid) {
			got += fmt.Sprintf("%v %v", each["request_state"], each["max_restart"])
		}
	}
	for _, each := range jobs {
		if fmt.Sprint(each["guest"]) == fmt.Sprint(vmid) {
			got += fmt.Sprintf(" %v %v", each["target"], each["schedule"])
		}
	}
	if want = target.Translate(want); got != want {
		t.Errorf("HA and replication of container %d are %q, want %q", vmid, got, want)
	}
}

// onZFS returns the configuration of a container whose volumes can be replicated.
func onZFS(target *acctest.Target, template, body string) string {
	return target.Provider() + fmt.Sprintf(`
resource "proxmox_container" "test" {
  hostname    = "acc-ha"
  node        = "pve1"
  template    = %q
  root_volume = { storage = "local-zfs", size_gib = 1 }
%s
}
`, template, body)
}

// wantEmptyPlan checks that the plan is empty.
func wantEmptyPlan(t *testing.T, workspace *cli.Workspace) {
	t.Helper()
	acctest.EmptyPlan(t, workspace)
}

// TestAccContainer_ha covers the life of a container under HA and replication, both of which
// survive a reinstall.
func TestAccContainer_ha(t *testing.T) {
	t.Parallel()
	acctest.NeedContainerTemplate(t)
	acctest.EachVersion(t, func(t *testing.T, target *acctest.Target) {
		target.NeedHAAndReplication(t)
		needTwoOSTemplates(t, target)
		workspace := target.Workspace(t)
		apply := func(template, body string) string {
			t.Helper()
			acctest.Must(t, workspace.Write(onZFS(target, template, body)))
			output := acctest.MustRun(t, workspace, "apply", "-auto-approve")
			wantEmptyPlan(t, workspace)
			return output
		}
		apply(oldTemplate, "ha = { max_restart = 3 }\nreplication = { pve2 = { schedule = \"*/5\" } }")
		vmid := containers(t, target)[0]
		wantHAAndReplication(t, target, vmid, "started 3 pve2 */5")
		apply(oldTemplate, "reinstall = {}\nha = {}\nreplication = { pve3 = { schedule = \"*/5\" } }")
		wantHAAndReplication(t, target, vmid, "started 1 pve3 */5")
		apply(newTemplate, "reinstall = {}\nha = {}\nreplication = { pve3 = { schedule = \"*/5\" } }")
		wantHAAndReplication(t, target, vmid, "started 1 pve3 */5")
		apply(newTemplate, "reinstall = {}\nha = { state = \"stopped\" }\nreplication = { pve3 = { schedule = \"*/5\" } }")
		wantHAAndReplication(t, target, vmid, "stopped 1 pve3 */5")
		acctest.Must(t, target.Hand.Call(context.Background(), http.MethodPut, fmt.Sprintf("/cluster/ha/resources/ct:%d", vmid), byhand.Params{"state": "started"}, nil))
		apply(newTemplate, "reinstall = {}\nha = { state = \"stopped\" }")
		wantHAAndReplication(t, target, vmid, "stopped 1")
		apply(newTemplate, "reinstall = {}")
		wantHAAndReplication(t, target, vmid, "")
		apply(newTemplate, "reinstall = {}\nha = {}\nreplication = { pve2 = {} }")
		acctest.MustRun(t, workspace, "destroy", "-auto-approve")
		wantHAAndReplication(t, target, vmid, "")
	})
}

// TestAccContainer_haKilled kills the provider at each HA and replication call of a reinstall.
func TestAccContainer_haKilled(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := newTarget(t, pvelab.Options{Speed: 1000})
	target.NeedHAAndReplication(t)
	needTwoOSTemplates(t, target)
	const around = "reinstall = {}\nha = { max_restart = 3 }\nreplication = { pve2 = { schedule = \"*/5\" } }"
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(onZFS(target, oldTemplate, around)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	vmid := containers(t, target)[0]
	templates := []string{newTemplate, oldTemplate}
	for skip, more := 0, true; more; skip++ {
		acctest.Must(t, workspace.Write(onZFS(target, templates[skip%2], around)))
		acctest.MustRun(t, workspace, "plan", "-out", "reinstall.plan")
		at := proxy.Fault{Path: "/cluster/(ha|replication).*", Skip: skip}
		_, more = target.StopAt(t, workspace, at, (*cli.Process).KillProvider, "apply", "reinstall.plan")
		target.Settle(t)
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		wantHAAndReplication(t, target, vmid, "started 3 pve2 */5")
		wantEmptyPlan(t, workspace)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	wantHAAndReplication(t, target, vmid, "")
}
