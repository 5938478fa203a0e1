package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"
)

// BenchmarkReinstall reinstalls ten running VMs on a lab whose tasks take as long as PVE's. The
// floor is the lab's own time: the same tasks, with each one's end detected immediately.
func BenchmarkReinstall(b *testing.B) {
	d := newDriver(b, setup{speed: realPace, n: 10, unit: "vm"})
	bare := d.bare()
	bare.poll = 10 * time.Millisecond
	generation := func(n int) string {
		return fmt.Sprintf(`
resource "proxmox_vm" "many" {
  count     = %d
  name      = "bench-${count.index}"
  template  = %d
  disks     = { scsi0 = { size_gib = 5 } }
  reinstall = { trigger = "%d" }
}
`, d.n, template, n)
	}
	d.apply(b, "create", generation(1), each(bareID, d.n, bare.create))
	// A VM that is still booting ignores a shutdown, and the bare VMs were started last.
	must(b, each(bareID, d.n, bare.awaitAgent)(b.Context()))
	d.apply(b, "reinstall", generation(2), each(bareID, d.n, bare.reinstall))
}

func (b *bare) awaitAgent(ctx context.Context, vmid int) error {
	for b.call(ctx, http.MethodPost, bareVM(vmid)+"/agent/ping", url.Values{}, nil) != nil && ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
	}
	return ctx.Err()
}

// reinstall copies the template's disk, swaps it in, grows it and deletes the old one.
func (b *bare) reinstall(ctx context.Context, vmid int) error {
	config := bareVM(vmid) + "/config"
	source := fmt.Sprintf("shared-nfs:%[1]d/base-%[1]d-disk-0.raw", template)
	return cmp.Or(
		b.task(ctx, http.MethodPost, config, url.Values{"sata5": {storage + ":0,import-from=" + source}}),
		b.stop(ctx, vmid),
		b.call(ctx, http.MethodPut, config, url.Values{"delete": {"sata5"}, "scsi0": {fmt.Sprintf("%s:%d/vm-%[2]d-disk-1.raw", storage, vmid)}}, nil),
		b.task(ctx, http.MethodPut, bareVM(vmid)+"/resize", url.Values{"disk": {"scsi0"}, "size": {"5G"}}),
		b.task(ctx, http.MethodPost, bareVM(vmid)+"/status/start", url.Values{}),
		b.task(ctx, http.MethodPost, config, url.Values{"delete": {"unused0"}}),
	)
}
