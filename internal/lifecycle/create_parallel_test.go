package lifecycle

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

func TestAllocatorExhausted(t *testing.T) {
	t.Parallel()

	guests, names := []map[string]any{pvetest.VMResource(500, "pve1", "y")}, []any{}
	for vmid := 10000; vmid <= 10009; vmid++ {
		guests = append(guests, pvetest.VMResource(vmid, "pve1", "x"))
		names = append(names, map[string]any{"vmid": vmid, "name": "x"})
	}
	c := clienttest.Script(t, pvetest.Steps(idleCluster(guests...), pvetest.On("GET /nodes/pve1/qemu").Data(names))...)
	created, err := CreateClone(t.Context(), c, webSpec())
	exhausted, isExhausted := errors.AsType[*proxmox.ExhaustedError](err)
	if !isExhausted || created.Guest != (proxmox.Guest{}) {
		t.Fatalf("got %+v, %v; want an ExhaustedError", created, err)
	}
	if exhausted.Range.String() != clienttest.Range.String() || exhausted.Used != 10 || exhausted.Highest != 10009 || exhausted.Pool != "" {
		t.Errorf("got %+v", *exhausted)
	}
	if want := "none of its 10 VMIDs is free"; !strings.Contains(err.Error(), want) {
		t.Errorf("%q lacks %q", err, want)
	}
}

// cluster is a fake PVE that clones instantly and rejects a VMID that is in use.
type cluster struct {
	mu     sync.Mutex
	calls  map[string]int
	guests map[string]map[string]string
	// hidden are the VMIDs that the token cannot see.
	hidden map[string]bool
}

func (p *cluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	call := pvetest.CallOf(r)
	path := strings.Split(strings.TrimPrefix(r.URL.Path, "/api2/json/"), "/")
	switch {
	case call == listTasks:
		p.answer(w, "scan", pvetest.On(call).Data(nil))
	case call == pvetest.ListGuests:
		p.answer(w, "scan", pvetest.On(call).Data(nil))
	case call == clone:
		p.answer(w, "clone", p.clone(r.FormValue("newid"), r.FormValue("name"), r.FormValue("description")))
	case strings.HasSuffix(r.URL.Path, "/status"):
		p.answer(w, "poll", pvetest.On(call).Data(map[string]any{"status": "stopped", "exitstatus": "OK"}))
	case strings.HasSuffix(r.URL.Path, "/pending"):
		p.answer(w, "read", pvetest.On(call).Data(pvetest.PendingOf(p.guests[path[3]])))
	case strings.HasPrefix(call, "GET /cluster/nextid"):
		p.answer(w, "probe", p.probe(r.FormValue("vmid")))
	default:
		pvetest.Respond(w, pvetest.On(call).Fail(501, "not implemented"))
	}
}

func (p *cluster) answer(w http.ResponseWriter, kind string, s pvetest.Step) {
	p.calls[kind]++
	pvetest.Respond(w, s)
}

func (p *cluster) clone(vmid, name, description string) pvetest.Step {
	if p.guests[vmid] != nil || p.hidden[vmid] {
		return pvetest.On(clone).Fail(500, "unable to create VM "+vmid+": config file already exists")
	}
	p.guests[vmid] = map[string]string{"name": name, "description": description, "digest": "d", "smbios1": "uuid=" + records.NewUID()}
	return pvetest.On(clone).Data(cloneUPID)
}

func (p *cluster) probe(vmid string) pvetest.Step {
	s := pvetest.On("")
	if p.guests[vmid] != nil || p.hidden[vmid] {
		s = s.Fail(400, "Parameter verification failed.")
		s.Params = map[string]string{"vmid": "VM " + vmid + " already exists"}
	}
	return s
}

// TestParallelCreations checks that fifty concurrent creations share the cluster reads, and that
// each gets its own VMID, skipping those of hidden guests.
func TestParallelCreations(t *testing.T) {
	t.Parallel()

	const count = 50
	p := &cluster{calls: map[string]int{}, guests: map[string]map[string]string{}, hidden: map[string]bool{"20003": true, "20004": true}}
	c := clienttest.Fake(t, p, func(o *proxmox.Options) { o.VMIDRange = proxmox.VMIDRange{First: 20000, Last: 20099} })
	var all sync.WaitGroup
	made := make([]Created, count)
	errs := make([]error, count)
	for i := range count {
		all.Go(func() {
			spec := webSpec()
			spec.Name, spec.UID = "web-"+strconv.Itoa(i), records.NewUID()
			made[i], errs[i] = CreateClone(t.Context(), c, spec)
		})
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	ids := map[int]bool{}
	for i, created := range made {
		if got := created.Own.Config().Get("name"); got != "web-"+strconv.Itoa(i) {
			t.Errorf("creation %d got guest %d, named %q", i, created.Guest.VMID, got)
		}
		ids[created.Guest.VMID] = true
	}
	if len(ids) != count || len(p.guests) != count {
		t.Errorf("%d ids for %d guests, want %d", len(ids), len(p.guests), count)
	}
	if ids[20003] || ids[20004] {
		t.Error("the VMID of a hidden guest was adopted")
	}
	if p.calls["scan"] >= count {
		t.Errorf("%d scans for %d creations: nothing was shared", p.calls["scan"], count)
	}
	if p.calls["read"] != count || p.calls["clone"] > count+2 || p.calls["probe"] > 4 {
		t.Errorf("calls %v for %d creations", p.calls, count)
	}
}
