package validators

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/textfile"
)

// SSHKeys accepts public SSH keys, one per line as in an authorized_keys file.
func SSHKeys() validator.String {
	return keyValidator{
		want: "public SSH keys, one per line, such as \"ssh-ed25519 AAAA… me@example\"", check: checkSSHKeys,
		ifPrivate: "Use the public key: the file that ends in .pub, or the output of `ssh-keygen -y -f FILE`.",
	}
}

// NoPrivateKey rejects a string that contains a private key.
func NoPrivateKey(remedy string) validator.String {
	return keyValidator{want: "free of private keys", check: func(string) string { return "" }, ifPrivate: remedy}
}

// PrivateKey rejects PEM in which [textfile.PrivateKey] finds no usable key. Other text is
// accepted, so that placeholders work in tests with a mock provider.
func PrivateKey() validator.String { return privateKeyValidator{} }

type privateKeyValidator struct{}

func (privateKeyValidator) Description(context.Context) string {
	return "must be an unencrypted private key in PEM form"
}

func (v privateKeyValidator) MarkdownDescription(ctx context.Context) string {
	return v.Description(ctx)
}

func (privateKeyValidator) ValidateString(_ context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	content := req.ConfigValue.ValueString()
	if _, err := textfile.PrivateKey(content); err != nil && (textfile.HasPrivateKey(content) || strings.Contains(content, "-----BEGIN ")) {
		// Not an attribute error, because the CLI would print the attribute's source lines.
		resp.Diagnostics.AddError("Invalid private key", fmt.Sprintf("%s %v.", req.Path, err))
	}
}

// AddPrivateKeyError reports a private key in a non-sensitive attribute. The error is not attached
// to the attribute, because the CLI would print its source lines, which may contain the key.
func AddPrivateKeyError(diags *diag.Diagnostics, at path.Path, remedy string) {
	diags.AddError("Invalid "+at.String()+": this is a private key", remedy+" The value was not sent anywhere.")
}

// keyValidator checks public key material without ever echoing it.
type keyValidator struct {
	want string
	// check returns the problem as a phrase to follow "it", or "" if there is none.
	check func(content string) string
	// ifPrivate is the remedy for a private key.
	ifPrivate string
}

func (v keyValidator) Description(context.Context) string { return "must be " + v.want }

func (v keyValidator) MarkdownDescription(ctx context.Context) string { return v.Description(ctx) }

func (v keyValidator) ValidateString(_ context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if req.ConfigValue.IsNull() || req.ConfigValue.IsUnknown() {
		return
	}
	content := req.ConfigValue.ValueString()
	if textfile.HasPrivateKey(content) {
		AddPrivateKeyError(&resp.Diagnostics, req.Path, v.ifPrivate)
		return
	}
	if problem := v.check(content); problem != "" {
		resp.Diagnostics.AddAttributeError(req.Path, "Invalid value", fmt.Sprintf("%s must be %s, but it %s.", req.Path, v.want, problem))
	}
}

func checkSSHKeys(content string) string {
	number := 0
	for line := range strings.Lines(textfile.Decode(content)) {
		number++
		switch line = textfile.Value(line); {
		case line == "", strings.HasPrefix(line, "#"), isPublicKey(strings.Fields(line)):
		case strings.Contains(line, "BEGIN SSH2 PUBLIC KEY"):
			return "is in the SSH2 format that PuTTYgen saves; convert it with `ssh-keygen -i -f FILE`"
		case strings.Contains(line, "PUBLIC KEY-----"):
			return "is in PEM form; convert it with `ssh-keygen -i -m PKCS8 -f FILE`"
		case strings.HasSuffix(line, ".pub"):
			return "is the name of a file; read it with file()"
		default:
			return fmt.Sprintf("has an invalid key on line %d: it may be truncated, or wrapped over several lines", number)
		}
	}
	return ""
}

// isPublicKey reports whether words contain a key type followed by the base64 key. Options may
// precede them.
func isPublicKey(words []string) bool {
	for i := range len(words) - 1 {
		blob, err := base64.StdEncoding.DecodeString(words[i+1])
		if err == nil && isKeyOf(words[i], blob) {
			return true
		}
	}
	return false
}

// isKeyOf reports whether blob consists of the key type followed by further length-prefixed
// strings. Certificates contain other fields too, so only their type is checked.
func isKeyOf(kind string, blob []byte) bool {
	for part := 0; len(blob) > 0; part++ {
		if len(blob) < 4 || int(binary.BigEndian.Uint32(blob)) > len(blob)-4 {
			return false
		}
		size := 4 + int(binary.BigEndian.Uint32(blob))
		if part == 0 && (string(blob[4:size]) != kind || size == len(blob)) {
			return false
		}
		if strings.Contains(kind, "-cert-") {
			return true
		}
		blob = blob[size:]
	}
	return kind != ""
}
