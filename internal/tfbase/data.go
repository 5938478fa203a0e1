package tfbase

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// ProviderData is passed by the provider's Configure to every resource and data source.
type ProviderData struct {
	// Client is the API client. It is nil while parts of the provider's configuration are unknown,
	// which can happen during a plan.
	Client *proxmox.Client
	// Unknown lists the provider attributes whose values are not known yet.
	Unknown []string
	// VMIDRange limits which guests may be created or changed.
	VMIDRange proxmox.VMIDRange
	// Templates is the provider data for the template resource. It uses the template range and has
	// ForTemplates set.
	Templates    *ProviderData
	ForTemplates bool
	// CloneRange is vmid_range, in the provider data for the template resource.
	CloneRange proxmox.VMIDRange
	// RangeIgnored says why a template range that was given is not in effect, or is "".
	RangeIgnored string
	// Command is what is known of the CLI's command.
	Command handover.Command
	// Endpoint is the configured endpoint, which separates the notes of clusters.
	Endpoint string
	// PreviousCluster is the name or CA of a cluster whose resources this one takes over, or "".
	PreviousCluster string
	// Defaults apply to attributes that a resource omits.
	Defaults Defaults
	// IgnoredChecks is ignore_checks.
	IgnoredChecks []forecast.Check
	// Timeouts apply if a resource sets none.
	Timeouts Timeouts
	// Facts is what the resources of this run tell each other. It is the client's store, or a branch of it.
	Facts *runfacts.Store
}

// MayManage reports whether a VMID is in the range of the guests or in that of the templates.
func (d *ProviderData) MayManage(vmid int) bool {
	return d.VMIDRange.Contains(vmid) || d.CloneRange.Contains(vmid) || (d.Templates != nil && d.Templates.VMIDRange.Contains(vmid))
}

// Fences tracks the fences that this run has read or performed.
func (d *ProviderData) Fences() *run.Fences { return runfacts.Of[run.Fences](d.Facts) }

// Run has what this run does with guests and other resources.
func (d *ProviderData) Run() *run.Run { return run.Of(d.Facts) }

// Deferred has the warnings that wait for the plan of a later resource.
func (d *ProviderData) Deferred() *run.Deferred { return runfacts.Of[run.Deferred](d.Facts) }

// Volumes tracks this run's plans for volumes and the disks that use them.
func (d *ProviderData) Volumes() *run.Volumes { return runfacts.Of[run.Volumes](d.Facts) }

// Defaults are the provider's defaults. An empty string means no default.
type Defaults struct {
	Node    string
	Storage string
	Bridge  string
	Pool    string
	// Replace says whether a new source replaces a guest.
	Replace string
	// OnKeyRemoval says whether the removal of an SSH key that stays valid fails the plan.
	OnKeyRemoval string
	// Reboot and WaitFor are the values for the guests that do not set reboot and wait_for.
	Reboot, WaitFor string
	// ReportInherited makes guests also report the settings that they do not configure.
	ReportInherited bool
}

// StorageOfClone returns the storage that a clone's or a restored guest's volumes are copied to, or
// "" if they keep the storages of their source. configured is the guest's own choice, or "".
func (d Defaults) StorageOfClone(configured string, linked bool) string {
	if linked {
		return ""
	}
	return cmp.Or(configured, d.Storage)
}

// Timeouts limit the duration of a resource's operations.
type Timeouts struct {
	Create time.Duration
	Read   time.Duration
	Update time.Duration
	Delete time.Duration
}

// DefaultTimeouts returns the timeouts that apply if neither the resource nor the provider sets
// any. A clone on slow storage takes many minutes; a read takes only a few calls.
func DefaultTimeouts() Timeouts {
	return Timeouts{
		Create: 30 * time.Minute,
		Read:   5 * time.Minute,
		Update: 30 * time.Minute,
		Delete: 15 * time.Minute,
	}
}

// RequireVMIDRange reports whether a VMID range is configured, and adds an error if not. Creating a
// guest requires one.
func (d *ProviderData) RequireVMIDRange(diags *diag.Diagnostics) bool {
	if d.VMIDRange.Configured() {
		return true
	}
	if d.ForTemplates {
		diags.AddError("No VMID range for templates is configured", d.RangeIgnored+templateRangeRemedy)
		return false
	}
	diags.AddError("No VMID range is configured", explain.RangeRemedy)
	return false
}

const templateRangeRemedy = "The provider creates, changes and destroys templates only inside a VMID range reserved for them, separate from vmid_range. " +
	"Set it in the provider block, for example template_range = { first = 9000, last = 9099 }, or in the environment: PROXMOX_TEMPLATE_RANGE=9000-9099."

// NodeFor returns the node through which to use a storage, where the configuration names none: the given one or, if
// that is offline or removed, another that shares the storage.
func (d *ProviderData) NodeFor(ctx context.Context, node, storage string) string {
	if d.Client == nil || node == "" {
		return node
	}
	view := d.Client.View
	inventory, _ := view.Inventory(ctx) // The check of the node reports any error.
	if !slices.Contains(inventory.OfflineNodes, node) && !view.IsRemoved(ctx, node) {
		return node
	}
	return view.NodeWith(ctx, node, storage)
}

// RequireNode returns the configured node or the provider's default node. If neither is set, it
// adds an attribute error.
func (d *ProviderData) RequireNode(configured string, at path.Path, diags *diag.Diagnostics) string {
	if configured != "" {
		return configured
	}
	if d.Defaults.Node == "" {
		diags.AddAttributeError(at, "No node is configured", "Set this attribute, or set a default with defaults.node in the provider block or PROXMOX_NODE in the environment.")
	}
	return d.Defaults.Node
}

// client returns the API client, or adds an error that explains why there is none.
func (d *ProviderData) client(diags *diag.Diagnostics) *proxmox.Client {
	if d != nil && d.Client != nil {
		return d.Client
	}
	if d == nil || len(d.Unknown) == 0 {
		diags.AddError("The provider is not configured", "Terraform used the provider before configuring it. This is a bug in the provider or the CLI.")
		return nil
	}
	diags.AddError("The provider's configuration is not known yet",
		fmt.Sprintf("%s of the provider block %s on something that does not exist yet, so the provider cannot connect to Proxmox VE. "+
			"Apply what it depends on first, for example with -target, or set a fixed value in the provider block.",
			strings.Join(d.Unknown, ", "), explain.Plural(len(d.Unknown), "depends", "depend")))
	return nil
}

// TimeoutFunc reads one of a resource's timeouts, such as plan.Timeouts.Create.
type TimeoutFunc func(ctx context.Context, otherwise time.Duration) (time.Duration, diag.Diagnostics)

// WithTimeout returns a context with the resource's own timeout, falling back to the provider's. The
// caller must call cancel.
func WithTimeout(ctx context.Context, own TimeoutFunc, otherwise time.Duration, diags *diag.Diagnostics) (bounded context.Context, cancel context.CancelFunc) {
	timeout, problems := own(ctx, otherwise)
	diags.Append(problems...)
	return context.WithTimeout(ctx, timeout)
}
