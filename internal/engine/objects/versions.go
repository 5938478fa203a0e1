package objects

import (
	"context"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Versions is a range of versions of PVE; 0 means no limit.
type Versions struct {
	// Since is the first major version of PVE in the range.
	Since int
	// SinceMinor is the first minor version of that major version.
	SinceMinor int
	// Until is the last major version in the range.
	Until int
	// Instead is a sentence for the error message that explains what to use with other versions.
	Instead string
	// Converted optionally returns a sentence to show in place of Instead, for an object that an upgrade of PVE has
	// converted. It returns "" for other objects.
	Converted func(context.Context, *Change) string
}

// isRetired reports whether an upgrade of PVE has removed this type of object. The version alone does not decide
// that, because a newer version still serves the objects until all nodes are upgraded.
func (k *Kind) isRetired(ctx context.Context, client *proxmox.Client, version proxmox.Version) bool {
	if k.Versions.Until == 0 || version.Major <= k.Versions.Until {
		return false
	}
	// Any other error is ignored here, because the caller's own read reports it.
	_, err := client.View.List(ctx, k.List, nil, k.Query)
	return apierrors.IsNotFound(err) || apierrors.IsNotImplemented(err)
}

// isSupported reports whether the cluster's version has this type of object, and adds an error if not. It adds no
// error to the destroy of an object whose type an upgrade has removed, because that object is already gone.
func (k *Kind) isSupported(ctx context.Context, c *Change) bool {
	if k.Versions.Since+k.Versions.Until == 0 {
		return true
	}
	version, err := c.Client.Cluster.Version(ctx)
	if err != nil {
		explain.AddError(c.Diags, "read the version of Proxmox VE", err)
		return false
	}
	var needed string
	switch {
	case !version.AtLeast(k.Versions.Since, k.Versions.SinceMinor):
		needed = strings.TrimSuffix(fmt.Sprintf("%d.%d", k.Versions.Since, k.Versions.SinceMinor), ".0") + " or later"
	case !k.isRetired(ctx, c.Client, version):
		return true
	case !c.Plan.Exists():
		return false
	default:
		needed = fmt.Sprintf("%d or earlier", k.Versions.Until)
	}
	instead := k.Versions.Instead
	if k.Versions.Converted != nil {
		if converted := k.Versions.Converted(ctx, c); converted != "" {
			instead = converted
		}
	}
	c.Diags.AddError("This version of Proxmox VE has no "+k.plural(), fmt.Sprintf("This resource needs Proxmox VE %s, and the cluster runs %s. %s", needed, version, instead))
	return false
}
