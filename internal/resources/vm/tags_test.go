package vm_test

import (
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const clusterOptions = "/cluster/options"

// TestTagCaseCausesNoDiff checks that the cluster's lowercasing of tags causes no diff.
func TestTagCaseCausesNoDiff(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		d := newDevice(t, version)
		tagged := func(tags ...any) block { return config(block{"tags": tags}) }
		wantTags := func(state []any, real string) {
			t.Helper()
			if tags := d.State["tags"].([]any); !slices.Equal(tags, state) || d.real(t)["tags"] != real {
				t.Errorf("the state has %v, PVE %q; want %v and %q", tags, d.real(t)["tags"], state, real)
			}
		}
		d.apply(t, tagged("prod", "web"))
		if calls := d.lab.Counters().Snapshot().Requests["GET "+clusterOptions]; calls != 0 {
			t.Errorf("got %d reads of the cluster options for lowercase tags, want 0", calls)
		}
		d.apply(t, tagged("Web", "prod"))
		wantTags([]any{"prod", "web"}, "prod;web")
		d.apply(t, tagged("Web", "new"))
		wantTags([]any{"Web", "new"}, "new;web")
		d.apply(t, config(block{"tags": []any{"Web", "new"}, "description": "another"}))
		wantTags([]any{"Web", "new"}, "new;web")

		// On a case-sensitive cluster, case causes a diff.
		protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPut, clusterOptions, byhand.Params{"tag-style": "case-sensitive=1"}, nil))
		d.lab.NextRun(t)
		d.apply(t, tagged("Web", "new"))
		wantTags([]any{"Web", "new"}, "Web;new")
		d.apply(t, tagged("WEB", "Web", "new"))
		wantTags([]any{"WEB", "Web", "new"}, "WEB;Web;new")
	})
}
