package validators

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

// Password warns of a line break in a password or token, which file() and heredocs leave at its end.
func Password() validator.String {
	return secretValidator(func(text string) string {
		if strings.ContainsAny(text, "\r\n") {
			return "contains a line break, which is sent as part of it. file() and heredocs end with one: remove it with chomp()"
		}
		return ""
	})
}

var cephKey = lazyregexp.New(`^AQ[A-Za-z0-9+/]{36}==$`)

// CephKeyring warns of a bare key where Ceph reads a keyring.
func CephKeyring() validator.String {
	return secretValidator(func(text string) string {
		if cephKey.MatchString(textfile.Value(text)) {
			return "is a bare key, but RBD needs the whole keyring, which `ceph auth get client.NAME` prints"
		}
		return ""
	})
}

// CephSecret warns of anything around the key where Ceph reads a bare key.
func CephSecret() validator.String {
	return secretValidator(func(text string) string {
		hasSurroundedKey := cephKey.MatchString(textfile.Value(text)) && !cephKey.MatchString(strings.TrimSuffix(text, "\n"))
		if strings.Contains(text, "[client.") || hasSurroundedKey {
			return "contains more than the key, but CephFS needs only the key, which `ceph auth get-key client.NAME` prints"
		}
		return ""
	})
}

var assignment = lazyregexp.New(`^(\w+=([^\s"']|$)|#|$)`)

// Assignments warns of a line that is not of the form KEY=value. Quotes would be part of the value.
func Assignments() validator.String {
	return secretValidator(func(text string) string {
		for i, line := range strings.Split(text, "\n") {
			if !assignment.MatchString(strings.TrimSpace(line)) {
				return fmt.Sprintf(`is not of the form KEY=value on line %d. Write one in each line, without "export", quotes or spaces around the =`, i+1)
			}
		}
		return ""
	})
}

// secretValidator returns what is suspect about a secret, as a phrase to follow its name, or "".
// That is only a warning, since the provider cannot know the right secret.
type secretValidator func(text string) string

func (secretValidator) Description(context.Context) string {
	return "should contain only the secret"
}

func (v secretValidator) MarkdownDescription(ctx context.Context) string { return v.Description(ctx) }

func (v secretValidator) ValidateString(_ context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if problem := v(textfile.Decode(req.ConfigValue.ValueString())); problem != "" {
		// Not an attribute warning, because the CLI would print the attribute's source lines.
		resp.Diagnostics.AddWarning("A secret may not work as it is written", fmt.Sprintf("%s %s.", req.Path, problem))
	}
}
