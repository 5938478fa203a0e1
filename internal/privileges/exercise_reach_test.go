package privileges_test

import (
	"context"
	"net/http"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/fencing"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/agent"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Exercises for guests in the fence scope, and for firewalls.

func (s *subject) probe(ctx context.Context) (*proxmox.ProbeTarget, error) {
	return s.Gate.Probe(ctx, s.bench.agentVMID)
}

func exercisePing(ctx context.Context, s *subject) error {
	target, err := s.probe(ctx)
	if err != nil {
		return err
	}
	_, err = s.VMs.AgentResponds(ctx, target)
	return err
}

func exerciseService(ctx context.Context, s *subject) error {
	target, err := s.probe(ctx)
	if err != nil {
		return err
	}
	_, err = s.VMs.ServiceState(ctx, target, "ssh.service")
	return err
}

func exerciseGuestFile(ctx context.Context, s *subject) error {
	guest, _, err := agent.FindVM(ctx, s.Client, s.bench.agentVMID, "")
	if err == nil {
		_, err = agent.ReadFile(ctx, s.Client, guest, agent.FileRequest{Path: benchFile})
	}
	return err
}

func exerciseGuestCommand(ctx context.Context, s *subject) error {
	guest, _, err := agent.FindVM(ctx, s.Client, s.bench.agentVMID, "")
	if err == nil {
		_, err = agent.RunCommand(ctx, s.Client, guest, agent.GuestCommand{Arguments: []string{"true"}})
	}
	return err
}

// fenceRequest returns a fence request for an unmanaged VM.
func (s *subject) fenceRequest(action fencing.Action) fencing.Request {
	return fencing.Request{Action: action, Node: "pve1", VMID: s.vmid, Foreign: true, NICs: []string{"net0"}}
}

// exerciseStop stops a VM that HA manages.
func exerciseStop(ctx context.Context, s *subject) error {
	if _, err := s.createVM(ctx, nil); err != nil {
		return err
	}
	sid := proxmox.HASID(guestconfig.KindVM, s.vmid)
	if err := s.bench.admin.Call(ctx, http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": sid, "state": "started"}, nil); err != nil {
		return err
	}
	if err := s.bench.awaitHAState(ctx, sid, proxmox.HAStarted); err != nil {
		return err
	}
	stop := s.fenceRequest(fencing.Stop)
	stop.RequireDurable = true
	_, _, err := fencing.Fence(ctx, s.Client, stop)
	return err
}

// awaitHAState waits until a guest reaches an HA state.
func (b *bench) awaitHAState(ctx context.Context, sid, state string) error {
	for {
		var status proxmox.HAStatus
		if err := b.admin.Call(ctx, http.MethodGet, "/cluster/ha/status/current", nil, &status); err != nil {
			return err
		}
		if status.Services[sid].State == state {
			return nil
		}
		if err := (proxmox.SystemClock{}).Sleep(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
}

// exerciseHA adds a VM to HA and removes it.
func exerciseHA(ctx context.Context, s *subject) error {
	guest, err := s.createVM(ctx, nil)
	if err != nil {
		return err
	}
	_, err = lifecycle.SetHA(ctx, s.Client, guest, func(map[string]string) (proxmox.ConfigUpdate, error) {
		return proxmox.ConfigUpdate{Set: map[string]string{"state": proxmox.HAStopped}}, nil
	}, lifecycle.PowerOptions{})
	if err != nil {
		return err
	}
	return lifecycle.ReleaseHA(ctx, s.Client, guest)
}

// exerciseReplicate replicates a VM's disk to another node, and removes the job.
func exerciseReplicate(ctx context.Context, s *subject) error {
	guest, err := s.createVM(ctx, byhand.Params{"scsi0": "local-zfs:1"})
	if err != nil {
		return err
	}
	to := []string{"pve2"}
	err = lifecycle.Replicate(ctx, s.Client, guest, to[0], to, func(map[string]string) (proxmox.ConfigUpdate, error) {
		return proxmox.ConfigUpdate{Set: map[string]string{"schedule": "*/5"}}, nil
	})
	if err != nil {
		return err
	}
	return lifecycle.StopReplicating(ctx, s.Client, guest, to, to)
}

func exerciseStart(ctx context.Context, s *subject) error {
	if _, err := s.createVM(ctx, nil); err != nil {
		return err
	}
	_, err := fencing.Unfence(ctx, s.Client, s.fenceRequest(fencing.Stop), fencing.Before{Guests: []fencing.Guest{{Kind: guestconfig.KindVM, VMID: s.vmid}}})
	return err
}

const (
	benchNIC     = "virtio=BC:24:11:00:00:01,bridge=vmbr0"
	benchNICDown = benchNIC + ",link_down=1"
)

func exerciseLinkDown(ctx context.Context, s *subject) error {
	if _, err := s.createVM(ctx, byhand.Params{"net0": benchNIC}); err != nil {
		return err
	}
	_, _, err := fencing.Fence(ctx, s.Client, s.fenceRequest(fencing.LinkDown))
	return err
}

func exerciseLinkUp(ctx context.Context, s *subject) error {
	if _, err := s.createVM(ctx, byhand.Params{"net0": benchNICDown}); err != nil {
		return err
	}
	_, err := fencing.Unfence(ctx, s.Client, s.fenceRequest(fencing.LinkDown), fencing.Before{LinksUp: []string{"net0"}})
	return err
}

// exerciseFenceNode fences pve2, which has a running VM.
func exerciseFenceNode(action fencing.Action) func(context.Context, *subject) error {
	return func(ctx context.Context, s *subject) error {
		if err := s.bench.admin.CreateVM(ctx, "pve2", s.vmid, byhand.Params{"name": "running"}); err != nil {
			return err
		}
		if err := s.bench.admin.Power(ctx, s.vmid, "start"); err != nil {
			return err
		}
		_, _, err := fencing.Fence(ctx, s.Client, fencing.Request{Action: action, Node: "pve2", Foreign: true, GuestTimeout: time.Minute})
		return err
	}
}

func exerciseGuestFirewall(ctx context.Context, s *subject) error {
	guest, err := s.createVM(ctx, nil)
	if err != nil {
		return err
	}
	if _, err := s.Gate.Marked(ctx, guestconfig.KindVM, guest.VMID); err != nil {
		return err
	}
	return exerciseFirewall(ctx, s, proxmox.FirewallScope{Kind: proxmox.FirewallVM, Node: "pve1", VMID: guest.VMID})
}

// permitFirewall gets the gate's permission for one change.
func (s *subject) permitFirewall(ctx context.Context, scope proxmox.FirewallScope) (proxmox.FirewallPermission, error) {
	if !scope.IsGuest() {
		return s.Gate.SharedFirewall(scope, true)
	}
	guest, err := s.Gate.Marked(ctx, guestconfig.KindVM, scope.VMID)
	if err != nil {
		return nil, err
	}
	return s.Gate.Own(ctx, guest)
}

// exerciseFirewall sets and reads rules and options and, except on a node, IP sets and aliases.
func exerciseFirewall(ctx context.Context, s *subject, scope proxmox.FirewallScope) error {
	fw, direction := s.Firewall, "in"
	if scope.Kind == proxmox.FirewallVNet {
		direction = "forward"
	}
	changes := []func(proxmox.FirewallPermission) error{
		func(p proxmox.FirewallPermission) error {
			return fw.Insert(ctx, p, scope, proxmox.FirewallRule{Type: direction, Action: "ACCEPT", Enabled: true})
		},
		func(p proxmox.FirewallPermission) error {
			return fw.SetOptions(ctx, p, scope, map[string]string{"enable": "0"}, nil, "")
		},
	}
	hasNames := scope.IsGuest() || scope.Kind == proxmox.FirewallCluster
	if hasNames {
		changes = append(changes,
			func(p proxmox.FirewallPermission) error { return fw.CreateSet(ctx, p, scope, "trusted") },
			func(p proxmox.FirewallPermission) error {
				return fw.AddMember(ctx, p, scope, "trusted", proxmox.FirewallMember{CIDR: "10.0.0.0/24"})
			},
			func(p proxmox.FirewallPermission) error {
				return fw.CreateAlias(ctx, p, scope, proxmox.FirewallAlias{Name: "office", CIDR: "10.0.1.0/24"})
			},
		)
	}
	for _, change := range changes {
		permission, err := s.permitFirewall(ctx, scope)
		if err != nil {
			return err
		}
		if err := change(permission); err != nil {
			return err
		}
	}
	if _, err := fw.Rules(ctx, scope); err != nil {
		return err
	}
	if _, err := fw.Options(ctx, scope); err != nil || !hasNames {
		return err
	}
	if _, _, err := fw.Members(ctx, scope, "trusted"); err != nil {
		return err
	}
	_, _, err := fw.Aliases(ctx, scope)
	return err
}

// exerciseClusterFirewall also covers security groups.
func exerciseClusterFirewall(ctx context.Context, s *subject) error {
	group := proxmox.FirewallScope{Kind: proxmox.FirewallGroup, Group: "web"}
	permission, err := s.permitFirewall(ctx, group)
	if err != nil {
		return err
	}
	if err := s.Firewall.CreateGroup(ctx, permission, group, "Web"); err != nil {
		return err
	}
	if _, err := s.Firewall.Rules(ctx, group); err != nil {
		return err
	}
	return exerciseFirewall(ctx, s, proxmox.FirewallScope{Kind: proxmox.FirewallCluster})
}

func exerciseFirewallLog(ctx context.Context, s *subject) error {
	if _, err := s.createVM(ctx, nil); err != nil {
		return err
	}
	guest, listed, err := s.View.Guest(ctx, s.vmid)
	if err != nil {
		return err
	}
	if !listed {
		return hidden("the VM", "VM.Audit")
	}
	_, _, err = s.Firewall.Log(ctx, proxmox.FirewallScope{Kind: proxmox.FirewallVM, VMID: s.vmid, Node: guest.Node}, proxmox.FirewallLogQuery{})
	return err
}

func exerciseNodeLog(ctx context.Context, s *subject) error {
	_, _, err := s.Firewall.Log(ctx, proxmox.FirewallScope{Kind: proxmox.FirewallNode, Node: "pve1"}, proxmox.FirewallLogQuery{})
	return err
}
