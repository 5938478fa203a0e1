package sdn

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var sdnSubnet = objects.Kind{
	Name: "sdn_subnet", Noun: "SDN subnet", Plural: "sdn_subnets", ID: "{vnet}/{cidr}", IsReplacedIfUnknown: true,
	Doc:  "Manages a subnet of an SDN VNet." + pendingDoc,
	List: subnetsPath, Item: subnetPath, Updates: objects.WithDigest, Staged: true,
	Calls:    &objects.Calls{Read: readSubnets, Write: writeSubnet, Delete: deleteSubnet},
	Validate: validateSubnet, Planned: objects.PlannedKeys("gateway"), Check: checkSubnet, Deletion: subnetDeletion,
	Settings: settings.Group{Settings: []settings.Setting{
		{Name: "vnet", Key: "vnet", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: settings.Text{Validators: []validator.String{shortName}}, Doc: "The `proxmox_sdn_vnet` that the subnet belongs to."},
		{Name: "cidr", Key: "cidr", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: settings.Text{}, Doc: "The subnet in CIDR notation, such as `10.10.0.0/24`."},
		{
			Name: "gateway", Key: "gateway", Place: settings.Whole{}, Form: settings.Text{Validators: []validator.String{validators.IP()}},
			Doc: "The gateway address for guests. In `simple` and `evpn` zones the nodes get this address and act as the gateway.",
		},
		{
			Name: "snat", Key: "snat", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether outgoing traffic is translated to the node's address (SNAT), in `simple` and `evpn` zones. After you turn it off, or delete the subnet, Proxmox VE keeps the rules on each node until it reboots.",
		},
		{
			Name: "dns_zone_prefix", Key: "dnszoneprefix", Place: settings.Whole{}, Form: settings.Text{Formats: []settings.Format{settings.Matching(rows.HostName, "a DNS name")}},
			Doc: "A subdomain for the DNS names of guests, which become `<hostname>.<dns_zone_prefix>.<dns_zone>`, where `dns_zone` is set on the SDN zone.",
		},
		{Name: "dhcp_dns_server", Key: "dhcp-dns-server", Place: settings.Whole{}, Form: settings.Text{Validators: []validator.String{validators.IP()}}, Doc: "The DNS server that DHCP announces to guests."},
		{Name: "dhcp_ranges", Key: "dhcp-range", Place: settings.Whole{}, Repeated: true, Form: settings.Items{Of: &dhcpRange}, Doc: "The address ranges that DHCP assigns."},
	}},
}

var dhcpRange = settings.Group{Settings: []settings.Setting{
	{Name: "first", Place: settings.Prop{Name: "start-address"}, Source: settings.Required, Form: settings.Text{Validators: []validator.String{validators.IP()}}, Doc: "The first address of the range."},
	{Name: "last", Place: settings.Prop{Name: "end-address"}, Source: settings.Required, Form: settings.Text{Validators: []validator.String{validators.IP()}}, Doc: "The last address of the range."},
}}

const (
	vnetsPath   = proxmox.VNetsPath
	subnetsPath = vnetsPath + "/{vnet}/subnets"
	subnetPath  = subnetsPath + "/{subnet}"
)

// readSubnets lists the subnets of a VNet, or of all.
func readSubnets(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error) {
	vnets := objects.Parents{List: vnetsPath, Key: "vnet", ChildKey: "vnet"}
	return vnets.Children(ctx, client, names, refresh, func(vnet string) (subnets []proxmox.Object, _ error) {
		listed, err := objects.Read(ctx, client, subnetsPath, map[string]string{"vnet": vnet}, nil, refresh)
		for _, each := range listed {
			each = maps.Clone(each)
			each["vnet"], each["dhcp-range"] = vnet, rangesOf(each["dhcp-range"])
			subnets = append(subnets, each)
		}
		return subnets, err
	})
}

// rangesOf converts DHCP ranges from the objects that PVE returns to the property strings that it
// accepts.
func rangesOf(reported string) string {
	var lines []string
	for line := range strings.Lines(reported) {
		var each map[string]codec.Text
		if json.Unmarshal([]byte(line), &each) == nil {
			line = "start-address=" + string(each["start-address"])
			delete(each, "start-address")
			for _, name := range slices.Sorted(maps.Keys(each)) {
				line += "," + name + "=" + string(each[name])
			}
		}
		lines = append(lines, strings.TrimSpace(line))
	}
	return strings.Join(lines, "\n")
}

func writeSubnet(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, params url.Values) error {
	method, path, names := http.MethodPut, subnetPath, map[string]string{"vnet": plan.Text("vnet"), "subnet": found["subnet"]}
	if found == nil {
		method, path = http.MethodPost, subnetsPath
		params.Set("subnet", plan.Text("cidr"))
		params.Set("type", "subnet")
	} else if len(params) == 0 {
		return nil
	}
	params.Del("cidr")
	params.Del("vnet")
	_, err := client.Objects.Change(ctx, method, path, names, params)
	return err
}

func deleteSubnet(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	all, err := readSubnets(ctx, client, map[string]string{"vnet": state.Text("vnet")}, false)
	for _, each := range all {
		if each["cidr"] == state.Text("cidr") {
			return client.Objects.Delete(ctx, subnetPath, map[string]string{"vnet": state.Text("vnet"), "subnet": each["subnet"]}, nil)
		}
	}
	return err
}
