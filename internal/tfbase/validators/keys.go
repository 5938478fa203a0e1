package validators

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/textfile"
)

// SSHKeys accepts public SSH keys, one per line as in an authorized_keys file. A line that passes
// for a key but loses one gets only a warning, because a guest may already have it.
func SSHKeys() validator.String {
	return keyValidator{
		want: "public SSH keys, one per line, such as \"ssh-ed25519 AAAA… me@example\"", check: textfile.SSHKeyProblems,
		ifPrivate: "Use the public key: the file that ends in .pub, or the output of `ssh-keygen -y -f FILE`.",
	}
}

// SomeSSHKey warns of a list whose elements contain no key, as when a key file is empty.
func SomeSSHKey() validator.List { return someKeyValidator{} }

type someKeyValidator struct{}

func (someKeyValidator) Description(context.Context) string {
	return "should contain a key unless it is empty"
}

func (v someKeyValidator) MarkdownDescription(ctx context.Context) string { return v.Description(ctx) }

func (someKeyValidator) ValidateList(_ context.Context, req validator.ListRequest, resp *validator.ListResponse) {
	files := req.ConfigValue.Elements()
	for _, element := range files {
		file, _ := element.(types.String)
		if file.IsUnknown() {
			return
		}
		for line := range strings.Lines(textfile.Decode(file.ValueString())) {
			if key := textfile.Value(line); key != "" && !strings.HasPrefix(key, "#") {
				return
			}
		}
	}
	if len(files) > 0 {
		resp.Diagnostics.AddAttributeWarning(req.Path, "The SSH keys are empty, and allow no login",
			fmt.Sprintf("%s has only blank lines and comments. Check the file or variable that it comes from. For no keys, use an empty list.", req.Path))
	}
}

// NoPrivateKey rejects a string that contains a private key.
func NoPrivateKey(remedy string) validator.String {
	return keyValidator{want: "free of private keys", check: func(string) []textfile.KeyProblem { return nil }, ifPrivate: remedy}
}

// PrivateKey rejects a file in which [textfile.PrivateKey] finds no usable key. Other short text is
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
	const longestPlaceholder = 200
	content := req.ConfigValue.ValueString()
	_, err := textfile.PrivateKey(content)
	if err == nil {
		return
	}
	if textfile.HasPrivateKey(content) || len(content) > longestPlaceholder || strings.Contains(content, "-----BEGIN ") {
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
	want  string
	check func(content string) []textfile.KeyProblem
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
	const most = 10
	problems := v.check(content)
	for _, problem := range problems[max(len(problems)-most, 0):] { // An invalid line is the last.
		if problem.Invalid {
			resp.Diagnostics.AddAttributeError(req.Path, "Invalid value", fmt.Sprintf("%s must be %s, but line %d %s.", req.Path, v.want, problem.Line, problem.Text))
		} else {
			resp.Diagnostics.AddAttributeWarning(req.Path, "An SSH key would not allow a login", fmt.Sprintf("%s: line %d %s.", req.Path, problem.Line, problem.Text))
		}
	}
}
