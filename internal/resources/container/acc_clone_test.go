package container_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// createSource creates a container that PVE can clone. On a real node that is starting other
// containers, a new file-backed volume may stay mounted for minutes, and every clone fails with
// "Can't mount, would change RO state". The container is then recreated.
func createSource(t *testing.T, target *acctest.Target, source int) {
	t.Helper()
	ctx := context.Background()
	containers := "/nodes/" + target.Node + "/lxc"
	t.Cleanup(func() { acctest.Must(t, target.Hand.Destroy(ctx, source)) })
	for range 10 {
		acctest.Must(t, target.Hand.Task(ctx, http.MethodPost, containers, byhand.Params{
			"vmid": source, "hostname": "acc-original", "ostemplate": target.Translate(oldTemplate), "unprivileged": 1, "memory": 128,
			"rootfs": target.Translate("local-lvm:1"), "mp0": target.Translate("local-lvm:1,mp=/data,backup=1"), "net0": "name=eth0,bridge=vmbr0",
		}))
		err := target.Hand.Task(ctx, http.MethodPost, fmt.Sprintf("%s/%d/clone", containers, source), byhand.Params{"newid": target.First, "full": 1})
		if err == nil {
			acctest.Must(t, target.Hand.Destroy(ctx, target.First))

			return
		}
		t.Log(err)
		acctest.Must(t, target.Hand.Destroy(ctx, source))
	}
	t.Fatalf("PVE failed to clone container %d in every attempt", source)
}

// TestAccContainer_clone clones an unmanaged container and leaves it unchanged.
func TestAccContainer_clone(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	inner, source := target.Narrowed()
	createSource(t, target, source)
	before := config(t, target, source)

	workspace := target.Workspace(t)
	configuration := inner.Provider() + fmt.Sprintf(`
resource "proxmox_container" "test" {
  hostname     = "acc-cloned"
  clone_from   = %d
  cpu          = { cores = 1 }
  mount_points = { mp0 = { path = "/data", size_gib = 2 } }
}
`, source)
	acctest.Must(t, workspace.Write(configuration))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	made := acctest.Resource(t, workspace, address)
	vmid, _ := made.Values["vmid"].(float64)
	real := config(t, target, int(vmid))
	for key, want := range map[string]acctest.Want{
		"hostname": acctest.Equal("acc-cloned"), "memory": acctest.Equal("128"), "cores": acctest.Equal("1"),
		"mp0": acctest.Contains(fmt.Sprintf("-%d-disk-", int(vmid)), "mp=/data", "backup=1", "size=2G"), "description": acctest.HasPrefix("terraform-proxmox-uid="),
	} {
		if err := want(real[key], real[key] != ""); err != nil {
			t.Errorf("%s %v", key, err)
		}
	}
	if made.Values["status"] != "running" {
		t.Errorf("status is %v, want running", made.Values["status"])
	}
	acctest.EmptyPlan(t, workspace)
	checkImport(t, target, configuration, int(vmid))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if after := config(t, target, source); after["digest"] != before["digest"] {
		t.Errorf("the source changed from %v to %v", before, after)
	}
}
