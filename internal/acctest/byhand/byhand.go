// Package byhand sends raw API calls, as an operator would with the web interface or curl. Tests
// and the demo use it to make changes that the provider must then detect. It deliberately does not
// use the provider's client, because that client rejects changes to unmanaged guests, and because a
// bug shared by both would stay hidden.
package byhand

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Hand is one operator's client: an endpoint and credentials.
type Hand struct {
	endpoint string
	headers  map[string]string
	client   *http.Client
}

// New returns a client for an endpoint such as https://pve1:8006. An empty caPEM selects the
// system's root CAs.
func New(endpoint, tokenID, tokenSecret string, caPEM []byte) (*Hand, error) {
	hand, err := anonymous(endpoint, caPEM)
	if err != nil {
		return nil, err
	}
	hand.headers["Authorization"] = "PVEAPIToken=" + tokenID + "=" + tokenSecret

	return hand, nil
}

// Login returns a client that has logged in with a password. PVE allows some things, such as
// skiplock, only to root@pam logged in this way, and never to a token.
func Login(ctx context.Context, endpoint, user, password string, caPEM []byte) (*Hand, error) {
	hand, err := anonymous(endpoint, caPEM)
	if err != nil {
		return nil, err
	}
	var response struct {
		Ticket string `json:"ticket"`
		CSRF   string `json:"CSRFPreventionToken"`
	}
	credentials := Params{"username": user, "password": password}
	if err := hand.Call(ctx, http.MethodPost, "/access/ticket", credentials, &response); err != nil {
		return nil, err
	}
	hand.headers["Cookie"] = "PVEAuthCookie=" + url.QueryEscape(response.Ticket)
	hand.headers["CSRFPreventionToken"] = response.CSRF

	return hand, nil
}

func anonymous(endpoint string, caPEM []byte) (*Hand, error) {
	tlsConfig := &tls.Config{MinVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	if len(caPEM) > 0 {
		tlsConfig.RootCAs = x509.NewCertPool()
		if !tlsConfig.RootCAs.AppendCertsFromPEM(caPEM) {
			return nil, errors.New("the CA contains no certificate")
		}
	}

	return &Hand{
		endpoint: strings.TrimSuffix(endpoint, "/"),
		headers:  map[string]string{},
		client: &http.Client{
			// PVE closes a connection after five idle seconds. A change sent at that moment is
			// lost, and is not retried automatically.
			Transport: &http.Transport{TLSClientConfig: tlsConfig, IdleConnTimeout: 2 * time.Second}, Timeout: time.Minute,
		},
	}, nil
}

// SetTransport makes the client send its requests through transport instead of the network.
func (h *Hand) SetTransport(transport http.RoundTripper) { h.client.Transport = transport }

// TakeShortcut offers each request to a lab's Shortcut before the network. Call it once, on a new client.
func (h *Hand) TakeShortcut(shortcut http.RoundTripper) {
	h.client.Transport.(*http.Transport).RegisterProtocol("https", shortcut)
}

// Params are the parameters of one call, by PVE's names. Booleans are 0 and 1.
type Params map[string]any

// StatusError is a non-2xx response. Text is PVE's message.
type StatusError struct {
	Status int
	Text   string
}

// Error implements error.
func (e *StatusError) Error() string { return fmt.Sprintf("%d %s", e.Status, e.Text) }

// Call sends one request below /api2/json and decodes the response's data into out, unless out is
// nil. A non-2xx response returns a *StatusError.
func (h *Hand) Call(ctx context.Context, method, path string, params Params, out any) error {
	form := url.Values{}
	for name, value := range params {
		if list, isList := value.([]string); isList {
			form[name] = list
		} else {
			form.Set(name, fmt.Sprint(value))
		}
	}

	target := h.endpoint + "/api2/json" + path
	var body io.Reader
	if method == http.MethodGet || method == http.MethodDelete {
		if len(form) > 0 {
			target += "?" + form.Encode()
		}
	} else {
		body = strings.NewReader(form.Encode())
	}

	request, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return err
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for end := time.Now().Add(time.Minute); ; {
		err := h.do(request, out)
		if !canRetry(method, err) || time.Now().After(end) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(time.Second):
		}
		if request.GetBody != nil {
			request.Body, _ = request.GetBody() // The body is a string, so this cannot fail.
		}
	}
}

// canRetry reports whether a call had no effect and can be retried. That happens on a busy node:
// PVE's proxy did not reach its daemon, the daemon started no task, or something else held the
// guest's lock. A broken pipe means that the daemon had already closed the connection. After any
// other 596, the daemon may have received the call, so only reads are retried.
func canRetry(method string, err error) bool {
	response, ok := errors.AsType[*StatusError](err)
	if !ok {
		return false
	}
	if response.Status != 596 {
		return strings.Contains(response.Text, "got no worker upid") || isLockTimeout(response.Text)
	}

	return method == http.MethodGet || strings.Contains(response.Text, "Broken pipe")
}

// isLockTimeout reports whether PVE timed out waiting for a guest's lock. The cleanup after a VM stops may
// hold that lock for half a minute.
func isLockTimeout(text string) bool {
	return strings.Contains(text, "can't lock file") && strings.Contains(text, "got timeout")
}

// do authenticates and sends a request.
func (h *Hand) do(request *http.Request, out any) error {
	for name, value := range h.headers {
		request.Header.Set(name, value)
	}
	response, err := h.client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()

	return decode(response, out)
}

func decode(response *http.Response, out any) error {
	var body struct {
		Data    json.RawMessage   `json:"data"`
		Message string            `json:"message"`
		Errors  map[string]string `json:"errors"`
	}
	raw, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if len(raw) > 0 {
		if err := json.Unmarshal(raw, &body); err != nil {
			return fmt.Errorf("%s: %w", response.Status, err)
		}
	}

	if response.StatusCode/100 != 2 {
		var text strings.Builder
		text.WriteString(cmp.Or(strings.TrimSpace(body.Message), response.Status))
		for field, problem := range body.Errors {
			text.WriteString("; " + field + ": " + strings.TrimSpace(problem))
		}
		return &StatusError{Status: response.StatusCode, Text: text.String()}
	}
	if out == nil {
		return nil
	}

	return json.Unmarshal(body.Data, out)
}

// Task sends a call that starts a task, and waits for the task to end. An exit status other than OK
// or WARNINGS is an error. A task that timed out on the guest's lock is retried.
func (h *Hand) Task(ctx context.Context, method, path string, params Params) error {
	for tries := 5; ; tries-- {
		var upid string
		if err := h.Call(ctx, method, path, params, &upid); err != nil {
			return err
		}
		err := h.Wait(ctx, upid)
		if err == nil || tries == 0 || !isLockTimeout(err.Error()) {
			return err
		}
	}
}

// taskLimit is how long a task may run. It is meant to catch hangs, also on a slow real node.
const taskLimit = 30 * time.Minute

// Wait waits until the task has ended, as [Hand.Task] does, for at most half an hour.
func (h *Hand) Wait(ctx context.Context, upid string) error {
	fields := strings.Split(upid, ":")
	if len(fields) < 3 {
		return fmt.Errorf("%q is not a UPID", upid)
	}
	path := "/nodes/" + fields[1] + "/tasks/" + url.PathEscape(upid) + "/status"

	for begun := time.Now(); ; {
		var status struct {
			Status     string `json:"status"`
			ExitStatus string `json:"exitstatus"`
		}
		if err := h.Call(ctx, http.MethodGet, path, nil, &status); err != nil {
			return err
		}
		if status.Status == "stopped" {
			if status.ExitStatus == "OK" || strings.HasPrefix(status.ExitStatus, "WARNINGS") {
				return nil
			}
			return fmt.Errorf("task %s: %s", upid, status.ExitStatus)
		}
		if time.Since(begun) > taskLimit {
			return fmt.Errorf("timed out waiting for task %s", upid)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(Pause(begun)):
		}
	}
}

// Pause returns the polling delay for an operation that started at begun. The delay grows, because
// twenty polls per second from each test would overload a real node.
func Pause(begun time.Time) time.Duration {
	return min(10*time.Millisecond+time.Since(begun)/3, 2*time.Second)
}
