package firewall_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// gated is a lab with the managed guest 20000, in which somebody acts between the requests for that guest.
type gated struct {
	t    *testing.T
	lab  *protocol.Lab
	next http.RoundTripper
	// kind is "vm", "template" or "container".
	kind string

	mu sync.Mutex
	// sent has the method and the path after the VMID of each request, and afterRequest is called once it is there.
	sent         []string
	afterRequest func()
}

func newGated(t *testing.T, kind string) *gated {
	g := &gated{t: t, lab: newLab(t), kind: kind}
	g.lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { g.next = nodes; return g })
	g.createGuest("terraform-proxmox-uid=" + uidOf(20000) + "/20000")
	return g
}

func (g *gated) RoundTrip(req *http.Request) (*http.Response, error) {
	response, err := g.next.RoundTrip(req)
	if _, rest, isForGuest := strings.Cut(req.URL.Path, "/20000/"); isForGuest {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.sent = append(g.sent, req.Method+" "+rest); g.afterRequest != nil {
			g.afterRequest()
		}
	}
	return response, err
}

func (g *gated) collection() string {
	if g.kind == "container" {
		return "/nodes/pve1/lxc"
	}
	return "/nodes/pve1/qemu"
}

// do makes a call for the guest at once, and returns its result as text.
func (g *gated) do(method, rest string, params map[string]string) string {
	result, err := g.lab.Do(method, g.collection()+"/20000"+rest, params)
	if err != nil {
		g.t.Error(err)
	}
	return fmt.Sprint(result)
}

func (g *gated) createGuest(description string) {
	params := map[string]string{"vmid": "20000", "description": description}
	if g.kind == "container" {
		params["ostemplate"], params["rootfs"] = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst", "local-lvm:1"
	}
	if _, err := g.lab.Do(http.MethodPost, g.collection(), params); err != nil {
		g.t.Error(err)
	}
	if g.kind == "template" {
		g.do(http.MethodPost, "/template", nil)
	}
}

// replaceGuest gives the VMID to somebody else's guest, whose firewall has an alias, is enabled, and accepts five ports.
func (g *gated) replaceGuest() {
	g.do(http.MethodDelete, "", nil)
	g.createGuest("theirs")
	for port := 1004; port >= 1000; port-- {
		g.do(http.MethodPost, "/firewall/rules", map[string]string{"type": "in", "action": "ACCEPT", "proto": "tcp", "dport": fmt.Sprint(port), "enable": "1"})
	}
	g.do(http.MethodPost, "/firewall/aliases", map[string]string{"name": "lan", "cidr": "10.1.0.0/16"})
	g.do(http.MethodPut, "/firewall/options", map[string]string{"enable": "1"})
}

func (g *gated) firewall() (content string) {
	for _, part := range []string{"rules", "options", "aliases"} {
		content += g.do(http.MethodGet, "/firewall/"+part, nil)
	}
	return content
}

// config returns the firewall that [gated.replaceGuest] makes, with other attributes.
func (g *gated) config(attributes object) object {
	scope := object{"vm": 20000}
	if g.kind == "container" {
		scope = object{"container": 20000}
	}
	config := object{"scope": scope, "options": object{"enabled": true}, "rules": ports(1000, 5), "aliases": object{"lan": "10.1.0.0/16"}}
	maps.Copy(config, attributes)
	return config
}

// plan applies one configuration, unless it is nil, and saves the plan of the next for a fresh provider.
func (g *gated) plan(first, next object) *protocol.Saved {
	r := g.lab.Manage(g.t, "proxmox_firewall")
	if failed := r.Run(g.t, protocol.Step{Config: first}).Diagnostics().Errors(); len(failed) != 0 {
		g.t.Fatal(failed)
	}
	g.lab.Restart(g.t)
	saved := r.Save(g.t, protocol.Step{Config: next})
	g.lab.Restart(g.t)
	g.sent = nil
	return saved
}

const readOfGuest = "GET pending"

func (g *gated) readsOfGuest() int { return strings.Count(strings.Join(g.sent, "\n"), readOfGuest) }

// gatedChanges has the configurations before and after each change, and how often its apply reads the guest. The plan
// that a create or an update repeats has one more read, for its warning about unfiltered devices.
var gatedChanges = map[string]struct {
	first, next object
	reads       int
}{
	// The guest's uid, and then each write: the alias, five rules and the options.
	"create": {nil, object{}, 1 + 1 + 7},
	// The first of the rules, and none for the others.
	"fewer rules": {object{}, object{"rules": ports(1000, 1)}, 1 + 1},
	// The first read is older than that of the alias's digest.
	"alias": {object{}, object{"aliases": object{"lan": "10.2.0.0/16"}}, 1 + 2},
	// The options, the first rule and the alias.
	"destroy": {object{}, nil, 3},
}

func (g *gated) planChange(name string) *protocol.Saved {
	whole := func(attributes object) object {
		if attributes == nil {
			return nil
		}
		return g.config(attributes)
	}
	return g.plan(whole(gatedChanges[name].first), whole(gatedChanges[name].next))
}

// TestSuccessorKeepsItsFirewall replaces the guest after each request of an apply in turn, in no time, by one that has the
// same firewall. Only between the gate's read and its call can no provider notice that.
func TestSuccessorKeepsItsFirewall(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"vm", "template", "container"} {
		for name, change := range gatedChanges {
			t.Run(kind+"/"+name, func(t *testing.T) {
				t.Parallel()
				if kind != "vm" {
					tier.Long(t)
				}
				var clean []string
				protocol.OnFakeClock(t, func(t *testing.T) {
					g := newGated(t, kind)
					if failed := g.planChange(name).Apply(t).Errors(); len(failed) != 0 || g.readsOfGuest() != change.reads {
						t.Errorf("got %s and the requests %q, want %d reads of the guest", failed, g.sent, change.reads)
					}
					clean = g.sent
				})
				for i, request := range clean[:len(clean)-1] {
					precedesWrite := !strings.HasPrefix(clean[i+1], http.MethodGet)
					if request == readOfGuest && precedesWrite {
						continue
					}
					protocol.OnFakeClock(t, func(t *testing.T) {
						g := newGated(t, kind)
						saved := g.planChange(name)
						var theirs string
						g.afterRequest = func() {
							if len(g.sent) == i+1 {
								g.replaceGuest()
								theirs = g.firewall()
							}
						}
						saved.Apply(t)
						if now := g.firewall(); now != theirs {
							t.Errorf("replaced after request %d of %q: the firewall is\n%s, want\n%s", i+1, g.sent, now, theirs)
						}
					})
				}
			})
		}
	}
}

// TestRulesShareAReadForASecond removes the marker while the rules are deleted on a slow node.
func TestRulesShareAReadForASecond(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		g := newGated(t, "vm")
		saved := g.planChange("fewer rules")
		g.afterRequest = func() {
			if strings.HasPrefix(g.sent[len(g.sent)-1], http.MethodDelete) {
				g.do(http.MethodPut, "/config", map[string]string{"description": "mine now"})
				time.Sleep(1001 * time.Millisecond)
			}
		}
		saved.Apply(t).Errors().WantContains(t, "marker")
		if deleted := strings.Count(strings.Join(g.sent, "\n"), http.MethodDelete); deleted != 1 {
			t.Errorf("got the requests %q, want one deletion", g.sent)
		}
	})
}
