package datacenter_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// TestOnlyConfiguredOptionsChange checks that apply and destroy change only the configured options.
func TestOnlyConfiguredOptionsChange(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	hand := func(method, path string, params byhand.Params) (response map[string]any) {
		t.Helper()
		protocol.Must(t, lab.Hand.Call(t.Context(), method, path, params, &response))
		return response
	}
	hand(http.MethodPut, "/cluster/options", byhand.Params{"language": "de", "migration": "type=insecure", "keyboard": "fr"})
	options := lab.Manage(t, "proxmox_cluster_options")
	objecttest.Settle(t, lab, options, protocol.Object{"keyboard": "de", "migration": protocol.Object{"network": "10.99.0.0/24"}})
	if now := hand(http.MethodGet, "/cluster/options", nil); now["keyboard"] != "de" || now["migration"].(map[string]any)["type"] != "insecure" {
		t.Errorf("an apply leaves %v", now)
	}
	objecttest.Settle(t, lab, options, nil)
	if now := hand(http.MethodGet, "/cluster/options", nil); now["keyboard"] != nil || now["language"] != "de" {
		t.Errorf("the deletion leaves %v", now)
	}
	hand(http.MethodPut, "/cluster/options", byhand.Params{"delete": "migration"})
	for _, migration := range []protocol.Object{{"network": "10.99.0.0/24"}, {"type": "insecure", "network": "10.99.0.0/24"}} {
		objecttest.Settle(t, lab, options, protocol.Object{"migration": migration})
		objecttest.Settle(t, lab, options, nil)
		if now := hand(http.MethodGet, "/cluster/options", nil); now["migration"] != nil {
			t.Errorf("the deletion of migration = %v leaves %v", migration, now["migration"])
		}
	}

	const hosts = "/nodes/pve1/hosts"
	before := hand(http.MethodGet, hosts, nil)["data"].(string)
	node := lab.Manage(t, "proxmox_node_settings")
	objecttest.Settle(t, lab, node, protocol.Object{"node": "pve1", "hosts": []any{"192.0.2.10 nas", "127.0.0.1 localhost"}})
	want := before + "# BEGIN terraform\n127.0.0.1 localhost\n192.0.2.10 nas\n# END terraform\n"
	if now := hand(http.MethodGet, hosts, nil)["data"]; now != want {
		t.Errorf("/etc/hosts becomes\n%s", now)
	}
	hand(http.MethodPost, hosts, byhand.Params{"data": want + "192.0.2.99 theirs\n"})
	objecttest.Settle(t, lab, node, nil)
	if now := hand(http.MethodGet, hosts, nil)["data"]; now != before+"192.0.2.99 theirs\n" {
		t.Errorf("the deletion leaves /etc/hosts as\n%s", now)
	}
}

// TestNodeSettingsRetryAfterConcurrentChange injects the error of a concurrent change to the node's
// configuration.
func TestNodeSettingsRetryAfterConcurrentChange(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	lab.InjectFault(t, pvelab.Fault{
		Method: http.MethodPut, Path: "/nodes/pve1/config", Status: http.StatusInternalServerError, Text: "detected modified configuration - file changed by other user? Try again.",
	})
	objecttest.Settle(t, lab, lab.Manage(t, "proxmox_node_settings"), protocol.Object{"node": "pve1", "options": protocol.Object{"description": "The first"}})
}
