package proxy

import (
	"net/http"
	"slices"
	"time"
)

// Shortcut returns a transport that hands requests for the proxy to a lab's own shortcut, and so saves two
// connections. It counts them, but as no connection and no bytes. Like the lab's, it returns [http.ErrSkipAltProtocol]
// where the connection matters: while the proxy is offline, or has a fault that may still fire.
func (p *Proxy) Shortcut(lab http.RoundTripper) http.RoundTripper { return shortcut{p, lab} }

type shortcut struct {
	proxy *Proxy
	lab   http.RoundTripper
}

// RoundTrip implements [http.RoundTripper].
func (s shortcut) RoundTrip(req *http.Request) (*http.Response, error) {
	p := s.proxy
	if req.URL.Host != p.listener.Addr().String() {
		return s.lab.RoundTrip(req)
	}
	if !p.isUndisturbed() {
		return nil, http.ErrSkipAltProtocol
	}
	forwarded, to := *req, *req.URL
	to.Host, forwarded.URL = p.host, &to

	p.passing.RLock()
	defer p.passing.RUnlock()
	begun := time.Now()
	response, err := s.lab.RoundTrip(&forwarded)
	if err != nil {
		return nil, err
	}
	path := apiPath(req)
	p.counted(req.Method, path)
	p.remember(Call{Time: begun, Method: req.Method, Path: path, Response: response.Status, query: req.URL.RawQuery})
	response.Request = req

	return response, nil
}

func (p *Proxy) isUndisturbed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	return !p.away && !slices.ContainsFunc(p.faults, func(b *InjectedFault) bool { return b.left != 0 })
}
