package main

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/pvelab"
)

// BenchmarkDowntime reboots and then reinstalls a VM, on a lab whose tasks take as long as PVE's, and whose storages
// take 20 seconds to list. The VM is off from its stop until its start, and down until its agent responds.
func BenchmarkDowntime(b *testing.B) {
	for _, on := range []string{storage, "local-zfs"} {
		b.Run(on, func(b *testing.B) {
			d := newDriver(b, setup{speed: realPace})
			vm := func(mib, generation int) string {
				return fmt.Sprintf(`
resource "proxmox_vm" "one" {
  name      = "bench"
  template  = %d
  storage   = %q
  memory    = { mib = %d }
  disks     = { scsi0 = { size_gib = 5 } }
  wait_for  = "agent"
  reboot    = "auto"
  reinstall = { trigger = "%d" }
}
`, template, on, mib, generation)
			}
			d.write(b, vm(512, 1))
			_, err := d.Run(b.Context(), "apply", "-auto-approve")
			must(b, err)
			d.lab.Faults().DelayCleanup(time.Second)
			_, err = d.lab.Faults().Add(pvelab.Fault{Method: http.MethodGet, Path: ".*/content", Delay: 20 * time.Second, Times: -1})
			must(b, err)
			reboot := d.downtime(b, "reboot", vm(1024, 1))
			b.ReportMetric(d.downtime(b, "reinstall", vm(1024, 2))/reboot, "x-reboot")
			b.ReportMetric(0, "ns/op") // Zero suppresses the metric.
		})
	}
}

// downtime applies a configuration that stops and starts the only VM. It returns for how many seconds that was down.
func (d *driver) downtime(b *testing.B, name, resources string) float64 {
	b.Helper()
	d.write(b, resources)
	before := len(d.lab.PowerChanges())
	group, ctx := errgroup.WithContext(b.Context())
	group.Go(func() error {
		_, err := d.Run(ctx, "apply", "-auto-approve")
		if changes := d.lab.PowerChanges()[before:]; err == nil && len(changes) != 2 {
			return fmt.Errorf("the power changes of the %s are %v, want a stop and a start", name, changes)
		}
		return err
	})
	for len(d.lab.PowerChanges()) < before+2 && ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
	}
	err := d.bare().awaitAgent(ctx, firstID)
	up := time.Now()
	must(b, group.Wait())
	must(b, err)
	changes := d.lab.PowerChanges()[before:]
	down := up.Sub(changes[0].Time).Seconds()
	b.ReportMetric(changes[1].Time.Sub(changes[0].Time).Seconds(), name+"-off-s")
	b.ReportMetric(down, name+"-down-s")
	return down
}
