package datacenter

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// checkNextIDRange rejects a new range without a VMID. Before 9.3, PVE accepts equal bounds.
func checkNextIDRange(ctx context.Context, c *objects.Change) {
	planned := c.Plan.Values["next_id"]
	upper, _ := settings.Field(planned, "upper").(types.Int64)
	if !settings.IsKnown(upper) {
		return
	}
	lower, _ := settings.Field(planned, "lower").(types.Int64)
	size := upper.ValueInt64() - max(lower.ValueInt64(), validators.MinVMID)
	if size > 0 {
		return
	}
	if version, _ := c.Client.Cluster.Version(ctx); size < 0 || version.AtLeast(9, 3) {
		c.Diags.AddAttributeError(settings.At("next_id").AtName("upper"), "The range of next_id is empty", "It excludes upper. Set upper above lower, which defaults to 100.")
	}
}

// checkRecreatedGuests rejects a next_id that may forbid the VMID of a guest which the run destroys and creates again.
func checkRecreatedGuests(ctx context.Context, c *objects.Change) {
	option, _ := c.Client.View.NextID(ctx) // After an error, the configured properties still count.
	change := proxmox.NextIDChange{Before: option, After: option}
	planned, prior := c.Plan.Values["next_id"], c.State.Values["next_id"]
	// A property that is in neither the plan nor the state keeps its value in PVE.
	managed := func(name string) (value attr.Value, isManaged bool) {
		if settings.IsUnknown(planned) {
			return planned, true
		}
		value = settings.Field(planned, name)
		return value, !settings.IsNull(value) || !settings.IsNull(settings.Field(prior, name))
	}
	for name, bound := range map[string]*codec.Int{"lower": &change.After.Lower, "upper": &change.After.Upper} {
		if value, isManaged := managed(name); isManaged {
			number, _ := value.(types.Int64)
			*bound = codec.Int(number.ValueInt64())
			change.HasUnknownBound = change.HasUnknownBound || settings.IsUnknown(value)
		}
	}
	for name, flag := range map[string]*codec.Bool{"unique": &change.After.Unique, "enforce": &change.After.Enforce} {
		if value, isManaged := managed(name); isManaged {
			*flag = codec.Bool(settings.IsTrue(value) || settings.IsUnknown(value))
		}
	}
	if vmid, why := c.Client.View.PlanNextID(change); why != "" {
		summary, detail := explain.ForbiddenRecreation(vmid, why)
		policy := forecast.Policy{Ignored: c.Data().IgnoredChecks}
		policy.Report(c.Diags, forecast.Cluster.Finds(path.Empty(), summary, detail))
	}
}
