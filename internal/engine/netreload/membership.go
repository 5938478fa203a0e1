package netreload

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// ConfirmMembership fails if a node is no longer in its cluster after a reload. Such a node still responds. The wait
// outlasts the resource's timeout, which is also the limit of an outage, and so may be short.
func ConfirmMembership(ctx context.Context, client *proxmox.Client, node string) error {
	ctx = context.WithoutCancel(ctx)
	totem, _ := client.View.List(ctx, "/cluster/config/totem", nil, nil) // Without it, corosync's defaults apply.
	members, _ := client.View.List(ctx, "/cluster/config/nodes", nil, nil)
	delay := timeToNotice(append(slices.Clone(totem), nil)[0], len(members))
	ctx, cancel := context.WithTimeout(ctx, delay+DefaultOutageLimit)
	defer cancel()
	if err := client.Clock.Sleep(ctx, delay); err != nil {
		return err
	}
	status, err := client.Cluster.Status(ctx)
	if err != nil {
		return fmt.Errorf("the network was changed, but it is unknown whether node %s is still in its cluster. Check `pvecm status`: %w", node, err)
	}
	if status.Quorate && slices.ContainsFunc(status.Nodes, func(each proxmox.ClusterNode) bool { return each.Name == node && each.Online }) {
		return nil
	}
	return fmt.Errorf("the network was changed, and node %s has left its cluster since, so corosync has probably lost its link. Nothing was reverted. "+
		"With HA active, the node resets itself. Log in to the node, correct /etc/network/interfaces, and run `ifreload -a`. Then correct the configuration", node)
}

// timeToNotice returns how long corosync needs to drop a node: its timeouts for the token and for the consensus, and a margin.
func timeToNotice(totem proxmox.Object, nodes int) time.Duration {
	milliseconds := func(key string, otherwise int) int {
		value, err := strconv.Atoi(totem[key])
		if err != nil {
			return otherwise
		}
		return value
	}
	const defaultToken, defaultCoefficient, margin = 3000, 650, 8 * time.Second
	token := milliseconds("token", defaultToken) + max(0, nodes-2)*milliseconds("token_coefficient", defaultCoefficient)
	return time.Duration(token+milliseconds("consensus", token+token/5))*time.Millisecond + margin
}
