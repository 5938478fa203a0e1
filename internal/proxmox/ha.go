package proxmox

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// HAService reads the HA manager's state and configures which guests it manages.
type HAService struct{ c *Client }

// HARetryInterval is how long to wait for the HA manager before repeating a request. The manager's cycle
// takes ten seconds.
const HARetryInterval = 45 * time.Second

// HAManaged is the HA part of a guest's status. Reading it needs only VM.Audit, but it does not
// include the requested state.
type HAManaged struct {
	// Managed is false if the guest is not an HA resource, or is an ignored one.
	Managed codec.Bool `json:"managed"`
	// State is the manager's state for the guest. It is empty until the manager has processed it.
	State string `json:"state"`
}

// HAStatus is the manager's view of its resources, by ID ("vm:101").
type HAStatus struct {
	// Responder is the responding node, and Quorate is set if that has quorum.
	Responder string
	Quorate   bool
	Services  map[string]HAResource
	// Nodes is the number of nodes that the manager knows. It is 0 until its first round.
	Nodes int
	// InMaintenance lists the nodes that the manager empties, and gives no guests.
	InMaintenance []string
	// Disarmed is set while an operator has turned off fencing and recovery. DisarmMode is then "freeze" or "ignore".
	Disarmed   bool
	DisarmMode string
	// SilentManager is the manager's node if the manager has not worked for half a minute. SilentAgents lists the
	// nodes whose agent has not.
	SilentManager string
	SilentAgents  []string
}

// Service returns the resource of a VM or container, or the zero value.
func (s HAStatus) Service(vmid int) HAResource {
	return cmp.Or(s.Services[HASID(guestconfig.KindVM, vmid)], s.Services[HASID(guestconfig.KindContainer, vmid)])
}

// The states of an HA resource.
const (
	HAStarted  = "started"
	HAStopped  = "stopped"
	HADisabled = "disabled"
	HAIgnored  = "ignored"
	HAError    = "error"
	// HARequestStop is the state of a guest until its node has confirmed that it is stopped.
	HARequestStop = "request_stop"
	// HARecovery is the state of a failed node's guest while the manager finds no other node for it.
	HARecovery = "recovery"
	// HAFreeze is the state of a guest that the manager leaves alone while its node's agent is stopped.
	HAFreeze = "freeze"
	// HAMigrate is the state of a guest from the time that the manager accepts its migration.
	HAMigrate = "migrate"
	// HARelocate is that state for a container that the manager moves by itself.
	HARelocate = "relocate"
	// HARebalance is the state of a guest that is migrated before its start.
	HARebalance = "request_start_balance"
)

// HAResource is a guest managed by HA.
type HAResource struct {
	SID  string `json:"sid"`
	Node string `json:"node"`
	// Requested is the requested state: "started", "stopped", "disabled" or "ignored". It is empty
	// while the manager is dropping a guest that was removed from HA.
	Requested string `json:"request_state"`
	// State is the manager's state, such as "started", "stopped", "request_stop", "error" or
	// "fence". It is empty until the manager has processed the resource.
	State string `json:"crm_state"`

	// The remaining fields have their configured values or PVE's defaults. PVE 9 has no groups, and
	// PVE 8 has no Failback.
	MaxRestart  codec.Int   `json:"max_restart"`
	MaxRelocate codec.Int   `json:"max_relocate"`
	Failback    *codec.Bool `json:"failback"`
	Comment     string      `json:"comment"`
	Group       string      `json:"group"`
	// AutoRebalance is nil unless it is configured. See [HAService.FullStatus].
	AutoRebalance *codec.Bool `json:"auto-rebalance"`
}

// Settings returns the resource's configuration in PVE's format, by parameter name. It returns nil
// if the guest is not an HA resource.
func (r HAResource) Settings() map[string]string {
	if r.Requested == "" {
		return nil
	}
	settings := map[string]string{
		"state": r.Requested, "max_restart": strconv.Itoa(int(r.MaxRestart)), "max_relocate": strconv.Itoa(int(r.MaxRelocate)),
		"comment": r.Comment, "group": r.Group,
	}
	if r.Failback != nil {
		settings["failback"] = codec.FormatBool(bool(*r.Failback))
	}
	if r.AutoRebalance != nil {
		settings["auto-rebalance"] = codec.FormatBool(bool(*r.AutoRebalance))
	}
	maps.DeleteFunc(settings, func(_, value string) bool { return value == "" })
	return settings
}

// HASID returns the ID of a guest's HA resource.
func HASID(kind guestconfig.Kind, vmid int) string {
	prefix := "vm:"
	if kind == guestconfig.KindContainer {
		prefix = "ct:"
	}
	return prefix + strconv.Itoa(vmid)
}

// UnmarshalJSON decodes PVE's list, which mixes entries for quorum, master, agents and services.
func (s *HAStatus) UnmarshalJSON(data []byte) error {
	var entries []struct {
		HAResource
		Type    string     `json:"type"`
		Status  string     `json:"status"`
		Armed   string     `json:"armed-state"`
		Mode    string     `json:"resource_mode"`
		Quorate codec.Bool `json:"quorate"`
	}
	if err := json.Unmarshal(data, &entries); err != nil {
		return err
	}
	s.Services = map[string]HAResource{}
	for _, e := range entries {
		isSilent := strings.Contains(e.Status, "old timestamp")
		switch e.Type {
		case "master":
			if isSilent {
				s.SilentManager = e.Node
			}
		case "quorum":
			s.Responder, s.Quorate = e.Node, bool(e.Quorate)
		case "fencing":
			s.Disarmed, s.DisarmMode = strings.HasPrefix(e.Armed, "disarm"), e.Mode
		case "lrm":
			s.Nodes++
			if isSilent {
				s.SilentAgents = append(s.SilentAgents, e.Node)
			}
			if strings.HasPrefix(e.Status, e.Node+" (maintenance") {
				s.InMaintenance = append(s.InMaintenance, e.Node)
			}
		case "service":
			s.Services[e.SID] = e.HAResource
		}
	}
	return nil
}

// HA returns the cached status of the HA manager. It needs Sys.Audit on /.
func (v *View) HA(ctx context.Context) (HAStatus, error) {
	return shared(ctx, v, viewKey[HAStatus]{viewID{what: "ha"}}, v.c.HA.FullStatus)
}

// NodesInMaintenance returns the nodes in HA's maintenance mode, or none if the token cannot read that.
func (v *View) NodesInMaintenance(ctx context.Context) []string { return v.haModes(ctx).InMaintenance }

// DisarmMode returns [HAStatus.DisarmMode], or "" if the token cannot read that.
func (v *View) DisarmMode(ctx context.Context) string { return v.haModes(ctx).DisarmMode }

// haModes returns the part of the status that no change of a guest outdates.
func (v *View) haModes(ctx context.Context) HAStatus {
	modes, _ := shared(ctx, v, viewKey[HAStatus]{viewID{what: "maintenance"}}, func(ctx context.Context) (HAStatus, error) {
		status, err := v.HA(ctx)
		if apierrors.IsPermission(err) {
			return HAStatus{}, nil // Unlike an error, this is cached.
		}
		return HAStatus{InMaintenance: status.InMaintenance, DisarmMode: status.DisarmMode}, err
	})
	return modes
}

// FullStatus is [HAService.Status] with each resource's auto-rebalance, which the status of PVE 9 may omit.
func (s *HAService) FullStatus(ctx context.Context) (HAStatus, error) {
	status, err := s.Status(ctx)
	mayLack := func(r HAResource) bool { return r.Failback != nil && r.AutoRebalance == nil }
	if err != nil || !slices.ContainsFunc(slices.Collect(maps.Values(status.Services)), mayLack) {
		return status, err
	}
	var resources []HAResource
	err = s.c.get(ctx, at("cluster", "ha", "resources"), nil, &resources)
	for _, resource := range resources {
		if service, listed := status.Services[resource.SID]; listed {
			service.AutoRebalance = resource.AutoRebalance
			status.Services[resource.SID] = service
		}
	}
	return status, err
}

// Status reads the requested and actual states of all resources. It needs Sys.Audit on /.
func (s *HAService) Status(ctx context.Context) (HAStatus, error) {
	var status HAStatus
	err := s.c.get(ctx, at("cluster", "ha", "status", "current"), nil, &status)
	return status, err
}

// Add puts a guest under HA. Like all HA changes, it needs Sys.Console on /.
func (s *HAService) Add(ctx context.Context, own *Owned, u ConfigUpdate) error {
	granted, err := own.spend()
	if err != nil {
		return err
	}
	params := url.Values{"sid": {HASID(granted.kind, granted.vmid)}}
	for key, value := range u.Set {
		params.Set(key, value)
	}
	return s.mutate(ctx, granted, http.MethodPost, at("cluster", "ha", "resources"), params)
}

// Change updates a guest's HA settings.
func (s *HAService) Change(ctx context.Context, own *Owned, u ConfigUpdate) error {
	granted, err := own.spend()
	if err != nil {
		return err
	}
	params, err := u.params()
	if err != nil {
		return err
	}
	return s.mutate(ctx, granted, http.MethodPut, at("cluster", "ha", "resources", HASID(granted.kind, granted.vmid)), params)
}

// Remove removes a guest from HA, which takes effect in the manager's next cycle. The guest keeps
// its power state. PVE 9 also removes it from the HA rules.
func (s *HAService) Remove(ctx context.Context, own *Owned) error {
	granted, err := own.spend()
	if err != nil {
		return err
	}
	return s.mutate(ctx, granted, http.MethodDelete, at("cluster", "ha", "resources", HASID(granted.kind, granted.vmid)), url.Values{})
}

// RemoveKeepingRules is like [HAService.Remove], but keeps the guest in the HA rules because it
// will be added again. A PVE version without this option rejects the parameter
// ([apierrors.UnknownParams]).
func (s *HAService) RemoveKeepingRules(ctx context.Context, own *Owned) error {
	granted, err := own.spend()
	if err != nil {
		return err
	}
	params := url.Values{"purge": {codec.FormatBool(false)}}
	return s.mutate(ctx, granted, http.MethodDelete, at("cluster", "ha", "resources", HASID(granted.kind, granted.vmid)), params)
}

func (s *HAService) mutate(ctx context.Context, granted grant, method string, path wire.Route, params url.Values) error {
	defer s.c.View.Drop(granted.node)
	err := s.c.call(granted.guard(ctx, params), method, path, params, nil)
	granted.record(ctx, Write{Op: OpHA}, err)
	return err
}

// WantsUp reports whether the requested state is running.
func (r HAResource) WantsUp() bool { return r.Requested == HAStarted || r.Requested == "enabled" }

// IsDown reports whether the guest is stopped and not requested to run.
func (r HAResource) IsDown() bool { return !r.WantsUp() && r.State == HAStopped }
