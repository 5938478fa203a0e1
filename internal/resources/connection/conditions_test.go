package connection

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

var failedCall = pvetest.On("").Fail(http.StatusBadRequest, "injected failure")

// assessmentOf declares the template 102 and the bridge vmbr0.
func assessmentOf(t *testing.T, cluster clienttest.Cluster) *assessment {
	t.Helper()
	return &assessment{
		client: cluster.Client(t), diags: &diag.Diagnostics{}, vmidRange: proxmox.VMIDRange{First: 20000, Last: 20999},
		templates: []int{102}, networks: map[string]networkClass{"lan": {Bridge: "vmbr0"}},
		nodes: map[string]nodeModel{}, vnets: map[string]bool{},
	}
}

func TestOldestSupportedVersion(t *testing.T) {
	t.Parallel()

	for version, want := range map[string]string{"8.3.5": unmet, "8.4.1": met} {
		cluster := clienttest.NewCluster()
		cluster["/version"] = clienttest.Entry{"version": version}
		a := assessmentOf(t, cluster)
		a.examine(t.Context())
		if got := a.condition(t, "version", version); got.Status != want {
			t.Errorf("got %+v, want the status %s", got, want)
		}
	}
}

func TestUnreadableTemplateIsUnknown(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		prepare func(clienttest.Cluster)
		reason  string
	}{
		"its VMID cannot be checked": {
			prepare: func(c clienttest.Cluster) {
				c.Find("/cluster/resources", 102)["vmid"] = 104
				c["/cluster/nextid"] = failedCall
			},
			reason: "injected failure",
		},
		"its node is down": {
			prepare: func(c clienttest.Cluster) {
				delete(c.Find("/cluster/resources", 102), "name")
				c.Lose("pve2")
			},
			reason: "pve2: does not respond",
		},
	} {
		cluster := clienttest.NewCluster()
		test.prepare(cluster)
		a := assessmentOf(t, cluster)
		a.examineTemplates(t.Context())
		if got := a.condition(t, "template", "102"); got.Status != unknown || !strings.Contains(got.Reason, test.reason) {
			t.Errorf("%s: got %+v, want it unknown because of %q", name, got, test.reason)
		}
	}
}

func TestVNetNeedsNoPrivilegeInTheZoneOfBridges(t *testing.T) {
	t.Parallel()

	for kind, want := range map[string]int{"bridge": 1, "vnet": 0} {
		cluster := clienttest.NewCluster()
		for _, node := range clienttest.Nodes {
			cluster.Find("/nodes/"+node+"/network", "vmbr0")["type"] = kind
		}
		a := assessmentOf(t, cluster)
		a.examine(t.Context())
		if got := a.scope()["bridge"]; len(got) != want || a.condition(t, "network", "lan").Status != met {
			t.Errorf("%s: privileges are checked on %q, and the conditions are %+v", kind, got, a.conditions)
		}
	}
}

func TestPathsAtWhichPrivilegesReachANewGuest(t *testing.T) {
	t.Parallel()

	allocates := clienttest.Entry{"VM.Allocate": 1}
	cluster := clienttest.NewCluster()
	cluster["/access/permissions"] = clienttest.Entry{"/pool/ours": allocates, "/storage/tank": allocates, "/vms/102": allocates, "/vms/300": allocates}
	a := assessmentOf(t, cluster)
	a.examine(t.Context())
	for path, want := range map[string]bool{
		"/pool/ours":    true,
		"/pool/theirs":  false,
		"/storage/tank": false,
		"/vms/102":      false, // The template.
		"/vms/300":      true,
		"/vms/301":      false,
		"/vms/20001":    true,
	} {
		if got := a.mayHaveNewGuest(path, privileges.NeedPower); got != want {
			t.Errorf("%s: got %t, want %t", path, got, want)
		}
	}
}

func TestFailedCallIsNoCondition(t *testing.T) {
	t.Parallel()

	for path, want := range map[string]string{"/version": "read the version", "/pools": `create the pool "ours"`} {
		cluster := clienttest.NewCluster()
		cluster.Add("/pools", clienttest.Entry{"poolid": "ours"})
		cluster[path] = failedCall
		a := assessmentOf(t, cluster)
		a.ensurePool(t.Context(), "ours")
		a.examine(t.Context())
		if got := fmt.Sprint(a.diags.Errors()); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", path, got, want)
		}
	}
}
