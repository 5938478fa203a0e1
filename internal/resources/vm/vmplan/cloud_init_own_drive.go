package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// ownDrive is what an update changes in Proxmox VE's cloud-init drive. The drive's instance id is a digest of the user
// data and the network configuration, unless a snippet has the meta data.
type ownDrive struct{ *guestplan.Change }

// readOwnDrive reads the VM, because the state lacks the cloud-init settings that it inherits. They stay unknown if that fails.
func readOwnDrive(ctx context.Context, c *guestplan.Change) ownDrive {
	if c.Client != nil {
		c, _ = c.Read(ctx)
	}
	return ownDrive{c}
}

// before and after return a setting of cloud_init by a path such as "dns.domain".
func (d ownDrive) before(at string) attr.Value {
	return vmsettings.CloudInitGroup.PredictedAt(d.Before().Wanted, at)
}

func (d ownDrive) after(at string) attr.Value {
	return vmsettings.CloudInitGroup.PredictedAt(d.After().Wanted, at)
}

func (d ownDrive) changes(paths ...string) bool {
	return slices.ContainsFunc(paths, func(at string) bool { return !settings.IsSame(d.before(at), d.after(at)) })
}

// generates reports whether Proxmox VE writes a file, such as "user", because no snippet replaces it.
func (d ownDrive) generates(file string) bool { return settings.IsNull(d.after("custom." + file)) }

func (d ownDrive) loginBefore() seedconfig.Login {
	return seedconfig.Login{User: d.before("user"), Keys: d.before("ssh_keys")}
}

// describeOwnDrive describes the boot of a VM with Proxmox VE's cloud-init drive.
func (v *vmFacts) describeOwnDrive(ctx context.Context, c *guestplan.Change, boot *seedconfig.NextBoot) {
	name := vmsettings.CloudInitGroup.Name
	hasDrive := vmmodel.DriveInState(c.State).Slot != ""
	if hasDrive && !c.Differs(name, "name", "network", "node") && !v.getsOtherPassword(c) {
		return
	}
	d := readOwnDrive(ctx, c)
	boot.At, boot.Renew = settings.At(name), "change the instance-id in the snippet of cloud_init.custom.meta"
	boot.KeepHostKeys = "Proxmox VE derives the id from the VM's name, its MAC addresses and the settings of cloud_init. " +
		"To keep the host keys, set ssh_deletekeys: false in the guest's /etc/cloud/cloud.cfg.d."
	// Proxmox VE's user data asks for the upgrade by default, and cloud-init runs it once for each instance id.
	if !settings.IsFalse(d.after("upgrade")) && d.generates("user") && !plansWindows(c) {
		boot.KeepHostKeys += " That boot also upgrades all packages, unless cloud_init.upgrade is false."
	}
	if !d.WasRead() || c.Plan.Values[name].IsUnknown() {
		if c.Differs(name, "name") {
			boot.Instance = seedconfig.MaybeNewInstance
		}
		return
	}
	changes := d.changes("custom.user", "custom.network")
	if d.generates("user") {
		boot.Before, boot.After = d.loginBefore(), seedconfig.Login{User: d.after("user"), Keys: d.after("ssh_keys")}
		boot.NewPassword = v.changesPassword(c) && !settings.IsNull(settings.Fields(c.Config.Values[name])["password_wo"])
		changes = changes || c.Differs("name") || d.changes("dns.domain", "user", "ssh_keys", "upgrade") || v.getsOtherPassword(c)
	}
	switch {
	case !hasDrive:
		prior := c.State.Seed()
		boot.Before, boot.Instance = seedconfig.Login{User: prior["user"], Keys: prior["ssh_keys"]}, seedconfig.NewInstance
	case d.changes("custom.meta"):
		boot.Instance = seedconfig.MaybeNewInstance
	case !d.generates("meta"):
	case changes, d.generates("network") && d.changesInterfaces():
		boot.Instance = seedconfig.NewInstance
	case d.changes("type"): // It may have been the default.
		boot.Instance = seedconfig.MaybeNewInstance
	case d.generates("network"):
		d.describeDNS(ctx, boot)
	}
}

var addressKeys = guestconfig.Slots{vmsettings.InterfaceSlots.Key}

// changesInterfaces reports whether the IP configuration changes, or the MAC address of a device that has one.
func (d ownDrive) changesInterfaces() bool {
	after := d.After().Wanted
	slots, isComplete := vmsettings.CloudInitGroup.Sub("interfaces").PredictedSlots(after)
	return !isComplete || slices.ContainsFunc(after.Changed(d.Before().Wanted), addressKeys.Has) || changesMAC(d.Change, slices.Values(slots))
}

// describeDNS describes a change of the drive's DNS settings, which are those of the VM's node where the VM has none.
func (d ownDrive) describeDNS(ctx context.Context, boot *seedconfig.NextBoot) {
	isEdited, targets := d.changes("dns.servers", "dns.domain"), d.Targets
	if node := d.Plan.Node(); node != "" {
		targets = []string{node}
	}
	if !isEdited && !d.Moves() {
		return
	}
	before, isKnown := d.dnsOn(ctx, d.State.Node(), d.Before().Wanted)
	isKnown = isKnown && len(targets) > 0
	var others []string
	keepsDomain := true
	for _, target := range targets {
		after, isKnownThere := d.dnsOn(ctx, target, d.After().Wanted)
		if isKnown = isKnown && isKnownThere; after != before {
			others, keepsDomain = append(others, target), keepsDomain && after.domain == before.domain
		}
	}
	switch {
	case !isKnown && isEdited, isKnown && len(others) == len(targets):
		boot.Instance = seedconfig.NewInstance
	case isKnown && len(others) > 0:
		boot.Instance = seedconfig.MaybeNewInstance
	}
	if isEdited || boot.Instance == seedconfig.SameInstance {
		return
	}
	remedy := "first give the nodes the same DNS settings"
	if keepsDomain && before.servers != "" { // A domain of the VM's own would change its user data.
		remedy = fmt.Sprintf(`set cloud_init.dns.servers = ["%s"]`, strings.ReplaceAll(before.servers, " ", `", "`))
	}
	boot.At = settings.At("node")
	boot.KeepInstance = fmt.Sprintf("The VM takes DNS settings from its node, and those of %s differ from those of %s. To keep the id, %s.",
		strings.Join(others, " and "), d.State.Node(), remedy)
}

// driveDNS are the DNS settings in a drive's network configuration, with spaces between the items.
type driveDNS struct{ servers, domain string }

// dnsOn returns the DNS settings of the drive that a node generates, and whether they are known.
func (d ownDrive) dnsOn(ctx context.Context, node string, values predict.Values) (_ driveDNS, isKnown bool) {
	servers, domain := values.Get("nameserver"), values.Get("searchdomain")
	if !servers.IsKnown() || !domain.IsKnown() {
		return driveDNS{}, false
	}
	var ofNode proxmox.NodeDNS
	if servers.Text == "" || domain.Text == "" {
		var err error
		if ofNode, err = d.Client.View.DNS(ctx, node); err != nil {
			return driveDNS{}, false
		}
	}
	list := func(own string, inherited ...string) string {
		if own == "" {
			own = strings.Join(inherited, " ")
		}
		return strings.Join(strings.Fields(own), " ")
	}
	dns := driveDNS{list(servers.Text, ofNode.First, ofNode.Second, ofNode.Third), list(domain.Text, ofNode.Search)}
	if plansWindows(d.Change) { // Its drive has no search domain, and name servers only for a static address.
		isStatic := func(key string) bool { return strings.Contains(values.Get(key).Text, "/") }
		if dns.domain = ""; !slices.ContainsFunc(values.Keys(addressKeys), isStatic) {
			dns.servers = ""
		}
	}
	return dns, true
}
