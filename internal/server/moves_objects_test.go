package server_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// TestMoveObjectsPlanEmpty creates each object, moves another provider's state of it, and expects
// an empty plan.
func TestMoveObjectsPlanEmpty(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	for _, test := range []struct {
		from, to, state string
		config          object
	}{
		{"pool", "pool", `{"id": "prod", "pool_id": "prod"}`, object{"name": "prod", "comment": "Production"}},
		{"pool", "pool", `{"id": "pools/dev", "poolid": "dev"}`, object{"name": "dev"}},
		{"pool_membership", "pool_storage", `{"pool_id": "prod", "storage_id": "local", "vm_id": null}`, object{"pool": "prod", "storage": "local"}},
		{"group", "group", `{"id": "ops", "group_id": "ops"}`, object{"name": "ops"}},
		{"role", "role", `{"id": "Look", "role_id": "Look"}`, object{"name": "Look", "privileges": []any{"VM.Audit"}}},
		{"user", "user", `{"id": "ann@pve", "user_id": "ann@pve"}`, object{"user_id": "ann@pve", "groups": []any{"ops"}}},
		{"user_token", "user_token", `{"user_id": "ann@pve", "token_name": "ci", "value": null}`, object{"user_id": "ann@pve", "name": "ci"}},
		{"acl", "acl", `{"path": "/vms", "role_id": "Look", "user_id": "ann@pve"}`, object{"path": "/vms", "role": "Look", "principal": "ann@pve"}},
		{"acl", "acl", `{"path": "/", "role_id": "Look", "group_id": "ops"}`, object{"path": "/", "role": "Look", "principal": "@ops"}},
		{"acl", "acl", `{"path": "/", "role_id": "Look", "token_id": "ann@pve!ci"}`, object{"path": "/", "role": "Look", "principal": "ann@pve!ci"}},
		{"network_linux_bridge", "network_interface", `{"id": "pve1:vmbr7", "node_name": "pve1", "name": "vmbr7"}`, object{"node": "pve1", "name": "vmbr7", "bridge": object{}}},
		{"network_linux_vlan", "network_interface", `{"node_name": "pve1", "name": "vmbr0.7"}`, object{"node": "pve1", "name": "vmbr0.7", "vlan": object{"interface": "vmbr0", "id": 7}}},
		{"network_ovs_bridge", "network_interface", `{"node_name": "pve1", "name": "vmbr8"}`, object{"node": "pve1", "name": "vmbr8", "ovs_bridge": object{}}},
		{"network_ovs_intport", "network_interface", `{"node_name": "pve1", "name": "store0"}`, object{"node": "pve1", "name": "store0", "ovs_port": object{"bridge": "vmbr8"}}},
		{"storage_directory", "storage", `{"id": "files"}`, object{"name": "files", "content": []any{"iso"}, "dir": object{"path": "/srv/files"}}},
		{"ceph_pool", "ceph_pool", `{"id": "pve1/fast", "name": "fast", "pool_id": 2, "target_size": null}`, object{"name": "fast"}},
		{"storage_rbd", "storage", `{"id": "fast"}`, object{"name": "fast", "rbd": object{"pool": "fast"}}},
		{"custom_cpu_model", "cpu_model", `{"id": "rome"}`, object{"name": "rome", "reported_model": "EPYC-Rome"}},
		{"sdn_zone_simple", "sdn_zone", `{"id": "lab"}`, object{"name": "lab", "simple": object{}}},
		{"sdn_vnet", "sdn_vnet", `{"id": "web", "zone": "lab"}`, object{"name": "web", "zone": "lab"}},
		{"sdn_subnet", "sdn_subnet", `{"id": "lab-10.7.0.0-24", "vnet": "web", "cidr": "10.7.0.0/24"}`, object{"vnet": "web", "cidr": "10.7.0.0/24"}},
		{"sdn_fabric_openfabric", "sdn_fabric", `{"id": "mesh"}`, object{"name": "mesh", "ipv6_prefix": "fd00::/64", "openfabric": object{}}},
		{"sdn_fabric_ospf", "sdn_fabric", `{"id": "spine"}`, object{"name": "spine", "ipv4_prefix": "10.2.0.0/24", "ospf": object{"area": "0"}}},
		{"sdn_fabric_node_openfabric", "sdn_fabric_node", `{"fabric_id": "mesh", "node_id": "pve1"}`, object{"fabric": "mesh", "node": "pve1", "ipv6_address": "fd00::1"}},
		{
			"sdn_fabric_node_ospf", "sdn_fabric_node", `{"id": "spine/pve1", "fabric_id": "spine", "node_id": "pve1"}`,
			object{"fabric": "spine", "node": "pve1", "ipv4_address": "10.2.0.1", "interfaces": []any{object{"name": "eth1"}}},
		},
		{"backup_job", "backup_job", `{"id": "nightly", "vmid": null}`, object{"id": "nightly", "schedule": "02:00", "storage": "local", "all": true}},
	} {
		to := "proxmox_" + test.to
		lab.NextRun(t)
		wantNoErrors(t, lab.Manage(t, to).Apply(t, test.config))
		for _, prefix := range []string{bpg, "proxmox_"} {
			lab.NextRun(t)
			r := moved(t, lab, prefix+test.from, to, test.state)
			if plan, diagnostics := r.Plan(t, test.config); plan == nil {
				t.Errorf("%s: %s", prefix+test.from, diagnostics)
			} else if !plan.Empty() {
				t.Errorf("%s changes %v", prefix+test.from, plan.Changes(t))
			}
		}
	}
}

func TestMoveKeepsAZFSPool(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	objecttest.AddDisks(t, lab)
	objecttest.Post(t, lab, "/nodes/pve1/disks/zfs", byhand.Params{"name": "tank", "raidlevel": "single", "devices": "/dev/sdb"})
	r := moved(t, lab, "proxmox_node_disk_zfs", "proxmox_zfs_pool", `{"id": "pve1/tank", "node_name": "pve1", "name": "tank"}`)
	config := object{"node": "pve1", "name": "tank", "raid_level": "single", "disks": []any{"/dev/sdb"}, "ashift": 13}
	if saved := r.Run(t, protocol.Step{Config: config}); saved.Verb != protocol.Update || len(saved.Diagnostics()) != 0 {
		t.Errorf("got %s, want a silent update: %s", saved.Verb, saved.Diagnostics())
	}
	r.WantEmpty(t, config)
}

func TestMoveKeepsFiles(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", "local:iso/os.iso", []byte("an image")))
	config := object{"storage": "local", "content": "iso", "url": "https://images.example.com/os.iso"}
	for from, state := range map[string]string{
		bpg + "download_file":   `{"id": "local:iso/os.iso", "node_name": "pve1"}`,
		"proxmox_download_file": `{"id": "pve1/local:iso/os.iso", "node_name": "pve1"}`,
		bpg + "file":            `{"id": "local:iso/os.iso", "node_name": "pve1"}`,
		"proxmox_storage_iso":   `{"id": "local:iso/os.iso", "pve_node": "pve1"}`,
	} {
		r := moved(t, lab, from, "proxmox_image", state)
		plan, diagnostics := r.Plan(t, config)
		if plan == nil || len(plan.Replace) != 0 {
			t.Fatalf("%s is replaced or not planned: %s", from, diagnostics)
		}
		wantNoErrors(t, plan.Apply(t))
		r.WantEmpty(t, config)
	}
}

func TestMoveKeepsTheSecretOfAToken(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	var token struct {
		Secret string `json:"value"`
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/access/users", byhand.Params{"userid": "ann@pve"}, nil))
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/access/users/ann@pve/token/ci", nil, &token))
	r := moved(t, lab, bpg+"user_token", "proxmox_user_token", `{"user_id": "ann@pve", "token_name": "ci", "value": "ann@pve!ci=`+token.Secret+`"}`)
	config := object{"user_id": "ann@pve", "name": "ci", "comment": "changed"}
	wantNoErrors(t, r.Apply(t, config))
	r.WantEmpty(t, config)
	if token.Secret == "" || r.State["secret"] != token.Secret {
		t.Error("the state lacks the token's secret")
	}
}

func TestMoveNamesTheBlocksToWrite(t *testing.T) {
	t.Parallel()
	server := protocol.New(t, provider.New("test")())
	for _, test := range []struct {
		from, to, state string
		want            []string
	}{
		{bpg + "firewall_rules", "proxmox_firewall", `{"node_name": "pve1", "vm_id": 100}`, []string{"from = " + bpg + "firewall_rules.", "destroy = false", `id = "vm/100"`}},
		{bpg + "cluster_firewall", "proxmox_firewall", `{}`, []string{"removed {", `id = "cluster"`}},
		{bpg + "cluster_firewall_security_group", "proxmox_firewall", `{"name": "web"}`, []string{`id = "security_group/web"`}},
		{bpg + "vm", "proxmox_vm", `{"id": "9000", "name": "t", "template": true}`, []string{"to the type proxmox_template"}},
		{bpg + "vm", "proxmox_container", bpgVM, []string{"to the type proxmox_vm"}},
		{bpg + "vm", "proxmox_vm", `{"id": "100", "name": ""}`, []string{"neither a name nor a MAC", `id = "adopt:100"`}},
		{bpg + "vm", "proxmox_vm", `{"id": null, "name": "web"}`, []string{"does not identify", "import {"}},
		{bpg + "vm", "proxmox_vm", `[`, []string{"does not identify"}},
		{bpg + "file", "proxmox_image", `{"id": "local:snippets/a.yaml", "node_name": "pve1"}`, []string{"snippets", "removed {", "forgets all instances"}},
		{"proxmox_node_disk_lvm", "proxmox_storage", `{}`, []string{"removed {", "to = proxmox_storage."}},
		{"other_vm", "proxmox_vm", bpgVM, []string{"cannot read the state"}},
		{bpg + "group", "proxmox_group", `{"group_id": "ops", "acl": [{"path": "/", "role_id": "Look"}]}`, []string{"WARNING", `id = "@ops:Look:/"`}},
	} {
		_, diagnostics := server.Move(t, test.from, test.to, test.state)
		diagnostics.Single(t, test.want...)
	}
}

// The states are given as the CLI passes them, without the attributes that this provider's schema
// lacks.
func TestForeignStateUnderASharedName(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	for name, state := range map[string]string{
		"proxmox_vm":              `{"name": "web", "description": "\"vmid\": 1", "template": false}`,
		"proxmox_acl":             `{"path": "/vms", "propagate": true}`,
		"proxmox_user_token":      `{"user_id": "ann@pve", "comment": "name"}`,
		"proxmox_pool":            `{"comment": "Managed by Terraform.", "timeouts": null}`,
		"proxmox_sdn_vnet":        `{"zone": "lab"}`,
		"proxmox_apt_repository":  `{"node": "pve1", "enabled": true}`,
		"proxmox_cluster_options": `{"id": "cluster", "keyboard": "de"}`,
	} {
		_, diagnostics := lab.Open(t, name, state)
		diagnostics.Errors().Single(t, name+": another provider wrote it", "terraform state rm")
	}
	config := object{"id": "nightly", "schedule": "02:00", "storage": "local", "all": true}
	wantNoErrors(t, lab.Manage(t, "proxmox_backup_job").Apply(t, config))
	job, _ := lab.Open(t, "proxmox_backup_job", `{"id": "nightly", "schedule": "02:00", "storage": "local", "all": true}`)
	job.WantEmpty(t, config)
}

func TestMoveFromAnotherAddressOfThisProvider(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	config := object{"name": "prod", "comment": "Production"}
	wantNoErrors(t, lab.Manage(t, "proxmox_pool").Apply(t, config))
	moved(t, lab, "proxmox_pool", "proxmox_pool", `{"name": "prod", "comment": "Production"}`).WantEmpty(t, config)
}
