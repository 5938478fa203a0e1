package proxmox

import (
	"net/http"
	"testing"
)

func TestClusterOptionsShareOneRead(t *testing.T) {
	t.Parallel()
	const options = `{"tag-style":{"case-sensitive":1},"crs":{"ha":"dynamic","ha-auto-rebalance":1},"next-id":{"enforce":"1"}}`
	pve := newRecordedPVE(t).on("GET /cluster/options", data(options)).on("PUT /cluster/options", data("null"))
	c := pve.client(t)
	c.Cluster.cacheVersion(versionResponse{Version: "9.3.1", Release: "9.3"})
	readAll := func(wantCalls int) {
		t.Helper()
		keepsCase, _ := c.View.TagsKeepCase(t.Context())
		balances, err := c.View.Balances(t.Context())
		enforces := c.View.EnforcesNextID(t.Context())
		if !keepsCase || !balances || !enforces {
			t.Errorf("keeps case %t, balances %t, enforces %t (%v)", keepsCase, balances, enforces, err)
		}
		if calls := pve.calls(); len(calls) != wantCalls {
			t.Errorf("calls %q, want %d", calls, wantCalls)
		}
	}
	readAll(1)
	if _, err := c.Objects.Change(t.Context(), http.MethodPut, "/cluster/options", nil, nil); err != nil {
		t.Fatal(err)
	}
	readAll(3)
}
