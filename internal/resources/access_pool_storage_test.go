package resources_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestPoolStorageNeedsItsStorageAndFollowsIt(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 100}, provider.New("test")(), "full", o{})
	member, config := lab.Manage(t, "proxmox_pool_storage"), o{"pool": "terraform", "storage": "later"}
	member.Apply(t, config).Single(t, "the storage later does not exist")

	create := objecttest.Call{Method: http.MethodPost, Path: "/storage", Params: byhand.Params{"storage": "later", "type": "dir", "path": "/srv/later"}}
	create.Send(t, lab)
	lab.NextRun(t)
	objecttest.Settle(t, lab, member, config)

	objecttest.Call{Method: http.MethodDelete, Path: "/storage/later"}.Send(t, lab)
	create.Send(t, lab)
	lab.NextRun(t)
	if diagnostics := member.Refresh(t); len(diagnostics) != 0 || member.State != nil {
		t.Errorf("a recreated storage is in no pool, but the state is %v: %s", member.State, diagnostics)
	}
}
