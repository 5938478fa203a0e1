package node

import (
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

func checkDNS(ctx context.Context, c *objects.Change) {
	// An update of 9.2 has brought the lists, which a state that has one proves.
	if strings.Contains(searchDomains(c.Plan), " ") && !strings.Contains(searchDomains(c.State), " ") {
		c.RequireVersion(ctx, "dns", "a second search domain", 9, 3)
	}
	warnOfInheritedDNS(ctx, c)
}

func searchDomains(node settings.Document) string {
	return settings.TextOf(settings.Field(node.Values["dns"], "search_domain"))
}

// inheritedDomain returns the only search domain that guests get.
func inheritedDomain(node settings.Document) string {
	first, _, _ := strings.Cut(searchDomains(node), " ")
	return first
}

// warnOfInheritedDNS warns of the VMs whose cloud-init drive has the node's DNS settings, from which Proxmox VE derives their instance ID too.
func warnOfInheritedDNS(ctx context.Context, c *objects.Change) {
	before, after := settings.Fields(c.State.Values["dns"]), settings.Fields(c.Plan.Values["dns"])
	var keys []string
	for name, key := range map[string]string{"servers": "nameserver", "search_domain": "searchdomain"} {
		isSame := settings.IsSame(before[name], after[name]) || (name == "search_domain" && inheritedDomain(c.State) == inheritedDomain(c.Plan))
		if !settings.IsNull(before[name]) && !settings.IsNull(after[name]) && !isSame {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 || c.Deletes {
		return
	}
	node := c.State.Text("node")
	use := inuse.GuestUse{
		OnNode: func(other string) bool { return other == node },
		Matches: func(config *guestconfig.Config) bool {
			hasDrive := slices.ContainsFunc(slices.Collect(maps.Values(config.Current)), func(value string) bool {
				return codec.Disk{Volume: codec.VolumeIn(value)}.IsCloudInit()
			})
			inherits := slices.ContainsFunc(keys, func(key string) bool { return config.Wanted(key) == "" })
			snippets := config.Wanted("cicustom")
			usesGeneratedData := hasDrive && !strings.Contains(snippets, "network=") && !strings.Contains(snippets, "meta=")
			return usesGeneratedData && inherits && !config.Template()
		},
	}
	use.Warn(ctx, c, "VMs that use the node's DNS settings run their user data again at their next start", "the DNS settings of node "+node+" through cloud-init",
		"They then create new SSH host keys. To avoid that, first give them the former name servers in cloud_init.dns.servers. For a new search domain, set ssh_deletekeys: false in their /etc/cloud/cloud.cfg.d.")
}
