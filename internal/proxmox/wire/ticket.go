package wire

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/textfile"
)

// PVE accepts a ticket for two hours. It is used for ticketTTL, or for chainedTTL if only it can get the next one.
const (
	ticketTTL  = 110 * time.Minute
	chainedTTL = time.Hour
)

// ticketPattern matches a password that is a ticket, with which PVE asks for no second factor.
var ticketPattern = lazyregexp.New(`PVE:\S+:[0-9A-F]{8}::\S`)

// ticketPath is the login endpoint.
var ticketPath = At("access", "ticket")

var userPattern = lazyregexp.New(`^[^\s:/]+@[A-Za-z][A-Za-z0-9._-]+$`)

// passwordAuth authenticates a user by password. It keeps the ticket, and the CSRF token that PVE
// requires for writes, in memory only.
type passwordAuth struct {
	c        *Client
	user     string
	password string
	file     string

	// turn lets one caller log in while the others wait. Only its holder may access password,
	// refusal and refused.
	turn chan struct{}
	// refusal is PVE's error for the password in refused.
	refusal error
	refused string

	mu     sync.Mutex
	ticket Ticket
}

// Ticket is what PVE issues at login, including the CSRF token that it requires for writes.
type Ticket struct {
	Value string `json:"ticket"`
	CSRF  string `json:"CSRFPreventionToken"`
	// NeedTFA marks a partial ticket, which is valid only for submitting the second factor.
	NeedTFA codec.Bool `json:"NeedTFA"`
	renewAt time.Time
}

// newPasswordAuth validates the username and password, and adds problems to p.
func newPasswordAuth(c *Client, p *Problems) *passwordAuth {
	o := c.options
	s := &passwordAuth{c: c, user: o.Username, password: textfile.Password(o.Password), file: o.PasswordFile, turn: make(chan struct{}, 1)}
	switch {
	case !strings.Contains(o.Username, "@"):
		p.Add("Username", "has no realm: use the form user@realm, for example terraform@pve or root@pam")
	case strings.LastIndex(o.Username, "!") > strings.LastIndex(o.Username, "@"):
		p.Add("Username", "is an API token ID, not a username: set it as the token ID, together with the token secret")
	case !userPattern.MatchString(o.Username):
		p.Add("Username", "must have the form user@realm")
	}
	switch {
	case o.Password != "" && o.PasswordFile != "":
		p.Add("PasswordFile", "set either the password or the file that contains it, not both")
	case o.PasswordFile != "":
		if err := s.readFile(); err != nil {
			p.Add("PasswordFile", err.Error())
		}
	case o.Password == "":
		p.Add("Password", "is missing")
	}
	return s
}

// readFile reads the password from the file, without the final line ending.
func (s *passwordAuth) readFile() error {
	content, err := textfile.Read(s.file)
	if err != nil {
		return fmt.Errorf("cannot read the password: %w", err)
	}
	password := textfile.Password(content)
	if password == "" {
		return fmt.Errorf("the password file %s is empty", s.file)
	}
	s.password = password
	return nil
}

// authorize logs in if the ticket is missing or about to expire.
func (s *passwordAuth) authorize(req *http.Request, next http.RoundTripper) (string, error) {
	current := s.current()
	if current.Value == "" || s.c.options.Clock.Now().After(current.renewAt) {
		var err error
		if current, err = s.renewTicket(req.Context(), req.URL.Host, next, current.Value); err != nil {
			return "", err
		}
	}
	req.Header.Set("Cookie", "PVEAuthCookie="+url.QueryEscape(current.Value))
	if !isRead(req) {
		req.Header.Set("CSRFPreventionToken", current.CSRF)
	}
	return current.Value, nil
}

// renew logs in again after PVE rejected a ticket, rereading the password file if there is one.
func (s *passwordAuth) renew(req *http.Request, next http.RoundTripper, refused string) (bool, error) {
	_, err := s.renewTicket(req.Context(), req.URL.Host, next, refused)
	return err == nil, err
}

func (s *passwordAuth) current() Ticket {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ticket
}

// renewTicket replaces a ticket, unless a parallel call has done so.
func (s *passwordAuth) renewTicket(ctx context.Context, host string, next http.RoundTripper, old string) (Ticket, error) {
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return Ticket{}, ctx.Err()
	}
	defer func() { <-s.turn }()
	if current := s.current(); current.Value != old {
		return current, nil
	}
	if s.file != "" {
		// If the file cannot be read, keep the old password.
		_ = s.readFile()
	}
	if s.refusal != nil && s.refused == s.password {
		return Ticket{}, s.refusal
	}
	fresh, err := s.requestTicket(ctx, host, &errorTransport{next: next}, s.password)
	if err != nil {
		s.remember(err)
		return Ticket{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ticket = fresh
	return fresh, nil
}

// remember caches the rejection of a password. Otherwise every call would wait seconds for PVE to
// reject it again, and might lock the account.
func (s *passwordAuth) remember(err error) {
	if refusal, ok := errors.AsType[*apierrors.LoginError](err); ok && (refusal.SecondFactor || apierrors.IsUnauthorized(err)) {
		s.refusal, s.refused = refusal, s.password
	}
}

// requestTicket logs in at an endpoint. All nodes of a cluster accept the ticket. A password that is itself a ticket
// may have expired by now, so the current ticket is tried before it.
func (s *passwordAuth) requestTicket(ctx context.Context, host string, chain http.RoundTripper, password string) (Ticket, error) {
	if current := s.current().Value; current != "" && ticketPattern.MatchString(password) {
		if fresh, err := s.c.newTicket(ctx, host, chain, s.user, current); !apierrors.IsUnauthorized(err) {
			return fresh, err
		}
	}
	return s.c.tryPassword(ctx, host, chain, s.user, password)
}

// tryPassword logs in once, because each failure counts toward a lockout, and explains a rejection.
func (c *Client) tryPassword(ctx context.Context, host string, chain http.RoundTripper, user, password string) (Ticket, error) {
	ticket, err := c.newTicket(ctx, host, chain, user, password)
	if refusal, ok := errors.AsType[*apierrors.LoginError](err); ok && apierrors.IsUnauthorized(err) {
		refusal.Hint, refusal.ByTicket = textfile.PasswordHint(password), ticketPattern.MatchString(password)
	}
	return ticket, err
}

// Login requests a ticket for a user. If password is empty, it logs in as the client does.
func (c *Client) Login(ctx context.Context, user, password string) (Ticket, error) {
	if own, ok := c.credentials.(*passwordAuth); password == "" {
		var p Problems
		password = newPasswordAuth(c, &p).password
		if err := p.Err(); err != nil {
			return Ticket{}, err
		}
		if ok && user == own.user {
			return own.requestTicket(ctx, c.host, c.http, password)
		}
	}
	return c.tryPassword(ctx, c.host, c.http, user, textfile.Password(password))
}

func (c *Client) newTicket(ctx context.Context, host string, chain http.RoundTripper, user, password string) (Ticket, error) {
	params := url.Values{"username": {user}, "password": {password}}
	req, err := c.request(ctx, host, http.MethodPost, ticketPath, params)
	if err != nil {
		return Ticket{}, err
	}
	ttl := ticketTTL
	if ticketPattern.MatchString(password) {
		ttl = chainedTTL
	}
	fresh := Ticket{renewAt: c.options.Clock.Now().Add(ttl)}
	err = read(chain, req, &fresh)
	if lost, ok := errors.AsType[*apierrors.LostResponseError](err); ok {
		// A lost ticket is harmless, and the request that needed it was not sent.
		err = &apierrors.ConnectionError{Method: req.Method, Path: lost.Path, Endpoint: host, Err: lost.Err}
	}
	switch {
	case err != nil:
		return Ticket{}, &apierrors.LoginError{User: user, Err: err}
	case bool(fresh.NeedTFA), strings.HasPrefix(fresh.Value, "PVE:!tfa!"):
		return Ticket{}, &apierrors.LoginError{User: user, SecondFactor: true}
	}
	return fresh, nil
}
