// Package proxmox is a client of the Proxmox VE (PVE) REST API, 8.4 and 9.x.
//
// One [Client] carries one connection to one cluster; its services are its
// fields. Reads may be called freely. A guest that exists can be changed only
// with a permission that the [Gate] granted after it had read the guest's
// marker: the methods' parameters say so, so that nothing else compiles.
//
// The package knows PVE and no Terraform.
package proxmox

import (
	"cmp"
	"context"
	"crypto/x509"
	"net/url"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Client talks to one PVE cluster. It is safe for concurrent use.
type Client struct {
	Cluster *ClusterService
	Nodes   *NodeService
	VMs     *VMService
	// Containers are the other kind of guests.
	Containers *ContainerService
	Storage    *StorageService
	Access     *AccessService
	Pools      *PoolService
	Tasks      *TaskService
	// Objects are cluster and node objects: pools, users, rules, storages …
	Objects *ObjectService
	// Firewall is that of guests, nodes and the cluster.
	Firewall *FirewallService
	// HA is the cluster's HA manager, Replication its replication jobs.
	HA          *HAService
	Replication *ReplicationService
	// View is the shared, cached picture of the cluster.
	View *View
	// Gate grants the permissions that mutations of guests need.
	Gate *Gate
	// IDs allocates guest ids.
	IDs *Allocator

	// Clock is the connection's.
	Clock Clock

	options Options
	// ofTemplates is set where the guests of ours are templates.
	ofTemplates bool
	limits      *limiter.Limiter
	wire        *wire.Client
	learnt      *learnt
}

// New checks the options and builds a client. It makes no request. All
// problems are returned at once, joined, each an [*OptionError].
func New(o Options) (*Client, error) {
	o.Limits.Requests = cmp.Or(o.Limits.Requests, defaultRequests)
	c := &Client{options: o, limits: limiter.New(o.Limits), learnt: &learnt{}}
	var p wire.Problems
	c.wire = wire.New(o.Connection, o.Limits.Requests, c.askMembership, &p)
	o.check(&p)
	if err := p.Err(); err != nil {
		return nil, err
	}
	c.Clock = c.wire.Clock()
	c.View = newView(c)
	c.serve()
	return c, nil
}

// Templates is the client for templates: it makes, changes and destroys them in the
// range that the options have for them, and shares all else with c.
func (c *Client) Templates() *Client {
	t := &Client{Clock: c.Clock, View: c.View, options: c.options, limits: c.limits, wire: c.wire, learnt: c.learnt, ofTemplates: true}
	t.options.VMIDRange, t.options.LedgerPool = c.options.TemplateRange, ""
	t.serve()
	return t
}

// OfTemplates reports whether the client is one for templates. For any other a template is
// never a guest of ours.
func (c *Client) OfTemplates() bool { return c.ofTemplates }

// serve makes the services, the gate and the ids.
func (c *Client) serve() {
	c.Cluster = &ClusterService{c: c}
	c.Nodes = &NodeService{c: c}
	c.VMs = &VMService{GuestService{c: c, kind: guestconfig.KindVM}}
	c.Containers = &ContainerService{GuestService{c: c, kind: guestconfig.KindContainer}}
	c.HA = &HAService{c: c}
	c.Replication = &ReplicationService{c: c}
	c.Storage = &StorageService{c: c}
	c.Access = &AccessService{c: c}
	c.Pools = &PoolService{c: c}
	c.Tasks = &TaskService{c: c}
	c.Objects = &ObjectService{c: c}
	c.Firewall = &FirewallService{c: c}
	c.Gate = newGate(c)
	c.IDs = newAllocator(c)
}

// at makes the path of a call, which nothing else does.
func at(segments ...string) wire.Route { return wire.At(segments...) }

// get reads path into out.
func (c *Client) get(ctx context.Context, path wire.Route, query url.Values, out any) error {
	return c.wire.Get(ctx, path, query, out)
}

// call makes a request and decodes the answer's data into out, unless that is nil.
func (c *Client) call(ctx context.Context, method string, path wire.Route, params url.Values, out any) error {
	return c.wire.Call(ctx, method, path, params, out)
}

// startTask makes a request that PVE answers with the id of a task.
func (c *Client) startTask(ctx context.Context, method string, path wire.Route, params url.Values) (codec.UPID, error) {
	return c.wire.StartTask(ctx, method, path, params)
}

// Retry calls try until it says not to do so again, and returns its last error. The pauses
// in between grow. When the context ends in one of them, the error is both.
func (c *Client) Retry(ctx context.Context, try func() (again bool, err error)) error {
	return c.wire.Retry(ctx, try)
}

// CheckSignIn asks once whether PVE is who it should be and accepts the credentials.
// That nobody answers is for the next call to tell.
func (c *Client) CheckSignIn(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, signInTimeout)
	defer cancel()
	var answer versionAnswer
	err := c.wire.GetOnce(ctx, at("version"), &answer)
	if apierrors.IsUnavailable(err) || ctx.Err() != nil {
		return nil
	}
	if err == nil {
		c.Cluster.keepVersion(answer)
	}
	return err
}

// signInTimeout bounds the question of [Client.CheckSignIn]. PVE takes three seconds to
// refuse a token.
const signInTimeout = 10 * time.Second

// VMIDRange is the range that the client was given.
func (c *Client) VMIDRange() VMIDRange { return c.options.VMIDRange }

// Limits are the bounds of what runs at once.
func (c *Client) Limits() limiter.Limits { return c.options.Limits }

// FenceScope is what the client may fence though it is not ours.
func (c *Client) FenceScope() FenceScope { return c.options.FenceScope }

// rootUser is the user for whom PVE checks no privileges.
const rootUser = "root@pam"

// IsRoot reports whether the client signs in as root@pam with a password. PVE
// reserves some settings to it, and refuses them even to a token of root.
func (c *Client) IsRoot() bool { return c.options.Username == rootUser }

// Caller is the user as whom the client acts, and the full id of the token by which it signs
// in, "" for a password.
func (c *Client) Caller() (user, token string) {
	user, _, _ = strings.Cut(c.options.TokenID+c.options.Username, "!")
	return user, c.options.TokenID
}

// setGiven sets a parameter unless its value is empty.
func setGiven(params url.Values, name, value string) {
	if value != "" {
		params.Set(name, value)
	}
}

// Heavy does a heavy task, such as the making of a guest, as soon as there is room for it
// where it works.
func (c *Client) Heavy(ctx context.Context, at limiter.Site, task func(context.Context) error) error {
	return c.limits.Run(ctx, at, task)
}

// Trust is how the client verifies the certificates of nodes.
type Trust int

const (
	// TrustSystem accepts the authorities of the operating system.
	TrustSystem Trust = iota
	// TrustCA accepts the configured authorities, and no others.
	TrustCA
	// TrustFingerprint accepts the pinned certificates.
	TrustFingerprint
	// TrustAny verifies nothing.
	TrustAny
)

// Trust reports how the client is configured to verify certificates.
func (c *Client) Trust() Trust {
	switch {
	case c.options.Insecure:
		return TrustAny
	case c.options.Fingerprint != "":
		return TrustFingerprint
	case c.options.CAFile != "" || len(c.options.CAPEM) > 0:
		return TrustCA
	}
	return TrustSystem
}

// VerifyCertificate returns the error that the client would get if its first endpoint showed a
// chain, which begins with the node's own certificate and is not empty. It makes no call.
func (c *Client) VerifyCertificate(chain []*x509.Certificate) error {
	return c.wire.VerifyCertificate(chain, c.EndpointName())
}
