package container

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// resourceFor returns the resource for the container in the first non-null value. A template is managed in
// the provider's template_range.
func (r *Resource) resourceFor(values ...tftypes.Value) *Resource {
	for _, value := range values {
		var attributes map[string]tftypes.Value
		if value.IsNull() || value.As(&attributes) != nil {
			continue
		}
		if attributes[ctmodel.AsTemplate].Equal(tftypes.NewValue(tftypes.Bool, true)) {
			return r.forTemplates()
		}
		break
	}
	return r
}

func (r *Resource) forTemplates() *Resource {
	other := *r
	if r.Data != nil && r.Data.Templates != nil {
		other.Data = r.Data.Templates
	}
	return &other
}

// convert turns a new, configured container into a template.
func (a *containerApply) convert(ctx context.Context) error {
	if err := a.Power.Set(ctx, lifecycle.PowerStopped); err != nil {
		return err
	}
	if err := lifecycle.MakeContainerTemplate(ctx, a.Client, a.Guest, a.Progress(ctx)); err != nil {
		return fmt.Errorf("convert it to a template: %w", err)
	}
	return a.Complete(ctx)
}
