package resources_test

import (
	"fmt"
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
	run(t, options, protocol.Step{Config: protocol.Object{"keyboard": "de", "migration": protocol.Object{"network": "10.99.0.0/24"}}}, takesOver)
	if now := hand(http.MethodGet, "/cluster/options", nil); now["keyboard"] != "de" || now["migration"].(map[string]any)["type"] != "insecure" {
		t.Errorf("an apply leaves %v", now)
	}
	run(t, options, protocol.Step{}, resets)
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

func TestAFirstListNamesTheEntriesThatItRemoves(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/cluster/options", byhand.Params{
		"registered-tags": "kept;theirs", "tag-style": "color-map=prod:ff0000", "user-tag-access": "user-allow-list=dev;test",
	}, nil))
	options := lab.Manage(t, "proxmox_cluster_options")
	plan := func(config protocol.Object) protocol.Diagnostics {
		lab.Restart(t)
		return options.Save(t, protocol.Step{Config: config}).Planning
	}
	tags := func(value any) protocol.Object { return protocol.Object{"registered_tags": value} }
	plan(tags([]any{"kept", "ours"})).Single(t, "registered_tags", "removes theirs.")
	plan(tags([]any{"kept", protocol.Unknown})).Single(t, "may remove theirs.")
	plan(tags(protocol.Unknown)).Single(t, "may remove kept", "theirs")

	all := tags([]any{"kept", "ours", "theirs"})
	run(t, options, protocol.Step{Config: all}, takesOver)
	if said := plan(tags([]any{"ours"})); len(said) != 0 {
		t.Errorf("a removal that the plan shows: %s", said)
	}
	plan(all.With(t, "tag_style.color_map", []any{"prod:00ff00"})).Single(t, "tag_style.color_map", "removes prod:ff0000.")
	plan(all.With(t, "user_tag_access.user_allow_list", []any{"dev"})).Single(t, "removes test.")

	objecttest.Settle(t, lab, lab.Manage(t, "proxmox_node_settings"), protocol.Object{"node": "pve1", "hosts": []any{"192.0.2.10 nas"}})
	options = lab.Manage(t, "proxmox_node_settings")
	plan(protocol.Object{"node": "pve1", "hosts": []any{"192.0.2.11 backup"}}).Single(t, "hosts", "removes 192.0.2.10 nas.")
}

func TestOptionsOf93StayUntilTheyAreConfigured(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	objecttest.Put(t, lab, "/cluster/options", byhand.Params{"next-id": "lower=200,unique=1,enforce=1", "token-policy": "require-expiry=1"})
	options, _ := lab.Open(t, "proxmox_cluster_options", `{"id": "cluster", "migration": null, "next_id": {"lower": 200, "upper": null}}`)
	objecttest.WantSettled(t, lab, options, o{"next_id": o{"lower": 200}})
	lab.NextRun(t)
	objecttest.Settle(t, lab, options, o{"next_id": o{"lower": 300}})
	lab.NextRun(t)
	objecttest.Settle(t, lab, options, nil)
	stored := objecttest.StoredObject(t, lab, "/cluster/options")
	if got := fmt.Sprint(stored["next-id"], stored["token-policy"]); got != "map[enforce:1 unique:1] map[require-expiry:1]" {
		t.Errorf("PVE has %s", got)
	}
}
