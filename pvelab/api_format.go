package pvelab

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"
	"unicode"
)

// extJSPrefix is the API as the web interface uses it.
const extJSPrefix = "/api2/extjs"

// brokenPipeDelay is how long pveproxy takes to notice that pvedaemon cannot write its response.
const brokenPipeDelay = 5 * time.Second

// inExtJS converts the response of a call: it has the status 200, and the outcome is in its body.
// The responses of the HTTP server itself stay as they are.
func inExtJS(resp *response) *response {
	var body map[string]json.RawMessage
	if resp.contentType != jsonType || json.Unmarshal(resp.body, &body) != nil {
		return resp
	}
	body["success"] = encode(boolInt(resp.status == http.StatusOK))
	if resp.status != http.StatusOK {
		body["status"] = encode(resp.status)
	}
	resp.status, resp.reason, resp.body = http.StatusOK, "OK", encode(body)
	return resp
}

// inJSON loses an error of a guest's agent that has characters beyond Latin-1, which pvedaemon cannot
// write into the status line.
func inJSON(resp *response) *response {
	if !strings.HasPrefix(resp.reason, "Agent error: ") || !strings.ContainsFunc(resp.reason, func(r rune) bool { return r > unicode.MaxLatin1 }) {
		return resp
	}
	broken := emptyResponse(statusTimeout, "Broken pipe")
	broken.delay = brokenPipeDelay
	return broken
}
