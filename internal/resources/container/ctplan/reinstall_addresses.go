package ctplan

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// warnOfLostAddresses warns of the addresses in the SDN's IPAM that the token cannot give back to the container.
func warnOfLostAddresses(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, config *guestconfig.Config) {
	verb, here := verbOf(c)
	_, lost, err := ctreinstall.Addresses(ctx, c.Client, config)
	f.CouldNotCheck("whether the container keeps its addresses", err)
	for _, address := range lost {
		f.AddAttributeWarning(here, "A container may get another address from the IPAM",
			fmt.Sprintf("Grant the API token SDN.Allocate on %s, so that %s of %s keeps %s. Otherwise the %s frees that address, and Proxmox VE assigns the lowest free one.",
				ctreinstall.VNetPath(address), address.Slot, ctmodel.Kind.Describe(c.State), address.IP, verb))
	}
}
