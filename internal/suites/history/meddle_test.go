package history

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// meddling are the acts that operators do during an apply. They change only the guest's configuration.
var meddling = []string{"tag", "add a disk", "replace a disk", "detach", "swap", "add a NIC", "set memory", "set an option"}

// noticesMeddling matches the calls before which an operator may act: those that read a guest's
// configuration, and those that take its digest. Nothing protects the moment before another call.
var noticesMeddling = regexp.MustCompile(`/(qemu|lxc)/\d+/(config|pending|resize|move_disk|move_volume)$`)

// meddler is the transport of an apply during which an operator acts.
type meddler struct {
	*network
	act act
	// values are the guest's in the state, and moments counts the calls before which the operator could act.
	values  object
	moments int
	// from and to are the lab right before and after the act, or nil.
	from, to *truth
}

// RoundTrip implements [http.RoundTripper].
func (m *meddler) RoundTrip(req *http.Request) (*http.Response, error) {
	hasActed := m.actBefore(req)
	response, err := m.network.RoundTrip(req)
	if hasActed && err == nil && req.Method != http.MethodGet {
		body, err := io.ReadAll(response.Body)
		protocol.Must(m.t, err)
		response.Body = io.NopCloser(bytes.NewReader(body))
		m.countGuards(string(body))
	}
	return response, err
}

// actBefore lets the operator act if the time has come. No task runs then, so that all that changes
// meanwhile is the operator's doing.
func (m *meddler) actBefore(req *http.Request) (hasActed bool) {
	was := m.now.guestOf(m.values)
	if was == nil || req.Context().Value(addressKey{}) != m.act.On || vmidIn(req.URL.Path) != was.vmid || !noticesMeddling.MatchString(req.URL.Path) {
		return false
	}
	if m.moments++; m.moments <= m.act.After || m.from != nil || m.isKilled() || m.isBusy() {
		return false
	}
	from := m.look()
	g := from.guestOf(m.values)
	if g == nil || g.node != was.node {
		return false
	}
	m.note("before %s %s:", req.Method, req.URL.Path)
	m.carryOut(m.act, g)
	m.from, m.to = from, m.look()
	m.noteOperator(m.from, m.to)
	return true
}

// backdate returns the lab from before the apply as if the operator had acted by then. The judge
// holds all other changes against the provider.
func (m *meddler) backdate(before *truth) *truth {
	t, g := *before, *before.guestOf(m.values)
	from, to := m.from.guests[g.vmid], m.to.guests[g.vmid]
	g.config, g.current, g.facts = maps.Clone(g.config), maps.Clone(g.current), maps.Clone(g.facts)
	for _, name := range from.facts.changedTo(to.facts) {
		g.facts[name] = to.facts[name]
	}
	for _, key := range slices.Concat(keys(from.config), keys(from.current), keys(to.config)) {
		if from.config[key] != to.config[key] || from.current[key] != to.current[key] {
			g.config[key], g.current[key] = to.config[key], to.current[key]
			if v := m.to.in(to, key); v.ID != "" {
				t.volumes = append([]pvelab.Volume{v}, t.volumes...)
			} else if v := find(m.to.volumes, to.node, volumeIn(to.current[key])); v.ID != "" { // It leaves at the next start.
				t.volumes = append([]pvelab.Volume{v}, t.volumes...)
			}
		}
	}
	t.shadowed = map[guestSlot]pvelab.Volume{}
	for slot := range g.config {
		isUntouched := from.config[slot] == to.config[slot] && from.current[slot] == to.current[slot]
		if v := before.in(&g, slot); isUntouched && v.Contents.Disk != t.in(&g, slot).Contents.Disk {
			t.shadowed[guestSlot{&g, slot}] = v
		}
	}
	isEmpty := func(_, value string) bool { return value == "" }
	maps.DeleteFunc(g.config, isEmpty)
	maps.DeleteFunc(g.current, isEmpty)
	t.guests = maps.Clone(t.guests)
	t.guests[g.vmid] = &g
	t.volumes = slices.DeleteFunc(slices.Clone(t.volumes), func(v pvelab.Volume) bool { return m.from.has(v.Contents.Disk) && !m.to.has(v.Contents.Disk) })
	for _, v := range m.to.orphans() {
		m.accounted[placeOf(v)] = m.accounted[placeOf(v)] || !slices.Contains(m.from.orphans(), v)
	}
	return &t
}
