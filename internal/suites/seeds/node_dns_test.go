package seeds

import (
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestMigrationToOtherDNSIsAnnounced expects the warning exactly if the lab's guest gets a new host key.
func TestMigrationToOtherDNSIsAnnounced(t *testing.T) {
	t.Parallel()
	const hostKey, advised = "/etc/ssh/ssh_host_ed25519_key.pub", `cloud_init.dns.servers = ["10.0.0.54"]`
	servers := o{"cloud_init.dns": o{"servers": []any{"10.0.0.54"}}}
	for name, test := range map[string]struct {
		// server and domain are those of the target.
		server, domain string
		first, then    o
		byHand         byhand.Params
		warnings       []string
	}{
		"the same settings": {server: "10.0.0.54", domain: "node.test"},
		"another server":    {server: "10.0.0.55", domain: "node.test", warnings: []string{newInstance, "pve2 differ from those of pve1", advised}},
		"the advice":        {server: "10.0.0.55", domain: "node.test", then: servers},
		"inherited servers": {server: "10.0.0.55", domain: "node.test", byHand: byhand.Params{"nameserver": "10.0.0.53"}},
		"another domain":    {server: "10.0.0.54", domain: "other.test", first: servers, warnings: []string{newInstance, "give the nodes the same DNS settings"}},
		"its own settings":  {server: "10.0.0.55", domain: "other.test", first: o{"cloud_init.dns": o{"servers": []any{"10.0.0.53"}, "domain": "own.test"}}},
		"a seed":            {server: "10.0.0.55", domain: "other.test", first: o{"cloud_init": nil, "seed": o{"storage": "seeds"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newVM(t)
			_, err := v.lab.Do(http.MethodPut, "/nodes/pve2/dns", map[string]string{"search": test.domain, "dns1": test.server})
			protocol.Must(t, err)
			v.config = with(t, v.config, o{"seed": nil, "cloud_init": o{"user": "ops"}})
			v.change(t, test.first)
			if test.byHand != nil {
				protocol.Must(t, v.lab.Hand.Configure(t.Context(), vmid, test.byHand))
			}
			v.change(t, running)
			before := v.file(t, hostKey)
			v.change(t, o{"power": "stopped"})
			v.config = v.config.With(t, "node", "pve2")
			wantWarnings(t, v.change(t, test.then), test.warnings...)
			wantWarnings(t, v.change(t, running))
			if changed := v.file(t, hostKey) != before; changed != slices.Contains(test.warnings, newInstance) {
				t.Errorf("the host key has changed: %t", changed)
			}
		})
	}
}
