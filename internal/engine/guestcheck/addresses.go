package guestcheck

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// SharedAddresses warns if the plan leaves two guests of this run with the same static IP address in the same network,
// whether the address is configured or inherited. A restored guest is also compared with the guest that was backed up.
// Only that comparison takes an API call, and only if the plan brings the restored guest's address online.
func SharedAddresses(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client == nil || c.Data.ForTemplates {
		return
	}
	switch {
	case !guests.IsRestored(c.Plan):
		claimAddresses(c, addressesAfter(c), &f.Diagnostics)
	case !c.Creates(), c.HasUnknown(guestschema.RestoreFromName): // Otherwise [Backup] checks the addresses later.
		warnOfRestoredAddresses(ctx, c, &f.Diagnostics)
	}
}

// warnOfRestoredAddresses warns if a restored guest gets a static IP address that another guest has. It does not warn
// if the restored guest stays stopped, because it is common to keep a stopped copy beside the original guest.
func warnOfRestoredAddresses(ctx context.Context, c *guestplan.Change, diags *diag.Diagnostics) {
	if c.After().Up == predict.No {
		return
	}
	uses := addressesOfRestored(c)
	if uses.hasNew() { // The original's claim costs an API call, and has to come first: the second claim of an address warns.
		claimForOriginal(ctx, c)
	}
	claimAddresses(c, uses, diags)
}

// addressesOfRestored returns the addresses of a restored guest. All of them are new if the apply starts the guest,
// because no plan has warned of them while it was stopped.
func addressesOfRestored(c *guestplan.Change) addressUses {
	uses := addressesAfter(c)
	for i := range uses {
		uses[i].isNew = uses[i].isNew || startsStoppedGuest(c)
	}
	return uses
}

// startsStoppedGuest reports whether the guest is known to be stopped before the apply, and to run after it.
func startsStoppedGuest(c *guestplan.Change) bool {
	return c.Before().Up == predict.No && c.After().Up == predict.Yes
}

// claimForOriginal records the IP addresses of the original guest, whose backup is restored, so that a restored guest
// with the same addresses causes a warning. It does nothing if the run destroys the original guest, or if that guest's
// own plan has recorded its addresses.
func claimForOriginal(ctx context.Context, c *guestplan.Change) {
	vmid, _ := strconv.Atoi(proxmox.BackupVMID(c.Plan.Text(guestschema.RestoreFromName)))
	original := c.Data.Run().Guest(vmid)
	if vmid == 0 || vmid == c.Plan.VMID() || c.RestoresPredecessor() {
		return
	}
	if original.IsDestroyed || original.IsKept {
		return
	}
	listed, exists, _ := c.Client.View.Guest(ctx, vmid)
	if !exists {
		return
	}
	config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, listed.Node, vmid)
	if err != nil || config.Template() {
		return // The token may lack the privilege to read the original guest.
	}
	for _, address := range connectedAddresses(predict.Of(config, predict.Maybe), settings.Document{}) {
		runfacts.Of[guestnet.Users](c.Data.Facts).Claim(address, guestnet.User{Kind: c.Kind.Kind, Name: config.Name(), VMID: vmid})
	}
}

// addressUse is an IP address that a guest has after the apply. isNew is set if the guest did not have it before.
type addressUse struct {
	guestnet.NetworkAddress
	isNew bool
}

type addressUses []addressUse

// hasNew reports whether the apply brings one of the addresses online.
func (uses addressUses) hasNew() bool {
	return slices.ContainsFunc(uses, func(use addressUse) bool { return use.isNew })
}

func addressesAfter(c *guestplan.Change) (uses addressUses) {
	for _, address := range connectedAddresses(c.After().Guest, c.Plan) {
		uses = append(uses, addressUse{address, c.Creates() || !slices.Contains(connectedAddresses(c.Before(), c.State), address)})
	}
	return uses
}

func claimAddresses(c *guestplan.Change, uses addressUses, diags *diag.Diagnostics) {
	for _, use := range uses {
		user := guestnet.User{
			Kind: c.Kind.Kind, Name: c.Plan.Text(c.Kind.NameAttribute), VMID: c.Plan.VMID(), OldVMID: c.OldVMID(),
			IsNew: use.isNew, IsRestored: guests.IsRestored(c.Plan),
		}
		other, isShared := runfacts.Of[guestnet.Users](c.Data.Facts).Claim(use.NetworkAddress, user)
		isOwnClaim := user.IsRestored && other == user // A backup is checked once for each possible node.
		isNewToEither := user.IsNew || other.IsNew
		if !isShared || isOwnClaim || !isNewToEither {
			continue
		}
		network := use.Bridge
		if use.VLAN != "" {
			network += ", VLAN " + use.VLAN
		}
		remedy := "Give each guest its own address, unless they never run in the same network at the same time."
		if user.IsRestored || other.IsRestored {
			remedy = `Give the restored guest its own address, set link_down = true for its network device, or set power = "stopped". A backup contains its guest's addresses.`
		}
		diags.AddWarning("Two guests have the same IP address", fmt.Sprintf("%s is configured for both %s and %s, on %s. %s", use.Address, other, user, network, remedy))
	}
}

// connectedAddresses returns the known static addresses of a guest's network devices whose links are up.
func connectedAddresses(g predict.Guest, d settings.Document) (all []guestnet.NetworkAddress) {
	for _, slot := range g.Wanted.Keys(guestconfig.NetworkSlots) {
		addresses := staticAddresses(g, d, slot)
		if len(addresses) == 0 {
			continue
		}
		port, isKnown := portOf(g, slot)
		if isDown, _ := g.Wanted.Get(slot).Property("link_down"); !isKnown || isDown == "1" {
			continue
		}
		for _, address := range addresses {
			all = append(all, guestnet.NetworkAddress{Bridge: port.Bridge, VLAN: port.VLAN, Address: address})
		}
	}
	return all
}

// staticAddresses returns the known static addresses of a guest's network device. d is the guest's plan or state, which
// has the addresses that a seed image configures.
func staticAddresses(g predict.Guest, d settings.Document, slot string) []netip.Addr {
	if !settings.IsNull(d.Values["seed"]) {
		return guestnet.StaticAddresses(d)[slot]
	}
	value := g.Wanted.Get(slot)
	if g.Kind == guestconfig.KindVM {
		value = g.Wanted.Get("ipconfig" + strings.TrimPrefix(slot, "net"))
		// A network snippet replaces the network configuration that PVE generates.
		snippet, _ := g.Wanted.Get("cicustom").Property("network")
		if value.Text == "" || snippet != "" || lacksCloudInitDrive(g) {
			return nil
		}
	}
	ipv4, _ := value.Property("ip")
	ipv6, _ := value.Property("ip6")
	return guestnet.ParseAddressing(ipv4, ipv6).Static
}

// lacksCloudInitDrive reports whether a VM is known to have no cloud-init drive.
func lacksCloudInitDrive(g predict.Guest) bool {
	return g.CloudInitDrive() == "" && g.Wanted.KnowsSlots(guestconfig.DiskSlots)
}

// portOf returns the bridge and VLANs of a guest's network device, and whether all of them are known.
func portOf(g predict.Guest, slot string) (guestnet.Port, bool) {
	device := g.Wanted.Get(slot)
	port := guestnet.PortOf(device.Text)
	knowsBridge := port.Bridge != "" && device.Knows("bridge")
	return port, knowsBridge && device.Knows("tag") && device.Knows("trunks")
}
