package wire

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/textfile"
)

// credential is an API token.
type credential struct {
	id   codec.TokenID
	file string

	mu     sync.Mutex
	secret string
}

// newCredential reports what is wrong with a token in p.
func newCredential(o Connection, p *Problems) *credential {
	id, err := codec.ParseTokenID(textfile.Token(o.TokenID))
	if err != nil {
		p.Add("TokenID", err.Error())
	}
	c := &credential{id: id, file: o.TokenSecretFile, secret: textfile.Value(o.TokenSecret)}
	switch {
	case o.TokenSecret != "" && o.TokenSecretFile != "":
		p.Add("TokenSecretFile", "give the secret or the file that holds it, not both")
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

// checkSecret refuses what cannot stand in a header, or is no secret alone.
func checkSecret(secret string) error {
	switch {
	case strings.ContainsAny(secret, "!=@ \r\n"):
		return errors.New("is not a secret alone: it holds the token's id too, or several lines")
	case strings.ContainsFunc(secret, func(r rune) bool { return r < ' ' || r > '~' }):
		return errors.New("contains a character that is not printable ASCII, such as a typographic dash; copy the secret again as plain text")
	}
	return nil
}

func (c *credential) authorize(req *http.Request, _ http.RoundTripper) (string, error) {
	header := c.header()
	req.Header.Set("Authorization", header)
	return header, nil
}

// header is the value of the Authorization header.
func (c *credential) header() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return fmt.Sprintf("PVEAPIToken=%s=%s", c.id, c.secret)
}

// renew reads the file anew, if there is one, and reports whether the header is
// another one now than the one that PVE refused: perhaps a parallel call has
// read the file in between. A file without a secret leaves the old one.
func (c *credential) renew(_ *http.Request, _ http.RoundTripper, refused string) (bool, error) {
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
	content, err := os.ReadFile(file) //nolint:gosec // The path is the user's own setting.
	if err != nil {
		return "", fmt.Errorf("cannot read the token's secret: %w", err)
	}
	secret := textfile.Value(string(content))
	if secret == "" {
		return "", fmt.Errorf("the token's secret file %s is empty", file)
	}
	return secret, checkSecret(secret)
}
