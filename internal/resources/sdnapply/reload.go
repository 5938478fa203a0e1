package sdnapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// reload applies the SDN, and waits until the nodes respond again. PVE's task succeeds even if it has cut one off.
func (a *activation) reload(ctx context.Context, nodes []string, changes []change) error {
	client := a.client
	probe := func(ctx context.Context) error { return probeNodes(ctx, client, nodes) }
	r := netreload.Reload{
		OutageLimit: a.outageLimit, Probe: probe,
		Start: func(ctx context.Context) error {
			_, err := client.Objects.Change(ctx, http.MethodPut, "/cluster/sdn", nil, nil)
			return err
		},
		Confirm: func(ctx context.Context) error {
			return client.Retry(ctx, func() (again bool, err error) {
				err = probe(ctx)
				return err != nil, err
			})
		},
	}
	err := r.Run(ctx)
	lockout, isLockout := errors.AsType[netreload.LockoutError](err)
	if a.mayBeApplied = r.HasStarted || isLockout; !isLockout {
		return err
	}
	silence, _ := errors.AsType[silenceError](lockout.Cause)
	result := "Proxmox VE has applied these changes, and has begun to reload the nodes"
	if !r.HasStarted {
		result = "No response has confirmed the request, so these changes are either applied or still pending"
	}
	return fmt.Errorf("the SDN has probably cut a node off: no response has come from %s since it was applied. Nothing was reverted, and a reboot keeps the new network.\n\n"+
		"To repair a node, log in at its console, delete the stanzas of the changed VNets from /etc/network/interfaces.d/sdn, and run `ifreload -a`. "+
		"Then correct the configuration, and apply it before any other change of the node's network, which would write those stanzas again. "+
		"If the nodes only need longer, set the resource's timeouts.\n\nThe last request failed with: %s\n\n%s:\n  %s",
		strings.Join(silence.nodes, ", "), err.Error(), result, strings.Join(textsOf(changes), "\n  "))
}

// silenceError has the nodes that do not respond, and the error of the first.
type silenceError struct {
	error
	nodes []string
}

// probeNodes returns a [silenceError], or nil if all nodes respond.
func probeNodes(ctx context.Context, client *proxmox.Client, nodes []string) error {
	errs := make([]error, len(nodes))
	var reads sync.WaitGroup
	for i, node := range nodes {
		reads.Go(func() { _, errs[i] = client.Nodes.Version(ctx, node) })
	}
	reads.Wait()
	var silence silenceError
	for i, err := range errs {
		if apierrors.CanKeepPolling(err) || (err != nil && ctx.Err() != nil) {
			silence = silenceError{cmp.Or(silence.error, err), append(silence.nodes, nodes[i])}
		}
	}
	if silence.error == nil {
		return nil
	}
	return silence
}

// failedReloads returns a line for each node whose last reload has failed. PVE's task for the SDN succeeds anyway, and a
// zone stays available if only its DHCP server or its routes are missing.
func failedReloads(ctx context.Context, client *proxmox.Client, nodes []string) (lines []string) {
	for _, node := range nodes {
		// Without the list, the status of the zones has to do.
		tasks, _ := client.Objects.TasksOf(ctx, proxmox.NodeTask{Node: node, Type: "srvreload", ID: "networking"})
		if len(tasks) > 0 && !tasks[0].Running && !tasks[0].Succeeded() {
			lines = append(lines, "node "+node+": "+strings.TrimSpace(tasks[0].Status))
		}
	}
	return lines
}
