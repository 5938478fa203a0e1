package firewall_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// newInterferedFirewall applies a configuration of the cluster's firewall. Somebody else makes the given call right
// after the provider's next write.
func newInterferedFirewall(t *testing.T, config object, method, path string, params map[string]string) *watched {
	t.Helper()
	p := provider.New("test")()
	w := &watched{lab: protocol.NewLab(t, p, "full", nil)}
	w.resource = applied(t, w.lab, config)
	p.(interface{ SetTransport(http.RoundTripper) }).SetTransport(w)
	w.lab.Restart(t)
	w.afterWrite = func(string) {
		w.afterWrite = nil
		if _, err := w.lab.Do(method, clusterFirewall+path, params); err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(func() {
		if w.afterWrite != nil {
			t.Errorf("%s %s was never called", method, path)
		}
	})
	return w
}

func TestUpdateCopesWithADeletionWhileItRuns(t *testing.T) {
	t.Parallel()
	before := ofCluster(object{
		"aliases": object{"lan": "10.1.0.0/16"},
		"ip_sets": object{"admins": []any{"10.0.0.1"}, "old": []any{}},
	})
	after := ofCluster(object{
		"aliases": object{"lan": "10.2.0.0/16", "fresh": "10.0.0.2"}, // The first write creates this alias.
		"ip_sets": object{"admins": []any{"!10.0.0.1"}},
	})
	for _, path := range []string{"/aliases/lan", "/ipset/admins/10.0.0.1", "/ipset/old"} {
		w := newInterferedFirewall(t, before, http.MethodDelete, path, nil)
		apply(t, w.resource, after)
		wantEmpty(t, w.lab, w.resource, after)
	}
}

func TestRollbackKeepsAnOptionChangedMeanwhile(t *testing.T) {
	t.Parallel()
	config := ofCluster(object{"options": object{"policy_in": "DROP"}})
	w := newInterferedFirewall(t, config, http.MethodPut, "/options", map[string]string{"policy_in": "REJECT"})
	w.lab.InjectFault(t, failing(http.MethodPost, ".*/ipset/admins"))
	w.resource.Apply(t, config.With(t, "ip_sets", object{"admins": []any{"10.0.0.1"}})).Single(t, outOfOrder)
	wantOptions(t, w.lab.Hand, clusterFirewall, map[string]string{"policy_in": "REJECT"})
}
