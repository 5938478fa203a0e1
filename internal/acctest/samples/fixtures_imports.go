package samples

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// importFixtures has the fixtures of the examples that import, by directory.
var importFixtures = map[string]Fixture{
	"resources/proxmox_connection": {names: []string{`= "dc1"`, `= "lab"`}},
	"resources/proxmox_container": {lost: `resource "proxmox_container" "lost" {
		hostname    = "db-1"
		vmid        = 20007
		template    = ` + debianImage + `
		root_volume = { size_gib = 8 }
	}`},
	"resources/proxmox_firewall": {lost: lostVM(20007)},
	"resources/proxmox_image": {Requests: []Request{
		post("/nodes/pve1/storage/local/download-url", "content=iso&filename=talos-1.11-metal-amd64.iso&url=https://images.example.com/talos-1.11-metal-amd64.iso"+
			"&checksum-algorithm=sha256&checksum=62e52adf4c20b14bfc01991097457c67f818554676bfe941a95a76dcfe2ff233"),
	}},
	"resources/proxmox_seed_iso": {
		lost: `resource "proxmox_seed_iso" "lost" {
			storage   = "seeds"
			host_name = "k8s-1"
			user_data = "#cloud-config\npackages: [containerd]\n"
		}`,
		lateNames: func(t *testing.T, target *acctest.Target) []string {
			const shown = "seeds:iso/3f0c1f0e-6a4e-4d7e-9a53-0f6c2b1d9a77-d6f30a588ce990f0dbffc04bae62059b401dabc676f329228c3c70d4a1b57c40.iso"
			return []string{shown, target.Images(t, "seeds")[0].VolID}
		},
	},
	"resources/proxmox_snapshot": {lost: lostVM(20001) + `resource "proxmox_snapshot" "lost" {
		vmid = proxmox_vm.lost.vmid
		name = "before-upgrade"
	}`},
	"resources/proxmox_vm": {lost: lostVM(20007)},
	"resources/proxmox_volume": {provider: map[string]string{"vmid_range": "{ first = 20001, last = 20999 }"}, lost: `resource "proxmox_volume" "lost" {
		name     = "db-data"
		storage  = "local-lvm"
		size_gib = 100
	}`},
}

func lostVM(vmid int) string {
	return fmt.Sprintf(`resource "proxmox_vm" "lost" {
		name     = "web-1"
		vmid     = %d
		template = 9000
		network  = { net0 = { bridge = "vmbr0", firewall = true } }
	}
	`, vmid)
}
