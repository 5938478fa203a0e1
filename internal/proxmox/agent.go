package proxmox

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// AgentInterface is a network interface as the guest's agent reports it.
type AgentInterface struct {
	Name string
	// MAC is in the guest's spelling, mostly lower case; it may be empty.
	MAC string
	// IPs are the addresses with the length of their networks' prefixes.
	IPs []netip.Prefix
}

// AgentPing reports nil when the guest's agent answers. PVE waits three seconds
// for an agent that does not ([IsAgentUnavailable]).
func (s *VMService) AgentPing(ctx context.Context, node string, vmid int) error {
	return s.c.call(ctx, http.MethodPost, s.path(node, vmid, "agent", "ping"), nil, nil)
}

// AgentInterfaces asks the guest's agent for its network interfaces, the
// loopback one too.
func (s *VMService) AgentInterfaces(ctx context.Context, node string, vmid int) ([]AgentInterface, error) {
	var answer struct {
		Result []struct {
			Name      string        `json:"name"`
			MAC       string        `json:"hardware-address"`
			Addresses []toldAddress `json:"ip-addresses"`
		} `json:"result"`
	}
	if err := s.c.get(ctx, s.path(node, vmid, "agent", "network-get-interfaces"), nil, &answer); err != nil {
		return nil, err
	}
	interfaces := make([]AgentInterface, len(answer.Result))
	for i, entry := range answer.Result {
		interfaces[i] = AgentInterface{Name: entry.Name, MAC: entry.MAC, IPs: prefixesOf(entry.Addresses)}
	}
	return interfaces, nil
}

// cloudInitResult is what cloud-init writes when it has come to its end, at each
// boot: the directory is empty before.
const cloudInitResult = "/run/cloud-init/result.json"

// CloudInitError is what cloud-init in a guest says of its failure.
type CloudInitError struct {
	VMID   int
	Errors []string
}

func (e *CloudInitError) Error() string {
	text := fmt.Sprintf("cloud-init failed in VM %d", e.VMID)
	for _, each := range e.Errors {
		text += "\n  " + each
	}
	return text
}

// CloudInitDone asks the guest's agent whether cloud-init has come to its end
// since the guest booted. What failed there is a [*CloudInitError]. It needs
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
		return false, nil // It is being written.
	}
	if err := json.Unmarshal([]byte(content), &result); err != nil {
		return false, fmt.Errorf("%s of VM %d: %w", cloudInitResult, vmid, err)
	}
	if len(result.V1.Errors) > 0 {
		return true, &CloudInitError{VMID: vmid, Errors: result.V1.Errors}
	}
	return true, nil
}

func (s *VMService) agentFile(ctx context.Context, node string, vmid int, file string) (string, error) {
	var answer struct {
		Content string `json:"content"`
	}
	err := s.c.get(ctx, s.path(node, vmid, "agent", "file-read"), url.Values{"file": {file}}, &answer)
	return answer.Content, err
}

// ProbeTarget permits to ask a guest of ours, or one in the fence scope, through
// its agent.
type ProbeTarget struct {
	node   string
	vmid   int
	config *guestconfig.Config
}

// Config is the configuration that the gate read.
func (p *ProbeTarget) Config() *guestconfig.Config { return p.config }

// Probe permits to ask a VM through its agent: one of ours, or one in the fence
// scope. Every other is refused.
func (g *Gate) Probe(ctx context.Context, vmid int) (*ProbeTarget, error) {
	guest := Guest{Kind: guestconfig.KindVM, VMID: vmid}
	if !slices.Contains(g.c.options.FenceScope.VMIDs, vmid) {
		own, err := g.ownMarked(ctx, guest)
		if err != nil {
			return nil, err
		}
		return &ProbeTarget{own.Node(), vmid, own.Config()}, nil
	}
	target, err := g.FenceTarget(ctx, guest)
	if err != nil {
		return nil, err
	}
	return &ProbeTarget{target.config.Node, vmid, target.config}, nil
}

// unitName are the names of systemd's units; none begins with a hyphen, which
// would make it an option.
var unitName = regexp.MustCompile(`^[A-Za-z0-9_.][A-Za-z0-9_.:@\\-]*$`)

// IsUnitName reports whether a text can be the name of one of systemd's units.
func IsUnitName(name string) bool { return len(name) <= 255 && unitName.MatchString(name) }

// AgentAnswers asks a VM's agent for a sign of life.
func (s *VMService) AgentAnswers(ctx context.Context, p *ProbeTarget) (bool, error) {
	err := s.AgentPing(ctx, p.node, p.vmid)
	if apierrors.IsAgentUnavailable(err) {
		return false, nil
	}
	return err == nil, err
}

// ServiceState asks a VM's agent for the state of one of systemd's units, as
// `systemctl is-active` tells it: "active", "inactive", "failed", "activating" …
// The command is fixed, its arguments are a list and no shell reads them.
func (s *VMService) ServiceState(ctx context.Context, p *ProbeTarget, unit string) (string, error) {
	if !IsUnitName(unit) {
		return "", fmt.Errorf("%q is not the name of a unit of systemd", unit)
	}
	var began struct {
		PID codec.Int `json:"pid"`
	}
	command := url.Values{"command": {"systemctl", "is-active", "--", unit}}
	if err := s.c.call(wire.Guarded(ctx), http.MethodPost, s.path(p.node, p.vmid, "agent", "exec"), command, &began); err != nil {
		return "", err
	}
	query := url.Values{"pid": {strconv.FormatInt(int64(began.PID), 10)}}
	for {
		var status struct {
			Exited   codec.Bool `json:"exited"`
			ExitCode codec.Int  `json:"exitcode"`
			Out      codec.Text `json:"out-data"`
			Err      codec.Text `json:"err-data"`
		}
		if err := s.c.get(ctx, s.path(p.node, p.vmid, "agent", "exec-status"), query, &status); err != nil {
			return "", err
		}
		state := strings.TrimSpace(string(status.Out))
		switch {
		case bool(status.Exited) && state != "":
			return state, nil
		case bool(status.Exited):
			return "", fmt.Errorf("systemctl in VM %d ended with %d and told no state: %s", p.vmid, status.ExitCode, strings.TrimSpace(string(status.Err)))
		}
		if err := s.c.Clock.Sleep(ctx, firstPoll); err != nil {
			return "", err
		}
	}
}

// toldAddress is an address of an interface inside a guest.
type toldAddress struct {
	Address string    `json:"ip-address"`
	Prefix  codec.Int `json:"prefix"`
}

// prefixesOf reads addresses, without their zones. They are the guest's word: what is no
// address is left out.
func prefixesOf(told []toldAddress) []netip.Prefix {
	var prefixes []netip.Prefix
	for _, each := range told {
		if address, err := netip.ParseAddr(each.Address); err == nil {
			prefixes = append(prefixes, netip.PrefixFrom(address, int(each.Prefix)))
		}
	}
	return prefixes
}
