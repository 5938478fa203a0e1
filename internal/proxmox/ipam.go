package proxmox

import (
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// IPAMEntry is an address in PVE's own IPAM. The zone's DHCP server offers it to the MAC address.
type IPAMEntry struct {
	Zone string     `json:"zone"`
	VNet string     `json:"vnet"`
	IP   netip.Addr `json:"ip"`
	MAC  string     `json:"mac"`
	VMID codec.Int  `json:"vmid"`
}

// IPAMEntries lists the addresses in the zones with DHCP, on the VNets that the token can see.
func (s *ClusterService) IPAMEntries(ctx context.Context) ([]IPAMEntry, error) {
	var entries []IPAMEntry
	err := s.c.get(ctx, at("cluster", "sdn", "ipams", "pve", "status"), nil, &entries)
	return entries, err
}

// AddIPAMEntry adds an address for a MAC address that has none of its family. PVE does not take the VMID here.
func (s *ClusterService) AddIPAMEntry(ctx context.Context, e IPAMEntry) error {
	return s.c.call(ctx, http.MethodPost, e.route(), e.params(), nil)
}

// ReplaceIPAMEntry replaces the address of the same family that the MAC address has.
func (s *ClusterService) ReplaceIPAMEntry(ctx context.Context, e IPAMEntry) error {
	params := e.params()
	params.Set("vmid", strconv.Itoa(int(e.VMID)))
	return s.c.call(ctx, http.MethodPut, e.route(), params, nil)
}

// DeleteIPAMEntry frees an address, whichever MAC address has it.
func (s *ClusterService) DeleteIPAMEntry(ctx context.Context, e IPAMEntry) error {
	return s.c.call(ctx, http.MethodDelete, e.route(), e.params(), nil)
}

func (e IPAMEntry) route() wire.Route { return at("cluster", "sdn", "vnets", e.VNet, "ips") }

func (e IPAMEntry) params() url.Values {
	return url.Values{"zone": {e.Zone}, "ip": {e.IP.String()}, "mac": {e.MAC}}
}

// ZoneRegistersNames reports whether an SDN zone is known to write the addresses of its guests to a DNS server.
func (v *View) ZoneRegistersNames(ctx context.Context, zone string) bool {
	found, _ := v.Object(ctx, zonesPath, "zone", zone)
	return found["dns"] != "" || found["reversedns"] != ""
}
