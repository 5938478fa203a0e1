package seedconfig

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/seed"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// NodeResolver returns the node's DNS settings for [Context.NodeResolver]. It makes no API call if the seed does not
// need them, and warns if the guest would get no name server. at is the seed's attribute.
func (m Model) NodeResolver(ctx context.Context, client *proxmox.Client, node string, at path.Path, diags *diag.Diagnostics) (seed.Resolver, error) {
	interfaces := m.network().Interfaces
	if m.DNS.IsUnknown() || !settings.IsNull(m.DNS.Attributes()["servers"]) || !slices.ContainsFunc(interfaces, seed.Interface.IsStatic) {
		return seed.Resolver{}, nil
	}
	cause, remedy := "node "+node+" has none that a guest can reach", ""
	dns, err := client.View.DNS(ctx, node)
	switch {
	case apierrors.IsPermission(err):
		cause, remedy = "the token may not read those of node "+node, ", or grant Sys.Audit on /nodes/"+node+" before the seed is built"
	case err != nil:
		return seed.Resolver{}, fmt.Errorf("read the name servers of node %s: %w", node, err)
	}
	servers := slices.DeleteFunc([]string{dns.First, dns.Second, dns.Third}, func(server string) bool {
		address, err := netip.ParseAddr(server)
		return err != nil || address.IsLoopback() || address.Zone() != ""
	})
	if len(servers) > 0 {
		return seed.Resolver{Servers: servers, Search: strings.Fields(dns.Search)}, nil
	}
	if !slices.ContainsFunc(interfaces, seed.Interface.UsesDHCP) {
		diags.AddAttributeWarning(at.AtName("interfaces"), "The guest gets no name server",
			fmt.Sprintf("Static addresses default to the node's name servers, but %s. Set %s%s. An empty list stands for no name server.", cause, at.AtName("dns").AtName("servers"), remedy))
	}
	return seed.Resolver{}, nil
}

// CheckResolver adds the warning of [Model.NodeResolver] to a plan.
func (m Model) CheckResolver(ctx context.Context, client *proxmox.Client, node string, at path.Path, diags *diag.Diagnostics) {
	_, err := m.NodeResolver(ctx, client, node, at, diags)
	explain.AddWarning(diags, "check the seed's name servers", err)
}
