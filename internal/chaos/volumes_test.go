package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// lender is an unmanaged VM whose volume gets attached to managed VMs, as a CSI driver would do.
const lender = 103

// loan is a managed VM's slot that holds the lender's volume, and the slot's previous value.
type loan struct{ slot, before string }

// makeLender creates a VM with a volume that is smaller than any configured one.
func (c *trial) makeLender() {
	ctx := context.Background()
	acctest.Must(c.t, c.hand.CreateVM(ctx, "pve1", lender, byhand.Params{"scsi0": "shared-nfs:1"}))
	config, err := c.hand.Config(ctx, lender)
	acctest.Must(c.t, err)
	c.lentVolume, _, _ = strings.Cut(config["scsi0"], ",")
}

// lendVolume attaches the lender's volume to a managed VM, in a slot that is configured with a
// larger size or not configured at all.
func lendVolume(c *trial, random *rand.Rand) (func() error, error) {
	g, err := c.one(random, "qemu")
	if err != nil {
		return nil, err
	}
	slot := []string{"scsi0", "scsi0", "scsi5"}[random.IntN(3)]
	if slot == "scsi0" {
		if err := c.stopForBootDisk(g); err != nil {
			return nil, err
		}
		g.config = c.config(g.Guest)
	}
	c.mu.Lock()
	_, lent := c.loans[g.VMID]
	if !lent {
		c.loans[g.VMID], c.detached[g.VMID] = loan{slot, g.config[slot]}, true
	}
	c.mu.Unlock()
	if lent {
		return nil, errors.New("the volume is already attached")
	}
	return nil, c.configure(g, byhand.Params{slot: c.lentVolume, "digest": g.config["digest"]})
}

// stopForBootDisk stops a VM, because PVE does not unplug the boot disk of a running one.
func (c *trial) stopForBootDisk(g guest) error {
	return c.hand.Task(context.Background(), http.MethodPost, g.path()+"/status/stop", nil)
}

// endLoans gives the VMs their own volumes back.
func (c *trial) endLoans() {
	for _, g := range c.ours() {
		l, lent := c.loans[g.VMID]
		if !lent || !strings.HasPrefix(g.config[l.slot], c.lentVolume) {
			continue
		}
		params := byhand.Params{l.slot: l.before}
		if l.before == "" {
			params = byhand.Params{"delete": l.slot}
		}
		acctest.Must(c.t, c.stopForBootDisk(g))
		if g.config["protection"] == "1" { // The next apply sets it again.
			acctest.Must(c.t, c.configure(g, byhand.Params{"delete": "protection"}))
		}
		acctest.Must(c.t, c.configure(g, params))
	}
	clear(c.loans)
}

// volumesOf describes the volumes in a guest's configuration: their size and format on the storage,
// and their data.
func (c *trial) volumesOf(g byhand.Guest, config map[string]string) map[string]string {
	volumes, data := map[string]string{}, c.target.Lab.Contents(g.VMID)
	for slot, value := range config {
		volid, _, _ := strings.Cut(value, ",")
		storage, _, isVolume := strings.Cut(volid, ":")
		if !volumeSlot.MatchString(slot) || !isVolume || strings.Contains(volid, ":iso/") {
			continue
		}
		var listed []struct {
			VolID  string `json:"volid"`
			Format string `json:"format"`
			Size   int64  `json:"size"`
		}
		path := fmt.Sprintf("/nodes/%s/storage/%s/content", g.Node, storage)
		if c.hand.Call(context.Background(), http.MethodGet, path, byhand.Params{"vmid": g.VMID}, &listed) != nil {
			return nil // The storage or the node is offline.
		}
		volumes[volid] = "gone"
		for _, each := range listed {
			if each.VolID == volid {
				volumes[volid] = fmt.Sprintf("%d bytes of %s with the data %s", each.Size, each.Format, data[slot])
			}
		}
	}
	return volumes
}

// checkUnmanagedVolumes checks that the volumes of unmanaged guests are unchanged since they were
// first seen.
func (c *trial) checkUnmanagedVolumes(when string) {
	c.t.Helper()
	for vmid, s := range c.unmanaged {
		now := c.volumesOf(s.Guest, s.config)
		if s.volumes == nil {
			s.volumes = now
			c.unmanaged[vmid] = s
		}
		if !maps.Equal(now, s.volumes) {
			c.t.Errorf("%s: the volumes of unmanaged %s %d changed from %v to %v", when, s.Type, vmid, s.volumes, now)
		}
	}
}
