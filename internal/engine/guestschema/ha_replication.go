package guestschema

import (
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Services groups the settings that PVE stores outside a guest's configuration: HA and replication.
// They have their own API calls, and are read only for guests that have them in the state.
var Services = &settings.Group{Groups: []*settings.Group{HA, Replication}}

// HA has the settings of a guest's HA resource.
var HA = &settings.Group{
	Name: "ha", Device: "ha",
	Doc: "Puts the guest under high availability (HA): when its node fails, the HA manager restarts it on another. `{}` is enough. " +
		"Removing this takes the guest out of HA without starting or stopping it. Its volumes must be on shared storage, or covered by `replication` and a strict `proxmox_ha_rule`. " +
		"Changing HA requires `Sys.Console` on `/`.",
	Settings: []settings.Setting{
		{
			Name: "state", Key: "state", Place: settings.Whole{}, Form: settings.Choice(proxmox.HAStarted, proxmox.HAStopped, proxmox.HADisabled, proxmox.HAIgnored),
			Absent: types.StringValue(proxmox.HAStarted), Policy: settings.Keep, Default: settings.NoDefault,
			Doc: "The requested HA state: `started`; `stopped`; `disabled` (stopped, and not relocated when its node fails); " +
				"or `ignored` (HA leaves the guest alone). If omitted, HA keeps the guest's current power state, and follows `power` and manual starts and stops. " +
				"If set, every apply restores this state, so `started` also starts a guest that the `proxmox_fence` action stopped.",
		},
		{
			Name: "max_restart", Key: "max_restart", Place: settings.Whole{}, Form: settings.Integer{}, Absent: types.Int64Value(1),
			Doc: "How many times HA retries a failed start on the same node.",
		},
		{
			Name: "max_relocate", Key: "max_relocate", Place: settings.Whole{}, Form: settings.Integer{}, Absent: types.Int64Value(1),
			Doc: "How many other nodes HA tries to start the guest on, once the `max_restart` retries have failed.",
		},
		{
			Name: "failback", Key: "failback", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true), Since: "9.0",
			Doc: "Whether the guest moves back to the node that its HA rule prefers when that node returns. Requires PVE 9.",
		},
		{
			Name: "auto_rebalance", Key: "auto-rebalance", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true), Since: "9.2",
			Doc: "Whether HA may migrate the guest to balance the load, if the cluster has `crs.ha_auto_rebalance`. Requires PVE 9.2 with its updates.",
		},
		{
			Name: CheckFailoverName, Source: settings.Local, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Doc: "Whether plans warn if the guest may not start on another node after a failure, or would start late. Set it to `false` if that is deliberate, " +
				"as for a guest that HA should only restart on its own node. The data source `proxmox_failover` still checks the guest.",
		},
		{
			Name: "comment", Key: "comment", Place: settings.Whole{},
			Form: settings.Text{Stored: settings.Comment | settings.Latin1, Validators: []validator.String{stringvalidator.LengthAtMost(4096)}},
			Doc:  "A comment on the HA resource.",
		},
		{
			Name: "group", Key: "group", Place: settings.Whole{}, Form: settings.Text{Stored: settings.OneLine},
			Doc: "The HA group that selects the guest's nodes. PVE 8 only: PVE 9 converts groups to HA rules, and then rejects this.",
		},
	},
}

// Replication has a guest's replication jobs, by target node.
var Replication = &settings.Group{
	Name: "replication", Slots: &settings.Slots{Keys: validators.NodeName()},
	Doc: "Storage replication jobs, by target node, such as `{ pve2 = {} }`. Only ZFS volumes are replicated. Removing a target deletes its replicas. " +
		"When the guest migrates to a target, PVE reverses the job to replicate to the previous node, which causes no diff.",
	Settings: []settings.Setting{
		{
			Name: "schedule", Key: "schedule", Place: settings.Whole{}, Absent: types.StringValue("*/15"),
			Form: settings.Text{Stored: settings.OneLine, Formats: []settings.Format{settings.CalendarEvent}, Validators: []validator.String{stringvalidator.LengthBetween(1, 128)}},
			Doc:  "The replication schedule, as a PVE calendar event such as `*/5` (every five minutes) or `mon..fri 22:00`.",
		},
		{
			Name: "rate_mbps", Key: "rate", Place: settings.Whole{}, Form: settings.Number{Least: 1},
			Doc: "The bandwidth limit in megabytes per second, not megabits. Unlimited by default.",
		},
		{
			Name: "comment", Key: "comment", Place: settings.Whole{},
			Form: settings.Text{Stored: settings.Comment, Validators: []validator.String{stringvalidator.LengthAtMost(4096)}},
			Doc:  "A comment on the replication job.",
		},
		{
			Name: "enabled", Key: "disable", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true),
			Doc: "Whether the replication job runs.",
		},
		{
			Name: "freeze_fs", Key: "skip-freeze-fs", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true), Since: "9.3",
			Doc: "Whether the guest's file systems are frozen for each run, as far as the guest supports that. Without it, a replica is like a disk after a power failure. Needs Proxmox VE 9.3 or later.",
		},
	},
}

// CheckFailoverName is the setting of [HA] that turns the warnings about a failover off.
const CheckFailoverName = "check_failover"
