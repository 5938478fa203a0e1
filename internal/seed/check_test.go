package seed_test

import (
	"errors"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/seed"
)

func TestChecksRejectInvalidFiles(t *testing.T) {
	t.Parallel()
	const secret = "hunter2secret"
	for name, test := range map[string]struct {
		check   func(string) error
		content string
		line    int
		says    string // "" if the content is valid.
	}{
		"empty":                   {seed.CheckUserData, "", 0, ""},
		"cloud-config":            {seed.CheckUserData, "#cloud-config\npackages: [nginx]\n", 0, ""},
		"with CRLF":               {seed.CheckUserData, "#cloud-config\r\na: b\r\n", 0, ""},
		"with CR alone":           {seed.CheckUserData, "#cloud-config\ra: b\r", 1, "carriage return alone"},
		"empty cloud-config":      {seed.CheckUserData, "#cloud-config\n", 0, ""},
		"a script":                {seed.CheckUserData, "#!/bin/sh\n: [\n", 0, ""},
		"a template":              {seed.CheckUserData, "## template: jinja\n#cloud-config\n{% if x %}: [\n", 0, ""},
		"an include":              {seed.CheckUserData, "#include\nhttps://example.com/x\n", 0, ""},
		"an archive":              {seed.CheckUserData, "#cloud-config-archive\n- type: text/x-shellscript\n  content: echo\n", 0, ""},
		"archive, invalid YAML":   {seed.CheckUserData, "#cloud-config-archive\n- a: b\n c: d\n", 3, "not YAML"},
		"multipart":               {seed.CheckUserData, "Content-Type: multipart/mixed; boundary=\"x\"\nMIME-Version: 1.0\n\n--x--\n", 0, ""},
		"Talos":                   {seed.CheckUserData, "version: v1alpha1\nmachine: {type: worker}\n---\nkind: X\n", 0, ""},
		"Ignition":                {seed.CheckUserData, `{"ignition": {"version": "3.4.0"}}`, 0, ""},
		"a PowerShell script":     {seed.CheckUserData, "#ps1_sysnative\n: [\n", 0, ""},
		"a batch file":            {seed.CheckUserData, "rem cmd\necho off\n", 0, ""},
		"binary data":             {seed.CheckUserData, "\x1f\x8b\x08\x00\xff", 0, ""},
		"a header with a comment": {seed.CheckUserData, "#cloud-config for web\n- a\n", 2, "not a mapping"},
		"a header with a space":   {seed.CheckUserData, "# cloud-config\na: b\n", 1, "not exactly #cloud-config"},
		"invalid YAML":            {seed.CheckUserData, "#cloud-config\na: b\n c: " + secret + "\n", 3, "it is not YAML: mapping values are not allowed"},
		"an unclosed list":        {seed.CheckUserData, "#cloud-config\npackages: [nginx\nruncmd: []\n", 3, "not YAML"},
		"a wrong indent":          {seed.CheckUserData, "#cloud-config\nusers:\n  - name: x\n foo: y\n", 4, "did not find expected key"},
		"a tab":                   {seed.CheckUserData, "#cloud-config\na:\n\t- b\n", 3, "not YAML"},
		"an undefined alias":      {seed.CheckUserData, "#cloud-config\na: *" + secret + "\n", 2, "unknown anchor"},
		"a list":                  {seed.CheckUserData, "#cloud-config\n- a\n", 2, "not a mapping"},
		"vendor data":             {seed.CheckVendorData, "#cloud-config\na: b\n", 0, ""},
		"vendor data, no header":  {seed.CheckVendorData, "\n\npackages: [nginx]\n", 3, "no header that cloud-init knows"},
		"meta data":               {seed.CheckMetaData, "instance-id: i-1\n", 0, ""},
		"meta data without an id": {seed.CheckMetaData, "local-hostname: x\n", 0, "no instance-id"},
		"a network":               {seed.CheckNetworkConfig, "version: 2\nethernets: {}\n", 0, ""},
		"a nested network":        {seed.CheckNetworkConfig, "network:\n  version: 1\n", 0, ""},
		"JSON is YAML":            {seed.CheckNetworkConfig, `{"version": 2}`, 0, ""},
		"network without version": {seed.CheckNetworkConfig, "ethernets: {}\n", 0, "no version"},
		"a network of version 3":  {seed.CheckNetworkConfig, "a: 1\nversion: 3\n", 2, "neither 1 nor 2"},
	} {
		err := test.check(test.content)
		input, ok := errors.AsType[*seed.InputError](err)
		switch {
		case test.says == "" && err != nil:
			t.Errorf("%s: got %v, want no error", name, err)
		case test.says == "":
		case err == nil:
			t.Errorf("%s: got no error, want %q", name, test.says)
		case !ok || !strings.Contains(err.Error(), test.says) || input.Line != test.line:
			t.Errorf("%s: %v, want %q in line %d", name, err, test.says, test.line)
		case strings.Contains(err.Error(), secret):
			t.Errorf("%s: the error leaks the content: %v", name, err)
		}
	}
}

func TestMetaDataAndNetworkRendering(t *testing.T) {
	t.Parallel()
	meta, err := seed.MetaData("iid-1", "web-1")
	if err != nil || meta != "instance-id: iid-1\nlocal-hostname: web-1\n" {
		t.Errorf("meta data is %q, %v", meta, err)
	}
	network, err := seed.Network{Interfaces: []seed.Interface{
		{Name: "eth0", MAC: "12:34:56:01:02:03", IPv4: seed.IP{Address: "10.0.0.11/24", Gateway: "10.0.0.1"}, IPv6: seed.IP{Address: "2001:db8::11/64", Gateway: "2001:db8::1"}},
		{Name: "eth1", MAC: "bc:24:11:00:00:02", IPv4: seed.IP{DHCP: true}, IPv6: seed.IP{Auto: true}},
	}, Servers: []string{"10.0.0.53"}, Search: []string{"example.com"}}.Config(seed.Talos)
	if err != nil {
		t.Fatal(err)
	}
	// Without its quotes, the first address would be a base 60 number.
	const want = `version: 2
ethernets:
    eth0:
        match:
            macaddress: "12:34:56:01:02:03"
        set-name: eth0
        dhcp4: false
        dhcp6: false
        addresses:
            - 10.0.0.11/24
            - 2001:db8::11/64
        routes:
            - to: 0.0.0.0/0
              via: 10.0.0.1
            - to: ::/0
              via: 2001:db8::1
        nameservers:
            addresses:
                - 10.0.0.53
            search:
                - example.com
    eth1:
        match:
            macaddress: bc:24:11:00:00:02
        set-name: eth1
        dhcp4: true
        dhcp6: false
        accept-ra: true
        nameservers:
            addresses:
                - 10.0.0.53
            search:
                - example.com
`
	if network != want {
		t.Errorf("the network is:\n%s", network)
	}
	if err := seed.CheckNetworkConfig(network); err != nil {
		t.Error(err)
	}
}

// TestInstanceID checks which changes make cloud-init treat a guest as new.
func TestInstanceID(t *testing.T) {
	t.Parallel()
	base := seed.InstanceID("", seed.Files{UserData: "a", VendorData: "b"})
	for name, test := range map[string]struct {
		id   string
		same bool
	}{
		"another network":     {seed.InstanceID("", seed.Files{UserData: "a", VendorData: "b", NetworkConfig: "c", MetaData: "d"}), true},
		"another user data":   {seed.InstanceID("", seed.Files{UserData: "x", VendorData: "b"}), false},
		"another vendor data": {seed.InstanceID("", seed.Files{UserData: "a", VendorData: "x"}), false},
		"another split":       {seed.InstanceID("", seed.Files{UserData: "ab"}), false},
		"another login":       {seed.InstanceID("", seed.Files{UserData: "a", VendorData: "b"}, "ops"), false},
		"another scope":       {seed.InstanceID("1", seed.Files{UserData: "a", VendorData: "b"}), false},
	} {
		if (test.id == base) != test.same {
			t.Errorf("%s: got %s and %s, want equal = %t", name, base, test.id, test.same)
		}
	}
}

func TestLacksHeader(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]bool{
		"packages: [nginx]\n": true, "hostname: x\nruncmd:\n  - ls\n": true, "#cloud-config\npackages: [nginx]\n": false,
		"version: v1alpha1\nmachine: {type: worker}\n": false, "#!/bin/sh\npackages: x\n": false, "": false,
	} {
		if got := seed.LacksHeader(content); got != want {
			t.Errorf("%q: got %t, want %t", content, got, want)
		}
	}
}
