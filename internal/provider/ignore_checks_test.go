package provider

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestIgnoreChecks(t *testing.T) {
	t.Parallel()
	const known = "bridge, cluster, file, migration, privileges, replication, settings, storage"
	const warns, fails = `The ignored check "settings"`, `add "settings" to the provider's ignore_checks`
	for name, test := range map[string]struct {
		block          protocol.Object
		variable, says string
	}{
		"unset":                {nil, "", fails},
		"in the block":         {protocol.Object{"ignore_checks": []any{"settings", nil}}, "none", warns},
		"in the environment":   {nil, "bridge, settings,\r\n", warns},
		"an empty set":         {protocol.Object{"ignore_checks": []any{}}, "settings", fails},
		"an unknown value":     {protocol.Object{"ignore_checks": protocol.Unknown}, "", fails},
		"there is no all":      {protocol.Object{"ignore_checks": []any{"all"}}, "", known},
		"a misspelled setting": {nil, "bridges", `PROXMOX_IGNORE_CHECKS: there is no check "bridges"`},
	} {
		server := protocol.New(t, &proxmoxProvider{version: "test", env: environment{"PROXMOX_IGNORE_CHECKS": test.variable}.get})
		said := server.Configure(t, protocol.Object{"endpoint": protocol.Unknown, "ignore_checks": test.block["ignore_checks"]})
		if len(said) == 0 {
			_, said = server.Manage(t, "proxmox_vm").Plan(t, protocol.Object{"name": "web", "template": 9000, "disks": protocol.Object{"virtio1": protocol.Object{"size_gib": 1, "ssd": true}}})
		}
		if !said.Contains(test.says) {
			t.Errorf("%s: got %s, want %q", name, said, test.says)
		}
	}
}
