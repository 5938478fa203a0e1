package seedconfig

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// The recipe is in the markers that release 41e721be wrote. It depends on how the framework prints
// values, which an upgrade of the framework may change.
func TestReleasedRecipe(t *testing.T) {
	t.Parallel()

	customize := Customize{
		UserData:   types.StringValue("#cloud-config\n"),
		Interfaces: types.MapNull(types.StringType),
		DNS:        types.ObjectValueMust(map[string]attr.Type{"domain": types.StringType}, map[string]attr.Value{"domain": types.StringValue("lan")}),
	}
	if got, want := customize.Recipe(t.Context()), "3b2c9a96d055"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A seed's digest is in the names of users' images. If it changes, the plan writes each of them again.
func TestDigestOfInputsStays(t *testing.T) {
	t.Parallel()

	object := func(values map[string]attr.Value) types.Object {
		kinds := map[string]attr.Type{}
		for name, value := range values {
			kinds[name] = value.Type(t.Context())
		}
		return types.ObjectValueMust(kinds, values)
	}
	list := func(item string) types.List {
		return types.ListValueMust(types.StringType, []attr.Value{types.StringValue(item)})
	}
	device := object(map[string]attr.Value{
		"ipv4": object(map[string]attr.Value{"address": types.StringValue("10.0.0.11/24"), "gateway": types.StringValue("10.0.0.1")}),
		"ipv6": object(map[string]attr.Value{"method": types.StringValue("auto")}),
	})
	m := given("#cloud-config\n")
	m.VendorData, m.User, m.SSHKeys, m.PasswordWOVersion = types.StringValue("#!/bin/sh\n"), types.StringValue("ops"), list("ssh-ed25519 AAAA"), types.Int64Value(1)
	m.Interfaces = types.MapValueMust(device.Type(t.Context()), map[string]attr.Value{"net0": device})
	m.DNS = object(map[string]attr.Value{"servers": list("10.0.0.53"), "domain": types.StringValue("lan")})
	m.Extra.Files = types.MapValueMust(types.StringType, map[string]attr.Value{"ks.cfg": types.StringValue("text\n")})
	const want = "09e5823db02f55170b3e2b6cc9bdd4fea9166db0207a2be2076b49205eed0000"
	image, err := m.Image(Context{Scope: "uid", HostName: "web", MACs: map[string]string{"net0": "BC:24:11:00:00:01"}, Former: Former{Digest: want}})
	if err != nil || image.Digest != want {
		t.Errorf("got %q (error: %v), want %q", image.Digest, err, want)
	}
}
