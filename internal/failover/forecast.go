package failover

import (
	"context"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// Forecast is what becomes of a guest if its node fails now.
type Forecast struct {
	Verdict
	// Guest has only the VMID if the token cannot see the guest.
	Guest proxmox.Resource
	// ReplicaAge is that of the oldest replica on the nodes that HA may choose, or nil if there is none.
	ReplicaAge *time.Duration
}

// forecaster is a [Cluster] with the state of its HA manager.
type forecaster struct {
	*Cluster
	manager
	// hidden is set if the token cannot read HA, and ofCluster if HA would recover no guest at all.
	hidden, ofCluster obstacle
}

// Forecasts returns a forecast for each VMID, or for each HA guest if vmids is nil, ordered by VMID. A
// replica may be maxLag old; 0 means no limit.
func Forecasts(ctx context.Context, client *proxmox.Client, vmids []int, maxLag time.Duration) ([]Forecast, error) {
	f, err := newForecaster(ctx, client, maxLag)
	if err != nil {
		return nil, err
	}
	guests, err := client.View.Guests(ctx)
	if err != nil {
		return nil, err
	}
	var managed []int
	for sid, service := range f.status.Services {
		if _, vmid := proxmox.ParseHASID(sid); service.Requested != "" {
			managed = append(managed, vmid)
		}
	}
	listed := map[int]proxmox.Resource{}
	for _, guest := range guests {
		if listed[guest.VMID] = guest; guest.HAState != "" {
			managed = append(managed, guest.VMID)
		}
	}
	wantsAll := vmids == nil
	if wantsAll {
		vmids = managed
	}
	var all []Forecast
	for _, vmid := range slices.Compact(slices.Sorted(slices.Values(vmids))) {
		guest := listed[vmid]
		guest.VMID = vmid
		forecast, hasVanished := f.forecast(ctx, guest)
		if !hasVanished || !wantsAll {
			all = append(all, forecast)
		}
	}
	return all, ctx.Err()
}

func newForecaster(ctx context.Context, client *proxmox.Client, maxLag time.Duration) (*forecaster, error) {
	replicas, err := NewReplicas(ctx, client, maxLag)
	if err != nil {
		return nil, err
	}
	f := &forecaster{Cluster: newCluster(client, replicas.nodes)}
	f.replicas = replicas
	if f.status, err = client.View.HA(ctx); err == nil {
		f.rules, err = client.View.HARules(ctx)
	}
	if apierrors.IsPermission(err) {
		f.hidden = unknown("The token needs Sys.Audit on / to read HA's state and rules.")
		return f, nil
	}
	f.rules, f.ofCluster = f.rules.InEffect(), f.checkCluster(ctx, f.status, len(f.online))
	return f, err
}

func (f *forecaster) forecast(ctx context.Context, listed proxmox.Resource) (_ Forecast, hasVanished bool) {
	result := Forecast{Guest: listed}
	if found := f.checkService(listed); found.text != "" {
		result.add(found)
		return result, false
	}
	g, err := ReadGuest(ctx, f.client, listed)
	if err != nil {
		result.add(unknown("The guest cannot be read: %v.", err))
		return result, f.client.HasVanished(ctx, listed.VMID, err)
	}
	g.Group = f.status.Service(g.VMID).Group
	available := slices.DeleteFunc(slices.Clone(f.online), func(node string) bool { return node == g.Node || slices.Contains(f.status.InMaintenance, node) })
	nodes := f.recoveryNodes(g, available)
	result.Verdict, result.ReplicaAge = f.Check(ctx, g, nodes), f.oldestReplica(ctx, g, nodes)
	switch {
	case len(nodes) == 0:
		result.add(problem("HA has no other node for it: each is offline, in maintenance mode, or excluded by %s.", f.limitsOf(g)))
	case len(result.Problems) > 0 && len(result.Nodes) > 0:
		result.add(problem("No strict HA rule or restricted HA group keeps it on %s and %s.", g.Node, strings.Join(result.Nodes, ", ")))
	}
	result.add(f.ofCluster)
	return result, false
}

// checkService requires a guest that can be read, and that the HA manager would recover.
func (f *forecaster) checkService(guest proxmox.Resource) obstacle {
	switch service := f.status.Service(guest.VMID); {
	case guest.Node == "":
		return unknown("The guest does not exist, or the token lacks VM.Audit on it.")
	case f.hidden.isUnknown:
		return f.hidden
	case service.Requested == "":
		return problem("HA does not manage it. Set ha = {}.")
	case service.State == proxmox.HAError:
		return problem("It is in HA's error state. " + gueststate.HAErrorRemedy + ".")
	case service.Requested == proxmox.HADisabled, service.Requested == proxmox.HAIgnored:
		return problem("HA does not recover a guest in the state %s. Change ha.state.", service.Requested)
	case service.State == proxmox.HARecovery:
		return problem("It is down, because HA has found no node to recover it on. %s", f.adviseRecovery(guest))
	case service.State == proxmox.HAFreeze:
		return problem("HA has frozen it, and does not recover it. %s", AdviseThaw(guest.Node))
	case !slices.Contains(f.online, guest.Node):
		return unknown("Its node %s is not online, so its configuration cannot be read.", guest.Node)
	}
	return obstacle{}
}

func (f *forecaster) oldestReplica(ctx context.Context, g Guest, nodes []string) (oldest *time.Duration) {
	for _, node := range g.Targets {
		job, now, err := f.replicas.jobTo(ctx, g, node)
		age, exists := job.Lag(now)
		if err != nil || !exists || !slices.Contains(nodes, node) {
			continue
		}
		if oldest == nil || age > *oldest {
			oldest = &age
		}
	}
	return oldest
}
