package proxmox

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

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
	// Quorate is set if the responding node has quorum.
	Quorate  bool
	Services map[string]HAResource
	// Nodes is the number of nodes that the manager knows. It is 0 until its first round.
	Nodes int
	// InMaintenance lists the nodes that the manager empties, and gives no guests.
	InMaintenance []string
}

// The states of an HA resource.
const (
	HAStarted  = "started"
	HAStopped  = "stopped"
	HADisabled = "disabled"
	HAIgnored  = "ignored"
	HAError    = "error"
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
		Quorate codec.Bool `json:"quorate"`
	}
	if err := json.Unmarshal(data, &entries); err != nil {
		return err
	}
	s.Services = map[string]HAResource{}
	for _, e := range entries {
		switch e.Type {
		case "quorum":
			s.Quorate = bool(e.Quorate)
		case "lrm":
			s.Nodes++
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
	return shared(ctx, v, viewKey[HAStatus]{viewID{what: "ha"}}, v.c.HA.Status)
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
