package container_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// awaitClone waits until PVE can clone a new container: on a real node the loop device of a
// volume in a file may be busy for some seconds after it was made.
func awaitClone(t *testing.T, target *acctest.Target, source int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	path := fmt.Sprintf("/nodes/%s/lxc/%d/clone", target.Node, source)
	for err := errors.New("not tried"); err != nil; {
		if ctx.Err() != nil {
			t.Fatalf("PVE does not clone %d: %v", source, err)
		}
		err = target.Hand.Task(ctx, http.MethodPost, path, byhand.Params{"newid": target.First, "full": 1})
	}
	acctest.Must(t, target.Hand.Destroy(ctx, target.First))
}

// TestAccContainer_clone clones a container that somebody else has made, and leaves that as
// it was.
func TestAccContainer_clone(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	ctx := context.Background()
	inner, source := target.Narrowed()
	acctest.Must(t, target.Hand.Task(ctx, http.MethodPost, "/nodes/"+target.Node+"/lxc", byhand.Params{
		"vmid": source, "hostname": "acc-original", "ostemplate": target.Here(oldTemplate), "unprivileged": 1, "memory": 128,
		"rootfs": target.Here("local-lvm:1"), "mp0": target.Here("local-lvm:1,mp=/data,backup=1"), "net0": "name=eth0,bridge=vmbr0",
	}))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Destroy(ctx, source)) })
	awaitClone(t, target, source)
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
		t.Errorf("it is %v", made.Values["status"])
	}
	acctest.EmptyPlan(t, workspace)
	checkImport(t, target, configuration, int(vmid))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if after := config(t, target, source); after["digest"] != before["digest"] {
		t.Errorf("the source was %v and is %v", before, after)
	}
}
