package objecttest

import (
	"net/http"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

var (
	metricCourse = Course{
		Kind: "proxmox_metric_server", ID: "influx",
		Config: protocol.Object{"name": "influx", "server": "192.0.2.5", "port": 8086, "influxdb": protocol.Object{"protocol": "http", "bucket": "pve", "token_wo": "secret"}},
		changes: []protocol.Object{
			{"port": 8087, "enabled": false}, {"influxdb": protocol.Object{"protocol": "https", "organization": "ops"}},
		},
		drift: Call{http.MethodPut, "/cluster/metrics/server/influx", byhand.Params{"server": "192.0.2.6", "port": 8086}}, driftAttribute: "server",
	}
	targetCourse = Course{
		Kind: "proxmox_notification_target", ID: "ops", Versions: []string{"9.2", "9.3", "8.4"},
		Config: protocol.Object{"name": "ops", "smtp": protocol.Object{"server": "mail.example.com", "from": "pve@example.com", "to": []any{"a@example.com", "b@example.com"}, "username": "pve", "password_wo": "secret"}},
		changes: []protocol.Object{
			{"comment": "Operators", "enabled": false},
			{"smtp": protocol.Object{"server": "mail.example.com", "from": "pve@example.com", "to_users": []any{"root@pam"}, "mode": "starttls"}},
		},
	}
	matcherCourse = Course{
		Kind: "proxmox_notification_matcher", ID: "errors",
		Config:  protocol.Object{"name": "errors", "targets": []any{"mail-to-root"}, "match_severities": []any{"error"}},
		changes: []protocol.Object{{"match_severities": nil, "match_fields": []any{"exact:type=vzdump"}, "mode": "any"}, {"invert": true, "comment": "All else"}},
	}
)

var optionsCourse = Course{
	Kind: "proxmox_cluster_options", ID: "cluster", alwaysExists: true,
	Config: protocol.Object{
		"keyboard": "de", "registered_tags": []any{"prod", "dev"}, "migration": protocol.Object{"network": "10.99.0.0/24"},
		"tag_style": protocol.Object{"shape": "full", "color_map": []any{"prod:ff0000:ffffff", "dev:00ff00"}},
	},
	changes: []protocol.Object{
		{"keyboard": nil, "description": "Ours", "migration": protocol.Object{"type": "insecure"}, "tag_style": nil}, {"next_id": protocol.Object{"lower": 5000}, "max_workers": 3, "registered_tags": nil},
	},
	drift: Call{http.MethodPut, "/cluster/options", byhand.Params{"keyboard": "fr"}}, driftAttribute: "keyboard",
}

// CPUModelCourse is the course of a custom CPU model.
var CPUModelCourse = Course{
	Kind: "proxmox_cpu_model", ID: "fleet", Versions: []string{"9.2", "9.3"},
	Config: protocol.Object{"name": "fleet", "reported_model": "EPYC-Rome", "flags": []any{"+avx2", "-hle"}},
	changes: []protocol.Object{
		{"reported_model": "host", "hidden": true, "hv_vendor_id": "fleet", "phys_bits": "host", "guest_phys_bits": 40, "level": 30}, {"flags": nil, "level": 0},
	},
	drift: Call{http.MethodPut, "/cluster/qemu/custom-cpu-models/fleet", byhand.Params{"flags": "+avx"}}, driftAttribute: "flags",
}
