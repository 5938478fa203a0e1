package seedconfig

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/seed"
)

// given returns a configuration with only user data.
func given(userData string) Model {
	m := NullModel(map[string]attr.Type{})
	m.Storage, m.UserData = types.StringValue("seeds"), types.StringValue(userData)
	return m
}

// placed returns the state after a configuration is applied.
func placed(t *testing.T, config Model) Model {
	t.Helper()
	image, err := config.Image(Context{})
	if err != nil {
		t.Fatal(err)
	}
	state := config
	state.UserDataWO = types.StringNull()
	if state.InstanceID.IsNull() {
		state.InstanceID = types.StringUnknown()
	}
	state.SetImage(records.Seed{Storage: "seeds", UID: "uid", Digest: image.Digest}, image.InstanceID, image.Size())
	return state
}

func TestDraftPlansImageAndInstanceID(t *testing.T) {
	t.Parallel()
	const script, other = "#!/bin/sh\n", "#!/bin/sh\ntrue\n"
	secret := func(content string, version int64) Model {
		m := given("")
		m.UserData, m.UserDataWO, m.UserDataWOVersion = types.StringNull(), types.StringValue(content), types.Int64Value(version)
		return m
	}
	named := func(m Model, id string) Model {
		m.InstanceID = types.StringValue(id)
		return m
	}
	unknown := given(script)
	unknown.UserData = types.StringUnknown()
	imported := placed(t, given(script))
	imported.UserData, imported.InstanceID = types.StringNull(), types.StringNull()
	silent := given("")
	silent.UserData = types.StringNull()

	const (
		same = iota
		fresh
	)
	for name, test := range map[string]struct {
		config, state          Model
		gone, moved, wasGiven  bool
		noContext, sameContext bool
		image                  int
		instance               string // "old", "unknown", or the ID itself. "" means any other known ID.
	}{
		"nothing changed":          {config: given(script), state: placed(t, given(script)), sameContext: true, image: same, instance: "old"},
		"other user data":          {config: given(other), state: placed(t, given(script)), sameContext: true, image: fresh},
		"unknown user data":        {config: unknown, state: placed(t, given(script)), sameContext: true, image: fresh, instance: "unknown"},
		"imported":                 {config: given(script), state: imported, sameContext: true, image: same},
		"imported, no user data":   {config: silent, state: imported, image: same, instance: "old"},
		"user data removed":        {config: silent, state: placed(t, given(script)), image: fresh},
		"empty seed":               {config: silent, state: placed(t, silent), image: same},
		"gone":                     {config: given(script), state: placed(t, given(script)), gone: true, sameContext: true, image: fresh},
		"to another storage":       {config: given(script), state: placed(t, given(script)), moved: true, sameContext: true, image: fresh, instance: "old"},
		"custom id added":          {config: named(given(script), "mine"), state: placed(t, given(script)), sameContext: true, image: fresh, instance: "mine"},
		"custom id kept":           {config: named(given(other), "mine"), state: placed(t, named(given(script), "mine")), wasGiven: true, sameContext: true, image: fresh, instance: "mine"},
		"custom id removed":        {config: given(script), state: placed(t, named(given(script), "mine")), wasGiven: true, sameContext: true, image: fresh},
		"unknown context":          {config: given(script), state: placed(t, given(script)), noContext: true, image: fresh, instance: "old"},
		"new context, same image":  {config: given(script), state: placed(t, given(script)), image: same},
		"the same secret":          {config: secret(script, 1), state: placed(t, secret(script, 1)), sameContext: true, image: same, instance: "old"},
		"new secret, same version": {config: secret(other, 1), state: placed(t, secret(script, 1)), sameContext: true, image: same, instance: "old"},
		"new secret, new version":  {config: secret(other, 2), state: placed(t, secret(script, 1)), sameContext: true, image: fresh, instance: "unknown"},
		"same secret, new version": {config: secret(script, 2), state: placed(t, secret(script, 1)), sameContext: true, image: same},
	} {
		d := Draft{Config: test.config, State: Former{Model: test.state, Digest: test.state.SHA256.ValueString()}, Exists: !test.gone, Moved: test.moved, HadInstanceID: test.wasGiven, Context: &Context{}, SameContext: test.sameContext}
		if test.noContext {
			d.Context = nil
		}
		planned, err := d.Plan(t.Context())
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if stays := planned.VolumeID.Equal(test.state.VolumeID); stays != (test.image == same) || !stays && !planned.VolumeID.IsUnknown() {
			t.Errorf("%s: the image is %s, want unchanged = %t, otherwise unknown", name, planned.VolumeID, test.image == same)
		}
		if planned.VolumeID.IsUnknown() != planned.SHA256.IsUnknown() || planned.VolumeID.IsUnknown() != planned.Size.IsUnknown() {
			t.Errorf("%s: got digest %s and size %s, want them unknown exactly when the volume id is", name, planned.SHA256, planned.Size)
		}
		if !planned.UserDataWO.IsNull() {
			t.Errorf("%s: the plan contains write-only data", name)
		}
		switch id := planned.InstanceID; test.instance {
		case "unknown":
			if !id.IsUnknown() {
				t.Errorf("%s: the instance id is %s, want unknown", name, id)
			}
		case "old":
			if !id.Equal(test.state.InstanceID) {
				t.Errorf("%s: the instance id is %s, want %s", name, id, test.state.InstanceID)
			}
		case "":
			if id.IsUnknown() || id.IsNull() {
				t.Errorf("%s: the instance id is %s, want a known one", name, id)
			}
		default:
			if id.ValueString() != test.instance {
				t.Errorf("%s: the instance id is %s, want %q", name, id, test.instance)
			}
		}
	}
}

// TestDigestDoesNotDependOnPassword checks that the digest in the state and the image's name cannot be used to
// test password guesses.
func TestDigestDoesNotDependOnPassword(t *testing.T) {
	t.Parallel()
	made := func(password string, version int64) (digest, checksum string) {
		m := given("#cloud-config\n")
		m.PasswordWO, m.PasswordWOVersion = types.StringValue(password), types.Int64Value(version)
		m.InstanceID = types.StringValue("mine")
		image, err := m.Image(Context{Owner: "uid"})
		if err != nil {
			t.Fatal(err)
		}
		if checksum, err = image.SHA256(); err != nil {
			t.Fatal(err)
		}
		return image.Digest, checksum
	}
	digest, checksum := made("one", 1)
	for _, password := range []string{"other", "$6$salt$hash"} {
		if again, bytes := made(password, 1); again != digest || bytes == checksum || bytes == again {
			t.Errorf("%s: the digest is %s, that of another password %s; the images have %s and %s", password, again, digest, bytes, checksum)
		}
	}
	if next, _ := made("one", 2); next == digest {
		t.Error("a new version has the digest of the old one")
	}
}

func TestParseName(t *testing.T) {
	t.Parallel()
	const sum = "d6f30a588ce990f0dbffc04bae62059b401dabc676f329228c3c70d4a1b57c40"
	name := records.Seed{Storage: "seeds", UID: "3f0c1f0e-6a4e-4d7e-9a53-0f6c2b1d9a77", Digest: sum}
	if parsed, ok := records.ParseSeed(name.String()); !ok || parsed != name {
		t.Errorf("%s reads back as %v", name, parsed)
	}
	for _, volid := range []string{"", "seeds:iso/debian.iso", "seeds:iso/" + name.UID + "-" + sum[1:] + ".iso", name.String() + "x", "local-lvm:vm-100-disk-0"} {
		if _, ok := records.ParseSeed(volid); ok {
			t.Errorf("%q was parsed as the name of a seed", volid)
		}
	}
}

func TestNetworkOfGuest(t *testing.T) {
	t.Parallel()
	address := types.ObjectType{AttrTypes: map[string]attr.Type{"address": types.StringType, "gateway": types.StringType, "method": types.StringType}}
	device := map[string]attr.Type{"ipv4": address, "ipv6": address}
	static := types.ObjectValueMust(address.AttrTypes, map[string]attr.Value{
		"address": types.StringValue("10.0.0.11/24"), "gateway": types.StringNull(), "method": types.StringNull(),
	})
	m := given("#!/bin/sh\n")
	m.Interfaces = types.MapValueMust(types.ObjectType{AttrTypes: device}, map[string]attr.Value{
		"net1": types.ObjectValueMust(device, map[string]attr.Value{"ipv4": static, "ipv6": types.ObjectNull(address.AttrTypes)}),
	})
	got, err := m.networkConfig(Context{MACs: map[string]string{"net1": "BC:24:11:00:00:01"}}, seed.Talos)
	const want = "version: 2\nethernets:\n    eth1:\n        match:\n            macaddress: bc:24:11:00:00:01\n        set-name: eth1\n" +
		"        dhcp4: false\n        dhcp6: false\n        addresses:\n            - 10.0.0.11/24\n"
	if err != nil || got != want {
		t.Errorf("got (error: %v):\n%s\nwant:\n%s", err, got, want)
	}
	if _, err := m.networkConfig(Context{MACs: map[string]string{"net0": "BC:24:11:00:00:01"}}, seed.Talos); err == nil {
		t.Error("an address for a nonexistent device was accepted")
	}
}
