package provider

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestUnderPvelabRunOnlyTheLabIsUsed(t *testing.T) {
	t.Parallel()
	lab, production := labtest.Start(t, pvelab.Options{Speed: 1000}), labtest.Start(t, pvelab.Options{Speed: 1000})
	id, token := lab.Token("full")
	env := environment{
		labVariable: lab.URL() + "," + lab.NodeURL("pve2"), "PROXMOX_ENDPOINT": lab.URL(), "PROXMOX_TOKEN": id + "=" + token,
		"PROXMOX_CA_PEM": string(lab.CAPEM()) + string(production.CAPEM()),
	}
	connect := func(block protocol.Object) protocol.Diagnostics {
		return protocol.New(t, &proxmoxProvider{version: "test", env: env.get}).Configure(t, block)
	}
	for _, block := range []protocol.Object{
		{"endpoint": production.URL()},
		{"endpoint": production.URL() + "/pve"},
		{"fallback_endpoints": []any{lab.NodeURL("pve2"), production.URL()}},
	} {
		connect(block).Errors().WantContains(t, "is not the simulator", lab.URL())
	}
	for _, each := range []*pvelab.Lab{lab, production} {
		if requests := each.Counters().Snapshot().Requests; len(requests) > 0 {
			t.Errorf("got the requests %v, want none", requests)
		}
	}
	for _, block := range []protocol.Object{{}, {"endpoint": lab.URL() + "/api2/json/", "fallback_endpoints": []any{lab.NodeURL("pve2")}}} {
		if diagnostics := connect(block); len(diagnostics) > 0 {
			t.Errorf("with %v: %s", block, diagnostics)
		}
	}
}
