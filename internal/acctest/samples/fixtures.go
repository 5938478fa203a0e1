package samples

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
)

// Fixture holds a configuration's prerequisites. When a release is recorded, its version, variables,
// provider settings and requests become part of the recording.
type Fixture struct {
	// Version is the Proxmox VE version, or empty for the lab's default.
	Version string
	// Nodes replaces the lab's default nodes.
	Nodes []string
	// Requests create what the configuration expects to exist.
	Requests []Request

	// lost is the configuration of a state that was lost, whose resources the configuration imports.
	lost string
	// variables is a JSON object, in addition to commonVariables.
	variables string
	provider  map[string]string
	// names pairs a text of the configuration with the one that the lab needs instead.
	names []string
	// prepare creates what no request can: hardware, services in guests, and local files.
	prepare func(t *testing.T, target *acctest.Target, dir string)
	// lateNames returns the names that are known only once the lab is prepared. It may start a server in
	// place of one that the provider itself contacts.
	lateNames func(t *testing.T, target *acctest.Target) []string
}

const (
	// SSHKey is a public key.
	SSHKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f ops"

	sshKey      = `"` + SSHKey + `"`
	anySite     = `{"endpoint": "", "token_id": "", "token_secret": "", "ca_file": ""}`
	installer   = `"local:iso/debian-13.1.0-amd64-netinst.iso"`
	debianImage = `"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"`

	imageSource = `"url": "https://images.example.com/disk.qcow2", "checksum": "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"`
	// unnamedImage is for a module whose variable image has no file_name.
	unnamedImage = `{"image": {` + imageSource + `}}`

	// commonVariables are passed to each example that declares them.
	commonVariables = `{
		"ssh_key": ` + sshKey + `, "ssh_keys": [` + sshKey + `], "name": "example", "pool": "terraform", "template": 9000,
		"storage": {"images": "local", "seeds": "seeds", "disks": "local-lvm"},
		"image": {` + imageSource + `, "file_name": "disk.qcow2"},
		"join_token": "example", "password": "example-password", "cloudflare_token": "example", "influxdb_token": "example",
		"mail_password": "example", "chat_token": "example", "client_key": "example", "backup_secret": "example"
	}`
)

func post(path, form string) Request { return Request{Method: http.MethodPost, Path: path, Form: form} }

// runningVM is a VM that Terraform does not manage.
func runningVM(node, vmid, form string) []Request {
	return []Request{
		post("/nodes/"+node+"/qemu", "vmid="+vmid+"&agent=1&scsi0=local-zfs:1&net0=virtio,bridge%3Dvmbr0&"+form),
		post("/nodes/"+node+"/qemu/"+vmid+"/status/start", ""),
	}
}

// bootstrapped adds the storages of the bootstrap script's steps seed and images.
var bootstrapped = []Request{
	post("/storage", "storage=terraform-seeds&type=dir&path=/var/lib/terraform-seeds&content=iso"),
	post("/storage", "storage=terraform-images&type=dir&path=/var/lib/terraform-images&content=import,iso,vztmpl"),
}

// spareCards gives pve1 two unused network cards, and frees the name vmbr1.
var spareCards = []Request{
	post("/nodes/pve1/network", "iface=eno2&type=eth"), post("/nodes/pve1/network", "iface=eno3&type=eth"),
	{Method: http.MethodDelete, Path: "/nodes/pve1/network/vmbr1"},
	{Method: http.MethodPut, Path: "/nodes/pve1/network"},
}

var (
	backupServer = post("/storage", "storage=pbs&type=pbs&server=pbs.example.com&datastore=main&username=lab@pbs")
	erp          = runningVM("pve2", "101", "name=erp&tags=team-erp")
)

// FixtureOf returns the fixture for the name of a [Configuration]. The examples of a directory share
// one, except those that import.
func FixtureOf(t *testing.T, name string) Fixture {
	t.Helper()

	var found Fixture
	switch {
	case path.Ext(name) != ".tf":
		found = guideFixtures(t)[name]
	case strings.HasPrefix(path.Base(name), "import-"):
		found = importFixtures[path.Dir(name)]
	default:
		found = exampleFixtures(t)[path.Dir(name)]
	}
	found.Requests = slices.Clip(found.Requests)
	return found
}

// exampleFixtures returns the fixtures of the examples, by directory.
func exampleFixtures(t *testing.T) map[string]Fixture {
	t.Helper()

	replicated := append(slices.Clip(erp),
		post("/cluster/replication", "id=101-0&type=local&target=pve1&schedule=*/1"), post("/nodes/pve2/replication/101-0/schedule_now", ""))
	fenceScope := map[string]string{"fence_scope": `{ vmids = [101], nodes = ["pve2"] }`}
	backup := post("/nodes/pve1/vzdump", "vmid=20001&storage=local")
	backup.At = time.Now()
	web := runningVM("pve1", "20007", "name=router")
	certificate, key := selfSigned(t)
	return map[string]Fixture{
		"container-with-data": {variables: `{"hostname": "db", "template": ` + debianImage + `, "data": {"storage": "local-lvm", "size_gib": 10}}`},
		"first-fleet":         {Requests: bootstrapped, variables: unnamedImage},
		"flatcar":             {variables: unnamedImage},
		"from-nothing":        {variables: `{"servers": {"a": 20}}`},
		"kubernetes-nodes": {Requests: bootstrapped, variables: `{"cluster": "k8s", "storage": "shared-nfs", "control_plane": 1, "workers": 1,
			"ready_command": ["true"], "pause": "0s"}`},
		"least-privilege":       {variables: `{"storage": "local-lvm"}`},
		"least-privilege/admin": {variables: `{"storage": "local-lvm"}`},
		"rolling-update":        {variables: `{"storage": {"images": "local", "disks": "local-lvm"}, "web_servers": ["web-1"]}`},
		"talos":                 {variables: `{"nodes": {"control-1": "version: v1alpha1\nmachine: { type: controlplane }\n"}}`},
		"two-sites":             {variables: `{"sites": {"dc1": ` + anySite + `, "dc2": ` + anySite + `}}`, Requests: erp},
		"web-tier": {variables: `{"template": "debian-13", "seed_storage": "seeds", "servers": {"web-a": "10.0.0.11"},
			"network": {"bridge": "vmbr0", "prefix": 24, "gateway": "10.0.0.1", "admins": ["10.0.9.0/24"]}}`},
		"windows": {variables: `{"media": {"windows": ` + installer + `, "drivers": ` + installer + `}}`},

		"actions/proxmox_fence":          {Requests: replicated, provider: fenceScope},
		"data-sources/proxmox_backups":   {Requests: append(runningVM("pve1", "20001", "name=db"), backup)},
		"data-sources/proxmox_container": {Requests: []Request{post("/nodes/pve1/lxc", "vmid=110&hostname=dns&rootfs=local-zfs:1&ostemplate="+debianImage[1:len(debianImage)-1])}},
		"data-sources/proxmox_failover": {Requests: []Request{
			post("/nodes/pve1/qemu", "vmid=101&scsi0=shared-nfs:1"), post("/nodes/pve1/qemu/101/status/start", ""), post("/cluster/ha/resources", "sid=vm:101"),
		}},
		"data-sources/proxmox_firewall_log": {Requests: web},
		"data-sources/proxmox_guest_probe":  {Requests: web, provider: map[string]string{"fence_scope": "{ vmids = [20007] }"}, prepare: runPostgreSQL},
		"data-sources/proxmox_nodes":        {provider: map[string]string{"defaults": `{ storage = "shared-nfs" }`}},
		"data-sources/proxmox_guests":       {Requests: replicated},
		"data-sources/proxmox_replication":  {Requests: replicated},
		"data-sources/proxmox_template":     {Requests: []Request{post("/nodes/pve1/qemu/9001/config", "tags=debian,golden")}},
		"data-sources/proxmox_vm":           {Requests: web},

		"ephemeral-resources/proxmox_guest_file": {variables: `{"token_file": "/etc/machine-id"}`},
		"ephemeral-resources/proxmox_ticket":     {Requests: []Request{post("/access/users", "userid=operator@pve&password=example-password")}},

		"resources/proxmox_acme_account": {provider: map[string]string{"username": `"root@pam"`}},
		"resources/proxmox_backup_job":   {Requests: []Request{post("/pools", "poolid=prod"), backupServer}},
		"resources/proxmox_certificate": {variables: fmt.Sprintf(`{"certificate": %q, "private_key": %q}`, certificate, key), Requests: []Request{
			post("/cluster/acme/account", "contact=admin@example.com&tos_url=https://letsencrypt.org/documents/LE-SA-v1.5-February-24-2025.pdf"),
		}},
		"resources/proxmox_connection":   {names: []string{`= "dc1"`, `= "lab"`}},
		"resources/proxmox_fence_action": {Requests: replicated, provider: fenceScope},
		"resources/proxmox_ha_group":     {Version: "8.4"},
		"resources/proxmox_ha_rule": {Requests: []Request{
			post("/nodes/pve1/qemu", "vmid=20000"), post("/cluster/ha/resources", "sid=vm:20000&state=stopped"),
			post("/nodes/pve2/qemu", "vmid=20001"), post("/cluster/ha/resources", "sid=vm:20001&state=stopped"),
		}},
		"resources/proxmox_network_interface": {Requests: spareCards},
		"resources/proxmox_sdn_fabric_node":   {prepare: addFabricCards},
		"resources/proxmox_node_network":      {Requests: spareCards},
		"resources/proxmox_pci_mapping":       {prepare: addGPUs},
		"resources/proxmox_replication_job":   {Requests: runningVM("pve1", "110", "name=legacy")},
		"resources/proxmox_zfs_pool":          {prepare: addDisks},
		"resources/proxmox_template":          {Requests: bootstrapped},
		"resources/proxmox_pool_vnet": {Version: "9.3", Requests: []Request{
			post("/cluster/sdn/zones", "zone=lan&type=simple"), post("/cluster/sdn/vnets", "vnet=web&zone=lan&vlanaware=1"),
			{Method: http.MethodPut, Path: "/cluster/sdn"},
		}},
		"resources/proxmox_vm": {Requests: []Request{
			post("/nodes/pve1/storage/local/download-url", "content=iso&filename=windows-11.iso&url=https://images.example.com/windows-11.iso"),
			post("/nodes/pve1/storage/local/download-url", "content=iso&filename=virtio-win.iso&url=https://images.example.com/virtio-win.iso"),
		}},
	}
}

// Setup returns a configuration with the lab's names, and the values of the variables that it declares.
func (f Fixture) Setup(t *testing.T, name, configuration string) Setup {
	t.Helper()

	values, declared := map[string]json.RawMessage{}, map[string]json.RawMessage{}
	acctest.Must(t, json.Unmarshal([]byte(commonVariables), &values))
	if f.variables != "" {
		acctest.Must(t, json.Unmarshal([]byte(f.variables), &values))
	}
	for _, match := range regexp.MustCompile(`(?m)^variable "(\w+)"`).FindAllStringSubmatch(configuration, -1) {
		if value, known := values[match[1]]; known {
			declared[match[1]] = value
		}
	}
	encoded, err := json.Marshal(declared)
	acctest.Must(t, err)
	return Setup{Name: name, Configuration: strings.NewReplacer(f.names...).Replace(configuration), Variables: encoded, Provider: f.provider}
}
