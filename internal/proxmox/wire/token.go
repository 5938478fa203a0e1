package wire

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/textfile"
)

// tokenAuth authenticates with an API token.
type tokenAuth struct {
	id   codec.TokenID
	file string

	mu     sync.Mutex
	secret string
}

// newTokenAuth validates the token, and adds problems to p.
func newTokenAuth(o Connection, p *Problems) *tokenAuth {
	id, err := codec.ParseTokenID(textfile.Token(o.TokenID))
	if err != nil {
		p.Add("TokenID", err.Error())
	}
	c := &tokenAuth{id: id, file: o.TokenSecretFile, secret: textfile.Value(o.TokenSecret)}
	switch {
	case o.TokenSecret != "" && o.TokenSecretFile != "":
		p.Add("TokenSecretFile", "set either the secret or the file that contains it, not both")
	case o.TokenSecretFile != "":
		if c.secret, err = readSecret(o.TokenSecretFile); err != nil {
			p.Add("TokenSecretFile", err.Error())
		}
	case c.secret == "":
		p.Add("TokenSecret", "is missing")
	}
	if err := checkSecret(c.secret); o.TokenSecretFile == "" && err != nil {
		p.Add("TokenSecret", err.Error())
	}
	return c
}

// checkSecret rejects a value that is invalid in a header, or contains more than the secret.
func checkSecret(secret string) error {
	switch {
	case strings.ContainsAny(secret, "!=@ \r\n\"'"):
		return errors.New("must contain only the secret, without the token ID, quotes, spaces or additional lines")
	case strings.ContainsFunc(secret, func(r rune) bool { return r < ' ' || r > '~' }):
		return errors.New("contains a character that is not printable ASCII, such as a typographic dash; copy the secret again as plain text, and save it as UTF-8")
	}
	return nil
}

func (c *tokenAuth) authorize(req *http.Request, _ http.RoundTripper) (string, error) {
	header := c.header()
	req.Header.Set("Authorization", header)
	return header, nil
}

// tokenScheme starts the Authorization header of an API token.
const tokenScheme = "PVEAPIToken=" //nolint:gosec // It is the name of the scheme.

// header returns the value of the Authorization header.
func (c *tokenAuth) header() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return tokenScheme + headerEscaper.Replace(c.id.String()) + "=" + c.secret
}

// headerEscaper escapes a token ID, because PVE ends the header at a semicolon and unescapes it.
var headerEscaper = strings.NewReplacer("%", "%25", ";", "%3B")

// renew rereads the secret file, if there is one, and reports whether the header now differs from
// the one that PVE rejected. A parallel call may already have reread the file. If the file has no
// valid secret, the old one is kept.
func (c *tokenAuth) renew(_ *http.Request, _ http.RoundTripper, refused string) (bool, error) {
	if c.file == "" {
		return false, nil
	}
	if secret, err := readSecret(c.file); err == nil {
		c.mu.Lock()
		c.secret = secret
		c.mu.Unlock()
	}
	return c.header() != refused, nil
}

func readSecret(file string) (string, error) {
	content, err := textfile.Read(file)
	if err != nil {
		return "", fmt.Errorf("cannot read the token's secret: %w", err)
	}
	secret := textfile.Value(content)
	if secret == "" {
		return "", fmt.Errorf("the token's secret file %s is empty", file)
	}
	if err := checkSecret(secret); err != nil {
		return "", fmt.Errorf("%s %w", file, err)
	}
	return secret, nil
}
