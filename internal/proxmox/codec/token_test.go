package codec

import (
	"strings"
	"testing"
)

func TestTokenID(t *testing.T) {
	t.Parallel()
	const secret = "aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee"
	id, err := ParseTokenID("terraform@pve!ci")
	if err != nil || id != (TokenID{User: "terraform", Realm: "pve", Name: "ci"}) || id.String() != "terraform@pve!ci" {
		t.Errorf("read %+v (%v)", id, err)
	}
	if id, err := ParseTokenID("me@example.com@ldap!tok-1"); err != nil || id.User != "me@example.com" || id.Realm != "ldap" {
		t.Errorf("read %+v (%v)", id, err)
	}
	for _, user := range []string{"a@b@example.com", "a!b", `DOM\a`, secret} {
		if id, err := ParseTokenID(user + "@SSO.1!Ci"); err != nil || id != (TokenID{User: user, Realm: "SSO.1", Name: "Ci"}) {
			t.Errorf("read %+v (%v), want the user %s", id, err, user)
		}
	}
	for given, want := range map[string]string{
		secret:                     "secret",
		"root@pam!lab=" + secret:   "secret was pasted",
		"root@pam":                 `no "!"`,
		"root!lab":                 `no "@realm"`,
		"":                         "empty",
		"root@pam!":                "not well-formed",
		"root@pam!x":               "not well-formed",
		"PVEAPIToken root@pam!a b": "not well-formed",
		"a@sso!" + secret:          "secret",
		secret + "@pam!lab":        "secret",
	} {
		_, err := ParseTokenID(given)
		if err == nil {
			t.Errorf("%q is accepted", given)
			continue
		}
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error containing %q", given, err, want)
		}
		if strings.Contains(err.Error(), secret) {
			t.Errorf("the error repeats the secret: %v", err)
		}
	}
	gotID, gotSecret, err := SplitToken("root@pam!lab=" + secret)
	if err != nil || gotID != "root@pam!lab" || gotSecret != secret {
		t.Errorf("split into %q, %q (%v)", gotID, gotSecret, err)
	}
	if _, _, err := SplitToken(secret); err == nil || strings.Contains(err.Error(), secret) {
		t.Errorf("secret without a token ID: got %v, want an error that omits the secret", err)
	}
}
