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

// SSHKeys accepts public SSH keys, one a line as in an authorized_keys file.
func SSHKeys() validator.String {
	return keyValidator{
		want: `public SSH keys, one a line, such as "ssh-ed25519 AAAA… me@example"`, check: checkSSHKeys,
		ifPrivate: "Use the public key: the file that ends in .pub, or the output of `ssh-keygen -y -f FILE`.",
	}
}

// NoPrivateKey refuses a text that contains a private key.
func NoPrivateKey(remedy string) validator.String {
	return keyValidator{want: "free of private keys", check: func(string) string { return "" }, ifPrivate: remedy}
}

// PrivateKey refuses PEM in which [textfile.PrivateKey] finds no usable key. Other text
// passes, as the placeholders of tests with a mock provider have to.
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
		// Not at the attribute, whose source lines the CLI would print.
		resp.Diagnostics.AddError("Invalid private key", fmt.Sprintf("%s %v.", req.Path, err))
	}
}

// AddPrivateKeyError refuses a private key in an attribute that is not secret. The error is
// not attached to the attribute: the CLI would print its source lines, which may be the key.
func AddPrivateKeyError(diags *diag.Diagnostics, at path.Path, remedy string) {
	diags.AddError("Invalid "+at.String()+": this is a private key", remedy+" The value was not sent anywhere.")
}

// keyValidator checks public key material, and never repeats it.
type keyValidator struct {
	want string
	// check returns the problem, as the rest of a sentence about the value, or "".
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

// isPublicKey looks for the name of a key's type and, right after it, the key in
// base64. Options may stand before them.
func isPublicKey(words []string) bool {
	for i := range len(words) - 1 {
		blob, err := base64.StdEncoding.DecodeString(words[i+1])
		if err == nil && isKeyOf(words[i], blob) {
			return true
		}
	}
	return false
}

// isKeyOf reports whether a key consists of the name of its type and of further
// texts, each with its length before it. Certificates hold other things besides.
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
