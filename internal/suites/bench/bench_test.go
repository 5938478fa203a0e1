package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// BenchmarkVMs runs the life cycle of 1 and of 100 running VMs.
func BenchmarkVMs(b *testing.B) { eachSize(b, "1 100", life) }

// eachSize runs a benchmark for each of the numbers in VMS, which defaults to sizes.
func eachSize(b *testing.B, sizes string, run func(b *testing.B, n int)) {
	b.Helper()
	for size := range strings.FieldsSeq(cmp.Or(os.Getenv("VMS"), sizes)) {
		n, err := strconv.Atoi(size)
		if err != nil || n < 1 || n > 5000 {
			b.Fatalf("VMS contains %q, want numbers from 1 to 5000", size)
		}
		b.Run(size, func(b *testing.B) { run(b, n) })
	}
}

func life(b *testing.B, n int) {
	b.Helper()
	d := newComparison(b, setup{speed: swift, n: n, unit: "vm"})
	bare := d.bare()
	d.apply(b, "create", vms(n, 1, "running"), each(bareID, n, bare.create))
	guests := d.guests(b)
	b.Run("client_refresh", func(b *testing.B) { d.refresh(b, guests, false) })
	b.Run("client_refresh_agent", func(b *testing.B) { d.refresh(b, guests, true) })
	d.plan(b, "plan_agent", nil)
	d.planThroughLink(b, "plan_agent_30ms", 30*time.Millisecond)
	d.apply(b, "update", vms(n, 2, "running"), each(bareID, n, bare.update))
	d.updateFloors(b)
	d.apply(b, "stop", vms(n, 2, "stopped"), each(bareID, n, bare.stop))
	d.plan(b, "plan", nil)
	d.apply(b, "destroy", vms(0, 2, "stopped"), each(bareID, n, bare.destroy))
}

func vms(n, cores int, power string) string {
	return fmt.Sprintf(`
resource "proxmox_vm" "many" {
  count    = %d
  name     = "bench-${count.index}"
  template = %d
  cpu      = { cores = %d }
  tags     = ["bench"]
  disks    = { scsi0 = { size_gib = 5 } }
  network  = { net0 = { bridge = "vmbr0", firewall = true } }
  agent    = { enabled = true }
  power    = %q
}
`, n, template, cores, power)
}

// guests returns the guests in the state.
func (d *driver) guests(b *testing.B) []proxmox.Guest {
	b.Helper()
	state, err := d.State()
	must(b, err)
	var guests []proxmox.Guest
	for _, vm := range state.Resources {
		guests = append(guests, proxmox.Guest{Kind: guestconfig.KindVM, VMID: int(vm.Values["vmid"].(float64)), UID: vm.Values["uid"].(string), Node: node})
	}
	if len(guests) != d.n {
		b.Fatalf("the state has %d VMs, want %d", len(guests), d.n)
	}
	return guests
}

// client returns a new client with an empty cache.
func (d *driver) client(b *testing.B) *proxmox.Client {
	b.Helper()
	id, secret := d.lab.Token("full")
	client, err := proxmox.New(proxmox.Options{
		Endpoint: d.lab.URL(), TokenID: id, TokenSecret: secret, CAPEM: d.lab.CAPEM(),
		VMIDRange: proxmox.VMIDRange{First: firstID, Last: lastID},
	})
	must(b, err)
	return client
}

// refresh measures a refresh by the client alone.
func (d *driver) refresh(b *testing.B, guests []proxmox.Guest, agent bool) {
	b.Helper()
	d.measure(b, 10, func(ctx context.Context) error {
		client := d.client(b)
		return each(0, d.n, func(ctx context.Context, i int) error {
			look, err := client.Inspect(ctx, guests[i])
			if err == nil && look.Ownership != proxmox.Ours {
				err = look.Err(guests[i])
			}
			if err == nil && agent {
				_, err = client.VMs.AgentInterfaces(ctx, node, guests[i].VMID)
			}
			return err
		})(ctx)
	}, func(ctx context.Context) error {
		bare := d.bare()
		// The lists are needed to know each guest's node and power state.
		lists := errors.Join(bare.get(ctx, "/cluster/resources"), bare.get(ctx, "/nodes/%s/qemu", node))
		return errors.Join(lists, each(0, d.n, func(ctx context.Context, i int) error {
			err := bare.get(ctx, "%s/pending", bareVM(guests[i].VMID))
			if err == nil && agent {
				err = bare.get(ctx, "%s/agent/network-get-interfaces", bareVM(guests[i].VMID))
			}
			return err
		})(ctx))
	}, nil)
}

// BenchmarkRealPace creates and destroys thirty stopped VMs on a lab whose tasks take as long as
// PVE's. The floor is the lab's own time: the same tasks, with each one's end detected immediately.
// The last step plans and creates thirty linked clones in one command.
func BenchmarkRealPace(b *testing.B) {
	// imageTime is the CPU time of one "qemu-img info".
	const imageTime = 10 * time.Millisecond
	d := newComparison(b, setup{speed: realPace, n: 30, unit: "vm"})
	bare := d.bare()
	bare.poll = 10 * time.Millisecond
	for each := d; each != nil; each = each.beside {
		each.lab.Faults().SlowImages(imageTime)
	}
	d.apply(b, "create", vms(d.n, 1, "stopped"), each(bareID, d.n, bare.createStopped))
	d.apply(b, "destroy", vms(0, 1, "stopped"), each(bareID, d.n, bare.destroy))
	b.Run("linked_clones", func(b *testing.B) {
		d.write(b, fmt.Sprintf(`
resource "proxmox_vm" "linked" {
  count        = %d
  name         = "linked-${count.index}"
  vmid         = %d + count.index
  template     = %d
  linked_clone = true
  power        = "stopped"
}
`, d.n, firstID+1000, template))
		d.command(b, 1, nil, "apply", "-auto-approve")
	})
}
