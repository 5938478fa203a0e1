package cluster_test

import (
	"net/http"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

var (
	pciCourse = course{
		kind: "proxmox_pci_mapping", id: "gpus", prepare: plugGPUs,
		config: protocol.Object{"name": "gpus", "comment": "For rendering", "devices": []any{
			protocol.Object{"node": "pve1", "path": "0000:01:00.0", "id": "10de:2204"}, protocol.Object{"node": "pve2", "path": "0000:01:00.0", "id": "10de:2204", "iommu_group": 3},
		}},
		changes: []protocol.Object{
			{"comment": nil, "mediated": true, "devices": []any{protocol.Object{"node": "pve1", "path": "0000:03:00.0", "id": "10de:2236"}}},
			{"devices": []any{protocol.Object{"node": "pve1", "path": "0000:02:00.0", "id": "10de:2204", "subsystem_id": "10de:1454", "iommu_group": 14}}},
		},
		drift: call{http.MethodPut, "/cluster/mapping/pci/gpus", byhand.Params{"map": "node=pve1,path=0000:01:00.0,id=10de:2204"}}, shows: "devices",
	}
	usbCourse = course{
		kind: "proxmox_usb_mapping", id: "modem",
		config:  protocol.Object{"name": "modem", "devices": []any{protocol.Object{"node": "pve1", "id": "1a86:7523"}}},
		changes: []protocol.Object{{"comment": "GSM"}, {"devices": []any{protocol.Object{"node": "pve1", "id": "1a86:7523", "path": "1-2"}}}},
	}
	sharesCourse = course{
		kind: "proxmox_directory_mapping", id: "data",
		config:  protocol.Object{"name": "data", "directories": []any{protocol.Object{"node": "pve1", "path": "/srv/data"}}},
		changes: []protocol.Object{{"comment": "Common data"}, {"directories": []any{protocol.Object{"node": "pve1", "path": "/srv/a"}, protocol.Object{"node": "pve2", "path": "/srv/b"}}}},
	}
	metricCourse = course{
		kind: "proxmox_metric_server", id: "influx",
		config: protocol.Object{"name": "influx", "server": "192.0.2.5", "port": 8086, "influxdb": protocol.Object{"protocol": "http", "bucket": "pve", "token_wo": "secret"}},
		changes: []protocol.Object{
			{"port": 8087, "enabled": false}, {"influxdb": protocol.Object{"protocol": "https", "organization": "ops"}},
		},
		drift: call{http.MethodPut, "/cluster/metrics/server/influx", byhand.Params{"server": "192.0.2.6", "port": 8086}}, shows: "server",
	}
	targetCourse = course{
		kind: "proxmox_notification_target", id: "ops", versions: []string{"9.2", "8.4"},
		config: protocol.Object{"name": "ops", "smtp": protocol.Object{"server": "mail.example.com", "from": "pve@example.com", "to": []any{"a@example.com", "b@example.com"}, "username": "pve", "password_wo": "secret"}},
		changes: []protocol.Object{
			{"comment": "Operators", "enabled": false},
			{"smtp": protocol.Object{"server": "mail.example.com", "from": "pve@example.com", "to_users": []any{"root@pam"}, "mode": "starttls"}},
		},
	}
	matcherCourse = course{
		kind: "proxmox_notification_matcher", id: "errors",
		config:  protocol.Object{"name": "errors", "targets": []any{"mail-to-root"}, "match_severities": []any{"error"}},
		changes: []protocol.Object{{"match_severities": nil, "match_fields": []any{"exact:type=vzdump"}, "mode": "any"}, {"invert": true, "comment": "All else"}},
	}
	zoneCourse = course{
		kind: "proxmox_sdn_zone", id: "lab",
		told:    []string{"ipam"}, // An import reads the default.
		config:  protocol.Object{"name": "lab", "vlan": protocol.Object{"bridge": "vmbr0"}},
		changes: []protocol.Object{{"mtu": 1496, "nodes": []any{"pve1"}}, {"vlan": protocol.Object{"bridge": "vmbr1"}}},
		drift:   call{http.MethodPut, "/cluster/sdn/zones/lab", byhand.Params{"mtu": 1400}}, shows: "mtu",
	}
	controllerCourse = course{
		kind: "proxmox_sdn_controller", id: "fabric",
		config:  protocol.Object{"name": "fabric", "evpn": protocol.Object{"asn": 65000, "peers": []any{"192.0.2.1", "192.0.2.2"}}},
		changes: []protocol.Object{{"evpn": protocol.Object{"asn": 65001, "peers": []any{"192.0.2.1"}}}},
	}
	vnetCourse = course{
		kind: "proxmox_sdn_vnet", id: "web",
		before:  []call{{http.MethodPost, "/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "vlan", "bridge": "vmbr0"}}},
		config:  protocol.Object{"name": "web", "zone": "lab", "tag": 20},
		changes: []protocol.Object{{"tag": 21, "alias": "The front"}, {"vlan_aware": true}},
	}
)
