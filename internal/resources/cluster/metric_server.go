package cluster

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/objects"
	"terraform-provider-proxmox/internal/framework/settings"
)

var metricServer = objects.Kind{
	Name: "metric_server", Noun: "metric server", ID: "{name}",
	Doc: "A server to which all nodes send figures of theirs and of their guests: configure one of `graphite`, `influxdb` and `opentelemetry`. " +
		"Proxmox VE tests the connection at each creation and update, and rejects a server that does not respond. It skips the test for UDP, " +
		"and for Graphite and InfluxDB with `enabled = false`; an OpenTelemetry collector is always tested.",
	List: "/cluster/metrics/server", Item: "/cluster/metrics/server/{id}", Made: "/cluster/metrics/server/{id}",
	Brief: true, Check: checkMetricServer, Always: []string{"server", "port"},
	Types: []string{"graphite", "influxdb", "opentelemetry"},
	Settings: settings.Group{
		Settings: []settings.Setting{
			{
				Name: "name", Key: "id", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
				Form: settings.Text{Validators: []validator.String{framework.ConfigName()}}, Doc: "A name for it.",
			},
			{Name: "server", Key: "server", Place: settings.Whole{}, Source: settings.Required, Form: formatted(settings.OneLine, hostAddress), Doc: "Name or address of the server."},
			{Name: "port", Key: "port", Place: settings.Whole{}, Source: settings.Required, Form: settings.Integer{Least: 1, Most: 65535}, Doc: "Its port: usually 2003 of Graphite, 8089 (UDP) or 8086 (HTTP) of InfluxDB, 4318 of OpenTelemetry."},
			{Name: "enabled", Key: "disable", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true), Doc: "Whether figures are sent. The default is `true`."},
		},
		Groups: []*settings.Group{
			{Name: "graphite", Doc: "A Graphite server.", Settings: []settings.Setting{
				{Name: "protocol", Key: "proto", Place: settings.Whole{}, Form: settings.Choice("udp", "tcp"), Absent: types.StringValue("udp"), Doc: "`udp`, the default, or `tcp`."},
				metricText("path", "path", "The prefix of the metrics' names. Defaults to `proxmox`.",
					settings.Accepting(dottedName.MatchString, "labels of ASCII letters, digits and hyphens, with dots between them")),
			}},
			{Name: "influxdb", Doc: "An InfluxDB server.", Settings: append([]settings.Setting{
				{Name: "protocol", Key: "influxdbproto", Place: settings.Whole{}, Form: settings.Choice("udp", "http", "https"), Absent: types.StringValue("udp"), Doc: "`udp`, the default, `http` or `https`."},
				metricText("bucket", "bucket", "The bucket, or the database. Defaults to `proxmox`. Only by HTTP."),
				metricText("organization", "organization", "The organization. Defaults to `proxmox`. Only by HTTP."),
				metricText("api_path_prefix", "api-path-prefix", "What stands before the API's path, where a proxy is in front of it."),
				{Name: "verify_certificate", Key: "verify-certificate", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true), Doc: "Whether its certificate is verified. The default is `true`."},
			}, secret("token", "token", "The token to sign in with")...)},
			{Name: "opentelemetry", Doc: "An OpenTelemetry collector, from Proxmox VE 9 on.", Settings: []settings.Setting{
				{Name: "protocol", Key: "otel-protocol", Place: settings.Whole{}, Form: settings.Choice("http", "https"), Absent: types.StringValue("https"), Doc: "`https`, the default, or `http`."},
				{Name: "path", Key: "otel-path", Place: settings.Whole{}, Form: formatted(settings.OneLine | settings.Bytes), Absent: types.StringValue("/v1/metrics"), Doc: "The path there. The default is `/v1/metrics`."},
				{Name: "verify_certificate", Key: "otel-verify-ssl", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true), Doc: "Whether its certificate is verified. The default is `true`."},
			}},
		},
	},
}

func metricText(name, key, doc string, formats ...settings.Format) settings.Setting {
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Form: formatted(settings.OneLine|settings.Bytes, formats...), Doc: doc}
}

// checkMetricServer tells what PVE will do with an OpenTelemetry collector.
func checkMetricServer(ctx context.Context, c *objects.Change) {
	if !settings.IsKnown(c.Plan.Values["opentelemetry"]) {
		return
	}
	if version, err := c.Client.Cluster.Version(ctx); err == nil && !version.AtLeast(9, 0) {
		c.Diags.AddAttributeError(path.Root("opentelemetry"), "OpenTelemetry needs Proxmox VE 9", "This is "+version.String()+". Use graphite or influxdb, or upgrade the cluster.")
	} else if settings.IsFalse(c.Plan.Values["enabled"]) {
		c.Diags.AddAttributeWarning(path.Root("enabled"), "Proxmox VE connects to a disabled OpenTelemetry collector",
			"It tests the connection at each creation and update, also with enabled = false. The apply fails if the collector does not respond; to stop sending to one that is down, destroy the resource.")
	}
}
