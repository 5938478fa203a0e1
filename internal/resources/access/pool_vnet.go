package access

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// A membership is not identified by the VNet's zone, because PVE moves it along with the VNet.
var poolVNet = objects.Kind{
	Name: "pool_vnet", Noun: "VNet pool membership", ID: "{pool}:{vnet}", IsReplacedIfUnknown: true,
	Doc: "Adds an SDN VNet, or VLANs of it, to a resource pool, so that the permissions on the pool apply to it.\n\nIt needs Proxmox VE 9.3 or later. " +
		"The VNet must be applied, so name its `proxmox_sdn_apply` in `depends_on`. It can be in several pools, and stays in them when it moves to another zone. " +
		"Destroying the resource removes the VNet from the pool, and changes nothing on the VNet.",
	Versions: objects.Versions{Since: 9, SinceMinor: 3, Instead: "Upgrade the cluster, or grant the VNet with a proxmox_acl instead."},
	Scopes:   map[string]string{"pool": "pool"},
	Calls:    &objects.Calls{Read: readPoolVNets, Write: addPoolVNet, Delete: removePoolVNet},
	Settings: settings.Group{Settings: []settings.Setting{
		poolOfMember,
		{
			Name: "vnet", Key: "vnet", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: rows.Formatted(settings.OneLine, settings.Matching(`[a-zA-Z][a-zA-Z0-9]{1,7}(/(\*|[1-9][0-9]{0,2}|[1-3][0-9]{3}|40[0-8][0-9]|409[0-4]))?`,
				"a VNet's name, optionally with a VLAN from 1 to 4094 or *, such as web or web/20")),
			Doc: "The VNet's name, such as `web`, for devices without a VLAN. For a VLAN-aware VNet, `web/20` adds one VLAN, and `web/*` the VNet with all its VLANs.",
		},
	}},
}

// vnetOf returns the value of the attribute vnet for a member such as vnet/zone/web/20.
func vnetOf(member proxmox.Object) string {
	_, vnet, _ := strings.Cut(strings.TrimPrefix(member["network"], "vnet/"), "/")
	return vnet
}

// readPoolVNets returns the VNets of one pool, or of all that the token can see.
func readPoolVNets(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error) {
	return readMembers(ctx, client, names, "network", refresh, func(member proxmox.Object) proxmox.Object {
		return proxmox.Object{"vnet": vnetOf(member), "network": member["network"]}
	})
}

func addPoolVNet(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, _ url.Values) error {
	if found != nil {
		return nil
	}
	name, _, _ := strings.Cut(plan.Text("vnet"), "/")
	running, isNamed := url.Values{"running": {"1"}}, func(each proxmox.Object) bool { return each["vnet"] == name }
	applied, err := client.View.List(ctx, proxmox.VNetsPath, nil, running)
	if !slices.ContainsFunc(applied, isNamed) { // It may be newer than the run's list.
		applied, err = client.Objects.Read(ctx, proxmox.VNetsPath, nil, running)
	}
	if err != nil {
		return err
	}
	i := slices.IndexFunc(applied, isNamed)
	if i < 0 {
		return fmt.Errorf("the VNet %s does not exist, is not applied, or is hidden from the token: apply it with a proxmox_sdn_apply, and add that to this resource's depends_on", name)
	}
	return changeMembers(ctx, client, plan, url.Values{"network": {"vnet/" + applied[i]["zone"] + "/" + plan.Text("vnet")}})
}

func removePoolVNet(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	members, err := readPoolVNets(ctx, client, map[string]string{"poolid": state.Text("pool")}, false)
	i := slices.IndexFunc(members, func(each proxmox.Object) bool { return each["vnet"] == state.Text("vnet") })
	if i < 0 {
		return err
	}
	return changeMembers(ctx, client, state, url.Values{"network": {members[i]["network"]}, "delete": {"1"}})
}
