package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

// A busy node may carry out a request after it has timed out, and then rejects the retry.
func TestRetriedPoolMoveSucceeds(t *testing.T) {
	t.Parallel()
	rejects := func(text string, hasMoved bool) action {
		return func(u *user) {
			u.lab.InjectFault(u.t, pvelab.Fault{Method: http.MethodPut, Path: "/pools", Status: http.StatusInternalServerError, Text: text, After: hasMoved})
		}
	}
	for _, s := range []subject{vm, template, container} {
		story(t, s, post("/pools", params{"poolid": "prod"}), apply, set("pool", "prod", "description", "moved"),
			rejects("not now", false), isTold("not now"),
			rejects("update pools failed: VM 20000 is already a pool member", true), apply, isSettled,
			rejects("update pools failed: VM 20000 is not a pool member", true), applied("pool", ""), isSettled)
	}
}
