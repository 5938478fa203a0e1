package proxmox

import (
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

// HAService reads the HA manager, and tells it which guests to manage.
type HAService struct{ c *Client }

// HAPatience is how long the HA manager is given before it is asked again: its round takes
// ten seconds.
const HAPatience = 45 * time.Second

// HAManaged is what a guest's status says of HA. It takes no more than VM.Audit,
// but does not tell what the manager is asked for.
type HAManaged struct {
	// Managed is false for a resource that HA ignores, as for a guest that HA does
	// not know.
	Managed codec.Bool `json:"managed"`
	// State is the manager's state, empty before it has looked.
	State string `json:"state"`
}

// HAStatus is the manager's view of its resources, by id ("vm:101").
type HAStatus struct {
	// Quorate tells whether the node that answers is in touch with most nodes.
	Quorate  bool
	Services map[string]HAResource
}

// The states that a resource can be asked to have.
const (
	HAStarted  = "started"
	HAStopped  = "stopped"
	HADisabled = "disabled"
	HAIgnored  = "ignored"
	HAError    = "error"
)

// HAResource is a guest under HA.
type HAResource struct {
	SID  string `json:"sid"`
	Node string `json:"node"`
	// Requested is what the manager is asked for: "started", "stopped",
	// "disabled" or "ignored". It is empty while the manager forgets a guest that HA is
	// not to manage any more.
	Requested string `json:"request_state"`
	// State is the manager's, empty before it has looked: "started", "stopped",
	// "request_stop", "error", "fence" …
	State string `json:"crm_state"`

	// The rest is configured, or PVE's default. PVE 9 has no groups, and PVE 8 no
	// Failback.
	MaxRestart  codec.Int   `json:"max_restart"`
	MaxRelocate codec.Int   `json:"max_relocate"`
	Failback    *codec.Bool `json:"failback"`
	Comment     string      `json:"comment"`
	Group       string      `json:"group"`
}

// Settings is what is configured, as PVE writes it, by the names of its parameters; nil
// where HA does not know the guest.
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

// HASID is the id of a guest's HA resource.
func HASID(kind guestconfig.Kind, vmid int) string {
	prefix := "vm:"
	if kind == guestconfig.KindContainer {
		prefix = "ct:"
	}
	return prefix + strconv.Itoa(vmid)
}

// UnmarshalJSON reads PVE's list, in which quorum, master, agents and services
// stand side by side.
func (s *HAStatus) UnmarshalJSON(data []byte) error {
	var entries []struct {
		HAResource
		Type    string     `json:"type"`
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
		case "service":
			s.Services[e.SID] = e.HAResource
		}
	}
	return nil
}

// HA is the manager's view of its resources, shared by all who read it within the
// view's life; it needs Sys.Audit on /.
func (v *View) HA(ctx context.Context) (HAStatus, error) {
	return shared(ctx, v, viewKey[HAStatus]{viewPlace{what: "ha"}}, v.c.HA.Status)
}

// Status reads requested and actual states of all resources; it needs Sys.Audit
// on /.
func (s *HAService) Status(ctx context.Context) (HAStatus, error) {
	var status HAStatus
	err := s.c.get(ctx, at("cluster", "ha", "status", "current"), nil, &status)
	return status, err
}

// Add has the manager manage a guest. It needs Sys.Console on /, as all changes of HA do.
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

// Change changes what is configured of a guest that the manager manages.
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

// Remove has the manager forget a guest, which it does in its next round. The guest goes on
// as it is. PVE 9 takes it out of the rules that name it, too.
func (s *HAService) Remove(ctx context.Context, own *Owned) error {
	granted, err := own.spend()
	if err != nil {
		return err
	}
	return s.mutate(ctx, granted, http.MethodDelete, at("cluster", "ha", "resources", HASID(granted.kind, granted.vmid)), url.Values{})
}

// RemoveKeepingRules is [HAService.Remove] for a guest that comes back under HA: the rules
// go on naming it. A PVE without that choice rejects the parameter ([apierrors.UnknownParams]).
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
	return s.c.call(granted.guard(ctx, params), method, path, params, nil)
}

// WantsUp reports whether the manager is asked to have the guest running.
func (r HAResource) WantsUp() bool { return r.Requested == HAStarted || r.Requested == "enabled" }

// IsDown reports whether manager and request agree that the guest stays stopped.
func (r HAResource) IsDown() bool { return !r.WantsUp() && r.State == HAStopped }

// HABinding is what keeps a guest under HA on some nodes: the manager moves one back
// that is elsewhere.
type HABinding struct {
	// Name is the rule's, or the group's; "" where nothing binds the guest.
	Name  string
	Nodes []string
}

// Allows reports whether the guest may stay on a node.
func (b HABinding) Allows(node string) bool { return b.Name == "" || slices.Contains(b.Nodes, node) }

// Binding finds the strict node-affinity rule of a guest, before PVE 9 its restricted
// group. It needs Sys.Audit on /.
func (s *HAService) Binding(ctx context.Context, kind guestconfig.Kind, vmid int) (HABinding, error) {
	var rules []struct {
		Name    string     `json:"rule"`
		Nodes   string     `json:"nodes"`
		Strict  codec.Bool `json:"strict"`
		Disable codec.Bool `json:"disable"`
	}
	err := s.c.get(ctx, at("cluster", "ha", "rules"), url.Values{"type": {"node-affinity"}, "resource": {HASID(kind, vmid)}}, &rules)
	if apierrors.IsNotImplemented(err) {
		return s.groupOf(ctx, kind, vmid)
	}
	for _, rule := range rules {
		if bool(rule.Strict) && !bool(rule.Disable) {
			return HABinding{rule.Name, haNodes(rule.Nodes)}, nil
		}
	}
	return HABinding{}, err
}

// HAGroup is a group of nodes that guests under HA are kept on, before PVE 9.
type HAGroup struct {
	Name  string `json:"group"`
	Nodes string `json:"nodes"`
	// Restricted groups let their guests run on no other node.
	Restricted codec.Bool `json:"restricted"`
}

// Preferred are the nodes of the group that its guests go to as long as one is there: those
// of the highest priority.
func (g HAGroup) Preferred() []string {
	var preferred []string
	highest := -1
	for each := range strings.SplitSeq(g.Nodes, ",") {
		node, text, _ := strings.Cut(strings.TrimSpace(each), ":")
		switch priority, _ := strconv.Atoi(text); {
		case priority > highest:
			preferred, highest = []string{node}, priority
		case priority == highest:
			preferred = append(preferred, node)
		}
	}
	return preferred
}

// Groups lists the groups. PVE 9 refuses it: it has made rules of them. It needs Sys.Audit
// on /.
func (s *HAService) Groups(ctx context.Context) ([]HAGroup, error) {
	var groups []HAGroup
	err := s.c.get(ctx, at("cluster", "ha", "groups"), nil, &groups)
	return groups, err
}

func (s *HAService) groupOf(ctx context.Context, kind guestconfig.Kind, vmid int) (HABinding, error) {
	var resources []struct {
		SID   string `json:"sid"`
		Group string `json:"group"`
	}
	if err := s.c.get(ctx, at("cluster", "ha", "resources"), nil, &resources); err != nil {
		return HABinding{}, err
	}
	groups, err := s.Groups(ctx)
	if err != nil {
		return HABinding{}, err
	}
	for _, resource := range resources {
		for _, group := range groups {
			if resource.SID == HASID(kind, vmid) && resource.Group == group.Name && bool(group.Restricted) {
				return HABinding{group.Name, haNodes(group.Nodes)}, nil
			}
		}
	}
	return HABinding{}, nil
}

// haNodes are the nodes of a list such as "pve1:2,pve2", without their priorities.
func haNodes(list string) []string {
	nodes := strings.Split(list, ",")
	for i, each := range nodes {
		nodes[i], _, _ = strings.Cut(strings.TrimSpace(each), ":")
	}
	return nodes
}
