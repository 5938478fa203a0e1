package guests

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// around are the settings that PVE keeps beside a guest's configuration: whether HA manages
// it, and where its volumes are copied to. They have calls of their own, and are read only
// of guests that have them in the state.
var around = &settings.Group{Groups: []*settings.Group{haGroup, replicationGroup}}

var haGroup = &settings.Group{
	Name: "ha", Device: "ha",
	Doc: "Has the cluster's HA manager keep the guest running, on another node where its own fails. `{}` is enough. No longer configured, it is taken out of HA and goes on as it is. " +
		"Its volumes have to be on storages that the other nodes reach, or in `replication`. PVE lets only those change HA who have Sys.Console on `/`.",
	Settings: []settings.Setting{
		{
			Name: "state", Key: "state", Place: settings.Whole{}, Form: settings.Choice(proxmox.HAStarted, proxmox.HAStopped, proxmox.HADisabled, proxmox.HAIgnored),
			Absent: types.StringValue(proxmox.HAStarted), Kept: true,
			Doc: "What HA sees to: `started`; `stopped`; `disabled`, stopped and left where it is when its node fails; `ignored`, nothing. " +
				"Left out, it is what the guest is when HA takes it over, and follows `power` and whoever starts or stops the guest. " +
				"Configured, each apply brings it back, which also starts a guest that was fenced.",
		},
		{
			Name: "max_restart", Key: "max_restart", Place: settings.Whole{}, Form: settings.Integer{}, Absent: types.Int64Value(1),
			Doc: "How often HA tries to start it on a node after a start has failed. PVE's default is 1.",
		},
		{
			Name: "max_relocate", Key: "max_relocate", Place: settings.Whole{}, Form: settings.Integer{}, Absent: types.Int64Value(1),
			Doc: "On how many other nodes HA tries to start it then. PVE's default is 1.",
		},
		{
			Name: "failback", Key: "failback", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true), Since: "9.0",
			Doc: "Whether it moves to the node that its HA rule prefers once that is there again, from PVE 9 on. PVE's default is `true`.",
		},
		{
			Name: "comment", Key: "comment", Place: settings.Whole{},
			Form: settings.Text{Stored: settings.Comment | settings.Latin1, Validators: []validator.String{stringvalidator.LengthAtMost(4096)}},
			Doc:  "A comment.",
		},
		{
			Name: "group", Key: "group", Place: settings.Whole{}, Form: settings.Text{Stored: settings.OneLine},
			Doc: "The HA group whose nodes it runs on, in PVE 8. PVE 9 has made rules of groups, and refuses it.",
		},
	},
}

var replicationGroup = &settings.Group{
	Name: "replication", Slots: &settings.Slots{Keys: framework.NodeName()},
	Doc: "The nodes that its volumes are copied to, by name, such as `{ pve2 = {} }`: only volumes on ZFS are. No longer configured, the copies are removed. " +
		"When the guest moves to one of them, PVE turns the job around, so that it copies back to where the guest was: that makes no difference here.",
	Settings: []settings.Setting{
		{
			Name: "schedule", Key: "schedule", Place: settings.Whole{}, Absent: types.StringValue("*/15"),
			Form: settings.Text{Stored: settings.OneLine, Formats: []settings.Format{settings.CalendarEvent}, Validators: []validator.String{stringvalidator.LengthBetween(1, 128)}},
			Doc:  "When what has changed is copied, a calendar event of PVE's such as `*/5` or `mon..fri 22:00`. PVE's default is `*/15`, every quarter of an hour.",
		},
		{
			Name: "rate_mbps", Key: "rate", Place: settings.Whole{}, Form: settings.Number{Least: 1},
			Doc: "How much is copied in a second at most, in MB. PVE's default is no limit.",
		},
		{
			Name: "comment", Key: "comment", Place: settings.Whole{},
			Form: settings.Text{Stored: settings.Comment, Validators: []validator.String{stringvalidator.LengthAtMost(4096)}},
			Doc:  "A comment.",
		},
		{
			Name: "enabled", Key: "disable", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true),
			Doc: "Whether it is copied at all. PVE's default is `true`.",
		},
	},
}

// hasAround reports whether a document has these settings: a template has none.
func hasAround(d settings.Document) bool { return d.Types[haGroup.Name] != nil }

// given are the paths that a configuration names.
func (k *Kind) given(config settings.Document) settings.Applied {
	given := k.Table.Given(config)
	if hasAround(config) {
		maps.Copy(given, around.Given(config))
	}
	return given
}

// replicas are the nodes that a document has the guest copied to.
func replicas(d settings.Document) []string {
	return slices.Sorted(maps.Keys(settings.Entries(d.Values[replicationGroup.Name])))
}

// readAround reads these settings of a guest into its state. What the state does not have is
// not asked for, unless all is wanted.
func readAround(ctx context.Context, client *proxmox.Client, state settings.Document, guest proxmox.Guest, all bool) error {
	r := &settings.Reader{Purpose: settings.Refreshing}
	if all {
		r.Purpose = settings.Importing
	}
	return errors.Join(readHA(ctx, client, state, guest, r), readReplication(ctx, client, state, guest, r), r.Err())
}

func readHA(ctx context.Context, client *proxmox.Client, state settings.Document, guest proxmox.Guest, r *settings.Reader) error {
	held := state.Values[haGroup.Name]
	if settings.IsNull(held) {
		if r.Purpose != settings.Importing {
			return nil
		}
		if listed, ok, err := client.View.Guest(ctx, guest.VMID); err != nil || !ok || listed.HAState == "" {
			return err
		}
	}
	status, err := client.View.HA(ctx)
	if err != nil {
		return err
	}
	r.Values = status.Services[proxmox.HASID(guest.GuestKind(), guest.VMID)].Settings()
	state.Values[haGroup.Name] = types.ObjectNull(haGroup.ObjectType().AttrTypes)
	if r.Values != nil {
		state.Values[haGroup.Name] = r.Object(haGroup, "", held)
	}
	return nil
}

func readReplication(ctx context.Context, client *proxmox.Client, state settings.Document, guest proxmox.Guest, r *settings.Reader) error {
	held := state.Values[replicationGroup.Name]
	if settings.IsNull(held) && r.Purpose != settings.Importing {
		return nil
	}
	jobs, err := client.View.ReplicationJobs(ctx)
	if err != nil {
		return err
	}
	targets := replicas(state)
	if r.Purpose == settings.Importing {
		for _, job := range jobs {
			targets = append(targets, job.Target)
		}
	}
	found := map[string]attr.Value{}
	for target, job := range proxmox.ReplicationsTo(jobs, guest, targets) {
		if job.Removing == "" {
			r.Values = job.Settings()
			found[target] = r.Object(replicationGroup, "", settings.Entries(held)[target])
		}
	}
	if len(found) > 0 || r.Purpose != settings.Importing {
		state.Values[replicationGroup.Name] = replicationGroup.Mapping(found)
	}
	return nil
}
