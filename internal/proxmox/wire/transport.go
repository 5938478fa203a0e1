package wire

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const (
	dialTimeout      = 10 * time.Second
	handshakeTimeout = 10 * time.Second
	// PVE's proxy gives the node or daemon behind it 30 seconds, and then responds with 596.
	readTimeout  = 60 * time.Second
	writeTimeout = 3 * time.Minute
	// pveproxy closes a connection after 5 idle seconds. Closing it first avoids sending a request
	// on a connection that is about to close.
	idleTimeout = 4 * time.Second
	// bodyTimeout limits the time from a response's headers to the end of its body. PVE has the
	// body ready when it starts sending.
	bodyTimeout = time.Minute
	// maxResponseSize is the maximum uncompressed size of a response in bytes. A list of ten thousand
	// guests is about 5 MB.
	maxResponseSize = 32 << 20
)

var (
	errTooLarge = errors.New("the response is too large")
	errTooSlow  = errors.New("timed out reading the response")
)

// transports is the innermost round tripper. It makes one attempt and reads the whole response, so
// that a truncated response fails that attempt.
//
// Unprotected reads share a few connections. Every other call gets its own, since PVE closes the
// connection after a protected call anyway. For mutations this is also a safety measure. On a new
// connection, an error always means that PVE may have seen the request, never that an idle
// connection went stale. And net/http, which resends requests on stale connections, never sends one
// twice.
type transports struct {
	pool, read, write *http.Transport
	proxy             reverseProxy
	// timeout is bodyTimeout, except in tests.
	timeout time.Duration
}

func newTransports(config *tls.Config, requests int) *transports {
	transport := func(headerTimeout time.Duration) *http.Transport {
		return &http.Transport{
			Proxy:                 http.ProxyFromEnvironment,
			DialContext:           (&net.Dialer{Timeout: dialTimeout}).DialContext,
			TLSClientConfig:       config.Clone(),
			TLSHandshakeTimeout:   handshakeTimeout,
			ResponseHeaderTimeout: headerTimeout,
			IdleConnTimeout:       idleTimeout,
		}
	}
	w := &transports{pool: transport(readTimeout), read: transport(readTimeout), write: transport(writeTimeout), timeout: bodyTimeout}
	w.pool.MaxConnsPerHost = pooled(requests)
	w.pool.MaxIdleConnsPerHost = pooled(requests)
	w.read.DisableKeepAlives = true
	w.write.DisableKeepAlives = true
	return w
}

// divert offers each request to a test's transport first: see [Connection.Transport].
func (w *transports) divert(to http.RoundTripper) {
	for _, each := range []*http.Transport{w.pool, w.read, w.write} {
		each.RegisterProtocol("https", to)
	}
}

// connectDirectly makes the transports ignore the environment's proxy, which may lead to any host.
func (w *transports) connectDirectly() {
	w.pool.Proxy, w.read.Proxy, w.write.Proxy = nil, nil, nil
}

// forRequest returns the transport for a request.
func (w *transports) forRequest(req *http.Request) *http.Transport {
	switch {
	case isPooled(req) && !isNested(req.Context()):
		return w.pool
	case isRead(req):
		return w.read
	default:
		return w.write
	}
}

// pooled returns the number of connections that unprotected reads share: by default 3 of 16, one
// for each pveproxy worker, which serves such calls itself. PVE closes a connection after 100
// requests, so using more only means opening more.
func pooled(requests int) int { return max(1, requests/5) }

// single returns the number of connections for other calls.
func single(requests int) int { return max(1, requests-pooled(requests)) }

func (w *transports) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(req.Context())
	defer cancel()
	sent := req.WithContext(ctx)
	w.proxy.rewrite(sent)
	resp, err := w.forRequest(req).RoundTrip(sent)
	if err != nil {
		return nil, withoutEchoes(err, sent)
	}
	resp.Request = sent // The outer layers hide its headers in what they quote.
	defer func() { _ = resp.Body.Close() }()
	inTime := time.AfterFunc(w.timeout, cancel).Stop
	limit := responseLimit(req)
	body, err := readWhole(io.LimitReader(resp.Body, int64(limit)+1), resp.ContentLength)
	switch late := !inTime(); {
	case err != nil && late && req.Context().Err() == nil:
		return nil, errTooSlow
	case err != nil:
		return nil, fmt.Errorf("reading the response: %w", withoutEchoes(err, sent))
	case len(body) > limit:
		return nil, fmt.Errorf("%w: it is larger than %d MiB", errTooLarge, limit>>20)
	}
	setContent(resp, body)
	return resp, nil
}

// readWhole reads to the end. length, in bytes, is only a hint for preallocation, and is capped at
// 1 MiB.
func readWhole(from io.Reader, length int64) ([]byte, error) {
	var content bytes.Buffer
	content.Grow(int(min(max(length, 0), 1<<20)) + bytes.MinRead)
	_, err := content.ReadFrom(from)
	return content.Bytes(), err
}

func isRead(req *http.Request) bool { return req.Method == http.MethodGet }

// protectedRead matches the reads that PVE's schema marks as protected.
var protectedRead = lazyregexp.New(`^/(cluster/status|cluster/firewall/ipset/[^/]+/.+|access/(users|tfa).*` +
	`|nodes/[^/]+/(qemu|lxc|replication|storage.*|tasks/.+|firewall/log` +
	`|(qemu|lxc)/\d+/(firewall/log|firewall/ipset/[^/]+/.+|(status|agent|snapshot|feature|migrate|interfaces).*)))$`)

func isPooled(req *http.Request) bool { return isRead(req) && !protectedRead.MatchString(apiPath(req)) }

// limitTransport limits the requests in flight that do not use a shared connection. It is the last layer
// that can delay a request, so it also rejects one whose permission expired while it waited.
type limitTransport struct {
	next  http.RoundTripper
	slots chan struct{}
	clock Clock
}

func (t *limitTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if isPooled(req) || isNested(req.Context()) {
		return t.next.RoundTrip(req)
	}
	select {
	case t.slots <- struct{}{}:
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
	defer func() { <-t.slots }()
	if end := expiryOf(req.Context()); !end.IsZero() && t.clock.Now().After(end) {
		return nil, &unsentError{&apierrors.PermissionExpiredError{Method: req.Method, Path: apiPath(req)}}
	}
	return t.next.RoundTrip(req)
}

type nestedKey struct{}

// Nested marks a call made during another call, which already has a request slot and is waiting for
// this one. It waits neither for a slot nor for a shared connection.
func Nested(ctx context.Context) context.Context { return context.WithValue(ctx, nestedKey{}, true) }

func isNested(ctx context.Context) bool { return ctx.Value(nestedKey{}) != nil }

// cloneRequest copies a request with a new body, so that it can be sent again.
func cloneRequest(req *http.Request) (*http.Request, error) {
	clone := req.Clone(req.Context())
	if req.GetBody == nil {
		return clone, nil
	}
	body, err := req.GetBody()
	if err != nil {
		return nil, fmt.Errorf("reopening the request body: %w", err)
	}
	clone.Body = body
	return clone, nil
}

type guardedKey struct{}

// Guarded marks a mutation that the gate permitted. The permission is valid only now, so the call
// is not retried.
func Guarded(ctx context.Context) context.Context { return GuardedUntil(ctx, time.Time{}) }

// GuardedUntil is like [Guarded] for a call without a digest, where only the elapsed time suggests that
// the guest is still the one that the gate read. After end, the call fails with a
// [*apierrors.PermissionExpiredError].
func GuardedUntil(ctx context.Context, end time.Time) context.Context {
	return context.WithValue(ctx, guardedKey{}, end)
}

func isGuarded(ctx context.Context) bool { return ctx.Value(guardedKey{}) != nil }

type noLockRetryKey struct{}

// WithoutLockRetry marks the calls of a heavy task. After a lock timeout such a call is not retried here,
// but goes back through the [limiter].
func WithoutLockRetry(ctx context.Context) context.Context {
	return context.WithValue(ctx, noLockRetryKey{}, true)
}

func skipsLockRetry(ctx context.Context) bool { return ctx.Value(noLockRetryKey{}) != nil }

type noTimeoutRetryKey struct{}

// WithoutTimeoutRetry marks a read that is not repeated after PVE's proxy has given up on it,
// because its caller has another source.
func WithoutTimeoutRetry(ctx context.Context) context.Context {
	return context.WithValue(ctx, noTimeoutRetryKey{}, true)
}

func skipsTimeoutRetry(ctx context.Context) bool { return ctx.Value(noTimeoutRetryKey{}) != nil }

type persistKey struct{}

// Persisting returns a context in which a guest may be down. Calls for a node that the guest needs are then retried
// until the deadline, unless the cluster lists that node as offline. needs gets "" for the cluster as a whole.
func Persisting(ctx context.Context, needs func(node string) bool) context.Context {
	return context.WithValue(ctx, persistKey{}, func(node string) bool { return needs(node) || Persists(ctx, node) })
}

// Persists reports whether a guest that is down needs a node: see [Persisting].
func Persists(ctx context.Context, node string) bool {
	needs, ok := ctx.Value(persistKey{}).(func(string) bool)
	return ok && needs(node)
}

func persists(req *http.Request) bool { return Persists(req.Context(), targetNode(req)) }

// expiryOf returns the end of a call's permission, or the zero time.
func expiryOf(ctx context.Context) time.Time {
	end, _ := ctx.Value(guardedKey{}).(time.Time)
	return end
}
