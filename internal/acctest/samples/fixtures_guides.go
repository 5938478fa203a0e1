package samples

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
)

// backupOfLostVM leaves the backup that the guide on backups restores, and frees its VMID.
func backupOfLostVM() []Request {
	const vm = "/nodes/pve1/qemu/20100"
	backup := post("/nodes/pve1/vzdump", "vmid=20100&storage=pbs")
	backup.At = time.Date(2026, time.January, 31, 2, 30, 0, 0, time.UTC)
	return append(runningVM("pve1", "20100", "name=db"),
		backupServer, backup, post(vm+"/status/stop", ""), Request{Method: http.MethodDelete, Path: vm})
}

// guideFixtures returns the fixtures of the guides and the README, by name.
func guideFixtures(t *testing.T) map[string]Fixture {
	t.Helper()

	certificate, key := selfSigned(t)
	return map[string]Fixture{
		"guides/backups-and-snapshots.md": {Requests: backupOfLostVM()},
		"guides/containers.md":            {provider: map[string]string{"template_range": "{ first = 9100, last = 9199 }"}},
		"guides/fencing.md":               {Requests: erp},
		// The provider runs in the office, or else the firewall would lock it out.
		"guides/firewall.md":          {names: []string{"192.0.2.0/24", "127.0.0.0/24"}},
		"guides/first-fleet.md":       {Requests: bootstrapped, variables: unnamedImage},
		"guides/first-vm.md":          {Requests: bootstrapped},
		"guides/high-availability.md": {Nodes: []string{"pve1", "pve2", "pve3", "pve4"}},
		"guides/images.md":            {Requests: bootstrapped, prepare: writeAppliance, lateNames: serveCompressedImage},
		"guides/importing.md":         {Requests: runningVM("pve1", "105", "name=erp&boot=order%3Dscsi0")},
		"guides/networks.md":          {Requests: spareCards},
		"guides/rolling-out-a-new-image.md": {
			variables: fmt.Sprintf(`{"etcd_pem": {"ca": %[1]q, "client": %[1]q}, "etcd_key": %q}`, certificate, key),
			names:     []string{`"2m"`, `"0s"`},
			lateNames: func(t *testing.T, _ *acctest.Target) []string {
				return []string{"https://{address}:2379", serveHealth(t, certificate, key) + "/{address}"}
			},
		},
		"guides/seeds.md": {Requests: bootstrapped},
		"guides/switching.md": {
			provider: map[string]string{"vmid_range": "{ first = 100, last = 999 }"},
			Requests: []Request{
				post("/nodes/pve1/qemu", "vmid=104&name=web-1&cores=2&memory=2048&scsi0=local-lvm:20&net0=virtio,bridge%3Dvmbr0,tag%3D20&boot=order%3Dscsi0"),
				post("/nodes/pve1/qemu/104/status/start", ""),
			},
		},
		"guides/templates.md":       {Requests: bootstrapped},
		"guides/testing-modules.md": {variables: `{"names": ["a", "b"]}`},
		"guides/tls.md": {variables: `{"access_secret": "example"}`, prepare: func(t *testing.T, _ *acctest.Target, dir string) {
			writeFile(t, dir, "client.pem", certificate)
			writeFile(t, dir, "client.key", key)
		}},
		"guides/volumes.md": {
			Requests: []Request{post("/storage", "storage=san&type=iscsi&portal=192.0.2.9&target=iqn.2003-01.org.example:disks&content=images")},
			prepare: func(t *testing.T, target *acctest.Target, _ string) {
				target.Lab.DiskStorage("rbd")
				acctest.Must(t, target.Lab.AddLUN("san:0.0.1.scsi-36001405a1b2c3d4e", 1<<30))
			},
		},
	}
}
