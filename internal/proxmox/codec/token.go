package codec

import (
	"errors"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// TokenID is the id of an API token.
type TokenID struct {
	User, Realm, Name string
}

func (t TokenID) String() string { return t.User + "@" + t.Realm + "!" + t.Name }

var (
	uuidPattern = lazyregexp.New(`(?i)[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}`)
	// PVE requires token names to have at least two characters.
	tokenIDPattern = lazyregexp.New(`^([^\s:/]+)@([A-Za-z][A-Za-z0-9._-]+)!([A-Za-z][A-Za-z0-9._-]+)$`)
)

// ParseTokenID parses "user@realm!tokenid". It has specific errors for the three common mistakes: a
// secret instead of the ID, no "!", and no realm. Errors never echo the input, which may be a
// secret.
func ParseTokenID(s string) (TokenID, error) {
	const form = `a token id has the form user@realm!tokenid, for instance terraform@pve!ci`
	s = strings.TrimSpace(s)
	user, _, hasName := strings.Cut(s, "!")
	parts := tokenIDPattern.FindStringSubmatch(s)
	suspect := s
	if parts != nil && parts[2] != "pam" && parts[2] != "pve" {
		suspect = parts[3] // An OpenID provider may name its users by UUID.
	}
	switch {
	case s == "":
		return TokenID{}, errors.New("is empty; " + form)
	case strings.Contains(s, "="):
		return TokenID{}, errors.New(`contains "=": the secret was pasted along with the id; ` + form)
	case uuidPattern.MatchString(suspect):
		return TokenID{}, errors.New("contains a UUID, which looks like the token's secret; " + form)
	case parts != nil:
		return TokenID{User: parts[1], Realm: parts[2], Name: parts[3]}, nil
	case !hasName:
		return TokenID{}, errors.New(`has no "!": this is a user, not one of its tokens; ` + form)
	case !strings.Contains(user, "@"):
		return TokenID{}, errors.New(`has no "@realm" after the user; ` + form)
	}
	return TokenID{}, errors.New("is not well-formed; " + form)
}

// SplitToken splits "user@realm!tokenid=secret", the format of PVE's Authorization header. Errors
// never echo the input.
func SplitToken(s string) (id, secret string, err error) {
	id, secret, found := strings.Cut(strings.TrimSpace(s), "=")
	if !found || secret == "" {
		return "", "", errors.New("a token in one string has the form user@realm!tokenid=secret")
	}
	return id, secret, nil
}
