// Package proxy stands between the provider and the API of a Proxmox VE, the lab's
// or a real one, and breaks what goes through it on demand: it loses calls and
// answers, delays them, answers errors of its own, and lets a test act at the very
// call that it is about. It counts what it passes on, by PVE's own paths.
//
//	between, err := proxy.Start("https://pve1:8006", caPEM)
//	lost := between.Break(proxy.Fault{Method: "POST", Path: ".*/clone", Drop: pvelab.DropAfter})
//	// The provider is given between.URL() and between.CAPEM().
//	lost.Hits() // 1: PVE has cloned, and the provider was not told.
//
// All else goes through as it came, byte by byte: PVE's reason phrases and the ends
// of its connections, too.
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

// lingerTime is how long a client may take to read the last answer.
const lingerTime = time.Second

// Proxy is one listener on the loopback, in front of one endpoint.
type Proxy struct {
	host     string // of the endpoint, with its port.
	trust    *tls.Config
	identity *identity
	listener net.Listener
	running  sync.WaitGroup
	// passing is shared by the calls that are with PVE.
	passing sync.RWMutex

	mu     sync.Mutex
	away   bool
	conns  map[net.Conn]bool
	faults []*Broken
	count  Count
	calls  []Call
}

// Start listens, and passes all on to an endpoint such as https://pve1:8006. An
// empty caPEM means the system's roots.
func Start(endpoint string, caPEM []byte) (*Proxy, error) {
	to, err := url.Parse(endpoint)
	if err != nil {
		return nil, err
	}
	p := &Proxy{host: to.Host, trust: &tls.Config{ServerName: to.Hostname(), MinVersion: tls.VersionTLS12}, conns: map[net.Conn]bool{}}
	p.count.Requests = map[string]int{}
	if to.Port() == "" {
		p.host = net.JoinHostPort(to.Hostname(), "443")
	}
	if len(caPEM) > 0 {
		p.trust.RootCAs = x509.NewCertPool()
		if !p.trust.RootCAs.AppendCertsFromPEM(caPEM) {
			return nil, errors.New("the CA holds no certificate")
		}
	}
	if p.identity, err = newIdentity(); err != nil {
		return nil, err
	}
	if p.listener, err = (&net.ListenConfig{}).Listen(context.Background(), "tcp", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	p.running.Go(p.accept)

	return p, nil
}

// URL is what the provider takes for the endpoint.
func (p *Proxy) URL() string { return "https://" + p.listener.Addr().String() }

// CAPEM is the authority that has signed the proxy's certificate.
func (p *Proxy) CAPEM() []byte { return p.identity.pem }

// Close ends all connections.
func (p *Proxy) Close() error {
	err := p.listener.Close()
	p.MendAll()
	p.Away(true)
	p.running.Wait()

	return err
}

// Away cuts all connections and takes no others, as a node does that has no power,
// until it is called with false.
func (p *Proxy) Away(away bool) {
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

// abort closes a connection without a farewell.
func abort(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	_ = conn.Close()
}

// How an exchange ends that is the last one of its connection.
var (
	errEnd  = errors.New("the connection ends")
	errLost = errors.New("the connection is cut")
)

// serve passes on what comes by one connection, by one to the endpoint.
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
	// Lest the kernel throw the last answer away with the connection.
	_ = client.CloseWrite()
	_ = client.SetReadDeadline(time.Now().Add(lingerTime))
	_, _ = io.Copy(io.Discard, client)
}

// side is one end of what is passed through. raw is the current message, to the byte.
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

// exchange passes one call on, and its answer back, as far as no fault is in the way.
func (p *Proxy) exchange(client, pve *side) error {
	client.raw.Reset()
	pve.raw.Reset()
	// PVE ends a connection that is silent for a while: so does the proxy, at once,
	// or the next call would be lost between the two.
	answered := make(chan error, 1)
	go func() {
		_, err := pve.in.Peek(1)
		if err != nil {
			_ = client.Close()
		}
		answered <- err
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
		if err := <-answered; err != nil {
			return nil, err
		}
		answer, err := http.ReadResponse(pve.in, request)
		if err != nil {
			return nil, err
		}
		defer answer.Body.Close()
		ends = ends || answer.Close
		_, err = io.Copy(io.Discard, answer.Body)

		return pve.raw.Bytes(), err
	}

	path := strings.TrimPrefix(request.URL.Path, "/api2/json")
	p.counted(request.Method, path)
	begun := time.Now()
	answer, err := p.meet(request.Method, path).through(pass)
	p.remember(Call{Time: begun, Method: request.Method, Path: path, Answer: firstLine(answer), query: request.URL.RawQuery})
	if _, err := client.Write(answer); err != nil {
		return err
	}
	if err == nil && ends {
		return errEnd
	}

	return err
}
