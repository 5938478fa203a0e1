// Package proxy sits between the provider and the API of Proxmox VE, simulated or real, and injects
// faults on demand. It drops or delays requests and responses, returns its own errors, and lets a
// test act at a specific call. It also counts calls by PVE's path templates.
//
//	between, err := proxy.Start("https://pve1:8006", caPEM, 0)
//	lost := between.Inject(proxy.Fault{Method: "POST", Path: ".*/clone", Drop: pvelab.DropAfter})
//	// Configure the provider with between.URL() and between.CAPEM().
//	lost.Hits() // 1: PVE created the clone, but the provider got no response.
//
// Everything else passes through byte for byte, including PVE's reason phrases and the closing of
// its connections.
package proxy

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

// lingerTime is how long a client may take to read the last response.
const lingerTime = time.Second

// Proxy is a loopback listener in front of one endpoint.
type Proxy struct {
	host     string // the endpoint's host and port.
	trust    *tls.Config
	identity *identity
	listener net.Listener
	running  sync.WaitGroup
	// passing is read-locked by calls in flight.
	passing sync.RWMutex

	mu     sync.Mutex
	away   bool
	conns  map[net.Conn]bool
	faults []*InjectedFault
	count  Count
	calls  []Call
	// excludesRetries is set by [Proxy.ExcludeRetries].
	excludesRetries bool
}

// Start listens and forwards everything to an endpoint such as https://pve1:8006. An empty caPEM
// selects the system's root CAs. Both sides get at most maxTLSVersion, or the newest version if it is 0.
func Start(endpoint string, caPEM []byte, maxTLSVersion uint16) (*Proxy, error) {
	to, err := url.Parse(endpoint)
	if err != nil {
		return nil, err
	}
	p := &Proxy{host: to.Host, conns: map[net.Conn]bool{}}
	p.trust = &tls.Config{ServerName: to.Hostname(), MinVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	p.trust.MaxVersion = maxTLSVersion // A client that offers TLS 1.3 generates a key for each connection, even if it is not used.
	p.count.Requests = map[string]int{}
	if to.Port() == "" {
		p.host = net.JoinHostPort(to.Hostname(), "443")
	}
	if len(caPEM) > 0 {
		p.trust.RootCAs = x509.NewCertPool()
		if !p.trust.RootCAs.AppendCertsFromPEM(caPEM) {
			return nil, errors.New("the CA contains no certificate")
		}
	}
	if p.identity, err = newIdentity(maxTLSVersion); err != nil {
		return nil, err
	}
	if p.listener, err = (&net.ListenConfig{}).Listen(context.Background(), "tcp", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	p.running.Go(p.accept)

	return p, nil
}

// URL returns the endpoint for the provider to use.
func (p *Proxy) URL() string { return "https://" + p.listener.Addr().String() }

// CAPEM returns the CA certificate that signed the proxy's certificate.
func (p *Proxy) CAPEM() []byte { return p.identity.pem }

// Close closes all connections.
func (p *Proxy) Close() error {
	err := p.listener.Close()
	p.RemoveAllFaults()
	p.SetOffline(true)
	p.running.Wait()

	return err
}

// SetOffline with true aborts all connections and rejects new ones, like a node without power, until
// SetOffline(false).
func (p *Proxy) SetOffline(away bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.away = away
	for conn := range p.conns {
		if away {
			abort(conn)
		}
	}
}

func (p *Proxy) accept() {
	for {
		conn, err := p.listener.Accept()
		if err != nil {
			return
		}
		p.running.Go(func() {
			defer abort(conn)
			if !p.track(conn) {
				return
			}
			defer p.forget(conn)
			p.serve(&meter{Conn: conn, proxy: p})
		})
	}
}

func (p *Proxy) track(conn net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.away {
		return false
	}
	p.conns[conn] = true
	p.count.Connections++

	return true
}

func (p *Proxy) forget(conn net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, conn)
}

// abort resets a connection without a graceful close.
func abort(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	_ = conn.Close()
}

// The results of the last exchange on a connection.
var (
	errEnd  = errors.New("the connection ends")
	errLost = errors.New("the connection is cut")
)

// serve forwards one client connection over one connection to the endpoint.
func (p *Proxy) serve(conn net.Conn) {
	client := tls.Server(conn, p.identity.config)
	if client.HandshakeContext(context.Background()) != nil {
		return
	}
	upstream, err := (&tls.Dialer{Config: p.trust}).DialContext(context.Background(), "tcp", p.host)
	if err != nil {
		return
	}
	defer func() { _ = upstream.Close() }()

	from, to := newSide(client), newSide(upstream)
	for err == nil {
		err = p.exchange(from, to)
	}
	if !errors.Is(err, errEnd) {
		return
	}
	// Drain the client, so that the kernel does not discard the last response with the connection.
	_ = client.CloseWrite()
	_ = client.SetReadDeadline(time.Now().Add(lingerTime))
	_, _ = io.Copy(io.Discard, client)
}

// side is one end of a proxied connection. raw holds the exact bytes of the current message.
type side struct {
	net.Conn
	in  *bufio.Reader
	raw bytes.Buffer
}

func newSide(conn net.Conn) *side {
	s := &side{Conn: conn}
	s.in = bufio.NewReader(io.TeeReader(conn, &s.raw))

	return s
}

func apiPath(request *http.Request) string {
	return strings.TrimPrefix(strings.TrimPrefix(request.URL.Path, "/api2/json"), "/api2/extjs")
}

// exchange forwards one request and its response, subject to faults.
func (p *Proxy) exchange(client, pve *side) error {
	client.raw.Reset()
	pve.raw.Reset()
	// PVE closes idle connections. The proxy must then close the client's at once, or the next call
	// would be lost in between.
	responded := make(chan error, 1)
	go func() {
		_, err := pve.in.Peek(1)
		if err != nil {
			_ = client.Close()
		}
		responded <- err
	}()

	request, err := http.ReadRequest(client.in)
	if err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, request.Body); err != nil {
		return err
	}
	ends := request.Close
	pass := func() ([]byte, error) {
		p.passing.RLock()
		defer p.passing.RUnlock()
		if _, err := pve.Write(client.raw.Bytes()); err != nil {
			return nil, err
		}
		if err := <-responded; err != nil {
			return nil, err
		}
		response, err := http.ReadResponse(pve.in, request)
		if err != nil {
			return nil, err
		}
		defer response.Body.Close()
		ends = ends || response.Close
		_, err = io.Copy(io.Discard, response.Body)

		return pve.raw.Bytes(), err
	}

	path := apiPath(request)
	p.counted(request.Method, path)
	begun := time.Now()
	response, err := p.matchFault(request.Method, path).through(pass)
	p.remember(Call{Time: begun, Method: request.Method, Path: path, Response: firstLine(response), query: request.URL.RawQuery, busy: isBusy(response)})
	if _, err := client.Write(response); err != nil {
		return err
	}
	if err == nil && ends {
		return errEnd
	}

	return err
}
