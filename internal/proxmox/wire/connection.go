package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// DefaultPort is the port of PVE's API (pveproxy).
const DefaultPort = "8006"

// Connection contains the endpoints and credentials of a cluster.
type Connection struct {
	// Endpoint is the node to connect to, as "https://host" or "https://host:port". Plain HTTP is
	// rejected, and the port defaults to 8006. It may end in /api2/json, and may have a reverse
	// proxy's path before that, in which case the port defaults to 443.
	Endpoint string
	// FallbackEndpoints are other nodes of the same cluster, tried in order if the earlier ones are
	// unreachable.
	FallbackEndpoints []string
	// LabEndpoints are those of the simulators that pvelab has started. If there are any, every other
	// endpoint is rejected, and no proxy is used.
	LabEndpoints []string

	// TokenID is the API token's ID, "user@realm!tokenid".
	TokenID string
	// TokenSecret is the token's secret, a UUID.
	TokenSecret string
	// TokenSecretFile is a file that contains the secret. It is read by New and again after a 401,
	// so that rotating the token needs no restart.
	TokenSecretFile string

	// Username, "user@realm", selects password login instead of a token. The ticket is kept in
	// memory and renewed before it expires. With a second factor, the password has to be a ticket.
	Username string
	// Password is the user's password.
	Password string
	// PasswordFile is a file that contains the password. It is read by New and again when PVE
	// rejects the ticket.
	PasswordFile string

	// CAPEM, CAFile, Fingerprint and Insecure replace the system's trusted roots. At most one may
	// be set. Fingerprint is the SHA-256 of the node's own certificate, in hex with or without
	// colons. Separate the fingerprints of several endpoints with commas.
	CAPEM       []byte
	CAFile      string
	Fingerprint string
	Insecure    bool

	// Headers are added to each request, for a proxy. Their values are never logged.
	Headers map[string]string
	// The client certificate and its key are each given as PEM or as a file. The key may be bundled
	// with the certificate.
	ClientCertificatePEM, ClientCertificateFile string
	ClientKeyPEM, ClientKeyFile                 string

	// Cluster is the identity that every endpoint must have (see [ClusterService.Identity]). If it
	// is empty, the check is skipped.
	Cluster string
	// UserAgent is sent with each request.
	UserAgent string
	// Log receives one event per request, without secrets.
	Log LogFunc
	// Retry limits the retries of a call.
	Retry RetryPolicy

	// WrapTransport wraps the client's transport, for tests that drop, delay or abort requests. It may be
	// nil.
	WrapTransport func(http.RoundTripper) http.RoundTripper
	// Transport takes the place of the network, for tests that run without sockets. It may be nil.
	// It leaves a request to the network by returning [http.ErrSkipAltProtocol].
	Transport http.RoundTripper

	Clock Clock
}

// LogFunc receives an event with its fields.
type LogFunc func(ctx context.Context, msg string, fields map[string]any)

// RetryPolicy limits retries. Zero fields use their defaults.
type RetryPolicy struct {
	// MaxElapsed is how long a call without a deadline is retried, and how long an endpoint that has
	// responded before may be unresponsive. It defaults to 5 minutes.
	MaxElapsed time.Duration
	// Base is the delay before the first retry, which doubles each time, with jitter. It defaults
	// to 200 ms.
	Base time.Duration
	// Max is the longest delay. It defaults to 5 s.
	Max time.Duration
}

// OptionError is one problem with one option.
type OptionError struct {
	// Field is the name of the field of [Connection].
	Field string
	// Problem describes what is wrong. It never contains a secret.
	Problem string
}

func (e *OptionError) Error() string { return fmt.Sprintf("%s: %s", e.Field, e.Problem) }

// Defaults of a [Connection].
const (
	defaultMaxElapsed = 5 * time.Minute
	defaultRetryBase  = 200 * time.Millisecond
	defaultRetryMax   = 5 * time.Second
	defaultUserAgent  = "terraform-provider-proxmox"
)

func (o *Connection) setDefaults() {
	o.Retry.MaxElapsed = cmp.Or(o.Retry.MaxElapsed, defaultMaxElapsed)
	o.Retry.Base = cmp.Or(o.Retry.Base, defaultRetryBase)
	o.Retry.Max = cmp.Or(o.Retry.Max, defaultRetryMax)
	o.UserAgent = cmp.Or(o.UserAgent, defaultUserAgent)
	if o.Clock == nil {
		o.Clock = SystemClock{}
	}
}

// Problems collects problems with the options.
type Problems struct{ list []error }

// Add records a problem with a field.
func (p *Problems) Add(field, problem string) {
	p.list = append(p.list, &OptionError{Field: field, Problem: problem})
}

// Err returns all problems joined, or nil if there are none.
func (p *Problems) Err() error { return errors.Join(p.list...) }

// endpoints returns the "host:port" of each endpoint, starting with the primary one.
func (o *Connection) endpoints(p *Problems) []string {
	hosts := []string{o.allowedHost("Endpoint", o.Endpoint, p)}
	for _, fallback := range o.FallbackEndpoints {
		hosts = append(hosts, o.allowedHost("FallbackEndpoints", fallback, p))
	}
	return hosts
}

// allowedHost returns the "host:port" of an endpoint, and adds a problem if it is outside [Connection.LabEndpoints].
func (o *Connection) allowedHost(field, endpoint string, p *Problems) string {
	host, _ := parseEndpoint(field, endpoint, p)
	isOfLab := slices.ContainsFunc(o.LabEndpoints, func(lab string) bool {
		labHost, _ := parseEndpoint("", lab, new(Problems))
		return labHost == host
	})
	if len(o.LabEndpoints) > 0 && host != "" && !isOfLab {
		p.Add(field, fmt.Sprintf("%s is not the simulator, and with PVELAB_ALLOWED_ENDPOINTS the provider connects to nothing else. Nothing was sent. "+
			"To use the simulator at %s, omit the endpoints, credentials and CA from the provider block, or set them to null. "+
			"To use a real cluster, run the command outside `pvelab run`, in a shell without pvelab's variables", host, o.LabEndpoints[0]))
	}
	return host
}

// prefixes returns the path before /api2/json of each endpoint, by "host:port".
func (o *Connection) prefixes(p *Problems) map[string]string {
	prefixes := map[string]string{}
	for _, endpoint := range append([]string{o.Endpoint}, o.FallbackEndpoints...) {
		host, prefix := parseEndpoint("", endpoint, new(Problems)) // endpoints reports these problems.
		if other, twice := prefixes[host]; twice && other != prefix {
			p.Add("FallbackEndpoints", "has "+host+" with a different path than an earlier endpoint; endpoints must differ in host or port")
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
		p.Add(field, "must start with https://, for example https://pve1.example.com:8006")
		return "", ""
	}
	prefix = strings.TrimRight(strings.TrimSuffix(strings.TrimRight(u.EscapedPath(), "/"), apiPrefix), "/")
	switch {
	case u.Hostname() == "":
		p.Add(field, "has no host")
	case u.User != nil:
		p.Add(field, "must not contain credentials")
	case u.RawQuery != "" || u.Fragment != "":
		p.Add(field, "must not have a query or a fragment: remove the ? or # and everything after it")
	case strings.Contains(prefix+"/", "/api2/"):
		p.Add(field, "must end after the host and port, the path of a reverse proxy, or "+apiPrefix)
	}
	port := cmp.Or(u.Port(), DefaultPort)
	if prefix != "" { // pveproxy itself has no path prefix.
		port = cmp.Or(u.Port(), "443")
	}
	return net.JoinHostPort(u.Hostname(), port), prefix
}
