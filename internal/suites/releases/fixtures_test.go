package releases

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"math/big"
	"net/http"
	"path"
	"regexp"
	"slices"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
)

// fixture holds an example's prerequisites. It is used when a release is recorded, and becomes part
// of the recording.
type fixture struct {
	version string
	// variables is a JSON object, in addition to commonVariables.
	variables string
	provider  map[string]string
	requests  []request
	// names pairs a name in the example with the lab's name, for names that the lab cannot have.
	names []string
}

const (
	sshKey      = `"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f ops"`
	anySite     = `{"endpoint": "", "token_id": "", "token_secret": "", "ca_file": ""}`
	installer   = `"local:iso/debian-13.1.0-amd64-netinst.iso"`
	debianImage = `"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"`

	// commonVariables are passed to each example that declares them.
	commonVariables = `{
		"ssh_key": ` + sshKey + `, "ssh_keys": [` + sshKey + `], "name": "example", "pool": "terraform", "template": 9000,
		"storage": {"images": "local", "seeds": "seeds", "disks": "local-lvm"},
		"image": {
			"url": "https://images.example.com/disk.qcow2", "file_name": "disk.qcow2",
			"checksum": "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
		},
		"join_token": "example", "password": "example-password", "cloudflare_token": "example", "influxdb_token": "example",
		"mail_password": "example", "chat_token": "example", "client_key": "example", "backup_secret": "example"
	}`
)

func post(path, form string) request { return request{Method: http.MethodPost, Path: path, Form: form} }

// runningVM is a VM that Terraform does not manage.
func runningVM(node, vmid, form string) []request {
	return []request{
		post("/nodes/"+node+"/qemu", "vmid="+vmid+"&agent=1&scsi0=local-zfs:1&net0=virtio,bridge%3Dvmbr0&"+form),
		post("/nodes/"+node+"/qemu/"+vmid+"/status/start", ""),
	}
}

// fixtureOf returns the fixture for the example's directory.
func fixtureOf(t *testing.T, example string) fixture {
	t.Helper()

	replicated := append(runningVM("pve2", "101", "name=erp&tags=team-erp"),
		post("/cluster/replication", "id=101-0&type=local&target=pve1&schedule=*/1"), post("/nodes/pve2/replication/101-0/schedule_now", ""))
	fenceScope := map[string]string{"fence_scope": `{ vmids = [101], nodes = ["pve2"] }`}
	backup := post("/nodes/pve1/vzdump", "vmid=20001&storage=local")
	backup.At = time.Now()
	web := runningVM("pve1", "20007", "name=router")
	bootstrapped := []string{`"terraform-images"`, `"local"`, `"terraform-seeds"`, `"seeds"`}
	found := map[string]fixture{
		"container-with-data":   {variables: `{"hostname": "db", "template": ` + debianImage + `, "data": {"storage": "local-lvm", "size_gib": 10}}`},
		"first-fleet":           {names: bootstrapped},
		"from-nothing":          {variables: `{"servers": {"a": 20}}`},
		"kubernetes-nodes":      {variables: `{"cluster": "k8s", "storage": "shared-nfs", "control_plane": 1, "workers": 1}`, names: bootstrapped},
		"least-privilege":       {variables: `{"storage": "local-lvm"}`},
		"least-privilege/admin": {variables: `{"storage": "local-lvm"}`},
		"rolling-update":        {variables: `{"storage": {"images": "local", "disks": "local-lvm"}, "web_servers": ["web-1"]}`},
		"talos":                 {variables: `{"nodes": {"control-1": "version: v1alpha1\nmachine: { type: controlplane }\n"}}`},
		"two-sites":             {variables: `{"sites": {"dc1": ` + anySite + `, "dc2": ` + anySite + `}}`},
		"web-tier": {variables: `{"template": "debian-13", "seed_storage": "seeds", "servers": {"web-a": "10.0.0.11"},
			"network": {"bridge": "vmbr0", "prefix": 24, "gateway": "10.0.0.1", "admins": ["10.0.9.0/24"]}}`},
		"windows": {variables: `{"media": {"windows": ` + installer + `, "drivers": ` + installer + `}}`},

		"actions/proxmox_fence":             {requests: replicated, provider: fenceScope},
		"data-sources/proxmox_backups":      {requests: append(runningVM("pve1", "20001", "name=db"), backup)},
		"data-sources/proxmox_container":    {requests: []request{post("/nodes/pve1/lxc", "vmid=110&hostname=dns&rootfs=local-zfs:1&ostemplate="+debianImage[1:len(debianImage)-1])}},
		"data-sources/proxmox_firewall_log": {requests: web},
		"data-sources/proxmox_guest_probe":  {requests: web, provider: map[string]string{"fence_scope": "{ vmids = [20007] }"}},
		"data-sources/proxmox_nodes":        {provider: map[string]string{"defaults": `{ storage = "shared-nfs" }`}},
		"data-sources/proxmox_guests":       {requests: replicated},
		"data-sources/proxmox_replication":  {requests: replicated},
		"data-sources/proxmox_template":     {requests: []request{post("/nodes/pve1/qemu/9001/config", "tags=debian,golden")}},
		"data-sources/proxmox_vm":           {requests: web},

		"ephemeral-resources/proxmox_guest_file": {variables: `{"token_file": "/etc/machine-id"}`},
		"ephemeral-resources/proxmox_ticket":     {requests: []request{post("/access/users", "userid=operator@pve&password=example-password")}},

		"resources/proxmox_acme_account": {provider: map[string]string{"username": `"root@pam"`}},
		"resources/proxmox_backup_job":   {requests: []request{post("/pools", "poolid=prod")}},
		"resources/proxmox_certificate": {variables: certificateVariables(t), requests: []request{
			post("/cluster/acme/account", "contact=admin@example.com&tos_url=https://letsencrypt.org/documents/LE-SA-v1.5-February-24-2025.pdf"),
		}},
		"resources/proxmox_connection":   {names: []string{`= "dc1"`, `= "lab"`}},
		"resources/proxmox_fence_action": {requests: replicated, provider: fenceScope},
		"resources/proxmox_ha_group":     {version: "8.4"},
		"resources/proxmox_ha_rule": {requests: []request{
			post("/nodes/pve1/qemu", "vmid=20000"), post("/cluster/ha/resources", "sid=vm:20000&state=stopped"),
			post("/nodes/pve2/qemu", "vmid=20001"), post("/cluster/ha/resources", "sid=vm:20001&state=stopped"),
		}},
		"resources/proxmox_network_interface": {requests: []request{
			post("/nodes/pve1/network", "iface=eno2&type=eth"), post("/nodes/pve1/network", "iface=eno3&type=eth"),
			{Method: http.MethodDelete, Path: "/nodes/pve1/network/vmbr1"},
			{Method: http.MethodPut, Path: "/nodes/pve1/network"},
		}},
		"resources/proxmox_replication_job": {requests: runningVM("pve1", "110", "name=legacy")},
		"resources/proxmox_template":        {names: bootstrapped},
		"resources/proxmox_vm": {requests: []request{
			post("/nodes/pve1/storage/local/download-url", "content=iso&filename=windows-11.iso&url=https://images.example.com/windows-11.iso"),
			post("/nodes/pve1/storage/local/download-url", "content=iso&filename=virtio-win.iso&url=https://images.example.com/virtio-win.iso"),
		}},
	}[path.Dir(example)]
	found.requests = slices.Clip(found.requests)
	return found
}

// variablesOf returns the values of the variables that an example declares.
func (f fixture) variablesOf(t *testing.T, e example) json.RawMessage {
	t.Helper()

	values, declared := map[string]json.RawMessage{}, map[string]json.RawMessage{}
	acctest.Must(t, json.Unmarshal([]byte(commonVariables), &values))
	if f.variables != "" {
		acctest.Must(t, json.Unmarshal([]byte(f.variables), &values))
	}
	for _, match := range regexp.MustCompile(`(?m)^variable "(\w+)"`).FindAllStringSubmatch(e.Configuration, -1) {
		if value, known := values[match[1]]; known {
			declared[match[1]] = value
		}
	}
	encoded, err := json.Marshal(declared)
	acctest.Must(t, err)
	return encoded
}

// certificateVariables returns a self-signed certificate that stays valid long after the recording,
// and its throwaway key.
func certificateVariables(t *testing.T) string {
	t.Helper()

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	acctest.Must(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"pve2.example.com"}, NotAfter: time.Now().AddDate(100, 0, 0)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	acctest.Must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	acctest.Must(t, err)
	encoded, err := json.Marshal(map[string]string{
		"certificate": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})),
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})),
	})
	acctest.Must(t, err)
	return string(encoded)
}
