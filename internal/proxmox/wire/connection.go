package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// DefaultPort is where PVE's API listens (pveproxy).
const DefaultPort = "8006"

// Connection says how to reach a cluster, and as whom.
type Connection struct {
	// Endpoint is the node to talk to, "https://host" or "https://host:port".
	// Plain HTTP is refused, port 8006 is filled in. It may end in /api2/json, and have
	// the path of a reverse proxy before that: then the port defaults to 443.
	Endpoint string
	// FallbackEndpoints are further nodes of the same cluster, tried in order
	// while the ones before them cannot be reached.
	FallbackEndpoints []string

	// TokenID is the API token's id, "user@realm!tokenid".
	TokenID string
	// TokenSecret is the token's secret, a UUID.
	TokenSecret string
	// TokenSecretFile names a file with the secret; it is read by New and
	// again when a call answers 401, so that a rotated token needs no restart.
	TokenSecretFile string

	// Username, "user@realm", signs in with a password instead of a token. The
	// ticket that PVE gives lives in memory and is renewed in time. An account
	// with a second factor cannot be used.
	Username string
	// Password is the user's password.
	Password string
	// PasswordFile names a file that holds it; it is read by New and again when
	// PVE does not accept the ticket.
	PasswordFile string

	// CAPEM, CAFile, Fingerprint and Insecure decide whom to trust instead of
	// the system's roots; at most one may be set. Fingerprint is the SHA-256 of
	// the node's own certificate, in hex with or without colons; those of several
	// endpoints have commas between them.
	CAPEM       []byte
	CAFile      string
	Fingerprint string
	Insecure    bool

	// Headers are added to each request, for a proxy. Their values reach no log.
	Headers map[string]string
	// A client certificate and its key are each given as PEM or as a file. The key may be
	// in with the certificate.
	ClientCertificatePEM, ClientCertificateFile string
	ClientKeyPEM, ClientKeyFile                 string

	// Cluster is the identity that every endpoint must have (see
	// [ClusterService.Identity]). Empty means not checked: no call is made.
	Cluster string
	// UserAgent is sent with each request.
	UserAgent string
	// Log receives one event per request. Secrets never reach it.
	Log LogFunc
	// Retry bounds the repetitions of a call.
	Retry RetryPolicy

	// Around stands between the client and its endpoints, for tests that lose, delay or
	// end what passes. It may be nil.
	Around func(http.RoundTripper) http.RoundTripper

	Clock Clock
}

// LogFunc receives an event with its fields.
type LogFunc func(ctx context.Context, msg string, fields map[string]any)

// RetryPolicy bounds repetition. A zero field takes its default.
type RetryPolicy struct {
	// Patience is how long a call is made again that has no deadline of its own, and
	// how long an endpoint may be silent that has answered before (5 minutes).
	Patience time.Duration
	// Base is the pause before the first repetition (200 ms); it doubles each
	// time, with jitter.
	Base time.Duration
	// Max is the longest pause (5 s).
	Max time.Duration
}

// OptionError is one problem with one option.
type OptionError struct {
	// Field is the name of the field of [Connection].
	Field string
	// Problem says what is wrong with it; it never contains a secret.
	Problem string
}

func (e *OptionError) Error() string { return fmt.Sprintf("%s: %s", e.Field, e.Problem) }

// Defaults of a [Connection].
const (
	defaultPatience  = 5 * time.Minute
	defaultRetryBase = 200 * time.Millisecond
	defaultRetryMax  = 5 * time.Second
	defaultUserAgent = "terraform-provider-proxmox"
)

func (o *Connection) setDefaults() {
	o.Retry.Patience = cmp.Or(o.Retry.Patience, defaultPatience)
	o.Retry.Base = cmp.Or(o.Retry.Base, defaultRetryBase)
	o.Retry.Max = cmp.Or(o.Retry.Max, defaultRetryMax)
	o.UserAgent = cmp.Or(o.UserAgent, defaultUserAgent)
	if o.Clock == nil {
		o.Clock = SystemClock{}
	}
}

// Problems gathers what is wrong with the options.
type Problems struct{ list []error }

// Add notes one, under the name of a field.
func (p *Problems) Add(field, problem string) {
	p.list = append(p.list, &OptionError{Field: field, Problem: problem})
}

// Err is all of them, joined, or nil.
func (p *Problems) Err() error { return errors.Join(p.list...) }

// endpoints returns the "host:port" of each endpoint, the first one first.
func (o *Connection) endpoints(p *Problems) []string {
	host, _ := parseEndpoint("Endpoint", o.Endpoint, p)
	hosts := []string{host}
	for _, fallback := range o.FallbackEndpoints {
		host, _ = parseEndpoint("FallbackEndpoints", fallback, p)
		hosts = append(hosts, host)
	}
	return hosts
}

// prefixes returns the path before /api2/json of each endpoint, by "host:port".
func (o *Connection) prefixes(p *Problems) map[string]string {
	prefixes := map[string]string{}
	for _, endpoint := range append([]string{o.Endpoint}, o.FallbackEndpoints...) {
		host, prefix := parseEndpoint("", endpoint, new(Problems)) // endpoints reports those.
		if other, twice := prefixes[host]; twice && other != prefix {
			p.Add("FallbackEndpoints", "has "+host+" with another path than an earlier endpoint; endpoints have to differ in host or port")
		}
		prefixes[host] = prefix
	}
	return prefixes
}

func parseEndpoint(field, endpoint string, p *Problems) (host, prefix string) {
	if endpoint == "" {
		p.Add(field, "is missing")
		return "", ""
	}
	u, err := url.Parse(strings.TrimSpace(endpoint))
	if err != nil || u.Scheme != "https" {
		p.Add(field, "must begin with https://, for instance https://pve1.example.com:8006")
		return "", ""
	}
	prefix = strings.TrimRight(strings.TrimSuffix(strings.TrimRight(u.EscapedPath(), "/"), apiPrefix), "/")
	switch {
	case u.Hostname() == "":
		p.Add(field, "names no host")
	case u.User != nil:
		p.Add(field, "must not contain credentials")
	case u.RawQuery != "" || u.Fragment != "":
		p.Add(field, "must not have a query or a fragment: remove everything from the ? or # on")
	case strings.Contains(prefix+"/", "/api2/"):
		p.Add(field, "must end after the host and port, the path of a reverse proxy, or "+apiPrefix)
	}
	port := cmp.Or(u.Port(), DefaultPort)
	if prefix != "" { // pveproxy itself has none.
		port = cmp.Or(u.Port(), "443")
	}
	return net.JoinHostPort(u.Hostname(), port), prefix
}
