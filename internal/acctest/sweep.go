package acctest

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
)

// sweep removes what a test left on a real node: the guests in its VMID range, and the objects that
// [Target.Own] has named.
func (target *Target) sweep(t *testing.T) {
	t.Helper()
	for _, sid := range target.listed(t, "/cluster/ha/resources", "sid", nil) {
		_, number, _ := strings.Cut(sid, ":")
		if vmid, _ := strconv.Atoi(number); target.InRange(vmid) {
			target.remove(t, "/cluster/ha/resources/"+sid, nil)
		}
	}
	target.sweepGuests(t)
	for list, key := range map[string]string{
		"/access/users": "userid", "/access/groups": "groupid", "/access/roles": "roleid", "/cluster/mapping/usb": "id", "/cluster/firewall/groups": "group",
	} {
		for _, name := range target.owned(t, list, key) {
			target.remove(t, list+"/"+name, nil)
		}
	}
	for _, pool := range slices.Backward(target.owned(t, "/pools", "poolid")) { // Nested pools go first.
		target.sweepPool(t, pool)
	}
}

func (target *Target) sweepGuests(t *testing.T) {
	t.Helper()

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	guests, err := target.Hand.LiveGuests(ctx)
	if err != nil {
		t.Errorf("sweeping: %v", err)
		return
	}
	// Linked clones have to go before their templates, which have the last VMIDs.
	slices.SortFunc(guests, func(a, b byhand.Guest) int { return cmp.Compare(a.VMID, b.VMID) })
	for _, guest := range guests {
		if !target.InRange(guest.VMID) {
			continue
		}
		err := target.Hand.Destroy(ctx, guest.VMID)
		if err != nil && strings.Contains(err.Error(), "protection mode enabled") {
			if err = target.Hand.Call(ctx, http.MethodPut, guest.Path()+"/config", byhand.Params{"protection": 0}, nil); err == nil {
				err = target.Hand.Destroy(ctx, guest.VMID)
			}
		}
		switch {
		case err != nil && guest.IsStub():
			t.Logf("PVE left behind the empty guest %d: unlock and destroy it on %s", guest.VMID, guest.Node)
		case err != nil:
			t.Errorf("sweeping guest %d: %v", guest.VMID, err)
		}
	}
}

// sweepPool takes the storages out of a pool, and deletes it.
func (target *Target) sweepPool(t *testing.T, name string) {
	t.Helper()
	var pools []struct{ Members []struct{ Storage string } }
	Must(t, target.Hand.Call(context.Background(), http.MethodGet, "/pools", byhand.Params{"poolid": name}, &pools))
	removed := map[string]bool{"": true} // A storage is listed once for each node, and a guest has none.
	for _, pool := range pools {
		for _, member := range pool.Members {
			if !removed[member.Storage] {
				target.call(t, http.MethodPut, "/pools", byhand.Params{"poolid": name, "storage": member.Storage, "delete": 1})
				removed[member.Storage] = true
			}
		}
	}
	target.remove(t, "/pools", byhand.Params{"poolid": name})
}

// remove deletes an object. A failure fails the test, but does not end the clean-up.
func (target *Target) remove(t *testing.T, path string, params byhand.Params) {
	t.Helper()
	if err := target.Hand.Call(context.Background(), http.MethodDelete, path, params, nil); err != nil {
		t.Errorf("deleting %s %v: %v", path, params, err)
	}
}

// owned returns the sorted names in a list that have the test's prefix.
func (target *Target) owned(t *testing.T, path, key string) []string {
	t.Helper()
	names := target.listed(t, path, key, nil)
	slices.Sort(names)

	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, target.Own("acc-")) })
}

// listed returns one field of each entry in a list.
func (target *Target) listed(t *testing.T, path, key string, params byhand.Params) (values []string) {
	t.Helper()
	var entries []map[string]scalar
	if err := target.Hand.List(context.Background(), path, params, &entries); err != nil {
		t.Errorf("listing %s: %v", path, err)
	}
	for _, entry := range entries {
		values = append(values, string(entry[key]))
	}

	return values
}

// scalar is a JSON value as text. PVE returns some numbers as strings.
type scalar string

// UnmarshalJSON implements json.Unmarshaler.
func (s *scalar) UnmarshalJSON(data []byte) error {
	if data[0] == '"' {
		return json.Unmarshal(data, (*string)(s))
	}
	*s = scalar(data)

	return nil
}
