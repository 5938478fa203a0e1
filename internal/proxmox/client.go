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
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

// Client talks to one PVE cluster. It is safe for concurrent use.
type Client struct {
	Cluster *ClusterService
	Nodes   *NodeService
	VMs     *VMService
	// Containers manages LXC containers.
	Containers *ContainerService
	Storage    *StorageService
	Access     *AccessService
	Pools      *PoolService
	Tasks      *TaskService
	// Objects manages cluster and node objects, such as pools, users, rules and storages.
	Objects *ObjectService
	// Firewall manages the firewalls of guests, nodes and the cluster.
	Firewall *FirewallService
	// HA manages the cluster's HA resources, and Replication its replication jobs.
	HA          *HAService
	Replication *ReplicationService
	// View is the shared cache of cluster state.
	View *View
	// Facts is what the resources of this run tell each other.
	Facts *runfacts.Store
	// Gate grants the permissions required to change guests.
	Gate *Gate
	// IDs allocates VMIDs.
	IDs *Allocator

	// Clock is the connection's clock.
	Clock Clock

	options Options
	// managesTemplates is set if the guests that this client manages are templates.
	managesTemplates bool
	// guestRange is the range of the guests, in a client that manages templates.
	guestRange VMIDRange
	limits     *limiter.Limiter
	wire       *wire.Client
	quorum     *quorumCache
	watches    *taskWatches
	// unreachable is the error of a [Client.CheckLogin] that reached no node.
	unreachable error
}

// New validates the options and builds a client without sending a request. All problems are
// returned together as joined [*OptionError] values.
func New(o Options) (*Client, error) {
	o.Limits.Requests = cmp.Or(o.Limits.Requests, defaultRequests)
	c := &Client{Facts: &runfacts.Store{}, options: o, limits: limiter.New(o.Limits), quorum: &quorumCache{}, watches: &taskWatches{}}
	var p wire.Problems
	c.wire = wire.New(o.Connection, o.Limits.Requests, c.checkMembership, o.Notes, &p)
	o.check(&p)
	if err := p.Err(); err != nil {
		return nil, err
	}
	c.Clock = c.wire.Clock()
	c.View = newView(c)
	c.initServices()
	return c, nil
}

// Templates returns a client that creates, changes and destroys templates in the configured
// template range. It shares everything else with c.
func (c *Client) Templates() *Client {
	t := &Client{
		Clock: c.Clock, View: c.View, Facts: c.Facts, options: c.options, limits: c.limits, wire: c.wire, quorum: c.quorum, watches: c.watches,
		managesTemplates: true, guestRange: c.GuestRange(),
	}
	t.options.VMIDRange, t.options.ReservationPool = c.options.TemplateRange, ""
	t.initServices()
	return t
}

// Notes returns where the client keeps facts for other processes.
func (c *Client) Notes() notes.Store { return c.options.Notes }

// ManagesTemplates reports whether the client manages templates. Other clients never treat a template as
// a managed guest.
func (c *Client) ManagesTemplates() bool { return c.managesTemplates }

// initServices initializes the services, the gate and the allocator.
func (c *Client) initServices() {
	c.Cluster = &ClusterService{c: c}
	c.Nodes = &NodeService{c: c}
	c.VMs = &VMService{c: c, kind: guestconfig.KindVM}
	c.Containers = &ContainerService{GuestService{c: c, kind: guestconfig.KindContainer}}
	c.HA = &HAService{c: c}
	c.Replication = &ReplicationService{c: c}
	c.Storage = &StorageService{c: c, results: newResultLists()}
	c.Access = &AccessService{c: c}
	c.Pools = &PoolService{c: c}
	c.Tasks = &TaskService{c: c}
	c.Objects = &ObjectService{c: c}
	c.Firewall = &FirewallService{c: c}
	c.Gate = newGate(c)
	c.IDs = newAllocator(c)
}

// at builds the path of a call. All paths are built here.
func at(segments ...string) wire.Route { return wire.At(segments...) }

// get reads path into out.
func (c *Client) get(ctx context.Context, path wire.Route, query url.Values, out any) error {
	return c.markRemoved(ctx, path, c.wire.Get(ctx, path, query, out))
}

// call sends a request and decodes the response's data into out, unless out is nil.
func (c *Client) call(ctx context.Context, method string, path wire.Route, params url.Values, out any) error {
	return c.markRemoved(ctx, path, c.wire.Call(ctx, method, path, params, out))
}

// startTask sends a request to which PVE responds with a task ID.
func (c *Client) startTask(ctx context.Context, method string, path wire.Route, params url.Values) (codec.UPID, error) {
	upid, err := c.wire.StartTask(ctx, method, path, params)
	return upid, c.markRemoved(ctx, path, err)
}

// Retry calls try, with growing delays, until it returns false, and returns its last error. If the
// context ends during a delay, the result wraps both errors.
func (c *Client) Retry(ctx context.Context, try func() (again bool, err error)) error {
	return c.wire.Retry(ctx, try)
}

// Paced returns a time that PVE needs for something, shortened by [Options.Speed] in a test.
func (c *Client) Paced(d time.Duration) time.Duration {
	return time.Duration(float64(d) / cmp.Or(c.options.Speed, 1))
}

// CheckLogin sends one request to verify PVE's certificate and the credentials. An unreachable
// endpoint is not an error here; the next call reports it.
func (c *Client) CheckLogin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, loginCheckTimeout)
	defer cancel()
	var response versionResponse
	err := c.wire.GetOnce(ctx, at("version"), &response)
	if apierrors.IsUnavailable(err) || ctx.Err() != nil {
		c.unreachable = err
		return nil
	}
	if err == nil {
		c.Cluster.cacheVersion(response)
	}
	return err
}

// StatusAtLogin returns the cluster's status after [Client.CheckLogin]. It sends at most one request,
// and none if that check has read the status or reached no node. It needs Sys.Audit on /.
func (c *Client) StatusAtLogin(ctx context.Context) (status ClusterStatus, err error) {
	if last := c.quorum.quorate.Load(); last != nil {
		return last.status, nil
	}
	if c.unreachable != nil {
		return status, c.unreachable
	}
	ctx, cancel := context.WithTimeout(ctx, loginCheckTimeout)
	defer cancel()
	err = c.wire.GetOnce(ctx, at("cluster", "status"), &status)
	return status, err
}

// loginCheckTimeout is the timeout of [Client.CheckLogin]. PVE takes three seconds to reject a token,
// and a connection times out after ten, which leaves time for a fallback endpoint.
const loginCheckTimeout = 15 * time.Second

// VMIDRange returns the client's VMID range.
func (c *Client) VMIDRange() VMIDRange { return c.options.VMIDRange }

// GuestRange returns the range of the managed guests that are not templates, also in a client that manages templates.
func (c *Client) GuestRange() VMIDRange {
	if c.managesTemplates {
		return c.guestRange
	}
	return c.options.VMIDRange
}

// Limits returns the concurrency limits.
func (c *Client) Limits() limiter.Limits { return c.options.Limits }

// FenceScope returns the unmanaged targets that the client may fence.
func (c *Client) FenceScope() FenceScope { return c.options.FenceScope }

// rootUser is the user for whom PVE checks no privileges.
const rootUser = "root@pam"

// IsRoot reports whether the client logs in as root@pam with a password. PVE restricts some
// settings to that login, and rejects them even from root's tokens.
func (c *Client) IsRoot() bool { return c.options.Username == rootUser }

// Caller returns the user that the client acts as and the full ID of its token, which is "" for
// password authentication.
func (c *Client) Caller() (user, token string) {
	user, _, _ = strings.Cut(c.options.TokenID+c.options.Username, "!")
	return user, c.options.TokenID
}

// Started reports whether a task was started with the client's token, or by its user if it has none.
func (c *Client) Started(task codec.UPID) bool {
	return task.User == c.options.TokenID+c.options.Username
}

// setNonEmpty sets a parameter unless its value is empty.
func setNonEmpty(params url.Values, name, value string) {
	if value != "" {
		params.Set(name, value)
	}
}

// RunHeavy runs a heavy task, such as creating a guest, as soon as the limit for its site allows.
func (c *Client) RunHeavy(ctx context.Context, at limiter.Site, task func(context.Context) error) error {
	return c.limits.Run(ctx, at, task)
}

// Trust is the way the client verifies node certificates.
type Trust int

const (
	// TrustSystem accepts the operating system's CAs.
	TrustSystem Trust = iota
	// TrustCA accepts only the configured CAs.
	TrustCA
	// TrustFingerprint accepts the pinned certificates.
	TrustFingerprint
	// TrustAny skips verification.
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

// VerifyCertificate returns the error that the client would get if its first endpoint presented
// chain. The chain must not be empty, and starts with the node's own certificate. No request is
// sent.
func (c *Client) VerifyCertificate(chain []*x509.Certificate) error {
	return c.wire.VerifyCertificate(chain, c.EndpointName())
}
