package sdn_test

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
