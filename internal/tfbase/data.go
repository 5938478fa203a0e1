package tfbase

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// ProviderData is what the provider's Configure hands every resource and data
// source.
type ProviderData struct {
	// Client talks to the cluster. It is nil while parts of the provider's
	// configuration are unknown, which can be so in a plan.
	Client *proxmox.Client
	// Unknown names the provider's attributes whose values are not known yet.
	Unknown []string
	// VMIDRange bounds the guests that may be made or changed.
	VMIDRange proxmox.VMIDRange
	// Templates is the same for the resource that makes templates, with their range;
	// there OfTemplates is set.
	Templates   *ProviderData
	OfTemplates bool
	// Defaults stand in for what a resource leaves out.
	Defaults Defaults
	// Timeouts apply where a resource sets none.
	Timeouts Timeouts
	// Fences are those that this run has read and performed.
	Fences FenceRun
	// Replacements are the guests that this run may replace.
	Replacements Replacements
	// Volumes are what this run has planned of volumes and their users.
	Volumes VolumeRun

	reuse reuse
	// claims are the objects that this run was planned to make.
	claims sync.Map
	// held are the objects that this run has read for its resources.
	held sync.Map
	// perRun are the values of [PerRun], by type.
	perRun sync.Map
	quorum quorum
}

// PerRun is the one value of a type that all resources of a run share, zero at first.
func PerRun[T any](d *ProviderData) *T {
	value, _ := d.perRun.LoadOrStore((*T)(nil), new(T))
	return value.(*T)
}

// Claim reports whether no other resource of this run was planned to make the object.
func (d *ProviderData) Claim(object string) bool {
	_, taken := d.claims.LoadOrStore(object, true)
	return !taken
}

// Hold notes that a resource of this run has the object.
func (d *ProviderData) Hold(object string) { d.held.Store(object, true) }

// IsHeld reports whether a resource of this run has the object.
func (d *ProviderData) IsHeld(object string) bool {
	_, held := d.held.Load(object)
	return held
}

// Defaults are the provider's defaults; an empty text means none.
type Defaults struct {
	Node    string
	Storage string
	Bridge  string
	Pool    string
	// ReportInherited has guests report the settings that they do not configure, too.
	ReportInherited bool
}

// Timeouts bound a resource's operations.
type Timeouts struct {
	Create time.Duration
	Read   time.Duration
	Update time.Duration
	Delete time.Duration
}

// DefaultTimeouts bound the operations where neither the resource nor the
// provider says anything. A clone on slow storage takes many minutes; a read
// is a few calls.
func DefaultTimeouts() Timeouts {
	return Timeouts{
		Create: 30 * time.Minute,
		Read:   5 * time.Minute,
		Update: 30 * time.Minute,
		Delete: 15 * time.Minute,
	}
}

// RequireVMIDRange reports whether a VMID range is configured, which whatever
// makes guests needs, and adds the error when none is.
func (d *ProviderData) RequireVMIDRange(diags *diag.Diagnostics) bool {
	if d.VMIDRange.Configured() {
		return true
	}
	if d.OfTemplates {
		diags.AddError("No VMID range for templates is configured", templateRangeRemedy)
		return false
	}
	diags.AddError("No VMID range is configured", explain.RangeRemedy)
	return false
}

const templateRangeRemedy = "The provider creates, changes and destroys templates only inside a VMID range reserved for them, separate from vmid_range. " +
	"Set it in the provider block, for example template_range = { first = 9000, last = 9099 }, or in the environment: PROXMOX_TEMPLATE_RANGE=9000-9099."

// RequireNode returns the node that a resource names, else the provider's
// default, and adds an error at the attribute when there is neither.
func (d *ProviderData) RequireNode(configured string, at path.Path, diags *diag.Diagnostics) string {
	if configured != "" {
		return configured
	}
	if d.Defaults.Node == "" {
		diags.AddAttributeError(at, "No node is configured", "Set it here, or for the whole provider as defaults.node or PROXMOX_NODE.")
	}
	return d.Defaults.Node
}

// client returns the client, or adds an error that says why there is none.
func (d *ProviderData) client(diags *diag.Diagnostics) *proxmox.Client {
	if d != nil && d.Client != nil {
		return d.Client
	}
	if d == nil || len(d.Unknown) == 0 {
		diags.AddError("The provider is not configured", "Its Configure did not run. This is a bug in the provider or the CLI.")
		return nil
	}
	diags.AddError("The provider's configuration is not known yet",
		fmt.Sprintf("%s of the provider block %s on something that does not exist yet, so the provider cannot connect to Proxmox VE. "+
			"Apply what it depends on first, for example with -target, or set a fixed value.",
			strings.Join(d.Unknown, ", "), explain.Plural(len(d.Unknown), "depends", "depend")))
	return nil
}

// OwnTimeout reads one of a resource's timeouts, such as plan.Timeouts.Create.
type OwnTimeout func(ctx context.Context, otherwise time.Duration) (time.Duration, diag.Diagnostics)

// Bounded bounds an operation by the resource's own timeout, where it has one, and
// otherwise by the provider's. Call cancel when it has ended.
func Bounded(ctx context.Context, own OwnTimeout, otherwise time.Duration, diags *diag.Diagnostics) (bounded context.Context, cancel context.CancelFunc) {
	timeout, problems := own(ctx, otherwise)
	diags.Append(problems...)
	return context.WithTimeout(ctx, timeout)
}
