package guests

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Deletion is the deletion of one guest.
type Deletion struct {
	Client *proxmox.Client
	Diags  *diag.Diagnostics
	State  settings.Document

	kind    *Kind
	private tfbase.PrivateReader
}

// BeginDelete loads the guest's state and applies the resource's delete timeout. The caller must
// call the cancel function when done. The Deletion is nil on error.
func (r *Resource) BeginDelete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) (context.Context, *Deletion, context.CancelFunc) {
	diags := &resp.Diagnostics
	d := &Deletion{State: settings.Load(ctx, req.State, diags), Client: r.Client(diags), Diags: diags, kind: r.Kind, private: req.Private}
	if d.Client == nil {
		return ctx, nil, func() {}
	}
	r.Data.NoteReplaced(d.State.Integer("vmid"))
	ctx, cancel := tfbase.WithTimeout(ctx, d.State.Timeouts().Delete, r.Data.Timeouts.Delete, diags)
	if diags.HasError() {
		return ctx, nil, cancel
	}
	return ctx, d, cancel
}

// Destroy destroys the guest and reports whether it is gone. It succeeds if the guest was already
// deleted.
func (d *Deletion) Destroy(ctx context.Context) bool {
	k, state, private, diags := d.kind, d.State, d.private, d.Diags
	_, known := appliedIn(ctx, state, private, diags)
	guest := k.GuestOf(ctx, state, private, diags)
	options := lifecycle.DestroyOptions{
		Progress: progress(ctx), Task: loadTask(ctx, private, diags), Purge: onDestroy(state, "purge"), DestroyUnreferencedDisks: onDestroy(state, "unreferenced_disks"),
		// Check the disks again right before destroying them.
		Check: func(config *guestconfig.Config) error {
			if marker, _ := config.Marker(); marker.Source == lifecycle.Reopened {
				return k.CheckUnknown(state, AllValues(config), known)
			}
			return k.checkVolumes(state, AllValues(config), known)
		},
	}
	options.ShutdownTimeout, options.ForceStop = StopOptions(state)
	options.HA, options.Replicas = !settings.IsNull(state.Values[haGroup.Name]), replicas(state)
	destroyed, err := lifecycle.Destroy(ctx, d.Client, guest, options)
	if err != nil {
		explain.AddError(diags, "destroy "+k.Describe(state), err)
		return false
	}
	if destroyed.Unmanaged != nil {
		diags.AddWarning(k.Describe(state)+" was already deleted", destroyed.Unmanaged.Error())
	}
	warn(diags, k.Describe(state)+" was destroyed with warnings", destroyed.Warnings)
	return true
}

// planDestroy rejects, at plan time and with the reason, a destroy or replacement that would fail
// during the apply.
func (r *Resource) planDestroy(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	state := settings.Load(ctx, req.State, diags)
	_, known := appliedIn(ctx, state, req.Private, diags)
	if diags.HasError() || !state.Exists() || state.Text("status") == StatusGone {
		return
	}
	var client *proxmox.Client
	if r.Ready() {
		client = r.Client(diags)
		if !r.Data.RequireQuorum(ctx, diags) {
			return
		}
	}
	values := map[string]string{}
	for slot, device := range settings.Entries(state.Values["devices"]) {
		values[slot] = settings.TextOf(device)
	}
	summary := "Cannot destroy " + r.Kind.Describe(state) + ": "
	if err := r.Kind.checkVolumes(state, values, known); err != nil {
		diags.AddError(summary+"it has disks that are not configured", fmt.Sprintf("The %s is kept because %s.", r.Kind, err))
	}
	if r.Kind.isProtected(client, state) {
		diags.AddError(summary+"it is protected", "Set protection = false and apply that first.")
	}
	if client != nil {
		r.NoteDestroyed("guest", strconv.Itoa(state.Integer("vmid")))
		r.warnDestroyed(ctx, state, req, diags)
	}
	if client == nil || onDestroy(state, "purge") {
		return
	}
	if reason := unmanagedServices(ctx, client, state); reason != "" {
		diags.AddError(summary+"it is under HA or replicated", reason+" That was set up outside this Terraform resource. Nothing was stopped or destroyed. "+
			"Either remove the guest from HA and delete its replication jobs in Proxmox VE, or set on_destroy = { purge = true } and apply. Then destroy again.")
	}
}

// isProtected reports whether the guest's protection flag is set, as far as that is known without
// an API call.
func (k *Kind) isProtected(client *proxmox.Client, state settings.Document) bool {
	if client != nil {
		if config, seen := client.View.CachedConfig(k.Kind, state.Text("node"), state.Integer("vmid")); seen {
			return config.Get("protection") == "1"
		}
	}
	return settings.IsTrue(state.Values["protection"])
}

// onDestroy reports whether an on_destroy option is true.
func onDestroy(state settings.Document, option string) bool {
	return settings.IsTrue(settings.Fields(state.Values["on_destroy"])[option])
}

// checkVolumes rejects destroying unknown volumes. An unfinished guest is exempt, because all its
// volumes come from its own creation.
func (k *Kind) checkVolumes(state settings.Document, values map[string]string, known []string) error {
	if !state.Provisioned() {
		return nil
	}
	return k.CheckUnknown(state, values, known)
}

// CheckUnknown returns an error if values has a volume outside the known slots, unless on_destroy
// allows destroying it.
func (k *Kind) CheckUnknown(d settings.Document, values map[string]string, known []string) error {
	if settings.TextOf(settings.Fields(d.Values["on_destroy"])["unknown_disks"]) == unknownDestroy {
		return nil
	}
	if disks := k.unknownDisks(d.Integer("vmid"), values, known); len(disks) > 0 {
		return &UnknownDisksError{Kind: k.Kind, Disks: disks}
	}
	return nil
}

// unknownDisks returns the volumes that come from neither the template nor the configuration, in
// PVE's syntax. Detached volumes always count as unknown. Other guests' volumes and host devices
// are omitted, because they survive the guest.
func (k *Kind) unknownDisks(vmid int, values map[string]string, known []string) []string {
	var unknown []string
	for _, slot := range k.volumeSlots(values) {
		volid := codec.VolumeIn(values[slot])
		survives := volid == "" || codec.IsForeign(volid, vmid)
		if !survives && !lifecycle.IsStaged(values[slot]) && (isDetached(slot) || !slices.Contains(known, slot)) {
			unknown = append(unknown, slot+"="+values[slot])
		}
	}
	return unknown
}

func isDetached(slot string) bool { return guestconfig.UnusedSlots.Has(slot) }

// volumeSlots returns the sorted slots whose volumes are destroyed with the guest.
func (k *Kind) volumeSlots(values map[string]string) []string {
	var slots []string
	for key, value := range values {
		if k.isVolume(key, value) {
			slots = append(slots, key)
		}
	}
	slices.Sort(slots)
	return slots
}

// Attached is like volumeSlots, but omits detached volumes.
func (k *Kind) Attached(values map[string]string) []string {
	return slices.DeleteFunc(k.volumeSlots(values), isDetached)
}

// UnknownDisksError reports a guest that was not destroyed because it has unknown volumes.
type UnknownDisksError struct {
	Kind guestconfig.Kind
	// Disks are slot=value pairs in PVE's syntax.
	Disks []string
}

func (e *UnknownDisksError) Error() string {
	var reasons []string
	for _, group := range []struct {
		detached bool
		what     string
	}{
		{true, "volumes that were detached, by a change of the configuration or manually, and that it still owns"},
		{false, "disks that come from neither the template nor the configuration"},
	} {
		disks := slices.DeleteFunc(slices.Clone(e.Disks), func(disk string) bool {
			slot, _, _ := strings.Cut(disk, "=")
			return isDetached(slot) != group.detached
		})
		if len(disks) > 0 {
			reasons = append(reasons, "it has "+group.what+": "+strings.Join(disks, "; "))
		}
	}
	return strings.Join(reasons, "; and ") + fmt.Sprintf(". Nothing was stopped or destroyed. "+
		`To delete them with the %[1]s, set on_destroy = { unknown_disks = "destroy" } and apply that first. `+
		"To keep one, reassign it to another %[1]s in Proxmox VE (Reassign Owner); detaching it is not enough", e.Kind)
}

// AllValues returns all values of a configuration, current or pending. Current values take
// precedence.
func AllValues(config *guestconfig.Config) map[string]string {
	values := maps.Clone(config.Pending)
	if values == nil {
		values = map[string]string{}
	}
	maps.Copy(values, config.Current)
	return values
}

// unmanagedServices describes the guest's HA resource and replication jobs that are not in its state. Read
// errors are ignored, because PVE rejects the destroy as well.
func unmanagedServices(ctx context.Context, client *proxmox.Client, state settings.Document) string {
	var reasons []string
	guest := proxmox.Guest{VMID: state.Integer("vmid"), Node: state.Text("node")}
	listed, ok, err := client.View.Guest(ctx, guest.VMID)
	if err == nil && ok && listed.HAState != "" && settings.IsNull(state.Values[haGroup.Name]) {
		reasons = append(reasons, fmt.Sprintf("The HA manager manages it (%s).", listed.HAState))
	}
	jobs, err := client.View.ReplicationJobs(ctx)
	own := proxmox.ReplicationsTo(jobs, guest, replicas(state))
	for _, job := range jobs {
		isOwn := slices.ContainsFunc(slices.Collect(maps.Values(own)), func(each proxmox.ReplicationJob) bool { return each.ID == job.ID })
		if err == nil && int(job.Guest) == guest.VMID && !isOwn {
			reasons = append(reasons, fmt.Sprintf("It is replicated (job %s).", job.ID))
		}
	}
	return strings.Join(reasons, " ")
}
