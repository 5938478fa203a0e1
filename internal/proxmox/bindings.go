package proxmox

import "context"

// Bindings are the HA resource and the replication jobs that name a VMID. They outlive a guest whose configuration
// file is deleted, as with the directory of a removed node, and then apply to the next guest with that VMID.
type Bindings struct {
	// HAResource is the resource's ID, or "".
	HAResource string
	Jobs       []ReplicationJob
}

// IsEmpty reports whether nothing names the VMID.
func (b Bindings) IsEmpty() bool { return b.HAResource == "" && len(b.Jobs) == 0 }

// Bindings returns those of a VMID that the token can see. All VMIDs without any share one read, which changes do
// not invalidate. A VMID with some is read again, because they may have been removed since.
func (v *View) Bindings(ctx context.Context, vmid int) (Bindings, error) {
	all, err := shared(ctx, v, viewKey[map[int]Bindings]{viewID{what: "bindings"}}, v.readBindings)
	if err == nil && !all[vmid].IsEmpty() {
		all, err = v.readBindings(ctx)
	}
	return all[vmid], err
}

func (v *View) readBindings(ctx context.Context) (map[int]Bindings, error) {
	granted, err := v.Permissions(ctx)
	if err != nil {
		return nil, err
	}
	var resources []HAResource
	if granted.Holds("/", "Sys.Audit") {
		if err := v.c.get(ctx, at("cluster", "ha", "resources"), nil, &resources); err != nil {
			return nil, err
		}
	}
	all := map[int]Bindings{}
	for _, resource := range resources {
		_, vmid := ParseHASID(resource.SID)
		all[vmid] = Bindings{HAResource: resource.SID}
	}
	jobs, err := v.c.Replication.Jobs(ctx)
	for _, job := range jobs {
		bindings := all[int(job.Guest)]
		bindings.Jobs = append(bindings.Jobs, job)
		all[int(job.Guest)] = bindings
	}
	return all, err
}
