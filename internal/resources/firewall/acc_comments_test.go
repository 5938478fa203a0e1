package firewall_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// TestAccFirewall_comments writes, restores, imports and removes comments. An unconfigured comment
// is kept.
func TestAccFirewall_comments(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	vmid, workspace := guest(t, target, filtered), target.Workspace(t)
	at := firewallPath(target, vmid)
	apply := func(monitor, comments, want string) {
		t.Helper()
		acctest.Must(t, workspace.Write(firewall(target, vmid, fmt.Sprintf(`
  ip_sets  = { admins = ["10.0.9.0/24", "!10.0.9.66"] }
  aliases  = { Monitor = %q }
  comments = %s`, monitor, comments))))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		acctest.MustRun(t, workspace, "plan", "-detailed-exitcode")
		var got []string
		for _, list := range []string{"/aliases", "/ipset", "/ipset/admins"} {
			got = append(got, namesOf(t, target.Hand, at+list, "comment")...)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("the comments are %s, want %s", got, want)
		}
	}

	const all = `{ Monitor = "Zürich #1", "+admins" = "staff", "+admins/10.0.9.66" = "printer" }`
	apply("10.0.8.1", all, "[Zürich #1 staff <nil> printer]")
	if made := mutations(target.Proxy.Count().Requests); made != 5 {
		t.Errorf("got %d mutating calls, want 5: only the set's comment needs its own call", made)
	}
	acctest.MustRun(t, workspace, "state", "rm", address)
	acctest.MustRun(t, workspace, "import", address, fmt.Sprintf("vm/%d", vmid))
	acctest.MustRun(t, workspace, "plan", "-detailed-exitcode")

	byHand(t, target.Hand, http.MethodPost, at+"/ipset", byhand.Params{"name": "admins", "rename": "admins", "comment": "changed"})
	byHand(t, target.Hand, http.MethodPut, at+"/ipset/admins/10.0.9.0%2F24", byhand.Params{"comment": "theirs"})
	apply("10.0.8.2", all, "[Zürich #1 staff printer theirs]")
	apply("10.0.8.2", `{ "+admins/!10.0.9.66/32" = "scanner", Monitor = "", "+admins" = null }`, "[<nil> <nil> scanner theirs]")
	apply("10.0.8.2", "null", "[<nil> <nil> <nil> theirs]")
}
