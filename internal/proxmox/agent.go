package proxmox

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// AgentInterface is a network interface as reported by the guest agent.
type AgentInterface struct {
	Name string
	// MAC is formatted as the guest reports it, usually in lower case. It may be empty.
	MAC string
	// IPs are the addresses with their prefix lengths.
	IPs []netip.Prefix
}

// AgentPing returns nil if the guest agent responds. PVE waits three seconds for an unresponsive
// agent ([IsAgentUnavailable]).
func (s *VMService) AgentPing(ctx context.Context, node string, vmid int) error {
	return s.c.call(ctx, http.MethodPost, s.path(node, vmid, "agent", "ping"), nil, nil)
}

// AgentInterfaces returns the network interfaces that the guest agent reports, including loopback.
func (s *VMService) AgentInterfaces(ctx context.Context, node string, vmid int) ([]AgentInterface, error) {
	var response struct {
		Result []struct {
			Name      string            `json:"name"`
			MAC       string            `json:"hardware-address"`
			Addresses []reportedAddress `json:"ip-addresses"`
		} `json:"result"`
	}
	if err := s.c.get(ctx, s.path(node, vmid, "agent", "network-get-interfaces"), nil, &response); err != nil {
		return nil, err
	}
	interfaces := make([]AgentInterface, len(response.Result))
	for i, entry := range response.Result {
		interfaces[i] = AgentInterface{Name: entry.Name, MAC: entry.MAC, IPs: prefixesOf(entry.Addresses)}
	}
	return interfaces, nil
}

// cloudInitResult is the file that cloud-init writes when it finishes. Its directory is empty at
// the start of each boot.
const cloudInitResult = "/run/cloud-init/result.json"

// CloudInitError contains the errors that cloud-init reported in a guest.
type CloudInitError struct {
	VMID   int
	Errors []string
}

func (e *CloudInitError) Error() string {
	var text strings.Builder
	fmt.Fprintf(&text, "cloud-init failed in VM %d", e.VMID)
	for _, each := range e.Errors {
		text.WriteString("\n  " + each)
	}
	return text.String()
}

// CloudInitDone reports, through the guest agent, whether cloud-init has finished since the guest
// booted. Failures of cloud-init are returned as a [*CloudInitError]. It needs
// VM.GuestAgent.FileRead (PVE 8: VM.Monitor).
func (s *VMService) CloudInitDone(ctx context.Context, node string, vmid int) (bool, error) {
	content, err := s.agentFile(ctx, node, vmid, cloudInitResult)
	if apierrors.IsNoAgentFile(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	var result struct {
		V1 struct {
			Errors []string `json:"errors"`
		} `json:"v1"`
	}
	if !json.Valid([]byte(content)) {
		return false, nil // The file is still being written.
	}
	if err := json.Unmarshal([]byte(content), &result); err != nil {
		return false, fmt.Errorf("%s of VM %d: %w", cloudInitResult, vmid, err)
	}
	if len(result.V1.Errors) > 0 {
		return true, &CloudInitError{VMID: vmid, Errors: result.V1.Errors}
	}
	return true, nil
}

// ProbeTarget is a permission to query the agent of a guest that is managed or in the fence scope.
type ProbeTarget struct {
	node   string
	vmid   int
	config *guestconfig.Config
}

// Config returns the configuration that the gate read.
func (p *ProbeTarget) Config() *guestconfig.Config { return p.config }

// Probe grants permission to query a VM's agent. It rejects VMs that are neither managed nor in the
// fence scope.
func (g *Gate) Probe(ctx context.Context, vmid int) (*ProbeTarget, error) {
	guest := Guest{Kind: guestconfig.KindVM, VMID: vmid}
	if !slices.Contains(g.c.options.FenceScope.VMIDs, vmid) {
		return g.ProbeManaged(ctx, guest)
	}
	target, err := g.FenceTarget(ctx, guest)
	if err != nil {
		return nil, err
	}
	return &ProbeTarget{target.config.Node, vmid, target.config}, nil
}

// ProbeManaged grants permission to query a managed guest, whose UID may be empty.
func (g *Gate) ProbeManaged(ctx context.Context, guest Guest) (*ProbeTarget, error) {
	own, err := g.ownMarked(ctx, guest)
	if err != nil {
		return nil, err
	}
	return &ProbeTarget{own.Node(), guest.VMID, own.Config()}, nil
}

// unitName matches systemd unit names. A leading hyphen is excluded, because systemctl would take
// it as an option.
var unitName = lazyregexp.New(`^[A-Za-z0-9_.][A-Za-z0-9_.:@\\-]*$`)

// IsUnitName reports whether name is a valid systemd unit name.
func IsUnitName(name string) bool { return len(name) <= 255 && unitName.MatchString(name) }

// AgentResponds reports whether a VM's agent responds to a ping.
func (s *VMService) AgentResponds(ctx context.Context, p *ProbeTarget) (bool, error) {
	err := s.AgentPing(ctx, p.node, p.vmid)
	if apierrors.IsAgentUnavailable(err) {
		return false, nil
	}
	return err == nil, err
}

// ServiceState returns the state of a systemd unit in a VM as `systemctl is-active` prints it, such
// as "active", "inactive", "failed" or "activating". The command is fixed, and its arguments are
// passed to the agent as a list, without a shell.
func (s *VMService) ServiceState(ctx context.Context, p *ProbeTarget, unit string) (string, error) {
	if !IsUnitName(unit) {
		return "", fmt.Errorf("%q is not a valid systemd unit name", unit)
	}
	exit, err := s.ProbeCommand(ctx, p, []string{"systemctl", "is-active", "--", unit})
	if err != nil {
		return "", err
	}
	state := strings.TrimSpace(exit.Stdout)
	if state == "" {
		return "", fmt.Errorf("systemctl in VM %d exited with code %d without reporting a state: %s", p.vmid, exit.Code, strings.TrimSpace(exit.Stderr))
	}
	return state, nil
}

// ProbeCommand runs a command that is safe to repeat in a VM, without a shell, and waits until it
// has exited.
func (s *VMService) ProbeCommand(ctx context.Context, p *ProbeTarget, command []string) (*Exit, error) {
	process, err := s.startProcess(wire.Guarded(ctx), p.node, p.vmid, url.Values{"command": command})
	if err != nil {
		return nil, err
	}
	for {
		if exit, err := s.CommandExit(ctx, process); exit != nil || err != nil {
			return exit, err
		}
		if err := s.c.Clock.Sleep(ctx, firstPoll); err != nil {
			return nil, err
		}
	}
}

// reportedAddress is an interface address as reported from inside a guest.
type reportedAddress struct {
	Address string    `json:"ip-address"`
	Prefix  codec.Int `json:"prefix"`
}

// prefixesOf parses addresses and drops their zones. They come from the guest, so invalid ones are
// skipped.
func prefixesOf(reported []reportedAddress) []netip.Prefix {
	var prefixes []netip.Prefix
	for _, each := range reported {
		if address, err := netip.ParseAddr(each.Address); err == nil {
			prefixes = append(prefixes, netip.PrefixFrom(address, int(each.Prefix)))
		}
	}
	return prefixes
}
