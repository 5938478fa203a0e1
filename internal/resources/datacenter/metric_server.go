package datacenter

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var metricServer = objects.Kind{
	Name: "metric_server", Noun: "metric server", Plural: "metric_servers", ID: "{name}",
	Doc: "Manages an external metric server, to which all nodes send metrics of nodes and guests.\n\nConfigure exactly one of `graphite`, `influxdb` and `opentelemetry`. " +
		"Proxmox VE tests the connection at each creation and update, and rejects a server that does not respond. It skips the test for UDP, " +
		"and for Graphite and InfluxDB with `enabled = false`; an OpenTelemetry collector is always tested.",
	List: "/cluster/metrics/server", Item: "/cluster/metrics/server/{id}", CreatePath: "/cluster/metrics/server/{id}",
	Lookup: objects.ItemAlways, Check: checkMetricServer,
	Deletion: objects.Deletion{Options: objects.Keys("max-body-size mtu otel-compression otel-headers otel-max-body-size otel-resource-attributes otel-timeout timeout")},
	Types:    []string{"graphite", "influxdb", "opentelemetry"},
	Settings: settings.Group{
		Settings: []settings.Setting{
			{
				Name: "name", Key: "id", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
				Form: settings.Text{Validators: []validator.String{validators.ConfigName()}}, Doc: "The metric server's name.",
			},
			{Name: "server", Key: "server", Place: settings.Whole{}, AlwaysSent: true, Source: settings.Required, Form: rows.Formatted(settings.OneLine, rows.HostAddress), Doc: "Name or address of the server."},
			{Name: "port", Key: "port", Place: settings.Whole{}, AlwaysSent: true, Source: settings.Required, Form: settings.Integer{Least: 1, Most: 65535}, Doc: "The server's port: usually 2003 for Graphite, 8089 (UDP) or 8086 (HTTP) for InfluxDB, and 4318 for OpenTelemetry."},
			{Name: "enabled", Key: "disable", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true), Doc: "Whether metrics are sent."},
		},
		Groups: []*settings.Group{
			{Name: "graphite", Doc: "A Graphite server.", Settings: []settings.Setting{
				{Name: "protocol", Key: "proto", Place: settings.Whole{}, Form: settings.Choice("udp", "tcp"), Absent: types.StringValue("udp"), Doc: "The protocol: `udp` or `tcp`."},
				metricText("path", "path", "The prefix of the metrics' names. Defaults to `proxmox`.",
					settings.Accepting(rows.DottedName.MatchString, "labels of ASCII letters, digits and hyphens, with dots between them")),
			}},
			{Name: "influxdb", Doc: "An InfluxDB server.", Settings: append([]settings.Setting{
				{Name: "protocol", Key: "influxdbproto", Place: settings.Whole{}, Form: settings.Choice("udp", "http", "https"), Absent: types.StringValue("udp"), Doc: "The protocol: `udp`, `http` or `https`."},
				metricText("bucket", "bucket", "The bucket, or the database. Defaults to `proxmox`. For `http` and `https` only."),
				metricText("organization", "organization", "The organization. Defaults to `proxmox`. For `http` and `https` only."),
				metricText("api_path_prefix", "api-path-prefix", "A prefix for the API's path, for a server behind a reverse proxy."),
				{Name: "verify_certificate", Key: "verify-certificate", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true), Doc: "Whether the server's TLS certificate is verified."},
			}, rows.Secret("token", "token", "The InfluxDB API token")...)},
			{Name: "opentelemetry", Doc: "An OpenTelemetry collector. Needs Proxmox VE 9 or later.", Settings: []settings.Setting{
				{Name: "protocol", Key: "otel-protocol", Place: settings.Whole{}, Form: settings.Choice("http", "https"), Absent: types.StringValue("https"), Doc: "The protocol: `https` or `http`."},
				{Name: "path", Key: "otel-path", Place: settings.Whole{}, Form: rows.Formatted(settings.OneLine | settings.Bytes), Absent: types.StringValue("/v1/metrics"), Doc: "The path of the collector's endpoint."},
				{Name: "verify_certificate", Key: "otel-verify-ssl", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true), Doc: "Whether the collector's TLS certificate is verified."},
			}},
		},
	},
}

func metricText(name, key, doc string, formats ...settings.Format) settings.Setting {
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Form: rows.Formatted(settings.OneLine|settings.Bytes, formats...), Doc: doc}
}

// checkMetricServer checks the version for an OpenTelemetry collector, and warns that PVE tests a
// disabled one too.
func checkMetricServer(ctx context.Context, c *objects.Change) {
	if !settings.IsKnown(c.Plan.Values["opentelemetry"]) {
		return
	}
	if version, err := c.Client.Cluster.Version(ctx); err == nil && !version.AtLeast(9, 0) {
		c.Diags.AddAttributeError(path.Root("opentelemetry"), "OpenTelemetry needs Proxmox VE 9", "The cluster runs "+version.String()+". Use graphite or influxdb, or upgrade the cluster.")
	} else if settings.IsFalse(c.Plan.Values["enabled"]) {
		c.Diags.AddAttributeWarning(path.Root("enabled"), "Proxmox VE connects to a disabled OpenTelemetry collector",
			"It tests the connection at each creation and update, even with enabled = false. The apply fails if the collector does not respond; to stop sending to a collector that is down, destroy the resource.")
	}
}
