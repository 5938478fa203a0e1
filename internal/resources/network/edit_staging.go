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
	"time"

	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// routingKeys are the options that an interface has since PVE 9.3. No attribute manages them.
const routingKeys = "ip-forward vrf"

// writableKeys are the keys of an interface that every version of Proxmox VE accepts.
var writableKeys = strings.Fields("autostart bond-primary bond_mode bond_xmit_hash_policy bridge_ports bridge_vids bridge_vlan_aware cidr cidr6 comments " +
	"comments6 gateway gateway6 mtu ovs_bonds ovs_bridge ovs_options ovs_ports ovs_tag slaves type vlan-id vlan-raw-device")

// staging writes a node's pending file, and notices the writes of others. It holds the node's lock.
type staging struct {
	client *proxmox.Client
	node   string
	// before is the active network, with the pending changes that apply_waiting accepts. last is the most recent read.
	before, last proxmox.NetworkConfig
	// edited has the interfaces for which a write was sent, and unread the one that was not read since.
	edited map[string]bool
	unread write
	// foreign has the interfaces that somebody else has changed meanwhile.
	foreign []string
	// staged is the network right before the reload, and nil until then.
	staged *proxmox.NetworkConfig
	reload netreload.Reload
	// outageLimit is how long the node may be unreachable after a reload.
	outageLimit time.Duration
}

// read reads the network, and records the changes that the last write does not explain. It compares interfaces and not
// the diff, in which PVE also reformats a file that it has not written itself.
func (s *staging) read(ctx context.Context) error {
	now, err := s.client.Nodes.NetworkConfig(ctx, s.node)
	if err != nil {
		return err
	}
	was, is := layoutOf(s.last), layoutOf(now)
	// PVE rewrites a card that joins or leaves an Open vSwitch bridge.
	own := strings.Fields(s.unread.name + " " + was[s.unread.name]["ovs_ports"] + " " + s.unread.to["ovs_ports"])
	for _, name := range was.with(is).names() {
		isSame := maps.Equal(was.storedSettings(name, is), is.storedSettings(name, was))
		if !isSame && !slices.Contains(own, name) && !slices.Contains(s.foreign, name) {
			s.foreign = append(s.foreign, name)
		}
	}
	s.last, s.unread = now, write{}
	return nil
}

// storedSettings returns the settings of an interface, without those that PVE fills in or drops at any write. It is empty for a missing one.
func (l layout) storedSettings(name string, other layout) map[string]string {
	filled := map[string]string{"bond_mode": "balance-rr", "bridge_vids": "2-4094"}
	values := map[string]string{}
	for _, key := range slices.Concat(writableKeys, strings.Fields(routingKeys+" method method6")) {
		if value := sortWords(l[name][key]); value != filled[key] && value != "" {
			values[key] = value
		}
	}
	if l.startsWithOwner(name) || other.startsWithOwner(name) {
		delete(values, "autostart")
	}
	if values["bond_mode"] != "balance-xor" && values["bond_mode"] != "802.3ad" {
		delete(values, "bond_xmit_hash_policy")
	}
	if values["bond_mode"] != "active-backup" {
		delete(values, "bond-primary")
	}
	if !l.model().IsVLANAware(name) {
		delete(values, "bridge_vids")
	}
	return values
}

// startsWithOwner reports whether PVE sets an interface's autostart itself, as for the members of a bond.
func (l layout) startsWithOwner(name string) bool {
	return slices.ContainsFunc(l.names(), func(owner string) bool {
		return l[owner]["type"] != "bridge" && slices.Contains(portsIn(l[owner]), name)
	})
}

// stage sends the writes, and stops as soon as somebody else has written too.
func (s *staging) stage(ctx context.Context, writes []write) error {
	err := s.read(ctx)
	for _, each := range writes {
		if err == nil && len(s.foreign) == 0 {
			err = s.send(ctx, each)
		}
	}
	if err == nil && len(s.foreign) > 0 {
		return fmt.Errorf("someone else has changed %s of node %s during the apply, and a reload would activate that too. Apply or revert it under "+
			"System > Network of the node, and apply again", strings.Join(s.foreign, ", "), s.node)
	}
	return err
}

// send sends one write and reads the result, which also shows whether a write without a response has arrived.
func (s *staging) send(ctx context.Context, w write) error {
	was := layoutOf(s.last)[w.name]
	method, at, params := http.MethodPut, proxmox.ObjectPath(interfacePath), s.paramsOf(w, was)
	switch {
	case w.to == nil:
		method = http.MethodDelete
	case was == nil:
		method, at = http.MethodPost, networkPath
	}
	s.edited[w.name], s.unread = true, w
	names := map[string]string{"node": s.node, "iface": w.name}
	_, err := s.client.Objects.Change(ctx, method, at, names, params)
	if apierrors.HasStatus(err, http.StatusBadRequest) && (params.Has("vrf") || params.Has("ip-forward")) {
		// A revert rather recreates the interface without these than not at all.
		params.Del("vrf")
		params.Del("ip-forward")
		_, err = s.client.Objects.Change(ctx, method, at, names, params)
	}
	if apierrors.HasStatus(err, http.StatusBadRequest) {
		s.unread = write{} // If the interface has changed all the same, for example because it exists by now, that was somebody else.
	}
	if err != nil && !apierrors.IsLostResponse(err) {
		return fmt.Errorf("cannot write %s: %w", w.name, err)
	}
	if readErr := s.read(ctx); readErr != nil {
		return errors.Join(err, readErr)
	}
	if err != nil && isRestored(was, layoutOf(s.last)[w.name]) {
		return fmt.Errorf("cannot write %s: %w", w.name, err)
	}
	return nil
}

// paramsOf returns all settings of a write, because PVE drops an address that an update omits.
func (s *staging) paramsOf(w write, was proxmox.Object) url.Values {
	if w.to == nil {
		return nil
	}
	to := maps.Clone(w.to)
	to["type"] = pveTypeName(to["type"])
	// PVE erases the settings of the bonds and ports that their bridge does not list.
	to["ovs_ports"] = strings.Join(append(strings.Fields(to["ovs_ports"]), joinedPorts(s.last, w.name)...), " ")
	keepSwitchPort(to, was)
	params := restoreParams(to, was)
	if was == nil {
		params.Set("iface", w.name)
		for key := range strings.FieldsSeq(routingKeys) {
			if to[key] != "" { // A revert recreates the interface.
				params.Set(key, to[key])
			}
		}
	}
	return params
}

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

// discard deletes the pending file, all of which must be this resource's.
func (s *staging) discard(ctx context.Context) error {
	_, err := s.client.Objects.Change(ctx, http.MethodDelete, networkPath, map[string]string{"node": s.node}, nil)
	now, readErr := s.client.Nodes.NetworkConfig(ctx, s.node)
	if readErr != nil {
		return errors.Join(err, readErr)
	}
	if now.PendingDiff != "" {
		return errors.Join(fmt.Errorf("node %s still has pending network changes after they were discarded", s.node), err)
	}
	s.last = now
	return nil
}
