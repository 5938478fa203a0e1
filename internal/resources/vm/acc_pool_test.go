package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// poolToken creates a pool, a user and a token for that user. The user has privileges only on the
// pool, the template, the storage and the bridges.
func poolToken(t *testing.T, target *acctest.Target, pool string) *acctest.Target {
	t.Helper()
	ctx := context.Background()
	hand := target.Hand
	facts := target.Facts(t)
	user := pool + "@pve"

	acctest.Must(t, hand.Call(ctx, http.MethodPost, "/pools", byhand.Params{"poolid": pool}, nil))
	t.Cleanup(func() {
		acctest.Must(t, hand.Call(ctx, http.MethodDelete, "/pools", byhand.Params{"poolid": pool}, nil))
	})
	acctest.Must(t, hand.Call(ctx, http.MethodPost, "/access/users", byhand.Params{"userid": user}, nil))
	t.Cleanup(func() { acctest.Must(t, hand.Call(ctx, http.MethodDelete, "/access/users/"+user, nil, nil)) })
	for path, role := range map[string]string{
		"/pool/" + pool:                         "PVEVMAdmin",
		fmt.Sprintf("/vms/%d", target.Template): "PVETemplateUser",
		"/storage/" + facts.Storage:             "PVEDatastoreUser",
		"/sdn/zones/localnetwork":               "PVESDNUser",
	} {
		acctest.Must(t, hand.Call(ctx, http.MethodPut, "/access/acl", byhand.Params{"path": path, "roles": role, "users": user}, nil))
	}
	var response struct {
		ID    string `json:"full-tokenid"`
		Value string `json:"value"`
	}
	acctest.Must(t, hand.Call(ctx, http.MethodPost, "/access/users/"+user+"/token/acc", byhand.Params{"privsep": 0}, &response))

	limited := *target
	limited.TokenID, limited.TokenSecret = response.ID, response.Value

	return &limited
}

// TestAccVM_poolOnly runs with a token whose privileges come from one pool. They end when the guest
// is deleted, which must then be read as gone, not as unreadable.
func TestAccVM_poolOnly(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	pool := "acc-pool"
	limited := poolToken(t, target, pool)
	facts := target.Facts(t)
	body := fmt.Sprintf("pool = %q\nstorage = %q", pool, facts.Storage)

	workspace, vm := applied(t, limited, plain(limited, "acc-pooled", body))
	if changes, output, err := workspace.Plan(ctx); err != nil || changes {
		t.Errorf("the second plan is not empty: %v\n%s", err, output)
	}

	acctest.Must(t, target.Hand.Destroy(ctx, vmidOf(vm)))
	_, output, err := workspace.Plan(ctx)
	acctest.Must(t, err)
	wantInOutput(t, output, "will be created")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	target.One(t, "acc-pooled")
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	acctest.Must(t, target.CheckGone("acc-pooled")(nil))
}

// TestAccVM_tokenWithoutPrivileges uses a privilege-separated token without any privileges.
func TestAccVM_tokenWithoutPrivileges(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	const user = "acc-nothing@pve" // From 9.3 on, no token may create one for root.
	acctest.Must(t, target.Hand.Call(ctx, http.MethodPost, "/access/users", byhand.Params{"userid": user}, nil))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Call(ctx, http.MethodDelete, "/access/users/"+user, nil, nil)) })
	var response struct {
		ID    string `json:"full-tokenid"`
		Value string `json:"value"`
	}
	acctest.Must(t, target.Hand.Call(ctx, http.MethodPost, "/access/users/"+user+"/token/nothing", byhand.Params{"privsep": 1}, &response))

	powerless := *target
	powerless.TokenID, powerless.TokenSecret = response.ID, response.Value
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(plain(&powerless, "acc-powerless", "")))
	output, err := workspace.Apply(ctx)
	if err == nil {
		t.Errorf("a token without privileges created a VM:\n%s", output)
	}
	wantInOutput(t, output, "has no privileges", "privilege separation", "--privsep 0", "VM.Clone on")
	acctest.Must(t, target.CheckGone("acc-powerless")(nil))
}

// TestAccVM_poolAndTags moves a running VM to another pool and back, and treats tags that differ
// only in case as equal.
func TestAccVM_poolAndTags(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	pools := []string{"acc-first", "acc-second"}
	for _, pool := range pools {
		acctest.Must(t, target.Hand.Call(ctx, http.MethodPost, "/pools", byhand.Params{"poolid": pool}, nil))
		t.Cleanup(func() {
			acctest.Must(t, target.Hand.Call(ctx, http.MethodDelete, "/pools", byhand.Params{"poolid": pool}, nil))
		})
	}
	workspace := target.Workspace(t)
	uid := ""
	for _, pool := range append(pools, pools[0]) {
		vm := applyVMLines(t, target, workspace, "acc-pools", fmt.Sprintf("pool = %q", pool), `tags = ["Web", "prod"]`)
		if uid != "" && text(vm, "uid") != uid {
			t.Error("the uid changed: the VM was replaced")
		}
		uid = text(vm, "uid")
		if real, err := target.Hand.Pool(ctx, vmidOf(vm)); err != nil || real != pool {
			t.Errorf("the VM is in the pool %q, want %q: %v", real, pool, err)
		}
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// TestAccVM_poolOfTheSameRun creates a pool and a VM in it in one apply.
func TestAccVM_poolOfTheSameRun(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	pool := fmt.Sprintf("acc-web-%d", target.First)
	workspace, vm := applied(t, target, plain(target, "acc-pooled", `pool = proxmox_pool.web.name`)+fmt.Sprintf(`
resource "proxmox_pool" "web" {
  name = %q
}
`, pool))
	acctest.EmptyPlan(t, workspace)
	if in, err := target.Hand.Pool(context.Background(), vmidOf(vm)); err != nil || in != pool {
		t.Errorf("the VM is in the pool %q: %v", in, err)
	}
	acctest.MustRun(t, workspace, destroyArgs...)
}
