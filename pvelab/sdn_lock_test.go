package pvelab

import (
	"fmt"
	"strings"
	"testing"
)

func TestSDNLockDemandsItsToken(t *testing.T) {
	t.Parallel()
	_, c := guestLab(t)
	rejects := func(want, method, path string, params ...string) {
		t.Helper()
		if _, reason := c.fails(method, "/cluster/sdn"+path, params...); !strings.Contains(reason, want) {
			t.Errorf("%s %s fails with %q, want %q", method, path, reason, want)
		}
	}
	const locked = "invalid lock token provided!"
	c.must("POST", "/cluster/sdn/zones", "zone=first", "type=simple")
	rejects("configuration has pending changes", "POST", "/lock")
	token := fmt.Sprint("lock-token=", c.must("POST", "/cluster/sdn/lock", "allow-pending=1"))
	rejects(locked, "POST", "/lock", "allow-pending=1")
	rejects("create sdn vnet object failed: "+locked, "POST", "/vnets", "vnet=web", "zone=first")
	rejects(locked, "DELETE", "/zones/first", "lock-token=other")
	rejects(locked, "POST", "/fabrics/fabric", "id=mesh", "protocol=openfabric", "ip_prefix=10.9.0.0/24")
	rejects(locked, "PUT", "")
	rejects(locked, "DELETE", "/lock")
	c.must("GET", "/cluster/sdn/zones/first")
	c.must("POST", "/cluster/sdn/vnets", "vnet=web", "zone=first", token)
	c.must("PUT", "/cluster/sdn", token, "release-lock=0")
	rejects(locked, "DELETE", "/vnets/web")
	c.must("PUT", "/cluster/sdn", token, "release-lock=1")
	c.must("POST", "/cluster/sdn/lock")
	c.must("DELETE", "/cluster/sdn/lock", "force=1")
	c.must("DELETE", "/cluster/sdn/vnets/web")
}
