package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const zones, vnets = "/cluster/sdn/zones", "/cluster/sdn/vnets"

func TestZoneIPAM(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	want := func(zone string, ipam any) {
		t.Helper()
		if got := objecttest.StoredObject(t, lab, zones+"/"+zone)["ipam"]; got != ipam {
			t.Errorf("the IPAM of %s is %v, want %v", zone, got, ipam)
		}
	}
	dhcp, plain := o{"name": "lab", "simple": o{"dhcp": "dnsmasq"}}, o{"name": "lab", "simple": o{}}
	object := objecttest.Created(t, lab, objecttest.ZoneCourse.Kind, dhcp)
	want("lab", "pve")
	objecttest.WantSettled(t, lab, objecttest.ImportInNextRun(t, lab, objecttest.ZoneCourse.Kind, "lab"), dhcp)
	objecttest.Settle(t, lab, object, objecttest.With(plain, o{"ipam": "none"}))
	want("lab", nil)
	objecttest.Created(t, lab, objecttest.ZoneCourse.Kind, o{"name": "bare", "ipam": "none", "simple": o{}})
	want("bare", nil)

	// A zone of an earlier release has no IPAM, and none in its state.
	objecttest.Post(t, lab, zones, byhand.Params{"zone": "old", "type": "simple"})
	old := objecttest.ImportInNextRun(t, lab, objecttest.ZoneCourse.Kind, "old")
	old.Forget(t, "ipam")
	objecttest.WantSettled(t, lab, old, objecttest.With(plain, o{"name": "old"}))
	objecttest.Settle(t, lab, old, objecttest.With(dhcp, o{"name": "old"}))
	want("old", "pve")
	objecttest.Put(t, lab, zones+"/old", byhand.Params{"delete": "ipam"})
	lab.NextRun(t)
	old.Refresh(t).Single(t, "DHCP without an IPAM", `ipam = "pve"`)
	objecttest.Post(t, lab, vnets, byhand.Params{"vnet": "web", "zone": "old"})
	objecttest.Post(t, lab, vnets+"/web/subnets", byhand.Params{"subnet": "10.7.0.0/24", "type": "subnet"})
	lab.NextRun(t)
	old.Apply(t, objecttest.With(dhcp, o{"name": "old", "ipam": "pve"})).Single(t, "ERROR", "replace_triggered_by = [proxmox_sdn_zone.<name>.ipam]")
}

func TestUpdateOfOnlyTheDNSZone(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Post(t, lab, "/cluster/sdn/dns", byhand.Params{"dns": "pdns", "type": "powerdns", "url": "http://192.0.2.5/api", "key": "k"})
	config := o{"name": "lab", "simple": o{}, "dns": "pdns", "dns_zone": "example.com"}
	objecttest.Settle(t, lab, objecttest.Created(t, lab, objecttest.ZoneCourse.Kind, config), objecttest.With(config, o{"dns_zone": "example.org"}))
}

func TestControllerNameOfWebInterface(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := o{"name": "bgppve-01", "bgp": o{"node": "pve1", "asn": 65000, "peers": []any{"192.0.2.1", "2001:db8::1"}}}
	objecttest.Created(t, lab, objecttest.ControllerCourse.Kind, config)
	objecttest.WantSettled(t, lab, objecttest.ImportInNextRun(t, lab, objecttest.ControllerCourse.Kind, "bgppve-01"), config)
}

func TestInvalidSDNObjectsFailThePlan(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Post(t, lab, zones, byhand.Params{"zone": "plain", "type": "simple"})
	objecttest.Post(t, lab, zones, byhand.Params{"zone": "tagged", "type": "vlan", "bridge": "vmbr0"})
	objecttest.Post(t, lab, vnets, byhand.Params{"vnet": "trunk", "zone": "plain", "vlanaware": 1})
	subnet := func(change o) o {
		return objecttest.With(o{"vnet": "web", "cidr": "10.7.0.0/24"}, change)
	}
	span := func(first, last string) o {
		return o{"first": "10.7." + first, "last": "10.7." + last}
	}
	for _, each := range []struct {
		kind   string
		config o
		says   string
	}{
		{"zone", o{"name": "a", "simple": o{}}, "two to eight"},
		{"zone", o{"name": "lab", "simple": o{}, "dns_zone": "example.com"}, "without dns"},
		{"zone", o{"name": "lab", "simple": o{"dhcp": "dnsmasq"}, "ipam": "none"}, "DHCP needs an IPAM"},
		{"zone", o{"name": "lab", "vxlan": o{"peers": []any{}}}, "at least 1"},
		{"controller", o{"name": "a", "evpn": o{"asn": 1, "peers": []any{"192.0.2.1"}}}, "2 to 64"},
		{"controller", o{"name": "ab", "evpn": o{"asn": 1, "peers": []any{"pve1"}}}, "IP address"},
		{"vnet", o{"name": "guests", "zone": "plain", "alias": "Gäste"}, "outside ASCII"},
		{"vnet", o{"name": "guests", "zone": "plain", "alias": "100%"}, "free of !"},
		{"vnet", o{"name": "guests", "zone": "plain", "alias": "a\n"}, "line break"},
		{"vnet", o{"name": "guests", "zone": "plain", "tag": 5}, "cannot have a tag"},
		{"vnet", o{"name": "guests", "zone": "tagged"}, "needs a tag"},
		{"vnet", o{"name": "guests", "zone": "tagged", "tag": 5000}, "at most 4096"},
		{"subnet", subnet(o{"vnet": "trunk"}), "VLAN-aware"},
		{"subnet", subnet(o{"cidr": "10.7.0.0"}), "prefix length"},
		{"subnet", subnet(o{"gateway": "10.8.0.1"}), "outside the subnet"},
		{"subnet", subnet(o{"dns_zone_prefix": "Büro"}), "DNS name"},
		{"subnet", subnet(o{"dhcp_ranges": []any{span("0.9", "1.9")}}), "not within"},
		{"subnet", subnet(o{"dhcp_ranges": []any{span("0.9", "0.5")}}), "ends before"},
		{"subnet", subnet(o{"dhcp_ranges": []any{span("0.5", "0.9"), span("0.9", "0.20")}}), "overlaps"},
	} {
		objecttest.PlanOf(t, lab, lab.Manage(t, "proxmox_sdn_"+each.kind), each.config).Errors().WantContains(t, each.says)
	}
	for gateway, warns := range map[string]bool{"10.7.0.4": false, "10.7.0.5": true, "10.7.0.9": true, "10.7.0.10": false} {
		said := lab.Manage(t, "proxmox_sdn_subnet").ValidationWarnings(t, subnet(o{"gateway": gateway, "dhcp_ranges": []any{span("0.5", "0.9")}}))
		if said.Contains("includes the gateway") != warns {
			t.Errorf("gateway %s: got %s, want the warning: %t", gateway, said, warns)
		}
	}
}

func TestSDNInUse(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	controller := objecttest.Created(t, lab, objecttest.ControllerCourse.Kind, objecttest.ControllerCourse.Config)
	evpn := o{"name": "lab1", "evpn": o{"controller": "fabric", "vrf_vxlan": 100}}
	zone := objecttest.Created(t, lab, objecttest.ZoneCourse.Kind, evpn)
	web := o{"name": "web", "zone": "lab1", "tag": 20}
	vnet := objecttest.Created(t, lab, objecttest.VnetCourse.Kind, web)
	addresses := o{"vnet": "web", "cidr": "10.7.0.0/24"}
	subnet := objecttest.Created(t, lab, objecttest.SubnetCourse.Kind, addresses)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"name": "db", "net0": "virtio,bridge=web"}))

	objecttest.PlanOf(t, lab, zone, objecttest.With(evpn, o{"name": "lab2"})).Single(t, "unless vrf_vxlan changes")
	objecttest.PlanOf(t, lab, zone, objecttest.With(evpn, o{"nodes": []any{"pve2"}})).Single(t, "ERROR", "removes it from pve1, pve3", "101 (db)")
	objecttest.PlanOf(t, lab, vnet, objecttest.With(web, o{"name": "www"})).Single(t, "101 (db)")
	objecttest.Post(t, lab, zones, byhand.Params{"zone": "lab2", "type": "vlan", "bridge": "vmbr0"})
	lab.NextRun(t)
	vnet.Apply(t, objecttest.With(web, o{"zone": "lab2"})).Errors().Single(t, "replace_triggered_by = [proxmox_sdn_vnet.<name>.zone]")
	objecttest.PlanOf(t, lab, subnet, objecttest.With(addresses, o{"cidr": "10.8.0.0/24"})).Single(t, "101 (db)", "10.7.0.0/24")
	controller.Apply(t, nil).Errors().Single(t, "it is in use", "SDN zone lab1", "create_before_destroy cannot help")
	zone.Apply(t, nil).Errors().Single(t, "it is in use", "VNet web", "create_before_destroy")
	protocol.Must(t, lab.Hand.Destroy(t.Context(), 101))
	lab.NextRun(t)
	vnet.Apply(t, nil).Errors().Single(t, "it is in use", "subnet 10.7.0.0/24")
}
