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

// HasServices reports whether a resource has the attributes ha and replication. The template resource has neither.
func HasServices(d settings.Document) bool { return d.Types[guestschema.HA.Name] != nil }

// ConfiguredPaths returns the attribute paths that are set in a Terraform configuration.
func (k *Kind) ConfiguredPaths(config settings.Document) settings.Applied {
	given := k.Table.ConfiguredPaths(config)
	if HasServices(config) {
		maps.Copy(given, guestschema.Services.ConfiguredPaths(config))
	}
	if !settings.IsNull(config.Values[PoolName]) {
		given[PoolName] = true
	}
	return given
}

// ReplicaTargets returns the target nodes in the replication attribute of a Terraform configuration, plan or state.
func ReplicaTargets(d settings.Document) []string {
	return slices.Sorted(maps.Keys(settings.Entries(d.Values[guestschema.Replication.Name])))
}

// ReadServices reads a guest's HA and replication settings into its state. Unless the argument all is set, it reads
// only those that the state already has.
func ReadServices(ctx context.Context, client *proxmox.Client, state settings.Document, guest proxmox.Guest, all bool) error {
	r := &settings.Reader{Purpose: settings.Refreshing}
	if all {
		r.Purpose = settings.Importing
	}
	return readServices(ctx, client, state, guest, guestschema.HA, r)
}

// storedHA is the ha attribute of a data source, which has only the settings that PVE stores.
var storedHA = guestschema.HA.Effective()

func readServices(ctx context.Context, client *proxmox.Client, state settings.Document, guest proxmox.Guest, ha *settings.Group, r *settings.Reader) error {
	return errors.Join(readHA(ctx, client, state, guest, ha, r), readReplication(ctx, client, state, guest, r), r.Err())
}

func readHA(ctx context.Context, client *proxmox.Client, state settings.Document, guest proxmox.Guest, ha *settings.Group, r *settings.Reader) error {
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
	state.Values[guestschema.HA.Name] = types.ObjectNull(ha.ObjectType().AttrTypes)
	if r.Values != nil {
		state.Values[guestschema.HA.Name] = r.Object(ha, "", prior)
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
	targets := ReplicaTargets(state)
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

// isStuck reports whether PVE cannot finish removing a replication job, because the job's target node is down. Such a
// job stays in the state, so that the next apply or destroy removes it without deleting its replicas.
func isStuck(ctx context.Context, client *proxmox.Client, job proxmox.ReplicationJob) bool {
	nodes, err := client.View.Nodes(ctx)
	return err == nil && proxmox.AbsenceOf(nodes, job.Target) != ""
}

// RenamedJobs finds the replication jobs whose key in the replication attribute changes, and maps each new key to the
// old one. That happens when a guest's node and its replication target are swapped. Such a job and its replicas are
// kept. The argument prior has the jobs by their old keys.
func RenamedJobs(jobs []proxmox.ReplicationJob, prior map[string]proxmox.ReplicationJob, guest proxmox.Guest, wanted []string) map[string]string {
	renamed := map[string]string{}
	for key, job := range proxmox.ReplicationsTo(jobs, guest, wanted) {
		for old, had := range prior {
			if had.ID == job.ID && job.Removing == "" && !slices.Contains(wanted, old) {
				renamed[key] = old
			}
		}
	}
	return renamed
}

// recordJobs saves in private state which replication jobs the state's replication attribute manages.
func (f *Refresh) recordJobs(ctx context.Context, state settings.Document, guest proxmox.Guest) {
	targets := ReplicaTargets(state)
	if len(targets) == 0 {
		PrivateJobs.Drop(ctx, f.Private, f.Diags)
	} else if jobs, err := f.Client.View.ReplicationJobs(ctx); err == nil { // readServices reports the error.
		PrivateJobs.SetOrDrop(ctx, f.Private, proxmox.JobsTo(jobs, guest, targets), f.Diags)
	}
}
