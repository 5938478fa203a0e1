package container

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/textfile"
)

// containerApply is one create or update of a container. It adds the parts that only a container has, and its methods
// put the steps of all parts in order. Package guestapply has the rules for a part.
type containerApply struct {
	*guestapply.Apply
	setup      *setupWork
	recreation *recreation
}

func newApply(begun *guestapply.Apply) *containerApply {
	a := &containerApply{Apply: begun}
	a.setup = &setupWork{Shared: a.Shared, Deadline: a.Deadline, Permission: a.Permission, Power: a.Power, Creation: a.Creation}
	a.recreation = &recreation{Shared: a.Shared}
	return a
}

// Create unpacks the container from its template, clones it or restores it; configures and starts
// it; and waits according to wait_for. A container that was created is saved in the state even if a
// later step fails.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	begun := guestapply.BeginCreate(ctx, &r.resourceFor(req.Plan.Raw).Resource, req, resp)
	if begun == nil {
		return
	}
	a := newApply(begun)
	a.setup.allowTime()
	finished := a.Run(ctx, a.create)
	if a.Guest.VMID != 0 {
		a.Save(ctx, a.Result(ctx, finished))
	}
}

func (a *containerApply) create(ctx context.Context) error {
	if err := a.createFromSource(ctx); err != nil {
		return err
	}
	return a.finish(ctx)
}

func (a *containerApply) createFromSource(ctx context.Context) error {
	switch {
	case guests.IsRestored(a.Plan):
		credentials := proxmox.RootCredentials{Password: a.password(), SSHKeys: settings.KeyList.Items(a.Plan.Values["ssh_keys"])}
		return a.Creation.Restore(ctx, ctmodel.StorageOfClone(a.Managed, a.Defaults), credentials)
	case ctmodel.IsClone(a.Plan):
		return a.clone(ctx)
	}
	return a.unpack(ctx)
}

func (a *containerApply) password() string {
	return textfile.Decode(settings.TextOf(a.Managed.Values["password_wo"]))
}

// unpack creates the container from its template.
func (a *containerApply) unpack(ctx context.Context) error {
	spec, err := a.containerSpec(ctx, nil)
	if err != nil {
		return err
	}
	spec.UID, spec.VMID = records.NewUID(), a.Plan.VMID()
	return a.Creation.Record(lifecycle.CreateContainer(ctx, a.Client, spec))
}

// containerSpec describes the container to create. In a reinstall, had is its previous
// configuration.
func (a *containerApply) containerSpec(ctx context.Context, had map[string]string) (lifecycle.ContainerSpec, error) {
	node := a.Plan.Node()
	if node == "" {
		return lifecycle.ContainerSpec{}, errNoNode
	}
	values, err := a.initialSettings(had)
	if err != nil {
		return lifecycle.ContainerSpec{}, err
	}
	// PVE would unpack the template into another guest's volume. The next write mounts those
	// volumes, and only then sets protection.
	for slot, volume := range ctmodel.VolumeValues(a.Managed, "volume") {
		if a.Client.View.VolumeOwner(ctx, node, settings.TextOf(volume)).MayBeOtherThan(a.Plan.VMID()) {
			delete(values, slot)
			delete(values, "protection")
		}
	}
	keepsVolumes := len(a.Decided.Keeps) > 0
	name, description := values["hostname"], values["description"]
	delete(values, "hostname")
	delete(values, "description")
	return lifecycle.ContainerSpec{
		Node: node, Template: a.Plan.Text("template"), Settings: values, Pool: a.Pool(),
		Name: name, Description: description, Source: ctmodel.NewProgress(a.Plan, keepsVolumes),
		Password: a.password(), SSHKeys: a.setup.sshKeys(),
		Privileged: !ctmodel.IsUnprivileged(a.Plan), Progress: a.Progress(ctx),
	}, nil
}

// finish configures, sets up and starts a new container, waits as configured, and then marks it as finished.
func (a *containerApply) finish(ctx context.Context) error {
	if err := a.serve(ctx); err != nil {
		return err
	}
	return a.complete(ctx)
}

// serve configures, sets up and starts a new container, and waits until it is ready. A template is not started.
func (a *containerApply) serve(ctx context.Context) error {
	unconfigured, err := a.Relocate(ctx, "")
	if err != nil {
		return err
	}
	if err := a.configureOnNode(ctx, unconfigured); err != nil {
		return err
	}
	if err := a.setup.runIfDue(ctx, unconfigured); err != nil || ctmodel.IsTemplate(a.Plan) {
		return err
	}
	if err := a.StartConfigured(ctx); err != nil {
		return err
	}
	if err := a.Readiness.Wait(ctx); err != nil {
		return err
	}
	// Until it is complete, the marker tells a later plan what a member was reinstalled from.
	return a.Turn.AwaitReady(ctx)
}

// complete marks a new container as finished, or turns it into a template.
func (a *containerApply) complete(ctx context.Context) error {
	if ctmodel.IsTemplate(a.Plan) {
		return a.convert(ctx)
	}
	return a.Complete(ctx)
}
