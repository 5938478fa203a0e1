package network

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const (
	networkPath   = "/nodes/{node}/network"
	interfacePath = networkPath + "/{iface}"
	// upTimeout is how long an interface may take to come up after the node has applied it.
	upTimeout = 20 * time.Second
	// revertTimeout is the timeout for reverting a change, independent of the apply's own.
	revertTimeout = 2 * time.Minute
)

// interfaceChange is one change of an interface, from the first read to the final check.
type interfaceChange struct {
	client *proxmox.Client
	names  map[string]string
	// before is the node's network configuration before the change.
	before proxmox.NetworkConfig
	// sent is set once something was written.
	sent bool
}

// writeInterface writes an interface, applies the node's network configuration, and reverts the
// change if that fails. Without parameters it applies what a killed run left pending or failed to reload.
func writeInterface(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, params url.Values) error {
	w, end, err := beginInterfaceChange(ctx, client, plan)
	if err != nil {
		return err
	}
	defer end()
	was := w.before.Interface(w.names["iface"])
	switch {
	case was == nil:
		params.Set("type", pveTypeName(params.Get("type")))
		if !params.Has("autostart") {
			params.Set("autostart", "1")
		}
		err = w.send(ctx, http.MethodPost, params)
	case len(params) > 0:
		err = w.send(ctx, http.MethodPut, w.withCurrentValues(was, params))
	case w.before.PendingDiff == "" && !isDown(was) && found["applied"] != "0":
		return nil
	}
	if err != nil {
		return err
	}
	return w.apply(ctx)
}

// deleteInterface deletes an interface, applies the node's network configuration, and reverts the
// change if that fails.
func deleteInterface(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	w, end, err := beginInterfaceChange(ctx, client, state)
	if err != nil {
		return err
	}
	defer end()
	if err := w.send(ctx, http.MethodDelete, nil); err != nil {
		return err
	}
	return w.apply(ctx)
}

// beginInterfaceChange waits for this provider's other changes of the node's network, and fails if others
// have pending changes.
func beginInterfaceChange(ctx context.Context, client *proxmox.Client, d settings.Document) (w *interfaceChange, end func(), err error) {
	w = &interfaceChange{client: client, names: map[string]string{"node": d.Text("node"), "iface": d.Text("name")}}
	end, err = lockNetwork(ctx, client, d.Text("node"))
	if err != nil {
		return nil, nil, err
	}
	w.before, err = client.Nodes.NetworkConfig(ctx, d.Text("node"))
	if err == nil && !settings.IsTrue(d.Values["apply_waiting"]) {
		err = w.checkPendingChanges()
	}
	if err != nil {
		end()
		return nil, nil, err
	}
	return w, end, nil
}

// networkLocks has one lock for each client and node, because Proxmox VE keeps all pending changes of a
// node in one file.
var networkLocks sync.Map

type networkLockKey struct {
	client *proxmox.Client
	node   string
}

func lockNetwork(ctx context.Context, client *proxmox.Client, node string) (end func(), err error) {
	lock, _ := networkLocks.LoadOrStore(networkLockKey{client, node}, make(chan struct{}, 1))
	turn := lock.(chan struct{})
	select {
	case turn <- struct{}{}:
		return func() { <-turn }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("stopped waiting for other changes of the network of node %s: %w", node, ctx.Err())
	}
}

// checkPendingChanges returns an error if pending changes are, or may be, by someone else.
func (w *interfaceChange) checkPendingChanges() error {
	name := w.names["iface"]
	changes, ours := pendingChanges(w.before), lowerInterfaces(w.before, name)
	for _, change := range changes {
		for _, line := range change.lines {
			if key, ports, _ := strings.Cut(line, " "); key == "ovs_ports" && slices.Equal(change.owners, []string{name}) {
				for port := range strings.FieldsSeq(ports) {
					ours[port] = true // PVE rewrites the stanza of a port that leaves.
				}
			}
		}
	}
	for _, change := range changes {
		if slices.ContainsFunc(change.owners, func(owner string) bool { return !ours[owner] }) {
			return fmt.Errorf("node %s has pending network changes that someone else made or that cannot be attributed to %s, and they "+
				"would be applied too. Nothing was changed. Apply or revert them in the web interface, under System > "+
				"Network of the node, or set apply_waiting = true. The pending changes are:\n%s", w.names["node"], name, w.before.PendingDiff)
		}
	}
	return nil
}

// send sends a request for the interface. After a lost response it reads the pending changes to see
// whether the request arrived.
func (w *interfaceChange) send(ctx context.Context, method string, params url.Values) error {
	path := proxmox.ObjectPath(interfacePath)
	if method == http.MethodPost {
		path = networkPath
		params.Set("iface", w.names["iface"])
	}
	_, err := w.client.Objects.Change(ctx, method, path, w.names, params)
	w.sent = true
	if !apierrors.IsLostResponse(err) {
		return err
	}
	now, readErr := w.client.Nodes.NetworkConfig(ctx, w.names["node"])
	if readErr == nil && now.PendingDiff != w.before.PendingDiff {
		return nil
	}
	return errors.Join(err, readErr)
}

// withCurrentValues adds the current values that Proxmox VE would otherwise drop: an update without an address
// removes the address.
func (w *interfaceChange) withCurrentValues(was proxmox.Object, params url.Values) url.Values {
	deleted := strings.Split(params.Get("delete"), ",")
	for _, key := range []string{"type", "cidr", "cidr6", "gateway", "gateway6", "autostart"} {
		if was[key] != "" && !params.Has(key) && !slices.Contains(deleted, key) {
			params.Set(key, was[key])
		}
	}
	if slices.Contains(deleted, "autostart") {
		params.Set("autostart", "1")
	}
	// PVE erases the settings of bonds and ports that no bridge lists. It deletes before it sets.
	if joined := joinedPorts(w.before, was["iface"]); len(joined) > 0 && (params.Has("ovs_ports") || slices.Contains(deleted, "ovs_ports")) {
		params.Set("ovs_ports", strings.Join(append(strings.Fields(params.Get("ovs_ports")), joined...), " "))
	}
	return params
}

// pveTypeName returns Proxmox VE's name of an interface type.
func pveTypeName(known string) string {
	for name, each := range interfaceTypes {
		if each == known {
			return name
		}
	}
	return known
}

// apply applies the node's pending changes and waits until the interface is up.
func (w *interfaceChange) apply(ctx context.Context) error {
	err := w.reload(ctx)
	if err == nil {
		err = w.waitUntilUp(ctx)
	}
	if err == nil || !w.sent {
		return err
	}
	// The change must be reverted even if the apply has timed out.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), revertTimeout)
	defer cancel()
	if backErr := w.revert(ctx); backErr != nil {
		return fmt.Errorf("%w\n\nReverting the change failed too: %w. The change is still in the configuration of node %s: check System > "+
			"Network of that node before you apply anything else",
			err, backErr, w.names["node"])
	}
	return fmt.Errorf("%w\n\nThe change of %s was reverted", err, w.names["iface"])
}

// reload applies the node's pending changes. PVE no longer lists them as pending even if that fails.
func (w *interfaceChange) reload(ctx context.Context) error {
	return w.client.Objects.RunTask(ctx, reloadOf(w.names["node"]))
}

// waitUntilUp waits until no changes are pending, and an interface with autostart is up.
func (w *interfaceChange) waitUntilUp(ctx context.Context) error {
	short, cancel := context.WithTimeout(ctx, upTimeout)
	defer cancel()
	var lacks error
	err := w.client.Retry(short, func() (again bool, err error) {
		now, err := w.client.Nodes.NetworkConfig(short, w.names["node"])
		switch {
		case err != nil:
			return apierrors.CanKeepPolling(err), err
		case now.PendingDiff != "":
			lacks = fmt.Errorf("node %s has not applied the change", w.names["node"])
		case isDown(now.Interface(w.names["iface"])):
			lacks = fmt.Errorf("%s did not come up after node %s had applied the change", w.names["iface"], w.names["node"])
		default:
			return false, nil
		}
		return true, lacks
	})
	if err != nil && lacks != nil && ctx.Err() == nil {
		return lacks // More useful than the timeout of this wait.
	}
	return err
}

// revert reverts the interface. Changes that are still pending are discarded without a reload.
func (w *interfaceChange) revert(ctx context.Context) error {
	now, err := w.client.Nodes.NetworkConfig(ctx, w.names["node"])
	if err != nil {
		return err
	}
	if now.PendingDiff != "" && w.before.PendingDiff == "" {
		_, err := w.client.Objects.Change(ctx, http.MethodDelete, networkPath, map[string]string{"node": w.names["node"]}, nil)
		return err
	}
	was, is := w.before.Interface(w.names["iface"]), now.Interface(w.names["iface"])
	switch {
	case was == nil && is == nil:
		return nil
	case was == nil:
		err = w.send(ctx, http.MethodDelete, nil)
	case is == nil:
		err = w.send(ctx, http.MethodPost, restoreParams(was, nil))
	default:
		err = w.send(ctx, http.MethodPut, restoreParams(was, is))
	}
	if err != nil || now.PendingDiff != "" {
		return err
	}
	return w.reload(ctx)
}

// writableKeys are the keys of an interface that Proxmox VE accepts; it derives the others.
var writableKeys = strings.Fields("autostart bond-primary bond_mode bond_xmit_hash_policy bridge_ports bridge_vids bridge_vlan_aware cidr cidr6 comments " +
	"comments6 gateway gateway6 mtu ovs_bonds ovs_bridge ovs_options ovs_ports ovs_tag slaves type vlan-id vlan-raw-device")

// restoreParams returns the parameters that restore an interface to an earlier configuration.
func restoreParams(was, is proxmox.Object) url.Values {
	params := url.Values{}
	var deleted []string
	for _, key := range writableKeys {
		if was[key] != "" {
			params.Set(key, was[key])
		} else if is[key] != "" {
			deleted = append(deleted, key)
		}
	}
	if len(deleted) > 0 {
		params.Set("delete", strings.Join(deleted, ","))
	}
	return params
}

// lowerInterfaces returns an interface and all interfaces below it, such as its ports and their members.
func lowerInterfaces(network proxmox.NetworkConfig, name string) map[string]bool {
	found := map[string]bool{name: true}
	for range network.Interfaces {
		for each := range maps.Clone(found) {
			entry := network.Interface(each)
			below, _, _ := strings.Cut(each, ".")
			found[below] = true
			for _, key := range []string{"bridge_ports", "slaves", "ovs_ports", "ovs_bonds", "ovs_bridge", "vlan-raw-device"} {
				for _, port := range strings.Fields(entry[key]) {
					found[port] = true
				}
			}
		}
	}
	return found
}
