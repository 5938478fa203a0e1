package firewall

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

var vnetName = lazyregexp.New(`^[a-zA-Z][a-zA-Z0-9]{1,7}$`)

// vnetNotApplied explains that a VNet has a firewall only while it is in the applied SDN configuration.
func vnetNotApplied(name string) string {
	return fmt.Sprintf("the VNet %s does not exist, or is still pending: apply it with a proxmox_sdn_apply, and add that to this resource's depends_on", name)
}

// vnet rejects a VNet that is neither applied nor about to be.
func (c *check) vnet(ctx context.Context) {
	if c.scope.Kind != proxmox.FirewallVNet || c.client.View.IsPlanned(proxmox.VNetsPath, c.scope.VNet) {
		return
	}
	if _, err := c.client.Firewall.Options(ctx, c.scope); apierrors.IsVNetNotApplied(err) {
		c.diags.AddAttributeError(path.Root("scope").AtName("vnet"), "The VNet is not applied", "The firewall cannot be written, because "+vnetNotApplied(c.scope.VNet)+".")
	}
}

// noVNetError means that a node with quorum does not have the VNet.
type noVNetError string

func (name noVNetError) Error() string { return vnetNotApplied(string(name)) }

// findVNet fails unless the firewall's VNet, if it has one, is applied.
func (j *job) findVNet(ctx context.Context) error {
	if j.scope.Kind != proxmox.FirewallVNet {
		return nil
	}
	there, err := j.client.FindWithQuorum(ctx, func(ctx context.Context) (bool, error) {
		_, err := j.client.Firewall.Options(ctx, j.scope)
		if err = j.client.Objects.UnlessHidden(ctx, err); apierrors.IsVNetNotApplied(err) {
			return false, nil
		}
		return err == nil, err
	})
	if err == nil && !there {
		return noVNetError(j.scope.VNet)
	}
	return err
}
