// Package pvelab simulates Proxmox VE in one process: the HTTPS API of a small
// cluster with guests, storages, tasks, permissions and fault injection, for testing
// any client of Proxmox VE.
//
// [New] builds a [Lab], Start and Close run it. A test sets it up with [Lab.Do], injects
// faults with [Lab.Faults], controls its time with [Lab.Clock] and counts requests
// with [Lab.Counters].
//
// Its behaviour follows PVE's published API schema and recorded exchanges, never
// a client's expectations: nothing here imports the client.
package pvelab

import (
	"crypto/rand"
	"fmt"
	"slices"
	"sync"

	"terraform-provider-proxmox/pvelab/internal/apischema"
	"terraform-provider-proxmox/pvelab/internal/formats"
)

// Options describe the cluster that New builds.
type Options struct {
	// Version is "9.2" (the default) or "8.4".
	Version string
	// Nodes are the node names; the first one answers at URL. Default pve1 to pve3.
	Nodes []string
	// Standalone leaves out the cluster: one node, no name in /cluster/status.
	Standalone bool
	// Listen is the address of the first node's API. Default 127.0.0.1:0.
	Listen string
	// Speed divides every duration the lab waits: 1 is real time, 100 a hundred
	// times faster. Default 1.
	Speed float64
	// NoTemplates leaves out the VM templates 9000 and 9001.
	NoTemplates bool
	// Empty leaves out all that the default lab comes with: storages,
	// templates, files, and the tokens named in Token.
	Empty bool
	// RootPassword is the password of root@pam. Default a random one.
	RootPassword string
}

// Lab is a running or startable cluster. All exported methods may be called
// concurrently.
type Lab struct {
	opts    Options
	release release
	schema  *apischema.Schema
	router  *router
	clock   *Clock
	faults  *Faults
	counter *Counters
	recent  *requestLog
	server  *server
	// questions are what clients' privileges were asked for.
	questions *questions

	// mu guards everything below. Handlers run with it held; task workers take
	// it for each step through locked. A node that is cut off shares it.
	mu      *sync.Mutex
	access  *accessControl
	tasks   *taskStore
	secrets map[string]tokenSecret
	// ticketKey signs tickets.
	ticketKey ticketKey

	qemuState
	firewallState
	haState
	replicationState
	storageState
	clusterState
	accessState
	cutState
	objectState
	sdnState
}

// New builds a lab. It fails on an unknown version or node name.
func New(o Options) (*Lab, error) {
	if err := o.fill(); err != nil {
		return nil, err
	}
	plays := releases[o.Version]
	s, err := plays.api()
	if err != nil {
		return nil, err
	}
	l := &Lab{
		opts:    o,
		release: plays,
		schema:  s,
		router:  newRouter(),
		clock:   newClock(o.Speed),
		counter: newCounters(),
		recent:  &requestLog{}, questions: &questions{}, mu: &sync.Mutex{},
		access:  newAccessControl(plays.version),
		tasks:   newTaskStore(),
		secrets: map[string]tokenSecret{},
	}
	if l.ticketKey, err = newTicketKey(); err != nil {
		return nil, err
	}
	l.faults = newFaults(l)
	l.initCluster()
	l.initStorage()
	l.initQemu()
	l.initFirewall()
	l.initHA()
	l.initReplication()
	l.initAccess()
	l.initCut()
	l.routes()
	if l.server, err = newServer(l); err != nil {
		return nil, err
	}
	l.access.users[rootUser].password = l.opts.RootPassword
	if o.Empty {
		return l, nil
	}
	return l, l.seed()
}

func (o *Options) fill() error {
	if o.Version == "" {
		o.Version = "9.2"
	}
	if _, known := releases[o.Version]; !known {
		return fmt.Errorf("unknown version %q: the lab simulates 9.2 and 8.4", o.Version)
	}
	if o.Standalone && len(o.Nodes) == 0 {
		o.Nodes = []string{"pve1"}
	}
	if len(o.Nodes) == 0 {
		o.Nodes = []string{"pve1", "pve2", "pve3"}
	}
	if o.Standalone && len(o.Nodes) > 1 {
		return fmt.Errorf("a standalone lab has one node, not %d", len(o.Nodes))
	}
	for _, n := range o.Nodes {
		if !formats.NodeNameRE.MatchString(n) {
			return fmt.Errorf("invalid node name %q: use letters, digits and inner hyphens", n)
		}
	}
	if o.Listen == "" {
		o.Listen = "127.0.0.1:0"
	}
	if o.Speed == 0 {
		o.Speed = 1
	}
	if o.RootPassword == "" {
		o.RootPassword = rand.Text()
	}
	if o.Speed < 0 {
		return fmt.Errorf("invalid speed %v: it must not be negative", o.Speed)
	}
	return nil
}

// Start opens the listeners: one per node, the first at Options.Listen.
func (l *Lab) Start() error { return l.server.start() }

// Close stops the listeners and every running task, and waits for both.
func (l *Lab) Close() error {
	err := l.server.close()
	l.stopTasks()
	return err
}

// URL is the API endpoint of the first node, without a path.
func (l *Lab) URL() string { return l.server.url(l.opts.Nodes[0]) }

// NodeURL is the API endpoint of a node, without a path; "" for an unknown node.
func (l *Lab) NodeURL(node string) string { return l.server.url(node) }

// CAPEM is the certificate of the authority that signed every node's
// certificate, PEM encoded.
func (l *Lab) CAPEM() []byte { return l.server.ca.pem }

// Fingerprint is the SHA-256 of the first node's certificate, in PVE's form:
// upper-case pairs of hex digits joined by colons.
func (l *Lab) Fingerprint() string { return l.server.fingerprint(l.opts.Nodes[0]) }

// Token returns the id and secret of a token of the default lab: "full",
// "least" (exactly what the provider needs) or "nothing" (privilege-separated
// without rights). Both are "" for another name.
func (l *Lab) Token(name string) (id, secret string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.secrets[name]
	return t.id, t.secret
}

// RootPassword is the password of root@pam, for tickets.
func (l *Lab) RootPassword() string { return l.opts.RootPassword }

// Nodes are the names of the cluster's nodes.
func (l *Lab) Nodes() []string { return slices.Clone(l.opts.Nodes) }

// Faults injects faults.
func (l *Lab) Faults() *Faults { return l.faults }

// Clock is the lab's time.
func (l *Lab) Clock() *Clock { return l.clock }

// Counters count the requests to the lab.
func (l *Lab) Counters() *Counters { return l.counter }

// locked runs one step of a task worker under the lab's lock.
func (l *Lab) locked(step func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	step()
}
