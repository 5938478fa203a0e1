// Package fenceconfig contains the configuration shared by the fence resource and the fence action.
package fenceconfig

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-framework/types/basetypes"

	"terraform-provider-proxmox/internal/fencing"
	"terraform-provider-proxmox/internal/proxmox"
)

// Request holds the attributes of a fence in the Terraform configuration: the node or VM to fence, how to fence it, and
// under which conditions.
type Request struct {
	Action         types.String `tfsdk:"action"`
	Node           types.String `tfsdk:"node"`
	VMID           types.Int64  `tfsdk:"vmid"`
	UID            types.String `tfsdk:"uid"`
	NICs           types.Set    `tfsdk:"nics"`
	Foreign        types.Bool   `tfsdk:"foreign"`
	Timeout        types.String `tfsdk:"timeout"`
	GuestTimeout   types.String `tfsdk:"guest_timeout"`
	RequireDurable types.Bool   `tfsdk:"require_durable"`
	Precondition   types.Object `tfsdk:"precondition"`
	Attestation    types.String `tfsdk:"attestation"`
}

type precondition struct {
	Replication *replication `tfsdk:"replication"`
}

type replication struct {
	Job    types.String `tfsdk:"job"`
	MaxLag types.String `tfsdk:"max_lag"`
}

// The default timeouts.
const (
	DefaultTimeout      = "10m"
	DefaultGuestTimeout = "3m"
)

// Docs has the attribute descriptions, by name.
var Docs = map[string]string{
	"action": "The kind of fence: `vm.stop` stops a VM at once; `vm.link-down` disconnects network devices of a VM while it keeps running; `node.stop-guests` stops " +
		"all VMs and containers of a node; `node.shutdown` stops them and then shuts the node down.",
	"node": "The node to fence, or, for the `vm.*` actions, the node that the VM must be on. A node cannot be fenced through its own API: " +
		"set the provider's `endpoint` to another node.",
	"vmid": "The VMID of the VM to fence. Required for `vm.stop` and `vm.link-down`.",
	"uid": "The `uid` of the `proxmox_vm`, for a managed VM. If set, the fence fails for a VM with another uid. If omitted, any VM " +
		"managed by this provider is accepted.",
	"nics":    "The network devices that `vm.link-down` disconnects, such as `net0`.",
	"foreign": "Whether to allow fencing guests that this provider does not manage. The VMID or the node must be listed in the provider's `fence_scope`. Must be `true` to fence a node.",
	"timeout": "The timeout for performing and verifying the fence, or for undoing it. Defaults to `" + DefaultTimeout + "`.",
	"guest_timeout": "How long each guest of a node may take to shut down before it is stopped by force. This also applies to guests that HA manages. Defaults to `" + DefaultGuestTimeout +
		"`.",
	"require_durable": "Whether to fail if a stopped guest could start again by itself, for example because it has `onboot` enabled or its requested HA state " +
		"cannot be read. Being managed by HA does not cause a failure: HA is asked to stop the guest.",
	"attestation": "An operator's statement of who verified, and how, that the target is down, for a node or site that is lost. It counts only if the target cannot be reached: " +
		"the fence then succeeds with the state `attested`, without checking `precondition` or `require_durable`. A target that can be reached is fenced as usual. Remove it once the site is back.",
	"precondition": "Conditions that must be met before anything is stopped. A condition that cannot be verified counts as unmet.",
	"replication":  "Requires that the last run of a storage replication job succeeded, and optionally that its replica is recent.",
	"job":          "The ID of the replication job, such as `101-0`. If the job has failed since its last success, the condition is unmet, however recent the replica is.",
	"max_lag":      "How old the replica may be, such as `5m`. Defaults to no limit.",
}

// ActionNames returns the validator for the action attribute.
func ActionNames() validator.String {
	return stringvalidator.OneOf(string(fencing.Stop), string(fencing.LinkDown),
		string(fencing.StopGuests), string(fencing.Shutdown))
}

// Check adds an error for each attribute that the chosen fence action requires but lacks, or does not accept. It makes
// no API call.
func (r Request) Check(diags *diag.Diagnostics) {
	if !r.Attestation.IsNull() && !r.Attestation.IsUnknown() && strings.TrimSpace(r.Attestation.ValueString()) == "" {
		diags.AddAttributeError(path.Root("attestation"), "The attestation is empty", "Say who verified, and how, that the target is down. For no attestation, set it to null.")
	}
	if r.Action.IsUnknown() || r.Action.IsNull() {
		return
	}
	action := fencing.Action(r.Action.ValueString())
	wants := func(name string, value interface{ IsNull() bool }, wanted bool) {
		if value.IsNull() == wanted {
			verb := "requires"
			if !wanted {
				verb = "does not accept"
			}
			diags.AddAttributeError(path.Root(name), "Invalid attributes for the fence action", fmt.Sprintf("%s %s %s.", action, verb, name))
		}
	}
	wants("vmid", r.VMID, !action.IsNodeAction())
	wants("nics", r.NICs, action == fencing.LinkDown)
	if action.IsNodeAction() {
		wants("uid", r.UID, false)
	}
}

// CheckScope rejects, at plan time, a target outside the provider's fence scope.
func (r Request) CheckScope(scope proxmox.FenceScope, diags *diag.Diagnostics) {
	action := fencing.Action(r.Action.ValueString())
	if r.Action.IsUnknown() || r.Foreign.IsUnknown() || r.Node.IsUnknown() || r.VMID.IsUnknown() {
		return
	}
	switch {
	case action.IsNodeAction() && !r.Foreign.ValueBool():
		diags.AddAttributeError(path.Root("foreign"), "Fencing a node requires foreign = true",
			"Fencing a node also stops guests that this provider does not manage. Nothing was stopped.")
	case action.IsNodeAction() && !slices.Contains(scope.Nodes, r.Node.ValueString()):
		diags.AddAttributeError(path.Root("node"), "The node is not in the fence scope", fmt.Sprintf(
			"List it in the provider block: fence_scope = { nodes = [%q] }. Nothing was stopped.", r.Node.ValueString()))
	case !action.IsNodeAction() && r.Foreign.ValueBool() && !slices.Contains(scope.VMIDs, int(r.VMID.ValueInt64())):
		diags.AddAttributeError(path.Root("vmid"), "The VM is not in the fence scope", fmt.Sprintf(
			"List it in the provider block: fence_scope = { vmids = [%d] }, or omit the foreign attribute if the provider manages the VM. Nothing was stopped.", r.VMID.ValueInt64()))
	}
}

// Fence converts the configuration to a [fencing.Request]. All values must be known.
func (r Request) Fence(ctx context.Context, diags *diag.Diagnostics) fencing.Request {
	f := fencing.Request{
		Action: fencing.Action(r.Action.ValueString()), Node: r.Node.ValueString(), VMID: int(r.VMID.ValueInt64()), UID: r.UID.ValueString(),
		Foreign: r.Foreign.ValueBool(), GuestTimeout: Duration(r.GuestTimeout, DefaultGuestTimeout), RequireDurable: r.RequireDurable.ValueBool(),
		Attestation: r.Attestation.ValueString(),
	}
	if !r.NICs.IsNull() {
		diags.Append(r.NICs.ElementsAs(ctx, &f.NICs, false)...)
		slices.Sort(f.NICs)
	}
	if r.Precondition.IsNull() {
		return f
	}
	var p precondition
	diags.Append(r.Precondition.As(ctx, &p, basetypes.ObjectAsOptions{})...)
	if p.Replication != nil {
		f.Precondition.Job, f.Precondition.MaxLag = p.Replication.Job.ValueString(), Duration(p.Replication.MaxLag, "0s")
	}
	return f
}

// WithTimeout returns a context limited by the request's timeout.
func (r Request) WithTimeout(ctx context.Context) (bounded context.Context, cancel context.CancelFunc) {
	return context.WithTimeout(ctx, Duration(r.Timeout, DefaultTimeout))
}

// Duration parses a duration attribute that has already been validated. If the attribute is null, it parses the
// argument otherwise instead.
func Duration(value types.String, otherwise string) time.Duration {
	text := value.ValueString()
	if value.IsNull() {
		text = otherwise
	}
	duration, _ := time.ParseDuration(text)
	return duration
}

// Describe describes a fence as a verb phrase, for error summaries.
func Describe(f fencing.Request) string {
	switch f.Action {
	case fencing.Stop:
		return fmt.Sprintf("stop VM %d on node %s", f.VMID, f.Node)
	case fencing.LinkDown:
		return fmt.Sprintf("take down links %v of VM %d", f.NICs, f.VMID)
	case fencing.StopGuests:
		return "stop the guests of node " + f.Node
	case fencing.Shutdown:
		return "shut down node " + f.Node
	}
	return string(f.Action)
}
