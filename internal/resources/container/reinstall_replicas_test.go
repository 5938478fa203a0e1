package container_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// PVE reverses the job of a container that migrates to its target, so the configured target no longer
// says where to replicate to.
func TestReinstallKeepsAReversedReplicationJob(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	on := func(node, template string) protocol.Step {
		return protocol.Step{Config: placed(object{
			"node": node, "template": template, "root_volume": object{"storage": "local-zfs", "size_gib": 1.0},
			"power": "stopped", "reinstall": object{}, "replication": object{"pve2": object{"schedule": "daily"}},
		})}
	}
	for name, each := range map[string]struct {
		from    string
		failing *pvelab.Fault
	}{
		"on the target":          {from: "pve2"},
		"while it migrates":      {from: "pve1"},
		"after a failed destroy": {from: "pve2", failing: &pvelab.Fault{Method: http.MethodDelete, Path: "/nodes/pve2/lxc/20000$"}},
		"after a failed job":     {from: "pve2", failing: &pvelab.Fault{Method: http.MethodPost, Path: "/cluster/replication"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			guest := lab.Manage(t, "proxmox_container")
			run := func(step protocol.Step) {
				t.Helper()
				if failed := guest.Run(t, step).Diagnostics().Errors(); len(failed) > 0 {
					t.Fatal(failed)
				}
			}
			run(on("pve1", oldTemplate))
			run(on(each.from, oldTemplate))
			if each.failing != nil {
				each.failing.Status, each.failing.Text = http.StatusInternalServerError, "not now"
				lab.InjectFault(t, *each.failing)
				guest.Run(t, on("pve2", newTemplate)).Applying.Errors().WantContains(t, "not now")
			}
			run(on("pve2", newTemplate))
			guest.WantSettled(t, on("pve2", newTemplate))
			jobs, _ := do(t, lab, "GET", "/cluster/replication").([]any)
			if len(jobs) != 1 {
				t.Fatalf("the jobs are %v, want one", jobs)
			}
			if job, _ := jobs[0].(map[string]any); job["target"] != "pve1" || job["schedule"] != "daily" {
				t.Errorf("the job is %v, want a daily one to pve1", job)
			}
		})
	}
}
