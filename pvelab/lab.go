// Package pvelab is an in-process simulator of Proxmox VE (PVE) for testing any PVE client. It
// serves the HTTPS API of a small cluster with guests, storages, tasks and permissions, and
// supports fault injection.
//
// [New] creates a [Lab], [Lab.Start] starts it and [Lab.Close] stops it. A test sets it up with
// [Lab.Do], injects faults with [Lab.Faults], controls time with [Lab.Clock] and counts requests
// with [Lab.Counters].
//
// The simulator follows PVE's published API schema and recorded API exchanges, never a client's
// expectations. It does not import the provider's client.
package pvelab

import (
	"crypto/rand"
	"fmt"
	"slices"
	"sync"

	"terraform-provider-proxmox/pvelab/internal/apischema"
	"terraform-provider-proxmox/pvelab/internal/formats"
)

// Options configures the cluster that [New] creates. The zero value is a three-node PVE 9.2 cluster
// with default content.
type Options struct {
	// Version is the PVE version to simulate: "9.3", "9.2" (the default) or "8.4".
	Version string
	// PatchLevel is the third number of version 9.2, from 11 (the default) to 32. From 22 on, snippets and cloud-init
	// settings need the privileges that they need in 9.3.
	PatchLevel int
	// Nodes are the node names. The first node serves [Lab.URL]. Defaults to pve1, pve2 and pve3,
	// or to pve1 with Standalone.
	Nodes []string
	// ARMNodes are those of the nodes that have the architecture aarch64. With any, the default content also has an
	// ARM cloud image and container template. If the first node is one, the VM templates are ARM templates.
	ARMNodes []string
	// Standalone simulates a single node without a cluster, so /cluster/status has no cluster name.
	Standalone bool
	// Listen is the address of the first node's API. Defaults to 127.0.0.1:0.
	Listen string
	// Speed divides every duration that the lab waits: 1 is real time, and 100 is a hundred times
	// faster. Defaults to 1.
	Speed float64
	// NoTemplates omits the VM templates 9000 and 9001.
	NoTemplates bool
	// Empty omits all default content: storages, templates, files, and the tokens of [Lab.Token].
	Empty bool
	// EarlyHA simulates the HA manager that 9.2 was released with. It has no affinity in node rules and no
	// auto-rebalance for resources, and accepts a migration against a node rule.
	EarlyHA bool
	// RootPassword is the password of root@pam. Defaults to a random password.
	RootPassword string
	// MaxTLSVersion is the newest version of TLS that the nodes accept. Defaults to TLS 1.3, as in
	// PVE. tls.VersionTLS12 resumes a session without a key exchange, which saves tests CPU time.
	MaxTLSVersion uint16
}

// Lab is a simulated cluster, created by [New]. Its methods are safe for concurrent use.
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
	// privilegeChecks records the privilege checks made for clients.
	privilegeChecks *privilegeChecks

	// mu guards everything below. Handlers run with it held; task workers take it for each step
	// through locked. The view of a node that is cut off shares it.
	mu      *stateLock
	access  *accessControl
	tasks   *taskStore
	secrets map[string]tokenSecret
	// ticketKey signs tickets.
	ticketKey ticketKey
	// ipam has the addresses in the IPAM of the SDN.
	ipam []ipamEntry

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

// New creates a lab without starting it. It fails on invalid options, such as an unknown version or
// an invalid node name.
func New(o Options) (*Lab, error) {
	if err := o.setDefaults(); err != nil {
		return nil, err
	}
	plays := o.release()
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
		recent:  &requestLog{}, privilegeChecks: &privilegeChecks{}, mu: &stateLock{},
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
	return l, l.addFixtures()
}

func (o *Options) setDefaults() error {
	if o.Version == "" {
		o.Version = "9.2"
	}
	if _, known := releases[o.Version]; !known {
		return fmt.Errorf("unknown version %q: the lab simulates 9.3, 9.2 and 8.4", o.Version)
	}
	if err := o.checkPatchLevel(); err != nil {
		return err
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
	return o.checkARMNodes()
}

// Start opens one listener per node, the first at [Options].Listen.
func (l *Lab) Start() error { return l.server.start() }

// Close stops the listeners and all running tasks, and waits for them to finish.
func (l *Lab) Close() error {
	err := l.server.close()
	l.stopTasks()
	return err
}

// URL returns the API endpoint of the first node, without a path.
func (l *Lab) URL() string { return l.server.url(l.opts.Nodes[0]) }

// NodeURL returns the API endpoint of a node, without a path, or "" for an unknown node.
func (l *Lab) NodeURL(node string) string { return l.server.url(node) }

// CAPEM returns the PEM-encoded certificate of the CA that signed every node's certificate.
func (l *Lab) CAPEM() []byte { return l.server.ca.PEM }

// Fingerprint returns the SHA-256 fingerprint of the first node's certificate in PVE's format:
// uppercase hex pairs separated by colons.
func (l *Lab) Fingerprint() string { return l.server.fingerprint(l.opts.Nodes[0]) }

// Token returns the ID and secret of one of the default API tokens: "full", "least" (exactly the
// privileges that the bootstrap script grants) or "nothing" (privilege-separated, with no privileges). Both
// are "" for any other name.
func (l *Lab) Token(name string) (id, secret string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.secrets[name]
	return t.id, t.secret
}

// RootPassword returns the password of root@pam, for ticket authentication.
func (l *Lab) RootPassword() string { return l.opts.RootPassword }

// Nodes returns the names of the cluster's nodes.
func (l *Lab) Nodes() []string { return slices.Clone(l.opts.Nodes) }

// Faults returns the lab's fault injector.
func (l *Lab) Faults() *Faults { return l.faults }

// Clock returns the lab's clock.
func (l *Lab) Clock() *Clock { return l.clock }

// Counters returns the lab's request counters.
func (l *Lab) Counters() *Counters { return l.counter }

// locked runs one step of a task worker under the lab's lock.
func (l *Lab) locked(step func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	step()
}

// tick runs a periodic step under the lab's lock, without the work that is due.
func (l *Lab) tick(step func()) {
	l.mu.Mutex.Lock()
	defer l.mu.Unlock()
	step()
}

// stateLock is the lab's lock.
type stateLock struct {
	sync.Mutex

	// due is work that can wait until the lab is next used, so that an idle lab does not repeat it.
	due func()
}

// Lock takes the lock and does the work that is due.
func (s *stateLock) Lock() {
	s.Mutex.Lock()
	s.catchUp()
}

// catchUp does the work that is due. The lock must be held.
func (s *stateLock) catchUp() {
	if due := s.due; due != nil {
		s.due = nil
		due()
	}
}
