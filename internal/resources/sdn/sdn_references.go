package sdn

import (
	"context"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/tfbase"
)

// reference is an SDN object that a zone refers to. kind is its key in a [privileges.Scope].
type reference struct{ kind, name string }

// referencesOf returns a reference for each attribute that can have one. The name is "" if it is not set or not known.
func referencesOf(zone settings.Document) []reference {
	ipam := zone.Text("ipam")
	if ipam == noIPAM {
		ipam = ""
	}
	return []reference{
		{"ipam", ipam},
		{"dns", zone.Text("dns")},
		{"dns", zone.Text("reverse_dns")},
		{"controller", settings.TextOf(settings.Field(zone.Values["evpn"], "controller"))},
		{"fabric", settings.TextOf(settings.Field(zone.Values["vxlan"], "fabric"))},
	}
}

// checkReferences checks the privileges on the objects that a zone gets, which PVE requires since 9.3.
// An update of 9.2 probably brought that check, at an unknown patch level after 9.2.21.
func checkReferences(ctx context.Context, c *objects.Change) {
	isNew, prior := !c.State.Exists() || c.Deletes, referencesOf(c.State)
	scope := privileges.Scope{}
	for i, ref := range referencesOf(c.Config) {
		if ref.name != "" && (isNew || ref != prior[i]) {
			scope[ref.kind] = append(scope[ref.kind], ref.name)
		}
	}
	if isNew && settings.IsNull(c.Config.Values["ipam"]) {
		scope["ipam"] = []string{defaultIPAM}
	}
	if len(scope) == 0 {
		return
	}
	version, err := c.Client.Cluster.Version(ctx)
	if err != nil || !version.AtLeastPatch(9, 2, 22) {
		return
	}
	use := tfbase.Use{Capability: "sdn_zone.references", Action: "configure SDN zone " + c.Plan.Text("name"), Scope: scope}
	use.Skip = func(need privileges.Need) bool {
		_, kind, _ := strings.Cut(strings.TrimSuffix(need.Path, "}"), "{")
		return scope[kind] == nil
	}
	if !version.AtLeast(9, 3) {
		use.Doubt = "Proxmox VE 9.3 requires them, and 9.2 probably does if the node has libpve-network-api-perl 1.6.8 or later."
	}
	if !use.WasGranted(ctx, c.Client) {
		use.Check(ctx, c.Client, c.Diags)
	}
}
