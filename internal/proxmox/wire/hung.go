package wire

import (
	"context"
	"net/http"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// A hung node is one that the cluster lists as online, and whose API does not respond. Each request for it would wait half
// a minute for PVE's proxy. So once a read has, the others fail at once, until a probe in the background gets a response.

const (
	// probeInterval is the least time between two probes of a hung node.
	probeInterval = 5 * time.Second
	// shortPatience is how long requests wait for the probe of a node that has already cost a timeout: in another
	// process of the command, for one of its storages or guests, or some time ago.
	shortPatience = 3 * time.Second
	// longPatience is how long they wait after an endpoint has stalled, which may be the node's own. Together with
	// that endpoint's timeout, it amounts to [outageThreshold].
	longPatience = 15 * time.Second
	// probeTimeout is longer than PVE's proxy waits.
	probeTimeout = time.Minute
)

// A probe reads one of these below the node. None needs a privilege, so the endpoint forwards it. pveproxy serves
// the version itself, and passes the list of replication jobs on to pvedaemon, which can hang alone. Unlike a list of
// guests, which one stuck guest can block, that list only reads files.
const (
	probeOfProxy  = "version"
	probeOfDaemon = "replication"
)

// probeFor returns the probe that shows whether a node is back after a read has timed out.
func probeFor(req *http.Request) string {
	if isPooled(req) {
		return probeOfProxy
	}
	return probeOfDaemon
}

// hungNodes knows the hung nodes.
type hungNodes struct {
	c      *Client
	stalls *stallTransport
	notes  commandNotes

	mu sync.Mutex
	of map[string]*nodeHealth
}

// nodeHealth is what is known of one node.
type nodeHealth struct {
	// probe is "" unless the node counts as hung.
	probe string
	// known is when that was last established.
	known time.Time
	// judged is nil unless a probe is in flight, and is closed when requests no longer wait for it.
	judged chan struct{}
}

// health returns the entry of a node. The caller holds the lock.
func (h *hungNodes) health(node string) *nodeHealth {
	if h.of[node] == nil {
		h.of[node] = &nodeHealth{}
	}
	return h.of[node]
}

// record records that a node has responded, or with a probe that it is hung.
func (h *hungNodes) record(node, probe string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	health := h.health(node)
	if probe != "" && health.probe == "" {
		h.notes.write("node "+node, probe)
	}
	health.probe, health.known = probe, h.c.Clock().Now()
}

// isHung reports whether a node is known to be hung right now.
func (h *hungNodes) isHung(node string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	health := h.health(node)
	select {
	case <-health.judged:
		return health.probe != ""
	default:
		return health.probe != "" && h.c.Clock().Now().Sub(health.known) < outageTTL
	}
}

// examine probes a node if that is due before a request, and reports whether it is hung.
func (h *hungNodes) examine(ctx context.Context, node string) bool {
	h.mu.Lock()
	health := h.health(node)
	age, noted := h.c.Clock().Now().Sub(health.known), ""
	if health.known.IsZero() {
		noted = h.notes.read("node " + node)
	}
	switch {
	case health.judged != nil, health.probe != "" && age < probeInterval:
	case health.probe != "" && age < outageTTL:
		h.begin(ctx, node, health.probe, 0, true)
	case health.probe != "":
		h.begin(ctx, node, health.probe, shortPatience, true)
	case noted == probeOfProxy, noted == probeOfDaemon:
		h.begin(ctx, node, noted, shortPatience, true)
	case health.known.Before(h.stalls.lastBegan()):
		h.begin(ctx, node, probeOfProxy, longPatience, false)
	}
	h.mu.Unlock()
	return h.await(ctx, node)
}

// suspect starts a probe after a request that was sent at asked has timed out, perhaps only because of its own storage,
// guest or work. There is no need if the node has served other requests in the meantime.
func (h *hungNodes) suspect(ctx context.Context, node string, asked time.Time, patience time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if health := h.health(node); health.judged == nil && health.probe == "" && health.known.Before(asked.Add(probeInterval)) {
		h.begin(ctx, node, probeOfProxy, patience, false)
	}
}

// await waits for the verdict of a probe in flight, and reports whether the node is hung.
func (h *hungNodes) await(ctx context.Context, node string) bool {
	h.mu.Lock()
	judged := h.health(node).judged
	h.mu.Unlock()
	if judged != nil {
		select {
		case <-judged:
		case <-ctx.Done():
			return false
		}
	}
	return h.isHung(node)
}

// begin starts a probe, which outlives its caller. The node counts as hung if it has not responded within patience.
// The caller holds the lock.
func (h *hungNodes) begin(ctx context.Context, node, probe string, patience time.Duration, wasHung bool) {
	health, judged := h.health(node), make(chan struct{})
	health.judged = judged
	judge := sync.OnceFunc(func() { close(judged) })
	if patience == 0 {
		judge()
	}
	go func() {
		defer judge()
		ctx, cancel := context.WithTimeout(Nested(withoutNeed(context.WithoutCancel(ctx))), probeTimeout)
		defer cancel()
		h.run(ctx, node, probe, patience, wasHung, judge)
		h.mu.Lock()
		defer h.mu.Unlock()
		health.judged = nil
	}()
}

func (h *hungNodes) run(ctx context.Context, node, probe string, patience time.Duration, wasHung bool, judge func()) {
	if h.c.GetOnce(ctx, At("version"), nil) != nil {
		return // An endpoint that does not respond says nothing about the node.
	}
	result := make(chan error, 1)
	go func() { result <- h.c.GetOnce(ctx, At("nodes", node, probe), nil) }()
	var err error
	select {
	case err = <-result:
	case <-time.After(patience):
		h.record(node, probe)
		h.c.outages.cancelReads(node)
		judge()
		err = <-result
	}
	// A node that refuses connections may be restarting its daemons, or have gone offline.
	isRefused := apierrors.HasStatus(err, apierrors.StatusNoConnection)
	if apierrors.IsProxyTimeout(err) || isRefused && wasHung && !h.c.isOffline(ctx, h.c.endpoints, node) {
		h.record(node, probe)
		return
	}
	h.record(node, "")
	if err == nil {
		h.c.outages.recordResponse(nodesPath+node, h.c.Clock().Now())
	}
}

// targetNode returns the node to which the endpoint forwards a request, or "" if it serves the request itself.
func targetNode(req *http.Request) string {
	if node := nodeOf(apiPath(req)); node != "localhost" {
		return node
	}
	return ""
}
