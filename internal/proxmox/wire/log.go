package wire

import (
	"io"
	"net/http"
	"net/url"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

const redacted = "(hidden)"

// secretParam matches the parameters whose values must be hidden. It must not match "keyboard",
// whose values, such as "is", occur in PVE's own messages. "data" contains an ACME plugin's
// credentials, and the "url" of a download or a webhook may too. So may the headers and body of a
// webhook or metric server, and the environment and entrypoint of a container.
var secretParam = lazyregexp.New(`(?i)pass|secret|ticket|token|otp|keys?$|keyring|csrf|private|credential|content|^data$|^url$|user-?data|^eab-|headers?$|^body$|^env$|^entrypoint$`)

// contentTypes matches a list of a storage's content types, whose parameter has the same name as
// that of a file's content.
var contentTypes = lazyregexp.New(`^(?:(?:images|rootdir|vztmpl|iso|backup|snippets|import)(?:,|$))+$`)

// isSecret reports whether a parameter's values must be hidden.
func isSecret(name string, values []string) bool {
	listsContentTypes := name == "content" && contentTypes.MatchString(strings.Join(values, ","))
	return secretParam.MatchString(name) && !listsContentTypes
}

// logTransport logs each attempt. It hides parameters that may be secret, and never logs the token or a
// response's body.
type logTransport struct {
	next  http.RoundTripper
	log   LogFunc
	clock Clock
}

func (t *logTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if t.log == nil {
		return t.next.RoundTrip(req)
	}
	params := paramsOf(req)
	start := t.clock.Now()
	resp, err := t.next.RoundTrip(req)
	fields := map[string]any{
		"method":      req.Method,
		"endpoint":    req.URL.Host,
		"path":        apiPath(req),
		"duration_ms": t.clock.Now().Sub(start).Milliseconds(),
	}
	if len(params) > 0 {
		fields["params"] = hide(params)
	}
	if strings.HasSuffix(req.URL.Path, "/agent/exec") {
		fields["params"] = redacted // A command's input and arguments may be secret. PVE does not echo them.
	}
	if err != nil {
		fields["error"] = scrub(err.Error(), params)
	} else {
		fields["status"] = hideHeaders(scrub(resp.Status, params), resp)
	}
	t.log(req.Context(), "Proxmox VE API request", fields)
	return resp, err
}

// paramsOf reads a request's parameters without consuming its body. It does not read an upload,
// which may be large and confidential.
func paramsOf(req *http.Request) url.Values {
	if req.GetBody == nil || req.Header.Get("Content-Type") != formType {
		return req.URL.Query()
	}
	body, err := req.GetBody()
	if err != nil {
		return nil
	}
	defer func() { _ = body.Close() }()
	content, err := io.ReadAll(body)
	if err != nil {
		return nil
	}
	params, err := url.ParseQuery(string(content))
	if err != nil {
		return nil
	}
	return params
}

func hide(params url.Values) map[string]string {
	shown := make(map[string]string, len(params))
	for name, values := range params {
		shown[name] = codec.HideURLSecrets(strings.Join(values, ","))
		if isSecret(name, values) {
			shown[name] = redacted
		}
	}
	return shown
}

// scrub removes the values of secret parameters from a message that echoes them, also as the form has encoded them.
func scrub(text string, params url.Values) string {
	for name, values := range params {
		if !isSecret(name, values) {
			continue
		}
		for _, value := range values {
			if value != "" {
				text = strings.NewReplacer(value, redacted, url.QueryEscape(value), redacted).Replace(text)
			}
		}
	}
	return text
}
