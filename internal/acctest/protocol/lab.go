package protocol

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/provider"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/pvelab"
)

// labSpeed shortens operations that take seconds on Proxmox VE to milliseconds.
const labSpeed = 100

// Lab is a lab with a provider that is configured to use it.
type Lab struct {
	*Server
	*pvelab.Lab

	// Hand sends raw API calls with all privileges.
	Hand *byhand.Hand

	config Object
	users  int
	// network is nil unless the lab runs on the fake clock.
	network *fakeNetwork
}

// NewLab starts a lab and configures a provider with one of its tokens and the attributes in block.
func NewLab(t testing.TB, p provider.Provider, token string, block Object) *Lab {
	t.Helper()

	return NewLabOf(t, pvelab.Options{Speed: labSpeed}, p, token, block)
}

// NewLabOf is like [NewLab], with custom lab options.
func NewLabOf(t testing.TB, options pvelab.Options, p provider.Provider, token string, block Object) *Lab {
	t.Helper()

	return New(t, p).StartLab(t, options, token, block)
}

// StartLab starts a lab and configures the provider for it. One provider can serve many labs in
// turn, which saves building its schemas.
func (s *Server) StartLab(t testing.TB, options pvelab.Options, token string, block Object) *Lab {
	t.Helper()

	l := &Lab{Server: s}
	if _, isFake := onFakeClock.Load(t); isFake {
		lab, nodes := labtest.StartInProcess(t, options)
		l.Lab, l.network = lab, &fakeNetwork{nodes: connections{nodes}}
		s.useNewNotes(t) // Notes are kept by endpoint, which is the same for all such labs.
	} else {
		l.Lab = labtest.Start(t, options)
	}
	endpoint := l.NodeURL("pve1")
	if len(options.Nodes) != 0 {
		endpoint = l.NodeURL(options.Nodes[0])
	}

	id, secret := l.Token("full")
	hand, err := byhand.New(endpoint, id, secret, l.CAPEM())
	Must(t, err)
	if l.network != nil {
		hand.SetTransport(l.network)
	} else {
		hand.TakeShortcut(l.Shortcut())
	}
	l.Hand = hand

	id, secret = l.Token(token)
	l.config = Object{"endpoint": endpoint, "ca_pem": string(l.CAPEM()), "token_id": id, "token_secret": secret}
	maps.Copy(l.config, block)
	s.Destroys, s.Command = false, handover.Command{} // The server may have served another lab.
	l.connect(t, s)
	return l
}

// Another serves one more provider on the same machine, with the configuration of the lab's own.
func (l *Lab) Another(t testing.TB, p provider.Provider) *Server {
	t.Helper()

	s := New(t, p)
	s.Notes = l.Notes
	l.connect(t, s)
	return s
}

func (l *Lab) connect(t testing.TB, s *Server) {
	t.Helper()

	s.lab = l
	MatchSpeed(s.provider, l.Lab)
	if l.network != nil {
		p, ok := s.provider.(divertible)
		if !ok {
			t.Fatalf("%T cannot run on the fake clock, because it has no method SetTransport", s.provider)
		}
		p.SetTransport(writeWatcher{l.network})
	}
	if diagnostics := s.Configure(t, l.config); len(diagnostics) != 0 {
		t.Fatalf("the provider is not configured: %s", diagnostics)
	}
}

// MatchSpeed shortens a provider's fixed pauses, such as that between a stop and a start, as much as the lab shortens its tasks. lab may be nil.
func MatchSpeed(p provider.Provider, lab *pvelab.Lab) {
	if paced, ok := p.(interface{ SetSpeed(float64) }); ok && lab != nil {
		paced.SetSpeed(lab.Clock().Speed())
	}
}

// divertible is a provider whose requests a test can carry.
type divertible interface{ SetTransport(http.RoundTripper) }

// ConnectionSettings are the provider's attributes that only a connection puts to the test.
var ConnectionSettings = []string{
	"insecure", "ca_file", "tls_fingerprint", "headers", "client_certificate_file", "client_certificate_pem", "client_key_file", "client_key_pem",
}

// chooseTransport lets a provider on the real clock take [pvelab.Lab.Shortcut], unless its block has
// settings of its own for the connection. Connections would be a third of most tests' CPU time.
func (l *Lab) chooseTransport(of provider.Provider, block Object) {
	p, ok := of.(divertible)
	if !ok || l.network != nil {
		return
	}
	if block["ca_pem"] != string(l.CAPEM()) || slices.ContainsFunc(ConnectionSettings, func(name string) bool { return block[name] != nil }) {
		p.SetTransport(nil)
		return
	}
	p.SetTransport(writeWatcher{l.Shortcut()})
}

// NextRun reconfigures the provider, as the CLI does for each plan and apply, so that it forgets
// everything it has read.
func (l *Lab) NextRun(t testing.TB) {
	t.Helper()

	l.connect(t, l.Server)
}

// Block returns the provider's configuration.
func (l *Lab) Block() Object { return maps.Clone(l.config) }

// Through is like [Lab.NextRun], but uses the endpoints of the given nodes, in order.
func (l *Lab) Through(t testing.TB, node string, fallbacks ...string) {
	t.Helper()

	others := []any{}
	for _, each := range fallbacks {
		others = append(others, l.NodeURL(each))
	}
	l.config["endpoint"], l.config["fallback_endpoints"] = l.NodeURL(node), others
	l.NextRun(t)
}

// LoginAsRoot makes the provider log in as root@pam, who may do more than any token.
func (l *Lab) LoginAsRoot(t testing.TB) {
	t.Helper()

	delete(l.config, "token_id")
	delete(l.config, "token_secret")
	l.config["username"], l.config["password"] = "root@pam", l.RootPassword()
	l.NextRun(t)
}

// Reconfigure changes attributes of the provider block, in this run and the next ones.
func (l *Lab) Reconfigure(t testing.TB, attributes Object) {
	t.Helper()

	maps.Copy(l.config, attributes)
	l.NextRun(t)
}

// LoginWithToken makes the provider use a token, in this run and the next ones.
func (l *Lab) LoginWithToken(t testing.TB, id, secret string) {
	t.Helper()

	l.config["token_id"], l.config["token_secret"] = id, secret
	l.NextRun(t)
}

// Restrict switches the provider to the token of a new user who has only the given privileges by
// path, such as "VM.Audit VM.PowerMgmt" on "/vms".
func (l *Lab) Restrict(t *testing.T, rights map[string]string) {
	t.Helper()

	post := func(path string, params byhand.Params, out any) {
		t.Helper()
		Must(t, l.Hand.Call(t.Context(), http.MethodPost, path, params, out))
	}
	l.users++
	name := "few" + strconv.Itoa(l.users)
	post("/access/users", byhand.Params{"userid": name + "@pve"}, nil)
	for i, path := range slices.Sorted(maps.Keys(rights)) {
		role := name + "-" + strconv.Itoa(i)
		post("/access/roles", byhand.Params{"roleid": role, "privs": strings.Join(strings.Fields(rights[path]), ",")}, nil)
		Must(t, l.Hand.Call(t.Context(), http.MethodPut, "/access/acl", byhand.Params{"path": path, "roles": role, "users": name + "@pve"}, nil))
	}
	var token struct {
		Secret string `json:"value"`
	}
	post("/access/users/"+name+"@pve/token/test", byhand.Params{"privsep": 0}, &token)
	config := maps.Clone(l.config)
	config["token_id"], config["token_secret"] = name+"@pve!test", token.Secret
	if diagnostics := l.Configure(t, config); len(diagnostics) != 0 {
		t.Fatalf("the provider is not configured: %s", diagnostics)
	}
}
