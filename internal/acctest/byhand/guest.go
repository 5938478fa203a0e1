package byhand

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"
)

// Guest is an entry in the cluster's list of guests.
type Guest struct {
	VMID     int    `json:"vmid"`
	Node     string `json:"node"`
	Name     string `json:"name"`
	Type     string `json:"type"`
	Template int    `json:"template"`
	Lock     string `json:"lock"`
	Pool     string `json:"pool"`
	// Status is "unknown" until pvestatd has reported the guest.
	Status string `json:"status"`
}

// IsStub reports whether a guest in a node's list is the empty, locked entry that PVE writes before
// it starts the task that creates the guest. A busy node fails to start one task in a few hundred
// ("got no worker upid"). The entry then remains, and no token can remove it.
func (g Guest) IsStub() bool {
	return g.Lock != "" && (g.Name == fmt.Sprint("VM ", g.VMID) || g.Name == fmt.Sprint("CT", g.VMID))
}

// Guests lists the guests that are visible to the token.
func (h *Hand) Guests(ctx context.Context) ([]Guest, error) {
	var guests []Guest
	err := h.Call(ctx, http.MethodGet, "/cluster/resources", Params{"type": "vm"}, &guests)

	return guests, err
}

// Node returns a guest's node, or "" if the guest is not listed.
func (h *Hand) Node(ctx context.Context, vmid int) (string, error) {
	guests, err := h.Guests(ctx)
	if err != nil {
		return "", err
	}
	for _, guest := range guests {
		if guest.VMID == vmid {
			return guest.Node, nil
		}
	}

	return "", nil
}

// Config reads a VM's configuration. Numbers are returned as strings.
func (h *Hand) Config(ctx context.Context, vmid int) (map[string]string, error) {
	path, err := h.vmPath(ctx, vmid)
	if err != nil {
		return nil, err
	}
	var raw map[string]any
	if err := h.Call(ctx, http.MethodGet, path+"/config", nil, &raw); err != nil {
		return nil, err
	}

	config := make(map[string]string, len(raw))
	for key, value := range raw {
		config[key] = text(value)
	}

	return config, nil
}

// text prints numbers without an exponent: JSON numbers decode to float64.
func text(value any) string {
	if number, ok := value.(float64); ok {
		return strconv.FormatFloat(number, 'f', -1, 64)
	}

	return fmt.Sprint(value)
}

// Configure changes a VM's configuration; a nil value deletes the key.
func (h *Hand) Configure(ctx context.Context, vmid int, changes Params) error {
	path, err := h.vmPath(ctx, vmid)
	if err != nil {
		return err
	}

	params := Params{}
	var deletions []string
	for key, value := range changes {
		if value == nil {
			deletions = append(deletions, key)
			continue
		}
		params[key] = value
	}
	if len(deletions) > 0 {
		params["delete"] = strings.Join(deletions, ",")
	}

	return h.Call(ctx, http.MethodPut, path+"/config", params, nil)
}

// Status reads whether a VM is running or stopped.
func (h *Hand) Status(ctx context.Context, vmid int) (string, error) {
	path, err := h.vmPath(ctx, vmid)
	if err != nil {
		return "", err
	}
	var status struct {
		Status string `json:"status"`
	}
	err = h.Call(ctx, http.MethodGet, path+"/status/current", nil, &status)

	return status.Status, err
}

// Power sends a power command (start, stop, suspend, resume) and waits for it.
func (h *Hand) Power(ctx context.Context, vmid int, command string) error {
	path, err := h.vmPath(ctx, vmid)
	if err != nil {
		return err
	}

	return h.Task(ctx, http.MethodPost, path+"/status/"+command, nil)
}

// Clone creates a full clone of a VM or template and waits for it.
func (h *Hand) Clone(ctx context.Context, source, vmid int, name string, extra Params) error {
	path, err := h.vmPath(ctx, source)
	if err != nil {
		return err
	}
	params := Params{"newid": vmid, "name": name, "full": 1}
	maps.Copy(params, extra)

	return h.Task(ctx, http.MethodPost, path+"/clone", params)
}

// CreateVM creates an empty VM without disks and waits for it.
func (h *Hand) CreateVM(ctx context.Context, node string, vmid int, params Params) error {
	all := Params{"vmid": vmid, "memory": 64}
	maps.Copy(all, params)

	return h.Task(ctx, http.MethodPost, "/nodes/"+node+"/qemu", all)
}

// Destroy stops and deletes a guest, regardless of its owner. A missing guest is not an error.
func (h *Hand) Destroy(ctx context.Context, vmid int) error {
	guest, err := h.guest(ctx, vmid)
	if errors.Is(err, errNoGuest) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := h.Task(ctx, http.MethodPost, guest.Path()+"/status/stop", nil); err != nil && guest.Type == "qemu" {
		return err // Only for a VM, because stopping a stopped container always fails.
	}

	return h.Task(ctx, http.MethodDelete, guest.Path(), nil)
}

var errNoGuest = errors.New("no such guest")

// Path returns the guest's API path.
func (g Guest) Path() string { return fmt.Sprintf("/nodes/%s/%s/%d", g.Node, g.Type, g.VMID) }

func (h *Hand) guest(ctx context.Context, vmid int) (Guest, error) {
	guests, err := h.Guests(ctx)
	if err != nil {
		return Guest{}, err
	}
	for _, guest := range guests {
		if guest.VMID == vmid {
			return guest, nil
		}
	}

	return Guest{}, fmt.Errorf("guest %d: %w", vmid, errNoGuest)
}

// Pool returns a guest's pool, or "" if it has none.
func (h *Hand) Pool(ctx context.Context, vmid int) (string, error) {
	guest, err := h.guest(ctx, vmid)
	return guest.Pool, err
}

func (h *Hand) vmPath(ctx context.Context, vmid int) (string, error) {
	guest, err := h.guest(ctx, vmid)
	if err != nil {
		return "", err
	}
	guest.Type = "qemu"

	return guest.Path(), nil
}

// LiveVMs lists the current VMs of every node. The cluster's own list may be ten seconds old and
// lack the names of new guests.
func (h *Hand) LiveVMs(ctx context.Context) ([]Guest, error) { return h.live(ctx, "qemu") }

// LiveGuests is like [Hand.LiveVMs] but includes containers.
func (h *Hand) LiveGuests(ctx context.Context) ([]Guest, error) { return h.live(ctx, "qemu", "lxc") }

func (h *Hand) live(ctx context.Context, kinds ...string) ([]Guest, error) {
	var nodes []struct {
		Node   string `json:"node"`
		Status string `json:"status"`
	}
	if err := h.Call(ctx, http.MethodGet, "/nodes", nil, &nodes); err != nil {
		return nil, err
	}

	var all []Guest
	for _, node := range nodes {
		if node.Status == "offline" {
			continue
		}
		for _, kind := range kinds {
			guests, err := h.list(ctx, node.Node, kind)
			if err != nil {
				return nil, err
			}
			all = append(all, guests...)
		}
	}

	return all, nil
}

func (h *Hand) list(ctx context.Context, node, kind string) ([]Guest, error) {
	var guests []Guest
	err := h.List(ctx, "/nodes/"+node+"/"+kind, nil, &guests)
	for i := range guests {
		guests[i].Node, guests[i].Type = node, kind
	}

	return guests, err
}

// List reads a list of guests or of storage content. It retries after a 500, because the whole list
// fails, with various messages, if any guest is destroyed or stopped during the call.
func (h *Hand) List(ctx context.Context, path string, params Params, out any) error {
	for tries := 20; ; tries-- {
		err := h.Call(ctx, http.MethodGet, path, params, out)
		response, ok := errors.AsType[*StatusError](err)
		if tries == 0 || !ok || response.Status != http.StatusInternalServerError {
			return err
		}
	}
}
