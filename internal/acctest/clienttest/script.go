package clienttest

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// Range is the VMID range of the clients under test.
var Range = proxmox.VMIDRange{First: 10000, Last: 10009}

// Script returns a client for a fake PVE that expects exactly these requests, in order.
func Script(t *testing.T, steps ...pvetest.Step) *proxmox.Client {
	t.Helper()
	return Fake(t, withoutThinPools(pvetest.Play(t, steps...)))
}

// withoutThinPools responds to the list of storages as a cluster without LVM-thin. Damaged copies are tested against the lab.
func withoutThinPools(handler http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if pvetest.CallOf(r) != "GET /storage" {
			handler.ServeHTTP(w, r)
			return
		}
		_, _ = w.Write([]byte(`{"data":[]}`))
	})
}

// withoutOperations responds to [proxmox.Client.Operations] as a node with no running tasks.
// Behavior with running tasks is tested against the lab.
func withoutOperations(handler http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "limit=10000&source=active" {
			handler.ServeHTTP(w, r)
			return
		}
		_, _ = w.Write([]byte(`{"data":[]}`))
	})
}

// withCleanStorages responds to the reads that verify a task's result as a PVE that has deleted
// every volume, to a token that may see them all. Leftovers are tested against the lab.
func withCleanStorages(handler http.Handler) http.Handler {
	var destroyed atomic.Bool
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		switch {
		case strings.HasSuffix(r.URL.Path, "/content") && slices.Contains([]string{"images", "rootdir"}, query.Get("content")),
			strings.HasSuffix(r.URL.Path, "/tasks") && (query.Get("source") == "all" && !query.Has("typefilter") || query.Has("since")):
			_, _ = w.Write([]byte(`{"data":[]}`))
		case strings.HasSuffix(r.URL.Path, "/access/permissions") && destroyed.Load():
			_, _ = w.Write([]byte(`{"data":{"/":{"Datastore.Allocate":1}}}`))
		case strings.HasSuffix(r.URL.Path, "/pve1/storage") && destroyed.Load():
			_, _ = w.Write([]byte(`{"data":[{"storage":"local","content":"images,rootdir"}]}`))
		default:
			destroyed.CompareAndSwap(false, r.Method == http.MethodDelete)
			handler.ServeHTTP(w, r)
		}
	})
}

// Fake returns a client for a PVE implemented by handler. It never really sleeps, and sends
// each request once.
func Fake(t *testing.T, handler http.Handler, change ...func(*proxmox.Options)) *proxmox.Client {
	t.Helper()
	endpoint, ca := pvetest.Serve(t, pvetest.Quorate(withoutOperations(withCleanStorages(handler))))
	o := proxmox.Options{
		Endpoint: endpoint, TokenID: "terraform@pve!test", TokenSecret: "11111111-2222-4333-8444-555555555555", CAPEM: ca, Retry: proxmox.RetryPolicy{MaxElapsed: 1}, Clock: pvetest.NewIdleClock(),
		VMIDRange: Range, FenceScope: proxmox.FenceScope{VMIDs: []int{10000}},
	}
	for _, f := range change {
		f(&o)
	}
	c, err := proxmox.New(o)
	pvetest.NoError(t, err)
	return c
}
