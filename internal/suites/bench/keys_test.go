package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"

	"terraform-provider-proxmox/internal/convert/renames"
	"terraform-provider-proxmox/internal/keycheck"
	"terraform-provider-proxmox/internal/provider"
)

const fileWithKeys = `variable "memory_%[1]d" {
  type    = object({ mib = number, balloon_mib = optional(number) })
  default = { mib = 2048 }
}

# One of the application's servers.
resource "proxmox_vm" "app_%[1]d" {
  name     = "app-%[1]d"
  template = 9000
  cpu      = { cores = 2, sokets = 1 }
  memory   = var.memory_%[1]d
  disks    = { scsi0 = { size_gib = 20 } }
  network  = { net0 = { bridge = "vmbr0", vlan = 20 } }
}

output "size_%[1]d" {
  value = proxmox_vm.app_%[1]d.disks["scsi0"].size_gib
}
`

// BenchmarkKeys checks 200 files with one wrong key each. It builds the schemas of all types, where the provider builds only those in use.
func BenchmarkKeys(b *testing.B) {
	const files = 200
	dir := b.TempDir()
	for i := range files {
		must(b, os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".tf")), fmt.Appendf(nil, fileWithKeys, i), 0o600))
	}
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	provider.TuneGC()
	server := provider.Serve(b.Context(), "bench") // The process has it without the check too.
	before := ownCPU(b)
	for b.Loop() {
		schema, err := keycheck.ReadSchema(b.Context(), server)
		must(b, err)
		findings, err := keycheck.Check(dir, keycheck.Options{Source: "holdfast/proxmox", Schema: schema.Whole, NewNames: renames.NewNames})
		if must(b, err); len(findings) != files {
			b.Fatalf("%d findings, want %d", len(findings), files)
		}
	}
	b.ReportMetric((ownCPU(b)-before).Seconds()*1000/float64(b.N), "cpu-ms")
}
