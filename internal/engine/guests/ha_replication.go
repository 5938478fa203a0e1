package guests

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// hasServices reports whether a document has HA and replication attributes. A template has none.
func hasServices(d settings.Document) bool { return d.Types[guestschema.HA.Name] != nil }

// configuredPaths returns the paths that are set in a configuration.
func (k *Kind) configuredPaths(config settings.Document) settings.Applied {
	given := k.Table.ConfiguredPaths(config)
	if hasServices(config) {
		maps.Copy(given, guestschema.Services.ConfiguredPaths(config))
	}
	return given
}

// replicas returns a document's replication target nodes.
func replicas(d settings.Document) []string {
	return slices.Sorted(maps.Keys(settings.Entries(d.Values[guestschema.Replication.Name])))
}

// readServices reads a guest's HA and replication settings into its state. Unless all is set, it
// reads only those that the state already has.
func readServices(ctx context.Context, client *proxmox.Client, state settings.Document, guest proxmox.Guest, all bool) error {
	r := &settings.Reader{Purpose: settings.Refreshing}
	if all {
		r.Purpose = settings.Importing
	}
	return errors.Join(readHA(ctx, client, state, guest, r), readReplication(ctx, client, state, guest, r), r.Err())
}

func readHA(ctx context.Context, client *proxmox.Client, state settings.Document, guest proxmox.Guest, r *settings.Reader) error {
	prior := state.Values[guestschema.HA.Name]
	if settings.IsNull(prior) {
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
	state.Values[guestschema.HA.Name] = types.ObjectNull(guestschema.HA.ObjectType().AttrTypes)
	if r.Values != nil {
		state.Values[guestschema.HA.Name] = r.Object(guestschema.HA, "", prior)
	}
	return nil
}

func readReplication(ctx context.Context, client *proxmox.Client, state settings.Document, guest proxmox.Guest, r *settings.Reader) error {
	prior := state.Values[guestschema.Replication.Name]
	if settings.IsNull(prior) && r.Purpose != settings.Importing {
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
		if job.Removing == "" || isStuck(ctx, client, job) {
			r.Values = job.Settings()
			found[target] = r.Object(guestschema.Replication, "", settings.Entries(prior)[target])
		}
	}
	if len(found) > 0 || r.Purpose != settings.Importing {
		state.Values[guestschema.Replication.Name] = guestschema.Replication.Mapping(found)
	}
	return nil
}

// isStuck reports whether PVE cannot finish the removal of a job, because its target is down. It stays
// in the state, so that the next apply or destroy abandons its replicas.
func isStuck(ctx context.Context, client *proxmox.Client, job proxmox.ReplicationJob) bool {
	nodes, err := client.View.Nodes(ctx)
	return err == nil && proxmox.AbsenceOf(nodes, job.Target) != ""
}
