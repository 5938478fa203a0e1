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

// BenchmarkRolling reboots three members of a group one at a time, on a lab whose tasks take as long
// as PVE's. The floor is the sum of the pauses and of the members' own downtimes: each from the
// request to reboot until the agent responds again.
func BenchmarkRolling(b *testing.B) {
	const pause = 2 * time.Second
	d := newDriver(b, setup{speed: realPace, n: 3, unit: "vm"})
	bare := d.bare()
	bare.poll = 10 * time.Millisecond
	withMemory := func(mib int) string {
		return fmt.Sprintf(`
resource "proxmox_vm" "many" {
  count    = %d
  name     = "bench-${count.index}"
  template = %d
  memory   = { mib = %d }
  wait_for = "agent"
  reboot   = "auto"

  rolling_update = { group = "bench", pause = "%s" }
}
`, d.n, template, mib, pause)
	}
	d.apply(b, "create", withMemory(512), each(bareID, d.n, bare.create))
	must(b, each(bareID, d.n, bare.awaitAgent)(b.Context()))
	d.apply(b, "reboot", withMemory(1024), func(ctx context.Context) error {
		for vmid := bareID; vmid < bareID+d.n; vmid++ {
			if err := cmp.Or(bare.task(ctx, http.MethodPost, bareVM(vmid)+"/status/reboot", url.Values{}), bare.awaitAgent(ctx, vmid)); err != nil {
				return err
			}
			time.Sleep(pause)
		}
		return nil
	})
}
