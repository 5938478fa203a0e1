package seed_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/seed"
)

// readSeed reads the directory cloud/seed/nocloud with cloud-init's own NoCloud reader.
const readSeed = `
import json, sys
from cloudinit import helpers, util
from cloudinit.net import network_state
from cloudinit.sources import DataSourceNoCloud
paths = helpers.Paths({"cloud_dir": sys.argv[1], "run_dir": sys.argv[1]})
source = DataSourceNoCloud.DataSourceNoCloud({"datasource": {"NoCloud": {"fs_label": None}}}, None, paths)
found = source._get_data()
state = network_state.parse_net_config_data(source.network_config)
json.dump({"found": found, "instance": source.get_instance_id(), "host": source.metadata["local-hostname"],
  "user": source.userdata_raw.decode(), "vendor": util.decode_binary(source.vendordata_raw),
  "interfaces": {i["name"]: [i["mac_address"]] + [s.get("address", s["type"]) for s in i["subnets"]] for i in state.iter_interfaces()}}, sys.stdout)
`

// TestYAMLIsReadAsWritten checks that strings stay strings for cloud-init, whose parser has its own
// rules for dates, booleans and base 60 numbers.
func TestYAMLIsReadAsWritten(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("cloud-init"); err != nil {
		t.Skip("cloud-init is not installed: apt-get install cloud-init")
	}
	texts := []any{
		"12:34:56:01:02:03", "1:20", "on", "Yes", "n", "null", "~", "", "0755", "0o17", "0x1f", "1_000", "1e3", ".5", "2001-01-01", "2001-01-01 10:00:00",
		"<<", "a: b", "- a", "#c", "x #c", "é", "line\nline\n", " blank ", "%", "@", "*a", "!a", "true", ".inf",
	}
	value := map[string]any{"texts": texts, "number": int64(1500), "fraction": 0.5, "flag": true, "none": []any{}, "yes": "a key"}
	written, err := seed.YAML(value)
	if err != nil {
		t.Fatal(err)
	}
	cmd := child.Command(t, "/usr/bin/python3", "-c", "import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin), sys.stdout)")
	cmd.Stdin = strings.NewReader(written)
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("Python cannot parse the YAML: %v\n%s", err, written)
	}
	var got map[string]any
	if err := json.Unmarshal(output, &got); err != nil {
		t.Fatal(err)
	}
	value["number"] = 1500.0
	if !reflect.DeepEqual(got, value) {
		t.Errorf("Python parsed %q, want the values of\n%s", got, written)
	}
}

// TestCloudInitAcceptsSeed validates the generated files with the real cloud-init.
func TestCloudInitAcceptsSeed(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("cloud-init"); err != nil {
		t.Skip("cloud-init is not installed: apt-get install cloud-init")
	}
	network, err := seed.Network{Interfaces: []seed.Interface{
		{Name: "eth0", MAC: "bc:24:11:00:00:01", IPv4: seed.IP{Address: "10.0.0.11/24", Gateway: "10.0.0.1"}},
		{Name: "eth1", MAC: "12:34:56:01:02:03", IPv4: seed.IP{DHCP: true}},
	}, Search: []string{"example.com"}}.Config(seed.CloudInit)
	if err != nil {
		t.Fatal(err)
	}
	files := seed.Files{UserData: example.UserData, VendorData: example.VendorData, NetworkConfig: network}
	id := seed.InstanceID("", files)
	if files.MetaData, err = seed.MetaData(id, "web-1"); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	image := filepath.Join(dir, "seed.iso")
	if err := os.WriteFile(image, read(t, files), 0o600); err != nil {
		t.Fatal(err)
	}
	nocloud := filepath.Join(dir, "seed", "nocloud")
	extract(t, image, nocloud)

	run(t, "cloud-init", "schema", "--config-file", filepath.Join(nocloud, "user-data"))

	// Use the system's Python: others cannot import cloud-init.
	cmd := child.Command(t, "/usr/bin/python3", "-c", readSeed, dir)
	var complaint strings.Builder
	cmd.Stderr = &complaint
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("cloud-init cannot read the seed: %v\n%s", err, complaint.String())
	}
	var got struct {
		Found                        bool
		Instance, Host, User, Vendor string
		Interfaces                   map[string][]string
	}
	if err := json.Unmarshal(output, &got); err != nil {
		t.Fatalf("%v:\n%s", err, output)
	}
	if !got.Found || got.Instance != id || got.Host != "web-1" || got.User != files.UserData || got.Vendor != files.VendorData {
		t.Errorf("cloud-init reads %+v", got)
	}
	if eth0 := strings.Join(got.Interfaces["eth0"], " "); eth0 != "bc:24:11:00:00:01 10.0.0.11" && eth0 != "bc:24:11:00:00:01 10.0.0.11/24" {
		t.Errorf("eth0 is %q", eth0)
	}
	if eth1 := strings.Join(got.Interfaces["eth1"], " "); !strings.HasPrefix(eth1, "12:34:56:01:02:03 dhcp") {
		t.Errorf("eth1 is %q", eth1)
	}
}

// consumeSeed has cloud-init process a seed as at boot, up to the point where its modules would
// run, and prints their input.
const consumeSeed = `
import json, sys
from cloudinit import helpers, stages
from cloudinit.distros import ug_util
from cloudinit.sources import DataSourceNoCloud
config = {"system_info": {"distro": "debian", "default_user": {"name": "debian"}, "paths": {"cloud_dir": sys.argv[1], "run_dir": sys.argv[1]}},
  "datasource": {"NoCloud": {"fs_label": None}}, "vendor_data": {"enabled": True}, "users": ["default"]}
init = stages.Init()
init._cfg = config
init.initialize()
paths, distro = init.paths, init.distro
source = init.datasource = paths.datasource = DataSourceNoCloud.DataSourceNoCloud(config, distro, paths)
source._get_data()
init.instancify()
init._cfg, init._paths, init._distro = config, paths, distro # Which instancify forgets.
init.update()
init.consume_data()
found = helpers.ConfigMerger(paths=paths, datasource=source, additional_fns=[], base_cfg=config).cfg
users = ug_util.normalize_users_groups(found, distro)[0]
json.dump({"default": ug_util.extract_default(users)[0], "users": sorted(users), "password": found["password"], "expire": found["chpasswd"]["expire"],
  "keys": source.get_public_ssh_keys() + found["ssh_authorized_keys"], "packages": found["packages"], "commands": found["bootcmd"]}, sys.stdout)
`

// TestCloudInitLogin checks that the login adds to user data and vendor data without dropping any
// of their settings.
func TestCloudInitLogin(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("cloud-init"); err != nil {
		t.Skip("cloud-init is not installed: apt-get install cloud-init")
	}
	login := seed.Login{User: "ops", Password: "$6$salt$hash", Keys: []string{"ssh-ed25519 A"}}
	vendor, err := login.VendorData("#cloud-config\nuser: {name: vendor}\nbootcmd: [[echo, ä]]\npackages: [vendor]\n")
	if err != nil {
		t.Fatal(err)
	}
	// Again, to nest a message within a message.
	if vendor, err = login.VendorData(vendor); err != nil {
		t.Fatal(err)
	}
	meta, err := seed.MetaData("iid-1", "web-1", login.Keys...)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	nocloud := filepath.Join(dir, "seed", "nocloud")
	if err := os.MkdirAll(nocloud, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"meta-data": meta, "vendor-data": vendor,
		"user-data": "#cloud-config\npackages: [nginx]\nssh_authorized_keys: [ssh-ed25519 B]\nusers: [{name: bob}]\n",
	} {
		if err := os.WriteFile(filepath.Join(nocloud, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	output, err := child.Command(t, "/usr/bin/python3", "-c", consumeSeed, dir).Output()
	const want = `{"default": "ops", "users": ["bob", "ops"], "password": "$6$salt$hash", "expire": false, ` +
		`"keys": ["ssh-ed25519 A", "ssh-ed25519 B"], "packages": ["nginx"], "commands": [["echo", "\u00e4"]]}`
	if err != nil || string(output) != want {
		t.Errorf("cloud-init returned (error: %v):\n%s\nwant:\n%s", err, output, want)
	}
}
