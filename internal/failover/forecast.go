package failover

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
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
	status proxmox.HAStatus
	rules  proxmox.HARules
	// services are the HA resources by VMID.
	services map[int]proxmox.HAResource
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
	listed, managed := map[int]proxmox.Resource{}, slices.Collect(maps.Keys(f.services))
	for _, guest := range guests {
		if listed[guest.VMID] = guest; guest.HAState != "" {
			managed = append(managed, guest.VMID)
		}
	}
	if vmids == nil {
		vmids = managed
	}
	var all []Forecast
	for _, vmid := range slices.Compact(slices.Sorted(slices.Values(vmids))) {
		guest := listed[vmid]
		guest.VMID = vmid
		all = append(all, f.forecast(ctx, guest))
	}
	return all, ctx.Err()
}

func newForecaster(ctx context.Context, client *proxmox.Client, maxLag time.Duration) (*forecaster, error) {
	replicas, err := NewReplicas(ctx, client, maxLag)
	if err != nil {
		return nil, err
	}
	f := &forecaster{Cluster: newCluster(client, replicas.nodes), services: map[int]proxmox.HAResource{}}
	f.replicas = replicas
	if f.status, err = client.View.HA(ctx); err == nil {
		f.rules, err = client.View.HARules(ctx)
	}
	if apierrors.IsPermission(err) {
		f.hidden = unknown("The token needs Sys.Audit on / to read HA's state and rules.")
		return f, nil
	}
	for sid, service := range f.status.Services {
		if _, vmid := proxmox.ParseHASID(sid); service.Requested != "" {
			f.services[vmid] = service
		}
	}
	f.rules, f.ofCluster = f.rules.InEffect(), f.checkCluster(ctx)
	return f, err
}

// checkCluster requires an armed HA manager, and quorum without one more node. Each node has one vote.
func (f *forecaster) checkCluster(ctx context.Context) obstacle {
	left := len(f.online) - 1
	switch {
	case f.status.Disarmed:
		return problem("HA is disarmed. Run \"ha-manager crm-command arm-ha\" on a node.")
	case 2*left > len(f.nodes):
		return obstacle{}
	case 2*left == len(f.nodes):
		switch breaksTie, err := f.client.Cluster.HasQDevice(ctx); {
		case err != nil:
			return unknown("The other nodes have quorum only with a QDevice, whose state cannot be read: %v.", err)
		case breaksTie:
			return obstacle{}
		}
	}
	return problem("Only %d of %d nodes would be online, and HA recovers nothing without quorum. Bring the other nodes online, or add a node or a QDevice.", left, len(f.nodes))
}

func (f *forecaster) forecast(ctx context.Context, listed proxmox.Resource) Forecast {
	result := Forecast{Guest: listed}
	if found := f.checkService(listed); found.text != "" {
		result.add(found)
		return result
	}
	g, err := ReadGuest(ctx, f.client, listed)
	if err != nil {
		result.add(unknown("The guest cannot be read: %v.", err))
		return result
	}
	g.Group = f.services[g.VMID].Group
	nodes := f.recoveryNodes(g)
	result.Verdict, result.ReplicaAge = f.Check(ctx, g, nodes), f.oldestReplica(ctx, g, nodes)
	switch {
	case len(nodes) == 0:
		result.add(problem("HA has no other node for it: each is offline, in maintenance mode, or excluded by an HA rule or group."))
	case len(result.Problems) > 0 && len(result.Nodes) > 0:
		result.add(problem("No strict HA rule or restricted HA group keeps it on %s and %s.", g.Node, strings.Join(result.Nodes, ", ")))
	}
	result.add(f.ofCluster)
	return result
}

// checkService requires a guest that can be read, and that the HA manager would recover.
func (f *forecaster) checkService(guest proxmox.Resource) obstacle {
	switch service, isManaged := f.services[guest.VMID]; {
	case guest.Node == "":
		return unknown("The guest does not exist, or the token lacks VM.Audit on it.")
	case f.hidden.isUnknown:
		return f.hidden
	case !isManaged:
		return problem("HA does not manage it. Set ha = {}.")
	case service.State == proxmox.HAError:
		return problem("It is in HA's error state. Apply ha.state = \"disabled\", fix the cause, and apply \"started\".")
	case service.Requested == proxmox.HADisabled, service.Requested == proxmox.HAIgnored:
		return problem("HA does not recover a guest in the state %s. Change ha.state.", service.Requested)
	case !slices.Contains(f.online, guest.Node):
		return unknown("Its node %s is not online, so its configuration cannot be read.", guest.Node)
	}
	return obstacle{}
}

// recoveryNodes returns the nodes among which the manager chooses by load. It takes the highest priority
// first, and only then drops the nodes of guests that this one must stay apart from.
func (f *forecaster) recoveryNodes(g Guest) []string {
	available := slices.DeleteFunc(slices.Clone(f.online), func(node string) bool { return node == g.Node || slices.Contains(f.status.InMaintenance, node) })
	nodes := f.rules.NodeRuleOf(g.VMID, g.Group).BestAmong(available)
	competitors := 0
	for _, other := range f.rules.ApartFrom(f.rules.TiedTo(g.VMID)) {
		switch service := f.services[other]; {
		case service.IsDown():
		case service.Node == g.Node:
			competitors++
		default:
			nodes = slices.DeleteFunc(nodes, func(node string) bool { return node == service.Node })
		}
	}
	if len(nodes) <= competitors {
		return nil
	}
	return nodes
}

func (f *forecaster) oldestReplica(ctx context.Context, g Guest, nodes []string) (oldest *time.Duration) {
	for _, node := range g.Targets {
		job, now, err := f.replicas.jobTo(ctx, g, node)
		if age, exists := job.Lag(now); err == nil && exists && slices.Contains(nodes, node) && (oldest == nil || age > *oldest) {
			oldest = &age
		}
	}
	return oldest
}
