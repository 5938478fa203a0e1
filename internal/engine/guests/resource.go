package guests

import (
	"context"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/identityschema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
)

// Resource implements the shared parts of a guest resource. The kind adds the schema.
type Resource struct {
	tfbase.ResourceBase
	Kind *Kind
}

// NewResource returns the named resource, for guests that can be adopted.
func NewResource(name string, k *Kind) Resource {
	// An adopted guest has no uid until the apply that writes its marker.
	return Resource{tfbase.ResourceBase{Name: name, MutableIdentity: true}, k}
}

// IdentitySchema returns the guest's identity. It excludes the node and the cluster, which may
// change.
func (r *Resource) IdentitySchema(_ context.Context, _ resource.IdentitySchemaRequest, resp *resource.IdentitySchemaResponse) {
	resp.IdentitySchema = identityschema.Schema{Attributes: map[string]identityschema.Attribute{
		"vmid": identityschema.Int64Attribute{RequiredForImport: true, Description: "The guest's VMID."},
		"uid":  identityschema.StringAttribute{OptionalForImport: true, Description: "The random id in the guest's marker (a line in its notes), or `adopt` to adopt an unmanaged guest."},
	}}
}

func (r *Resource) defaults() tfbase.Defaults {
	if r.Data == nil {
		return tfbase.Defaults{}
	}
	return r.Data.Defaults
}

// StopOptions returns the guest's shutdown timeout, and whether to force a stop after it.
func StopOptions(d settings.Document) (timeout time.Duration, force bool) {
	attributes := settings.Fields(d.Values["stop"])
	// The value is already validated. It is missing after an import, where the default is fine.
	timeout, err := time.ParseDuration(settings.TextOf(attributes["shutdown_timeout"]))
	if err != nil {
		timeout = time.Minute
	}
	flag, known := attributes["force"].(types.Bool)
	return timeout, !known || flag.IsNull() || flag.ValueBool()
}

// warn reports the warnings of a task, if it has any. heading names the guest.
func warn(diags *diag.Diagnostics, summary, heading string, warnings []string) {
	if len(warnings) > 0 {
		diags.AddWarning(summary, heading+":\n"+strings.Join(warnings, "\n"))
	}
}
