package wire

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// A gateway in front of PVE may repeat a request's headers in its errors. They contain the credentials and
// [Connection.Headers].

// publicHeaders are those that the client sets, and that contain no secret.
var publicHeaders = []string{"Accept", "Content-Type", "User-Agent"}

// distinctLength is the length from which a value is unlikely to occur in a message by chance.
const distinctLength = 8

// hideHeaders removes the headers of a response's request from a text that is quoted from the response.
func hideHeaders(text string, resp *http.Response) string {
	if resp.Request == nil {
		return text
	}
	return withoutHeaders(text, resp.Request.Header, !isFromPVE(resp))
}

// withoutHeaders removes the values of headers from a text. A short value, such as "1", also occurs in PVE's own
// messages, by which errors are classified. So it is hidden only as a word, in a gateway's text or one that names the header.
func withoutHeaders(text string, headers http.Header, isFromGateway bool) string {
	var distinct, short []string
	for name := range headers {
		value := headers.Get(name)
		if value == "" || slices.Contains(publicHeaders, name) {
			continue
		}
		isEchoed := isFromGateway || strings.Contains(strings.ToLower(text), strings.ToLower(name))
		for _, secret := range secretsIn(value) {
			if len(secret) >= distinctLength {
				distinct = append(distinct, spellings(secret)...)
			} else if isEchoed {
				short = append(short, secret)
			}
		}
	}
	slices.SortFunc(distinct, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // One may contain another.
	for _, secret := range distinct {
		text = strings.ReplaceAll(text, secret, redacted)
	}
	for _, secret := range short {
		if word, err := regexp.Compile(`(^|\W)` + regexp.QuoteMeta(secret) + `($|\W)`); err == nil {
			text = word.ReplaceAllString(text, "${1}"+redacted+"${2}")
		}
	}
	return text
}

// secretsIn returns a header's value, and the parts that a gateway may quote alone, such as a bearer token or a
// cookie. A token's ID is no secret, and PVE's errors name it.
func secretsIn(value string) []string {
	if strings.HasPrefix(value, tokenScheme) {
		return []string{value[strings.LastIndex(value, "=")+1:]}
	}
	return append(strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(" \t,;=\"", r) }), value)
}

// spellings returns a secret with and without the encoding of a URL, a cookie or JSON. PHP escapes a slash there.
func spellings(secret string) []string {
	decoded, _ := url.PathUnescape(secret)
	quoted, _ := json.Marshal(secret)
	return []string{secret, url.QueryEscape(secret), cmp.Or(decoded, secret), string(quoted[1 : len(quoted)-1]), strings.ReplaceAll(secret, "/", `\/`)}
}

// withoutEchoes returns an error of net/http, which quotes a malformed response, without the request's secrets.
func withoutEchoes(err error, sent *http.Request) error {
	if text := withoutHeaders(scrub(err.Error(), paramsOf(sent)), sent.Header, false); text != err.Error() {
		return &redactedError{error: err, text: text}
	}
	return err
}

// redactedError is an error with another text.
type redactedError struct {
	error
	text string
}

func (e *redactedError) Error() string { return e.text }

func (e *redactedError) Unwrap() error { return e.error }
