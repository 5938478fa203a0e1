package wire

import (
	"context"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/runfacts/notes"
)

// callGateway sends a call to a server that writes a raw response, and returns the log and the error.
func callGateway(t *testing.T, o Connection, respond func(*http.Request) string) (string, error) {
	t.Helper()
	gateway := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = r.ParseForm()
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		_, _ = io.WriteString(conn, respond(r))
	}))
	defer gateway.Close()
	var log strings.Builder
	o.Endpoint, o.Insecure, o.Retry.MaxElapsed = gateway.URL, true, time.Millisecond
	o.Log = func(_ context.Context, _ string, fields map[string]any) { fmt.Fprintln(&log, fields) }
	var p Problems
	c := New(o, 4, nil, notes.Store{TempDir: t.TempDir()}, &p)
	if err := p.Err(); err != nil {
		t.Fatal(err)
	}
	err := c.Call(t.Context(), http.MethodPost, At("pools"), nil, nil)
	return log.String(), err
}

func rawResponse(status, body string) string {
	return fmt.Sprintf("HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", status, len(body), body)
}

func TestEchoedCredentialsAreHidden(t *testing.T) {
	t.Parallel()
	const secret = "SECRET" // Part of each value that must be hidden.
	token := Connection{TokenID: "ci@pve!ci", TokenSecret: "1234-" + secret, Headers: map[string]string{
		"X-Access": "Bearer a+b/" + secret + "==", "Cookie": "theme=dark; session=5678" + secret, "X-Pin": secret,
	}}
	user := Connection{Username: "ci@pve", Password: "a&b " + secret}
	header := func(name string) func(*http.Request) string {
		return func(r *http.Request) string { return r.Header.Get(name) }
	}
	echoes := map[string]struct {
		Connection
		echo func(*http.Request) string
	}{
		"token":          {token, header("Authorization")},
		"header":         {token, header("X-Access")},
		"encoded header": {token, func(r *http.Request) string { return url.QueryEscape(r.Header.Get("X-Access")) }},
		"bearer token":   {token, func(r *http.Request) string { return strings.TrimPrefix(r.Header.Get("X-Access"), "Bearer ") }},
		"one cookie":     {token, func(r *http.Request) string { return r.CookiesNamed("session")[0].Value }},
		"short header":   {token, func(r *http.Request) string { return "x-pin: " + r.Header.Get("X-Pin") }},
		"ticket":         {user, header("Cookie")},
		"decoded ticket": {user, func(*http.Request) string { return "PVE:ci@pve:0A::x+" + secret + "==" }},
		"CSRF token":     {user, header("CSRFPreventionToken")},
		"login form":     {user, func(r *http.Request) string { return r.PostForm.Encode() }},
	}
	asJSON := func(text string) []byte { encoded, _ := json.Marshal(text); return encoded }
	for form, respond := range map[string]func(text string) string{
		"reason": func(text string) string { return rawResponse("403 "+text, "") },
		"title":  func(text string) string { return rawResponse("403 No", "<title>"+html.EscapeString(text)+"</title>") },
		"JSON": func(text string) string {
			return rawResponse("400 No", fmt.Sprintf(`{"data":null,"message":%s,"errors":{"header":%[1]s}}`, asJSON(text)))
		},
		"malformed": func(text string) string { return "HTTP/1.1 403 No\r\n " + text + "\r\n\r\n" },
	} {
		for name, test := range echoes {
			t.Run(form+"/"+name, func(t *testing.T) {
				t.Parallel()
				log, err := callGateway(t, test.Connection, func(r *http.Request) string {
					if strings.HasSuffix(r.URL.Path, "/ticket") && name != "login form" {
						return rawResponse("200 OK", `{"data":{"ticket":"PVE:ci@pve:0A::x+`+secret+`==","CSRFPreventionToken":"0A:`+secret+`"}}`)
					}
					return respond("got " + test.echo(r))
				})
				if shown := fmt.Sprint(err); strings.Contains(shown+log, secret) || !strings.Contains(shown, redacted) {
					t.Errorf("the echo is not hidden in the error %q, or in the log %q", shown, log)
				}
			})
		}
	}
}

func TestShortHeadersLeaveTheMessagesOfPVEWhole(t *testing.T) {
	t.Parallel()
	const message = "VM 1 is locked (backup) for ci@pve!deploy"
	o := Connection{TokenID: "ci@pve!deploy", TokenSecret: "1234-5678", Headers: map[string]string{"X-Version": "1", "X-Country": "is"}}
	_, err := callGateway(t, o, func(*http.Request) string { return rawResponse("400 No", `{"data":null,"message":"`+message+`"}`) })
	if !strings.Contains(fmt.Sprint(err), message) {
		t.Errorf("got %v, want %q", err, message)
	}
}

func TestHeaderInAQuotedJSONTextIsHidden(t *testing.T) {
	t.Parallel()
	headers := http.Header{"X-Key": {"SECRET/a&b"}}
	for _, echo := range []string{`SECRET\/a&b`, `SECRET/a\u0026b`} {
		if text := withoutHeaders("denied: "+echo, headers, false); text != "denied: "+redacted {
			t.Errorf("got %q", text)
		}
	}
}
