package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestPrivilegesOf93(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLabOf(t, pvelab.Options{Version: "9.3", Speed: 100}, provider.New("test")(), "full", protocol.Object{})
	zone, vnet := lab.Manage(t, "proxmox_sdn_zone"), lab.Manage(t, "proxmox_sdn_vnet")
	newZone := protocol.Step{Config: protocol.Object{"name": "inside", "simple": protocol.Object{}}}
	newVNet := protocol.Step{Config: protocol.Object{"name": "web", "zone": "inside"}}

	lab.Restrict(t, map[string]string{"/sdn/zones": "SDN.Allocate"})
	zone.Run(t, newZone).Planning.Errors().WantContains(t, "SDN.Use", "/sdn/ipams/pve")

	lab.Restrict(t, map[string]string{"/sdn/zones": "SDN.Allocate", "/sdn/ipams/pve": "SDN.Use"})
	zone.Run(t, newZone)
	zone.WantSettled(t, newZone)
	vnet.Run(t, newVNet)
	vnet.WantSettled(t, newVNet)

	lab.Restrict(t, map[string]string{"/sdn/zones/other": "SDN.Allocate"})
	vnet.Refresh(t).Errors().WantContains(t, "may not see it", "SDN.Audit")
	if vnet.State == nil {
		t.Error("a VNet that the token may not see has left the state")
	}
}

func TestPrivilegesOfALate92OnlyWarn(t *testing.T) {
	t.Parallel()
	narrow := map[string]string{"/sdn/zones": "SDN.Allocate"}
	for _, test := range []struct {
		level  int
		grants map[string]string
		warns  bool
	}{
		{21, narrow, false},
		{28, narrow, true},
		{28, map[string]string{"/sdn/zones": "SDN.Allocate", "/sdn/ipams/pve": "SDN.Use"}, false},
	} {
		lab := protocol.NewLabOf(t, pvelab.Options{PatchLevel: test.level, Speed: 100}, provider.New("test")(), "full", protocol.Object{})
		lab.Restrict(t, test.grants)
		zone := lab.Manage(t, "proxmox_sdn_zone")
		newZone := protocol.Step{Config: protocol.Object{"name": "inside", "simple": protocol.Object{}}}
		if said := zone.Run(t, newZone).Planning; said.Warnings().Contains("SDN.Use on /sdn/ipams/pve") != test.warns {
			t.Errorf("9.2.%d with %v: got %s, want a warning: %t", test.level, test.grants, said, test.warns)
		}
		zone.WantSettled(t, newZone)
	}
}
