package wire

import "net/http"

// credentials authorize requests with an API token or a user's ticket.
type credentials interface {
	// authorize adds the credentials to req and returns the value that it used. next sends any
	// request that is needed to obtain them.
	authorize(req *http.Request, next http.RoundTripper) (used string, err error)
	// renew is called with the value that PVE rejected, and reports whether there are new
	// credentials to try.
	renew(req *http.Request, next http.RoundTripper, refused string) (bool, error)
}

// newCredentials selects password login if it is configured, and token authentication otherwise.
func newCredentials(c *Client, p *Problems) credentials {
	o := c.options
	byPassword := o.Username != "" || o.Password != "" || o.PasswordFile != ""
	byToken := o.TokenID != "" || o.TokenSecret != "" || o.TokenSecretFile != ""
	switch {
	case byPassword && byToken:
		p.Add("Username", "set either an API token or a username and password, not both")
		return nil
	case byPassword:
		return newPasswordAuth(c, p)
	default:
		return newTokenAuth(o, p)
	}
}

// authTransport adds the credentials. If PVE rejects them and new ones are available, from a changed
// secret file or a new ticket, it resends the request once. That is safe because a rejected request
// has not started.
type authTransport struct {
	next        http.RoundTripper
	credentials credentials
}

func (t *authTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if apiPath(req) == ticketPath.String() {
		return t.next.RoundTrip(req) // A login request carries only the password.
	}
	resp, used, err := t.send(req)
	if err != nil || resp.StatusCode != http.StatusUnauthorized {
		return resp, err
	}
	if !isRead(req) && !isFromPVE(resp) {
		return resp, err
	}
	another, err := t.credentials.renew(req, t.next, used)
	if err != nil {
		_ = resp.Body.Close()
		return nil, &unsentError{err}
	}
	if !another {
		return resp, nil
	}
	_ = resp.Body.Close()
	resp, _, err = t.send(req)
	return resp, err
}

func (t *authTransport) send(req *http.Request) (_ *http.Response, used string, _ error) {
	req, err := cloneRequest(req)
	if err != nil {
		return nil, "", err
	}
	if used, err = t.credentials.authorize(req, t.next); err != nil {
		return nil, "", &unsentError{err}
	}
	resp, err := t.next.RoundTrip(req)
	return resp, used, err
}

// unsentError wraps the reason why a request was not sent, or not resent after a 401. The error
// needs no further conversion.
type unsentError struct{ error }

func (e *unsentError) Unwrap() error { return e.error }
