package container

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/textfile"
)

// containerApply is the apply of a container.
type containerApply struct{ *guests.Apply }

// Create unpacks the container from its template, clones it or restores it, configures and starts it,
// and waits for what wait_for names. What was made is in the state even where that fails.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	begun := r.of(req.Plan.Raw).BeginCreate(ctx, req, resp)
	if begun == nil {
		return
	}
	a := &containerApply{begun}
	finished := a.Run(ctx, func(ctx context.Context) error {
		begin := a.unpack
		switch {
		case guests.IsRestored(a.Plan):
			begin = func(ctx context.Context) error { return a.Restore(ctx, storageOfClone(a.Config, a.Defaults)) }
		case isClone(a.Plan):
			begin = a.clone
		}
		if err := begin(ctx); err != nil {
			return err
		}
		return a.finish(ctx)
	})
	if a.Guest.VMID != 0 {
		a.Save(ctx, a.Result(ctx, finished))
	}
}

// unpack makes the container from its template.
func (a *containerApply) unpack(ctx context.Context) error {
	spec, err := a.containerSpec(ctx, nil)
	if err != nil {
		return err
	}
	spec.UID, spec.VMID = codec.NewUID(), a.Plan.Integer("vmid")
	return a.Take(lifecycle.CreateContainer(ctx, a.Client, spec))
}

// containerSpec says what to make; had is what the container had that is made anew.
func (a *containerApply) containerSpec(ctx context.Context, had map[string]string) (lifecycle.ContainerSpec, error) {
	node := a.Plan.Text("node")
	if node == "" {
		return lifecycle.ContainerSpec{}, errNoNode
	}
	values, err := a.firstSettings(had)
	if err != nil {
		return lifecycle.ContainerSpec{}, err
	}
	// PVE would unpack the template into another guest's volume: the next write mounts those, and
	// with that protects the container.
	for slot, volume := range ofVolumes(a.Config, "volume") {
		if codec.IsForeign(settings.TextOf(volume), a.Plan.Integer("vmid")) {
			delete(values, slot)
			delete(values, "protection")
		}
	}
	name, description := values["hostname"], values["description"]
	delete(values, "hostname")
	delete(values, "description")
	return lifecycle.ContainerSpec{
		Node: node, Template: a.Plan.Text("template"), Settings: values, Pool: a.Pool(),
		Name: name, Description: description, Source: sourceOf(a.Plan),
		Password: textfile.Decode(settings.TextOf(a.Config.Values["password_wo"])), SSHKeys: settings.KeyList.Items(a.Plan.Values["ssh_keys"]),
		Privileged: !isUnprivileged(a.Plan), Progress: a.Progress(ctx),
	}, nil
}

// finish configures and starts a new container, waits as configured, and then says in
// its marker that it is finished.
func (a *containerApply) finish(ctx context.Context) error {
	if err := a.configure(ctx); err != nil {
		return err
	}
	if isTemplate(a.Plan) {
		return a.convert(ctx)
	}
	if err := a.Start(ctx); err != nil {
		return err
	}
	if err := a.wait(ctx); err != nil {
		return err
	}
	return a.Complete(ctx)
}

// wait waits for the container's addresses, where wait_for names them and it was started.
func (a *containerApply) wait(ctx context.Context) error {
	if !guests.Waits(a.Plan) || !a.Started || a.Status() != guests.PowerRunning {
		return nil
	}
	return a.Poll(ctx, "the container's addresses", func() (bool, error) {
		found, err := askAddresses(ctx, a.Client, a.Latest)
		return found.Complete(), err
	})
}
