package proxmox

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestObjectsRejectGuestPaths checks that object calls cannot bypass the gate. The script expects no
// call.
func TestObjectsRejectGuestPaths(t *testing.T) {
	t.Parallel()
	c, names := script(t), map[string]string{"vmid": "100"}
	for _, path := range []ObjectPath{"/nodes/pve1/qemu/{vmid}", "/nodes/pve1/lxc/{vmid}/config"} {
		_, read := c.Objects.Read(t.Context(), path, names, nil)
		_, listed := c.View.List(t.Context(), path, names, nil)
		if deleted := c.Objects.Delete(t.Context(), path, names, nil); read == nil || listed == nil || deleted == nil {
			t.Errorf("%s: read %v, listed %v, deleted %v", path, read, listed, deleted)
		}
	}
}

// TestObjectValues checks that values of every JSON type are converted to the format of PVE's
// configuration.
func TestObjectValues(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on("GET /cluster/backup/daily", data(`{
		"enabled": true, "all": false, "comment": "true", "bwlimit": 12000000, "notes-template": "{{guestname}}",
		"exclude-path": ["/tmp", "/var/cache"], "prune-backups": {"keep-last": "3", "keep-daily": 7}}`))
	jobs, err := pve.client(t).Objects.Read(t.Context(), "/cluster/backup/{id}", map[string]string{"id": "daily"}, nil)
	pvetest.NoError(t, err)
	jobs[0].FlattenProperties()
	want := Object{
		"enabled": "1", "all": "0", "comment": "true", "bwlimit": "12000000", "notes-template": "{{guestname}}",
		"exclude-path": "/tmp\n/var/cache", "prune-backups": "keep-daily=7,keep-last=3",
	}
	if !maps.Equal(jobs[0], want) {
		t.Errorf("read %q", jobs)
	}
}

// TestNestedPool checks that a pool name with a slash is sent as a parameter.
func TestNestedPool(t *testing.T) {
	t.Parallel()
	c := script(t, pvetest.On("GET /pools?poolid=a%2Fb").Data([]map[string]any{
		{"poolid": "a/b", "members": []map[string]any{{"vmid": 100}, {"storage": "local"}}},
	}))
	pools, err := c.Objects.Read(t.Context(), "/pools?{poolid}", map[string]string{"poolid": "a/b"}, nil)
	pvetest.NoError(t, err)
	if members := NestedObjects(pools[0]["members"]); len(members) != 2 || members[0]["vmid"] != "100" || members[1]["storage"] != "local" {
		t.Errorf("its members are %v", members)
	}
	if inner := NestedObjects(pools[0]["poolid"]); inner != nil {
		t.Errorf("plain string: got nested objects %v, want none", inner)
	}
}

// TestObjectChangeInvalidatesLists checks that lists and privileges are cached until a change, even one
// whose response was lost.
func TestObjectChangeInvalidatesLists(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).
		on("GET /pools", data(`[]`), data(`[{"poolid":"a"}]`), data(`[{"poolid":"a"},{"poolid":"b"}]`)).
		on("GET /access/permissions", data(`{}`)).
		on("POST /pools", data(`null`), lost())
	c := pve.client(t)
	for made, name := range []string{"a", "b", "c"} {
		for range 2 {
			pools, err := c.View.List(t.Context(), "/pools", nil, nil)
			_, failed := c.View.Permissions(t.Context())
			pvetest.NoError(t, errors.Join(err, failed))
			if len(pools) != made || pve.count("GET /access/permissions") != made+1 {
				t.Fatalf("after %d changes: got pools %v with calls %v, want one pool and one more read of privileges per change", made, pools, pve.calls())
			}
		}
		_, err := c.Objects.Change(t.Context(), http.MethodPost, "/pools", nil, url.Values{"poolid": {name}})
		if apierrors.IsLostResponse(err) != (made > 0) {
			t.Fatalf("creating pool %s: got %v, want a lost response for all pools but the first", name, err)
		}
	}
}

// TestObjectChangeResponses checks that Change returns an object in the response, and waits for a
// task.
func TestObjectChangeResponses(t *testing.T) {
	t.Parallel()
	names := map[string]string{"userid": "a@pve", "tokenid": "ci"}
	upid := pvetest.UPIDOf("srvreload", "networking")
	c := script(t, pvetest.Steps(
		pvetest.On("POST /access/users/a@pve/token/ci").With("privsep", "0").Data(map[string]any{"full-tokenid": "a@pve!ci"}),
		pvetest.On("PUT /nodes/pve1/network").Data(upid), pvetest.TaskSteps(upid, "command 'ifreload -a' failed: exit code 1"),
	)...)
	made, err := c.Objects.Change(t.Context(), http.MethodPost, "/access/users/{userid}/token/{tokenid}", names, url.Values{"privsep": {"0"}})
	if err != nil || made["full-tokenid"] != "a@pve!ci" {
		t.Errorf("creating a token: got %v, %v; want its full-tokenid", made, err)
	}
	var failed *apierrors.TaskError
	if _, err := c.Objects.Change(t.Context(), http.MethodPut, "/nodes/pve1/network", nil, nil); !errors.As(err, &failed) {
		t.Errorf("a task that failed: %v", err)
	}
}

func TestDeleteMissingObjectIsNotFound(t *testing.T) {
	t.Parallel()
	c := script(t, pvetest.On("DELETE /storage/old").Fail(http.StatusInternalServerError, "delete storage failed: storage 'old' does not exist"))
	if err := c.Objects.Delete(t.Context(), "/storage/old", nil, nil); !apierrors.IsNotFound(err) {
		t.Errorf("got %v, want a not-found error", err)
	}
}
