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
	// edited has the interfaces for which a write was sent, and unread the writes since the last read.
	edited map[string]bool
	unread []write
	// results has what the unread writes have left of their interfaces, as far as that was read. It is nil for a deletion.
	results map[string]proxmox.Object
	// foreign has the interfaces that somebody else has changed meanwhile.
	foreign []string
	// staged is the network right before the reload, and nil until then.
	staged *proxmox.NetworkConfig
	reload netreload.Reload
	// outageLimit is how long the node may be unreachable after a reload.
	outageLimit time.Duration
}

// read reads the network, and records the changes that the unread writes do not explain. It compares interfaces and not
// the diff, in which PVE also reformats a file that it has not written itself.
func (s *staging) read(ctx context.Context) error {
	now, err := s.client.Nodes.NetworkConfig(ctx, s.node)
	if err != nil {
		return err
	}
	was, is := layoutOf(s.last), layoutOf(now)
	var own []string
	for _, each := range s.unread {
		// PVE rewrites a card that joins or leaves an Open vSwitch bridge.
		own = append(own, strings.Fields(each.name+" "+was[each.name]["ovs_ports"]+" "+each.to["ovs_ports"])...)
	}
	members := slices.Concat(was.startedByOwners(), is.startedByOwners())
	for _, name := range was.with(is).names() {
		if maps.Equal(was[name], is[name]) {
			continue
		}
		before, after := was.storedSettings(name), is.storedSettings(name)
		if slices.Contains(members, name) {
			delete(before, "autostart")
			delete(after, "autostart")
		}
		if !maps.Equal(before, after) && !slices.Contains(own, name) {
			s.addForeign(name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.results)) {
		if !isUnchanged(s.results[name], now.Interface(name)) {
			s.addForeign(name)
		}
	}
	s.last, s.unread = now, nil
	clear(s.results)
	return nil
}

func (s *staging) addForeign(name string) {
	if !slices.Contains(s.foreign, name) {
		s.foreign = append(s.foreign, name)
	}
}

// readInterface reads one interface, or nil if it is missing.
func (s *staging) readInterface(ctx context.Context, name string) (proxmox.Object, error) {
	found, err := s.client.Objects.Read(ctx, interfacePath, map[string]string{"node": s.node, "iface": name}, nil)
	if err == nil && len(found) == 1 {
		return found[0], nil
	}
	// The list needs no Sys.Audit, and has no error for a missing interface.
	network, err := s.client.Nodes.NetworkConfig(ctx, s.node)
	return network.Interface(name), err
}

// isUnchanged reports whether two reads of a Linux VLAN or bridge have the same settings.
func isUnchanged(earlier, later proxmox.Object) bool {
	settingsOf := func(each proxmox.Object) map[string]string { return layout{"one": each}.storedSettings("one") }
	return maps.Equal(settingsOf(earlier), settingsOf(later))
}

// storedSettings returns the settings of an interface, without those that PVE fills in or drops at any write. It is empty for a missing one.
func (l layout) storedSettings(name string) map[string]string {
	filled := map[string]string{"bond_mode": "balance-rr", "bridge_vids": "2-4094"}
	values := map[string]string{}
	for _, key := range slices.Concat(writableKeys, strings.Fields(routingKeys+" method method6")) {
		if value := sortWords(l[name][key]); value != filled[key] && value != "" {
			values[key] = value
		}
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

// startedByOwners returns the interfaces whose autostart PVE sets itself, such as the members of a bond.
func (l layout) startedByOwners() (members []string) {
	for _, owner := range l {
		if owner["type"] != "bridge" {
			members = append(members, portsIn(owner)...)
		}
	}
	return members
}

// mostBatches limits how often the network is read between the writes of VLANs and bridges. A read after each would make
// the cost of an edit quadratic. Within a batch, single interfaces are read instead.
const mostBatches = 10

// batchesOf divides writes into the batches after which the network is read. Only Linux VLANs and bridges share a batch,
// because PVE changes no other interface along with them, so that the next write needs no new read.
func (l layout) batchesOf(writes []write) (batches [][]write) {
	size := (len(writes) + mostBatches - 1) / mostBatches
	isPlain := func(w write) bool {
		return !slices.ContainsFunc([]proxmox.Object{l[w.name], w.to}, func(each proxmox.Object) bool {
			return each != nil && each["type"] != "vlan" && each["type"] != "bridge"
		})
	}
	for len(writes) > 0 {
		length, names := 1, map[string]bool{writes[0].name: true}
		for length < min(size, len(writes)) && isPlain(writes[0]) {
			next := writes[length]
			if !isPlain(next) || names[next.name] {
				break
			}
			length, names[next.name] = length+1, true
		}
		batches, writes = append(batches, writes[:length]), writes[length:]
	}
	return batches
}

// stage sends the writes, and stops as soon as it finds that somebody else has written too.
func (s *staging) stage(ctx context.Context, writes []write) error {
	err := s.read(ctx)
	for _, batch := range layoutOf(s.last).batchesOf(writes) {
		if err == nil && len(s.foreign) == 0 {
			err = s.sendBatch(ctx, batch)
		}
	}
	if err == nil && len(s.foreign) > 0 {
		return fmt.Errorf("someone else has changed %s of node %s during the apply, and a reload would activate that too. Apply or revert it under "+
			"System > Network of the node, and apply again", strings.Join(s.foreign, ", "), s.node)
	}
	return err
}

// sendBatch sends writes and reads the result. Each write directly follows a read of its interface, and is followed by
// one, so that it neither overwrites nor hides the edit of somebody else. PVE itself rejects a new one that exists.
func (s *staging) sendBatch(ctx context.Context, batch []write) error {
	current := layoutOf(s.last)
	for i, each := range batch {
		if i > 0 && current[each.name] != nil {
			now, err := s.readInterface(ctx, each.name)
			if err != nil {
				return err
			}
			if !isUnchanged(s.last.Interface(each.name), now) {
				s.addForeign(each.name)
			}
		}
		if slices.Contains(s.foreign, each.name) {
			continue
		}
		if err := s.send(ctx, each, current[each.name]); err != nil {
			return err
		}
		if i < len(batch)-1 {
			if err := s.recordResult(ctx, each); err != nil {
				return err
			}
		}
	}
	if len(s.unread) == 0 {
		return nil
	}
	return s.read(ctx)
}

// recordResult records what a write has left, for the next read of the network.
func (s *staging) recordResult(ctx context.Context, w write) (err error) {
	var result proxmox.Object
	if w.to != nil {
		if result, err = s.readInterface(ctx, w.name); err != nil {
			return err
		}
	}
	if s.results == nil {
		s.results = map[string]proxmox.Object{}
	}
	s.results[w.name] = result
	return nil
}

// send sends the write of an interface whose configuration is was. Without a response, a read shows whether it has arrived.
func (s *staging) send(ctx context.Context, w write, was proxmox.Object) error {
	method, at, params := http.MethodPut, proxmox.ObjectPath(interfacePath), s.paramsOf(w, was)
	switch {
	case w.to == nil:
		method = http.MethodDelete
	case was == nil:
		method, at = http.MethodPost, networkPath
	}
	s.edited[w.name], s.unread = true, append(s.unread, w)
	names := map[string]string{"node": s.node, "iface": w.name}
	_, err := s.client.Objects.Change(ctx, method, at, names, params)
	if apierrors.HasStatus(err, http.StatusBadRequest) && (params.Has("vrf") || params.Has("ip-forward")) {
		// A revert rather recreates the interface without these than not at all.
		params.Del("vrf")
		params.Del("ip-forward")
		_, err = s.client.Objects.Change(ctx, method, at, names, params)
	}
	if apierrors.HasStatus(err, http.StatusBadRequest) {
		// If the interface has changed all the same, for example because it exists by now, that was somebody else.
		s.unread = s.unread[:len(s.unread)-1]
	}
	if apierrors.IsLostResponse(err) {
		if readErr := s.read(ctx); readErr != nil {
			return errors.Join(err, readErr)
		}
		if !isRestored(was, layoutOf(s.last)[w.name]) {
			return nil
		}
	}
	if err != nil {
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
