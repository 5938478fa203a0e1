package cluster_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

var optionsCourse = course{
	kind: "proxmox_cluster_options", id: "cluster", always: true,
	config: protocol.Object{
		"keyboard": "de", "registered_tags": []any{"prod", "dev"}, "migration": protocol.Object{"network": "10.99.0.0/24"},
		"tag_style": protocol.Object{"shape": "full", "color_map": []any{"prod:ff0000:ffffff", "dev:00ff00"}},
	},
	changes: []protocol.Object{
		{"keyboard": nil, "description": "Ours", "migration": protocol.Object{"type": "insecure"}, "tag_style": nil}, {"next_id": protocol.Object{"lower": 5000}, "max_workers": 3, "registered_tags": nil},
	},
	drift: call{http.MethodPut, "/cluster/options", byhand.Params{"keyboard": "fr"}}, shows: "keyboard",
}

var nodeCourse = course{
	kind: "proxmox_node_settings", id: "pve1", always: true, scope: privileges.Scope{"node": {"pve1"}},
	config: protocol.Object{
		"node": "pve1", "timezone": "Europe/Berlin", "dns": protocol.Object{"servers": []any{"192.0.2.1", "192.0.2.2"}, "search_domain": "example.com"},
		"hosts": []any{"192.0.2.10 nas.example.com nas"}, "options": protocol.Object{"description": "The first", "start_delay_seconds": 30},
	},
	changes: []protocol.Object{
		{"dns": protocol.Object{"servers": []any{"192.0.2.2"}, "search_domain": "example.com"}, "hosts": []any{"192.0.2.10  nas", "2001:db8::1 v6"}},
		{"hosts": nil, "options": protocol.Object{"ballooning_target_percent": 90, "wake_on_lan_mac": "bc:24:11:00:00:01"}, "timezone": "Etc/UTC"},
	},
	drift: call{http.MethodPut, "/nodes/pve1/dns", byhand.Params{"search": "example.com", "dns1": "192.0.2.9"}}, shows: "dns",
}

// TestOnlyChosen leaves alone what is not configured, and deletes what is ours.
func TestOnlyChosen(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	hand := func(method, path string, params byhand.Params) (answer map[string]any) {
		t.Helper()
		protocol.Must(t, lab.Hand.Call(t.Context(), method, path, params, &answer))
		return answer
	}
	hand(http.MethodPut, "/cluster/options", byhand.Params{"language": "de", "migration": "type=insecure", "keyboard": "fr"})
	options := lab.Manage(t, "proxmox_cluster_options")
	settle(t, lab, options, protocol.Object{"keyboard": "de", "migration": protocol.Object{"network": "10.99.0.0/24"}})
	if now := hand(http.MethodGet, "/cluster/options", nil); now["keyboard"] != "de" || now["migration"].(map[string]any)["type"] != "insecure" {
		t.Errorf("an apply leaves %v", now)
	}
	settle(t, lab, options, nil)
	if now := hand(http.MethodGet, "/cluster/options", nil); now["keyboard"] != nil || now["language"] != "de" {
		t.Errorf("the deletion leaves %v", now)
	}
	hand(http.MethodPut, "/cluster/options", byhand.Params{"delete": "migration"})
	for _, migration := range []protocol.Object{{"network": "10.99.0.0/24"}, {"type": "insecure", "network": "10.99.0.0/24"}} {
		settle(t, lab, options, protocol.Object{"migration": migration})
		settle(t, lab, options, nil)
		if now := hand(http.MethodGet, "/cluster/options", nil); now["migration"] != nil {
			t.Errorf("the deletion of migration = %v leaves %v", migration, now["migration"])
		}
	}

	const hosts = "/nodes/pve1/hosts"
	before := hand(http.MethodGet, hosts, nil)["data"].(string)
	node := lab.Manage(t, "proxmox_node_settings")
	settle(t, lab, node, protocol.Object{"node": "pve1", "hosts": []any{"192.0.2.10 nas", "127.0.0.1 localhost"}})
	want := before + "# BEGIN terraform\n127.0.0.1 localhost\n192.0.2.10 nas\n# END terraform\n"
	if now := hand(http.MethodGet, hosts, nil)["data"]; now != want {
		t.Errorf("/etc/hosts becomes\n%s", now)
	}
	hand(http.MethodPost, hosts, byhand.Params{"data": want + "192.0.2.99 theirs\n"})
	settle(t, lab, node, nil)
	if now := hand(http.MethodGet, hosts, nil)["data"]; now != before+"192.0.2.99 theirs\n" {
		t.Errorf("the deletion leaves /etc/hosts as\n%s", now)
	}
}

// TestNodeSettingsRetryAfterConcurrentChange has another resource change the same file of the
// node. The fault fails the test unless it fires.
func TestNodeSettingsRetryAfterConcurrentChange(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	lab.Spoil(t, pvelab.Fault{
		Method: http.MethodPut, Path: "/nodes/pve1/config", Status: http.StatusInternalServerError, Text: "detected modified configuration - file changed by other user? Try again.",
	})
	settle(t, lab, lab.Manage(t, "proxmox_node_settings"), protocol.Object{"node": "pve1", "options": protocol.Object{"description": "The first"}})
}
