package ctreinstall

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/runfacts"
)

// PVE frees a container's addresses in the SDN's IPAM with the container, and gives a new one the lowest free address.
// So a reinstall records them in the notes of the holder container, and writes them back before the first start. They
// are not reserved meanwhile, because the creation needs a free address, and the range may have no other.

// Addresses returns the addresses that a container gets from the IPAM. A reinstall keeps the first list. It cannot keep
// the second, because the token lacks SDN.Allocate on their VNets.
//
// Both omit the zones that register names in DNS. PVE registers the new address there, and no call corrects that record.
func Addresses(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) (kept, lost []records.Address, _ error) {
	slots := slices.DeleteFunc(slices.Sorted(maps.Keys(config.Current)), func(key string) bool { return !guestconfig.NetworkSlots.Has(key) })
	if len(slots) == 0 {
		return nil, nil, nil
	}
	entries, err := c.Cluster.IPAMEntries(ctx)
	if apierrors.IsNotImplemented(err) || apierrors.IsPermission(err) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("cannot list the addresses in the IPAM: %w", err)
	}
	for _, slot := range slots {
		for _, entry := range entries {
			if !isOfferedTo(entry, config, slot) || c.View.ZoneRegistersNames(ctx, entry.Zone) {
				continue
			}
			address := records.Address{Slot: slot, Zone: entry.Zone, VNet: entry.VNet, IP: entry.IP}
			if granted, err := c.View.Permissions(ctx); err != nil || granted.Holds(VNetPath(address), "SDN.Allocate") {
				kept = append(kept, address)
			} else {
				lost = append(lost, address)
			}
		}
	}
	return kept, lost, nil
}

// VNetPath returns the ACL path of an address's VNet.
func VNetPath(a records.Address) string { return "/sdn/zones/" + a.Zone + "/" + a.VNet }

// isOfferedTo reports whether an entry belongs to a network device that has no static address of the same family.
func isOfferedTo(entry proxmox.IPAMEntry, config *guestconfig.Config, slot string) bool {
	link, _ := guestconfig.ParseDevice(config.Kind, slot, config.Get(slot))
	if link.Bridge != entry.VNet || !strings.EqualFold(link.MAC, entry.MAC) {
		return false
	}
	props, _ := codec.ParseProps(config.Get(slot)) // ParseDevice has parsed them.
	configured, _ := props.Get("ip")
	if entry.IP.Is6() {
		configured, _ = props.Get("ip6")
	}
	return !strings.Contains(configured, "/")
}

// ipamTurn lets one reinstall of the run change the IPAM at a time, because they may have each other's addresses.
type ipamTurn struct{ sync.Mutex }

// addressAttempts is how often an address is written. The creation of another guest can take it between two calls.
const addressAttempts = 3

// restoreAddresses gives the new container the addresses that the holder container's notes record, unless a device has
// moved to another network. A failure is only a warning, because the container is down, and works with another address.
func (r *Reinstallation) restoreAddresses(ctx context.Context) error {
	if len(r.addresses) == 0 {
		return nil
	}
	own, err := r.c.Gate.Own(ctx, r.guest)
	if err != nil {
		return err
	}
	turn := runfacts.Of[ipamTurn](r.c.Facts)
	turn.Lock()
	defer turn.Unlock()
	for _, address := range r.addresses {
		link, _ := guestconfig.ParseDevice(guestconfig.KindContainer, address.Slot, own.Config().Get(address.Slot))
		if link.Bridge != address.VNet {
			continue
		}
		wanted := proxmox.IPAMEntry{Zone: address.Zone, VNet: address.VNet, IP: address.IP, MAC: link.MAC, VMID: codec.Int(r.guest.VMID)}
		for range addressAttempts {
			if err = r.writeAddress(ctx, wanted); err == nil {
				break
			}
		}
		if err != nil {
			r.created.Warnings = append(r.created.Warnings, fmt.Sprintf("%s could not keep its address %s in the IPAM, and gets another one: %v", address.Slot, address.IP, err))
		}
	}
	return nil
}

// writeAddress makes an entry the only one of its MAC address and family. It resumes an interrupted attempt.
func (r *Reinstallation) writeAddress(ctx context.Context, wanted proxmox.IPAMEntry) error {
	entries, err := r.c.Cluster.IPAMEntries(ctx)
	if err != nil {
		return err
	}
	hasEntry := false
	for _, entry := range entries {
		isOwn, hasAddress := strings.EqualFold(entry.MAC, wanted.MAC), entry.Zone == wanted.Zone && entry.IP == wanted.IP
		switch {
		case isOwn && hasAddress && entry.VMID == wanted.VMID:
			return nil
		case isOwn:
			hasEntry = hasEntry || entry.IP.Is4() == wanted.IP.Is4()
		case hasAddress:
			if err := r.freeAddress(ctx, entry); err != nil {
				return err
			}
		}
	}
	if !hasEntry {
		if err := r.c.Cluster.AddIPAMEntry(ctx, wanted); err != nil {
			return err
		}
	}
	return r.c.Cluster.ReplaceIPAMEntry(ctx, wanted)
}

// freeAddress deletes an entry if it belongs to another container in the middle of its reinstall, which has not started
// yet and gets other addresses back. Any other guest keeps its address.
func (r *Reinstallation) freeAddress(ctx context.Context, entry proxmox.IPAMEntry) error {
	holders, err := Holders(ctx, r.c, proxmox.Guest{Kind: guestconfig.KindContainer, VMID: int(entry.VMID), Node: r.guest.Node, UID: anyUID})
	for _, holder := range holders {
		if holder.returnsOtherAddress(entry) {
			return r.c.Cluster.DeleteIPAMEntry(ctx, entry)
		}
	}
	if err != nil {
		return err
	}
	return fmt.Errorf("the MAC address %s has taken it meanwhile", entry.MAC)
}

// returnsOtherAddress reports whether the holder's container has an address to get back on an entry's VNet, and none of
// them is the entry's.
func (h Holder) returnsOtherAddress(entry proxmox.IPAMEntry) bool {
	return slices.ContainsFunc(h.addresses, func(a records.Address) bool { return a.VNet == entry.VNet && a.IP.Is4() == entry.IP.Is4() }) &&
		!slices.ContainsFunc(h.addresses, func(a records.Address) bool { return a.IP == entry.IP })
}
